//! Red envelopes: made, claimed, read.

use actix_web::{HttpRequest, HttpResponse};
use products::envelope::SHARES_MAX;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wire::proto::v1;

use super::extract::{Body, Call, Document, Id, Parameters};
use super::json::{Bounded, minor, object, quiet};
use super::key::IdempotencyKey;
use super::outcome::{Answer, done};
use super::requests::{ClaimEnvelope, Money};
use super::views::{Balance, Position, Posted, shown, time};

/// How an envelope is divided.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Split {
    /// Into equal shares; the last one has what cannot be divided.
    Even,
    /// By chance.
    Lucky,
    /// Among the receivers that are named.
    Directed,
}

/// What is meant for somebody.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "a share")]
pub(super) struct DirectedShare {
    /// For whom.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    account: String,
    /// 1 to 20,000 whole minor units of the envelope's currency.
    #[serde(default, deserialize_with = "minor")]
    #[schema(required = true, minimum = 1, maximum = 20_000)]
    units_minor: i64,
}

/// Makes an envelope and pays it from the sender's account.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CreateEnvelope {
    /// Who pays; what nobody claims goes back there.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    sender_account: String,
    /// How much is in it: 1 to 20,000 minor units for each share.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// How many shares. With named receivers it may be absent.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 100)]
    share_count: u32,
    /// How it is divided.
    #[schema(required = true, nullable = false)]
    split: Option<Split>,
    /// Who may claim, and how much each: of a directed envelope only.
    #[serde(default)]
    #[schema(value_type = Vec<DirectedShare>, max_items = 100)]
    receivers: Bounded<DirectedShare, SHARES_MAX>,
    /// The sender's card that pays; his account, when absent. Until its bank has paid there is nothing to claim.
    #[serde(default, deserialize_with = "quiet")]
    #[schema(pattern = "^((accounts/)?acc_[0-9A-Za-z_.-]{1,64}/cards/)?card_[0-9a-fA-F]{16}$")]
    from_card: String,
    /// Whether it counts against the sender's limits, as a customer's payment does.
    #[serde(default)]
    is_within_limits: bool,
    /// How long it can be claimed once it is paid, in log time: 1 ms to 24 hours, in milliseconds. 24 hours, when absent.
    #[serde(default)]
    #[schema(nullable = false, minimum = 1, maximum = 86_400_000)]
    ttl_ms: Option<u64>,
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
        let receivers = receivers.map(|DirectedShare { account, units_minor }| v1::DirectedShare {
            account,
            units_minor,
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
        /// Into equal shares; the last one has what cannot be divided.
        Even,
        /// By chance.
        Lucky,
        /// Among the receivers that are named.
        Directed,
    }
    /// Where an envelope is in its life.
    EnvelopeState {
        /// Made, and not paid yet.
        Unpaid,
        /// Shares can be claimed.
        Open,
        /// Every share was claimed.
        Empty,
        /// Its time is over; what was left went back.
        Expired,
    }
}

/// A share that was claimed.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct EnvelopeShare {
    /// By whom: `accounts/acc_…`.
    account: String,
    /// How much.
    amount: Balance,
    /// Whether it is the greatest so far; of equal ones, the first.
    is_luckiest: bool,
}

/// A red envelope.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Envelope {
    /// `envelopes/env_…`.
    name: String,
    /// Who pays.
    sender_account: String,
    /// How much was in it.
    amount: Balance,
    /// How many shares it was made with.
    share_count: u32,
    /// How it is divided.
    split: EnvelopeSplit,
    /// Where it is in its life.
    state: EnvelopeState,
    /// What nobody has claimed.
    remaining: Balance,
    /// The shares that were claimed, in that order.
    shares: Vec<EnvelopeShare>,
    /// When it expires, in log time: at this very millisecond it has.
    #[schema(format = DateTime)]
    expire_time: String,
    /// Up to where this answer is true.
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
/// Makes it, and pays it from the sender's account. Each receiver may claim one share of it within 24 hours, or `ttl_ms`; then what is
/// left goes back to the sender.
#[utoipa::path(
    post, path = "/v1/envelopes", tag = "Envelopes",
    request_body = CreateEnvelope,
    responses((
        status = 201, description = "Made and paid, final", body = Posted,
        headers(("Location" = String, description = "Where the envelope can be read")),
    )),
)]
pub(super) async fn create(call: Call, key: IdempotencyKey, body: Body<CreateEnvelope>) -> Answer {
    call.moves()?;
    call.charge()?;
    let asked = body.0.message(key.0);
    Ok(done(call.doors.create_envelope(&call.grant, &asked, call.caller()).await?))
}

/// Claim a share
///
/// For one receiver. Whoever has a share already is answered with the same, and gets nothing more. The share is final now, and
/// reaches the receiver's account a moment later.
#[utoipa::path(
    post, path = "/v1/envelopes/{id}:claim", tag = "Envelopes",
    params(("id" = String, Path, pattern = "^env_[0-9a-fA-F]{32}$", description = "The envelope, `env_…`")),
    request_body = ClaimEnvelope,
    responses((status = 200, description = "Claimed, final: `share_minor` says how much", body = Posted)),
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
    get, path = "/v1/envelopes/{id}", tag = "Envelopes",
    params(
        ("id" = String, Path, pattern = "^env_[0-9a-fA-F]{32}$", description = "The envelope, `env_…`"),
        ("stale_ok" = Option<bool>, Query, description = "Whether an answer that lags behind will do. Otherwise it shows everything acknowledged before the question"),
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
