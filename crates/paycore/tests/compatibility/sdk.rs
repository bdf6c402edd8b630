//! A program that uses the Rust SDK as the manual describes it, run against a real cluster.
#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use std::time::Duration;

use client::{
    AccountId, AccountKind, Authority, Blocker, ChargeRequest, ChargeState, Client, Currency,
    EnvelopeState, FreezeScope, Freshness, HoldState, JournalKind, Money, NewEnvelope, NewOffer,
    OfferState, Operation, Rejection, Request, Split, Subject,
};
use futures::TryStreamExt;

use crate::support::{Cluster, PATIENCE};

const LATEST: Freshness = Freshness::Linearizable;

fn cny(written: &str) -> Money {
    Money::parse(written, Currency::CNY).unwrap()
}

async fn open(client: &Client) -> AccountId {
    let request = Request::open_account(Currency::CNY).with_opening(cny("100.00").amount);
    client.send(&request).await.unwrap().account.unwrap()
}

async fn transfer_once(client: &Client, lin: AccountId, wang: AccountId) {
    let request = Request::transfer(lin, wang, cny("8.88"));
    let posted = client.send(&request).await.unwrap();
    let again = client.session().send(std::slice::from_ref(&request)).await.unwrap().await;
    let again = again.into_iter().next().unwrap().unwrap();
    assert_eq!((posted.replayed, again.replayed, again.transfer), (false, true, posted.transfer));
    let found = client.outcome(Subject::Account(lin), Operation::Transfer, request.key()).await;
    assert_eq!(found.unwrap().transfer, posted.transfer);
}

async fn meet_rejections(client: &Client, lin: AccountId, wang: AccountId) {
    let error = client.send(&Request::transfer(lin, wang, cny("1000.00"))).await.unwrap_err();
    let insufficient = Rejection::Insufficient { available: 9_112, requested: 100_000 };
    assert_eq!((error.rejection(), error.exit_code()), (Some(insufficient), 3));

    let error = client.send(&Request::close_account(lin)).await.unwrap_err();
    let Some(Rejection::AccountInUse { blockers }) = error.rejection() else { panic!("{error}") };
    assert!(blockers.iter().any(|blocker| blocker == Blocker::Balance));

    client.send(&Request::freeze_account(lin, FreezeScope::Debit, Authority::User)).await.unwrap();
    let error = client.send(&Request::transfer(lin, wang, cny("1.00"))).await.unwrap_err();
    assert_eq!(error.rejection(), Some(Rejection::AccountFrozen));
    client.send(&Request::unfreeze_account(lin, Authority::User)).await.unwrap();
}

async fn use_products(client: &Client, lin: AccountId, wang: AccountId) {
    let place = Request::place_hold(lin, wang, cny("1.00"), Duration::from_secs(600));
    let hold = client.send(&place).await.unwrap().hold.unwrap();
    client.send(&Request::post_hold(hold, None, true)).await.unwrap();
    assert_eq!(client.hold(hold, LATEST).await.unwrap().state, HoldState::Posted);

    let envelope = NewEnvelope::new(lin, cny("2.00"), Split::Even(1));
    let envelope = client.send_envelope(&envelope).await.unwrap().envelope.unwrap();
    let claimed = client.send(&Request::claim_envelope(envelope, wang)).await.unwrap();
    assert_eq!(claimed.share, Some(cny("2.00").amount));
    assert_eq!(client.envelope(envelope, LATEST).await.unwrap().state, EnvelopeState::Empty);

    let offer = NewOffer::new(lin, wang, cny("3.00"));
    let offer = client.send_offer(&offer).await.unwrap().offer.unwrap();
    client.send(&Request::accept_offer(offer, wang)).await.unwrap();
    assert_eq!(client.offer(offer, LATEST).await.unwrap().state, OfferState::Accepted);

    let charge = ChargeRequest::create(wang, cny("4.00"), true);
    let charge = client.send_charge(&charge).await.unwrap().charge.unwrap();
    client.send_charge(&ChargeRequest::pay(charge, lin, cny("4.00"))).await.unwrap();
    assert_eq!(client.charge(charge, LATEST).await.unwrap().state, ChargeState::Paid);
}

async fn read_the_books(client: &Client, lin: AccountId) {
    use JournalKind::{Charge, Envelope, Offer, Opening, Post, Transfer};

    let account = client.account(lin, LATEST).await.unwrap();
    assert_eq!((account.kind, account.posted, account.held), (AccountKind::Wallet, 8_112, 0));
    let statement = client.postings(lin, 2, LATEST).map_ok(|posting| posting.kind);
    let kinds: Vec<_> = statement.try_collect().await.unwrap();
    assert_eq!(kinds, [Charge, Offer, Envelope, Post, Transfer, Opening]);
    let events = client.events(lin, None, 100).await.unwrap();
    assert_eq!(events.first().unwrap().kind, "paycore.account.opened.v1");
    assert_eq!(client.audit().await.unwrap().discrepancies, Vec::<String>::new());
}

pub(crate) fn run_program(cluster: &Cluster, api_key: Option<&str>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let client = Client::connect(format!("http://{}", cluster.endpoint)).await.unwrap();
        let mut client = client.with_timeout(PATIENCE);
        if let Some(key) = api_key {
            client = client.with_api_key(key).unwrap();
        }
        let (lin, wang) = (open(&client).await, open(&client).await);
        transfer_once(&client, lin, wang).await;
        meet_rejections(&client, lin, wang).await;
        use_products(&client, lin, wang).await;
        read_the_books(&client, lin).await;
    });
}

#[test]
fn a_program_for_the_released_sdk_runs() {
    let cluster = Cluster::builder().shards(2).start();
    cluster.introduced();
    run_program(&cluster, None);
}
