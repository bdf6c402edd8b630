//! Events: the page that a node sends to a gateway, and the API's view of each event.

use std::borrow::Cow;

use ledger::{
    AccountId, Currency, Deferral, Event, EventId, EventPlace, HoldChange, JournalKind, codec,
};
use products::repayment::{Kind, State};
use products::risk::Verdict;
use products::{EventKind, Judged, WholeEvent};

use super::answers::timestamp;
use super::credit;
use super::envelopes::money;
use super::names::{account_name, card_name, counter_name, hold_name, transfer_name};
use super::onboarding;
use super::posting_kind::PostingKind;
use super::refunds::{RefundId, refund_name};
use super::wallets;
use crate::proto::{cluster, v1};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventPage {
    /// Oldest first.
    pub events: Vec<(EventPlace, Event)>,
    /// The shard whose log has them.
    pub shard: u16,
    /// The account's currency.
    pub currency: Currency,
}

impl From<&EventPage> for cluster::EventsPage {
    fn from(page: &EventPage) -> Self {
        let write = |event: &(EventPlace, Event)| {
            let mut bytes = Vec::with_capacity(96);
            codec::put_hot(event, &mut bytes);
            bytes.into()
        };
        Self {
            events: page.events.iter().map(write).collect(),
            shard: page.shard.into(),
            currency: page.currency.number().into(),
            value_dates: Vec::new(),
        }
    }
}

impl EventPage {
    /// Decodes a shard's page. `None` if it is malformed.
    #[must_use]
    pub fn read(page: &cluster::EventsPage) -> Option<Self> {
        let events = page.events.iter().map(|event| codec::get_hot(event).ok());
        Some(Self {
            events: events.collect::<Option<_>>()?,
            shard: u16::try_from(page.shard).ok()?,
            currency: Currency::from_number(u16::try_from(page.currency).ok()?).ok()?,
        })
    }
}

