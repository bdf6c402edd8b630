//! Transfers whose payee is an order.

use crate::accounts::account::Account;
use crate::accounts::isolation::OPERATOR;
use crate::accounts::protection::Debit;
use crate::accounts::transfer::LocalPayment;
use crate::feature::Feature;
use crate::history::journal::{Journal, PostedLeg, Remote};
use crate::ledger::Ledger;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, OrderId, TransferId};
use crate::model::posting::JournalKind;
use crate::orders::order::Order;
use crate::orders::product::{FundedPayment, Purpose, Trigger};
use crate::orders::step::Step;
use crate::protocol::message::payment::{Financing, Origin, Payment};
use crate::protocol::rejection::Rejection;

/// A payment from any shard, as seen by the order that it pays.
#[derive(Clone, Copy)]
pub(super) struct Receipt {
    pub(super) transfer: TransferId,
    pub(super) payer: AccountId,
    /// Which of the order's payee ids was named.
    pub(super) credit: AccountId,
    pub(super) amount: Amount,
    pub(super) currency: Currency,
    pub(super) origin: Option<Origin>,
    pub(super) financing: Option<Financing>,
}

impl Ledger {
    /// The order may be on another shard, and knows nothing of a card until its money arrives. So the payer's shard checks.
    #[inline]
    pub(crate) fn check_sole_payment(
        &self,
        payer: AccountId,
        payee: AccountId,
    ) -> Result<(), Rejection> {
        let is_second = self.orders.is_funding(FundedPayment { payer, payee })
            && self.has(Feature::ExclusiveCardPayments);
        if is_second { Err(Rejection::PaymentInProgress) } else { Ok(()) }
    }

    /// Pays an order from an account of this shard.
    pub(crate) fn pay_order(
        &mut self,
        position: u16,
        id: OrderId,
        payment: &LocalPayment,
    ) -> Result<(), Rejection> {
        let LocalPayment { ref payer, credit, amount, currency, origin, approval } = *payment;
        if payer.currency != currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let transfer = self.transfer_at(position);
        let (order, step) = self.paid(
            id,
            Receipt {
                transfer,
                payer: payer.id,
                credit,
                amount,
                currency,
                origin,
                financing: None,
            },
        )?;
        let debit = self.debited(payer, amount)?;
        self.approve_debit(payer, Debit::new(credit, amount, Some(transfer)), approval)?;

        self.keep_payer(payer.id, id);
        let remote = Remote { account: id.payee(), transfer: None };
        self.write_paid(position, order, &step, debit, amount, remote);
        Ok(())
    }

    /// Credits an order with a payment from another shard.
    pub(crate) fn take_paid(
        &mut self,
        position: u16,
        from: u16,
        id: OrderId,
        payment: &Payment,
    ) -> Result<(), Rejection> {
        let Payment { transfer, debit: payer, credit, amount, currency, origin, financing, .. } =
            *payment;
        let (order, step) = self
            .paid(id, Receipt { transfer, payer, credit, amount, currency, origin, financing })?;
        let due = self.system_account(AccountKind::DueFrom(from), currency);
        let debit = due.moved(Side::Debit, amount)?;

        let remote = Remote { account: payer, transfer: Some(transfer) };
        self.write_paid(position, order, &step, debit, amount, remote);
        Ok(())
    }

    /// The order and its step after a payment. The product's rejections, except a freeze, become
    /// "not payable".
    pub(super) fn paid(&self, id: OrderId, receipt: Receipt) -> Result<(Order, Step), Rejection> {
        let Receipt { transfer, payer, credit, amount, currency, origin, financing } = receipt;
        let id =
            OrderId::credited_by(credit).filter(|_| self.has(Feature::RefundFunding)).unwrap_or(id);
        let order = self.orders.get(&id).ok_or(Rejection::OrderNotPayable)?;
        // Any tenant may return a share, and repay what the operator collects into suspense.
        let is_return = credit != id.payee()
            || (order.tenant == OPERATOR && order.kind() == AccountKind::Repayment);
        let is_exempt = is_return && order.currency == currency;
        if !is_exempt && !self.may_pay(origin, order.tenant) {
            return Err(Rejection::OrderNotPayable);
        }
        if order.currency != currency {
            // A payer must not learn whether a handle exists.
            return Err(if id.is_handle() {
                Rejection::OrderNotPayable
            } else {
                Rejection::CurrencyMismatch
            });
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
        // An unpaid charge or service order keeps its merchant's account open.
        if let Some(financing) = financing
            && let Some(merchant) = self.product(order)?.links(order).awaits
            && let Ok(merchant) = self.payee(&merchant)
        {
            self.check_merchant(financing.tenant(), &merchant)?;
        }
        Ok((Order { balance, ..order.clone() }, step))
    }

    pub(super) fn write_paid(
        &mut self,
        position: u16,
        order: Order,
        step: &Step,
        debit: Account,
        amount: Amount,
        remote: Remote,
    ) {
        let control = self.system_account(order.kind(), order.currency);
        let credit = control.moved(Side::Credit, amount).expect("a control account has no bound");
        let legs = [PostedLeg { debit, credit, amount, remote: Some(remote) }];
        self.write(position, &Journal::new(JournalKind::Order, &legs));
        self.write_order(order, step);
    }
}
