//! Transfers whose payee is an order.

use crate::accounts::account::{Account, AccountKind, Side};
use crate::accounts::isolation::{OPERATOR, Origin};
use crate::accounts::protection::{Approval, Debit};
use crate::cross_shard::channels::Payment;
use crate::directory::LEVEL_2;
use crate::history::journal::{Journal, JournalKind, PostedLeg, Remote};
use crate::ledger::Ledger;
use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, OrderId, TransferId};
use crate::model::rejection::Rejection;
use crate::orders::execution::Financing;
use crate::orders::order::Order;
use crate::orders::product::{Purpose, Trigger};
use crate::orders::step::Step;

impl Ledger {
    /// Pays an order from an account of this shard.
    pub(crate) fn pay_order(
        &mut self,
        position: u16,
        (payer, currency): (Account, Currency),
        (id, credit, amount): (OrderId, AccountId, Amount),
        (origin, approval): (Option<Origin>, Approval),
    ) -> Result<(), Rejection> {
        if payer.currency != currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let transfer = self.transfer_at(position);
        let (order, step) =
            self.paid(transfer, (id, credit), (payer.id, None), (amount, currency), origin)?;
        let debit = self.debited(&payer, amount)?;
        self.approve_debit(&payer, Debit::new(credit, amount), approval)?;

        self.keep_payer(payer.id, id);
        let remote = Remote { account: id.payee(), transfer: None };
        self.write_paid(position, (order, step), (debit, amount, remote));
        Ok(())
    }

    /// Credits an order with a payment from another shard.
    pub(crate) fn take_paid(
        &mut self,
        position: u16,
        from: u16,
        (id, payment): (OrderId, &Payment),
    ) -> Result<(), Rejection> {
        let Payment { transfer, debit: payer, amount, currency, .. } = *payment;
        let (order, step) = self.paid(
            transfer,
            (id, payment.credit),
            (payer, payment.financing),
            (amount, currency),
            payment.origin,
        )?;
        let due = self.system_account(AccountKind::DueFrom(from), currency);
        let debit = due.moved(Side::Debit, amount)?;

        let remote = Remote { account: payer, transfer: Some(transfer) };
        self.write_paid(position, (order, step), (debit, amount, remote));
        Ok(())
    }

    /// The order and its step after a payment. The product's rejections, except a freeze, become
    /// "not payable".
    pub(super) fn paid(
        &self,
        transfer: TransferId,
        (id, credit): (OrderId, AccountId),
        (payer, financing): (AccountId, Option<Financing>),
        (amount, currency): (Amount, Currency),
        origin: Option<Origin>,
    ) -> Result<(Order, Step), Rejection> {
        let id = OrderId::credited_by(credit)
            .filter(|_| self.directory.level() >= LEVEL_2)
            .unwrap_or(id);
        let order = self.orders.get(&id).ok_or(Rejection::OrderNotPayable)?;
        // Any tenant may return a share, and repay what the operator collects into suspense.
        let is_return = credit != id.payee()
            || (order.tenant == OPERATOR && order.kind() == AccountKind::Repayment);
        let is_exempt = is_return && order.currency == currency;
        if !is_exempt && !self.may_pay(origin, order.tenant) {
            return Err(Rejection::OrderNotPayable);
        }
        if order.currency != currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let balance = order.balance.checked_add(amount.minor());
        let balance = balance.ok_or(Rejection::OrderNotPayable)?;
        let purpose = if let Some((financing, lender)) = financing.zip(OrderId::of_payee(payer)) {
            Purpose::Financed { lender, fee: financing.fee_for(order.tenant)? }
        } else if credit == id.payee() {
            Purpose::Payment
        } else if credit == id.refund_payee() {
            Purpose::RefundFunding
        } else if credit == id.deposit_payee() {
            Purpose::RefundDeposit
        } else {
            Purpose::ShareReturn
        };
        let payer = financing.map_or(payer, Financing::borrower);
        let trigger = Trigger::Paid { payer, amount, purpose };
        let step = self.decide_in(self.present_in(transfer), order, trigger).map_err(|why| {
            if why == Rejection::AccountFrozen { why } else { Rejection::OrderNotPayable }
        })?;
        Ok((Order { balance, ..order.clone() }, step))
    }

    pub(super) fn write_paid(
        &mut self,
        position: u16,
        (order, step): (Order, Step),
        (debit, amount, remote): (Account, Amount, Remote),
    ) {
        let control = self.system_account(order.kind(), order.currency);
        let credit = control.moved(Side::Credit, amount).expect("a control account has no bound");
        let legs = [PostedLeg { debit, credit, amount, remote: Some(remote) }];
        self.write(position, &Journal::new(JournalKind::Order, &legs));
        self.write_order(order, &step);
    }
}