/// The API's view of an event. `currency` is the account's.
#[must_use]
pub fn event(
    (id, event): (EventId, &Event),
    (account, currency): (AccountId, Currency),
) -> v1::Event {
    let shown = v1::Event {
        id: id.to_string(),
        // The generic type, for an event that a newer release wrote.
        r#type: "paycore.event.v1".to_owned(),
        subject: counter_name(event.order.payee()),
        account: account_name(account),
        time: Some(timestamp(event.at)),
        ..v1::Event::default()
    };
    let Some(WholeEvent { kind: event_kind, number: out_trade_no, details }) =
        EventKind::read_whole(&event.what)
    else {
        return shown;
    };
    let shown =
        v1::Event { r#type: format!("paycore.{}.v1", word(&event_kind)), out_trade_no, ..shown };
    let shown = with_details(shown, event_kind, account, currency);
    let Some(details) = details else { return shown };
    let name = |transfer| refund_name(RefundId::new(event.order.into(), transfer));
    let is_refund = matches!(event_kind, EventKind::ChargeRefunded { .. });
    v1::Event {
        refund: details.refund.map(name).unwrap_or_default(),
        out_refund_no: details.out_refund_no,
        reason: details.reason,
        returned_fee: is_refund.then(|| money(currency, details.returned_fee)),
        net: Some(v1::Money { units_minor: details.net, ..money(currency, 0) }),
        ..shown
    }
}

#[expect(clippy::too_many_lines, reason = "a table: one arm for each shape of event")]
fn with_details(
    shown: v1::Event,
    event_kind: EventKind,
    account: AccountId,
    currency: Currency,
) -> v1::Event {
    let money = |minor| Some(money(currency, minor));
    match event_kind {
        EventKind::ChargePaid { payer, amount } | EventKind::OfferPaid { payer, amount } => {
            let (amount, payer_account) = (money(amount.minor()), account_name(payer));
            v1::Event { amount, payer_account, ..shown }
        }
        EventKind::Service(event) => onboarding::event(shown, event, currency),
        EventKind::Closure(event) => super::closures::event(shown, event, currency),
        EventKind::ServiceOrder(event) => super::service_orders::event(shown, event, currency),
        EventKind::Score(event) => super::scores::event(shown, event, (account, currency)),
        EventKind::Household(event) => super::households::event(shown, event, currency),
        EventKind::ChargeClosed => shown,
        EventKind::Credit(event) => credit::event(shown, event, (account, currency)),
        EventKind::Wallet(event) => wallets::event(shown, event, (account, currency)),
        #[cfg(next_level)]
        EventKind::OfferWaiting { amount } => v1::Event { amount: money(amount.minor()), ..shown },
        EventKind::ChargeRefunded { amount, refunded } => {
            v1::Event { amount: money(amount.minor()), refunded: money(refunded), ..shown }
        }
        EventKind::ChargeShared { shared } => v1::Event { shared: money(shared), ..shown },
        EventKind::ShareReturned { partner, amount, shared } => v1::Event {
            amount: money(amount.minor()),
            payer_account: account_name(partner),
            shared: money(shared),
            ..shown
        },
        EventKind::ChargeSettled { net, fee } => {
            v1::Event { amount: money(net), fee: money(fee), ..shown }
        }
        EventKind::Repayment { amount, .. }
        | EventKind::RepaymentCreated { amount, .. }
        | EventKind::ChargeCreated { amount }
        | EventKind::OfferCreated { amount }
        | EventKind::EnvelopeCreated { total: amount }
        | EventKind::EnvelopePaid { total: amount }
        | EventKind::EnvelopeOpened { share: amount }
        | EventKind::EnvelopeEmptied { total: amount }
        | EventKind::EnvelopeExpired { rest: amount }
        | EventKind::EnvelopeClosed { amount }
        | EventKind::OfferClosed { amount }
        | EventKind::UnclaimedKept { amount }
        | EventKind::UnclaimedPaid { amount }
        | EventKind::SuspenseReleased { amount }
        | EventKind::SuspenseCollected { amount }
        | EventKind::OfferAccepted { amount }
        | EventKind::OfferReturned { amount }
        | EventKind::OfferExpired { amount } => {
            v1::Event { amount: money(amount.minor()), ..shown }
        }
        EventKind::Transaction { id, .. } => {
            v1::Event { subject: super::transaction_name(id), ..shown }
        }
        EventKind::Hold { hold, amount, .. } => {
            v1::Event { subject: hold_name(hold), amount: money(amount.minor()), ..shown }
        }
        EventKind::Posted { transfer, kind, counter, amount, balance, .. } => v1::Event {
            subject: transfer_name(transfer),
            amount: money(amount),
            counter_account: counter_name(counter),
            balance: super::reads::money(currency, balance).ok(),
            kind: PostingKind::of(kind, counter).listed.into(),
            ..shown
        },
        EventKind::CardOwes { card, full, minimum, due } => v1::Event {
            subject: card_name(account, card),
            amount: money(full),
            minimum: money(minimum),
            due_date: due.to_string(),
            ..shown
        },
        EventKind::SharedCardOwes { owner, card, full, minimum, due } => {
            with_details(shown, EventKind::CardOwes { card, full, minimum, due }, owner, currency)
        }
        EventKind::PlanMissed { card, at, amount } => v1::Event {
            subject: card_name(account, card),
            amount: money(amount.minor()),
            due_date: products::BusinessDate::at(at).to_string(),
            ..shown
        },
        EventKind::RiskAllowed { about, .. } => {
            v1::Event { subject: judged(about, account), ..shown }
        }
        EventKind::RiskDeferred { about, amount, .. } => {
            let amount = amount.and_then(|amount| money(amount.minor()));
            v1::Event { subject: judged(about, account), amount, ..shown }
        }
        EventKind::Screened { about, verdict, reason, amount } => {
            let reason = if verdict > Verdict::Flag { reason.name() } else { "" }.to_owned();
            v1::Event {
                subject: judged(about, account),
                amount: money(amount.minor()),
                reason,
                ..shown
            }
        }
        EventKind::FraudReportRequested { transfer, payee, amount } => v1::Event {
            subject: transfer_name(transfer),
            amount: money(amount.minor()),
            counter_account: account_name(payee),
            ..shown
        },
        EventKind::LimitSet { limit } => {
            v1::Event { subject: account_name(account), amount: money(limit), ..shown }
        }
        EventKind::CustomerChanged
        | EventKind::PasswordChanged
        | EventKind::PasswordLocked
        | EventKind::AccountFrozen { .. }
        | EventKind::AccountUnfrozen { .. }
        | EventKind::AccountOpened
        | EventKind::AccountUpdated { .. }
        | EventKind::AccountErased
        | EventKind::AccountClosed => v1::Event { subject: account_name(account), ..shown },
        EventKind::AutopayMissed { card }
        | EventKind::CardBound { card }
        | EventKind::CardChanged { card }
        | EventKind::CardUnbound { card } => {
            v1::Event { subject: card_name(account, card), ..shown }
        }
    }
}

pub(super) fn judged(about: Judged, account: AccountId) -> String {
    match about {
        Judged::Order(order) => counter_name(order.payee()),
        Judged::Transfer(transfer) => transfer_name(transfer),
        Judged::Hold(hold) => hold_name(hold),
        Judged::Autopay(card) => card_name(account, card),
        Judged::Request(key) => format!("requests/{:032x}", key.to_u128()),
    }
}

#[expect(clippy::too_many_lines, reason = "a table: one arm for each type of event")]
pub(super) fn word(event_kind: &EventKind) -> Cow<'static, str> {
    let word = match event_kind {
        EventKind::ChargePaid { .. } => "charge.paid",
        EventKind::Score(event) => super::scores::event_word(event),
        EventKind::Household(event) => super::households::event_word(event),
        EventKind::ChargeClosed => "charge.closed",
        EventKind::ChargeRefunded { .. } => "charge.refunded",
        EventKind::ChargeShared { .. } => "charge.shared",
        EventKind::ShareReturned { .. } => "charge.share_returned",
        EventKind::ChargeSettled { .. } => "charge.settled",
        EventKind::Credit(event) => return credit::event_word(event).into(),
        EventKind::Wallet(event) => wallets::event_word(event),
        EventKind::CardOwes { .. } => "card.owes",
        EventKind::SharedCardOwes { .. } => "card.owes_shared",
        EventKind::ServiceOrder(event) => super::service_orders::event_word(event.change),
        EventKind::PlanMissed { .. } => "card.plan_missed",
        EventKind::AutopayMissed { .. } => "card.autopay_missed",
        EventKind::Service(event) => return onboarding::event_word(event).into(),
        EventKind::EnvelopeEmptied { .. } => "envelope.emptied",
        EventKind::EnvelopeExpired { .. } => "envelope.expired",
        EventKind::OfferPaid { .. } => "offer.paid",
        EventKind::OfferAccepted { .. } => "offer.accepted",
        EventKind::OfferReturned { .. } => "offer.returned",
        EventKind::OfferExpired { .. } => "offer.expired",
        EventKind::RiskAllowed { is_default: false, .. } => "risk.allowed",
        EventKind::RiskAllowed { is_default: true, .. } => "risk.allowed_by_default",
        EventKind::RiskDeferred { deferral: Deferral::Challenge, .. }
        | EventKind::Screened { verdict: Verdict::Challenge, .. } => "risk.challenged",
        EventKind::RiskDeferred { deferral: Deferral::Review, .. }
        | EventKind::Screened { verdict: Verdict::Hold, .. } => "risk.held",
        EventKind::Screened { verdict: Verdict::Deny, .. } => "risk.denied",
        EventKind::Screened { verdict: Verdict::Allow | Verdict::Flag, .. } => "risk.flagged",
        EventKind::FraudReportRequested { .. } => "fraud_report.requested",
        EventKind::EnvelopePaid { .. } => "envelope.paid",
        EventKind::EnvelopeOpened { .. } => "envelope.opened",
        EventKind::CardBound { .. } => "card.bound",
        EventKind::CardChanged { .. } => "card.changed",
        EventKind::CardUnbound { .. } => "card.unbound",
        EventKind::CustomerChanged => "customer.changed",
        EventKind::PasswordChanged => "customer.password_changed",
        EventKind::PasswordLocked => "customer.password_locked",
        EventKind::AccountFrozen { .. } => "account.frozen",
        EventKind::AccountUnfrozen { .. } => "account.unfrozen",
        EventKind::Closure(event) => super::closures::event_word(event),
        EventKind::AccountClosed => "account.closed",
        EventKind::AccountErased => "account.erased",
        EventKind::LimitSet { .. } => "account.limit_set",
        EventKind::AccountUpdated { .. } => "account.updated",
        EventKind::EnvelopeClosed { .. } => "envelope.closed",
        EventKind::OfferClosed { .. } => "offer.closed",
        EventKind::UnclaimedKept { .. } => "unclaimed.kept",
        EventKind::UnclaimedPaid { .. } => "unclaimed.paid",
        EventKind::SuspenseReleased { .. } => "suspense.released",
        EventKind::SuspenseCollected { .. } => "suspense.collected",
        EventKind::AccountOpened
        | EventKind::Posted { kind: JournalKind::Opening, is_credit: true, .. } => "account.opened",
        EventKind::Posted { is_credit: false, .. } => "account.debited",
        EventKind::Posted { is_credit: true, .. } => "account.credited",
        EventKind::Hold { change: HoldChange::Placed, .. } => "hold.placed",
        EventKind::Hold { change: HoldChange::Posted, .. } => "hold.posted",
        EventKind::Hold { change: HoldChange::Released, .. } => "hold.released",
        EventKind::Hold { change: HoldChange::Expired, .. } => "hold.expired",
        EventKind::Hold { change: HoldChange::Extended, .. } => "hold.extended",
        EventKind::Transaction { state, .. } => return format!("transaction.{state}").into(),
        EventKind::ChargeCreated { .. } => "charge.created",
        EventKind::EnvelopeCreated { .. } => "envelope.created",
        EventKind::OfferCreated { .. } => "offer.created",
        #[cfg(next_level)]
        EventKind::OfferWaiting { .. } => "offer.waiting",
        EventKind::RepaymentCreated { kind, .. } => {
            return format!("{}.created", kind_word(*kind)).into();
        }
        EventKind::Repayment { kind, state, .. } => {
            return format!("{}.{}", kind_word(*kind), state_word(*state)).into();
        }
    };
    word.into()
}

const fn kind_word(kind: Kind) -> &'static str {
    match kind {
        Kind::Repayment => "repayment",
        Kind::Withdrawal => "withdrawal",
        Kind::TopUp => "top_up",
        Kind::Payment => "payment",
        Kind::Unasked => "unasked",
        Kind::Refund => "card_refund",
        Kind::Clearing => "clearing",
        Kind::Unlisted => "unlisted",
        Kind::Settlement => "settlement",
    }
}

const fn state_word(state: State) -> &'static str {
    match state {
        State::Funding => "funding",
        State::NotFunded => "not_funded",
        State::UnderWay => "under_way",
        State::Done => "done",
        State::Refunded => "refunded",
        State::Paying => "paying",
    }
}
