//! For random histories, ledgers that book plain legs in place, and log payments in runs, cannot be told from ledgers that take the
//! general path.

use std::fmt::Debug;

use ledger::batch::RunWriter;
use ledger::feature::LEVEL_4;
use ledger::runs::Stored;
use ledger::{
    AccountId, AccountKind, Authority, Batch, Books, Command, Currency, Decided, EventFilter,
    EventPlace, FreezeScope, GroupEntry, GroupId, HoldId, Image, LEVEL_MAX, Ledger, OrderId,
    Participant, Request, Restore, Slot, TenantId, Time,
};
use products::envelope::{Action, Split, Terms};
use products::{Business, endpoint};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use super::{OPENING, SHARDS, account, minor, pay, shards};
use crate::properties::sampled;
use crate::scores::opening_verified;
use crate::world::{START, request};

const TENANT: TenantId = TenantId(1);

/// A wallet whose postings go to a webhook, and one whose payments a score counts.
const FOLLOWED: u16 = 1;
const METERED: u16 = 5;

/// The accounts below this one are wallets in yuan.
const OVERDRAFT: u16 = 6;
const EXTERNAL: u16 = 7;
const PROTECTED: u16 = 8;
const STRANGER: u16 = 9;
const DOLLARS: std::ops::Range<u16> = 10..14;
const UNOPENED: u16 = 14;

const ENVELOPES: u16 = 3;

#[derive(Clone, Debug)]
enum Turn {
    /// One entry of the group.
    Joint(Vec<Call>),
    /// An entry for each shard, as between groups.
    Apart(Vec<Call>),
    Deliver(u16, u16),
    /// Delivers all messages, so that payments can be direct again.
    Settle,
    Wait(u64),
}

#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "nearly all are new")]
enum Call {
    New(TenantId, Command),
    /// Sends the request before it again.
    Retry,
    /// A state cut on a shard.
    Cut(u16),
}

fn dollars() -> Currency {
    Currency::from_code("USD").unwrap()
}

fn envelope(number: u16) -> OrderId {
    OrderId::new(AccountKind::Envelope, u128::from(number + 1) << 20, account(number).slot())
}

fn due_to(peer: u16, shard: u16) -> AccountId {
    AccountKind::DueTo(peer).system_id(Currency::CNY, shards().first_slot(shard))
}

fn opening(number: u16) -> Call {
    let (kind, opening) = match number {
        OVERDRAFT => (AccountKind::Overdraft, None),
        EXTERNAL => (AccountKind::External, None),
        _ => (AccountKind::Wallet, Some(minor(OPENING))),
    };
    let currency = if DOLLARS.contains(&number) { dollars() } else { Currency::CNY };
    let mut open = request(0, Command::Open { account: account(number), currency, kind, opening });
    if number == PROTECTED {
        open.attach(|it| it.protected = Some(true));
    }
    Call::New(if number == STRANGER { TenantId(6) } else { TENANT }, open.command)
}

fn sending(number: u16) -> [Call; 2] {
    let (sender, order) = (account(number), envelope(number));
    let terms = Terms { sender, total: minor(40), shares: 4, split: Split::Even }.encode();
    let make = Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] };
    [make, pay(number, order.payee(), 40)].map(|command| Call::New(TENANT, command))
}

fn watching() -> impl Iterator<Item = Call> {
    let followed = account(FOLLOWED);
    let order = OrderId::new(AccountKind::Endpoint, followed.to_u128(), followed.slot());
    let terms = endpoint::Terms { account: followed, url: "https://shop.example/".to_owned() };
    let (terms, currency) = (terms.encode(), Currency::CNY);
    let follow = Command::Make { order, currency, terms, seed: endpoint::begins_after(0) };
    opening_verified(account(METERED)).chain([follow]).map(|command| Call::New(TENANT, command))
}

fn accounts() -> impl Strategy<Value = AccountId> {
    prop_oneof![
        12 => (0..OVERDRAFT).prop_map(account),
        8 => (OVERDRAFT..=UNOPENED).prop_map(account),
        1 => (0..SHARDS, 0..SHARDS).prop_map(|(peer, shard)| due_to(peer, shard)),
    ]
}

