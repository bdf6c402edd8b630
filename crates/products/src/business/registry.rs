//! The registry of products, and the events that belong to no step.

use ledger::directory::FraudReport;
use ledger::{
    AccountId, AccountKind, Amount, Command, EventRules, Guard, Hold, HoldChange, Input, Key,
    Order, OrderId, OrderKind, Payout, Posted, Posting, Present, Product, Products, Rejection,
    Report, SubKind, TenantId, TransferId,
};

use super::guard::WalletGuard;
use super::owner::owner;
use super::{card_requests, restored_keys, risk};
use crate::event::EventKind;
use crate::event::level::of_event;
use crate::service::authorization::Authorizations;
use crate::service_order::ServiceOrders;
use crate::{
    bookmark, credit, customer, endpoint, envelope, merchant, offer, repayment, score, service,
};

/// The rules that a node passes to its ledgers.
#[derive(Clone, Copy, Debug)]
pub struct Business;

impl Products for Business {
    fn guard(&self) -> Option<&dyn Guard> {
        Some(&WalletGuard)
    }

    fn text_rules(&self) -> Option<&dyn ledger::privacy::TextRules> {
        Some(self)
    }

    fn owner(&self, order: &Order) -> Option<AccountId> {
        owner(order)
    }

    fn waits_for_cards(
        &self,
        tenant: TenantId,
        order: OrderId,
        input: Input<'_>,
        present: Present<'_>,
    ) -> bool {
        card_requests::must_wait(tenant, order, input, present)
    }

    fn check_restored_key(
        &self,
        order: OrderId,
        input: Input<'_>,
        key: Key,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        restored_keys::check_key(order, input, key, present)
    }

    fn product(&self, kind: OrderKind) -> Option<&dyn Product> {
        Some(match kind {
            OrderKind::Main(AccountKind::Envelope) => &envelope::Envelopes,
            OrderKind::Main(AccountKind::Offer) => &offer::Offers,
            OrderKind::Main(AccountKind::Repayment) => &repayment::Repayments,
            OrderKind::Main(AccountKind::Charge) => &merchant::Charges,
            OrderKind::Main(AccountKind::Customer) => &customer::Customers,
            OrderKind::Main(AccountKind::Endpoint) => &endpoint::Endpoints,
            OrderKind::Sub(SubKind::Service) => &service::Services,
            OrderKind::Sub(SubKind::ServiceUser) => &service::ServiceUsers,
            OrderKind::Sub(SubKind::Closure) => &crate::closure::Closures,
            OrderKind::Sub(SubKind::Bookmark) => &bookmark::Bookmarks,
            OrderKind::Sub(SubKind::ServiceOrder) => &ServiceOrders,
            OrderKind::Sub(SubKind::ServiceAuthorization) => &Authorizations,
            OrderKind::Sub(SubKind::CreditLine) => &credit::order::CreditLines,
            OrderKind::Sub(SubKind::CreditApplication) => &credit::application::Applications,
            OrderKind::Sub(SubKind::Score) => &score::Scores,
            OrderKind::Sub(SubKind::PurchaseRefund) => &credit::refund::PurchaseRefunds,
            OrderKind::Sub(SubKind::Handle) => &crate::handle::Handles,
            OrderKind::Main(_) => return None,
        })
    }
}

impl EventRules for Business {
    fn event_level(&self, event: &[u8]) -> u32 {
        of_event(event)
    }

    fn done(&self, command: &Command, posted: Posted, order: Option<&Order>) -> Vec<Report> {
        let report = if let Command::Freeze { account, authority, .. } = *command {
            EventKind::AccountFrozen { authority }.to(account)
        } else if let Command::Unfreeze { account, authority } = *command {
            EventKind::AccountUnfrozen { authority }.to(account)
        } else if let Command::Open { account, .. } = *command {
            EventKind::AccountOpened.to(account)
        } else if let Command::Close { account } = *command {
            EventKind::AccountClosed.to(account)
        } else if let Command::SetLimit { account, limit } = *command {
            EventKind::LimitSet { limit }.to(account)
        } else if let Command::SetMetadata { account } = *command {
            EventKind::AccountUpdated { request: posted.transfer }.to(account)
        } else {
            return risk::reports(command, posted, order);
        };
        report.into_iter().collect()
    }

    fn received(&self, order: OrderId, Payout { receiver, amount }: Payout) -> Option<Report> {
        if order.kind() == Some(AccountKind::Unclaimed) {
            return EventKind::UnclaimedPaid { amount }.to(receiver);
        }
        let is_share = order.kind() == Some(AccountKind::Envelope);
        if is_share { EventKind::EnvelopeOpened { share: amount }.to(receiver) } else { None }
    }

    fn derives_received(&self, order: OrderId) -> bool {
        order.kind() == Some(AccountKind::Envelope)
    }

    fn not_received(&self, order: OrderId, Payout { receiver, amount }: Payout) -> Option<Report> {
        // Unclaimed funds are retried daily, and the receiver is notified only the first time.
        let is_again = order.kind() == Some(AccountKind::Unclaimed);
        if is_again { None } else { EventKind::UnclaimedKept { amount }.to(receiver) }
    }

    fn fraud_requested(&self, request: &FraudReport) -> Option<Report> {
        let FraudReport { transfer, payer, payee, amount, .. } = *request;
        EventKind::FraudReportRequested { transfer, payee, amount }.to(payer)
    }

    fn held(&self, hold: &Hold, change: HoldChange, amount: Amount) -> Option<Report> {
        EventKind::Hold { hold: hold.id, change, amount }.to(hold.debit)
    }

    fn transaction(
        &self,
        id: TransferId,
        state: ledger::TransactionState,
        payer: AccountId,
    ) -> Option<Report> {
        EventKind::Transaction { id, state }.to(payer)
    }

    fn posted(&self, posting: &Posting, transfer: TransferId) -> Vec<u8> {
        let Posting { key, counter, amount, balance, kind, .. } = *posting;
        let is_credit = key.is_credit();
        EventKind::Posted { transfer, kind, is_credit, counter, amount, balance }.encode()
    }

    // Only a paid order keeps its payer's account open, so events of unpaid orders are left out.
    fn is_last(&self, what: &[u8]) -> bool {
        matches!(
            EventKind::read(what),
            Some(
                EventKind::EnvelopeEmptied { .. }
                    | EventKind::EnvelopeExpired { .. }
                    | EventKind::OfferAccepted { .. }
                    | EventKind::OfferReturned { .. }
                    | EventKind::OfferExpired { .. }
            )
        )
    }
}

/// [`Product::recipients`] for an order's product.
pub fn recipients(order: OrderId, input: Input<'_>, mut each: impl FnMut(AccountId)) {
    if let Some(product) = Business.of(order) {
        product.recipients(input, &mut each);
    }
}
