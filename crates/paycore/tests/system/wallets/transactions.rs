//! A protected wallet in a transaction that is tried, held and voided.

use std::time::Duration;

use client::{AuthorizedPayment, NewAuthorization, NewTransaction, PasswordRequest, Verification};

use super::{PASSWORD, fen, open, used};
use crate::support::bank::Bank;
use crate::support::{Cluster, free};

#[test]
fn a_dry_run_uses_no_authorization_and_a_void_frees_the_limits() {
    let cluster = Cluster::builder().shards(2).start_with_bank(&free(), 60);
    cluster.introduced();
    let Bank { client, runtime, .. } = &Bank::open(&cluster.endpoint);
    runtime.block_on(Box::pin(async {
        let (wallet, payee) = (open(client, false).await, open(client, false).await);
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
    }));
}
