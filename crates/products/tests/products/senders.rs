//! The sender of an envelope or an offer cannot close the account until that order has ended, on
//! any shard.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a panic fails the test")]

use crate::world;

use crate::cluster::{Cluster, SHARDS, person};
use ledger::{
    AccountId, AccountKind, Amount, Blocker, Command, Currency, OrderId, Rejection, TenantId,
};
use products::{envelope, offer};

const OPENING: u64 = 500;
const SENDER: AccountId = person(0);

/// One on the sender's shard, and one on another. Each order is created in its receiver's slot.
const RECEIVERS: [AccountId; 2] = [person(3), person(1)];

fn settle(cluster: &mut Cluster) {
    for from in (0..SHARDS).chain(0..SHARDS) {
        (0..SHARDS).for_each(|to| cluster.carry(from, to));
    }
}

/// Sends a command, and delivers all resulting messages.
fn ask(cluster: &mut Cluster, command: Command) -> Result<(), Rejection> {
    let key = cluster.ask(command);
    settle(cluster);
    cluster.outcomes[&key].map(drop)
}

/// Makes an envelope of one share, or an offer.
fn make(kind: AccountKind, receiver: AccountId, amount: u64) -> (OrderId, Command) {
    let (sender, amount) = (SENDER, Amount::from_minor(amount).unwrap());
    let terms = if kind == AccountKind::Offer {
        offer::Terms { sender, receiver, amount }.encode()
    } else {
        envelope::Terms { sender, total: amount, shares: 1, split: envelope::Split::Even }.encode()
    };
    let order = OrderId::new(kind, 1 << 16, receiver.slot());
    (order, Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] })
}

fn pay(order: OrderId, amount: u64) -> Command {
    let (credit, amount) = (order.payee(), Amount::from_minor(amount).unwrap());
    Command::Transfer { debit: SENDER, credit, amount, currency: Currency::CNY }
}

fn send(cluster: &mut Cluster, kind: AccountKind, receiver: AccountId, amount: u64) -> OrderId {
    let (order, make) = make(kind, receiver, amount);
    ask(cluster, make).unwrap();
    ask(cluster, pay(order, amount)).unwrap();
    order
}

/// The command with which the receiver takes the whole amount.
fn take(order: OrderId, receiver: AccountId) -> Command {
    let action = if order.kind() == Some(AccountKind::Offer) {
        offer::Action::Accept { receiver }.encode()
    } else {
        envelope::Action::Open { receiver }.encode()
    };
    Command::Act { order, action }
}

/// Tries to close the sender's account. Returns the blockers, or nothing if it closed.
fn close(cluster: &mut Cluster) -> Vec<Blocker> {
    let key = cluster.ask(Command::Close { account: SENDER });
    let Err(why) = cluster.outcomes[&key] else { return Vec::new() };
    let Rejection::AccountInUse { blockers } = why else { panic!("{why}") };
    blockers.iter().collect()
}

fn cases() -> impl Iterator<Item = (AccountKind, AccountId)> {
    let kinds = [AccountKind::Envelope, AccountKind::Offer];
    kinds.into_iter().flat_map(|kind| RECEIVERS.map(|receiver| (kind, receiver)))
}

#[test]
fn a_sender_stays_until_the_last_is_taken_whatever_restarts() {
    let mut cluster = Cluster::new(OPENING);
    let sent: Vec<_> =
        cases().map(|(kind, to)| (send(&mut cluster, kind, to, OPENING / 4), to)).collect();
    for (order, receiver) in sent {
        cluster.shards[0].checkpoint();
        assert_eq!(close(&mut cluster), [Blocker::Sent]);
        ask(&mut cluster, take(order, receiver)).unwrap();
    }
    assert_eq!(close(&mut cluster), []);
}

#[test]
fn an_expired_order_blocks_its_sender_until_the_refund_arrives() {
    for (kind, receiver) in cases() {
        let mut cluster = Cluster::new(OPENING);
        send(&mut cluster, kind, receiver, OPENING);
        for world in &mut cluster.shards {
            world.at = world.at.plus_ms(envelope::OPEN_MS.max(offer::OPEN_MS));
            world.decide(Vec::new());
        }
        let is_home = receiver.slot() == SENDER.slot();
        assert_eq!(close(&mut cluster), [if is_home { Blocker::Balance } else { Blocker::Sent }]);
        settle(&mut cluster);
        assert_eq!(close(&mut cluster), [Blocker::Balance]);
    }
}

#[test]
fn an_offer_that_is_returned_lets_its_sender_go() {
    for receiver in RECEIVERS {
        let mut cluster = Cluster::new(OPENING);
        let order = send(&mut cluster, AccountKind::Offer, receiver, OPENING);
        ask(&mut cluster, Command::Act { order, action: offer::Action::Return.encode() }).unwrap();
        assert_eq!(close(&mut cluster), [Blocker::Balance]);
    }
}

#[test]
fn a_refused_payment_does_not_change_the_blockers() {
    for (kind, receiver) in cases() {
        let mut cluster = Cluster::new(OPENING);
        let (order, _) = make(kind, receiver, 100);
        ask(&mut cluster, pay(order, 100)).unwrap_err();
        assert_eq!(close(&mut cluster), [Blocker::Balance], "the order does not exist");
        send(&mut cluster, kind, receiver, 100);
        ask(&mut cluster, pay(order, 100)).unwrap_err();
        assert_eq!(close(&mut cluster), [Blocker::Balance, Blocker::Sent], "it was paid before");
    }
}

/// The sender gets no events from another tenant's order, but its shard still learns that the order
/// has ended.
#[test]
fn another_tenants_order_lets_its_sender_go() {
    for (kind, receiver) in cases() {
        let mut cluster = Cluster::new(OPENING);
        let as_another = |cluster: &mut Cluster, key, command| {
            let request = ledger::Request { tenant: TenantId(7), ..world::request(key, command) };
            cluster.at(receiver.to_u128()).apply(vec![request])[0].outcome.unwrap();
            settle(cluster);
        };
        let (order, make) = make(kind, receiver, OPENING);
        as_another(&mut cluster, 1, make);
        ask(&mut cluster, pay(order, OPENING)).unwrap();
        assert_eq!(close(&mut cluster), [Blocker::Sent]);
        as_another(&mut cluster, 2, take(order, receiver));
        assert_eq!(close(&mut cluster), []);
    }
}
