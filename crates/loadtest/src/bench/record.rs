//! `run.json`: the parameters from which any request of a run, and its key, can be regenerated.

use serde::{Deserialize, Serialize};

use super::codes::Codes;
use super::intents::{Intents, OPENING};
use super::keys::Keys;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RunRecord {
    schema: u32,
    intents: Intents,
    keys: Keys,
    /// The error codes, which `told.bin` refers to by index.
    codes: Codes,
    requests: u64,
}

impl RunRecord {
    pub(super) const fn new(intents: Intents, keys: Keys, codes: Codes, requests: u64) -> Self {
        Self { schema: 1, intents, keys, codes, requests }
    }

    pub(crate) const fn intents(&self) -> Intents {
        self.intents
    }

    pub(crate) fn openings(&self) -> Vec<i64> {
        let opening = i64::try_from(OPENING).expect("below 10^15");
        vec![
            opening;
            usize::try_from(self.intents.accounts).expect("a run's accounts fit in memory")
        ]
    }
}
