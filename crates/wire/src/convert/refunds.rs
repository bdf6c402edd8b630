//! Refunds: their ids, their requests and their views.

use std::fmt;
use std::str::FromStr;

use ledger::{AccountId, Amount, Annotation, Child, Command, Key, Order, TenantId, TransferId};
use products::merchant::{
    Action, Body, REASON_BYTES_MAX, Refund, RefundNumber, RefundRequest, is_refund_no,
};

use super::answers::timestamp;
use super::context::TenantContext;
use super::envelopes::money;
use super::fields::Fields;
use super::names::{ChargeId, account_name, charge_name, key, transfer_name};
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent, intent};
use super::{invalid, read_annotation};
use crate::proto::v1;

const REFUNDS: &str = "refunds/";

/// A refund: `ref_…`. The id holds its charge and its place in that charge's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RefundId {
    charge: ChargeId,
    index: u64,
    position: u16,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a refund id must have the form `ref_DIGITS-INDEX-POSITION`")]
pub struct RefundIdError;

impl RefundId {
    /// The refund of a charge that was posted as this transfer.
    #[must_use]
    pub const fn new(charge: ChargeId, transfer: TransferId) -> Self {
        Self { charge, index: transfer.index, position: transfer.position }
    }

    #[must_use]
    pub const fn charge(self) -> ChargeId {
        self.charge
    }
}

impl fmt::Display for RefundId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ref_{:032x}-{}-{}", self.charge.order().to_u128(), self.index, self.position)
    }
}

/// Reads the id, with or without `refunds/`.
impl FromStr for RefundId {
    type Err = RefundIdError;

    fn from_str(text: &str) -> Result<Self, RefundIdError> {
        let read = || {
            let id = text.strip_prefix(REFUNDS).unwrap_or(text);
            let (digits, place) = id.strip_prefix("ref_")?.split_once('-')?;
            let (index, position) = place.split_once('-')?;
            let charge = format!("chg_{digits}").parse().ok()?;
            Some(Self { charge, index: index.parse().ok()?, position: position.parse().ok()? })
        };
        read().ok_or(RefundIdError)
    }
}

/// `refunds/ref_…`
#[must_use]
pub fn refund_name(id: RefundId) -> String {
    format!("{REFUNDS}{id}")
}

pub fn refund_id(field: &'static str, name: &str) -> Result<RefundId, Refusal> {
    let expected = "the ref_… id that the refund returned";
    name.parse()
        .map_err(|_| Refusal::field(field, invalid::text(name, "is not a refund id", expected)))
}

pub fn refund_number(
    asked: &v1::FindRefundRequest,
    context: TenantContext<'_>,
) -> Result<RefundNumber, Refusal> {
    let mut fields = Fields::of(context);
    let merchant = fields.account("merchant_account", &asked.merchant_account);
    check_refund_no(&mut fields, &asked.out_refund_no);
    let merchant = fields.done(merchant)?;
    Ok(RefundNumber { merchant, out_refund_no: asked.out_refund_no.clone() })
}

fn check_refund_no(fields: &mut Fields<'_>, number: &str) {
    if !is_refund_no(number) {
        let expected = "1 to 64 letters, digits or _-|*";
        let why = invalid::text(number, "is not a valid refund number", expected);
        fields.wrong("out_refund_no", why);
    }
}

/// A valid request for a refund.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewRefund {
    pub charge: ChargeId,
    key: Key,
    tenant: TenantId,
    amount: Amount,
    out_refund_no: String,
    reason: String,
    annotation: Annotation,
}

impl NewRefund {
    pub fn read(
        asked: &v1::RefundChargeRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        let (key, tenant) = (key(&asked.idempotency_key)?, context.tenant);
        let (out_refund_no, reason) = (asked.out_refund_no.clone(), asked.reason.clone());
        let mut fields = Fields::of(context);
        let charge = fields.charge("name", &asked.name);
        let amount = fields.amount("units_minor", asked.units_minor);
        if !out_refund_no.is_empty() {
            check_refund_no(&mut fields, &out_refund_no);
        }
        if reason.len() > REASON_BYTES_MAX {
            fields.wrong("reason", invalid::length(&reason, "at most 80, and `memo` for more"));
        } else if reason.contains(char::is_control) {
            let why = invalid::text(&reason, "has a control character", "one line of text");
            fields.wrong("reason", why);
        }
        let (charge, amount) = fields.done(charge.zip(amount))?;
        let annotation = read_annotation(&asked.memo, &asked.metadata)?;
        Ok(Self { charge, key, tenant, amount, out_refund_no, reason, annotation })
    }

    #[must_use]
    pub const fn is_numbered(&self) -> bool {
        !self.out_refund_no.is_empty()
    }

    /// Binds the refund number to its charge, on one shard for all of the merchant's buckets. If
    /// the number is bound to another charge, the request is rejected with `KEY_REUSED`.
    ///
    /// # Errors
    /// Never, for a valid refund number.
    pub fn claim(&self, merchant: AccountId) -> Result<Intent, Refusal> {
        let name = format!("paycore refund {merchant} {}", self.out_refund_no);
        v1::CreateBookmarkRequest { name, content: self.charge.to_string() }.to_intent(self.tenant)
    }

    /// The action on the charge. `merchant` must be `Some` if and only if the refund is numbered.
    #[must_use]
    pub fn into_intent(self, merchant: Option<AccountId>) -> Intent {
        let Self { charge, key, tenant, amount, out_refund_no, reason, annotation } = self;
        let number = merchant.map(|merchant| RefundNumber { merchant, out_refund_no });
        let action = Action::from(RefundRequest { amount, number, reason }).encode();
        let mut refund = intent(key, tenant, Command::Act { order: charge.order(), action });
        if !annotation.is_empty() {
            refund.request.attach(|attachments| attachments.annotation = annotation);
        }
        refund
    }
}

/// The view of a charge's refund record, without its memo and metadata.
#[must_use]
pub fn refund(charge: &Order, child: &Child) -> Option<v1::Refund> {
    let Refund { transfer, amount, returned_fee, out_refund_no, reason } =
        Refund::read(&child.value)?;
    let body = Body::of(charge);
    let (payer, _) = body.paid?;
    Some(v1::Refund {
        name: refund_name(RefundId::new(charge.id.into(), transfer)),
        charge: charge_name(charge.id.into()),
        merchant_account: account_name(body.terms.merchant),
        payer_account: account_name(payer),
        amount: Some(money(charge.currency, amount.minor())),
        returned_fee: Some(money(charge.currency, returned_fee)),
        out_refund_no,
        out_trade_no: body.out_trade_no().to_owned(),
        reason,
        transfer: transfer_name(transfer),
        create_time: Some(timestamp(child.sequence.at)),
        ..v1::Refund::default()
    })
}