fn commands() -> impl Strategy<Value = Command> {
    let transfer = |currency| {
        move |(debit, credit, units): (AccountId, AccountId, u64)| Command::Transfer {
            debit,
            credit,
            amount: minor(units),
            currency,
        }
    };
    let in_dollars = || DOLLARS.prop_map(account);
    let scopes = select(vec![FreezeScope::Debit, FreezeScope::All]);
    let (authority, currency) = (Authority::User, Currency::CNY);
    prop_oneof![
        20 => (accounts(), accounts(), 1..600_u64).prop_map(transfer(currency)),
        3 => (in_dollars(), in_dollars(), 1..600_u64).prop_map(transfer(dollars())),
        6 => (0..ENVELOPES, accounts()).prop_map(|(number, receiver)| {
            Command::Act { order: envelope(number), action: Action::Open { receiver }.encode() }
        }),
        1 => (accounts(), scopes).prop_map(move |(account, scope)| Command::Freeze { account, scope, authority }),
        1 => accounts().prop_map(move |account| Command::Unfreeze { account, authority }),
        1 => accounts().prop_map(|account| Command::Close { account }),
        2 => (accounts(), accounts(), any::<u64>()).prop_map(move |(debit, credit, id)| {
            let hold = HoldId::in_slot(u128::from(id) << 12, debit.slot());
            Command::Hold { debit, hold, credit, amount: minor(500), currency, timeout_ms: 500 }
        }),
    ]
}

fn turns() -> impl Strategy<Value = Turn> {
    let calls = || {
        let call = prop_oneof![
            30 => commands().prop_map(|command| Call::New(TENANT, command)),
            2 => commands().prop_map(|command| Call::New(TenantId(0), command)),
            2 => Just(Call::Retry),
            1 => (0..SHARDS).prop_map(Call::Cut),
        ];
        vec(call, 1..16)
    };
    prop_oneof![
        5 => calls().prop_map(Turn::Joint),
        1 => calls().prop_map(Turn::Apart),
        2 => (0..SHARDS, 0..SHARDS).prop_map(|(from, to)| Turn::Deliver(from, to)),
        4 => Just(Turn::Settle),
        2 => select(vec![1, 1_000, 1_000, 9 * 3_600_000]).prop_map(Turn::Wait),
    ]
}

struct Shards {
    ledgers: Vec<Ledger>,
    at: Time,
    sent: Vec<Request>,
    has_runs: bool,
}

impl Shards {
    fn new(level: u32, is_short: bool) -> Self {
        let begin = |shard| {
            let ledger = Ledger::new(Books { shard, shards: shards() }).with_products(&Business);
            let mut ledger = if is_short { ledger } else { ledger.without_plain_legs() };
            ledger.start_at_level(level).unwrap();
            ledger
        };
        let ledgers = (0..SHARDS).map(begin).collect();
        Self { ledgers, at: START, sent: Vec::new(), has_runs: is_short }
    }

    fn requests(&mut self, calls: &[Call]) -> Vec<Request> {
        let first = self.sent.len();
        for (call, key) in calls.iter().zip(first as u64..) {
            let next = match call {
                Call::New(tenant, command) => {
                    Request { tenant: *tenant, ..request(key, command.clone()) }
                }
                Call::Retry => self.sent.last().unwrap().clone(),
                Call::Cut(shard) => {
                    request(key, Command::StateCut { books: account(*shard), cut: key })
                }
            };
            self.sent.push(next);
        }
        self.sent[first..].to_vec()
    }

    fn step(&mut self, shard: u16, requests: &[Request]) -> Decided {
        let mut records = RunWriter::default();
        requests.iter().for_each(|request| records.push(request, self.has_runs).unwrap());
        let head = Batch::head(self.at, requests.len().try_into().unwrap());
        let batch = Batch::decode(&[&head, records.bytes()].concat());
        let ledger = &mut self.ledgers[usize::from(shard)];
        ledger.apply(ledger.index() + 1, &batch.unwrap(), &ledger.begin_fetch())
    }

