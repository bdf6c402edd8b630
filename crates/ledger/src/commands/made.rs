//! Orders that make orders, and that tell each other what has become of them: within one entry, and on one shard.

use std::sync::Arc;

use crate::account::Account;
use crate::amount::Amount;
use crate::codec;
use crate::id::OrderId;
use crate::journal::Remote;
use crate::ledger::Ledger;
use crate::order::{Draw, Making, Occasion, Order, Payout, Step};
use crate::outcome::Posted;
use crate::rejection::Rejection;

/// An order that another makes, as it is after it was made and paid, and who has paid it. Nothing of it is written yet.
#[derive(Debug)]
pub(crate) struct Made {
    order: Order,
    step: Step,
    paid: Option<(Account, Amount)>,
}

impl Made {
    /// What it takes out of its maker's own balance, in minor units.
    pub(crate) const fn handed_over(&self) -> u64 {
        if self.paid.is_none() { self.order.balance } else { 0 }
    }
}

impl Ledger {
    /// What a step makes, if it makes something.
    pub(crate) fn made(
        &mut self,
        position: u16,
        maker: &Order,
        step: &Step,
    ) -> Option<Result<Made, Rejection>> {
        let making = step.makes.as_ref()?;
        assert!(step.is_quiet(), "{}: an order that makes another moves no money", maker.id);
        if let Some(draw) = making.paid {
            self.touch_account(draw.payer);
        }
        Some(self.draft(position, maker, making))
    }

    fn draft(&self, position: u16, maker: &Order, making: &Making) -> Result<Made, Rejection> {
        let Making { kind, terms, paid } = making;
        let Order { id: maker, tenant, currency, .. } = *maker;
        let posted = Posted { transfer: self.transfer_at(position), at: self.now };
        let id = posted.made(*kind, maker.slot());
        let (due, ended_at, body) = (None, None, Arc::default());
        let order = Order { id, tenant, currency, balance: 0, due, ended_at, body };
        let occasion = Occasion::Made { terms, chance: &[0; 32] };
        let step = self.decide_quietly(&order, occasion)?;
        self.check_owner(&order, &step)?;
        let Some(Draw { payer, amount }) = *paid else {
            return Ok(Made { order, step, paid: None });
        };

        // Orders of one kind share a control account, so money between them needs no journal.
        let is_handed_over = payer == maker.payee() && maker.kind() == Some(*kind);
        let debit =
            (!is_handed_over).then(|| self.drawn(&order, Draw { payer, amount })).transpose()?;
        let body = step.body.map_or_else(Arc::default, Arc::from);
        let order = Order { body, due: step.due, ..order };
        let step = self.decide_quietly(&order, Occasion::Paid { payer, amount })?;
        let order = Order { balance: amount.minor(), ..order };
        Ok(Made { order, step, paid: debit.map(|debit| (debit, amount)) })
    }

    pub(crate) fn write_made(&mut self, position: u16, Made { order, step, paid }: Made) {
        match paid {
            Some((debit, amount)) => {
                let remote = Remote { account: order.id.payee(), transfer: None };
                self.write_paid(position, (order, step), (debit, amount, remote));
            }
            None => self.write_order(order, step),
        }
    }

    /// Says something to an open order, if there is one.
    pub(crate) fn tell_order(&mut self, id: &OrderId, said: &[u8]) {
        let Some(order) = self.orders.get(id).cloned() else { return };
        if let Ok(step) = self.decide_quietly(&order, Occasion::Told(said)) {
            self.write_order(order, step);
        }
    }

    /// An order has refunded an account of this shard: tells the order that watches for it, if there is one.
    pub(crate) fn tell_refund(&mut self, of: OrderId, Payout { receiver, amount }: Payout) {
        let Some(watcher) = self.orders.watcher(of, receiver) else { return };
        let mut said = Vec::with_capacity(8);
        codec::put_hot(&amount, &mut said);
        self.tell_order(&watcher, &said);
    }

    /// What becomes of an order that was due, and cannot make what it wanted to.
    pub(crate) fn decide_refused(&self, order: &Order, why: Rejection) -> Step {
        let step = self.decide_quietly(order, Occasion::Refused(why));
        step.expect("a deadline forbids nothing")
    }

    /// A step of an order beside which another goes on.
    pub(crate) fn decide_quietly(
        &self,
        order: &Order,
        occasion: Occasion<'_>,
    ) -> Result<Step, Rejection> {
        let step = self.products.decide(order, occasion, self.present())?;
        let is_quiet = step.is_quiet() && step.makes.is_none() && step.tells.is_none();
        assert!(is_quiet, "{}: one order at a time makes a step", order.id);
        Ok(step)
    }
}
