//! Sends the same call through either API, and normalizes the responses to a common form.

use serde_json::{Map, Value, json};
use tonic::{Code, Status};
use wire::catalogue;
use wire::proto::v1;
use wire::proto::v1::charges_client::ChargesClient;
use wire::proto::v1::envelopes_client::EnvelopesClient;
use wire::proto::v1::offers_client::OffersClient;
use wire::proto::v1::payments_client::PaymentsClient;
use wire::proto::v1::repayments_client::RepaymentsClient;
use wire::proto::v1::request::Command;
use wire::status::{DecodedStatus, REPLAYED};

use crate::support::http::{Answer, Http};

type Client = PaymentsClient<tonic::transport::Channel>;
type Envelopes = EnvelopesClient<tonic::transport::Channel>;
type Offers = OffersClient<tonic::transport::Channel>;
type Repayments = RepaymentsClient<tonic::transport::Channel>;
type Charges = ChargesClient<tonic::transport::Channel>;

#[derive(Clone, Debug)]
pub(crate) enum Ask {
    /// A single write.
    Do(Command),
    /// A batch.
    All(Vec<v1::Request>),
    Account(v1::GetAccountRequest),
    Hold(v1::GetHoldRequest),
    Postings(v1::ListPostingsRequest),
    Outcome(v1::LookupOutcomeRequest),
    Send(v1::CreateEnvelopeRequest),
    Envelope(v1::GetEnvelopeRequest),
    Offer(v1::CreateOfferRequest),
    Offered(v1::GetOfferRequest),
    Repay(v1::CreateRepaymentRequest),
    Repaid(v1::GetRepaymentRequest),
    Charge(v1::CreateChargeRequest),
    Pay(v1::PayChargeRequest),
    Close(v1::CloseChargeRequest),
    Refund(v1::RefundChargeRequest),
    Share(v1::ShareChargeRequest),
    ReturnShare(v1::ReturnShareRequest),
    Settle(v1::SettleChargeRequest),
    Charged(v1::GetChargeRequest),
}

pub(crate) struct Clients {
    pub(crate) client: Client,
    pub(crate) envelopes: Envelopes,
    pub(crate) offers: Offers,
    pub(crate) repayments: Repayments,
    pub(crate) charges: Charges,
}

pub(crate) enum Api {
    Grpc(Box<Clients>),
    Http(Http),
}

impl Api {
    pub(crate) async fn ask(&mut self, ask: Ask) -> Value {
        match self {
            Self::Grpc(clients) => match by_grpc(clients, ask).await {
                Ok(shown) => shown,
                Err(status) => refused(&status),
            },
            Self::Http(http) => by_http(http, ask).await,
        }
    }
}

