//! Money that its receiver can never take is released by the operator exactly once, on any shard.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a panic fails the test")]

use crate::cluster::{Cluster, SHARDS, person};
use crate::operations::{self as op, Step, UNITS};
use crate::scene::{self, Layout, Scene};
use ledger::unclaimed::Action;
use ledger::{
    AccountId, AccountKind, Amount, Authority, Command, Currency, EventPlace, FreezeScope,
    LEVEL_MAX, OrderId, Rejection,
};
use products::{EventKind, offer};

const OPENING: u64 = 500;

/// Sends a command, and delivers all resulting messages.
fn ask(cluster: &mut Cluster, command: Command) -> Result<(), Rejection> {
    let key = cluster.ask(command);
    for from in (0..SHARDS).chain(0..SHARDS) {
        (0..SHARDS).for_each(|to| cluster.carry(from, to));
    }
    cluster.outcomes[&key].map(drop)
}

/// Person 1 offers the whole balance to person 0, who accepts after `command` has run.
fn offered(command: Command) -> Cluster {
    let mut cluster = Cluster::new(OPENING);
    let (sender, receiver) = (person(1), person(0));
    let (amount, currency) = (Amount::from_minor(OPENING).unwrap(), Currency::CNY);
    let order = OrderId::new(AccountKind::Offer, 1 << 16, receiver.slot());
    let terms = offer::Terms { sender, receiver, amount }.encode();
    for command in [
        // Empty the account, so that it can be closed.
        Command::Transfer { debit: receiver, credit: person(4), amount, currency },
        command,
        Command::Make { order, currency, terms, seed: [0; 32] },
        Command::Transfer { debit: sender, credit: order.payee(), amount, currency },
        Command::Act { order, action: offer::Action::Accept { receiver }.encode() },
    ] {
        ask(&mut cluster, command).unwrap();
    }
    cluster
}

fn listed(cluster: &Cluster) -> Vec<OrderId> {
    cluster.shards[0].ledger.unclaimed(OrderId::from_u128(0)).map(|order| order.id).collect()
}

/// Counts an account's `UnclaimedKept` and `UnclaimedPaid` events.
fn heard(cluster: &mut Cluster, account: AccountId) -> [usize; 2] {
    let events = cluster.at(account.to_u128()).events(account, EventPlace::default());
    let amount = Amount::from_minor(OPENING).unwrap();
    [EventKind::UnclaimedKept { amount }, EventKind::UnclaimedPaid { amount }].map(|wanted| {
        events.iter().filter(|(_, event)| EventKind::read(&event.what) == Some(wanted)).count()
    })
}

fn release(cluster: &mut Cluster, order: OrderId, to: AccountId) -> Result<(), Rejection> {
    ask(cluster, Command::Act { order, action: Action::Release(to).encode() })
}

#[test]
fn money_for_a_closed_account_is_released_once() {
    for heir in [person(3), person(2)] {
        let mut cluster = offered(Command::Close { account: person(0) });
        cluster.shards[0].checkpoint();
        cluster.shards[0].restart(0);
        let first = listed(&cluster)[0];
        let own = AccountKind::Fees.system_id(Currency::CNY, first.slot());
        for nobody in [person(9), own, first.payee()] {
            assert_eq!(release(&mut cluster, first, nobody), Err(Rejection::AccountNotFound));
        }
        // Another shard refuses it, and it comes back under a new id.
        release(&mut cluster, first, person(10)).unwrap();
        let second = listed(&cluster)[0];
        release(&mut cluster, second, heir).unwrap();
        for order in [first, second] {
            assert_eq!(release(&mut cluster, order, heir), Err(Rejection::OrderNotFound));
        }
        assert_eq!(cluster.at(heir.to_u128()).ledger.account(&heir).unwrap().posted, 1_000);
        assert_eq!(listed(&cluster), []);
        assert_eq!([person(0), heir].map(|who| heard(&mut cluster, who)), [[1, 0], [0, 1]]);
    }
}

#[test]
fn money_for_a_frozen_account_stays_its_own() {
    let (account, scope, authority) = (person(0), FreezeScope::All, Authority::Judicial);
    let mut cluster = offered(Command::Freeze { account, scope, authority });
    let order = listed(&cluster)[0];
    assert_eq!(release(&mut cluster, order, person(3)), Err(Rejection::UnclaimedStillOwed));
    assert_eq!(heard(&mut cluster, account), [1, 0]);
}

/// Empties the payee's account into the payer's, and closes it.
fn close_payee(scene: &mut Scene) {
    let (payer, payee) = (scene.payer, scene.payee);
    scene.ask(payee.tenant, op::pays(payee, payer.account, scene::OPENING)).unwrap();
    scene.ask(payee.tenant, Command::Close { account: payee.account }).unwrap();
}

#[test]
fn an_offer_to_a_closed_account_takes_no_money() {
    for is_closed_first in [true, false] {
        let mut scene = Scene::new(LEVEL_MAX, Layout::CrossShard, 1);
        if is_closed_first {
            close_payee(&mut scene);
        }
        let Step::Ask(tenant, pay) = op::send_offer(&mut scene) else { panic!("not a request") };
        if is_closed_first {
            assert_eq!(scene.outcomes.last().unwrap().1, Err(Rejection::AccountClosed));
        } else {
            close_payee(&mut scene);
        }
        scene.ask(tenant, pay).unwrap_err();
        assert_eq!(scene.total(AccountKind::Offer), 0);
    }
}

#[test]
fn a_share_for_a_closed_wallet_goes_to_its_closure_after_a_day() {
    const DAY_MS: u64 = 24 * 3_600_000;

    for layout in [Layout::SameShard, Layout::CrossShard] {
        let mut scene = Scene::new(LEVEL_MAX, layout, 1);
        let Step::Ask(tenant, claim) = op::claim_envelope(&mut scene) else { panic!("a request") };
        close_payee(&mut scene);
        scene.ask(tenant, claim).unwrap();
        scene.restart();
        scene.pass(DAY_MS);
        // A closure keeps its money in the same control account, but is not listed.
        let listed = scene.groups.iter().flat_map(|it| it.ledger.unclaimed(OrderId::from_u128(0)));
        assert_eq!((listed.count(), scene.total(AccountKind::Unclaimed)), (0, UNITS.into()));
    }
}

#[test]
fn a_share_for_a_missing_account_goes_back_after_a_day() {
    let mut scene = Scene::new(LEVEL_MAX, Layout::CrossShard, 1);
    let before = scene.balance(scene.payer);
    scene.payee.account = person(10);
    let Step::Ask(tenant, claim) = op::claim_envelope(&mut scene) else { panic!("a request") };
    scene.ask(tenant, claim).unwrap();
    scene.restart();
    assert_eq!(scene.total(AccountKind::Unclaimed), UNITS.into());
    scene.pass(24 * 3_600_000);
    assert_eq!((scene.total(AccountKind::Unclaimed), scene.balance(scene.payer)), (0, before));
}
