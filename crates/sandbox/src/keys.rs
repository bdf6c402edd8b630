//! The webhook keys of a sandbox.
//!
//! A cluster derives them from its secret and the merchant's id. Both are fixed here, so a receiver can
//! be given its keys before the cluster exists. A production receiver has other keys, and refuses the
//! sandbox's payments.

use std::fs::File;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use access::{Callbacks, MacKey};
use app::exit::Failure;
use app::output::{Paint, Show};
use client::{AccountId, TenantId};
use serde::Serialize;

pub(crate) const TENANT: TenantId = TenantId(1);

/// The merchant. Its slot is 0, so it is on the first shard.
pub(crate) const MERCHANT: AccountId = AccountId::from_u128(0x7000_8000_0000_0000_1000);

#[derive(Serialize)]
pub(crate) struct Keys {
    #[serde(skip)]
    pub(crate) cluster_secret: MacKey,
    pub(crate) signing_secret: String,
    encryption_key: String,
}

impl Keys {
    pub(crate) fn read(path: &Path) -> Result<Self, Failure> {
        let cluster_secret = app::config::read_secret(path).map_err(|failure| {
            failure.with_hint(
                "create it with `paycore sandbox keys`, and give the receiver those keys",
            )
        })?;
        let endpoint = wire::convert::endpoint_of(TENANT, MERCHANT);
        let keys = Callbacks::new(cluster_secret.clone(), true).keys(endpoint, 0);
        Ok(Self {
            cluster_secret,
            signing_secret: keys.signing_secret(),
            encryption_key: keys.sealing_key(),
        })
    }

    pub(crate) fn read_or_create(path: &Path) -> Result<Self, Failure> {
        if !path.exists() {
            let secret = MacKey::random().map_err(|why| Failure::internal(why.to_string()))?;
            let file = File::options().write(true).create_new(true).mode(0o600).open(path);
            file.and_then(|mut file| writeln!(file, "{}", secret.reveal()))
                .map_err(|why| Failure::io(path.display(), &why))?;
        }
        Self::read(path)
    }
}

impl Show for Keys {
    fn text(&self, _: Paint) -> String {
        format!("SECRET={}\nKEY={}", self.signing_secret, self.encryption_key)
    }
}