async fn by_grpc(clients: &mut Clients, ask: Ask) -> Result<Value, Status> {
    let Clients { client, envelopes, offers, repayments, charges } = clients;
    let posted = match ask {
        Ask::Do(Command::OpenAccount(m)) => client.open_account(m).await?,
        Ask::Do(Command::FreezeAccount(m)) => client.freeze_account(m).await?,
        Ask::Do(Command::UnfreezeAccount(m)) => client.unfreeze_account(m).await?,
        Ask::Do(Command::CloseAccount(m)) => client.close_account(m).await?,
        Ask::Do(Command::Transfer(m)) => client.transfer(m).await?,
        Ask::Do(Command::MultiTransfer(m)) => client.multi_transfer(m).await?,
        Ask::Do(Command::ReverseTransfer(m)) => client.reverse_transfer(m).await?,
        Ask::Do(Command::PlaceHold(m)) => client.place_hold(m).await?,
        Ask::Do(Command::PostHold(m)) => client.post_hold(m).await?,
        Ask::Do(Command::VoidHold(m)) => client.void_hold(m).await?,
        Ask::Do(Command::ClaimEnvelope(m)) => envelopes.claim_envelope(m).await?,
        Ask::Do(Command::AcceptOffer(m)) => offers.accept_offer(m).await?,
        Ask::Do(Command::ReturnOffer(m)) => offers.return_offer(m).await?,
        Ask::Do(_) => unreachable!("these tests send no transactions"),
        Ask::Send(m) => envelopes.create_envelope(m).await?,
        Ask::Offer(m) => offers.create_offer(m).await?,
        Ask::Offered(m) => return offers.get_offer(m).await.map(|found| offer(found.get_ref())),
        Ask::Repay(m) => repayments.create_repayment(m).await?,
        Ask::Charge(m) => charges.create_charge(m).await?,
        Ask::Pay(m) => charges.pay_charge(m).await?,
        Ask::Close(m) => charges.close_charge(m).await?,
        Ask::Refund(m) => charges.refund_charge(m).await?,
        Ask::Share(m) => charges.share_charge(m).await?,
        Ask::ReturnShare(m) => charges.return_share(m).await?,
        Ask::Settle(m) => charges.settle_charge(m).await?,
        Ask::Charged(m) => {
            return charges.get_charge(m).await.map(|found| charge(found.get_ref()));
        }
        Ask::Repaid(m) => {
            return repayments.get_repayment(m).await.map(|found| repayment(found.get_ref()));
        }
        Ask::Envelope(m) => {
            return envelopes.get_envelope(m).await.map(|found| envelope(found.get_ref()));
        }
        Ask::All(requests) => {
            let batch = v1::SubmitBatchRequest { requests, reads: Vec::new() };
            let answer = client.submit_batch(batch).await?.into_inner();
            return Ok(Value::Array(answer.outcomes.iter().map(outcome).collect()));
        }
        Ask::Account(m) => {
            return client.get_account(m).await.map(|a| account(a.get_ref()));
        }
        Ask::Hold(m) => return client.get_hold(m).await.map(|h| hold(h.get_ref())),
        Ask::Postings(m) => {
            return client.list_postings(m).await.map(|page| postings(page.get_ref()));
        }
        Ask::Outcome(m) => {
            return client.lookup_outcome(m).await.map(|o| outcome(o.get_ref()));
        }
    };
    Ok(json!({ "posted": done(posted.get_ref()) }))
}

/// Normalizes an error status, after checking its gRPC code.
fn refused(status: &Status) -> Value {
    let DecodedStatus::Coded { entry, metadata, violations, .. } = DecodedStatus::read(status)
    else {
        panic!("{status:?}");
    };
    let code = match entry.grpc {
        "INVALID_ARGUMENT" => Code::InvalidArgument,
        "NOT_FOUND" => Code::NotFound,
        "FAILED_PRECONDITION" => Code::FailedPrecondition,
        "UNAVAILABLE" => Code::Unavailable,
        "DEADLINE_EXCEEDED" => Code::DeadlineExceeded,
        other => panic!("{other}"),
    };
    assert_eq!(status.code(), code);
    let replayed = metadata.iter().any(|(name, _)| name == REPLAYED);
    let numbers = metadata.into_iter().filter(|(name, _)| name != REPLAYED);
    let numbers: Map<_, _> = numbers.map(|(name, value)| (name, value.into())).collect();
    let wrong = if violations.is_empty() { "nothing" } else { "something" };
    json!({ "refused": entry.code, "replayed": replayed, "metadata": numbers, "wrong": wrong })
}

fn done(posted: &v1::Posted) -> Value {
    assert!(posted.post_time.is_some());
    let mut shown = json!({ "transfer": posted.transfer, "replayed": posted.replayed });
    if !posted.resource.is_empty() {
        shown["resource"] = posted.resource.clone().into();
    }
    if posted.share_minor > 0 {
        shown["share_minor"] = posted.share_minor.into();
    }
    shown
}

