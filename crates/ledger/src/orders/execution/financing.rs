//! Payments that a credit line makes for its borrower.
//!
//! The money comes out of the shard's credit clearing account, and refused payments and refunds
//! return there. The line is notified of both, and books them against its receivables. So it never
//! holds money, and may be dormant when a refund arrives.

use crate::accounts::account::Account;
use crate::accounts::buckets::Buckets;
use crate::accounts::transfer::Draft;
use crate::cross_shard::dispatch::{Dispatch, RemoteLeg};
use crate::history::journal::{PostedLeg, Remote};
use crate::ledger::Ledger;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::Amount;
use crate::model::id::{AccountId, OrderId, TenantId, TransferId};
use crate::model::order_kind::SubKind;
use crate::model::posting::JournalKind;
use crate::orders::execution::paid::Receipt;
use crate::orders::order::Order;
use crate::orders::product::Present;
use crate::orders::step::Step;
use crate::protocol::message::MessageKind;
use crate::protocol::message::payment::Financing;
use crate::protocol::rejection::Rejection;
use crate::protocol::setting::Setting;

/// A payment made with credit. A payee on this shard must accept it, or the step is rejected. For a
/// payee on another shard, the caller's key stays pending as for a transfer, and the line gets
/// [`crate::Trigger::Spent`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FinancedPayment {
    /// The wallet that a paid order sees as its payer.
    pub borrower: AccountId,
    /// An account or an order, on any shard.
    pub payee: AccountId,
    pub amount: Amount,
    /// As in [`crate::Purpose::Financed`].
    pub fee: u64,
    /// As in [`crate::Spending::note`].
    pub note: Vec<u8>,
}

/// What is left to do once a financed payment's leg is written.
#[derive(Debug, Default)]
pub(crate) struct Financed {
    pub(crate) paid: Option<(Order, Step)>,
    pub(crate) dispatch: Option<Dispatch>,
}

impl OrderId {
    /// Whether this is a credit line's id.
    #[must_use]
    pub fn is_lender(self) -> bool {
        Self::of_kind(SubKind::CreditLine.into(), self.to_u128(), self.slot()) == self
    }

    /// The credit line that a payment refunds, if any.
    pub(crate) fn refunded_lender(payee: AccountId, kind: JournalKind) -> Option<Self> {
        (kind == JournalKind::Refund).then(|| Self::of_payee(payee))?.filter(|id| id.is_lender())
    }
}

impl Present<'_> {
    /// Whether an account or an order belongs on this shard.
    #[must_use]
    pub fn is_here(self, id: AccountId) -> bool {
        self.ledger.is_here(&id)
    }
}

impl Ledger {
    /// Credit that reaches a personal wallet is cash. Every wallet with a session is protected, and
    /// a session can neither undo that nor open an account. Only a Pay Score starts a payment meter.
    /// An account with buckets is always a merchant, because its charges on other shards cannot
    /// read it.
    pub(crate) fn check_merchant(
        &self,
        lender: TenantId,
        payee: &Account,
    ) -> Result<(), Rejection> {
        let is_personal = payee.id.buckets() == Buckets::ONE
            && (payee.protected || payee.payments.is_some() || self.has_personal_record(payee));
        if is_personal && self.directory.is_on(Setting::CreditSafeguards, lender) {
            return Err(Rejection::PayeeNotMerchant);
        }
        Ok(())
    }

    /// Sends an empty [`crate::Trigger::Told`] to each credit line of a wallet.
    pub(crate) fn tell_lines(&mut self, wallet: &Account) {
        let product = self.products.product(SubKind::CreditLine.into());
        let Some(find) = product.and_then(|product| product.of_account()) else { return };
        for id in find(&self.directory, wallet.tenant, wallet.id) {
            let line = Order::new(id, wallet.tenant, wallet.currency);
            self.send_message(&line, id, MessageKind::Told, &[]);
        }
    }
}

impl Draft<'_> {
    /// Checks a financed payment, and appends its leg.
    pub(crate) fn finance(
        &mut self,
        transfer: TransferId,
        line: &Order,
        payment: &FinancedPayment,
        legs: &mut Vec<PostedLeg>,
    ) -> Result<Financed, Rejection> {
        let FinancedPayment { borrower, payee, amount, fee, ref note } = *payment;
        let (ledger, tenant, currency) = (self.ledger, line.tenant, line.currency);
        ledger.check_sole_payment(borrower, payee)?;
        let (own, origin) = (line.id.payee(), ledger.origin(tenant, None));
        let financing = Some(Financing::new(borrower, tenant, fee));
        let debit = self.book(Side::Debit, AccountKind::CreditClearing, amount, currency)?;
        let leg_to = |credit: Account, account| PostedLeg {
            debit,
            credit,
            amount,
            remote: Some(Remote { account, transfer: None }),
        };
        let mut financed = Financed::default();
        if !ledger.is_here(&payee) {
            let leg = u8::try_from(legs.len()).map_err(|_| Rejection::InvalidCommand)?;
            let due = self.system(AccountKind::DueTo(ledger.shard_of(&payee)), currency);
            legs.push(ledger.remote_leg(debit, &due, amount, payee)?);
            financed.dispatch = Some(Dispatch {
                away: [RemoteLeg { leg, debit: own, credit: payee, amount }].into(),
                spent_by: Some(Box::new((line.id, note.clone()))),
                origin,
                financing,
                ..Dispatch::until_answered(currency)
            });
        } else if let Some(id) = OrderId::of_payee(payee) {
            let (order, step) = ledger.paid(
                id,
                Receipt {
                    transfer,
                    payer: own,
                    credit: payee,
                    amount,
                    currency,
                    origin,
                    financing,
                },
            )?;
            legs.push(leg_to(self.book(Side::Credit, order.kind(), amount, currency)?, payee));
            financed.paid = Some((order, step));
        } else {
            let account = self.account(&payee)?;
            ledger.check_visible(origin, &account)?;
            if account.currency != currency {
                return Err(Rejection::CurrencyMismatch);
            }
            ledger.check_merchant(tenant, &account)?;
            legs.push(leg_to(account.after_credit(amount)?, own));
        }
        Ok(financed)
    }
}
