//! Sends 20,000 requests of every kind, and sends them all again after each event that could lose
//! outcomes: a leader dies, a replica built from a snapshot leads, and every node restarts. Each
//! must have one effect and one answer.
//!
//! A planted bug loses outcomes on purpose, and must be detected.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    clippy::print_stderr,
    reason = "a test that cannot go on has failed"
)]

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use client::{
    Account, AccountId, Amount, Authority, Currency, Error, FreezeScope, Hold, HoldId, Leg, Money,
    NewEnvelope, Piece, Position, Posted, Request, Split, Time, TransferId,
};
use futures::TryStreamExt as _;
use ledger::Shards;

use crate::support::bank::{Answer, Bank};
use crate::support::{Cluster, until};

const SHARDS: u16 = 3;

const REQUESTS: usize = 20_000;

/// Requests per round. Later rounds use the holds and transfers of earlier ones.
const ROUND: usize = 2_000;

/// Checkpoints so frequent that all but the latest outcomes leave memory, and the log is purged.
const OFTEN: &str = "\n[store]\ncheckpoint_log_bytes = 131072\n";

/// Accounts per shard, and their opening balance, which some requests exceed.
const ACCOUNTS: u16 = 16;
const OPENING: u64 = 20_000;

/// Longer than the test.
const HOLD_FOR: Duration = Duration::from_secs(30 * 86_400);

#[test]
fn twenty_thousand_requests_have_one_effect_and_one_answer_whatever_happens() {
    let mut cluster = Cluster::builder().nodes(3).shards(SHARDS).config(OFTEN).start();
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let [named, stranger] = claims_of_a_directed_envelope(&bank);
    let code = |claim| {
        bank.answers(&[claim]).remove(0).err().and_then(|why| why.code().map(str::to_owned))
    };
    assert_eq!(code(&stranger).as_deref(), Some("ENVELOPE_FOR_OTHERS"));
    let all = Everything::ask(&bank, REQUESTS);
    all.count();
    let books = bank.books();

    let dead = cluster.leader_of(0);
    cluster.kill_node(dead);
    all.ask_again(&bank, "the leader of shard 0 was killed");
    assert_eq!(bank.books(), books, "after the leader's death");

    let heir = replace(&mut cluster, dead);
    lead_everywhere(&cluster, heir);
    all.ask_again(&bank, "a replica that came by snapshot leads");
    for shard in 0..SHARDS {
        assert_eq!(cluster.leader_of(shard.into()), heir, "it still leads shard {shard}");
    }
    assert_eq!(bank.books(), books, "under the new leader");

    let ids = cluster.ids();
    for id in &ids {
        cluster.kill_node(*id);
    }
    for id in &ids {
        cluster.start_node(*id);
    }
    all.ask_again(&bank, "every node was restarted");
    assert_eq!(bank.books(), books, "after the restart");

    // An empty envelope rejects claims without the log. It must still replay a key whose outcome
    // has left memory.
    assert_eq!(code(&named), None);
    assert_eq!(code(&stranger).as_deref(), Some("ENVELOPE_FOR_OTHERS"));
    for shard in 0..SHARDS {
        cluster.settled_of(shard.into());
    }
}

/// Sends an envelope to one receiver. Returns that receiver's claim, and another account's.
fn claims_of_a_directed_envelope(bank: &Bank) -> [Request; 2] {
    let (amount, currency) = (Amount::from_minor(5).unwrap(), Currency::CNY);
    let people = [(); 2].map(|()| {
        let open = Request::open_account(currency).with_opening(amount);
        bank.answers(&[&open]).remove(0).unwrap().account.unwrap()
    });
    let split = Split::Directed(vec![(people[0], amount)]);
    let new = NewEnvelope::new(people[1], Money { amount, currency }, split);
    let sent = until("it is sent", || bank.runtime.block_on(bank.client.send_envelope(&new)).ok());
    people.map(|receiver| Request::claim_envelope(sent.envelope.unwrap(), receiver))
}

#[test]
fn a_cluster_that_forgets_rejections_is_detected() {
    let cluster =
        Cluster::builder().shards(SHARDS).config(OFTEN).plant("forget-rejections").start();
    let bank = Bank::open(&cluster.endpoint);
    let all = Everything::ask(&bank, ROUND);
    let wrong = all.wrong(&bank);
    eprintln!("{} of {ROUND} answers are wrong; {:?}", wrong.len(), wrong.first());
    assert!(!wrong.is_empty(), "the planted bug was not detected");
}

