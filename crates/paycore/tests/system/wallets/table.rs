//! Tests every operation that debits a wallet directly, under each kind of protection. `consent`
//! covers all other writes.

use client::{
    AuthorizedPayment, Client, CustomerRequest, NewAuthorization, NewCard,
    NewStandingAuthorization, PasswordRequest, Rejection, Request, Verification,
};
use ledger::Limit;

use super::operations::{Call, Scene};
use super::{PASSWORD, available, fen, open, used};
use crate::phone::Phone;
use crate::support::bank::Bank;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free};

/// An RPC name, optionally followed by a space and a variant.
pub(super) const DEBITS: &[&str] = &[
    "ReturnShare",
    "RefundCharge",
    "ReverseTransfer",
    "ClearSuspense",
    "PayCharge",
    "Pay dynamic code",
    "CollectCharge",
    "Transfer",
    "SubmitBatch",
    "Session",
    "MultiTransfer",
    "CreateTransaction",
    "ReverseTransaction",
    "CreateTransferReversal",
    "PlaceHold",
    "SubmitPayroll",
    "Pay",
    "Pay by card",
    "Pay printed code",
    "CreateEnvelope",
    "CreateEnvelope within limits",
    "CreateEnvelope by card",
    "CreateOffer",
    "CreateOffer within limits",
    "CreateRepayment",
    "CreateRepayment by card",
    "CreateRepayment by token",
    "CreateWithdrawal",
];

/// What a class 1 account may ever pay, in fen.
const CLASS_1_MAX: u64 = 100_000;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Case {
    Authorized,
    Signed,
    NoAuthorization,
    LockedPassword,
    OwnLimit,
    ClassLimit,
}

#[test]
fn every_debit_meets_every_protection() {
    use Case::{Authorized, ClassLimit, LockedPassword, NoAuthorization, OwnLimit, Signed};
    let address = free();
    let cluster = Cluster::builder().shards(2).start_with_bank(&address, 60);
    let _bank = BankSim::start(&cluster, &address, "");
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let cases = [Authorized, Signed, NoAuthorization, LockedPassword, OwnLimit, ClassLimit];
    bank.runtime
        .block_on(futures::future::join_all(cases.map(|case| Box::pin(run(&bank.client, case)))));
}

async fn run(client: &Client, case: Case) {
    let (wallet, payee) = (open(client, false).await, open(client, false).await);
    let bind = async |number| {
        client.bind_card(&NewCard::new(wallet, "sim", number)).await.unwrap().card.unwrap().1
    };
    let cards = [bind("4111111111111111").await, bind("5555555555554444").await];
    let scene = Scene { client, wallet, payee, cards, money: fen(1) };
    let (mut payments, mut calls) = (Vec::new(), Vec::new());
    for (operation, units) in DEBITS.iter().zip(1_000..) {
        let (payment, call) =
            Box::pin(Scene { money: fen(units), ..scene }.prepare(operation)).await;
        // A batch or a payroll is not one call, and a transaction's reversal runs on its original's shard.
        let is_signed = case == Case::Signed
            && !matches!(
                call,
                Call::Batch(_)
                    | Call::Session(_)
                    | Call::Payroll(_)
                    | Call::ReverseTransaction(_)
                    | Call::TransferReversal(_)
            );
        payments.extend(payment.filter(|_| !is_signed));
        calls.push((operation, units, call, is_signed));
    }
    let signing = Box::pin(protect(scene, payments, case)).await;
    let is_paid = matches!(case, Case::Authorized | Case::Signed);

    let before = (available(client, wallet).await, client.protection(wallet).await.unwrap());
    let mut counted = 0;
    for (operation, units, call, is_signed) in calls {
        let client = if is_signed { &signing } else { client };
        let outcome = Box::pin(call.send(client)).await;
        let rejection = outcome.as_ref().err().and_then(client::Error::rejection);
        let leg_fails_with = |code: &str| {
            outcome.as_ref().is_err_and(|error| {
                error.to_string().contains(&format!("leg 0 was rejected with {code}"))
            })
        };
        let over = |left, limit| {
            rejection == Some(Rejection::LimitExceeded { left, limit })
                || leg_fails_with("LIMIT_EXCEEDED")
        };
        let fails_with = |code| {
            outcome.as_ref().is_err_and(|error| error.code() == Some(code)) || leg_fails_with(code)
        };
        let is_right = match case {
            Case::Authorized | Case::Signed => outcome.is_ok(),
            Case::NoAuthorization => fails_with("AUTHORIZATION_NEEDED"),
            Case::LockedPassword => fails_with("PASSWORD_LOCKED"),
            Case::OwnLimit => over(100, Limit::User),
            Case::ClassLimit => over(0, Limit::Ever),
        };
        assert!(is_right, "{operation}, {case:?}: {outcome:?}");
        if is_paid {
            assert!(Box::pin(call.send(client)).await.unwrap().replayed, "{operation}");
            // The returned fee of 0.6 % pays a part of a refund.
            counted += if *operation == "RefundCharge" { units - 6 } else { units };
            assert_eq!(
                used(client, wallet, "class_ever").await,
                counted,
                "{operation} counts once"
            );
        }
    }
    let after = (available(client, wallet).await, client.protection(wallet).await.unwrap());
    if is_paid {
        assert_eq!(after.1.authorizations, []);
    } else {
        assert_eq!(after, before, "{case:?}: no money, limit or authorization is used");
    }
}

/// Returns the client that signs.
async fn protect(scene: Scene<'_>, mut payments: Vec<AuthorizedPayment>, case: Case) -> Client {
    let Scene { client, wallet, payee, .. } = scene;
    client.ask_password(&PasswordRequest::set(wallet, None, Some(PASSWORD))).await.unwrap();
    client.protect_wallet_keeping_cards(wallet, "protect").await.unwrap();
    if case == Case::ClassLimit {
        payments.push(AuthorizedPayment::to(payee, fen(CLASS_1_MAX)));
    }
    if case != Case::NoAuthorization {
        let bound = NewAuthorization::new(wallet, Verification::Password(PASSWORD), payments);
        client.authorize(&bound).await.unwrap();
        let codes = NewStandingAuthorization::new(wallet, PASSWORD, fen(5_000), fen(5_000).amount);
        client.authorize_standing(&codes).await.unwrap();
    }
    match case {
        Case::Authorized => {}
        Case::Signed => {
            return client.with_device(&Phone::enrolled(client, wallet, PASSWORD).await.device());
        }
        // An unbound password check must not stand in for one.
        Case::NoAuthorization => {
            client.ask_password(&PasswordRequest::check(wallet, PASSWORD)).await.unwrap();
        }
        Case::LockedPassword => {
            for _ in 0..5 {
                client.ask_password(&PasswordRequest::check(wallet, "000000")).await.unwrap_err();
            }
        }
        Case::OwnLimit => {
            client
                .change_customer(&CustomerRequest::limit(wallet, Some(fen(100).amount)))
                .await
                .unwrap();
        }
        Case::ClassLimit => {
            client.send(&Request::transfer(wallet, payee, fen(CLASS_1_MAX))).await.unwrap();
        }
    }
    client.clone()
}
