//! A share's greeting travels with it: on the short path, the general one and the channel.

use std::collections::BTreeMap;

use ledger::feature::LEVEL_4;
use ledger::privacy::{PrivacyMessage, Secret};
use ledger::{
    Annotated, Annotation, AuditEntry, Batch, Command, EventFilter, EventPlace, Key, LEVEL_MAX,
    Ledger, Message, Products, RequestResult, Restore, TenantId,
};
use products::Business;
use products::closure::{Action, Terms, Wallet};
use proptest::prelude::*;

use super::{
    ACCOUNTS, Group, SHARDS, account, assert_cut_adds_up, claim, commands, envelope, make, pay,
    shards,
};
use crate::envelopes::short_path::General;
use crate::properties::sampled;
use crate::world::{START, request};

const GREETING: &str = "恭喜发财";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Text {
    None,
    /// The shards have no seed yet.
    Plain,
    Encrypted,
}

impl Group {
    /// The sender has paid for an envelope on shard 0, with five shares of 10.
    fn greeted(products: &'static dyn Products, level: u32, text: Text, sender: u16) -> Self {
        let mut group = Self::opened(products, level);
        for ledger in group.ledgers.iter_mut().filter(|_| text != Text::Plain) {
            let entropy = AuditEntry::Entropy(Secret([7; 16])).request(Key::from_u128(1));
            let batch = Batch::new(START, vec![entropy]).unwrap();
            ledger.apply(ledger.index() + 1, &batch, &ledger.begin_fetch());
        }
        let mut make = request(0, make(sender));
        if text != Text::None {
            let greeting = Annotation::new(GREETING.into(), BTreeMap::new()).unwrap();
            make.attach(|it| it.annotation = greeting);
        }
        group.apply([make.command, pay(sender, envelope().payee(), 50)]);
        group.settle();
        group
    }

    /// Moves all history into the volumes.
    fn spill(&mut self) {
        for (ledger, volume) in self.ledgers.iter_mut().zip(&mut self.volumes) {
            let history = ledger.freeze_history();
            volume.extend(history.records().map(|record| (record.key, record.value)));
            ledger.evict(history.number());
        }
    }

    /// Also empties the caches, as on a replica that has restarted.
    fn restart(&mut self, products: &'static dyn Products) {
        self.spill();
        for ledger in &mut self.ledgers {
            let mut restore = Restore::new(ledger.books());
            ledger.freeze().pages().for_each(|(name, value)| restore.page(&name, &value).unwrap());
            *ledger = restore.finish().unwrap().with_products(products);
        }
    }

    /// The greeting as an account's shard reads it by itself.
    fn greeting(&self, number: u16) -> Option<String> {
        let (place, scan) = (usize::from(number % SHARDS), Annotated::Order(envelope()).scan());
        let (recent, (from, to)) = (self.ledgers[place].recent_children(&scan), scan.key_range());
        let cold = self.volumes[place].range(from..to).next_back().map(|(_, it)| &it[..]);
        let value = recent.first().map(|it| &it.value[..]).or(cold)?;
        Some(self.ledgers[place].read_annotation(value)?.annotation.memo().to_owned())
    }

    fn is_quiet(&self) -> bool {
        let has_read = |to: &Ledger, from: &Ledger| {
            to.inbox(from.books().shard) == from.last_sent(to.books().shard)
        };
        self.ledgers.iter().all(|to| self.ledgers.iter().all(|from| has_read(to, from)))
    }

    /// What an account's holder sees, without the places in the log.
    fn seen(&self, number: u16) -> impl PartialEq + std::fmt::Debug + use<> {
        let (ledger, id) = (&self.ledgers[usize::from(number % SHARDS)], account(number));
        let lines = ledger.postings(&id, None, 99).into_iter();
        let first = EventPlace { index: 0, number: 0 };
        let events = ledger.events(id, first, EventFilter::WithoutPostings, 99).into_iter();
        (
            lines.map(|it| (it.counter, it.amount, it.balance, it.kind)).collect::<Vec<_>>(),
            events.map(|(_, it)| (it.order, it.what)).collect::<Vec<_>>(),
            self.greeting(number),
        )
    }

    /// Tells one shard of an erasure, which the others may hear of later.
    fn erasure(&self, shard: u16, wallet: u16) -> Command {
        let from = shards().meta();
        let erased = Message::Privacy(Box::new(PrivacyMessage::Erased(account(wallet))));
        let message = Some((self.ledgers[usize::from(shard)].inbox(from) + 1, erased));
        Command::Deliver { books: account(shard), from, acked: 0, message }
    }
}

fn is_posted(said: &RequestResult) -> bool {
    said.now().is_some_and(|answer| answer.outcome.is_ok())
}

