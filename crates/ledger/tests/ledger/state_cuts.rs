//! The images of a state cut form a consistent state of the whole cluster, whatever was in flight.
//!
//! Two shards and the meta group run random payments, checkpoints and restarts. Their cross-shard
//! batches arrive late, twice or in part. Each cut's images are restored as a new cluster, in which
//! every payment must complete.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic is a test failure"
)]

use std::collections::BTreeMap;

use crate::world::{World, request};
use ledger::{
    AccountId, AccountKind, Amount, Books, Command, Currency, Image, Ledger, Message, Request,
    Restore, Shards, Standing,
};
use proptest::collection::vec;
use proptest::prelude::*;

const GROUPS: u16 = 3;
const META: u16 = 2;
const ACCOUNTS: u128 = 4;
const OPENING: u64 = 1_000;

#[derive(Clone, Debug)]
enum Step {
    /// A payment. If the payee does not exist, it is returned.
    Pay(u16, u128, u16, u128, u64),
    /// Builds a cross-shard batch of up to this many unacknowledged messages.
    Write(u16, u16, usize),
    /// Delivers a batch that was built earlier, and perhaps keeps it for a second delivery.
    Arrive(usize, bool),
    Cut(u16),
    Checkpoint(u16),
    Restart(u16),
}

fn step() -> impl Strategy<Value = Step> {
    let shard = || 0..META;
    let group = || 0..GROUPS;
    prop_oneof![
        6 => (shard(), 0..ACCOUNTS, shard(), 0..=ACCOUNTS, 1..50_u64)
            .prop_map(|(a, b, c, d, minor)| Step::Pay(a, b, c, d, minor)),
        8 => (group(), group(), 1..5_usize).prop_map(|(a, b, count)| Step::Write(a, b, count)),
        8 => (any::<usize>(), prop::bool::weighted(0.2)).prop_map(|(which, again)| Step::Arrive(which, again)),
        2 => shard().prop_map(Step::Cut),
        1 => group().prop_map(Step::Checkpoint),
        1 => group().prop_map(Step::Restart),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(256))]

    #[test]
    fn the_images_of_a_cut_are_a_cluster_in_which_everything_arrives(steps in vec(step(), 1..120)) {
        assert_eq!(play(&steps, acked_beside), [""; 0]);
    }
}

/// Computes the acknowledgement that is sent with a message.
type Acked = fn(&Ledger, u16, u64) -> u64;

fn acked_beside(ledger: &Ledger, peer: u16, number: u64) -> u64 {
    ledger.acked_beside(peer, number)
}

/// A message before the marker must not acknowledge anything that was applied after the cut.
#[test]
fn acknowledging_too_much_before_the_marker_spoils_the_cut() {
    let steps = || {
        let pay = |from, to| Step::Pay(from, 0, to, 0, 5);
        vec![
            // Shard 1 sends a payment and makes the cut. It then applies a payment that shard 0
            // sent before the cut.
            pay(0, 1),
            pay(1, 0),
            Step::Cut(1),
            Step::Write(0, 1, 9),
            Step::Arrive(0, false),
            // Shard 0 gets that acknowledgement before the marker.
            Step::Write(1, 0, 9),
            Step::Arrive(0, false),
        ]
    };
    let found = play(&steps(), acked_beside);
    assert!(found.is_empty(), "{found:?}");
    let found = play(&steps(), |ledger, peer, _| ledger.inbox(peer));
    assert!(!found.is_empty(), "shard 0 has forgotten what shard 1's image waits for");
}

/// Runs the steps and returns the disagreements between each cut's images.
fn play(steps: &[Step], acked: Acked) -> Vec<String> {
    let mut run = Run::new(acked);
    for step in steps {
        run.step(step);
    }
    run.drain();
    let mut found = Vec::new();
    // If one batch had two markers, only the later image was kept.
    let whole = run.images.values().filter(|images| images.len() == usize::from(GROUPS));
    for images in whole {
        found.extend(check(images));
    }
    assert!(run.cuts == 0 || run.images.get(&run.cuts).is_some_and(|last| last.len() == 3));
    found
}

