//! Batches: many independent requests in one call, with one outcome each, in order.
//!
//! An item has in its body what a single call has in its header, path and body: `idempotency_key`,
//! `name` for the path's id, and the single call's body under the method's name.

use std::collections::BTreeMap;
use std::future::{Ready, ready};
use std::sync::Arc;

use actix_web::dev::Payload;
use actix_web::web::{self, Data};
use actix_web::{FromRequest, HttpRequest, HttpResponse};
use futures::future::join;
use futures::{StreamExt, stream};
use gateway::{
    Api, Caller, Calls, Halt, OwnCall, TenantPermit, TenantPool, Transactions,
    check_batch_with_reads,
};
use serde::{Deserialize, Serialize};
use transcode::strict::{self, Bounded, object};
use utoipa::ToSchema;
use wire::Failure;
use wire::convert::{Refusal, ViolationBudget, invalid};
use wire::limits::{BATCH_READS_MAX, BATCH_REQUESTS_MAX, MESSAGE_BYTES_MAX};
use wire::proto::v1;
use wire::proto::v1::request::Command;
use wire::status::{DecodedStatus, GatewayLimit, exceeded};

use super::amounts::AmountError;
use super::batch_items::{
    CollectCharge, CreateCharge, CreateEnvelope, CreateRepayment, CreateTransaction, Pay,
    PayCharge, PostTransaction, RefundCharge, ReverseTransaction, SettleCharge, TopUp,
    VoidTransaction,
};
use super::batch_reads::{Read, ReadResult};
use super::extract::{BODY_BYTES_MAX, Call, grant_of, json_body};
use super::outcome::{Answer, Outcome};
use super::place::{Place, pointer};
use super::problem::Problem;
use super::requests::{
    AcceptOffer, ClaimEnvelope, CloseAccount, FreezeAccount, Member, MultiTransfer, OpenAccount,
    PlaceHold, PostHold, ReturnOffer, ReverseTransfer, Transfer, UnfreezeAccount, VoidHold,
};
use super::signed::SignedItem;

/// The most batches and payrolls in progress at once. One tenant may use half, which is as many
/// full batches as the request budget holds.
const BATCHES_MAX: usize = 32;

/// How many holds one batch reads at once to check currencies, so that it cannot fill a shard's queue of reads.
const READS_MAX: usize = 32;

/// A batch of independent requests.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct Batch {
    /// 1 to 8,192 requests, at most 4 MiB in total. Beside `reads`, 0 to 256.
    #[serde(default)]
    #[schema(required = true, value_type = Vec<Item>, max_items = 8192)]
    requests: Bounded<Item, BATCH_REQUESTS_MAX>,
    /// Up to 256 reads. They run after the requests have been answered.
    #[serde(default)]
    #[schema(value_type = Vec<Read>, max_items = 256)]
    reads: Bounded<Read, BATCH_READS_MAX>,
}

