//! Chooses the name of the listener's single key in `Wechatpay-Serial`. A client refuses a
//! signature under a name that it does not know.
//!
//! A response uses the name that its request gave. A notification uses the name from the request
//! that supplied its `notify_url`. If the request gave none, the merchant's configuration decides.
//! So a merchant can have clients in both modes.

use serde::{Deserialize, Serialize};

use crate::error::Result;
use crate::listener::{Listener, Merchant};

pub(crate) const CERTIFICATES_PATH: &str = "/v3/certificates";

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum KeyMode {
    PublicKey,
    Certificate,
}

impl KeyMode {
    /// The mode that a request shows by its `Wechatpay-Serial`, or else by asking for the certificate.
    pub(crate) fn of_request(listener: &Listener, serial: &str, path: &str) -> Option<Self> {
        [Self::PublicKey, Self::Certificate]
            .into_iter()
            .find(|mode| mode.serial(listener).eq_ignore_ascii_case(serial))
            .or((path == CERTIFICATES_PATH).then_some(Self::Certificate))
    }

    pub(crate) const fn default_for(merchant: &Merchant) -> Self {
        if merchant.certificate_mode { Self::Certificate } else { Self::PublicKey }
    }

    pub(crate) fn serial(self, listener: &Listener) -> &str {
        match self {
            Self::PublicKey => &listener.public_key_id,
            Self::Certificate => &listener.key.certificate.serial_no,
        }
    }

    /// Stores the mode for the notifications of an object that is about to be created. `field` is
    /// the name of the merchant's `number`.
    pub(crate) async fn save(self, merchant: &Merchant, field: &str, number: &str) -> Result<()> {
        if self != Self::default_for(merchant) {
            merchant.record(&record(field, number), &self).await?;
        }
        Ok(())
    }

    pub(crate) async fn load(merchant: &Merchant, field: &str, number: &str) -> Result<Self> {
        let saved: Option<Self> = merchant.recorded(&record(field, number)).await?;
        Ok(saved.unwrap_or(Self::default_for(merchant)))
    }
}

fn record(field: &str, number: &str) -> String {
    format!("mode/{field}/{number}")
}