/// Replaces a dead node. The logs are purged, so the new node gets snapshots.
fn replace(cluster: &mut Cluster, dead: u64) -> u64 {
    let heir = cluster.ids().into_iter().max().unwrap() + 1;
    let alive: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != dead).collect();
    for shard in 0..SHARDS.into() {
        let is_cut = |id: &u64| cluster.status_of(*id, shard).is_some_and(|at| at.purged_index > 0);
        until("the log is purged", || alive.iter().all(is_cut).then_some(()));
    }
    let address = cluster.join_node(heir);
    operate(cluster, &format!("replace-node {dead} {heir} {address}"));
    cluster.forget_node(dead);
    // A node purges its log shortly after installing a snapshot, so a purged log proves that it got
    // one.
    for shard in 0..SHARDS.into() {
        let is_cut = || cluster.status_of(heir, shard).filter(|at| at.purged_index > 0);
        until("it keeps the shard, and has it from a snapshot", is_cut);
    }
    heir
}

/// Transfers the leadership of every shard to a node.
fn lead_everywhere(cluster: &Cluster, node: u64) {
    for shard in 0..SHARDS.into() {
        until("it leads", || {
            if cluster.leader_of(shard) == node {
                return Some(());
            }
            // This can fail while the node is behind or unknown to its peers, so retry.
            try_to(cluster, &format!("transfer-leader {shard} {node}"));
            None
        });
    }
}

fn operate(cluster: &Cluster, words: &str) {
    until(words, || try_to(cluster, words).then_some(()));
}

/// Runs a cluster command. Returns whether it succeeded.
fn try_to(cluster: &Cluster, words: &str) -> bool {
    let topology = cluster.topology().display();
    let (code, _, said) = cluster.run(&format!("cluster {words} --topology {topology} --yes"));
    if code != 0 {
        eprintln!("cluster {words}: {said}");
    }
    code == 0
}

/// Every request, with its first answer.
struct Everything {
    asked: Vec<(Kind, Request, Answer)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Within,
    Across,
    Legs,
    Hold,
    Post,
    Void,
    Reverse,
    Freeze,
}

impl Everything {
    /// Sends `count` random requests, and records each outcome.
    fn ask(bank: &Bank, count: usize) -> Self {
        let began = Instant::now();
        let mut draw = Draw::new(bank);
        let mut asked = Vec::new();
        while asked.len() < count {
            let drawn: Vec<_> = (0..ROUND).map(|_| draw.next()).collect();
            let requests: Vec<&Request> = drawn.iter().map(|(_, request)| request).collect();
            let answers = bank.answers(&requests);
            for ((kind, request), answer) in drawn.into_iter().zip(answers) {
                draw.learn(kind, &answer);
                asked.push((kind, request, answer));
            }
        }
        eprintln!("{} requests in {:?}", asked.len(), began.elapsed());
        Self { asked }
    }

    /// Checks that each kind of request and of outcome occurred often enough.
    fn count(&self) {
        let mut kinds: BTreeMap<Kind, usize> = BTreeMap::new();
        let mut ends: BTreeMap<String, usize> = BTreeMap::new();
        for (kind, _, answer) in &self.asked {
            *kinds.entry(*kind).or_default() += 1;
            let end = answer.as_ref().err().and_then(Error::code).unwrap_or("posted");
            *ends.entry(end.to_owned()).or_default() += 1;
        }
        eprintln!("{kinds:?}, {ends:?}");
        assert!(kinds.len() == 8 && kinds.values().all(|count| *count >= 200), "{kinds:?}");
        for end in
            ["posted", "INSUFFICIENT", "RETURNED", "ACCOUNT_FROZEN", "HOLD_ENDED", "HOLD_EXCEEDED"]
        {
            assert!(ends.get(end).is_some_and(|count| *count >= 50), "{end}: {ends:?}");
        }
    }

    /// Resends every request, and checks that each replays its first answer.
    fn ask_again(&self, bank: &Bank, when: &str) {
        let began = Instant::now();
        let wrong = self.wrong(bank);
        assert_eq!(wrong.first(), None, "{when}: {} answers are wrong", wrong.len());
        let count = self.asked.len();
        eprintln!("{when}: {count} replays in {:?}, each with its one answer", began.elapsed());
    }

