//! Checks the list indexes against the objects themselves, from feature level 1 on and across
//! restarts.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "tests panic on failure and count small things"
)]

use std::collections::BTreeMap;

use ledger::directory::{LEVEL_2, Name, Record};
use ledger::lists::{ListKind, ListState, Listing, Selection, Window, event_index};
use ledger::{
    AccountId, AccountKind, Amount, BackfillStep, Books, ColdName, ColdValue, Command, Currency,
    Direction, EventPlace, HoldId, Message, OrderId, Request, Sequence, Shards, Slot, TenantId,
};
use products::lists::{CHARGE_SETTLED, CHARGE_UNPAID, CHARGES, ENVELOPES, REFUNDS};
use products::{Business, Rate, envelope, merchant};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::world::{START, World, account, request};

const TENANT: TenantId = TenantId(7);
const PEOPLE: u128 = 3;
const DAY_MS: u64 = 86_400_000;
const CNY: Currency = Currency::CNY;

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn order(kind: AccountKind, number: u128) -> OrderId {
    OrderId::new(kind, number << 12, Slot::of(0))
}

fn open(number: u128, opening: Option<Amount>) -> Command {
    Command::Open { account: account(number), currency: CNY, kind: AccountKind::Wallet, opening }
}

/// Makes, pays, settles, refunds and closes a charge.
fn charge(number: u128) -> [Command; 5] {
    let (order, amount) = (order(AccountKind::Charge, number), minor(100));
    let (merchant, debit) = (account(number % PEOPLE), account((number + 1) % PEOPLE));
    let terms =
        merchant::Terms { merchant, amount, fee: Rate::ZERO, share_cap: Rate::ZERO }.encode();
    let act = |action: merchant::Action| Command::Act { order, action: action.encode() };
    [
        Command::Make { order, currency: CNY, terms, seed: [0; 32] },
        Command::Transfer { debit, credit: order.payee(), amount, currency: CNY },
        act(merchant::Action::Settle),
        act(merchant::Action::Refund(minor(1))),
        act(merchant::Action::Close),
    ]
}

/// Makes, pays and empties an envelope.
fn envelope(number: u128) -> [Command; 4] {
    let (order, total) = (order(AccountKind::Envelope, number), minor(10));
    let sender = account(number % PEOPLE);
    let terms = envelope::Terms { sender, total, shares: 2, split: envelope::Split::Even }.encode();
    let claim =
        |receiver| Command::Act { order, action: envelope::Action::Open { receiver }.encode() };
    [
        Command::Make { order, currency: CNY, terms, seed: [0; 32] },
        Command::Transfer { debit: sender, credit: order.payee(), amount: total, currency: CNY },
        claim(account(0)),
        claim(account(1)),
    ]
}

/// Places a hold, posts a part and the rest, and voids it.
fn hold(number: u128) -> [Command; 4] {
    let hold = HoldId::from_u128(number << 12);
    let (debit, credit) = (account(number % PEOPLE), account((number + 1) % PEOPLE));
    [
        Command::Hold { hold, debit, credit, amount: minor(9), currency: CNY, timeout_ms: DAY_MS },
        Command::Post { hold, amount: Some(minor(1)), release_rest: false },
        Command::Post { hold, amount: None, release_rest: false },
        Command::Void { hold },
    ]
}

fn every_state(kind: ListKind) -> Selection {
    let states = (1..=4).flat_map(|n| [ListState::Live(n), ListState::Final(n)]).collect();
    Selection { tenant: TENANT, kind, states, account: None }
}

struct Shard {
    world: World,
    keys: u64,
}

impl Shard {
    fn at_level_1() -> Self {
        let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
        let mut shard = Self { world: World::with_products(books, &Business), keys: 0 };
        shard.apply((0..PEOPLE).map(|number| open(number, Some(minor(1_000_000)))));
        shard
    }

    fn apply(&mut self, commands: impl IntoIterator<Item = Command>) {
        let requests = commands.into_iter().map(|command| {
            self.keys += 1;
            Request { tenant: TENANT, ..request(self.keys, command) }
        });
        self.world.decide(requests.collect());
    }

    fn pass(&mut self, ms: u64) {
        self.world.at = self.world.at.plus_ms(ms);
        self.apply([]);
    }

