//! Runs orders whose deadline has passed. No caller is waiting, so a step that cannot run is
//! postponed.

use crate::cross_shard::channels::UNSETTLED_MAX;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::id::{AccountId, OrderId};
use crate::model::key::{Key, Operation, ScopedKey};
use crate::orders::mailbox::{MESSAGES_MAX, Round};
use crate::orders::movement::Movement;
use crate::orders::order::{Order, RETRY_MS};
use crate::orders::product::Trigger;
use crate::orders::step::{Effect, Step};
use crate::protocol::outcome::Posted;
use crate::protocol::rejection::Rejection;

/// How long a due order waits for a shard that is behind.
const PEER_WAIT_MS: u64 = 60 * 1_000;

/// How far due orders may fill a channel. The burst at midnight leaves a quarter of it to requests.
const UNSETTLED_DUE_MAX: usize = UNSETTLED_MAX / 4 * 3;

/// The same for messages between orders.
const MESSAGES_DUE_MAX: u64 = MESSAGES_MAX / 4 * 3;

impl Ledger {
    /// Runs a bounded number of messages, and up to `budget` due orders, at the positions after the requests. Returns how many.
    pub(crate) fn settle_due(
        &mut self,
        mut budget: usize,
        positions: usize,
        mut round: Round,
        fetched: &Fetched,
    ) -> u16 {
        let first = u16::try_from(positions).expect("a batch has at most 2,048 requests");
        let mut position = first;
        loop {
            if !self.deliver_next(position, &mut round, fetched) {
                let Some(id) = self.orders.first_due(self.now).filter(|_| budget > 0) else {
                    break;
                };
                budget = budget.saturating_sub(1);
                self.settle_order(position, id);
            }
            position = position.saturating_add(1);
        }
        self.mailbox.end_round(round);
        position.saturating_sub(first)
    }

    fn settle_order(&mut self, position: u16, id: OrderId) {
        self.touch_record(id);
        let order = self.orders.get(&id).expect("only open orders fall due").clone();
        if let Err(why) = self.run_due(position, &order) {
            // Unclaimed money is expected to be refused, day after day.
            if order.kind() != AccountKind::Unclaimed {
                self.note_failed_step(id, why);
            }
            self.write_order(order, &Step::wait(self.now.plus_ms(RETRY_MS)));
        }
    }

    fn run_due(&mut self, position: u16, order: &Order) -> Result<(), Rejection> {
        let step =
            self.decide_in(self.present_in(self.transfer_at(position)), order, Trigger::Due)?;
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
        let sends = step.effects.iter().any(|effect| matches!(effect, Effect::Send(..)));
        let must_wait = is_peer_behind || (sends && self.order_messages() >= MESSAGES_DUE_MAX);
        let step = if must_wait { Step::wait(self.now.plus_ms(PEER_WAIT_MS)) } else { step };
        if let Err(why) = self.run_background_step(position, order, &step) {
            let instead = self.decide(order, Trigger::Refused(why))?;
            self.write_order(order.clone(), &instead);
        }
        Ok(())
    }

    /// Runs a step that has a position, but no request.
    pub(super) fn run_background_step(
        &mut self,
        position: u16,
        order: &Order,
        step: &Step,
    ) -> Result<(), Rejection> {
        if let Some(Effect::Post(Movement { draw: Some(draw), .. })) = step.exclusive() {
            self.touch_account(draw.payer);
        }
        if let Some(away) = self.run_step(position, order, step)? {
            self.dispatch(position, self.timer_key(position, order), 0, away);
        }
        Ok(())
    }

    /// The key of a transfer that has no request, derived from its position in the log.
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