fn outcome(outcome: &v1::Outcome) -> Value {
    match outcome.result.as_ref().unwrap() {
        v1::outcome::Result::Posted(posted) => json!({ "posted": done(posted) }),
        v1::outcome::Result::Rejected(no) => json!({ "rejected": {
            "code": no.code, "message": no.message, "metadata": no.metadata, "replayed": no.replayed,
        }}),
        v1::outcome::Result::KeyInUse(no) => json!({ "key_in_use": {
            "code": no.code, "message": no.message, "metadata": no.metadata, "replayed": no.replayed,
        }}),
        v1::outcome::Result::PartlyPaid(no) => json!({ "partly_paid": {
            "code": no.code, "message": no.message, "metadata": no.metadata, "replayed": no.replayed,
        }}),
        v1::outcome::Result::Failed(no) => json!({ "failed": {
            "code": no.code, "outcome_unknown": no.outcome_unknown, "retryable": no.retryable,
            "errors": no.field_violations.len(),
        }}),
    }
}

fn money(money: &Option<v1::Money>) -> Value {
    let money = money.as_ref().unwrap();
    json!({ "amount": money.units_minor, "currency": money.currency_code })
}

/// `HOLD_STATE_ACTIVE` → `active`.
fn small(name: &str, prefix: &str) -> Value {
    name.strip_prefix(prefix).unwrap().to_ascii_lowercase().into()
}

fn position(position: &Option<v1::Position>) -> Value {
    json!({ "index": position.as_ref().unwrap().index })
}

fn account(account: &v1::Account) -> Value {
    let freezes = account.freezes.iter().map(|freeze| {
        json!({
            "authority": small(freeze.authority().as_str_name(), "AUTHORITY_"),
            "scope": small(freeze.scope().as_str_name(), "FREEZE_SCOPE_"),
        })
    });
    json!({
        "name": account.name,
        "kind": small(account.kind().as_str_name(), "ACCOUNT_KIND_"),
        "state": small(account.state().as_str_name(), "ACCOUNT_STATE_"),
        "posted": money(&account.posted),
        "held": money(&account.held),
        "available": money(&account.available),
        "version": account.version,
        "freezes": freezes.collect::<Vec<_>>(),
        "active_holds": account.active_holds,
        "position": position(&account.position),
    })
}

fn hold(hold: &v1::Hold) -> Value {
    json!({
        "name": hold.name,
        "debit_account": hold.debit_account,
        "credit_account": hold.credit_account,
        "amount": money(&hold.amount),
        "posted": money(&hold.posted),
        "remaining": money(&hold.remaining),
        "state": small(hold.state().as_str_name(), "HOLD_STATE_"),
        "position": position(&hold.position),
    })
}

fn offer(offer: &v1::Offer) -> Value {
    json!({
        "name": offer.name,
        "sender_account": offer.sender_account,
        "receiver_account": offer.receiver_account,
        "amount": money(&offer.amount),
        "state": small(offer.state().as_str_name(), "OFFER_STATE_"),
        "position": position(&offer.position),
    })
}

fn repayment(repayment: &v1::Repayment) -> Value {
    assert!(repayment.pay_time.is_some() && !repayment.value_date.is_empty());
    let progress = repayment.progress.iter().map(|reached| {
        assert!(reached.reach_time.is_some());
        json!({ "stage": small(reached.stage().as_str_name(), "REPAYMENT_STAGE_") })
    });
    json!({
        "name": repayment.name,
        "kind": small(repayment.kind().as_str_name(), "REPAYMENT_KIND_"),
        "payer_account": repayment.payer_account,
        "card": repayment.card,
        "amount": money(&repayment.amount),
        "fee": money(&repayment.fee),
        "state": small(repayment.state().as_str_name(), "REPAYMENT_STATE_"),
        "inquiries": repayment.inquiries,
        "progress": progress.collect::<Vec<_>>(),
        "position": position(&repayment.position),
    })
}

