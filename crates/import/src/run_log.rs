//! A series of runs, as bookmarks numbered from 1. They tell which import made a payment.

use app::exit::Failure;
use app::output::{one_line, time};
use ledger::Time;

use crate::history::{Bookmark, History, Written};

/// Attempts to take the next number while other importers do the same.
const ATTEMPTS_MAX: usize = 16;

/// The most runs that are read one by one.
const READ_MAX: usize = 1_000;

pub(super) struct RunLog<'a, H> {
    history: &'a H,
    prefix: String,
}

impl<'a, H: History> RunLog<'a, H> {
    pub(super) const fn new(history: &'a H, prefix: String) -> Self {
        Self { history, prefix }
    }

    /// The bookmark of one run.
    pub(super) fn name(&self, number: u64) -> String {
        format!("{}/{number}", self.prefix)
    }

    /// The number of runs, and the last one.
    pub(super) async fn last(&self) -> Result<(u64, Option<Bookmark>), Failure> {
        let count = self.count(Time(u64::MAX)).await?;
        Ok((count, self.history.bookmark(&self.name(count)).await?))
    }

    /// The last run before a time, and the later ones.
    pub(super) async fn since(&self, at: Time) -> Result<Vec<Bookmark>, Failure> {
        let mut runs = Vec::new();
        for number in (self.count(at).await?.max(1)..).take(READ_MAX) {
            let Some(run) = self.history.bookmark(&self.name(number)).await? else { break };
            runs.push(run);
        }
        Ok(runs)
    }

    pub(super) async fn append(&self, content: &str) -> Result<Written, Failure> {
        let next = self.count(Time(u64::MAX)).await?.saturating_add(1);
        for number in (next..).take(ATTEMPTS_MAX) {
            let written = self.history.write(&self.name(number), content).await?;
            if written != Written::Conflict {
                return Ok(written);
            }
        }
        Ok(Written::Conflict)
    }

    /// Names the last run that began before a payment.
    pub(super) async fn describe(&self, paid_at: Time) -> Result<String, Failure> {
        Ok(match self.last_before(paid_at).await? {
            Some(run) => format!("batch {}, begun at {}", one_line(&run.content), time(run.at)),
            None => format!("at {}", time(paid_at)),
        })
    }

    /// The last run that began before a payment, or else the first.
    pub(super) async fn last_before(&self, paid_at: Time) -> Result<Option<Bookmark>, Failure> {
        let number = self.count(paid_at).await?.max(1);
        self.history.bookmark(&self.name(number)).await
    }

    /// How many runs had begun by a time. The step doubles while runs are found, and halves when none is.
    async fn count(&self, until: Time) -> Result<u64, Failure> {
        let (mut count, mut step) = (0_u64, 1_u64);
        while step > 0 {
            let next = count.saturating_add(step);
            if self.history.bookmark(&self.name(next)).await?.is_some_and(|run| run.at <= until) {
                (count, step) = (next, step.saturating_mul(2));
            } else {
                step /= 2;
            }
        }
        Ok(count)
    }
}
