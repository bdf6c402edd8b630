//! Red envelopes: made, claimed, read.

use actix_web::{HttpRequest, HttpResponse};
use products::envelope::SHARES_MAX;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::amounts::{AmountFields, Amounts, CurrencyOf};
use super::extract::{Body, Call, Document, Id, Parameters};
use super::json::{Bounded, object, optional_minor, quiet};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::requests::{ClaimEnvelope, Money};
use super::views::{Balance, Position, Posted, shown, time};

/// How an envelope is divided.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Split {
    /// Equal shares. The last share includes the remainder.
    Even,
    /// Random shares.
    Lucky,
    /// A fixed amount for each named receiver.
    Directed,
}

/// One receiver's share of a directed envelope.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "a share")]
pub(super) struct DirectedShare {
    /// The receiver.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    account: String,
    /// 1 to 20,000 whole minor units of the envelope's currency.
    #[serde(default, deserialize_with = "optional_minor")]
    #[schema(minimum = 1, maximum = 20_000)]
    units_minor: Option<i64>,
    /// The amount with its currency, which must match. Send exactly one of `amount` and `units_minor`.
    #[serde(default, deserialize_with = "object")]
    amount: Option<Money>,
}

/// Creates an envelope and funds it from the sender's account.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CreateEnvelope {
    /// The sender. The unclaimed remainder is refunded to this account.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    sender_account: String,
    /// The total: 1 to 20,000 minor units per share.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// The number of shares. Optional for a directed envelope.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 100)]
    share_count: u32,
    /// How it is divided.
    #[schema(required = true, nullable = false)]
    split: Option<Split>,
    /// Directed envelopes only: the receivers and their amounts.
    #[serde(default)]
    #[schema(value_type = Vec<DirectedShare>, max_items = 100)]
    receivers: Bounded<DirectedShare, SHARES_MAX>,
    /// The sender's funding card. Omit it to pay from the balance. The envelope cannot be claimed until the bank has
    /// paid.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(pattern = "^((accounts/)?acc_[0-9A-Za-z_.-]{1,64}/cards/)?card_[0-9a-fA-F]{16}$")]
    from_card: String,
    /// Count the amount against the sender's limits, like a customer payment.
    #[serde(default)]
    is_within_limits: bool,
    /// How long the envelope stays open once funded, in milliseconds of log time: 1 ms to 24 hours. Defaults to 24
    /// hours.
    #[serde(default)]
    #[schema(nullable = false, minimum = 1, maximum = 86_400_000)]
    ttl_ms: Option<u64>,
}

impl Amounts for CreateEnvelope {
    const LIST: Option<&'static str> = Some("receivers");

    fn currency(&self) -> CurrencyOf {
        CurrencyOf::total(self.amount.as_ref())
    }

    fn fields(&mut self) -> impl Iterator<Item = AmountFields<'_>> {
        self.receivers
            .kept
            .iter_mut()
            .map(|receiver| (&mut receiver.units_minor, &mut receiver.amount))
    }
}

impl Document for CreateEnvelope {}

impl CreateEnvelope {
    fn message(self, key: String) -> v1::CreateEnvelopeRequest {
        let split = match self.split {
            Some(Split::Even) => v1::EnvelopeSplit::Even,
            Some(Split::Lucky) => v1::EnvelopeSplit::Lucky,
            Some(Split::Directed) => v1::EnvelopeSplit::Directed,
            None => v1::EnvelopeSplit::Unspecified,
        };
        let receivers = self.receivers.kept.into_iter();
        let receivers = receivers.map(|DirectedShare { account, units_minor, .. }| {
            v1::DirectedShare { account, units_minor: units_minor.unwrap_or_default() }
        });
        let ttl = self.ttl_ms.map(|ms| std::time::Duration::from_millis(ms).try_into());
        v1::CreateEnvelopeRequest {
            idempotency_key: key,
            sender_account: self.sender_account,
            amount: self.amount.map(v1::Money::from),
            share_count: self.share_count,
            split: split.into(),
            receivers: receivers.collect(),
            from_card: self.from_card,
            is_within_limits: self.is_within_limits,
            // Every number of milliseconds fits; the shared conversion has the bounds.
            ttl: ttl.and_then(Result::ok),
        }
    }
}

