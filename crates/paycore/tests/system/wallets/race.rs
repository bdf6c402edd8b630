//! Payments by mixed paths race for authorizations and daily limits while a leader is killed.
//! `PAYCORE_RACING_PAYMENTS` sets their number.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use client::{
    AccountId, CardId, Client, CustomerRequest, Error, NewAuthorization, PasswordRequest, Posted,
    Verification,
};
use futures::{StreamExt, stream};

use super::operations::{Call, Scene};
use super::{OPENING, PASSWORD, available, fen, open, used};
use crate::support::bank::Bank;
use crate::support::{Cluster, PATIENCE, free, sample, until};

/// Authorized payments of a wallet, and the requests that race for each.
const AUTHORIZED: usize = 50;
const RIVALS: usize = 5;

/// These pay the same account, so any of them may win.
const PATHS: [&str; 6] =
    ["Transfer", "Pay", "PlaceHold", "MultiTransfer", "SubmitPayroll", "SubmitBatch"];

/// These pay an order, so a rival that pays the account must lose.
const ORDERS: [&str; 3] = ["PayCharge", "CreateEnvelope", "CreateOffer"];

struct Wallet {
    id: AccountId,
    day_max: u64,
    /// Whether each request matches its authorization, in groups of [`RIVALS`].
    calls: Vec<(bool, Call)>,
}

/// Even and distinct, so that an amount names its authorization.
fn units(place: usize) -> u64 {
    100 + 2 * u64::try_from(place).unwrap()
}

#[test]
fn racing_payments_keep_to_their_limits_and_authorizations() {
    let count = std::env::var("PAYCORE_RACING_PAYMENTS")
        .map_or(sample::size(2_500, 10_000), |it| it.parse().unwrap());
    let mut cluster = Cluster::builder().nodes(3).shards(2).start_with_bank(&free(), 60);
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let client = &bank.client.clone().with_timeout(PATIENCE);
    let wallets = stream::iter(0..count / (AUTHORIZED * RIVALS));
    let wallets = wallets.map(|number| Box::pin(prepare(client, number))).buffered(8);
    let wallets: Vec<Wallet> = bank.runtime.block_on(wallets.collect());

    let answered = &AtomicUsize::new(0);
    let race = || {
        let calls = stream::iter(wallets.iter().flat_map(|wallet| &wallet.calls));
        let outcomes = calls.map(|(_, call)| Box::pin(call.send(client))).buffered(500);
        bank.runtime.block_on(outcomes.inspect(|_| _ = answered.fetch_add(1, Relaxed)).collect())
    };
    let outcomes: Vec<_> = std::thread::scope(|scope| {
        let racing = scope.spawn(race);
        until("a fifth are answered", || (answered.load(Relaxed) > count / 5).then_some(()));
        cluster.kill_node(cluster.leader_of(0));
        assert!(answered.load(Relaxed) < count, "the leader must die during the race");
        racing.join().unwrap()
    });

    assert_eq!(outcomes.len(), count, "use a multiple of 250");
    for (wallet, outcomes) in wallets.iter().zip(outcomes.chunks(AUTHORIZED * RIVALS)) {
        bank.runtime.block_on(judge(client, wallet, outcomes));
    }
    let audit = until("the audit answers", || bank.runtime.block_on(client.audit()).ok());
    assert_eq!(audit.discrepancies, [""; 0]);
}

/// One wallet in four has a limit of twice what it authorizes. The others have a limit of half.
async fn prepare(client: &Client, number: usize) -> Wallet {
    let wallet = open(client, true).await;
    let (payee, stranger) = (open(client, false).await, open(client, false).await);
    let total: u64 = (0..AUTHORIZED).map(units).sum();
    let day_max = if number.is_multiple_of(4) { 2 * total } else { total / 2 };
    client.ask_password(&PasswordRequest::set(wallet, None, Some(PASSWORD))).await.unwrap();
    client
        .change_customer(&CustomerRequest::limit(wallet, Some(fen(day_max).amount)))
        .await
        .unwrap();
    let (mut payments, mut calls) = (Vec::new(), Vec::new());
    for place in 0..AUTHORIZED {
        let scene =
            Scene { client, wallet, payee, cards: [CardId(0); 2], money: fen(units(place)) };
        let path = |rival: usize| PATHS[(number + place + rival) % PATHS.len()];
        let order = ORDERS.get(place % 10).copied();
        let (payment, call) = Box::pin(scene.prepare(order.unwrap_or(path(0)))).await;
        payments.extend(payment);
        calls.extend([
            (false, Scene { payee: stranger, ..scene }.direct(path(1)).1),
            (false, Scene { money: fen(units(place) - 1), ..scene }.direct(path(2)).1),
            (true, call),
            (order.is_none(), scene.direct(path(3)).1),
            (order.is_none(), scene.direct(path(4)).1),
        ]);
    }
    client
        .authorize(&NewAuthorization::new(wallet, Verification::Password(PASSWORD), payments))
        .await
        .unwrap();
    Wallet { id: wallet, day_max, calls }
}

async fn judge(client: &Client, wallet: &Wallet, outcomes: &[Result<Posted, Error>]) {
    for ((matches, _), outcome) in wallet.calls.iter().zip(outcomes) {
        match outcome.as_ref().map_err(Error::code) {
            Err(Some("AUTHORIZATION_NEEDED")) => {}
            Ok(_) | Err(Some("LIMIT_EXCEEDED")) if *matches => {}
            _ => panic!("{}: {outcome:?} (authorized: {matches})", wallet.id),
        }
    }
    let (mut spent, mut unused) = (0, Vec::new());
    for (place, rivals) in outcomes.chunks(RIVALS).enumerate() {
        match rivals.iter().flatten().count() {
            0 => unused.push(units(place)),
            1 => spent += units(place),
            _ => panic!("one authorization was used twice: {rivals:?}"),
        }
    }
    assert!(spent <= wallet.day_max, "{spent} of {}", wallet.day_max);
    assert!(unused.iter().all(|units| spent + units > wallet.day_max), "refused within the limit");
    assert_eq!(available(client, wallet.id).await, OPENING - spent);
    assert_eq!(used(client, wallet.id, "own_day").await, spent);
    let left = client.protection(wallet.id).await.unwrap().authorizations;
    let left = left.into_iter().flat_map(|one| one.payments).filter_map(|one| one.amount);
    assert_eq!(left.map(|money| money.units_minor.unsigned_abs()).collect::<Vec<_>>(), unused);
}
