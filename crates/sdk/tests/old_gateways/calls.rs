//! Calls, batches and sessions against mock gateways that lack a field.

use std::time::Duration;

use futures::future::join_all;
use paycore_client::{AccountId, Client, Currency, Error, Money, NewTransaction, Posted, Request};
use tonic::transport::Endpoint;
use wire::Failure;

use crate::support::relay::Relay;
use crate::support::{Say, Script};

#[derive(Clone, Copy, Debug)]
enum Way {
    Call,
    Batch,
    Session,
}

const WAYS: [Way; 3] = [Way::Call, Way::Batch, Way::Session];

impl Way {
    async fn send(self, client: &Client, request: Request) -> Result<Posted, Error> {
        match self {
            Self::Call => client.send(&request).await,
            Self::Batch => client.send_batch(&[request]).await.remove(0),
            Self::Session => client.session().send(&[request]).await?.await.remove(0),
        }
    }
}

fn plain(key: &str) -> Request {
    let money = Money::minor(1, Currency::CNY).unwrap();
    Request::transfer(AccountId::from_u128(1), AccountId::from_u128(2), money).with_key(key)
}

fn dated(key: &str) -> Request {
    plain(key).with_value_date("2027-01-01".parse().unwrap())
}

async fn old() -> (Script, String) {
    Script::play_without("value_date").await
}

fn keys(script: &Script) -> String {
    script.keys.lock().unwrap().join(" ")
}

#[track_caller]
fn assert_too_old<T: std::fmt::Debug>(result: Result<T, Error>, parts: &[&str]) {
    let error = result.unwrap_err();
    assert_eq!(error.code(), Some("GATEWAY_TOO_OLD"), "{error}");
    assert!(parts.iter().all(|part| error.to_string().contains(part)), "{error}");
}

#[tokio::test]
async fn a_request_is_refused_with_its_field_and_every_gateway() {
    for way in WAYS {
        let ((first, one), (second, other)) = (old().await, old().await);
        let client = Client::connect(format!("{one},{other}")).await.unwrap();
        let parts = ["`TransferRequest.value_date`", &one, &other, "upgrade the gateway"];
        assert_too_old(way.send(&client, dated("a").with_memo("known")).await, &parts);
        way.send(&client, plain("b").with_memo("known")).await.unwrap();
        assert_eq!(keys(&first) + &keys(&second), "b", "{way:?}");
    }
}

#[tokio::test]
async fn a_leg_up_to_an_amount_is_not_sent_as_the_whole_amount() {
    let (_, endpoint) = Script::play_without("up_to").await;
    let client = Client::connect(endpoint).await.unwrap();
    let (payer, payee) = (AccountId::from_u128(1), AccountId::from_u128(2));
    let most = Money::minor(5_000, Currency::CNY).unwrap();
    for way in WAYS {
        let request =
            Request::create_transaction(NewTransaction::default().leg_up_to(payer, payee, most));
        assert_too_old(way.send(&client, request).await, &["`TransactionLeg.up_to`"]);
    }
}

#[tokio::test]
async fn only_the_first_use_of_an_addition_costs_a_look_up() {
    let (script, endpoint) = Script::play([]).await;
    let client = Client::connect_lazy(endpoint).unwrap();
    for way in WAYS {
        way.send(&client, plain("a").with_batch("harmless")).await.unwrap();
    }
    assert_eq!(*script.look_ups.lock().unwrap(), 0);
    for _ in 0..2 {
        let results = join_all(WAYS.map(|way| way.send(&client, dated("b")))).await;
        assert!(results.iter().all(Result::is_ok), "{results:?}");
    }
    assert_eq!(*script.look_ups.lock().unwrap(), 1);
}

#[tokio::test]
async fn a_request_goes_to_the_gateway_that_knows_it() {
    for way in WAYS {
        let ((older, one), (newer, other)) = (old().await, Script::play([]).await);
        let client = Client::connect_lazy(format!("{one},{other}")).unwrap();
        way.send(&client, plain("a")).await.unwrap();
        way.send(&client, dated("b")).await.unwrap();
        assert_eq!([keys(&older), keys(&newer)], ["a", "b"], "{way:?}");
    }
}