/// An image's pages, and its ledger's digest.
struct Kept {
    pages: Vec<(Vec<u8>, Vec<u8>)>,
    books: Books,
    digest: u128,
}

impl Kept {
    fn of(image: &Image, books: Books) -> Self {
        Self { pages: image.pages().collect(), books, digest: image.digest() }
    }

    fn restore(&self) -> Ledger {
        let mut restore = Restore::new(self.books);
        for (name, value) in &self.pages {
            restore.page(name, value).unwrap();
        }
        let ledger = restore.finish().unwrap();
        assert_eq!(ledger.digest(), self.digest);
        ledger
    }
}

fn check(images: &BTreeMap<u16, Kept>) -> Vec<String> {
    let ledgers: BTreeMap<u16, Ledger> =
        images.iter().map(|(group, kept)| (*group, kept.restore())).collect();
    let standings: BTreeMap<u16, Standing> =
        ledgers.iter().map(|(group, ledger)| (*group, ledger.standing())).collect();
    let mut found: Vec<String> =
        ledger::disagreements(&standings).iter().map(ToString::to_string).collect();
    found.extend(ledger::compare(&ledger::parts(&standings)).iter().map(ToString::to_string));
    if found.is_empty() {
        arrive(ledgers);
    }
    found
}

/// Checks that a cluster of restored ledgers delivers everything and has all the money.
fn arrive(ledgers: BTreeMap<u16, Ledger>) {
    let mut run = Run::new(acked_beside);
    run.worlds.clear();
    for (group, ledger) in ledgers {
        let mut world = World::of(ledger.books());
        world.at = ledger.now();
        world.ledger = ledger;
        assert_eq!(run.worlds.len(), usize::from(group));
        run.worlds.push(world);
    }
    run.drain();
    run.check_settled();
}

struct Run {
    worlds: Vec<World>,
    /// The batches in flight, each with its receiver.
    deliveries: Vec<(u16, Vec<Request>)>,
    images: BTreeMap<u64, BTreeMap<u16, Kept>>,
    cuts: u64,
    keys: u64,
    acked: Acked,
}

impl Run {
    fn new(acked: Acked) -> Self {
        let shards = Shards::new(META).unwrap();
        let worlds = (0..GROUPS).map(|shard| World::of(Books { shard, shards })).collect();
        let (deliveries, images) = (Vec::new(), BTreeMap::new());
        let mut run = Self { worlds, deliveries, images, cuts: 0, keys: 0, acked };
        for shard in 0..META {
            for number in 0..ACCOUNTS {
                let (account, kind) = (id(shard, number), AccountKind::Wallet);
                let opening = Some(minor(OPENING));
                run.ask(shard, Command::Open { account, currency: Currency::CNY, kind, opening });
            }
        }
        run
    }

    fn step(&mut self, step: &Step) {
        match step {
            Step::Pay(from, payer, to, payee, amount) => {
                let (debit, credit, amount) = (id(*from, *payer), id(*to, *payee), minor(*amount));
                self.ask(
                    *from,
                    Command::Transfer { debit, credit, amount, currency: Currency::CNY },
                );
            }
            Step::Write(from, to, count) => {
                let delivery = self.write(*from, *to, *count);
                self.deliveries.extend((!delivery.is_empty()).then_some((*to, delivery)));
            }
            Step::Arrive(which, again) if !self.deliveries.is_empty() => {
                let which = which % self.deliveries.len();
                let (to, delivery) = if *again {
                    self.deliveries[which].clone()
                } else {
                    self.deliveries.remove(which)
                };
                self.decide(to, delivery);
            }
            Step::Arrive(..) => {}
            Step::Cut(shard) => {
                self.cuts += 1;
                let (books, cut) = (id(*shard, 0), self.cuts);
                self.ask(*shard, Command::StateCut { books, cut });
            }
            Step::Checkpoint(group) => self.worlds[usize::from(*group)].checkpoint(),
            Step::Restart(group) => self.worlds[usize::from(*group)].restart(0),
        }
    }

    fn ask(&mut self, shard: u16, command: Command) {
        self.keys += 1;
        let key = self.keys;
        self.decide(shard, vec![request(key, command)]);
    }

