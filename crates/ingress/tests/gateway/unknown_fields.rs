//! Writes from a client with newer protos, sent as raw bytes.

use access::MacKey;
use futures::{StreamExt, stream};
use gateway::{Options, Passwords};
use prost::Message;
use prost::encoding::bytes;
use prost_reflect::DescriptorPool;
use tonic::client::Grpc;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_prost::ProstCodec;
use wire::proto::v1;
use wire::status::DecodedStatus;
use wire::{Encoded, Unary};

use crate::support::tenants::authorized;
use crate::support::{Cluster, said, transfer};

/// A length-delimited field.
fn field(number: u32, value: &[u8]) -> Vec<u8> {
    let mut field = Vec::new();
    bytes::encode(number, &value.to_vec(), &mut field);
    field
}

fn with(message: &impl Message, field: &[u8]) -> Vec<u8> {
    [message.encode_to_vec().as_slice(), field].concat()
}

/// A field that no message has.
fn new_field() -> Vec<u8> {
    field(999, b"new")
}

async fn connect(cluster: &Cluster) -> Grpc<Channel> {
    let endpoint = Endpoint::from_shared(format!("http://{}", cluster.address)).unwrap();
    let mut grpc = Grpc::new(endpoint.connect().await.unwrap());
    grpc.ready().await.unwrap();
    grpc
}

async fn call(cluster: &Cluster, path: &str, request: Request<Encoded>) -> Result<Encoded, Status> {
    let (mut grpc, path) = (connect(cluster).await, path.parse().unwrap());
    Ok(grpc.unary(request, path, ProstCodec::default()).await?.into_inner())
}

async fn send<T: Unary>(cluster: &Cluster, bytes: Vec<u8>) -> Result<T::Response, Status> {
    call(cluster, T::PATH, Request::new(bytes.into())).await?.read()
}

/// The field that a call was refused for.
fn refused_field(status: &Status) -> String {
    let DecodedStatus::Coded { entry, violations, .. } = DecodedStatus::read(status) else {
        panic!("{status:?}");
    };
    assert_eq!(entry.code, "INVALID_FIELD", "{status:?}");
    assert!(violations[0].description.starts_with("this gateway does not know"), "{status:?}");
    violations[0].field.to_string()
}

/// For each outcome, the field that it was refused for, or else its code.
fn summary(outcomes: &[v1::Outcome]) -> Vec<&str> {
    let summaries = outcomes.iter().map(|outcome| match &outcome.result {
        Some(v1::outcome::Result::Failed(failed)) if failed.code == "INVALID_FIELD" => {
            assert!(!failed.outcome_unknown && !failed.retryable);
            failed.field_violations[0].field.as_str()
        }
        _ => said(outcome),
    });
    summaries.collect()
}

fn signed(account: &str, request: Vec<u8>) -> v1::SignedRequest {
    let key = format!("{account}/device-keys/dk_0123456789abcdef");
    let signature = Some(v1::DeviceSignature { key, ..Default::default() });
    v1::SignedRequest { method: v1::TransferRequest::PATH.to_owned(), request, signature }
}

#[tokio::test]
async fn a_refused_write_pays_nothing_and_leaves_its_key_free() {
    let mut cluster = Cluster::start().await;
    let (lin, wang) = (cluster.wallet("lin", 100).await, cluster.wallet("wang", 0).await);
    let asked = transfer("t", &lin, &wang, 7);
    let newer = with(&asked, &field(4, &new_field()));
    let refusal = send::<v1::TransferRequest>(&cluster, newer).await.unwrap_err();
    assert_eq!(
        refusal.message(),
        "amount.999: this gateway does not know field 999 of paycore.v1.Money; upgrade the gateway, or leave the field out"
    );
    assert_eq!((refused_field(&refusal), cluster.seen("t")), ("amount.999".to_owned(), 0));
    assert!(!cluster.client.transfer(asked).await.unwrap().into_inner().replayed);
    assert_eq!(cluster.balance(&wang), 7);

    let open = v1::OpenAccountRequest { kind: 77, ..Default::default() };
    assert_eq!(
        cluster.client.open_account(open).await.unwrap_err().message(),
        "kind: this gateway does not know value 77 of paycore.v1.AccountKind; upgrade the gateway, or use another value"
    );
}

