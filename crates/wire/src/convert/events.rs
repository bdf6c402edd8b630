//! Events: how a node writes a page of them, how a gateway reads it, and what their reader sees.

use ledger::{
    AccountId, Currency, Deferral, Event, EventId, EventPlace, HoldChange, JournalKind, codec,
};
use products::repayment::{Kind, State};
use products::{Happened, Judged, Versioned};

use super::answers::timestamp;
use super::credit;
use super::envelopes::money;
use super::names::{account_name, card_name, counter_name, hold_name, transfer_name};
use super::onboarding;
use super::posting_kind::PostingKind;
use super::refunds::{RefundId, refund_name};
use super::wallets;
use crate::proto::{cluster, v1};

/// A page of an account's events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventPage {
    /// The oldest first.
    pub events: Vec<(EventPlace, Event)>,
    /// The shard in whose log they stand.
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
        }
    }
}

impl EventPage {
    /// Reads a shard's page; `None` when it is none.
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

/// An event of an account in a currency, as its reader sees it.
#[must_use]
pub fn event(
    (id, event): (EventId, &Event),
    (account, currency): (AccountId, Currency),
) -> v1::Event {
    let shown = v1::Event {
        id: id.to_string(),
        // What a newer release has written, this one can only name.
        r#type: "paycore.event.v1".to_owned(),
        subject: counter_name(event.order.payee()),
        account: account_name(account),
        time: Some(timestamp(event.at)),
        ..v1::Event::default()
    };
    let Some((happened, out_trade_no, details)) = Happened::read_whole(&event.what) else {
        return shown;
    };
    let shown =
        v1::Event { r#type: format!("paycore.{}.v1", word(&happened)), out_trade_no, ..shown };
    let shown = with_details(shown, happened, (account, currency));
    let Versioned::V2(details) = details else { return shown };
    let name = |transfer| refund_name(RefundId::new(event.order.into(), transfer));
    let is_refund = matches!(happened, Happened::ChargeRefunded { .. });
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
    happened: Happened,
    (account, currency): (AccountId, Currency),
) -> v1::Event {
    let money = |minor| Some(money(currency, minor));
    match happened {
        Happened::ChargePaid { payer, amount } | Happened::OfferPaid { payer, amount } => {
            let (amount, payer_account) = (money(amount.minor()), account_name(payer));
            v1::Event { amount, payer_account, ..shown }
        }
        Happened::Service(event) => onboarding::event(shown, event, currency),
        Happened::Closure(event) => super::closures::event(shown, event, currency),
        Happened::ServiceOrder(event) => super::service_orders::event(shown, event, currency),
        Happened::Score(event) => super::scores::event(shown, event, (account, currency)),
        Happened::ChargeClosed => shown,
        Happened::Credit(event) => credit::event(shown, event, (account, currency)),
        Happened::Wallet(event) => wallets::event(shown, event, (account, currency)),
        #[cfg(next_level)]
        Happened::OfferWaiting { amount } => v1::Event { amount: money(amount.minor()), ..shown },
        Happened::ChargeRefunded { amount, refunded } => {
            v1::Event { amount: money(amount.minor()), refunded: money(refunded), ..shown }
        }
        Happened::ChargeShared { shared } => v1::Event { shared: money(shared), ..shown },
        Happened::ShareReturned { partner, amount, shared } => v1::Event {
            amount: money(amount.minor()),
            payer_account: account_name(partner),
            shared: money(shared),
            ..shown
        },
        Happened::ChargeSettled { net, fee } => {
            v1::Event { amount: money(net), fee: money(fee), ..shown }
        }
        Happened::Repayment { amount, .. }
        | Happened::RepaymentCreated { amount, .. }
        | Happened::ChargeCreated { amount }
        | Happened::OfferCreated { amount }
        | Happened::EnvelopeCreated { total: amount }
        | Happened::EnvelopePaid { total: amount }
        | Happened::EnvelopeOpened { share: amount }
        | Happened::EnvelopeEmptied { total: amount }
        | Happened::EnvelopeExpired { rest: amount }
        | Happened::EnvelopeClosed { amount }
        | Happened::OfferClosed { amount }
        | Happened::UnclaimedKept { amount }
        | Happened::UnclaimedPaid { amount }
        | Happened::SuspenseReleased { amount }
        | Happened::SuspenseCollected { amount }
        | Happened::OfferAccepted { amount }
        | Happened::OfferReturned { amount }
        | Happened::OfferExpired { amount } => v1::Event { amount: money(amount.minor()), ..shown },
        Happened::Hold { hold, amount, .. } => {
            v1::Event { subject: hold_name(hold), amount: money(amount.minor()), ..shown }
        }
        Happened::Posted { transfer, kind, counter, amount, balance, .. } => v1::Event {
            subject: transfer_name(transfer),
            amount: money(amount),
            counter_account: counter_name(counter),
            balance: super::reads::money(currency, balance).ok(),
            kind: PostingKind::of(kind, counter).listed.into(),
            ..shown
        },
        Happened::CardOwes { card, full, minimum, due } => v1::Event {
            subject: card_name(account, card),
            amount: money(full),
            minimum: money(minimum),
            due_date: due.to_string(),
            ..shown
        },
        Happened::SharedCardOwes { owner, card, full, minimum, due } => {
            with_details(shown, Happened::CardOwes { card, full, minimum, due }, (owner, currency))
        }
        Happened::PlanMissed { card, at, amount } => v1::Event {
            subject: card_name(account, card),
            amount: money(amount.minor()),
            due_date: products::BusinessDate::at(at).to_string(),
            ..shown
        },
        Happened::RiskAllowed { about, .. } => {
            v1::Event { subject: judged(about, account), ..shown }
        }
        Happened::RiskDeferred { about, amount, .. } => {
            let amount = amount.and_then(|amount| money(amount.minor()));
            v1::Event { subject: judged(about, account), amount, ..shown }
        }
        Happened::CustomerChanged
        | Happened::PasswordChanged
        | Happened::PasswordLocked
        | Happened::AccountFrozen { .. }
        | Happened::AccountUnfrozen { .. }
        | Happened::AccountOpened
        | Happened::AccountUpdated { .. }
        | Happened::AccountClosed => v1::Event { subject: account_name(account), ..shown },
        Happened::AutopayMissed { card }
        | Happened::CardBound { card }
        | Happened::CardChanged { card }
        | Happened::CardUnbound { card } => {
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

fn word(happened: &Happened) -> String {
    let word = match happened {
        Happened::ChargePaid { .. } => "charge.paid",
        Happened::Score(event) => super::scores::event_word(event),
        Happened::ChargeClosed => "charge.closed",
        Happened::ChargeRefunded { .. } => "charge.refunded",
        Happened::ChargeShared { .. } => "charge.shared",
        Happened::ShareReturned { .. } => "charge.share_returned",
        Happened::ChargeSettled { .. } => "charge.settled",
        Happened::Credit(event) => return credit::event_word(event),
        Happened::Wallet(event) => wallets::event_word(event),
        Happened::CardOwes { .. } => "card.owes",
        Happened::SharedCardOwes { .. } => "card.owes_shared",
        Happened::ServiceOrder(event) => super::service_orders::event_word(event.change),
        Happened::PlanMissed { .. } => "card.plan_missed",
        Happened::AutopayMissed { .. } => "card.autopay_missed",
        Happened::Service(event) => return onboarding::event_word(event),
        Happened::EnvelopeEmptied { .. } => "envelope.emptied",
        Happened::EnvelopeExpired { .. } => "envelope.expired",
        Happened::OfferPaid { .. } => "offer.paid",
        Happened::OfferAccepted { .. } => "offer.accepted",
        Happened::OfferReturned { .. } => "offer.returned",
        Happened::OfferExpired { .. } => "offer.expired",
        Happened::RiskAllowed { is_default: false, .. } => "risk.allowed",
        Happened::RiskAllowed { is_default: true, .. } => "risk.allowed_by_default",
        Happened::RiskDeferred { deferral: Deferral::Challenge, .. } => "risk.challenged",
        Happened::RiskDeferred { deferral: Deferral::Review, .. } => "risk.held",
        Happened::EnvelopePaid { .. } => "envelope.paid",
        Happened::EnvelopeOpened { .. } => "envelope.opened",
        Happened::CardBound { .. } => "card.bound",
        Happened::CardChanged { .. } => "card.changed",
        Happened::CardUnbound { .. } => "card.unbound",
        Happened::CustomerChanged => "customer.changed",
        Happened::PasswordChanged => "customer.password_changed",
        Happened::PasswordLocked => "customer.password_locked",
        Happened::AccountFrozen { .. } => "account.frozen",
        Happened::AccountUnfrozen { .. } => "account.unfrozen",
        Happened::Closure(event) => super::closures::event_word(event),
        Happened::AccountClosed => "account.closed",
        Happened::AccountUpdated { .. } => "account.updated",
        Happened::EnvelopeClosed { .. } => "envelope.closed",
        Happened::OfferClosed { .. } => "offer.closed",
        Happened::UnclaimedKept { .. } => "unclaimed.kept",
        Happened::UnclaimedPaid { .. } => "unclaimed.paid",
        Happened::SuspenseReleased { .. } => "suspense.released",
        Happened::SuspenseCollected { .. } => "suspense.collected",
        Happened::AccountOpened
        | Happened::Posted { kind: JournalKind::Opening, is_credit: true, .. } => "account.opened",
        Happened::Posted { is_credit: false, .. } => "account.debited",
        Happened::Posted { is_credit: true, .. } => "account.credited",
        Happened::Hold { change: HoldChange::Placed, .. } => "hold.placed",
        Happened::Hold { change: HoldChange::Posted, .. } => "hold.posted",
        Happened::Hold { change: HoldChange::Released, .. } => "hold.released",
        Happened::Hold { change: HoldChange::Expired, .. } => "hold.expired",
        Happened::Hold { change: HoldChange::Extended, .. } => "hold.extended",
        Happened::ChargeCreated { .. } => "charge.created",
        Happened::EnvelopeCreated { .. } => "envelope.created",
        Happened::OfferCreated { .. } => "offer.created",
        #[cfg(next_level)]
        Happened::OfferWaiting { .. } => "offer.waiting",
        Happened::RepaymentCreated { kind, .. } => return format!("{}.created", kind_word(*kind)),
        Happened::Repayment { kind, state, .. } => {
            return format!("{}.{}", kind_word(*kind), state_word(*state));
        }
    };
    word.to_owned()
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
