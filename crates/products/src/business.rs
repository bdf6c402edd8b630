//! Which product an order belongs to.

use ledger::{
    AccountId, AccountKind, Amount, Command, Currency, Hold, HoldChange, Occasion, Order, OrderId,
    Payout, Posted, Posting, Present, Products, RefundWatch, Rejection, Report, Step, TransferId,
    codec, unclaimed,
};

use crate::appended::Appended;
use crate::event::Happened;
use crate::{customer, endpoint, envelope, level, merchant, offer, repayment, risk};

/// Everything that the business does with orders.
#[derive(Clone, Copy, Debug)]
pub struct Business;

impl Products for Business {
    fn decide(
        &self,
        order: &Order,
        occasion: Occasion<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let now = present.now;
        match order.kind() {
            AccountKind::Envelope => envelope::decide(order, occasion, present),
            AccountKind::Offer => offer::decide(order, occasion, present),
            AccountKind::Repayment => repayment::decide(order, occasion, present),
            AccountKind::Charge => merchant::decide(order, occasion, present),
            AccountKind::Customer => customer::decide(order, occasion, present),
            AccountKind::Endpoint => crate::memo::decide(order, occasion)
                .unwrap_or_else(|| endpoint::decide(order, occasion, now)),
            // No control accounts, or the ledger's own.
            AccountKind::Wallet
            | AccountKind::Opening
            | AccountKind::DueTo(_)
            | AccountKind::DueFrom(_)
            | AccountKind::Suspense
            | AccountKind::Unclaimed
            | AccountKind::BankOut(_)
            | AccountKind::Late
            | AccountKind::Fees
            | AccountKind::BankIn(_)
            | AccountKind::Reserve(_) => Err(Rejection::InvalidCommand),
        }
    }

    fn terms_level(&self, order: OrderId, terms: &[u8]) -> u32 {
        level::of_terms(order, terms)
    }

    fn action_level(&self, order: OrderId, action: &[u8]) -> u32 {
        level::of_action(order, action)
    }

    fn event_level(&self, event: &[u8]) -> u32 {
        level::of_event(event)
    }

    fn share_returned(
        &self,
        charge: &Order,
        share: (AccountId, Amount),
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        merchant::take_back(charge, share, present.now)
    }

    fn refund_funded(
        &self,
        charge: &Order,
        refund: (AccountId, Amount),
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        merchant::fund_refund(charge, refund, present.now)
    }

    fn made_again(
        &self,
        order: &Order,
        asked: (Currency, &[u8]),
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        if order.kind() == AccountKind::Charge {
            return merchant::made_again(order, asked, present);
        }
        if order.kind() == AccountKind::Repayment && repayment::is_settled_as(order, asked) {
            return Ok(());
        }
        Err(Rejection::OrderExists)
    }

    fn done(&self, command: &Command, posted: Posted, order: Option<&Order>) -> Vec<Report> {
        let report = if let Command::Freeze { account, authority, .. } = *command {
            Happened::AccountFrozen { authority }.to(account)
        } else if let Command::Unfreeze { account, authority } = *command {
            Happened::AccountUnfrozen { authority }.to(account)
        } else if let Command::Open { account, .. } = *command {
            Happened::AccountOpened.to(account)
        } else if let Command::Close { account } = *command {
            Happened::AccountClosed.to(account)
        } else {
            return risk::reports(command, posted, order);
        };
        report.into_iter().collect()
    }

    fn received(&self, order: OrderId, Payout { receiver, amount }: Payout) -> Option<Report> {
        if order.kind() == Some(AccountKind::Unclaimed) {
            return Happened::UnclaimedPaid { amount }.to(receiver);
        }
        let is_share = order.kind() == Some(AccountKind::Envelope);
        if is_share { Happened::EnvelopeOpened { share: amount }.to(receiver) } else { None }
    }

    fn not_received(&self, order: OrderId, Payout { receiver, amount }: Payout) -> Option<Report> {
        // It is offered again each day, and he hears of it once.
        let is_again = order.kind() == Some(AccountKind::Unclaimed);
        if is_again { None } else { Happened::UnclaimedKept { amount }.to(receiver) }
    }

    fn held(&self, hold: &Hold, change: HoldChange, amount: Amount) -> Option<Report> {
        Happened::Hold { hold: hold.id, change, amount }.to(hold.debit)
    }