fn charge(charge: &v1::Charge) -> Value {
    let mut shown = json!({
        "name": charge.name,
        "merchant_account": charge.merchant_account,
        "amount": money(&charge.amount),
        "state": small(charge.state().as_str_name(), "CHARGE_STATE_"),
        "refunded": money(&charge.refunded),
        "shared": money(&charge.shared),
        "fee": money(&charge.fee),
        "position": position(&charge.position),
    });
    if !charge.payer_account.is_empty() {
        shown["payer_account"] = charge.payer_account.clone().into();
    }
    shown
}

fn envelope(envelope: &v1::Envelope) -> Value {
    let shares = envelope.shares.iter().map(|share| {
        json!({
            "account": share.account,
            "amount": money(&share.amount),
            "is_luckiest": share.is_luckiest,
        })
    });
    json!({
        "name": envelope.name,
        "sender_account": envelope.sender_account,
        "amount": money(&envelope.amount),
        "share_count": envelope.share_count,
        "split": small(envelope.split().as_str_name(), "ENVELOPE_SPLIT_"),
        "state": small(envelope.state().as_str_name(), "ENVELOPE_STATE_"),
        "remaining": money(&envelope.remaining),
        "shares": shares.collect::<Vec<_>>(),
        "position": position(&envelope.position),
    })
}

fn postings(page: &v1::ListPostingsResponse) -> Value {
    let data = page.postings.iter().map(|posting| {
        let mut shown = json!({
            "transfer": posting.transfer,
            "leg": posting.leg,
            "side": small(posting.side().as_str_name(), "SIDE_"),
            "amount": money(&posting.amount),
            "balance": money(&posting.balance),
            "counter_account": posting.counter_account,
            "kind": small(posting.kind().as_str_name(), "JOURNAL_KIND_"),
        });
        if posting.repayment_kind() != v1::RepaymentKind::Unspecified {
            shown["repayment_kind"] =
                small(posting.repayment_kind().as_str_name(), "REPAYMENT_KIND_");
        }
        if !posting.reverses.is_empty() {
            shown["reverses"] = posting.reverses.clone().into();
        }
        shown
    });
    let next = Some(&page.next_page_token).filter(|token| !token.is_empty());
    json!({
        "data": data.collect::<Vec<_>>(),
        "next_cursor": next,
        "has_more": next.is_some(),
        "position": position(&page.position),
    })
}