#[tokio::test]
async fn a_retry_passes_over_an_old_gateway() {
    for way in WAYS {
        let ((newer, one), (older, other)) = (Script::play([Say::Cut]).await, old().await);
        let client = Client::connect_lazy(format!("{one},{other}")).unwrap();
        way.send(&client, dated("a")).await.unwrap();
        assert_eq!([keys(&newer), keys(&older)], ["a a", ""], "{way:?}");
    }
}

#[tokio::test]
async fn a_replaced_gateway_is_asked_again() {
    for (way, is_own_channel) in WAYS.into_iter().flat_map(|way| [(way, false), (way, true)]) {
        let ((newer, new_endpoint), (older, old_endpoint)) = (Script::play([]).await, old().await);
        let relay = Relay::to(&new_endpoint).await;
        let client = if is_own_channel {
            Client::over(Endpoint::from_shared(relay.endpoint.clone()).unwrap().connect_lazy())
        } else {
            Client::connect(&relay.endpoint).await.unwrap()
        };
        way.send(&client, dated("a")).await.unwrap();

        relay.switch_to(&old_endpoint);
        relay.idle().await;
        assert_too_old(way.send(&client, dated("b")).await, &["value_date"]);

        relay.switch_to(&new_endpoint);
        relay.idle().await;
        way.send(&client, dated("c")).await.unwrap();
        assert_eq!([keys(&newer), keys(&older)], ["a c", ""], "{way:?}");
    }
}

#[tokio::test]
async fn an_unknown_outcome_stays_unknown_when_only_an_old_gateway_is_left() {
    for way in WAYS {
        let lost = if matches!(way, Way::Session) {
            Say::Cut
        } else {
            Say::Failed(Failure::OutcomeUnknown)
        };
        let (newer, new_endpoint) = Script::play(vec![lost; 100]).await;
        let (older, old_endpoint) = old().await;
        let relay = Relay::to(&new_endpoint).await;
        let client =
            Client::connect(&relay.endpoint).await.unwrap().with_timeout(Duration::from_secs(3));
        let replace = async {
            while keys(&newer).is_empty() {
                tokio::task::yield_now().await;
            }
            relay.switch_to(&old_endpoint);
        };
        let (result, ()) = tokio::join!(way.send(&client, dated("a")), replace);
        let error = result.unwrap_err();
        assert!(
            error.is_unknown() && error.to_string().contains("GATEWAY_TOO_OLD"),
            "{way:?}: {error}"
        );
        assert_eq!(keys(&older), "", "{way:?}");
    }
}

#[tokio::test]
async fn a_refused_frame_is_withheld_whole_and_leaves_its_session_open() {
    let (script, endpoint) = old().await;
    let session = Client::connect(endpoint).await.unwrap().session();
    let refused = session.send(&[plain("a"), dated("b")]).await.unwrap();
    session.send(&[plain("c")]).await.unwrap().await.remove(0).unwrap();
    for result in refused.await {
        assert_too_old(result, &["value_date"]);
    }
    assert_eq!((keys(&script), *script.sessions.lock().unwrap()), ("c".to_owned(), 1));
}

#[tokio::test]
async fn a_gateway_that_cannot_be_asked_gets_no_addition() {
    let (script, endpoint) = Script::play_with(None, []).await;
    let client = Client::connect(endpoint).await.unwrap();
    for way in WAYS {
        assert_too_old(way.send(&client, dated("a")).await, &["value_date", "server reflection"]);
        way.send(&client, plain("b")).await.unwrap();
    }
    assert_eq!(keys(&script), "b b b");
}

#[tokio::test]
async fn a_reason_is_not_sent_to_a_gateway_without_an_audit_log() {
    let (script, endpoint) = Script::play_without("AuditLog").await;
    let client = Client::connect(endpoint).await.unwrap().with_reason("court order").unwrap();
    for way in WAYS {
        assert_too_old(way.send(&client, plain("a")).await, &["the header `paycore-reason`"]);
    }
    assert_eq!(keys(&script), "");
}

#[tokio::test]
async fn a_missing_method_is_refused_at_once() {
    let (_, endpoint) = Script::play_without("PersonalData").await;
    let client = Client::connect(&endpoint).await.unwrap();
    let opened = client.personal_data(AccountId::from_u128(1)).await.map(drop);
    assert_too_old(opened, &["`PersonalData.DownloadPersonalData`", &endpoint]);
}