    fn posted(&self, posting: &Posting, transfer: TransferId) -> Vec<u8> {
        let Posting { key, counter, amount, balance, kind, .. } = *posting;
        let is_credit = key.is_credit();
        Happened::Posted { transfer, kind, is_credit, counter, amount, balance }.encode()
    }

    fn follows(&self, order: &Order) -> Option<AccountId> {
        endpoint::follows(order)
    }

    fn group(&self, order: &Order) -> Option<u128> {
        customer::owner_of(order).map(|customer::Owner(name)| name)
    }

    fn watches(&self, order: &Order) -> Option<RefundWatch> {
        if order.kind() == AccountKind::Repayment { repayment::watches(order) } else { None }
    }

    fn keeps_payer(&self, order: OrderId) -> bool {
        matches!(order.kind(), Some(AccountKind::Envelope | AccountKind::Offer))
    }

    // Only what was paid keeps anybody, so how the unpaid end does not matter.
    fn is_last(&self, what: &[u8]) -> bool {
        matches!(
            Happened::read(what),
            Some(
                Happened::EnvelopeEmptied { .. }
                    | Happened::EnvelopeExpired { .. }
                    | Happened::OfferAccepted { .. }
                    | Happened::OfferReturned { .. }
                    | Happened::OfferExpired { .. }
            )
        )
    }

    fn awaits(&self, order: &Order) -> Option<AccountId> {
        match order.kind() {
            AccountKind::Offer => offer::awaits(order),
            AccountKind::Repayment => repayment::awaits(order),
            AccountKind::Charge => merchant::awaits(order),
            // An envelope's sender is kept by his own shard, and what is known of customers and endpoints ends with nobody.
            AccountKind::Envelope
            | AccountKind::Customer
            | AccountKind::Endpoint
            | AccountKind::Wallet
            | AccountKind::Opening
            | AccountKind::DueTo(_)
            | AccountKind::DueFrom(_)
            | AccountKind::Suspense
            | AccountKind::Unclaimed
            | AccountKind::BankOut(_)
            | AccountKind::Late
            | AccountKind::Fees
            | AccountKind::BankIn(_)
            | AccountKind::Reserve(_) => None,
        }
    }
}

/// Who hears of an order that is made on these terms, where he may live on another shard. Whoever proposes requests asks, as of
/// [`receivers`].
#[must_use]
pub fn told_of(order: OrderId, terms: &[u8]) -> Option<AccountId> {
    let kind = order.kind()?;
    if kind == AccountKind::Envelope {
        let (terms, _): (envelope::Terms, Appended<u64>) = codec::get_hot(terms).ok()?;
        Some(terms.sender)
    } else if kind == AccountKind::Offer {
        codec::get_hot(terms).ok().map(|terms: offer::Terms| terms.sender)
    } else {
        merchant::merchant_of(order, terms)
    }
}

/// Calls `each` for whom an order may pay when this is asked of it, as far as the question says so: who gets a refund, the charge alone
/// knows. Whoever proposes requests asks, so that no shard is sent more than it can take.
pub fn receivers(order: OrderId, action: &[u8], each: impl FnMut(AccountId)) {
    match order.kind() {
        Some(AccountKind::Envelope) => envelope::receiver(action).into_iter().for_each(each),
        Some(AccountKind::Offer) => offer::receiver(action).into_iter().for_each(each),
        Some(AccountKind::Charge) => merchant::receivers(action, each),
        Some(AccountKind::Customer) => customer::payee(action).into_iter().for_each(each),
        Some(AccountKind::Unclaimed) => unclaimed::payee(action).into_iter().for_each(each),
        Some(AccountKind::Repayment) => repayment::payee(action).into_iter().for_each(each),
        // What is known of endpoints pays nobody.
        Some(
            AccountKind::Endpoint
            | AccountKind::Wallet
            | AccountKind::Opening
            | AccountKind::DueTo(_)
            | AccountKind::DueFrom(_)
            | AccountKind::Suspense
            | AccountKind::BankOut(_)
            | AccountKind::Late
            | AccountKind::Fees
            | AccountKind::BankIn(_)
            | AccountKind::Reserve(_),
        )
        | None => {}
    }
}