    /// Resends every request. Returns those whose answer has changed.
    fn wrong(&self, bank: &Bank) -> Vec<String> {
        let requests: Vec<&Request> = self.asked.iter().map(|(_, request, _)| request).collect();
        let answers = bank.answers(&requests);
        assert_eq!(answers.len(), self.asked.len());
        let mut wrong = Vec::new();
        for ((kind, request, first), now) in self.asked.iter().zip(answers) {
            let then = replayed(first.clone());
            if now != then {
                wrong.push(format!("{kind:?} {request:?} was answered {then:?}, and now {now:?}"));
            }
        }
        wrong
    }
}

/// The expected replay of an answer.
fn replayed(first: Answer) -> Answer {
    match first {
        Ok(posted) => Ok(Posted { replayed: true, ..posted }),
        Err(Error::Rejected { code, message, metadata, .. }) => {
            Err(Error::Rejected { code, message, metadata, replayed: true })
        }
        Err(Error::PartlyPaid { message, metadata, .. }) => {
            Err(Error::PartlyPaid { message, metadata, replayed: true })
        }
        Err(other) => panic!("not an outcome: {other:?}"),
    }
}

/// Generates random requests.
struct Draw {
    rng: u64,
    accounts: Vec<AccountId>,
    /// Accounts that were never opened.
    nobodies: Vec<AccountId>,
    shards: Shards,
    holds: VecDeque<HoldId>,
    transfers: VecDeque<(TransferId, AccountId)>,
    /// The payees of the unanswered transfers, in order.
    credits: VecDeque<AccountId>,
}

impl Draw {
    fn new(bank: &Bank) -> Self {
        let shards = Shards::new(SHARDS).unwrap();
        let id = |number: u128, shard: u16| {
            AccountId::in_slot((number + 1) << 64, shards.first_slot(shard))
        };
        let of_all = |number: u128| (0..SHARDS).map(move |shard| id(number, shard));
        let accounts: Vec<AccountId> = (0..ACCOUNTS.into()).flat_map(of_all).collect();
        let opening = Money::minor(OPENING, Currency::CNY).unwrap().amount;
        let open = |account: &AccountId| {
            Request::open_account(Currency::CNY).with_account(*account).with_opening(opening)
        };
        let opens: Vec<Request> = accounts.iter().map(open).collect();
        for opened in bank.answers(&opens.iter().collect::<Vec<_>>()) {
            opened.unwrap();
        }
        Self {
            rng: 0x2545_f491_4f6c_dd1d,
            accounts,
            nobodies: of_all(ACCOUNTS.into()).collect(),
            shards,
            holds: VecDeque::new(),
            transfers: VecDeque::new(),
            credits: VecDeque::new(),
        }
    }

    fn below(&mut self, count: usize) -> usize {
        self.rng ^= self.rng << 13;
        self.rng ^= self.rng >> 7;
        self.rng ^= self.rng << 17;
        usize::try_from(self.rng % u64::try_from(count).unwrap()).unwrap()
    }

    fn account(&mut self) -> AccountId {
        let place = self.below(self.accounts.len());
        self.accounts[place]
    }

    /// An amount that is usually affordable.
    fn money(&mut self) -> Money {
        let most = if self.below(8) == 0 { 100_000 } else { 1_000 };
        Money::minor(1 + u64::try_from(self.below(most)).unwrap(), Currency::CNY).unwrap()
    }

    fn next(&mut self) -> (Kind, Request) {
        match self.below(20) {
            0..10 => self.transfer(),
            10..12 => self.legs(),
            12..15 => self.hold(),
            15 | 16 => self.post(),
            17 => self.void(),
            18 => self.reverse(),
            _ => self.freeze(),
        }
    }

    fn transfer(&mut self) -> (Kind, Request) {
        let from = self.account();
        let mut to = self.account();
        while to == from {
            to = self.account();
        }
        if self.below(10) == 0 {
            let place = self.below(self.nobodies.len());
            to = self.nobodies[place];
        }
        self.credits.push_back(to);
        let is_within = self.shards.shard(from.slot()) == self.shards.shard(to.slot());
        let kind = if is_within { Kind::Within } else { Kind::Across };
        (kind, Request::transfer(from, to, self.money()))
    }