    fn raise_level(&mut self) {
        let level =
            Message::Record { name: Name::Level, version: 1, record: Record::Level(LEVEL_2) };
        let (books, message) = (AccountId::from_u128(0), Some((1, level)));
        self.world.decide(vec![request(0, Command::Deliver { books, from: 1, acked: 0, message })]);
        assert!(self.world.ledger.is_migrating());
    }

    /// Does what the leader of an idle shard does.
    fn finish_upgrade(&mut self) {
        self.pass(1);
        while self.world.ledger.next_timer().is_some_and(|due| due <= self.world.at) {
            self.apply([]);
        }
        self.world.checkpoint();
        while self.world.ledger.is_backfilling() {
            assert!(!self.world.ledger.are_lists_ready());
            let backfill = self.world.ledger.backfill().unwrap();
            let records: Vec<_> = backfill
                .ranges()
                .flat_map(|(from, to)| self.world.records(from, to))
                .take(1_000)
                .collect();
            let steps = self.world.ledger.plan_backfill(backfill, &records).unwrap();
            self.world.decide(steps.into_iter().map(BackfillStep::request).collect());
        }
        assert!(self.world.ledger.are_lists_ready());
    }

    fn rows(&self, selection: &Selection, mut window: Window) -> Vec<(Sequence, u128)> {
        let mut rows = Vec::new();
        loop {
            let live = self.world.ledger.live_ids(selection, window);
            let scans = selection.scans(window);
            let slice = window.ids(live, scans.iter().map(|it| self.world.children(it)).collect());
            rows.extend(slice.rows);
            let Some(end) = slice.scanned_to else { return rows };
            window = window.past(end);
        }
    }

    /// Oldest first, after checking that the other order has the same rows.
    fn ids(&self, selection: &Selection) -> Vec<u128> {
        let rows = self.rows(selection, Window::new(Direction::OldestFirst, 50));
        let newest = self.rows(selection, Window::new(Direction::NewestFirst, 7));
        assert!(rows.iter().eq(newest.iter().rev()));
        rows.into_iter().map(|(_, id)| id).collect()
    }

    fn listings(&self, numbers: u128) -> BTreeMap<u128, Listing> {
        let (world, mut listings) = (&self.world, BTreeMap::new());
        for number in 1..=numbers {
            for id in [AccountKind::Charge, AccountKind::Envelope].map(|kind| order(kind, number)) {
                let listing = world.order(&id).and_then(|order| world.ledger.order_listing(&order));
                listings.extend(listing.map(|listing| (id.to_u128(), listing)));
            }
            let id = HoldId::from_u128(number << 12);
            let hold = world.ledger.hold(&id).map(ColdValue::Hold);
            if let Some(ColdValue::Hold(hold)) = hold.or_else(|| world.cold(&ColdName::Hold(id))) {
                listings.insert(id.to_u128(), hold.listing());
            }
        }
        listings
    }

    /// Checks that each index has exactly the objects that belong in it, so that no filter reads a
    /// row needlessly.
    fn check(&self, numbers: u128) {
        let listings = self.listings(numbers);
        for all in [CHARGES, ENVELOPES, ListKind::HOLDS].map(every_state) {
            for states in all.states.chunks(1).chain([&all.states[..]]) {
                for account in [None, Some(account(0)), Some(account(1))] {
                    let selection = Selection { states: states.to_vec(), account, ..all };
                    let expected =
                        listings.iter().filter(|(_, it)| selection.matches(TENANT, **it));
                    let mut listed = self.ids(&selection);
                    listed.sort_unstable();
                    assert!(listed.iter().eq(expected.map(|(id, _)| id)), "{selection:?}");
                }
            }
            assert!(self.ids(&Selection { tenant: TenantId(8), ..all }).is_empty());
        }
        let events =
            (0..PEOPLE).flat_map(|who| self.world.events(account(who), EventPlace::default()));
        let mut positions: Vec<_> = events.map(|(place, event)| place.position(event.at)).collect();
        positions.sort_unstable();
        let scan = Window::new(Direction::OldestFirst, u16::MAX).scan(event_index(TENANT));
        assert!(self.world.children(&scan).iter().map(|child| child.sequence).eq(positions));
    }
}