    fn decide(&mut self, group: u16, requests: Vec<Request>) {
        let world = &mut self.worlds[usize::from(group)];
        world.at = world.at.plus_ms(1);
        world.decide(requests);
        if let Some((cut, image)) = world.ledger.take_state_image() {
            let kept = Kept::of(&image, world.ledger.books());
            let kept_before = self.images.entry(cut).or_default().insert(group, kept);
            // A restart replays the log, and takes the cut's image again.
            let again = self.images[&cut][&group].digest;
            assert!(kept_before.is_none_or(|before| before.digest == again));
        }
    }

    /// Builds a cross-shard batch as a relay does.
    fn write(&self, from: u16, to: u16, count: usize) -> Vec<Request> {
        if from == to {
            return Vec::new();
        }
        let ledger = &self.worlds[usize::from(from)].ledger;
        let first = ledger::Slot::new(if to == META { 0 } else { to }).unwrap();
        let books = if to == META { AccountId::in_slot(0, first) } else { id(to, 0) };
        let outbox = ledger.outbox(to, 0).take(count);
        let deliver = outbox.map(|numbered| {
            let acked = (self.acked)(ledger, to, numbered.number);
            let message: Option<(u64, Message)> = Some((numbered.number, numbered.message));
            request(0, Command::Deliver { books, from, acked, message })
        });
        deliver.collect()
    }

    /// Delivers all remaining messages.
    fn drain(&mut self) {
        for _ in 0..12 {
            for from in 0..GROUPS {
                for to in 0..GROUPS {
                    let delivery = self.write(from, to, usize::MAX);
                    if !delivery.is_empty() {
                        self.decide(to, delivery);
                    }
                }
            }
        }
    }

    fn check_settled(&self) {
        let mut money = 0;
        for world in &self.worlds {
            let ledger = &world.ledger;
            ledger.audit().unwrap();
            for peer in 0..GROUPS {
                assert_eq!(ledger.unsettled(peer), 0, "every payment has its answer");
            }
            for ((_, kind), total) in ledger.totals() {
                match kind {
                    AccountKind::Wallet
                    | AccountKind::Suspense
                    | AccountKind::Envelope
                    | AccountKind::Unclaimed
                    | AccountKind::Offer
                    | AccountKind::Repayment
                    | AccountKind::Charge => money += total,
                    AccountKind::DueTo(peer) => {
                        let own = AccountKind::DueFrom(ledger.books().shard);
                        let there = self.worlds[usize::from(*peer)].ledger.totals();
                        let owed = there.get(&(Currency::CNY, own)).copied().unwrap_or(0);
                        assert_eq!(*total, owed, "I3");
                    }
                    AccountKind::DueFrom(_)
                    | AccountKind::Opening
                    | AccountKind::BankOut(_)
                    | AccountKind::Late
                    | AccountKind::Fees
                    | AccountKind::Customer
                    | AccountKind::BankIn(_)
                    | AccountKind::Reserve(_)
                    | AccountKind::CreditLine
                    | AccountKind::ServiceOrder
                    | AccountKind::PrincipalReceivable
                    | AccountKind::InterestReceivable
                    | AccountKind::FeeReceivable
                    | AccountKind::InterestIncome
                    | AccountKind::PenaltyIncome
                    | AccountKind::Expense
                    | AccountKind::LenderFunding
                    | AccountKind::OwnFunds
                    | AccountKind::CreditClearing
                    | AccountKind::Overdraft
                    | AccountKind::External
                    | AccountKind::Overdrawn
                    | AccountKind::DistributedIncome
                    | AccountKind::IncomePayable
                    | AccountKind::IncomePaid
                    | AccountKind::FundingReserve
                    | AccountKind::Endpoint => {}
                }
            }
        }
        let opened = u64::try_from(ACCOUNTS).unwrap() * u64::from(META) * OPENING;
        assert_eq!(money, i128::from(opened), "no money was created or lost");
    }
}

fn id(shard: u16, number: u128) -> AccountId {
    let slot = Shards::new(META).unwrap().first_slot(shard);
    AccountId::in_slot(0x0192_0000_0000_7000_8000_0000_0000_0000 | number << 12, slot)
}

fn minor(amount: u64) -> Amount {
    Amount::from_minor(amount).unwrap()
}
