//! Payments to merchants: charged, paid, closed, refunded, shared, given back, settled, read.

use actix_web::{HttpRequest, HttpResponse};
use products::merchant::RECEIVERS_MAX;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::amounts::{AmountFields, Amounts, CurrencyOf};
use super::extract::{Body, Call, Document, Id, Parameters};
use super::json::{Bounded, object, optional_minor};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::requests::{Money, Wanted};
use super::views::{Balance, Position, Posted, shown, time};

/// Creates a charge.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CreateCharge {
    /// The merchant.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    merchant_account: String,
    /// The amount.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// Enable profit sharing. Settlement then waits for `:settle`, for at most 30 days.
    #[serde(default)]
    is_shared: bool,
    /// Optional merchant order number: 1 to 32 letters, digits or `_-|*`. It appears on the charge, its events and the
    /// trade bill. It is unique per merchant, regardless of idempotency key. Repeating a request returns the existing
    /// charge while it is unpaid, and `CHARGE_PAID` or `CHARGE_CLOSED` afterwards. Reusing the number with different
    /// fields returns `TRADE_NO_CONFLICT`.
    #[serde(default)]
    #[schema(pattern = "^[0-9A-Za-z_|*-]{0,32}$")]
    out_trade_no: String,
}

impl Document for CreateCharge {}

/// Pays a charge in full.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct PayCharge {
    /// The payer.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    payer_account: String,
    /// The amount that the payer agreed to. Must equal the charge's amount.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
}

impl Document for PayCharge {}

impl Wanted for PayCharge {
    type Message = v1::PayChargeRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let Self { payer_account, amount } = self;
        let amount = amount.map(v1::Money::from);
        v1::PayChargeRequest { idempotency_key: key, name, payer_account, amount }
    }
}

/// Closes an unpaid charge. Has no fields.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CloseCharge {}

impl Document for CloseCharge {}

impl Wanted for CloseCharge {
    type Message = v1::CloseChargeRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        v1::CloseChargeRequest { idempotency_key: key, name }
    }
}

/// Refunds all or part of a charge.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct RefundCharge {
    /// 1 to 10^15 whole minor units of the charge's currency.
    #[serde(default, deserialize_with = "optional_minor")]
    #[schema(minimum = 1, maximum = 1_000_000_000_000_000_i64)]
    units_minor: Option<i64>,
    /// The amount with its currency, which must match. Send exactly one of `amount` and `units_minor`.
    #[serde(default, deserialize_with = "object")]
    amount: Option<Money>,
}

impl Amounts for RefundCharge {
    fn currency(&self) -> CurrencyOf {
        CurrencyOf::Charge
    }

    fn fields(&mut self) -> impl Iterator<Item = AmountFields<'_>> {
        std::iter::once((&mut self.units_minor, &mut self.amount))
    }
}

impl Document for RefundCharge {}

/// One receiver's profit share.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "a part")]
pub(super) struct ChargeShare {
    /// The receiver.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    account: String,
    /// 1 to 10^15 whole minor units of the charge's currency.
    #[serde(default, deserialize_with = "optional_minor")]
    #[schema(minimum = 1, maximum = 1_000_000_000_000_000_i64)]
    units_minor: Option<i64>,
    /// The amount with its currency, which must match. Send exactly one of `amount` and `units_minor`.
    #[serde(default, deserialize_with = "object")]
    amount: Option<Money>,
}

/// Pays profit shares from a charge.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ShareCharge {
    /// 1 to 50 shares.
    #[serde(default)]
    #[schema(required = true, value_type = Vec<ChargeShare>, min_items = 1, max_items = 50)]
    shares: Bounded<ChargeShare, RECEIVERS_MAX>,
}

impl Amounts for ShareCharge {
    const LIST: Option<&'static str> = Some("shares");

    fn currency(&self) -> CurrencyOf {
        CurrencyOf::Charge
    }

    fn fields(&mut self) -> impl Iterator<Item = AmountFields<'_>> {
        self.shares.kept.iter_mut().map(|share| (&mut share.units_minor, &mut share.amount))
    }
}

impl Document for ShareCharge {}

impl Wanted for ShareCharge {
    type Message = v1::ShareChargeRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let shares = self.shares.kept.into_iter();
        let shares = shares.map(|ChargeShare { account, units_minor, .. }| v1::ChargeShare {
            account,
            units_minor: units_minor.unwrap_or_default(),
        });
        v1::ShareChargeRequest { idempotency_key: key, name, shares: shares.collect() }
    }
}

/// Returns all or part of a profit share.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ReturnShare {
    /// The account that received the share.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    account: String,
    /// The amount to return.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
}

impl Document for ReturnShare {}

impl Wanted for ReturnShare {
    type Message = v1::ReturnShareRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let Self { account, amount } = self;
        let amount = amount.map(v1::Money::from);
        v1::ReturnShareRequest { idempotency_key: key, name, account, amount }
    }
}

/// Settles a charge. Has no fields.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct SettleCharge {}

impl Document for SettleCharge {}

impl Wanted for SettleCharge {
    type Message = v1::SettleChargeRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        v1::SettleChargeRequest { idempotency_key: key, name }
    }
}

shown! {
    /// The state of a charge.
    ChargeState {
        /// Awaiting payment.
        Unpaid,
        /// Closed or expired without payment. Final.
        Closed,
        /// Paid but not yet settled.
        Paid,
        /// Settled to the merchant.
        Settled,
    }
}

