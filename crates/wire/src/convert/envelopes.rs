//! Red envelopes: converts API requests to ledger commands, and stored envelopes to API responses.

use ledger::{Command, Currency, Order, Time};
use products::customer::{Payment, Way};
use products::envelope::{
    Action, Body, Division, Envelope, OPEN_MS, SHARES_MAX, Share, Split, Terms, on_shard_of,
};
use prost_types::Duration;

use super::answers::{Made, timestamp};
use super::context::TenantContext;
use super::derive::derived_envelope;
use super::fields::Fields;
use super::invalid;
use super::names::{EnvelopeId, account_name, envelope_name, key};
use super::new_order::NewOrder;
use super::payments::pays;
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent, intent, whole_ms};
use crate::proto::v1;

/// Where a new envelope is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EnvelopeShard {
    /// Where every new envelope is.
    OfSender,
    OfKey,
}

/// Parses a request to create an envelope. `seed` is 32 random bytes from the operating system. If
/// the request is retried, the first seed counts.
pub fn new_envelope<'a>(
    asked: &v1::CreateEnvelopeRequest,
    context: impl Into<TenantContext<'a>>,
    seed: [u8; 32],
    shard: EnvelopeShard,
) -> Result<NewOrder, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(context);
    let sender = fields.account("sender_account", &asked.sender_account);
    let money = fields.money(asked.amount.as_ref());
    let named = read_receivers(&mut fields, &asked.receivers);
    let split = read_split(&mut fields, asked.split, named);
    let shares = split.as_ref().and_then(|split| read_count(&mut fields, asked, split));
    let from = fields.own_card("from_card", &asked.from_card, sender);
    let ttl_ms = read_ttl(&mut fields, asked.ttl.as_ref());
    if asked.greeting.len() > ledger::MEMO_BYTES_MAX {
        fields.wrong("greeting", invalid::length(&asked.greeting, "at most 256"));
    }
    let read = sender.zip(money).zip(split.zip(shares)).zip(from.zip(ttl_ms));
    let (((sender, (total, currency)), (split, shares)), (from, ttl_ms)) = fields.done(read)?;

    let order = derived_envelope(tenant, key, sender);
    let order = if shard == EnvelopeShard::OfSender { on_shard_of(sender, order) } else { order };
    let terms = Terms { sender, total, shares, split }.encode_lasting(ttl_ms);
    let make = intent(key, tenant, Command::Make { order, currency, terms, seed });
    let (debit, credit, amount) = (sender, order.payee(), total);
    let pay = if from.is_some() || asked.is_within_limits {
        let (payee, way, is_confirmed, until) = (credit, Way::Online, false, None);
        let payment = Payment { payee, amount, currency, way, is_confirmed, from, until };
        pays(key, tenant, sender, payment)
    } else {
        intent(key, tenant, Command::Transfer { debit, credit, amount, currency })
    };
    let make = Some(make.annotated(&asked.greeting, &asked.metadata)?);
    Ok(NewOrder { make, pay: Intent { made: Some(Made::Envelope(order.into())), ..pay } })
}

fn read_receivers(fields: &mut Fields<'_>, named: &[v1::DirectedShare]) -> Vec<Share> {
    if named.len() > SHARES_MAX {
        fields.wrong("receivers", invalid::list(named.len(), SHARES_MAX));
    }
    let mut shares = Vec::with_capacity(named.len().min(SHARES_MAX));
    for (place, share) in named.iter().take(SHARES_MAX).enumerate() {
        let receiver = fields.account(format!("receivers[{place}].account"), &share.account);
        let amount = fields.amount(format!("receivers[{place}].units_minor"), share.units_minor);
        shares.extend(receiver.zip(amount).map(|(receiver, amount)| Share { receiver, amount }));
    }
    shares
}

fn read_split(fields: &mut Fields<'_>, split: i32, named: Vec<Share>) -> Option<Split> {
    let split = match v1::EnvelopeSplit::try_from(split) {
        Ok(v1::EnvelopeSplit::Directed) => return Some(Split::Directed(named)),
        Ok(v1::EnvelopeSplit::Even) => Split::Even,
        Ok(v1::EnvelopeSplit::Lucky) => Split::Lucky,
        Ok(v1::EnvelopeSplit::Unspecified) | Err(_) => {
            fields.wrong("split", invalid::choice(split, "even, lucky or directed"));
            return None;
        }
    };
    if !named.is_empty() {
        fields
            .wrong("receivers", "is allowed only when split is directed; omit it or change split");
    }
    Some(split)
}