async fn by_http(http: &mut Http, ask: Ask) -> Value {
    let headers = [("Content-Type", "application/json")];
    let answer = match ask.clone() {
        Ask::Envelope(m) => {
            get(http, &headers, format!("envelopes/{}?stale_ok={}", id(&m.name), m.stale_ok)).await
        }
        Ask::Do(command) => match send(http, single(&command)).await {
            Ok(posted) => return posted,
            Err(answer) => answer,
        },
        Ask::Offered(m) => {
            get(http, &headers, format!("offers/{}?stale_ok={}", id(&m.name), m.stale_ok)).await
        }
        Ask::Send(envelope) => match send(http, new_envelope(&envelope)).await {
            Ok(posted) => return posted,
            Err(answer) => answer,
        },
        Ask::Offer(offer) => match send(http, new_offer(&offer)).await {
            Ok(posted) => return posted,
            Err(answer) => answer,
        },
        Ask::Repay(repayment) => match send(http, new_repayment(&repayment)).await {
            Ok(posted) => return posted,
            Err(answer) => answer,
        },
        Ask::Charge(_)
        | Ask::Pay(_)
        | Ask::Close(_)
        | Ask::Refund(_)
        | Ask::Share(_)
        | Ask::ReturnShare(_)
        | Ask::Settle(_) => match send(http, for_charge(&ask)).await {
            Ok(posted) => return posted,
            Err(answer) => answer,
        },
        Ask::Charged(m) => {
            get(http, &headers, format!("charges/{}?stale_ok={}", id(&m.name), m.stale_ok)).await
        }
        Ask::Repaid(m) => {
            get(http, &headers, format!("repayments/{}?stale_ok={}", id(&m.name), m.stale_ok)).await
        }
        Ask::All(requests) => {
            let requests: Vec<_> = requests.iter().map(item).collect();
            let body = json!({ "requests": requests }).to_string();
            let answer = http.send("POST", "/v1/batches", &headers, Some(body.as_bytes())).await;
            if answer.status == 200 {
                return without_times(answer.json()["outcomes"].take());
            }
            answer
        }
        Ask::Account(m) => {
            get(http, &headers, format!("accounts/{}?stale_ok={}", id(&m.name), m.stale_ok)).await
        }
        Ask::Hold(m) => {
            get(http, &headers, format!("holds/{}?stale_ok={}", id(&m.name), m.stale_ok)).await
        }
        Ask::Postings(m) => {
            let kind = if m.kind() == v1::JournalKind::Unspecified {
                String::new()
            } else {
                let kind = small(m.kind().as_str_name(), "JOURNAL_KIND_");
                format!("&kind={}", kind.as_str().unwrap())
            };
            let v1::ListPostingsRequest { parent, page_size, page_token, stale_ok, .. } = m;
            let time = |name, time: Option<_>| {
                time.map(|time| format!("&{name}={time}")).unwrap_or_default()
            };
            let (since, until) = (time("since", m.since_time), time("until", m.until_time));
            let target = format!(
                "accounts/{}/postings?limit={page_size}&cursor={page_token}&stale_ok={stale_ok}{kind}{since}{until}",
                id(&parent)
            );
            get(http, &headers, target).await
        }
        Ask::Outcome(m) => {
            let operation = small(m.operation().as_str_name(), "OPERATION_");
            let key = m.idempotency_key.replace('%', "%25").replace(' ', "%20");
            let target = format!(
                "outcomes?subject={}&operation={}&idempotency_key={key}",
                m.subject,
                operation.as_str().unwrap()
            );
            get(http, &headers, target).await
        }
    };
    if answer.status == 200 { without_times(answer.json()) } else { problem(&answer) }
}

/// Sends one write. An error response is returned unchanged.
async fn send(http: &mut Http, Single { target, key, body }: Single) -> Result<Value, Answer> {
    let mut headers = vec![("Content-Type", "application/json")];
    let quoted = format!("\"{}\"", key.replace('\\', "\\\\").replace('"', "\\\""));
    if !key.is_empty() {
        headers.push(("Idempotency-Key", &quoted));
    }
    let answer = http.send("POST", &target, &headers, Some(body.to_string().as_bytes())).await;
    if answer.status >= 300 {
        return Err(answer);
    }
    let mut posted = answer.json();
    // Only HTTP returns the created object.
    posted.as_object_mut().unwrap().retain(|_, field| field.get("name").is_none());
    let made = posted.get("resource").and_then(Value::as_str);
    // For compatibility, a refund returns 200. Paying and settling name an existing charge.
    let is_ok = [":refund", ":pay", ":settle"].iter().any(|verb| target.ends_with(verb));
    assert_eq!(answer.status, if made.is_some() && !is_ok { 201 } else { 200 });
    let location = made.map(|made| format!("/v1/{made}"));
    assert_eq!(answer.header("location"), location.as_deref());
    let replayed = (posted["replayed"] == true).then_some("true");
    assert_eq!(answer.header("idempotent-replayed"), replayed);
    Ok(json!({ "posted": without_times(posted) }))
}

async fn get(http: &mut Http, headers: &[(&str, &str)], target: String) -> Answer {
    let answer = http.get(&format!("/v1/{target}"), headers).await;
    let next = answer.header("link").map(|link| {
        let (address, relation) = link.strip_prefix('<').unwrap().split_once('>').unwrap();
        assert_eq!(relation, "; rel=\"next\"");
        address.to_owned()
    });
    if let Some(next) = next {
        let cursor = answer.json()["next_cursor"].as_str().unwrap().to_owned();
        assert!(next.starts_with("/v1/accounts/") && next.contains(&cursor), "{next}");
    }
    answer
}

