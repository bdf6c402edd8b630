//! Payments that orders make from accounts: ordinary transfers, of which their orders hear what has become.

use crate::batch::Leg;
use crate::commands::dispatch::Dispatch;
use crate::id::OrderId;
use crate::key::{Key, Operation, ScopedKey};
use crate::ledger::Ledger;
use crate::order::{NOTE_BYTES_MAX, Occasion, Order, Spending, Step};
use crate::outcome::Posted;
use crate::rejection::Rejection;

impl Ledger {
    /// Makes the payment of a step, and then the order is as the step says. Money that leaves the shard is given back, to be dispatched.
    ///
    /// # Panics
    /// When the step spends nothing, or does anything beside that.
    pub(crate) fn spend(
        &mut self,
        position: u16,
        order: Order,
        mut step: Step,
    ) -> Result<Option<Dispatch>, Rejection> {
        let Order { id, tenant, currency, .. } = order;
        let spends = step.spends.take();
        let Spending { payer, payee, amount, note } = spends.expect("whoever calls has looked");
        // Ids can be worked out beforehand, and anybody may have named this one.
        if payee == id.payee() {
            return Err(Rejection::SameAccount);
        }
        let is_alone = step.is_quiet() && step.makes.is_none() && step.tells.is_none();
        let goes_on = order.ended_at.is_none() && !step.ends && step.refuses.is_none();
        let is_sound = note.len() <= NOTE_BYTES_MAX;
        assert!(is_alone && goes_on && is_sound, "{id}: a step that pays does nothing else");
        self.touch_account(payer);
        let leg = Leg { debit: payer, credit: payee, amount };
        let dispatch = self.transfer(position, (tenant, step.agreed_at), currency, leg)?;

        self.write_order(order, step);
        let Some(dispatch) = dispatch else {
            self.tell_spent(&id, &note, None);
            return Ok(None);
        };
        Ok(Some(Dispatch { spent_by: Some(Box::new((id, note))), ..dispatch }))
    }

    /// The same of an order that was due, and that nobody has asked: it gets what it then does instead when the payment cannot be made.
    pub(crate) fn spend_due(&mut self, position: u16, order: &Order, step: Step) -> Option<Step> {
        match self.spend(position, order.clone(), step) {
            Ok(None) => None,
            Ok(Some(dispatch)) => {
                // Nobody else has this key: it is the payment's own name.
                let posted = Posted { transfer: self.transfer_at(position), at: self.now };
                let name = posted.made(order.kind(), order.id.slot()).to_u128();
                let scoped = ScopedKey {
                    key: Key::from_digest(name.to_be_bytes()),
                    subject: order.id.to_u128(),
                    tenant: order.tenant,
                    operation: Operation::Act,
                };
                self.dispatch(position, (scoped, 0), dispatch);
                None
            }
            Err(why) => Some(self.decide_refused(order, why)),
        }
    }

    /// A payment of an order's is settled: the order hears whether its payer has the money back, and why.
    pub(crate) fn tell_spent(&mut self, id: &OrderId, note: &[u8], refused: Option<Rejection>) {
        let Some(order) = self.orders.get(id).cloned() else { return };
        if let Ok(step) = self.decide_quietly(&order, Occasion::Spent { note, refused }) {
            self.write_order(order, step);
        }
    }
}