/// A payment to a merchant.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Charge {
    /// The charge: `charges/chg_…`.
    name: String,
    /// The merchant.
    merchant_account: String,
    /// The amount charged.
    amount: Balance,
    /// The current state.
    state: ChargeState,
    /// The payer. Absent until the charge is paid.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    payer_account: String,
    /// The total refunded to the payer.
    refunded: Balance,
    /// The total that profit-sharing receivers hold.
    shared: Balance,
    /// The merchant's fee, net of refunded fees.
    fee: Balance,
    /// The payment deadline in log time, exclusive.
    #[schema(format = DateTime)]
    expire_time: String,
    /// The log position that this response reflects.
    position: Position,
    /// The merchant order number, if any.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    out_trade_no: String,
}

impl From<v1::Charge> for Charge {
    fn from(charge: v1::Charge) -> Self {
        Self {
            name: charge.name,
            merchant_account: charge.merchant_account,
            amount: charge.amount.into(),
            state: charge.state.into(),
            payer_account: charge.payer_account,
            refunded: charge.refunded.into(),
            shared: charge.shared.into(),
            fee: charge.fee.into(),
            expire_time: time(charge.expire_time),
            position: charge.position.into(),
            out_trade_no: charge.out_trade_no,
        }
    }
}

/// Create a charge
///
/// The charge expires if it is not paid within 7 days. `out_trade_no` is unique per merchant.
#[utoipa::path(
    post, path = "/v1/charges", tag = "Charges", operation_id = "create_charge",
    request_body = CreateCharge,
    responses((
        status = 201, description = "Created", body = Posted,
        headers(("Location" = String, description = "The path of the new charge")),
    )),
)]
pub(super) async fn create(call: Call, key: IdempotencyKey, body: Body<CreateCharge>) -> Answer {
    call.moves()?;
    call.charge()?;
    let CreateCharge { merchant_account, amount, is_shared, out_trade_no } = body.0;
    let asked = v1::CreateChargeRequest {
        idempotency_key: key.0,
        merchant_account,
        amount: amount.map(v1::Money::from),
        is_shared,
        out_trade_no,
    };
    call.respond(call.doors.create_charge(&call.grant, &asked, call.caller()).await?).await
}

/// Pay a charge
#[utoipa::path(
    post, path = "/v1/charges/{id}:pay", tag = "Charges", operation_id = "pay_charge",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = PayCharge,
    responses((status = 200, description = "Paid", body = Posted)),
)]
pub(super) async fn pay(call: Call, key: IdempotencyKey, id: Id, body: Body<PayCharge>) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Close a charge
///
/// Closes an unpaid charge so that it can no longer be paid. To cancel a paid charge, refund it. The body is optional.
#[utoipa::path(
    post, path = "/v1/charges/{id}:close", tag = "Charges", operation_id = "close_charge",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = CloseCharge,
    responses((status = 200, description = "Closed", body = Posted)),
)]
pub(super) async fn close(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<CloseCharge>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Refund a charge
///
/// Refunds all or part of the charge to its payer. At most 50 refunds are allowed, within 365 days, totalling no more
/// than the amount paid.
#[utoipa::path(
    post, path = "/v1/charges/{id}:refund", tag = "Charges",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = RefundCharge,
    responses((status = 200, description = "Refunded", body = Posted)),
)]
pub(super) async fn refund(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    mut body: Body<RefundCharge>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    call.resolve_amounts(&mut body.0, &id.0).await?;
    let units_minor = body.0.units_minor.unwrap_or_default();
    let asked = v1::RefundChargeRequest { idempotency_key: key.0, name: id.0, units_minor };
    call.respond(call.doors.refund_charge(&call.grant, &asked, call.caller()).await?).await
}

/// Pay profit shares
///
/// Pays parts of a charge to other accounts before settlement. If a receiver on the same shard cannot be credited, the
/// whole request is rejected. A share that another shard cannot credit is kept for its receiver as unclaimed funds.
#[utoipa::path(
    post, path = "/v1/charges/{id}:share", tag = "Charges",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = ShareCharge,
    responses((status = 200, description = "Shared", body = Posted)),
)]
pub(super) async fn share(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<ShareCharge>,
) -> Answer {
    call.carry_out_with_amounts(key, id.0, body.0).await
}

/// Return a profit share
///
/// Returns all or part of a share. The merchant receives it at settlement, or immediately if the charge is already
/// settled.
#[utoipa::path(
    post, path = "/v1/charges/{id}:return-share", tag = "Charges",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = ReturnShare,
    responses((status = 200, description = "Returned", body = Posted)),
)]
pub(super) async fn return_share(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<ReturnShare>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Settle a charge
///
/// Pays the remainder to the merchant, less the fee, without waiting for the next business day. The body is optional.
#[utoipa::path(
    post, path = "/v1/charges/{id}:settle", tag = "Charges",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = SettleCharge,
    responses((status = 200, description = "Settled", body = Posted)),
)]
pub(super) async fn settle(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<SettleCharge>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Read a charge
#[utoipa::path(
    get, path = "/v1/charges/{id}", tag = "Charges", operation_id = "show_charge",
    params(
        ("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`"),
        ("stale_ok" = Option<bool>, Query, description = "Allow a stale read. By default the response reflects every write acknowledged before the request"),
    ),
    responses((status = 200, description = "The charge", body = Charge)),
)]
pub(super) async fn show(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["stale_ok"])?;
    let asked = v1::GetChargeRequest { name: id.0, stale_ok: parameters.flag("stale_ok")? };
    call.charge()?;
    let charge = call.doors.reads.charge(call.grant.behalf(), &asked, call.deadline).await?;
    Ok(HttpResponse::Ok().json(Charge::from(charge)))
}
