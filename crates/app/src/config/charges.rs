//! The topology's `[charges]`: the terms for merchants. A charge keeps the terms it was created
//! with. A published `charges` table replaces this section once it takes effect.
//!
//! ```toml
//! [charges]
//! fee_ppm = 6000           # fee on each payment, in parts per million
//! share_cap_ppm = 300000   # largest part that a merchant may share, in parts per million
//! ```

use products::Rate;
use serde::Deserialize;
use utoipa::ToSchema;
use wire::convert::ChargeTariff;

/// What merchants agree to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Charges {
    /// Fee on each charge, in parts per million.
    fee_ppm: u32,
    /// Largest part of a charge that a merchant may share, in parts per million.
    share_cap_ppm: u32,
}

impl Default for Charges {
    fn default() -> Self {
        let ChargeTariff { fee, share_cap } = ChargeTariff::default();
        Self { fee_ppm: fee.ppm(), share_cap_ppm: share_cap.ppm() }
    }
}

impl Charges {
    /// Returns `None` if a rate is over 100%.
    pub(super) fn tariff(self) -> Option<ChargeTariff> {
        let (fee, share_cap) = (Rate::from_ppm(self.fee_ppm)?, Rate::from_ppm(self.share_cap_ppm)?);
        Some(ChargeTariff { fee, share_cap })
    }

    /// Returns the validation error, if any.
    pub(super) fn wrong(self) -> Option<String> {
        let rates = [("fee_ppm", self.fee_ppm), ("share_cap_ppm", self.share_cap_ppm)];
        let (key, ppm) = rates.into_iter().find(|(_, ppm)| Rate::from_ppm(*ppm).is_none())?;
        Some(format!("`charges.{key}` is {ppm}, which is over 100%; use 0 to 1000000"))
    }
}