proptest! {
    #![proptest_config(crate::properties::sampled(64))]

    #[test]
    fn each_object_is_listed_once_whenever_the_level_rises(
        steps in vec((0..10, 1..=8_u128, 0..4_usize), 60),
        raised_at in 0..60_usize,
    ) {
        let mut shard = Shard::at_level_1();
        for (place, (what, number, stage)) in steps.into_iter().enumerate() {
            if place == raised_at {
                shard.raise_level();
            }
            match what {
                0 | 1 => shard.apply(charge(number).into_iter().take(stage + 1)),
                2 | 3 => shard.apply(envelope(number).into_iter().take(stage + 1)),
                4 | 5 => shard.apply(hold(number).into_iter().take(stage + 1)),
                6 => shard.apply([charge(number)[4].clone(), hold(number)[3].clone()]),
                7 => shard.world.checkpoint(),
                8 => shard.world.at = shard.world.at.plus_ms(1),
                _ => shard.pass([1, DAY_MS, 8 * DAY_MS, 370 * DAY_MS][stage]),
            }
        }
        shard.finish_upgrade();
        shard.check(8);
    }
}

#[test]
fn the_migration_is_bounded_and_survives_restarts_and_writes() {
    const OBJECTS: u128 = 900;
    let mut shard = Shard::at_level_1();
    for stage in 0..3_u8 {
        let reached = (1..=OBJECTS).filter(|number| number % 3 >= stage.into());
        shard.apply(reached.map(|number| charge(number)[usize::from(stage)].clone()));
    }
    shard.apply((1..=OBJECTS).map(|number| hold(number)[0].clone()));
    shard.pass(1_000);
    shard.raise_level();
    shard.pass(1);
    assert_eq!(shard.ids(&every_state(ListKind::HOLDS)).len(), 256);

    for round in 1..=4 {
        shard.world.checkpoint();
        // Settling moves a deadline from either side of the sweep to ahead of it.
        let touched = (round..=OBJECTS).step_by(200).chain([OBJECTS + round]);
        shard.apply(touched.flat_map(|number| charge(number).into_iter().chain(hold(number))));
        shard.world.restart(0);
        assert!(shard.world.ledger.is_migrating());
    }
    shard.finish_upgrade();
    shard.check(OBJECTS + 4);
    let before = Sequence::start_of(START.plus_ms(1));
    let first_ms = Window { before, ..Window::new(Direction::NewestFirst, 500) };
    assert_eq!(shard.rows(&every_state(CHARGES), first_ms).len(), 900, "they keep their time");
}

#[test]
fn a_charge_keeps_its_position_and_lists_its_refunds() {
    let mut shard = Shard::at_level_1();
    shard.raise_level();
    shard.finish_upgrade();
    let [make, pay, settle, refund, _] = charge(1);
    let rows = |shard: &Shard, state| {
        let selection = Selection { states: vec![state], ..every_state(CHARGES) };
        shard.rows(&selection, Window::new(Direction::NewestFirst, 9))
    };
    shard.apply([make]);
    let unpaid = rows(&shard, CHARGE_UNPAID);
    for command in [pay, refund.clone(), settle, refund] {
        shard.pass(1_000);
        shard.apply([command]);
        shard.world.checkpoint();
    }
    assert_eq!((rows(&shard, CHARGE_UNPAID).len(), unpaid.len()), (0, 1));
    assert_eq!(rows(&shard, CHARGE_SETTLED), unpaid);
    let refunds =
        |who| shard.ids(&Selection { account: Some(account(who)), ..every_state(REFUNDS) });
    assert_eq!([0, 1, 2].map(|who| refunds(who).len()), [0, 2, 2]);
}

#[test]
fn accounts_are_listed_by_opening_and_state() {
    let mut shard = Shard::at_level_1();
    for first in (100..400).step_by(50) {
        shard.pass(1);
        shard.apply((first..first + 50).map(|number| open(number, None)));
        shard.world.apply(vec![request(0, open(first * 10, None))]);
    }
    shard.apply((150..350).map(|number| Command::Close { account: account(number) }));
    let id = |number| account(number).to_u128();
    let [open, closed] = [false, true].map(|is_closed| Selection {
        states: vec![ListState::of_account(is_closed)],
        ..every_state(ListKind::ACCOUNTS)
    });
    for _ in 0..2 {
        assert!((0..PEOPLE).chain(100..150).chain(350..400).map(id).eq(shard.ids(&open)));
        assert!((150..350).map(id).eq(shard.ids(&closed)));
        let [after, before] = [3, 4].map(|ms| Sequence::start_of(START.plus_ms(ms)));
        let window = Window { after, before, direction: Direction::OldestFirst, limit: 9 };
        assert!((200..250).map(id).eq(shard.rows(&closed, window).into_iter().map(|row| row.1)));
        shard.world.checkpoint();
    }
}
