//! Envelopes leave the same events and statements whether history stores them whole or as references.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a panic fails the test")]

use ledger::directory::{LEVEL_3, LEVEL_MAX, Name, Record};
use ledger::{
    AccountId, AccountKind, Amount, Command, Currency, Event, EventFilter, EventPlace, Message,
    OrderId, Posting,
};
use products::envelope::{Action, Split, Terms};

use crate::cluster::{Cluster, PEOPLE, SHARDS, person};
use crate::world::request;

fn set_level(cluster: &mut Cluster, version: u64, level: u32) {
    let raise = Message::Record { name: Name::Level, version, record: Record::Level(level) };
    for (world, books) in cluster.shards.iter_mut().zip((0..).map(person)) {
        let message = Some((version, raise.clone()));
        world.decide(vec![request(0, Command::Deliver { books, from: SHARDS, acked: 0, message })]);
        world.at = world.at.plus_ms(1);
    }
}

/// Everyone opens three envelopes. The second level begins when half of them have.
fn claimed(levels: [u32; 2]) -> Cluster {
    let mut cluster = Cluster::new(500);
    set_level(&mut cluster, 1, levels[0]);
    let (sender, total, currency) = (person(0), Amount::from_minor(90).unwrap(), Currency::CNY);
    let orders = [1, 2, 3].map(|it| OrderId::new(AccountKind::Envelope, it << 16, sender.slot()));
    for order in orders {
        let terms = Terms { sender, total, shares: PEOPLE.into(), split: Split::Even }.encode();
        cluster.ask(Command::Make { order, currency, terms, seed: [0; 32] });
        cluster.ask(Command::Transfer {
            debit: sender,
            credit: order.payee(),
            amount: total,
            currency,
        });
    }
    for who in 0..PEOPLE {
        if who == PEOPLE / 2 {
            set_level(&mut cluster, 2, levels[1]);
        }
        for order in orders {
            cluster.ask(Command::Act {
                order,
                action: Action::Open { receiver: person(who) }.encode(),
            });
        }
        (0..SHARDS).for_each(|to| cluster.carry(0, to));
    }
    cluster
}

type Reads = (Vec<Posting>, Vec<(EventPlace, Event)>);

fn read(cluster: &mut Cluster) -> Vec<Reads> {
    let system =
        [(AccountKind::Envelope, 0), (AccountKind::DueTo(1), 0), (AccountKind::DueFrom(0), 1)]
            .map(|(kind, who)| kind.system_id(Currency::CNY, person(who).slot()));
    let read = |id: AccountId| {
        let home = cluster.at(id.to_u128());
        (home.statement(id), home.events_of(id, EventPlace::default(), EventFilter::All, 99))
    };
    (0..PEOPLE).map(person).chain(system).map(read).collect()
}

#[test]
fn shares_read_the_same_at_each_level_from_memory_and_volumes() {
    let expected = read(&mut claimed([LEVEL_3; 2]));
    assert!(expected.iter().all(|(statement, _)| statement.len() > 3));
    // A share leaves its event and one system posting, or three if it crosses shards.
    for (levels, references) in
        [([LEVEL_3; 2], 0), ([LEVEL_3, LEVEL_MAX], 30), ([LEVEL_MAX; 2], 63)]
    {
        let mut cluster = claimed(levels);
        assert_eq!(read(&mut cluster), expected, "{levels:?}");
        cluster.shards.iter_mut().for_each(|world| world.checkpoint());
        assert_eq!(read(&mut cluster), expected, "{levels:?}");
        let records = cluster.shards.iter().flat_map(|world| world.records(b"e", b"q"));
        assert_eq!(records.filter(|(_, value)| value.is_empty()).count(), references);
    }
}
