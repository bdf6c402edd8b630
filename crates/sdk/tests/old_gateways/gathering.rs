//! Concurrent charges share a session, and go singly where they cannot.

use futures::FutureExt;
use futures::future::join_all;
use paycore_client::{AccountId, ChargeRequest, Client, Currency, Money};
use wire::Failure;

use crate::support::{Say, Script, descriptors_without};

/// Creates charges at once. The mock has no `Charges` service, so only those that went through a session are posted.
async fn gathered(client: &Client, count: usize) -> usize {
    let price = Money::minor(1, Currency::CNY).unwrap();
    let charge = |_| ChargeRequest::create(AccountId::from_u128(1), price, false);
    let charges = Vec::from_iter((0..count).map(charge));
    let results = join_all(charges.iter().map(|charge| client.send_charge(charge))).await;
    for error in results.iter().filter_map(|result| result.as_ref().err()) {
        assert!(error.to_string().contains("Charges.CreateCharge"), "{error}");
    }
    results.iter().flatten().count()
}

/// A gateway that takes batched calls. Its reflection has no `Charges` either, so a single call fails at once.
async fn gateway(says: impl IntoIterator<Item = Say>) -> (Script, Client) {
    let (script, endpoint) = Script::play_with(Some(descriptors_without(&["Charges"])), says).await;
    (script, Client::connect(endpoint).await.unwrap())
}

#[tokio::test]
async fn calls_beside_another_share_one_session() {
    let (script, client) = gateway([]).await;
    assert_eq!(gathered(&client, 1).await, 0);
    assert_eq!(*script.sessions.lock().unwrap(), 0);
    assert_eq!(gathered(&client, 100).await, 99);
    assert_eq!(gathered(&client.clone(), 100).await, 99);
    assert_eq!(*script.sessions.lock().unwrap(), 1);
}

#[tokio::test]
async fn the_calls_of_a_broken_session_are_sent_again_under_their_keys() {
    let (script, client) = gateway([Say::Cut, Say::Failed(Failure::NoLeader)]).await;
    let price = Money::minor(1, Currency::CNY).unwrap();
    let charge = ChargeRequest::create(AccountId::from_u128(1), price, false).with_key("sale");
    // A call that is never polled again stays in progress.
    let mut other = Box::pin(client.send_charge(&charge));
    assert!((&mut other).now_or_never().is_none());
    client.send_charge(&charge).await.unwrap();
    assert_eq!(*script.keys.lock().unwrap(), ["sale"; 3]);
    assert_eq!(*script.sessions.lock().unwrap(), 2);
}

#[tokio::test]
async fn an_older_gateway_and_a_merchant_key_get_single_calls() {
    let (script, client) = gateway([]).await;
    assert_eq!(gathered(&client.with_api_key("pmk_test").unwrap(), 10).await, 0);
    assert_eq!(*script.sessions.lock().unwrap(), 0);

    let (script, endpoint) =
        Script::play_with(Some(descriptors_without(&["Charges", "call"])), []).await;
    assert_eq!(gathered(&Client::connect(endpoint).await.unwrap(), 10).await, 0);
    assert_eq!(*script.sessions.lock().unwrap(), 0);
}