/// Normalizes a problem document, in the form of [`refused`].
fn problem(answer: &Answer) -> Value {
    let (code, problem) = (answer.code(), answer.json());
    assert_eq!(catalogue::find(&code).unwrap().http, answer.status);
    let replayed = answer.header("idempotent-replayed") == Some("true");
    let wrong = if answer.places().is_empty() { "nothing" } else { "something" };
    json!({ "refused": code, "replayed": replayed, "metadata": problem["metadata"], "wrong": wrong })
}

/// Removes the times after checking their format, because the two clusters' clocks differ. Also
/// removes messages about fields, which each API names differently.
fn without_times(shown: Value) -> Value {
    match shown {
        Value::Object(fields) => {
            let mut kept = Map::new();
            let is_failure = fields.contains_key("outcome_unknown");
            for (name, value) in fields {
                if name.ends_with("_time") {
                    let text = value.as_str().unwrap();
                    assert!(text.starts_with("20") && text.ends_with('Z'), "{name}: {text}");
                } else if name == "value_date" {
                    assert_eq!(value.as_str().unwrap().len(), "2026-12-31".len());
                } else if name == "wire_reference" {
                    // It holds the time of opening.
                    assert!(wire::convert::WireReference::parse(value.as_str().unwrap()).is_some());
                } else if is_failure && name == "errors" {
                    kept.insert(name, value.as_array().unwrap().len().into());
                } else if !(is_failure && name == "message") {
                    kept.insert(name, without_times(value));
                }
            }
            Value::Object(kept)
        }
        Value::Array(list) => Value::Array(list.into_iter().map(without_times).collect()),
        plain @ (Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_)) => plain,
    }
}

struct Single {
    target: String,
    key: String,
    body: Value,
}

fn id(name: &str) -> &str {
    name.rsplit_once('/').map_or(name, |(_, id)| id)
}

/// Builds an object without its empty fields.
fn object(fields: Vec<(&str, Value)>) -> Value {
    let said = fields.into_iter().filter(|(_, value)| !value.is_null() && *value != json!(""));
    Value::Object(said.map(|(name, value)| (name.to_owned(), value)).collect())
}

fn written(money: &Option<v1::Money>) -> Value {
    money.as_ref().map_or(
        Value::Null,
        |money| json!({ "amount": money.units_minor, "currency": money.currency_code }),
    )
}

/// An enum number's JSON name: null for 0, and an invalid name for an unknown number.
fn word(name: Option<&'static str>, prefix: &str) -> Value {
    match name.map(|name| small(name, prefix)) {
        Some(name) if name == "unspecified" => Value::Null,
        Some(name) => name,
        None => json!("nonsense"),
    }
}

fn scope(number: i32) -> Value {
    word(v1::FreezeScope::try_from(number).ok().map(|s| s.as_str_name()), "FREEZE_SCOPE_")
}

fn authority(number: i32) -> Value {
    word(v1::Authority::try_from(number).ok().map(|a| a.as_str_name()), "AUTHORITY_")
}

/// One request of a batch.
fn item(request: &v1::Request) -> Value {
    let Some(command) = &request.command else { return json!({ "idempotency_key": "none" }) };
    let (name, method) = match command {
        Command::OpenAccount(_) => ("", "open_account"),
        Command::Transfer(_) => ("", "transfer"),
        Command::MultiTransfer(_) => ("", "multi_transfer"),
        Command::PlaceHold(_) => ("", "place_hold"),
        Command::FreezeAccount(m) => (m.name.as_str(), "freeze_account"),
        Command::UnfreezeAccount(m) => (m.name.as_str(), "unfreeze_account"),
        Command::CloseAccount(m) => (m.name.as_str(), "close_account"),
        Command::ReverseTransfer(m) => (m.name.as_str(), "reverse_transfer"),
        Command::PostHold(m) => (m.name.as_str(), "post_hold"),
        Command::VoidHold(m) => (m.name.as_str(), "void_hold"),
        Command::ClaimEnvelope(m) => (m.name.as_str(), "claim_envelope"),
        Command::AcceptOffer(m) => (m.name.as_str(), "accept_offer"),
        Command::ReturnOffer(m) => (m.name.as_str(), "return_offer"),
        _ => unreachable!("these tests send no transactions"),
    };
    let Single { key, body, .. } = single(command);
    object(vec![("idempotency_key", key.into()), ("name", name.into()), (method, body)])
}

