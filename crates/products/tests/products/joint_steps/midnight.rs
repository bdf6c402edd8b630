//! How many due orders an entry runs on the 16 shards of one group.

use ledger::feature::LEVEL_5;
use ledger::{
    AccountId, AccountKind, Batch, Books, Command, Currency, GroupEntry, GroupId, LEVEL_MAX,
    Ledger, OrderId, Participant, Shards, Time,
};
use products::Business;
use products::envelope::{Split, Terms};

use super::{OPENING, minor};
use crate::world::{START, request};

const GROUPED: u16 = 16;

/// More on each shard than one step may run.
const ENVELOPES: u16 = 300;

/// After every envelope's deadline.
const LATER: Time = Time(START.0 + 25 * 3_600_000);

fn wallet(shard: u16, number: u16) -> AccountId {
    let slot = Shards::new(GROUPED).unwrap().first_slot(shard);
    AccountId::in_slot(u128::from(number + 1) << 20, slot)
}

fn transfer(debit: AccountId, credit: AccountId) -> Command {
    Command::Transfer { debit, credit, amount: minor(1), currency: Currency::CNY }
}

/// Shards with envelopes of one minor unit, which all expire at once.
struct Midnight {
    ledgers: Vec<Ledger>,
    keys: u64,
}

impl Midnight {
    /// The first `busy` shards have envelopes.
    fn new(level: u32, busy: u16) -> Self {
        let ledger = |shard| {
            let books = Books { shard, shards: Shards::new(GROUPED).unwrap() };
            let mut ledger = Ledger::new(books).with_products(&Business);
            ledger.start_at_level(level).unwrap();
            ledger
        };
        let mut group = Self { ledgers: (0..GROUPED).map(ledger).collect(), keys: 0 };
        let (currency, kind, opening) = (Currency::CNY, AccountKind::Wallet, Some(minor(OPENING)));
        for sender in (0..busy).map(|shard| wallet(shard, 0)) {
            let mut commands = vec![Command::Open { account: sender, currency, kind, opening }];
            for number in 1..=u128::from(ENVELOPES) {
                let order = OrderId::new(AccountKind::Envelope, number << 20, sender.slot());
                let terms = Terms { sender, total: minor(1), shares: 1, split: Split::Even };
                let terms = terms.encode();
                commands.push(Command::Make { order, currency, terms, seed: [0; 32] });
                commands.push(transfer(sender, order.payee()));
            }
            group.apply(START, commands);
        }
        group.apply(START, vec![Command::Open { account: wallet(0, 1), currency, kind, opening }]);
        assert_eq!(group.open(), i128::from(busy * ENVELOPES));
        group
    }

    /// The envelopes that have not expired yet.
    fn open(&self) -> i128 {
        let control = (Currency::CNY, AccountKind::Envelope);
        self.ledgers.iter().filter_map(|ledger| ledger.totals().get(&control)).sum()
    }

    fn apply(&mut self, at: Time, commands: Vec<Command>) {
        let keyed = (self.keys..).zip(commands);
        let requests: Vec<_> = keyed.map(|(key, command)| request(key, command)).collect();
        self.keys += requests.len() as u64;
        let mut entry = GroupEntry::new(GroupId::new(0..=GROUPED - 1, 1).unwrap());
        entry.read(&Batch::new(at, requests).unwrap().encode().unwrap(), &self.ledgers[0]).unwrap();
        entry.share_timers(self.ledgers.iter());
        let fetched: Vec<_> = self.ledgers.iter().map(Ledger::begin_fetch).collect();
        let all = self.ledgers.iter_mut().zip(&fetched);
        let mut all: Vec<_> =
            all.map(|(it, fetched)| Some(Participant::new(it, fetched))).collect();
        let (answers, _) = entry.apply(&mut all).unwrap();
        assert!(answers.iter().all(|said| said.now().unwrap().outcome.is_ok()), "{answers:?}");
    }

    /// The envelopes that an entry of payments on the first shard expires.
    fn expired_beside(&mut self, payments: usize) -> i128 {
        let before = self.open();
        self.apply(LATER, vec![transfer(wallet(0, 1), wallet(0, 0)); payments]);
        before - self.open()
    }

    fn expired_in_a_round(&mut self) -> i128 {
        let before = self.open();
        for ledger in &mut self.ledgers {
            ledger.apply(ledger.index() + 1, &Batch::round(LATER), &ledger.begin_fetch());
        }
        before - self.open()
    }
}

#[test]
fn the_shards_of_a_group_share_the_timers_of_an_entry() {
    let mut group = Midnight::new(LEVEL_MAX, GROUPED);
    assert_eq!(group.expired_beside(1), 130);
    assert_eq!(group.expired_in_a_round(), 0);
    assert_eq!(group.expired_beside(0), 256);
    assert_eq!(group.expired_beside(160), 256 + 15 * 28, "idle shards keep up under load");
}

#[test]
fn the_only_shard_with_due_orders_gets_a_whole_empty_entry() {
    let mut group = Midnight::new(LEVEL_MAX, 1);
    assert_eq!([group.expired_beside(0), group.expired_beside(0)], [256, 44]);
}

#[test]
fn at_level_5_each_step_has_its_own_timers() {
    let mut group = Midnight::new(LEVEL_5, 2);
    assert_eq!(group.expired_beside(1), 10 + 256);
    assert_eq!(group.expired_in_a_round(), 256 + 44);
}
