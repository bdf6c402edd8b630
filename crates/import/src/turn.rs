//! An import's [`Turn`] among the imports and payrolls of its payers. A payer that the map derives belongs to one namespace, and needs none.

use std::collections::BTreeSet;
use std::time::Duration;

use app::exit::{self, Failure};
use app::output::{one_line, time};
use ledger::AccountId;
use wire::convert::repeats::Turn;

use super::job::Import;
use super::resume::Admitted;
use super::run_log::RunLog;
use super::settle::RetryDeadline;
use crate::history::{History, Written, all};

/// Together, long enough for a payroll or a small import to end.
const ATTEMPTS_MAX: usize = 100;
const PAUSE: Duration = Duration::from_millis(200);

impl Import {
    pub(super) async fn take_turn(
        &mut self,
        history: &impl History,
        run: &mut Admitted,
        patience: &RetryDeadline,
    ) -> Result<(), Failure> {
        if self.means_repeats() || !run.plan.reading.payer.is_existing {
            return Ok(());
        }
        let payers = run.plan.rows.read()?.map(|row| row.map(|row| row.payer));
        let payers: BTreeSet<AccountId> = payers.collect::<Result<_, _>>()?;
        let holder = format!("the import `{}`", self.map.namespace);
        let left = patience.left().unwrap_or_default();
        let now = history.now().await?;
        let turn = &*self.turn.insert(Turn::new(holder, now, left));
        all(payers.iter().map(|payer| take(history, turn, *payer))).await.map(drop)
    }

    /// If this fails, the turn ends with the run's `--timeout`.
    pub(super) async fn end_turn(&self, history: &impl History, wait: Duration) {
        if let Some(turn) = &self.turn {
            drop(tokio::time::timeout(wait, history.write(&turn.end(), "")).await);
        }
    }
}

async fn take(history: &impl History, turn: &Turn, payer: AccountId) -> Result<(), Failure> {
    let log = RunLog::new(history, Turn::log(payer));
    let mut cause = format!("other runs are paying from {payer}");
    for _ in 0..ATTEMPTS_MAX {
        let (count, last) = log.last().await?;
        if let Some(last) = last
            && let Some(rival) = turn.rival(&last.content, last.at)
            && history.bookmark(&rival.end()).await?.is_none()
            && rival.until > history.now().await?
        {
            let (holder, until) = (one_line(&rival.holder), time(rival.until));
            cause = format!("{holder} is paying from {payer}, until {until} at most");
        } else if history.write(&log.name(count.saturating_add(1)), &turn.content()).await?
            == Written::Stored
        {
            return Ok(());
        }
        tokio::time::sleep(PAUSE).await;
    }
    Err(Failure::new(exit::TEMPORARY, format!("{cause}; nothing was paid now"))
        .with_hint("wait for that run, or finish it if it was killed; then run this command again"))
}
