//! The lists of proposals that runs have shown, so that a person accepts just what was reviewed.

use std::collections::BTreeSet;

use app::exit::Failure;
use serde::{Deserialize, Serialize};

use super::settle::refusal;
use crate::mirror::Mirror;
use crate::register::Share;
use crate::text::{clip, digest};

const ID_CHARS: usize = 12;

/// A list that an earlier run has shown, without the entries in `except`.
pub struct Acceptance<'a> {
    pub list: &'a str,
    pub except: &'a [String],
}

/// An item, and a hash of what it would be booked as.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Proposal(String, String);

impl Proposal {
    pub(super) fn new(item: &str, shares: &[Share]) -> Self {
        Self(item.to_owned(), hash(&shares))
    }
}

/// Returns the id of the list, unless it is empty.
pub(super) async fn store(
    mirror: &Mirror,
    all: &BTreeSet<Proposal>,
) -> Result<Option<String>, Failure> {
    if all.is_empty() {
        return Ok(None);
    }
    let id = hash(all);
    mirror.put(&format!("proposals/{id}"), &mirror.put_blob(all).await?).await?;
    Ok(Some(id))
}

impl Acceptance<'_> {
    pub(super) async fn read(&self, mirror: &Mirror) -> Result<BTreeSet<Proposal>, Failure> {
        let Some(blob) = mirror.get(&format!("proposals/{}", clip(self.list, 64))).await? else {
            let cause =
                format!("--accept: no run has shown the list `{}`", spreadsheet::shown(self.list));
            return Err(refusal(cause).with_hint("run the same files without --accept to see it"));
        };
        let mut all: BTreeSet<Proposal> = mirror.blob(&blob).await?;
        if let Some(id) = self.except.iter().find(|id| all.iter().all(|it| it.0 != **id)) {
            return Err(refusal(format!(
                "--except: the list has no entry `{}`",
                spreadsheet::shown(id)
            )));
        }
        all.retain(|it| !self.except.contains(&it.0));
        Ok(all)
    }
}

fn hash(value: &impl Serialize) -> String {
    clip(&digest(&serde_json::to_string(value).unwrap_or_default()), ID_CHARS).to_owned()
}