    /// No history leaves memory, so there is nothing to fetch.
    fn take(&mut self, turn: &Turn) -> Vec<Decided> {
        match turn {
            Turn::Joint(calls) => {
                let bytes = Batch::new(self.at, self.requests(calls)).unwrap().encode().unwrap();
                let mut entry = GroupEntry::new(GroupId::new(0..=SHARDS - 1, 1).unwrap());
                entry.read(&bytes, &self.ledgers[0]).unwrap();
                let fetched: Vec<_> = self.ledgers.iter().map(Ledger::begin_fetch).collect();
                let all = self.ledgers.iter_mut().zip(&fetched);
                let all = all.map(|(it, fetched)| Some(Participant::new(it, fetched)));
                let (answers, mut decided) = entry.apply(&mut all.collect::<Vec<_>>()).unwrap();
                decided[0].answers = answers;
                decided
            }
            Turn::Apart(calls) => {
                let requests = self.requests(calls);
                let home = |it: &Request| shards().shard(Slot::of(it.command.subject()));
                let own =
                    |shard| Vec::from_iter(requests.iter().filter(|it| home(it) == shard).cloned());
                (0..SHARDS).map(|shard| self.step(shard, &own(shard))).collect()
            }
            &Turn::Deliver(from, to) => {
                let after = self.ledgers[usize::from(to)].inbox(from);
                let deliveries: Vec<_> =
                    self.ledgers[usize::from(from)].deliveries(to, after).collect();
                vec![self.step(to, &deliveries)]
            }
            Turn::Settle => {
                let pairs = (0..SHARDS).flat_map(|from| (0..SHARDS).map(move |to| (from, to)));
                let rounds = std::iter::repeat_n(pairs, 3).flatten();
                rounds.flat_map(|(from, to)| self.take(&Turn::Deliver(from, to))).collect()
            }
            Turn::Wait(ms) => {
                self.at = self.at.plus_ms(*ms);
                Vec::new()
            }
        }
    }
}

/// The pages of an image, which must restore, and the bytes of its volume.
fn stored(image: &Image, books: Books) -> Vec<(Vec<u8>, Vec<u8>)> {
    let (mut all, mut restore) = (Vec::new(), Restore::new(books));
    for (name, value) in image.pages() {
        restore.page(&name, &value).unwrap();
        all.push((name, value));
    }
    restore.finish().unwrap();
    let written = image.history().store(|stored| {
        all.push(match stored {
            Stored::Record { key, value } => (key.to_vec(), value.to_vec()),
            Stored::Run { first, packed, .. } => (first.to_vec(), packed.to_vec()),
        });
        Ok::<(), ()>(())
    });
    written.unwrap();
    all
}

fn after_step(ledger: &mut Ledger) -> impl Debug + PartialEq + use<> {
    ledger.audit().unwrap();
    let cut = ledger.take_state_image().map(|(cut, image)| (cut, stored(&image, ledger.books())));
    (ledger.digest(), ledger.totals().clone(), ledger.statement_lines(), cut)
}

fn at_end(ledger: &mut Ledger) -> impl Debug + PartialEq + use<> {
    let dues = (0..SHARDS).map(|peer| due_to(peer, ledger.books().shard));
    let read = |id: AccountId| {
        let events = ledger.events(id, EventPlace { index: 0, number: 0 }, EventFilter::All, 1_000);
        (ledger.account(&id), ledger.postings(&id, None, 1_000), events)
    };
    let statements: Vec<_> = (0..UNOPENED).map(account).chain(dues).map(read).collect();
    (statements, stored(&ledger.freeze(), ledger.books()))
}

proptest! {
    #![proptest_config(sampled(128))]

    #[test]
    fn plain_legs_leave_what_the_general_path_does(
        level in select(vec![LEVEL_4, LEVEL_MAX]),
        turns in vec(turns(), 1..30),
    ) {
        let mut short = Shards::new(level, true);
        let mut general = Shards::new(level, false);
        let calls = (0..UNOPENED).map(opening).chain((0..ENVELOPES).flat_map(sending));
        let first = Turn::Joint(calls.chain(watching()).collect());
        let answers = short.take(&first).swap_remove(0).answers;
        prop_assert!(answers.iter().all(|said| said.now().unwrap().outcome.is_ok()), "{:?}", answers);
        general.take(&first);

        for turn in &turns {
            prop_assert_eq!(short.take(turn), general.take(turn));
            for (short, general) in short.ledgers.iter_mut().zip(&mut general.ledgers) {
                prop_assert_eq!(after_step(short), after_step(general));
            }
        }
        for (short, general) in short.ledgers.iter_mut().zip(&mut general.ledgers) {
            prop_assert_eq!(at_end(short), at_end(general));
        }
    }
}
