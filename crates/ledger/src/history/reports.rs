//! Records events: those of steps, and those that [`crate::EventRules`] writes for the ledger.

use std::sync::Arc;

use crate::accounts::hold::{Hold, HoldChange};
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::amount::Amount;
use crate::model::event::{Event, EventKey, EventPlace, Notice};
use crate::model::id::{AccountId, OrderId, TenantId};
use crate::orders::movement::Payout;
use crate::orders::order::Order;
use crate::orders::step::Report;
use crate::protocol::batch::{Command, Request};
use crate::protocol::message::Message;
use crate::protocol::outcome::Posted;
use crate::protocol::rejection::Rejection;
use crate::protocol::risk::FraudReport;

impl Command {
    /// Whether the products may report an event when this command succeeds.
    pub(crate) const fn is_reported(&self) -> bool {
        matches!(
            self.detached(),
            Self::Allow(_)
                | Self::Defer(_)
                | Self::Open { opening: None, .. }
                | Self::Freeze { .. }
                | Self::Unfreeze { .. }
                | Self::OperatorFreeze { .. }
                | Self::Close { .. }
                | Self::SetMetadata { .. }
        )
    }
}

impl Ledger {
    /// Checks that the payer belongs to the tenant, so that a request cannot cause events on
    /// another tenant's account or order.
    #[cold]
    pub(crate) fn check_payer(&self, tenant: TenantId, payer: AccountId) -> Result<(), Rejection> {
        let Some(order) = OrderId::of_payee(payer) else {
            return self.owned(&payer, tenant).map(drop);
        };
        let order =
            self.order(&order).filter(|order| order.tenant == tenant && order.ended_at.is_none());
        order.map(drop).ok_or(Rejection::OrderNotFound)
    }

    /// Records the events of a request that has succeeded or is pending.
    #[cold]
    pub(crate) fn report_done(
        &mut self,
        position: u16,
        Request { command, .. }: &Request,
        fetched: &Fetched,
    ) {
        let posted = Posted { transfer: self.transfer_at(position), at: self.now };
        let subject = OrderId::from_u128(command.subject());
        let command = command.detached();
        let plain = command.plain_freeze();
        let command = plain.as_ref().unwrap_or(command);
        let order = self.any_order(&subject, fetched).cloned();
        for report in self.products.done(command, posted, order.as_ref()) {
            if matches!(command, Command::Allow(_) | Command::Defer(_)) {
                self.index_verdict(&report);
            }
            match order.as_ref().filter(|_| !self.is_here(&report.to)) {
                Some(order) => self.send_report(order, &report),
                None => self.report_here(subject, report),
            }
        }
    }

    /// Records the event for an order's payout to an account of this shard. The payment itself
    /// serves as the notice, so no further message is sent.
    pub(crate) fn report_received(&mut self, order: OrderId, payout: Payout) {
        if !self.refer_to_payout(order, payout)
            && let Some(report) = self.products.received(order, payout)
        {
            self.report_here(order, report);
        }
    }

    /// Records the event for a payout that the account could not accept. There is none if the
    /// currencies differ, because an event is read in its account's currency, or if the account is
    /// hidden from the paying tenant.
    #[cold]
    pub(crate) fn report_not_received(&mut self, order: OrderId, payout: Payout, why: Rejection) {
        if !matches!(why, Rejection::CurrencyMismatch | Rejection::AccountNotFound)
            && let Some(report) = self.products.not_received(order, payout)
        {
            self.report_here(order, report);
        }
    }

    /// Runs in the meta group, and sends the event of a customer's request to the payer's shard.
    #[cold]
    pub(crate) fn report_fraud_request(&mut self, tenant: TenantId, request: &FraudReport) {
        let Some(Report { to, what, .. }) = self.products.fraud_requested(request) else { return };
        let (order, currency) = (OrderId::from_u128(to.to_u128()), request.currency);
        let notice = Notice { order, tenant, currency, to, what: what.into() };
        self.channels.send(self.shard_of(&to), Message::Notice(notice));
    }

    /// Records the event for a change to `minor` units of a hold. A zero amount has no event.
    pub(crate) fn report_hold(&mut self, hold: &Hold, change: HoldChange, minor: u64) {
        if let Ok(amount) = Amount::from_minor(minor)
            && let Some(Report { to, what, .. }) = self.products.held(hold, change, amount)
            && self.is_event_in_force(&what)
        {
            let (order, what) = (OrderId::from_u128(to.to_u128()), what.into());
            self.store_event(&Notice {
                order,
                tenant: hold.tenant,
                currency: hold.currency,
                to,
                what,
            });
        }
    }

    /// Delivers an order's event: at once on this shard, and over the channel to others.
    pub(crate) fn send_report(&mut self, order: &Order, Report { to, copy_to, what }: &Report) {
        if !self.is_event_in_force(what) {
            return;
        }
        let Order { id: order, tenant, currency, .. } = *order;
        let what: Arc<[u8]> = what.as_slice().into();
        for &to in std::iter::once(to).chain(copy_to) {
            let notice = Notice { order, tenant, currency, to, what: Arc::clone(&what) };
            if self.is_here(&to) {
                self.store_event(&notice);
            } else {
                self.channels.send(self.shard_of(&to), Message::Notice(notice));
            }
        }
    }

    /// Stores an event for an account of this shard, unless its tenant or currency differs from the order's.
    /// Even then, an order's last event lets the account that paid it be closed.
    pub(crate) fn store_event(&mut self, Notice { order, tenant, currency, to, what }: &Notice) {
        if self.sent.has(*to, *order) && self.products.is_last(what) {
            self.sent.remove(*to, *order);
        }
        if !self.owned(to, *tenant).is_ok_and(|account| account.currency == *currency) {
            return;
        }
        let place = EventPlace { index: self.index, number: self.output.numbering.take() };
        let event = Event { order: *order, at: self.now, what: Arc::clone(what) };
        let key = EventKey { account: *to, place };
        self.recent.keep_event(key, event);
        self.list_event(*tenant, key);
        self.output.reported.push((*tenant, *to));
    }

    pub(crate) fn report_here(&mut self, order: OrderId, Report { to, what, .. }: Report) {
        if !self.is_event_in_force(&what) {
            return;
        }
        let Ok(account) = self.payee(&to) else { return };
        let (tenant, currency) = (account.tenant, account.currency);
        self.store_event(&Notice { order, tenant, currency, to, what: what.into() });
    }
}
