//! An order that another order creates, and perhaps pays, within its own step.

use crate::accounts::account::Account;
use crate::accounts::protection::Debit;
use crate::history::journal::Remote;
use crate::ledger::Ledger;
use crate::model::account_kind::Side;
use crate::model::amount::Amount;
use crate::model::id::OrderId;
use crate::orders::movement::Draw;
use crate::orders::order::Order;
use crate::orders::product::{Purpose, Trigger};
use crate::orders::step::{Making, Step};
use crate::protocol::outcome::Posted;
use crate::protocol::rejection::Rejection;

/// The new order, checked but not yet written.
#[derive(Debug)]
pub(super) struct Made {
    order: Order,
    step: Step,
    /// The paying account after its debit.
    paid: Option<(Account, Amount)>,
}

impl Ledger {
    /// If the order is paid at once, only the effects of that second step are kept.
    pub(super) fn prepare_made(
        &mut self,
        position: u16,
        maker: &Order,
        making: &Making,
    ) -> Result<Made, Rejection> {
        if let Some(draw) = making.paid {
            self.touch_account(draw.payer);
        }
        let posted = Posted { transfer: self.transfer_at(position), at: self.now };
        let successor = self.product(maker)?.successor(maker);
        let id = successor.map_or_else(
            || posted.made(making.kind, maker.id.slot()),
            |it| OrderId::of_kind(making.kind, it.id.to_u128(), maker.id.slot()),
        );
        let mut order = Order::new(id, maker.tenant, maker.currency);
        let terms = &making.terms;
        let mut step = self.decide(&order, Trigger::Made { terms, seed: &[0; 32] })?;
        let mut paid = None;
        if let Some(draw @ Draw { payer, amount }) = making.paid {
            // Orders of one kind share a control account, so money between them needs no journal.
            if making.handed_over(maker).is_none() {
                paid = Some((self.drawn(&order, draw)?, amount));
            } else if order.kind() != maker.kind() {
                let control = self.system_account(maker.kind(), maker.currency);
                paid = Some((control.moved(Side::Debit, amount)?, amount));
            }
            let (payer, purpose) =
                successor.map_or((payer, Purpose::Payment), |it| (it.payer, it.purpose));
            step.update(&mut order, self.now);
            let trigger = Trigger::Paid { payer, amount, purpose };
            step = self.decide_in(self.present_in(posted.transfer), &order, trigger)?;
            order.balance = amount.minor();
        }
        // Ids are predictable, so this one may be taken. Replacing that order would lose its money.
        if self.orders.get(&id).is_some_and(|taken| taken.balance > 0 || taken.debt.is_some()) {
            return Err(Rejection::OrderExists);
        }
        if let Some((payer, amount)) = &paid {
            let approval = self.approval_of(maker, payer.id);
            self.approve_debit(
                payer,
                Debit::new(id.payee(), *amount, Some(posted.transfer)),
                approval,
            )?;
        }
        Ok(Made { order, step, paid })
    }

    pub(super) fn write_made(&mut self, position: u16, Made { order, step, paid }: Made) {
        let Some((debit, amount)) = paid else { return self.write_order(order, &step) };
        let remote = Remote { account: order.id.payee(), transfer: None };
        self.write_paid(position, order, &step, debit, amount, remote);
    }
}
