//! A protected wallet in a transaction that is tried, held, voided, posted in part or reversed by force.

use std::time::Duration;

use client::{
    AccountId, AuthorizedPayment, Client, NewAuthorization, NewPost, NewReversal, NewTransaction,
    PasswordRequest, Request, Verification,
};

use super::{OPENING, PASSWORD, available, fen, open, used};
use crate::support::bank::Bank;
use crate::support::{Cluster, free};

#[test]
fn a_dry_run_uses_no_authorization_and_a_void_frees_the_limits() {
    let cluster = Cluster::builder().shards(2).start_with_bank(&free(), 60);
    cluster.introduced();
    cluster.json("treasury cap 0 1.00 --currency CNY");
    let debt = cluster.json("account open --currency CNY --kind overdraft --limit 1.00");
    let debt = debt["account"].as_str().unwrap().trim_start_matches("accounts/").parse().unwrap();
    let Bank { client, runtime, .. } = &Bank::open(&cluster.endpoint);
    runtime.block_on(Box::pin(async {
        let (wallet, payee) = (open(client, false).await, open(client, false).await);
        client.send(&Request::transfer(wallet, payee, fen(OPENING - 800))).await.unwrap();
        client.ask_password(&PasswordRequest::set(wallet, None, Some(PASSWORD))).await.unwrap();
        client.protect_wallet(wallet, "protect").await.unwrap();
        let new = NewTransaction::default().leg(payee, wallet, fen(1)).leg(wallet, payee, fen(700));
        let unauthorized = client.check_transaction(&new).await.unwrap_err().to_string();
        assert!(
            unauthorized.contains("leg 1 was rejected with AUTHORIZATION_NEEDED"),
            "{unauthorized}"
        );

        let payments = vec![AuthorizedPayment::to(payee, fen(700))];
        let bound = NewAuthorization::new(wallet, Verification::Password(PASSWORD), payments);
        client.authorize(&bound).await.unwrap();
        client.check_transaction(&new).await.unwrap();
        let held =
            client.create_transaction(&new.hold(Duration::from_secs(3_600)), "held").await.unwrap();
        assert_eq!(used(client, wallet, "class_ever").await, 700);
        client.void_transaction(held.transfer, "void").await.unwrap();
        assert_eq!(used(client, wallet, "class_ever").await, 0);
        Box::pin(flexible_legs(client, wallet, payee, debt)).await;
    }));
}

async fn flexible_legs(client: &Client, wallet: AccountId, other: AccountId, debt: AccountId) {
    let most = fen(900);
    let has = available(client, wallet).await;
    let payments = vec![AuthorizedPayment::to(other, most)];
    let bound = NewAuthorization::new(wallet, Verification::Password(PASSWORD), payments);
    client.authorize(&bound).await.unwrap();
    let new = NewTransaction::default().leg(other, wallet, fen(1)).leg_up_to(wallet, other, most);
    let held =
        client.create_transaction(&new.hold(Duration::from_secs(3_600)), "all").await.unwrap();
    assert_eq!(used(client, wallet, "class_ever").await, has + 1);
    let part = NewPost::default().leg_between(0, other, wallet, fen(1)).leg_between(
        1,
        wallet,
        other,
        fen(30),
    );
    client.send(&Request::post_transaction(held.transfer, part)).await.unwrap();
    assert_eq!(used(client, wallet, "class_ever").await, 30);

    let forced = NewReversal::default().leg_between(0, other, wallet, fen(1)).debt_account(debt);
    client.reverse_transaction(held.transfer, &forced, "forced").await.unwrap();
    assert_eq!(available(client, debt).await, 99);
}
