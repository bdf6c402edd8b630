//! Payments to merchants: charged, paid, closed, refunded, shared, given back, settled, read.

use actix_web::{HttpRequest, HttpResponse};
use products::merchant::RECEIVERS_MAX;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::json::{Bounded, minor, object};
use super::key::IdempotencyKey;
use super::outcome::{Answer, done};
use super::requests::{Money, Wanted};
use super::views::{Balance, Position, Posted, shown, time};

/// Makes a charge.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CreateCharge {
    /// Who is paid.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    merchant_account: String,
    /// How much.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// Whether the merchant shares parts of it: then it waits until he says that he has done.
    #[serde(default)]
    is_shared: bool,
    /// The merchant's own order number, if he has one: 1 to 32 letters, digits and `_-|*`. It is shown on the charge, its events and the
    /// trade bill. A merchant has one charge under a number, whatever the key: asking again for the same gives that charge while it is unpaid,
    /// and then `CHARGE_PAID` or `CHARGE_CLOSED`; asking for something else gives `TRADE_NO_CONFLICT`.
    #[serde(default)]
    #[schema(pattern = "^[0-9A-Za-z_|*-]{0,32}$")]
    out_trade_no: String,
}

impl Document for CreateCharge {}

/// Pays a charge, whole.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct PayCharge {
    /// Who pays.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    payer_account: String,
    /// What the payer has agreed to: what the charge asks for, or it is refused.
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

/// Closes a charge that nobody has paid. There is nothing to say.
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

/// Gives a part of a payment back.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct RefundCharge {
    /// 1 to 10^15 whole minor units of the charge's currency.
    #[serde(default, deserialize_with = "minor")]
    #[schema(required = true, minimum = 1, maximum = 1_000_000_000_000_000_i64)]
    units_minor: i64,
}

impl Document for RefundCharge {}

/// A part for somebody else.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "a part")]
pub(super) struct ChargeShare {
    /// For whom.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    account: String,
    /// 1 to 10^15 whole minor units of the charge's currency.
    #[serde(default, deserialize_with = "minor")]
    #[schema(required = true, minimum = 1, maximum = 1_000_000_000_000_000_i64)]
    units_minor: i64,
}

/// Pays parts of a payment to others.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ShareCharge {
    /// 1 to 50 parts.
    #[serde(default)]
    #[schema(required = true, value_type = Vec<ChargeShare>, min_items = 1, max_items = 50)]
    shares: Bounded<ChargeShare, RECEIVERS_MAX>,
}

impl Document for ShareCharge {}

impl Wanted for ShareCharge {
    type Message = v1::ShareChargeRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let shares = self.shares.kept.into_iter();
        let shares = shares
            .map(|ChargeShare { account, units_minor }| v1::ChargeShare { account, units_minor });
        v1::ShareChargeRequest { idempotency_key: key, name, shares: shares.collect() }
    }
}

/// Gives a share back, or a part of it.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ReturnShare {
    /// Who has the share.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    account: String,
    /// How much of it.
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

/// Settles a charge. There is nothing to say.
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
    /// Where a charge is in its life.
    ChargeState {
        /// Made, and not paid yet.
        Unpaid,
        /// Over: nobody has paid it.
        Closed,
        /// Paid, and the merchant does not have the money yet.
        Paid,
        /// The merchant has the money.
        Settled,
    }
}

/// A payment to a merchant.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Charge {
    /// `charges/chg_…`.
    name: String,
    /// Who is paid.
    merchant_account: String,
    /// How much it asks for.
    amount: Balance,
    /// Where it is in its life.
    state: ChargeState,
    /// Who has paid it; absent while nobody has.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    payer_account: String,
    /// What has gone back to him.
    refunded: Balance,
    /// What others have of it.
    shared: Balance,
    /// What the merchant was charged for it, less what he has had back.
    fee: Balance,
    /// Until when it waits to be paid, in log time: at this very millisecond it does not.
    #[schema(format = DateTime)]
    expire_time: String,
    /// Up to where this answer is true.
    position: Position,
    /// The merchant's own order number, of a charge that has one.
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

/// Charge somebody
///
/// The charge waits for its payment for 7 days. A merchant has one charge under each `out_trade_no`.
#[utoipa::path(
    post, path = "/v1/charges", tag = "Charges",
    request_body = CreateCharge,
    responses((
        status = 201, description = "Made, final", body = Posted,
        headers(("Location" = String, description = "Where the charge can be read")),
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
    Ok(done(call.doors.create_charge(&call.grant, &asked, call.caller()).await?))
}

/// Pay a charge
#[utoipa::path(
    post, path = "/v1/charges/{id}:pay", tag = "Charges",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = PayCharge,
    responses((status = 200, description = "Paid, final", body = Posted)),
)]
pub(super) async fn pay(call: Call, key: IdempotencyKey, id: Id, body: Body<PayCharge>) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Close a charge
///
/// Nobody can pay it any more. One that is paid is refunded instead. The body may be absent.
#[utoipa::path(
    post, path = "/v1/charges/{id}:close", tag = "Charges",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = CloseCharge,
    responses((status = 200, description = "Closed, final", body = Posted)),
)]
pub(super) async fn close(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<CloseCharge>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Refund a part of a charge
///
/// The money goes back to whoever paid: in 50 parts at the most, within 365 days, and never more than was paid.
#[utoipa::path(
    post, path = "/v1/charges/{id}:refund", tag = "Charges",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = RefundCharge,
    responses((status = 200, description = "Refunded, final", body = Posted)),
)]
pub(super) async fn refund(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<RefundCharge>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    let RefundCharge { units_minor } = body.0;
    let asked = v1::RefundChargeRequest { idempotency_key: key.0, name: id.0, units_minor };
    Ok(done(call.doors.refund_charge(&call.grant, &asked, call.caller()).await?))
}

/// Share parts of a charge
///
/// Others are paid from it before the merchant is settled with. If one of them cannot be paid, nobody is; of those on other shards that is
/// known only later, and what they cannot take waits for them.
#[utoipa::path(
    post, path = "/v1/charges/{id}:share", tag = "Charges",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = ShareCharge,
    responses((status = 200, description = "Shared, final", body = Posted)),
)]
pub(super) async fn share(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<ShareCharge>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Give a share back
///
/// Or a part of it. The merchant has it when he is settled with, or at once when he was before.
#[utoipa::path(
    post, path = "/v1/charges/{id}:return-share", tag = "Charges",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = ReturnShare,
    responses((status = 200, description = "Given back, final", body = Posted)),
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
/// The merchant has what is left now, less the fee, and not only on the next business day. The body may be absent.
#[utoipa::path(
    post, path = "/v1/charges/{id}:settle", tag = "Charges",
    params(("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`")),
    request_body = SettleCharge,
    responses((status = 200, description = "Settled, final", body = Posted)),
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
    get, path = "/v1/charges/{id}", tag = "Charges",
    params(
        ("id" = String, Path, pattern = "^chg_[0-9a-fA-F]{32}$", description = "The charge, `chg_…`"),
        ("stale_ok" = Option<bool>, Query, description = "Whether an answer that lags behind will do. Otherwise it shows everything acknowledged before the question"),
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