/// One request in a batch: an idempotency key, exactly one operation, and `name` if that operation's own route has an
/// id in its path.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
#[schema(as = Request)]
pub(super) struct Item {
    /// Idempotency key. Required, except beside `signed`.
    #[serde(default)]
    #[schema(min_length = 1, max_length = 255)]
    idempotency_key: String,
    /// The account, hold, transfer, transaction, envelope, offer or charge: `accounts/acc_…`, `holds/hold_…`,
    /// `transfers/tr_…`, `transactions/tr_…`, `envelopes/env_…`, `offers/off_…`, `charges/chg_…`, or the bare id. A card is
    /// `accounts/acc_…/cards/card_…`.
    #[serde(default)]
    name: String,
    /// The body of `POST /v1/accounts`.
    #[serde(default, deserialize_with = "object")]
    open_account: Option<OpenAccount>,
    /// The body of `POST /v1/accounts/{id}:freeze`.
    #[serde(default, deserialize_with = "object")]
    freeze_account: Option<FreezeAccount>,
    /// The body of `POST /v1/accounts/{id}:unfreeze`.
    #[serde(default, deserialize_with = "object")]
    unfreeze_account: Option<UnfreezeAccount>,
    /// The body of `POST /v1/accounts/{id}:close`.
    #[serde(default, deserialize_with = "object")]
    close_account: Option<CloseAccount>,
    /// The body of `POST /v1/transfers`.
    #[serde(default, deserialize_with = "object")]
    transfer: Option<Transfer>,
    /// The body of `POST /v1/multi-transfers`.
    #[serde(default, deserialize_with = "object")]
    multi_transfer: Option<MultiTransfer>,
    /// The body of `POST /v1/transfers/{id}:reverse`.
    #[serde(default, deserialize_with = "object")]
    reverse_transfer: Option<ReverseTransfer>,
    /// The body of `POST /v1/holds`.
    #[serde(default, deserialize_with = "object")]
    place_hold: Option<PlaceHold>,
    /// The body of `POST /v1/holds/{id}:post`.
    #[serde(default, deserialize_with = "object")]
    post_hold: Option<PostHold>,
    /// The body of `POST /v1/holds/{id}:void`.
    #[serde(default, deserialize_with = "object")]
    void_hold: Option<VoidHold>,
    /// The body of `POST /v1/envelopes/{id}:claim`.
    #[serde(default, deserialize_with = "object")]
    claim_envelope: Option<ClaimEnvelope>,
    /// The body of `POST /v1/offers/{id}:accept`.
    #[serde(default, deserialize_with = "object")]
    accept_offer: Option<AcceptOffer>,
    /// The body of `POST /v1/offers/{id}:return`.
    #[serde(default, deserialize_with = "object")]
    return_offer: Option<ReturnOffer>,
    /// The body of `POST /v1/transactions`.
    #[serde(default)]
    create_transaction: Option<CreateTransaction>,
    /// The body of `POST /v1/transactions/{id}:post`.
    #[serde(default)]
    post_transaction: Option<PostTransaction>,
    /// The body of `POST /v1/transactions/{id}:void`.
    #[serde(default)]
    void_transaction: Option<VoidTransaction>,
    /// The body of `POST /v1/transactions/{id}:reverse`. The name may also be a transfer's.
    #[serde(default)]
    reverse_transaction: Option<ReverseTransaction>,
    /// The body of `POST /v1/envelopes`.
    #[serde(default)]
    create_envelope: Option<CreateEnvelope>,
    /// The body of `POST /v1/repayments`.
    #[serde(default)]
    create_repayment: Option<CreateRepayment>,
    /// The body of `POST /v1/accounts/{id}/cards/{id}:top-up`. The name is the card's.
    #[serde(default)]
    create_top_up: Option<TopUp>,
    /// The body of `POST /v1/charges`.
    #[serde(default)]
    create_charge: Option<CreateCharge>,
    /// The body of `POST /v1/charges/{id}:pay`.
    #[serde(default)]
    pay_charge: Option<PayCharge>,
    /// The body of `POST /v1/charges:collect`.
    #[serde(default)]
    collect_charge: Option<CollectCharge>,
    /// The body of `POST /v1/charges/{id}:refund`.
    #[serde(default)]
    refund_charge: Option<RefundCharge>,
    /// The body of `POST /v1/charges/{id}:settle`.
    #[serde(default)]
    settle_charge: Option<SettleCharge>,
    /// The body of `POST /v1/accounts/{id}:pay`.
    #[serde(default)]
    pay: Option<Pay>,
    /// A signed call, in place of all other fields.
    #[serde(default, deserialize_with = "object")]
    signed: Option<SignedItem>,
}

impl Item {
    const fn is_call(&self) -> bool {
        self.signed.is_some()
            || self.create_envelope.is_some()
            || self.create_repayment.is_some()
            || self.create_top_up.is_some()
            || self.create_charge.is_some()
            || self.pay_charge.is_some()
            || self.collect_charge.is_some()
            || self.refund_charge.is_some()
            || self.settle_charge.is_some()
            || self.pay.is_some()
    }

    /// The method name and the call of an item that [is one](Self::is_call).
    fn into_call(mut self) -> (&'static str, OwnCall) {
        let (signed, has_key) = (self.signed.take(), !self.idempotency_key.is_empty());
        let amount = self.refund_charge.as_mut().and_then(RefundCharge::take_amount);
        let refund = amount.map(|amount| (self.name.clone(), Box::new(amount)));
        let (method, message) = self.message();
        let method = if signed.is_some() { "signed" } else { method };
        let call = match (signed, message) {
            (Some(signed), Ok(v1::Request { command: None })) if !has_key => signed.into_call(),
            (None, Ok(v1::Request { command: Some(command) })) => match refund {
                Some((charge, amount)) => OwnCall::Refund { command, charge, amount },
                None => OwnCall::Item(command),
            },
            (_, Err(refusal)) => OwnCall::Refused(refusal),
            _ => OwnCall::Refused(Refusal::field(
                "command",
                "must have exactly one operation, and no idempotency_key beside `signed`",
            )),
        };
        (method, call)
    }

    const fn has_amounts(&self) -> bool {
        self.multi_transfer.is_some() || self.post_hold.is_some()
    }

