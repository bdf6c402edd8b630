//! When a process's certificates expire, for its metrics and its status.

use std::sync::Arc;

use access::tls::{Expiry, Identity};
use tokio::sync::watch;

use crate::admin::{Reading, float, series};

/// The certificates in use. Without TLS there are none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Certificates(Option<watch::Receiver<Arc<Identity>>>);

impl Certificates {
    pub(crate) const fn new(identity: Option<watch::Receiver<Arc<Identity>>>) -> Self {
        Self(identity)
    }

    fn expiries(&self) -> Vec<Expiry> {
        self.0.as_ref().map(|identity| identity.borrow().expiries()).unwrap_or_default()
    }

    /// When the first certificate expires, in Unix seconds.
    pub(crate) fn first_expiry_s(&self) -> Option<i64> {
        self.expiries().into_iter().map(|expiry| expiry.at_s).min()
    }

    pub(crate) fn readings(&self) -> impl Iterator<Item = Reading> {
        self.expiries().into_iter().map(|Expiry { certificate, at_s }| {
            let at_s = float(u64::try_from(at_s).unwrap_or(0));
            Reading::new(series::CERTIFICATE, at_s).with("certificate", &certificate)
        })
    }
}