#[tokio::test]
async fn writes_and_reads_are_strict() {
    let cluster = Cluster::start().await;
    let pool = DescriptorPool::decode(wire::proto::DESCRIPTORS).unwrap();
    let mut strict = 0;
    for method in pool.services().flat_map(|service| Vec::from_iter(service.methods())) {
        if method.is_server_streaming() && method.parent_service().name() != "Feed" {
            continue;
        }
        let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
        let refusal = call(&cluster, &path, Request::new(new_field().into())).await.unwrap_err();
        assert_eq!(refused_field(&refusal), "999", "{path}");
        strict += 1;
    }
    assert!(strict > 200, "{strict}");
}

/// The requests of a batch or a frame as the field with this number, and what becomes of each.
fn items(number: u32, payer: &str, payee: &str) -> (Vec<u8>, [&'static str; 9]) {
    let pay = |key, more: &[u8]| with(&transfer(key, payer, payee, 1), more);
    let open = v1::OpenAccountRequest { kind: 77, ..Default::default() };
    let items = [
        (field(1, &pay("first", &[])), "posted"),
        (field(1, &pay("refused", &new_field())), "transfer.999"),
        ([field(1, &pay("refused", &[])), new_field()].concat(), "999"),
        (new_field(), "999"),
        (field(7, &open.encode_to_vec()), "open_account.kind"),
        (field(18, &new_field()), "create_envelope.999"),
        (field(19, &with(&signed(payer, pay("refused", &[])), &new_field())), "signed.999"),
        (field(19, &signed(payer, pay("refused", &new_field())).encode_to_vec()), "999"),
        (field(1, &pay("last", &field(30, b"a memo"))), "posted"),
    ];
    (items.iter().flat_map(|(item, _)| field(number, item)).collect(), items.map(|it| it.1))
}

#[tokio::test]
async fn of_a_batch_only_the_newer_items_are_refused() {
    let mut cluster = Cluster::start().await;
    let (lin, wang) = (cluster.wallet("lin", 100).await, cluster.wallet("wang", 0).await);
    let (items, expected) = items(1, &lin, &wang);
    let newer = [items.clone(), new_field()].concat();
    let whole = send::<v1::SubmitBatchRequest>(&cluster, newer).await.unwrap_err();
    assert_eq!((refused_field(&whole), cluster.seen("first")), ("999".to_owned(), 0));

    let read = v1::GetAccountRequest { name: wang.clone(), stale_ok: false };
    let read = field(2, &field(2, &with(&read, &new_field())));
    let answer = send::<v1::SubmitBatchRequest>(&cluster, [items, read].concat()).await.unwrap();
    assert_eq!(summary(&answer.outcomes), expected);
    assert!(matches!(answer.results[0].result, Some(v1::read_result::Result::Account(_))));
    assert_eq!((cluster.balance(&wang), cluster.seen("refused")), (2, 0));
}

#[tokio::test]
async fn a_session_survives_a_newer_item_and_ends_at_a_newer_frame() {
    let mut cluster = Cluster::start().await;
    let (lin, wang) = (cluster.wallet("lin", 100).await, cluster.wallet("wang", 0).await);
    let (items, expected) = items(2, &lin, &wang);
    let late = field(2, &field(1, &transfer("late", &lin, &wang, 1).encode_to_vec()));
    let frames = [items, [late.clone(), new_field()].concat(), late].map(Encoded::from);
    let frames = Request::new(stream::iter(frames).chain(stream::pending()));
    let path = "/paycore.v1.Payments/Session".parse().unwrap();
    let codec = ProstCodec::<_, v1::SessionResponse>::default();
    let mut grpc = connect(&cluster).await;
    let mut answers = grpc.streaming(frames, path, codec).await.unwrap().into_inner();
    assert_eq!(summary(&answers.message().await.unwrap().unwrap().outcomes), expected);
    assert_eq!(refused_field(&answers.message().await.unwrap_err()), "999");
    assert_eq!((cluster.balance(&wang), cluster.seen("refused"), cluster.seen("late")), (2, 0, 0));
}

#[tokio::test]
async fn the_batches_of_credit_and_scores_refuse_single_items() {
    let mut cluster = Cluster::start().await;
    let account = cluster.wallet("lin", 0).await;
    let open = v1::OpenScoreRequest {
        idempotency_key: "refused".to_owned(),
        account: account.clone(),
        birth_date: "1990-01-01".to_owned(),
        ..Default::default()
    };
    let batch = [field(1, &[]), field(1, &with(&open, &new_field()))].concat();
    let answer = send::<v1::BatchOpenScoresRequest>(&cluster, batch).await.unwrap();
    assert_eq!(summary(&answer.outcomes)[1..], ["999"]);
    assert_ne!(summary(&answer.outcomes)[0], "999");

    let freeze = v1::SetCreditFrozenRequest {
        idempotency_key: "refused".to_owned(),
        name: format!("{account}/credit-lines/pay-later"),
        ..Default::default()
    };
    let batch = [field(1, &field(3, &with(&freeze, &new_field()))), field(1, &[])].concat();
    let answer = send::<v1::SubmitCreditBatchRequest>(&cluster, batch).await.unwrap();
    assert_eq!(summary(&answer.outcomes), ["set_frozen.999", "request"]);
    assert_eq!(cluster.seen("refused"), 0);
}

#[tokio::test]
async fn a_signed_call_is_checked_outside_and_inside() {
    let mut cluster = Cluster::start().await;
    let (lin, wang) = (cluster.wallet("lin", 100).await, cluster.wallet("wang", 0).await);
    let asked = transfer("t", &lin, &wang, 7);
    let outside = with(&signed(&lin, asked.encode_to_vec()), &field(3, &new_field()));
    let inside = signed(&lin, with(&asked, &new_field())).encode_to_vec();
    for (call, path) in [(outside, "signature.999"), (inside, "999")] {
        let refusal = send::<v1::SignedRequest>(&cluster, call).await.unwrap_err();
        assert_eq!(refused_field(&refusal), path);
    }
    assert_eq!(cluster.seen("t"), 0);
}

/// The guard decodes a request and encodes it again, which must not lose the field.
#[tokio::test]
async fn a_customer_session_is_refused_too() {
    let passwords = Some(Passwords::new(MacKey::random().unwrap()));
    let mut cluster = Cluster::begin(|_| (), Options { passwords, ..Options::default() });
    cluster.elect(1);
    cluster.wait_for(ServingStatus::Serving).await;
    let open = v1::OpenAccountRequest {
        idempotency_key: "lin".to_owned(),
        currency_code: "CNY".to_owned(),
        is_protected: Some(true),
        ..Default::default()
    };
    let account = cluster.client.open_account(open).await.unwrap().into_inner().resource;
    let session = v1::CreateCustomerSessionRequest {
        idempotency_key: "session".to_owned(),
        account: account.clone(),
        ..Default::default()
    };
    let issued = send::<v1::CreateCustomerSessionRequest>(&cluster, session.encode_to_vec()).await;
    let bearer = format!("Bearer {}", issued.unwrap().secret);
    let freeze = v1::FreezeAccountRequest {
        idempotency_key: "freeze".to_owned(),
        name: account,
        scope: v1::FreezeScope::All.into(),
        authority: v1::Authority::User.into(),
        reference: String::new(),
    };
    let newer = authorized(&bearer, with(&freeze, &new_field()).into());
    let refusal = call(&cluster, v1::FreezeAccountRequest::PATH, newer).await.unwrap_err();
    assert_eq!(refused_field(&refusal), "999");
    let posted = cluster.client.freeze_account(authorized(&bearer, freeze)).await.unwrap();
    assert!(!posted.into_inner().replayed);
}
