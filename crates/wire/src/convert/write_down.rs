//! Converts a request to book an unrequested bank payment to suspense.
//!
//! A reference of paycore's own may name a repayment that a restore has lost. That payment is booked
//! under the repayment's id. So the ledger rejects it if any tenant has the repayment, which books its
//! own payments, and a retry of the lost request cannot create the repayment again.

use ledger::{AccountId, Command, Order, OrderId, TenantId};
use products::repayment::{Bank, BankCard, Body, CARD_BYTES_MAX, Kind, Terms};

use super::answers::Made;
use super::context::TenantContext;
use super::derive::{late_id, unasked_id};
use super::fields::Fields;
use super::invalid;
use super::names::{RepaymentId, key};
use super::refusal::Refusal;
use super::repayments::{Banks, KnownBank};
use super::requests::{Intent, intent};
use crate::proto::v1;

/// The prefix of a bank reference that debits a card.
pub const FUNDING: &str = "from_";

/// The repayment that has this reference at a bank, for a debit or for a payout.
#[must_use]
pub fn repayment_with_reference(reference: &str, is_funding: bool) -> Option<OrderId> {
    let name = if is_funding { reference.strip_prefix(FUNDING)? } else { reference };
    name.parse::<RepaymentId>().ok().map(RepaymentId::order)
}

/// Parses a request to book an unrequested bank payment to suspense.
pub fn unasked_payment<'a>(
    asked: &v1::WriteDownPaymentRequest,
    context: impl Into<TenantContext<'a>>,
    banks: &Banks,
) -> Result<Intent, Refusal> {
    let order = repayment_with_reference(&asked.reference, asked.is_funding);
    booking(asked, context.into(), banks, order)
}

/// The request that takes the place of [`unasked_payment`] if the repayment's id is in use. `taken` is
/// that order, unless it is another tenant's. `None` if the payment is booked already.
pub fn unasked_payment_beside(
    asked: &v1::WriteDownPaymentRequest,
    context: TenantContext<'_>,
    banks: &Banks,
    taken: Option<&Order>,
) -> Result<Option<Intent>, Refusal> {
    let first = taken.map(|order| (order.id, Body::of(order).terms));
    let Some((id, first)) = first.filter(|(id, terms)| bank_reference(*id, terms).is_some()) else {
        return booking(asked, context, banks, None).map(Some);
    };
    // One card can repay another, and the first payment of the two has taken the id.
    let side = if asked.is_funding { Bank::Payers } else { Bank::Cards };
    let is_new = first.card(side).is_none();
    is_new.then(|| booking(asked, context, banks, Some(late_id(id, side)))).transpose()
}

/// The bank's reference, if the order has booked a payment whose tenant is unknown.
pub(super) fn bank_reference(id: OrderId, terms: &Terms) -> Option<&str> {
    let BankCard { bank, card, .. } = terms.to.as_ref().or(terms.from.as_ref())?;
    let is_lost = repayment_with_reference(card, terms.to.is_none()).is_some();
    let is_unknown = is_lost || unasked_id(TenantId(0), *bank, card) == id;
    (terms.kind == Kind::Unasked && is_unknown).then_some(card)
}

/// Without `order`, the reference must name no repayment.
fn booking(
    asked: &v1::WriteDownPaymentRequest,
    context: TenantContext<'_>,
    banks: &Banks,
    order: Option<OrderId>,
) -> Result<Intent, Refusal> {
    let tenant = context.tenant;
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(context);
    let bank = banks.named(&mut fields, "bank", &asked.bank);
    let reference = asked.reference.as_str();
    let is_short = (1..=CARD_BYTES_MAX).contains(&reference.len());
    if !is_short || !reference.bytes().all(|byte| byte.is_ascii_graphic()) {
        fields.wrong(
            "reference",
            invalid::text(reference, "is not valid", "1 to 64 visible ASCII characters"),
        );
    }
    // A repayment books its own payment, however late, so this would book it twice.
    let named = reference.rfind("rep_").and_then(|at| reference.get(at..));
    if order.is_none() && named.is_some_and(|name| name.parse::<RepaymentId>().is_ok()) {
        fields.wrong(
            "reference",
            format!(
                "{:?} names a repayment; resolve that repayment instead",
                invalid::excerpt(reference)
            ),
        );
    }
    let money = fields.money(asked.amount.as_ref());
    let (bank, (amount, currency)) = fields.done(bank.zip(money))?;

    let order = order.unwrap_or_else(|| unasked_id(tenant, bank.number, reference));
    let KnownBank { number: bank, window_ms } = bank;
    let card = Some(BankCard { bank, card: reference.to_owned(), window_ms });
    let (from, to) = if asked.is_funding { (card, None) } else { (None, card) };
    let account = AccountId::in_slot(0, order.slot());
    let (kind, fee, payee, counted) = (Kind::Unasked, 0, None, None);
    let terms = Terms { kind, account, amount, fee, from, to, payee, counted }.encode();
    let make = intent(key, tenant, Command::Make { order, currency, terms, seed: [0; 32] });
    Ok(Intent { made: Some(Made::Repayment(order.into())), ..make })
}
