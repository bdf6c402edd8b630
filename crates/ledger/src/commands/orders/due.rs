//! Orders whose deadline has come. No caller waits, so a step that cannot run is postponed.

use crate::apply::TIMERS_PER_BATCH_MAX;
use crate::channels::UNSETTLED_MAX;
use crate::id::AccountId;
use crate::key::{Key, Operation, ScopedKey};
use crate::ledger::Ledger;
use crate::order::{Order, RETRY_MS};
use crate::outcome::Posted;
use crate::product::Trigger;
use crate::rejection::Rejection;
use crate::step::{Effect, Step};

/// How long a due order waits for a shard that is behind.
const PEER_WAIT_MS: u64 = 60 * 1_000;

/// How far due orders may fill a channel. The burst at midnight leaves a quarter of it to requests.
const UNSETTLED_DUE_MAX: usize = UNSETTLED_MAX / 4 * 3;

/// Due orders in an entry: a few in any, and for each request as many as it usually makes due.
const DUE_MIN: usize = 8;
const DUE_PER_REQUEST: usize = 2;

/// A request waits for all entries before it, so an entry's timer work is in proportion to its
/// requests. An empty entry is proposed only when no request waits.
pub(crate) fn due_beside(requests: usize) -> usize {
    if requests == 0 {
        return TIMERS_PER_BATCH_MAX;
    }
    requests.saturating_mul(DUE_PER_REQUEST).saturating_add(DUE_MIN).min(TIMERS_PER_BATCH_MAX)
}

impl Ledger {
    /// Runs a bounded number of due orders at the positions after the requests. Returns how many.
    pub(crate) fn settle_due(&mut self, requests: usize) -> u16 {
        let first = u16::try_from(requests).expect("a batch has at most 2,048 requests");
        let mut settled = 0_u16;
        for position in (first..).take(due_beside(requests)) {
            let Some(id) = self.orders.first_due(self.now) else { break };
            settled = settled.saturating_add(1);
            self.touch_record(id);
            let order = self.orders.get(&id).expect("only open orders fall due").clone();
            if self.run_due(position, &order).is_err() {
                self.write_order(order, &Step::wait(self.now.plus_ms(RETRY_MS)));
            }
        }
        settled
    }

    fn run_due(&mut self, position: u16, order: &Order) -> Result<(), Rejection> {
        let step = self.decide(order, Trigger::Due)?;
        let is_peer_behind = match step.exclusive() {
            Some(Effect::Post(movement)) => {
                if movement.is_strict {
                    self.check_credits(order, movement)?;
                }
                movement.payouts.iter().any(|payout| self.is_behind(&payout.receiver))
            }
            Some(Effect::Spend(spending)) => self.is_behind(&spending.payee),
            _ => false,
        };
        let step = if is_peer_behind { Step::wait(self.now.plus_ms(PEER_WAIT_MS)) } else { step };
        match self.run_step(position, order, &step) {
            Ok(None) => {}
            Ok(Some(away)) => self.dispatch(position, (self.timer_key(position, order), 0), away),
            Err(why) => {
                let instead = self.decide(order, Trigger::Refused(why))?;
                self.write_order(order.clone(), &instead);
            }
        }
        Ok(())
    }

    /// The key of a transfer that no request has asked for, derived from its place in the log.
    fn timer_key(&self, position: u16, order: &Order) -> ScopedKey {
        let posted = Posted { transfer: self.transfer_at(position), at: self.now };
        let name = posted.made(order.kind(), order.id.slot()).to_u128();
        let (key, subject) = (Key::from_digest(name.to_be_bytes()), order.id.to_u128());
        ScopedKey { key, subject, tenant: order.tenant, operation: Operation::Act }
    }

    /// Whether the channel to an account's shard is too full. For requests, the leader checks this.
    fn is_behind(&self, receiver: &AccountId) -> bool {
        let bound = u64::try_from(UNSETTLED_DUE_MAX).unwrap_or(u64::MAX);
        !self.is_here(receiver) && self.unsettled(self.shard_of(receiver)) >= bound
    }
}
