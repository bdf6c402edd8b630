//! Every operation that can debit a wallet, under each protection. The proto descriptors say which
//! operations exist, so a new one fails this test until it is in one of the lists.

use std::collections::BTreeSet;

use client::{
    AuthorizedPayment, Client, CustomerRequest, NewAuthorization, NewCard,
    NewStandingAuthorization, PasswordRequest, Rejection, Request, Verification,
};
use ledger::Limit;
use prost::Message;

use super::operations::Scene;
use super::{PASSWORD, available, fen, open, used};
use crate::support::bank::Bank;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free};

/// An RPC, and after a space its variant.
const DEBITS: &[&str] = &[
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

/// The debit comes at another time than its authorization, is a card's, or closes the wallet. `products` tests these with its own clock.
const INDIRECT: &str = "PostHold SetAutopay SetRepaymentPlan CreateTopUp SweepWallet ClaimBalance
    ConfirmServiceOrder CompleteServiceOrder CollectServiceOrder PayServiceOrder";

/// The calls of credit lines. `credit::access` tests those that can spend.
const CREDIT: &str = "PayWithCredit DrawCredit CancelCreditDraw RepayCredit SettleCreditPlan PrepayCreditPlan
    SetCreditAutopay SubmitCreditBatch OpenCreditLine SetCreditLimit SetCreditFrozen CloseCreditLine ConvertCredit
    BounceCreditRepayment RestructureCredit AccelerateCredit WriteOffCredit";

/// The first words of methods that only read.
const READS: &str = "Get List BatchList Find Lookup Read Watch Download Export Audit";

const NEVER_DEBIT: &str = "AcceptOffer AdvanceClock BindCard CancelRepaymentPlan CheckPassword ClaimEnvelope
    CloseAccount CloseCharge ConfirmCard CorrectRepayment CreateApiKey CreateAuthorization CreateBookmark
    CancelClosure DismissObjection ForceClose ObjectToClosure SetDormancy
    CreateCharge CreatePaymentCode CreateStandingAuthorization DeleteAlias FreezeAccount LabelCard OpenAccount
    OpenScore BatchOpenScores SetScoreInputs RecordComplaint BlacklistCustomer SubmitAppeal ReviewAppeal DecideAppeal
    ProtectWallet PublishTable PutAlias PutTenant RaiseLevel ReleaseUnclaimed ReplayEvents ResolveRepayment
    CreateService ReviewService SignService RecordSandboxRun ConfigureService PromoteService WaiveServiceGates
    SuspendService ResumeService OffboardService
    CreateServiceOrder CancelServiceOrder ModifyServiceOrder ReturnServiceOrder SyncServiceOrder AuthorizeService
    WithdrawServiceAuthorization SetFundingOrder
    ReturnOffer RevokeApiKey RevokeAuthorization RotateEndpointSecret SetAccountMetadata SetCardReminder
    SetCustomerIdentity SetCustomerLevel SetCustomerLimit SetEndpoint SetPassword SetTenantIsolation SetTenantPair
    SetWalletDefaults SettleBankDay SettleCharge ShareCardReminder ShareCharge StopAutopay StopEndpoint UnbindCard
    SetTenantEndpoint StopTenantEndpoint RotateTenantEndpointSecret ReplayTenantEvents
    MoveLeader DrainNode UndrainNode SetNodeCondition StartRush StopRush
    UnfreezeAccount UnprotectWallet VerifyCard VoidHold WithdrawTable WriteDownPayment";

/// What a class 1 account may ever pay, in fen.
const CLASS_1_MAX: u64 = 100_000;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Case {
    Authorized,
    NoAuthorization,
    LockedPassword,
    OwnLimit,
    ClassLimit,
}

#[test]
fn every_debit_meets_every_protection() {
    use Case::{Authorized, ClassLimit, LockedPassword, NoAuthorization, OwnLimit};
    assert_eq!(
        unlisted(),
        [""; 0],
        "add each to DEBITS, or to NEVER_DEBIT if it cannot debit a wallet"
    );
    let address = free();
    let cluster = Cluster::builder().shards(2).start_with_bank(&address, 60);
    let _bank = BankSim::start(&cluster, &address, "");
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let cases = [Authorized, NoAuthorization, LockedPassword, OwnLimit, ClassLimit];
    bank.runtime
        .block_on(futures::future::join_all(cases.map(|case| Box::pin(run(&bank.client, case)))));
}

fn unlisted() -> Vec<String> {
    let lists = DEBITS.iter().chain([&INDIRECT, &CREDIT, &NEVER_DEBIT]);
    let listed: BTreeSet<_> = lists.flat_map(|list| list.split_whitespace()).collect();
    let is_read = |name: &str| READS.split(' ').any(|word| name.starts_with(word));
    let files = prost_types::FileDescriptorSet::decode(wire::proto::DESCRIPTORS).unwrap().file;
    let methods = files.iter().flat_map(|file| &file.service).flat_map(|service| &service.method);
    let names = methods.map(|method| method.name());
    names.filter(|name| !listed.contains(name) && !is_read(name)).map(str::to_owned).collect()
}

async fn run(client: &Client, case: Case) {
    let (wallet, payee) = (open(client, false).await, open(client, false).await);
    let bind = async |number| {
        client.bind_card(&NewCard::new(wallet, "sim", number)).await.unwrap().card.unwrap().1
    };
    let cards = [bind("4111111111111111").await, bind("5555555555554444").await];
    let scene = Scene { client, wallet, payee, cards, money: fen(1) };
    client.ask_password(&PasswordRequest::set(wallet, None, Some(PASSWORD))).await.unwrap();
    let (mut payments, mut calls) = (Vec::new(), Vec::new());
    for (operation, units) in DEBITS.iter().zip(1_000..) {
        let (payment, call) =
            Box::pin(Scene { money: fen(units), ..scene }.prepare(operation)).await;
        payments.extend(payment);
        calls.push((operation, units, call));
    }
    Box::pin(protect(scene, payments, case)).await;

    let before = (available(client, wallet).await, client.protection(wallet).await.unwrap());
    let mut counted = 0;
    for (operation, units, call) in calls {
        let outcome = Box::pin(call.send(client)).await;
        let rejection = outcome.as_ref().err().and_then(client::Error::rejection);
        let over = |left, limit| rejection == Some(Rejection::LimitExceeded { left, limit });
        let fails_with = |code| outcome.as_ref().is_err_and(|error| error.code() == Some(code));
        let is_right = match case {
            Case::Authorized => outcome.is_ok(),
            Case::NoAuthorization => fails_with("AUTHORIZATION_NEEDED"),
            Case::LockedPassword => fails_with("PASSWORD_LOCKED"),
            Case::OwnLimit => over(100, Limit::User),
            Case::ClassLimit => over(0, Limit::Ever),
        };
        assert!(is_right, "{operation}, {case:?}: {outcome:?}");
        if case == Case::Authorized {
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
    if case == Case::Authorized {
        assert_eq!(after.1.authorizations, []);
    } else {
        assert_eq!(after, before, "{case:?}: no money, limit or authorization is used");
    }
}

async fn protect(scene: Scene<'_>, mut payments: Vec<AuthorizedPayment>, case: Case) {
    let Scene { client, wallet, payee, .. } = scene;
    client.protect_wallet(wallet, "protect").await.unwrap();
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
}
