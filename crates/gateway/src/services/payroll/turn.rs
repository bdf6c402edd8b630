//! A payroll's [`Turn`] among the imports and payrolls of its payer.

use std::time::Duration;

use runtime::{Instant, sleep};
use sha2::{Digest, Sha256};
use tonic::Status;
use wire::convert::repeats::Turn;
use wire::convert::timestamp;
use wire::{Failure, status};

use super::checks::Checks;

/// About as long as a small payroll takes.
const PAUSE: Duration = Duration::from_millis(25);

impl Checks<'_> {
    /// Waits for at most half of the call's time. `slot` gets the turn first, because it may be taken although this fails.
    pub(super) async fn take_turn(&self, slot: &mut Option<Turn>) -> Result<(), Status> {
        let time_left = || self.deadline.saturating_duration_since(Instant::now());
        let (now, left) = (self.api.now(self.deadline).await?, time_left());
        let turn = &*slot.insert(Turn::new(self.holder(), now, left));
        loop {
            let (count, last) = self.last_turn().await?;
            let now = self.api.now(self.deadline).await?;
            let rival = last.and_then(|content| turn.rival(&content, now));
            let cause = if let Some(rival) = rival
                && self.read(&rival.end()).await?.is_none()
            {
                let until = timestamp(rival.until);
                format!("{} is paying from this account, until {until} at most", rival.holder)
            } else if self.write(self.turn_name(count.saturating_add(1)), turn.content()).await? {
                return Ok(());
            } else {
                "other payrolls are paying from this account".to_owned()
            };
            if time_left().saturating_mul(2) <= left {
                return Err(status::failure_because(Failure::Overloaded, &cause));
            }
            sleep(PAUSE).await;
        }
    }

    /// If this fails, the turn ends with the call's deadline.
    pub(super) async fn end_turn(&self, turn: Option<Turn>) {
        if let Some(turn) = turn {
            drop(self.write(turn.end(), String::new()).await);
        }
    }

    /// Only a copy of the same call may run beside this one. Otherwise, the end of one part would let another batch in.
    fn holder(&self) -> String {
        let mut hash = Sha256::new();
        for row in &self.payroll.rows {
            hash.update(row.key.to_u128().to_be_bytes());
        }
        format!("call {:.16} of batch `{}`", hex::encode(hash.finalize()), self.asked.batch)
    }

    /// The number of the payer's turns, and the last one. The step doubles while turns are found, and halves when none is.
    async fn last_turn(&self) -> Result<(u64, Option<String>), Status> {
        let (mut count, mut step, mut last) = (0_u64, 1_u64, None);
        while step > 0 {
            let next = count.saturating_add(step);
            match self.read(&self.turn_name(next)).await? {
                Some(turn) => (count, step, last) = (next, step.saturating_mul(2), Some(turn)),
                None => step /= 2,
            }
        }
        Ok((count, last))
    }

    fn turn_name(&self, number: u64) -> String {
        format!("{}/{number}", Turn::log(self.payroll.payer))
    }
}