fn new_envelope(m: &v1::CreateEnvelopeRequest) -> Single {
    let split = v1::EnvelopeSplit::try_from(m.split).ok().map(|split| split.as_str_name());
    let receivers = m
        .receivers
        .iter()
        .map(|share| json!({ "account": share.account, "units_minor": share.units_minor }));
    let fields = vec![
        ("sender_account", m.sender_account.clone().into()),
        ("amount", written(&m.amount)),
        ("share_count", m.share_count.into()),
        ("split", word(split, "ENVELOPE_SPLIT_")),
        ("receivers", receivers.collect()),
        ("ttl_ms", m.ttl.as_ref().map(|ttl| ttl.seconds * 1_000).into()),
    ];
    let (target, key) = ("/v1/envelopes".to_owned(), m.idempotency_key.clone());
    Single { target, key, body: object(fields) }
}

fn new_offer(m: &v1::CreateOfferRequest) -> Single {
    let fields = vec![
        ("sender_account", m.sender_account.clone().into()),
        ("receiver_account", m.receiver_account.clone().into()),
        ("amount", written(&m.amount)),
    ];
    let (target, key) = ("/v1/offers".to_owned(), m.idempotency_key.clone());
    Single { target, key, body: object(fields) }
}

fn new_repayment(m: &v1::CreateRepaymentRequest) -> Single {
    let fields = vec![
        ("payer_account", m.payer_account.clone().into()),
        ("card", m.card.clone().into()),
        ("amount", written(&m.amount)),
    ];
    let (target, key) = ("/v1/repayments".to_owned(), m.idempotency_key.clone());
    Single { target, key, body: object(fields) }
}

/// The HTTP request for an operation on a charge.
fn for_charge(ask: &Ask) -> Single {
    let at = |name: &str, verb: &str| format!("/v1/charges/{}:{verb}", id(name));
    let (target, key, fields) = match ask {
        Ask::Charge(m) => {
            let fields = vec![
                ("merchant_account", m.merchant_account.clone().into()),
                ("amount", written(&m.amount)),
                ("is_shared", m.is_shared.into()),
            ];
            ("/v1/charges".to_owned(), &m.idempotency_key, fields)
        }
        Ask::Pay(m) => {
            let payer = ("payer_account", m.payer_account.clone().into());
            (at(&m.name, "pay"), &m.idempotency_key, vec![payer, ("amount", written(&m.amount))])
        }
        Ask::Close(m) => (at(&m.name, "close"), &m.idempotency_key, Vec::new()),
        Ask::Settle(m) => (at(&m.name, "settle"), &m.idempotency_key, Vec::new()),
        Ask::ReturnShare(m) => {
            let fields =
                vec![("account", m.account.clone().into()), ("amount", written(&m.amount))];
            (at(&m.name, "return-share"), &m.idempotency_key, fields)
        }
        Ask::Refund(m) => {
            let fields = vec![("units_minor", m.units_minor.into())];
            (at(&m.name, "refund"), &m.idempotency_key, fields)
        }
        Ask::Share(m) => {
            let shares = m.shares.iter();
            let shares = shares
                .map(|share| json!({ "account": share.account, "units_minor": share.units_minor }));
            (at(&m.name, "share"), &m.idempotency_key, vec![("shares", shares.collect())])
        }
        _ => panic!("{ask:?} is about no charge"),
    };
    Single { target, key: key.clone(), body: object(fields) }
}

