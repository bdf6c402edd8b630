//! An order's payout that reaches another shard after midnight.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a panic fails the test")]

use ledger::directory::{LEVEL_3, LEVEL_MAX, Name, Record};
use ledger::value_dates::PostingDates;
use ledger::{AccountKind, Amount, Command, Currency, Message, OrderId, ValueDate};
use products::offer;

use crate::cluster::{Cluster, SHARDS, person};
use crate::world::{request, start};

/// The value date with which a returned offer is credited to its sender.
fn date_of_late_payout(level: u32) -> Option<ValueDate> {
    let mut cluster = Cluster::new(500);
    let (sender, receiver) = (person(1), person(0));
    let raise = Message::Record { name: Name::Level, version: 1, record: Record::Level(level) };
    for (world, books) in cluster.shards.iter_mut().zip([receiver, sender]) {
        let message = Some((1, raise.clone()));
        world.decide(vec![request(0, Command::Deliver { books, from: SHARDS, acked: 0, message })]);
    }
    let (amount, currency) = (Amount::from_minor(7).unwrap(), Currency::CNY);
    let order = OrderId::new(AccountKind::Offer, 1 << 16, receiver.slot());
    let terms = offer::Terms { sender, receiver, amount }.encode();
    cluster.ask(Command::Make { order, currency, terms, seed: [0; 32] });
    cluster.ask(Command::Transfer { debit: sender, credit: order.payee(), amount, currency });
    cluster.carry(1, 0);
    cluster.ask(Command::Act { order, action: offer::Action::Return.encode() });
    cluster.shards[1].at = ValueDate::at(start()).end();
    cluster.carry(0, 1);

    let home = &cluster.shards[1];
    let page = home.statement(sender);
    assert_eq!((page[0].amount, page[0].balance), (7, 500));
    PostingDates(home.children(&PostingDates::scan(&page).unwrap())).of(&page[0])
}

#[test]
fn a_payout_counts_on_the_day_that_its_order_paid() {
    assert_eq!([LEVEL_3, LEVEL_MAX].map(date_of_late_payout), [None, Some(ValueDate::at(start()))]);
}
