//! Write-once records in the ledger's bookmarks, for facts that have no place in an object's metadata.

use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::json;

use crate::error::{ApiError, Result};
use crate::listener::Merchant;

/// A read goes through all revisions. There is more than one only if a rejected request was corrected.
const REVISIONS_MAX: usize = 16;

impl Merchant {
    /// Writes a record. Returns `false` if the name already has other content, which stays.
    pub(crate) async fn record(&self, name: &str, content: &impl Serialize) -> Result<bool> {
        match self.client.create_bookmark(&self.bookmark(name), &json!(content).to_string()).await {
            Ok(_) => Ok(true),
            Err(error) if error.code() == Some("KEY_REUSED") => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    pub(crate) async fn recorded<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>> {
        let content = self.client.bookmark(&self.bookmark(name)).await?.content;
        let parsed = content.as_deref().map(serde_json::from_str).transpose();
        parsed.map_err(|_| ApiError::unreadable("bookmark"))
    }

    /// Adds a revision of a record, unless its last one has this content or it has too many.
    pub(crate) async fn revise(&self, name: &str, content: &impl Serialize) -> Result<()> {
        let last = self.revisions::<IgnoredAny>(name).await?.len().saturating_sub(1);
        for revision in last..REVISIONS_MAX {
            if self.record(&format!("{name}/{revision}"), content).await? {
                break;
            }
        }
        Ok(())
    }

    /// The revisions of a record, oldest first.
    pub(crate) async fn revisions<T: DeserializeOwned>(&self, name: &str) -> Result<Vec<T>> {
        let mut revisions = Vec::new();
        for revision in 0..REVISIONS_MAX {
            let Some(content) = self.recorded(&format!("{name}/{revision}")).await? else { break };
            revisions.push(content);
        }
        Ok(revisions)
    }

    fn bookmark(&self, name: &str) -> String {
        format!("wechatpay/{}/{name}", self.account)
    }
}
