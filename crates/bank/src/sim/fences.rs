//! The epochs that the simulated bank has given to restored clusters.

use serde::{Deserialize, Serialize};

use crate::protocol::{Origin, Recovery};

/// The epoch of one restore.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Grant {
    cluster: String,
    restore: String,
    epoch: u64,
    unnamed: bool,
}

/// A later restore has taken over.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fenced;

#[derive(Debug, Default)]
pub(super) struct Fences(Vec<Grant>);

impl Fences {
    pub(super) fn add(&mut self, grant: Grant) {
        self.0.push(grant);
    }

    fn highest(&self, cluster: &str) -> u64 {
        self.0.iter().filter(|it| it.cluster == cluster).map(|it| it.epoch).max().unwrap_or(0)
    }

    pub(super) fn check(&self, origin: Option<&Origin>) -> Result<(), Fenced> {
        let is_fenced = match origin {
            Some(origin) => origin.epoch < self.highest(&origin.cluster),
            None => self.0.iter().any(|it| it.unnamed),
        };
        if is_fenced { Err(Fenced) } else { Ok(()) }
    }

    /// A restore's epoch, and the grant to keep if it is new.
    pub(super) fn epoch_for(&self, asked: &Recovery) -> Result<(u64, Option<Grant>), Fenced> {
        let Recovery { cluster, restore, known_epoch, unnamed, .. } = asked.clone();
        let highest = self.highest(&cluster);
        match self.0.iter().find(|it| it.cluster == cluster && it.restore == restore) {
            Some(known) if known.epoch < highest => Err(Fenced),
            Some(known) => Ok((known.epoch, None)),
            None => {
                let epoch = highest.max(known_epoch).saturating_add(1);
                Ok((epoch, Some(Grant { cluster, restore, epoch, unnamed })))
            }
        }
    }
}
