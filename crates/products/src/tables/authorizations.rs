//! The table of limits that depend on how a payer was verified.

use ledger::{AMOUNT_MAX, Currency, Directory, Time};
use serde::{Deserialize, Serialize};

use super::currencies::Scale;

pub const AUTHORIZATIONS: &str = "authorizations";

/// Limits on payments without the password, in minor units. Zero switches a method off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Authorizations {
    /// In a day, by one-time codes.
    pub one_time_code_day_max_minor: u64,
    /// In a day, by face and fingerprint together.
    pub biometric_day_max_minor: u64,
    /// The largest single payment that a new standing authorization may cover. Also the daily total of a
    /// service authorization that names none.
    pub standing_payment_max_minor: u64,
}

impl Default for Authorizations {
    fn default() -> Self {
        Self {
            one_time_code_day_max_minor: 100_000,
            biometric_day_max_minor: 500_000,
            standing_payment_max_minor: 100_000,
        }
    }
}

impl Authorizations {
    #[must_use]
    pub fn at(directory: &Directory, currency: Currency, now: Time) -> Self {
        let mut table = super::sound_or_default(directory, AUTHORIZATIONS, now, Self::is_sound);
        if let Some(scale) = Scale::at(directory, currency, now) {
            scale.convert([
                &mut table.one_time_code_day_max_minor,
                &mut table.biometric_day_max_minor,
                &mut table.standing_payment_max_minor,
            ]);
        }
        table
    }

    pub(super) fn is_sound(&self) -> bool {
        let day_max = self.one_time_code_day_max_minor.max(self.biometric_day_max_minor);
        day_max.max(self.standing_payment_max_minor) <= AMOUNT_MAX
    }
}