#[test]
fn a_greeting_arrives_with_its_share_and_delays_no_other_payment() {
    for (text, restarts) in
        [Text::Plain, Text::Encrypted].into_iter().flat_map(|it| [(it, false), (it, true)])
    {
        let mut group = Group::greeted(&Business, LEVEL_MAX, text, 0);
        group.spill();
        if restarts {
            group.restart(&Business);
        }
        let answers = group.apply([claim(1), pay(0, account(1), 5), pay(1, account(0), 1_015)]);
        assert!(answers.iter().all(is_posted) && group.is_quiet(), "{text:?}: {answers:?}");
        assert_eq!([1, 2].map(|it| group.greeting(it)), [Some(GREETING.into()), None], "{text:?}");
    }
}

#[test]
fn below_its_level_a_greeting_takes_the_channel_and_ends_the_same() {
    let [old, new] = [LEVEL_4, LEVEL_MAX].map(|level| {
        let mut group = Group::greeted(&Business, level, Text::Encrypted, 0);
        for receiver in [1, 2, 3, 4, 5] {
            group.apply([claim(receiver)]);
            let is_direct = level > LEVEL_4 || receiver % SHARDS == 0;
            assert_eq!(group.is_quiet(), is_direct, "level {level}, receiver {receiver}");
            group.settle();
        }
        (0..ACCOUNTS).map(|it| group.seen(it)).collect::<Vec<_>>()
    });
    assert_eq!(old, new);
}

#[test]
fn an_erasure_reaches_a_greeting_that_was_handed_over() {
    let mut group = Group::greeted(&Business, LEVEL_MAX, Text::Encrypted, 0);
    group.apply((1..=5).map(claim).chain([pay(0, account(3), 950)]));
    group.spill();
    let stored = group.volumes.iter().flat_map(BTreeMap::values);
    assert!(!stored.flat_map(|it| it.windows(GREETING.len())).any(|it| it == GREETING.as_bytes()));
    assert_eq!([1, 2].map(|it| group.greeting(it).unwrap()), [GREETING; 2]);

    let account = account(0);
    let order = Wallet { tenant: TenantId(0), account }.closure();
    let (currency, terms) = (ledger::Currency::CNY, Terms { account }.encode());
    let actions = [Action::Close { account, to_card: None }, Action::Erase(account)];
    let actions = actions.map(|it| Command::Act { order, action: it.encode() });
    let make = Command::Make { order, currency, terms, seed: [0; 32] };
    for command in [make].into_iter().chain(actions) {
        group.apply([command]);
        group.settle();
        group.outcome(group.requests.last().unwrap()).unwrap();
    }
    assert_eq!([0, 1, 2].map(|it| group.greeting(it).unwrap()), [""; 3]);
}

#[derive(Clone, Copy, Debug)]
enum Then {
    Nothing,
    Settle,
    Spill,
    /// Only one of the two groups.
    Restart(usize),
    EraseOn(u16),
}

fn thens() -> impl Strategy<Value = Then> {
    prop_oneof![
        4 => Just(Then::Nothing),
        5 => Just(Then::Settle),
        1 => Just(Then::Spill),
        1 => (0..2_usize).prop_map(Then::Restart),
        1 => (0..SHARDS).prop_map(Then::EraseOn),
    ]
}

proptest! {
    #![proptest_config(sampled(400))]

    #[test]
    fn a_share_that_skips_the_channel_leaves_the_same_state(
        level in prop::sample::select(vec![LEVEL_4, LEVEL_MAX, LEVEL_MAX]),
        text in prop::sample::select(vec![Text::None, Text::Plain, Text::Encrypted]),
        sender in 0..2_u16,
        entries in prop::collection::vec((commands(), 0..=ACCOUNTS, thens()), 1..12),
    ) {
        let products: [&dyn Products; 2] = [&Business, &General];
        let mut groups = products.map(|it| Group::greeted(it, level, text, sender));
        for (command, receiver, then) in entries {
            if let Then::Restart(which) = then {
                groups[which].restart(products[which]);
            }
            let [short, general] = groups.each_mut().map(|group| {
                let answers = group.apply([command.clone(), claim(receiver)]);
                match then {
                    Then::Nothing | Then::Restart(_) => {}
                    Then::Settle => group.settle(),
                    Then::Spill => group.spill(),
                    Then::EraseOn(shard) => assert!(is_posted(&group.apply([group.erasure(shard, sender)])[0])),
                }
                (answers, group.ledgers.iter().map(Ledger::digest).collect::<Vec<_>>())
            });
            prop_assert_eq!(short, general);
        }
        let [mut group, _] = groups;
        group.apply([Command::Cut { books: account(0), cut: 1 }]);
        group.settle();
        assert_cut_adds_up(&group);
    }
}