    /// Two or three payees, sometimes including a missing account.
    fn legs(&mut self) -> (Kind, Request) {
        let debit = self.account();
        let mut legs = Vec::new();
        while legs.len() < 2 + self.below(2) {
            let credit = if self.below(20) == 0 { self.nobodies[0] } else { self.account() };
            if credit != debit {
                legs.push(Leg { debit, credit, amount: self.money().amount });
            }
        }
        (Kind::Legs, Request::multi_transfer(debit, Currency::CNY, &legs))
    }

    fn hold(&mut self) -> (Kind, Request) {
        let from = self.account();
        let mut to = self.account();
        while to == from {
            to = self.account();
        }
        (Kind::Hold, Request::place_hold(from, to, self.money(), HOLD_FOR))
    }

    /// Posts part or all of a hold. Sometimes the amount is too large, or the hold has ended.
    fn post(&mut self) -> (Kind, Request) {
        let Some(hold) = self.some_hold() else { return self.hold() };
        let some = Amount::from_minor(1 + u64::try_from(self.below(1_200)).unwrap()).unwrap();
        let amount = (self.below(3) > 0).then_some(some);
        (Kind::Post, Request::post_hold(hold, amount, self.below(2) == 0))
    }

    fn void(&mut self) -> (Kind, Request) {
        let Some(hold) = self.some_hold() else { return self.hold() };
        (Kind::Void, Request::void_hold(hold))
    }

    /// A recent hold, in any state.
    fn some_hold(&mut self) -> Option<HoldId> {
        let place = self.below(self.holds.len().max(1));
        self.holds.get(place).copied()
    }

    fn reverse(&mut self) -> (Kind, Request) {
        let place = self.below(self.transfers.len().max(1));
        let Some((transfer, credit)) = self.transfers.get(place).copied() else {
            return self.hold();
        };
        (Kind::Reverse, Request::reverse_transfer(transfer, credit))
    }

    /// Freezes or unfreezes the first account, so that some of its payments are rejected.
    fn freeze(&mut self) -> (Kind, Request) {
        let account = self.accounts[0];
        let request = if self.below(2) == 0 {
            Request::freeze_account(account, FreezeScope::All, Authority::User)
        } else {
            Request::unfreeze_account(account, Authority::User)
        };
        (Kind::Freeze, request)
    }

    /// Records an outcome for later requests to use.
    fn learn(&mut self, kind: Kind, answer: &Answer) {
        match kind {
            Kind::Within | Kind::Across => {
                let credit = self.credits.pop_front().unwrap();
                if let Ok(posted) = answer {
                    self.transfers.push_back((posted.transfer, credit));
                }
            }
            Kind::Hold => self.holds.extend(answer.as_ref().ok().and_then(|posted| posted.hold)),
            Kind::Legs | Kind::Post | Kind::Void | Kind::Reverse | Kind::Freeze => {}
        }
        for _ in 200..self.holds.len() {
            self.holds.pop_front();
        }
        for _ in 2_000..self.transfers.len() {
            self.transfers.pop_front();
        }
    }
}

/// Accounts and active holds, without their log positions.
type Books = (Vec<Account>, Vec<Hold>);

/// A placeholder position.
const NOWHERE: Position = Position { index: 0, time: Time(0) };

impl Bank {
    /// A consistent snapshot of all accounts and holds.
    fn books(&self) -> Books {
        until("everything can be read", || {
            let pieces = self.runtime.block_on(async {
                self.client.read_all(None).await?.try_collect::<Vec<Piece>>().await
            });
            let (mut accounts, mut holds) = (Vec::new(), Vec::new());
            for piece in pieces.ok()? {
                match piece {
                    Piece::Accounts(found) => {
                        let still = |record| Account { position: NOWHERE, ..record };
                        accounts.extend(found.into_iter().map(|found| still(found.record)));
                    }
                    Piece::Holds(found) => {
                        let still = |record| Hold { position: NOWHERE, ..record };
                        holds.extend(found.into_iter().map(|found| still(found.record)));
                    }
                    Piece::Channels(channels) => {
                        // Retry until the money in transit has arrived.
                        if !channels.is_empty() {
                            return None;
                        }
                    }
                    Piece::Summary(summary) => {
                        assert_eq!(summary.audit.discrepancies, [""; 0], "the books add up");
                    }
                }
            }
            Some((accounts, holds))
        })
    }
}