    async fn resolve_amounts(&mut self, call: &Call) -> Result<(), Halt> {
        let resolved = match (&mut self.multi_transfer, &mut self.post_hold) {
            (Some(body), None) => call.resolve_amounts(body, "").await,
            (None, Some(body)) => call.resolve_amounts(body, &self.name).await,
            // An item with two operations is refused later.
            (Some(_), Some(_)) | (None, None) => Ok(()),
        };
        resolved.map_err(|error| match error {
            AmountError::Invalid(refusal) => Halt::Refused(refusal),
            AmountError::Unread(status) => match DecodedStatus::read(&status).failure() {
                Some(failure) => Halt::Failed(failure),
                None => {
                    let why = invalid::text(
                        &self.name,
                        "is not a known hold",
                        "one placed before this batch",
                    );
                    Halt::Refused(Refusal::field("name", why))
                }
            },
        })
    }

    /// The item's method name and message. Both are empty unless it has exactly one operation.
    fn message(self) -> (&'static str, Result<v1::Request, Refusal>) {
        let Self { idempotency_key: key, name, .. } = self;
        let is_named = !name.is_empty();
        let mut found: Vec<(&'static str, Command)> = Vec::new();
        macro_rules! find {
            ($($method:ident)*) => {$(
                if let Some(body) = self.$method {
                    found.push((stringify!($method), body.command(key.clone(), name.clone())));
                }
            )*};
        }
        find! { open_account transfer multi_transfer place_hold create_transaction create_envelope }
        find! { create_repayment create_charge collect_charge }
        if is_named && let Some((method, _)) = found.first() {
            return (method, Err(Refusal::field("name", "is not used by this operation; omit it")));
        }
        find! { freeze_account unfreeze_account close_account reverse_transfer post_hold void_hold }
        find! { claim_envelope accept_offer return_offer }
        find! { post_transaction void_transaction reverse_transaction }
        find! { create_top_up pay_charge refund_charge settle_charge pay }
        match (found.pop(), found.is_empty()) {
            (Some((method, command)), true) => (method, Ok(v1::Request { command: Some(command) })),
            (_, _) => ("", Ok(v1::Request { command: None })),
        }
    }
}

/// Resolves the amounts of the first `admitted` items, and returns the failures by index.
async fn resolve_amounts(
    call: &Call,
    items: &mut [Item],
    admitted: usize,
) -> BTreeMap<usize, Halt> {
    let items = items.iter_mut().take(admitted).enumerate().filter(|(_, item)| item.has_amounts());
    let checks = items.map(|(index, item)| async move {
        item.resolve_amounts(call).await.err().map(|halt| (index, halt))
    });
    stream::iter(checks).buffer_unordered(READS_MAX).filter_map(ready).collect().await
}

/// The JSON pointer of an item's field.
fn place(at: usize, method: &str, field: &str) -> Place {
    Place::Body(match field {
        "idempotency_key" | "name" => format!("/requests/{at}/{field}"),
        "card" if method == "create_top_up" => format!("/requests/{at}/name"),
        "payer_account" if method == "pay" => format!("/requests/{at}/name"),
        // Not exactly one method.
        "command" => format!("/requests/{at}"),
        other => format!("/requests/{at}/{method}{}", pointer(other)),
    })
}

/// The outcomes of a batch.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Outcomes {
    /// One outcome per request, in request order.
    pub(super) outcomes: Vec<Outcome>,
    /// One result per read, in the same order. Absent if there were no reads.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) results: Vec<ReadResult>,
}

/// Limits the number of concurrent batches.
#[derive(Debug)]
pub(crate) struct Batches(TenantPool);

impl Default for Batches {
    fn default() -> Self {
        Self(TenantPool::new(BATCHES_MAX, BATCHES_MAX / 2))
    }
}

/// A permit for one batch. It is taken before the body is read, because a parsed 4 MiB body takes
/// several times that.
#[derive(Debug)]
pub(super) struct Room(pub(super) TenantPermit);

impl FromRequest for Room {
    type Error = Problem;
    type Future = Ready<Result<Self, Problem>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        ready(take_room(request))
    }
}

fn take_room(request: &HttpRequest) -> Result<Room, Problem> {
    let api = request.app_data::<Data<Arc<Api>>>().expect("the app is made with it");
    let batches = request.app_data::<Data<Batches>>().expect("the app is made with it");
    let grant = grant_of(request, api)?;
    grant.check_moves()?;
    let permit = batches.get_ref().0.try_acquire(grant.tenant);
    Ok(Room(permit.ok_or_else(|| exceeded(GatewayLimit::Batches, None))?))
}