shown! {
    /// How an envelope is divided.
    EnvelopeSplit {
        /// Equal shares. The last share includes the remainder.
        Even,
        /// Random shares.
        Lucky,
        /// A fixed amount for each named receiver.
        Directed,
    }
    /// The state of an envelope.
    EnvelopeState {
        /// Awaiting payment.
        Unpaid,
        /// Shares can be claimed.
        Open,
        /// Every share was claimed.
        Empty,
        /// Expired. The remainder was refunded.
        Expired,
    }
}

/// A share that was claimed.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct EnvelopeShare {
    /// The receiver: `accounts/acc_…`.
    account: String,
    /// The amount.
    amount: Balance,
    /// Whether this is the largest share so far. The earliest claim wins a tie.
    is_luckiest: bool,
}

/// A red envelope.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Envelope {
    /// The envelope: `envelopes/env_…`.
    name: String,
    /// The sender.
    sender_account: String,
    /// The original total.
    amount: Balance,
    /// The total number of shares.
    share_count: u32,
    /// How it is divided.
    split: EnvelopeSplit,
    /// The current state.
    state: EnvelopeState,
    /// The unclaimed amount.
    remaining: Balance,
    /// The claimed shares, in claim order.
    shares: Vec<EnvelopeShare>,
    /// The first instant at which it is expired, in log time.
    #[schema(format = DateTime)]
    expire_time: String,
    /// The log position that this response reflects.
    position: Position,
}

impl From<v1::Envelope> for Envelope {
    fn from(envelope: v1::Envelope) -> Self {
        let shares = envelope.shares.into_iter().map(|share| EnvelopeShare {
            account: share.account,
            amount: share.amount.into(),
            is_luckiest: share.is_luckiest,
        });
        Self {
            name: envelope.name,
            sender_account: envelope.sender_account,
            amount: envelope.amount.into(),
            share_count: envelope.share_count,
            split: envelope.split.into(),
            state: envelope.state.into(),
            remaining: envelope.remaining.into(),
            shares: shares.collect(),
            expire_time: time(envelope.expire_time),
            position: envelope.position.into(),
        }
    }
}

/// Send a red envelope
///
/// Creates an envelope and funds it from the sender's account. Each receiver can claim one share within `ttl_ms`, by
/// default 24 hours. The remainder is then refunded to the sender.
#[utoipa::path(
    post, path = "/v1/envelopes", tag = "Envelopes", operation_id = "create_envelope",
    request_body = CreateEnvelope,
    responses((
        status = 201, description = "Created and paid", body = Posted,
        headers(("Location" = String, description = "The path of the new envelope")),
    )),
)]
pub(super) async fn create(
    call: Call,
    key: IdempotencyKey,
    mut body: Body<CreateEnvelope>,
) -> Answer {
    call.moves()?;
    call.charge()?;
    call.resolve_amounts(&mut body.0, "").await?;
    let asked = body.0.message(key.0);
    call.respond(call.doors.create_envelope(&call.grant, &asked, call.caller()).await?).await
}

/// Claim a share
///
/// A claim is final, and the receiver is credited shortly after. A receiver who already has a share gets the same
/// result and no more money.
#[utoipa::path(
    post, path = "/v1/envelopes/{id}:claim", tag = "Envelopes",
    params(("id" = String, Path, pattern = "^env_[0-9a-fA-F]{32}$", description = "The envelope, `env_…`")),
    request_body = ClaimEnvelope,
    responses((status = 200, description = "Claimed. `share_minor` has the amount", body = Posted)),
)]
pub(super) async fn claim(
    call: Call,
    key: IdempotencyKey,
    id: Id,
    body: Body<ClaimEnvelope>,
) -> Answer {
    call.carry_out(key, id.0, body.0).await
}

/// Read an envelope
#[utoipa::path(
    get, path = "/v1/envelopes/{id}", tag = "Envelopes", operation_id = "show_envelope",
    params(
        ("id" = String, Path, pattern = "^env_[0-9a-fA-F]{32}$", description = "The envelope, `env_…`"),
        ("stale_ok" = Option<bool>, Query, description = "Allow a stale read. By default the response reflects every write acknowledged before the request"),
    ),
    responses((status = 200, description = "The envelope", body = Envelope)),
)]
pub(super) async fn show(call: Call, id: Id, request: HttpRequest) -> Answer {
    let mut parameters = Parameters::read(&request, &["stale_ok"])?;
    let asked = v1::GetEnvelopeRequest { name: id.0, stale_ok: parameters.flag("stale_ok")? };
    call.charge()?;
    let envelope = call.doors.reads.envelope(call.grant.behalf(), &asked, call.deadline).await?;
    Ok(HttpResponse::Ok().json(Envelope::from(envelope)))
}
