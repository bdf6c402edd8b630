//! Keeps a reader of the ledger from confirming a guess of a name or an identity.
//!
//! A new namespace hashes them with a secret of the tenant, which gateways derive and no node or backup has. A namespace that began
//! without it never changes, because every row would get a new key. It takes a new file only if the map consents to such hashes.
//!
//! The choice is recorded where an unsalted run looks for its namespace's first `identity`. So an older release, which would
//! compute other keys, finds one that it does not have, and stops.

use app::exit::Failure;
use serde::Deserialize;
use sha2::{Digest, Sha256};

use super::job::Import;
use super::keys::Keys;
use crate::history::{History, hex};

/// It completes that release's message: "an earlier import had …".
const SALTED: &str = "keyed hashes, which need release 0.6.0 and the secret";

/// The map's `hashes`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Hashes {
    /// The namespace is new, which a cluster from level 1 cannot tell.
    Keyed,
    Unkeyed,
}

impl Import {
    /// The keys for the file's current content. This also gives the map its salt.
    pub(super) async fn salted_keys(&mut self, history: &impl History) -> Result<Keys, Failure> {
        let mut offered = history.secret().await?;
        self.secret = std::mem::take(&mut offered.secret);
        let keys = self.keys()?;
        let name = keys.bookmark("keying", "");
        let own = format!("{SALTED} {:.16}", hex(Sha256::new().chain_update(&self.secret)));
        let is_new = history.bookmark(&keys.run_bookmark(1)).await?.is_none();
        let is_wanted =
            self.map.hashes.map_or(!offered.may_have_unrecorded_imports, |it| it == Hashes::Keyed);
        if is_new && is_wanted && !self.secret.is_empty() {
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
        } else if offered.is_required
            && self.map.hashes != Some(Hashes::Unkeyed)
            && history.bookmark(&keys.file_bookmark()).await?.is_none()
        {
            return Err(self.guessable(is_new));
        }
        Ok(Keys { salt: self.map.salt.clone(), ..keys })
    }

    fn guessable(&self, is_new: bool) -> Failure {
        let (cause, remedy) = if !is_new {
            (
                "it began without a secret",
                "keep this namespace, because a new one would pay its rows again",
            )
        } else if self.secret.is_empty() {
            ("the topology has no `[passwords]`", "add that section")
        } else {
            (
                "it may have begun at feature level 1",
                "if it is new, put `hashes = \"keyed\"` at the top of the map",
            )
        };
        let (namespace, joint) = (&self.map.namespace, if is_new { "or " } else { "" });
        Failure::config(format!(
            "the namespace `{namespace}` would keep hashes that confirm a guess of a name, because {cause}; nothing was paid now"
        ))
        .with_hint(format!("{remedy}; {joint}accept that with `hashes = \"unkeyed\"` at the top of the map"))
    }
}
