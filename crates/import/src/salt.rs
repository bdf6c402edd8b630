//! Keeps a reader of the ledger from confirming a guess of a name or an identity.
//!
//! A new namespace hashes them with a secret of the tenant, which gateways derive and no node or backup has. A namespace that began
//! without it never changes, because every row would get a new key.
//!
//! The choice is recorded where an unsalted run looks for its namespace's first `identity`. So an older release, which would
//! compute other keys, finds one that it does not have, and stops.

use app::exit::Failure;
use sha2::{Digest, Sha256};

use super::job::Import;
use super::keys::Keys;
use crate::history::{History, hex};

/// It completes that release's message: "an earlier import had …".
const SALTED: &str = "keyed hashes, which need release 0.6.0 and the secret";

impl Import {
    /// The keys for the file's current content. This also gives the map its salt.
    pub(super) async fn salted_keys(&mut self, history: &impl History) -> Result<Keys, Failure> {
        self.secret = history.secret().await?;
        let keys = self.keys()?;
        let name = keys.bookmark("keying", "");
        let own = format!("{SALTED} {:.16}", hex(Sha256::new().chain_update(&self.secret)));
        if !self.secret.is_empty() && history.bookmark(&keys.run_bookmark(1)).await?.is_none() {
            history.write(&name, &own).await?;
        }
        let recorded = history.bookmark(&name).await?.map(|it| it.content).unwrap_or_default();
        if recorded == own {
            // No namespace has a control character.
            self.map.salt = format!("\n{}", self.secret);
        } else if recorded.starts_with(SALTED) {
            let cause = format!(
                "the namespace `{}` began under another `passwords.secret_for_owners`, so its paid rows cannot be recognised; nothing was paid now",
                keys.namespace
            );
            return Err(Failure::config(cause).with_hint("give the gateways that secret again"));
        }
        Ok(Keys { salt: self.map.salt.clone(), ..keys })
    }
}
