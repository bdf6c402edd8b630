//! The runs of a namespace, as bookmarks numbered from 1. They tell which import made a payment.

use std::path::Path;

use app::exit::Failure;
use app::output::{one_line, time};
use ledger::Time;

use super::keys::Keys;
use crate::history::{Bookmark, History, Written};

/// Attempts to take the next number while other importers do the same.
const ATTEMPTS_MAX: usize = 16;

pub(super) struct RunLog<'a, H> {
    pub(super) history: &'a H,
    pub(super) keys: &'a Keys,
}

impl<H: History> RunLog<'_, H> {
    pub(super) async fn append(&self, file: &Path) -> Result<Written, Failure> {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let next = self.count(Time(u64::MAX)).await?.saturating_add(1);
        for number in (next..).take(ATTEMPTS_MAX) {
            let written = self.history.write(&self.keys.run_bookmark(number), &name).await?;
            if written != Written::Conflict {
                return Ok(written);
            }
        }
        Ok(Written::Conflict)
    }

    /// Names the last run that began before a payment.
    pub(super) async fn describe(&self, paid_at: Time) -> Result<String, Failure> {
        Ok(match self.last_before(paid_at).await? {
            Some(run) => format!("{}, begun at {}", one_line(&run.content), time(run.at)),
            None => format!("at {}", time(paid_at)),
        })
    }

    /// The last run that began before a payment, or else the first.
    pub(super) async fn last_before(&self, paid_at: Time) -> Result<Option<Bookmark>, Failure> {
        let number = self.count(paid_at).await?.max(1);
        self.history.bookmark(&self.keys.run_bookmark(number)).await
    }

    /// How many runs had begun by a time. The step doubles while runs are found, and halves when none is.
    async fn count(&self, until: Time) -> Result<u64, Failure> {
        let (mut count, mut step) = (0_u64, 1_u64);
        while step > 0 {
            let next = count.saturating_add(step);
            if self
                .history
                .bookmark(&self.keys.run_bookmark(next))
                .await?
                .is_some_and(|run| run.at <= until)
            {
                (count, step) = (next, step.saturating_mul(2));
            } else {
                step /= 2;
            }
        }
        Ok(count)
    }
}