/// A key that cannot write may send only reads. It gets a small body and no permit, so that it cannot
/// use up its tenant's permits.
async fn read_body(call: &Call, body: Payload) -> Result<(Batch, Option<Room>), Problem> {
    let Err(denied) = call.moves() else {
        let room = take_room(&call.request)?;
        let body = json_body(&call.request, body, MESSAGE_BYTES_MAX, call.deadline).await?;
        // A small batch takes no more memory than a single call. It keeps no permit, because it may wait long for a stalled group.
        return Ok((strict::read(&body)?, (body.len() > BODY_BYTES_MAX).then_some(room)));
    };
    let Ok(body) = json_body(&call.request, body, BODY_BYTES_MAX, call.deadline).await else {
        return Err(denied);
    };
    let batch: Batch = strict::read(&body)?;
    if batch.requests.count == 0 && batch.reads.count > 0 { Ok((batch, None)) } else { Err(denied) }
}

/// Submit a batch
///
/// The requests are independent; the batch is not atomic. They usually run in order, but this is not guaranteed: wait
/// for an outcome before sending a request that depends on it. The status is 200 even if requests are rejected, so
/// check each outcome. If the JSON does not match the schema, the whole batch is refused and nothing is applied.
///
/// A batch can also read envelopes and accounts. A read-only key may send a batch that only reads.
#[utoipa::path(
    post, path = "/v1/batches", tag = "Batches",
    request_body = Batch,
    responses((status = 200, description = "One outcome for each request, in order", body = Outcomes)),
)]
pub(super) async fn submit(call: Call, body: web::Payload) -> Answer {
    let (Batch { requests, reads }, mut room) = read_body(&call, body.into_inner()).await?;
    let Bounded { mut kept, count } = requests;
    check_batch_with_reads(count, reads.count)?;
    let mut own_methods = Vec::new();
    let calls = Calls::take(&mut kept, |item| {
        let (method, call) = item.is_call().then(|| std::mem::take(item).into_call())?;
        own_methods.push(method);
        Some(call)
    });
    let mut methods = Vec::with_capacity(count);
    let admitted = call.grant.charge(kept.len());
    let mut unresolved = resolve_amounts(&call, &mut kept, admitted).await;
    let (mut transactions, mut violations) = (Vec::new(), ViolationBudget::default());
    let intents = kept.into_iter().enumerate().map(|(place, item)| {
        let (method, message) = item.message();
        methods.push(method);
        if place >= admitted {
            return Err(Halt::Failed(Failure::RateLimited));
        }
        if let Some(halt) = unresolved.remove(&place).filter(|_| !method.is_empty()) {
            return Err(halt);
        }
        let message = message?;
        if message.transaction().is_some() {
            // The writer resolves it, and replaces this refusal.
            transactions.extend(message.command.map(|transaction| (place, transaction)));
            return Err(Halt::Refused(Refusal::InvalidField(Vec::new())));
        }
        call.grant.read(&message).map_err(|refusal| Halt::Refused(violations.bound(refusal)))
    });
    let intents = intents.collect();
    let transactions = Some(Transactions { grant: &call.grant, placed: transactions });
    let caller = Caller { is_bulk: count > 1, ..call.caller::<v1::SubmitBatchRequest>() };
    // Queued requests may wait long for a stalled group, and need no permit. Calls of their own stay in memory as they were read.
    let permit = room.take_if(|_| calls.is_empty()).map(|room| room.0);
    let batch = call.api.writer.write_batch_with(permit, intents, transactions, caller.clone());
    let (outcomes, calls) = join(batch, call.api.carry_out(calls, &call.grant, &caller)).await;
    let calls =
        calls.into_iter().zip(own_methods).map(|((at, outcome), method)| (at, (outcome, method)));
    let outcomes = Calls::merge(outcomes?.into_iter().zip(methods).collect(), calls.collect());
    let shown = outcomes
        .into_iter()
        .enumerate()
        .map(|(at, (outcome, method))| Outcome::shown(outcome, |field| place(at, method, field)));
    let messages: Vec<_> = reads.kept.iter().map(Read::message).collect();
    let read = call.api.reads.many(&call.grant, &messages, call.deadline).await;
    let results = reads.kept.iter().zip(read.results).enumerate();
    let results = results.map(|(at, (read, result))| read.show(at, result)).collect();
    let answer = HttpResponse::Ok().json(Outcomes { outcomes: shown.collect(), results });
    drop(room);
    Ok(answer)
}