/// The HTTP request for a single write.
fn single(command: &Command) -> Single {
    let at =
        |collection: &str, name: &str, verb: &str| format!("/v1/{collection}/{}:{verb}", id(name));
    let (target, key, body) = match command {
        Command::OpenAccount(m) => {
            let kind = v1::AccountKind::try_from(m.kind).ok().map(|kind| kind.as_str_name());
            let fields = vec![
                ("account", m.account.clone().into()),
                ("owner", m.owner.clone().into()),
                ("currency_code", m.currency_code.clone().into()),
                ("kind", word(kind, "ACCOUNT_KIND_")),
                ("opening_balance", written(&m.opening_balance)),
            ];
            ("/v1/accounts".to_owned(), &m.idempotency_key, object(fields))
        }
        Command::FreezeAccount(m) => {
            let fields = vec![("scope", scope(m.scope)), ("authority", authority(m.authority))];
            (at("accounts", &m.name, "freeze"), &m.idempotency_key, object(fields))
        }
        Command::UnfreezeAccount(m) => {
            let fields = vec![("authority", authority(m.authority))];
            (at("accounts", &m.name, "unfreeze"), &m.idempotency_key, object(fields))
        }
        Command::CloseAccount(m) => {
            (at("accounts", &m.name, "close"), &m.idempotency_key, json!({}))
        }
        Command::Transfer(m) => {
            let fields = vec![
                ("debit_account", m.debit_account.clone().into()),
                ("credit_account", m.credit_account.clone().into()),
                ("amount", written(&m.amount)),
            ];
            ("/v1/transfers".to_owned(), &m.idempotency_key, object(fields))
        }
        Command::MultiTransfer(m) => {
            let legs = m.legs.iter().map(|leg| {
                object(vec![
                    ("debit_account", leg.debit_account.clone().into()),
                    ("credit_account", leg.credit_account.clone().into()),
                    ("units_minor", leg.units_minor.into()),
                ])
            });
            let fields = vec![
                ("initiator_account", m.initiator_account.clone().into()),
                ("currency_code", m.currency_code.clone().into()),
                ("legs", legs.collect()),
            ];
            ("/v1/multi-transfers".to_owned(), &m.idempotency_key, object(fields))
        }
        Command::ReverseTransfer(m) => {
            let fields = vec![("credit_account", m.credit_account.clone().into())];
            (at("transfers", &m.name, "reverse"), &m.idempotency_key, object(fields))
        }
        Command::PlaceHold(m) => {
            let ttl =
                m.ttl.as_ref().map(|ttl| ttl.seconds * 1_000 + i64::from(ttl.nanos / 1_000_000));
            let fields = vec![
                ("hold", m.hold.clone().into()),
                ("debit_account", m.debit_account.clone().into()),
                ("credit_account", m.credit_account.clone().into()),
                ("amount", written(&m.amount)),
                ("ttl_ms", ttl.into()),
            ];
            ("/v1/holds".to_owned(), &m.idempotency_key, object(fields))
        }
        Command::PostHold(m) => {
            let fields = vec![
                ("units_minor", m.units_minor.into()),
                ("release_rest", m.release_rest.into()),
            ];
            (at("holds", &m.name, "post"), &m.idempotency_key, object(fields))
        }
        Command::VoidHold(m) => (at("holds", &m.name, "void"), &m.idempotency_key, json!({})),
        Command::ClaimEnvelope(m) => {
            let fields = vec![("receiver_account", m.receiver_account.clone().into())];
            (at("envelopes", &m.name, "claim"), &m.idempotency_key, object(fields))
        }
        Command::AcceptOffer(m) => {
            let fields = vec![("receiver_account", m.receiver_account.clone().into())];
            (at("offers", &m.name, "accept"), &m.idempotency_key, object(fields))
        }
        Command::ReturnOffer(m) => (at("offers", &m.name, "return"), &m.idempotency_key, json!({})),
        _ => unreachable!("these tests send no transactions"),
    };
    Single { target, key: key.clone(), body }
}