fn read_count(
    fields: &mut Fields<'_>,
    asked: &v1::CreateEnvelopeRequest,
    split: &Split,
) -> Option<u16> {
    let count = match split {
        Split::Directed(_) if asked.share_count == 0 => asked.receivers.len(),
        Split::Directed(_) | Split::Even | Split::Lucky => {
            usize::try_from(asked.share_count).unwrap_or(usize::MAX)
        }
    };
    u16::try_from(count).ok().filter(|_| (1..=SHARES_MAX).contains(&count)).or_else(|| {
        fields.wrong("share_count", invalid::required_number(count, "1 to 100"));
        None
    })
}

/// The envelope's lifetime in milliseconds, or 0 if the request sets none.
fn read_ttl(fields: &mut Fields<'_>, ttl: Option<&Duration>) -> Option<u64> {
    let Some(ttl) = ttl else { return Some(0) };
    whole_ms(ttl).filter(|ms| (1..=OPEN_MS).contains(ms)).or_else(|| {
        fields.wrong("ttl", invalid::ttl(Some(ttl), "24 hours"));
        None
    })
}

impl ToIntent for v1::ClaimEnvelopeRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let envelope = fields.envelope("name", &self.name);
        let receiver = fields.account("receiver_account", &self.receiver_account);
        let (envelope, receiver) = fields.done(envelope.zip(receiver))?;
        let action = Action::Open { receiver }.encode();
        Ok(intent(key, tenant, Command::Act { order: envelope.order(), action }))
    }
}

pub fn envelope_id(field: &'static str, name: &str) -> Result<EnvelopeId, Refusal> {
    let mut fields = Fields::of(ledger::TenantId(0));
    let id = fields.envelope(field, name);
    fields.done(id)
}

#[must_use]
pub fn envelope(order: &Order, now: Time, position: v1::Position) -> v1::Envelope {
    let Body { sender, is_paid, envelope, .. } = Body::of(order);
    let luckiest = envelope.luckiest().map(|share| share.receiver);
    let shares = envelope.opened().map(|share| v1::EnvelopeShare {
        account: account_name(share.receiver),
        amount: Some(money(order.currency, share.amount.minor())),
        is_luckiest: luckiest == Some(share.receiver),
    });
    let (split, share_count) = split(&envelope);
    v1::Envelope {
        name: envelope_name(order.id.into()),
        sender_account: account_name(sender),
        amount: Some(money(order.currency, envelope.total().minor())),
        share_count,
        split: split.into(),
        state: state(is_paid, &envelope, now).into(),
        remaining: Some(money(order.currency, envelope.left())),
        shares: shares.collect(),
        expire_time: Some(timestamp(envelope.expires_at())),
        position: Some(position),
        is_unfunded: !is_paid,
        ..Default::default()
    }
}

fn split(envelope: &Envelope) -> (v1::EnvelopeSplit, u32) {
    let split = match envelope.division() {
        Division::Even => v1::EnvelopeSplit::Even,
        Division::Lucky(_) => v1::EnvelopeSplit::Lucky,
        Division::Directed(_) => v1::EnvelopeSplit::Directed,
    };
    (split, u32::try_from(envelope.shares()).expect("at most a hundred"))
}

fn state(is_paid: bool, envelope: &Envelope, now: Time) -> v1::EnvelopeState {
    if envelope.left() == 0 {
        v1::EnvelopeState::Empty
    } else if envelope.expires_at() <= now {
        v1::EnvelopeState::Expired
    } else if is_paid {
        v1::EnvelopeState::Open
    } else {
        v1::EnvelopeState::Unpaid
    }
}

pub(super) fn money(currency: Currency, minor: u64) -> v1::Money {
    let units_minor = i64::try_from(minor).expect("an order's amounts fit");
    v1::Money { currency_code: currency.code().to_owned(), units_minor }
}
