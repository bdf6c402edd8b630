//! A hold whose payee is on another shard counts and reports only the money that arrived.

#![allow(clippy::unwrap_used, reason = "a test that panics has failed")]

use ledger::HoldChange::{self, Expired, Placed, Posted, Released};
use ledger::directory::{LEVEL_3, LEVEL_MAX, Name, NodeRecord, Record};
use ledger::feature::LEVEL_5;
use ledger::{
    AccountId, Authority, Command, Currency, EventPlace, Feature, FreezeScope, HoldId, HoldState,
    Refusal, Rejection, ScopedKey,
};
use products::EventKind;

use crate::cluster::SHARDS;
use crate::scene::{Layout, OPENING, OPERATOR, Scene, minor};

const TIMEOUT_MS: u64 = 1_000;

/// A hold of 100 from shard 0 to shard 1.
struct Held {
    scene: Scene,
    hold: HoldId,
}

impl Held {
    fn at(level: u32) -> Self {
        let mut scene = Scene::new(level, Layout::CrossShard, 1);
        let (debit, credit) = (scene.payer.account, scene.payee.account);
        let hold = HoldId::in_slot(1 << 64, debit.slot());
        let (amount, currency, timeout_ms) = (minor(100), Currency::CNY, TIMEOUT_MS);
        let place = Command::Hold { debit, hold, credit, amount, currency, timeout_ms };
        scene.ask(scene.payer.tenant, place).unwrap();
        Self { scene, hold }
    }

    /// Applies a command, and delivers nothing.
    fn submit(&mut self, command: Command) -> ScopedKey {
        self.scene.submit(self.scene.payer.tenant, command)
    }

    fn post(&mut self, units: u64, release_rest: bool) -> ScopedKey {
        self.submit(Command::Post { hold: self.hold, amount: Some(minor(units)), release_rest })
    }

    fn freeze_payee(&mut self) {
        let (account, scope) = (self.scene.payee.account, FreezeScope::All);
        self.submit(Command::Freeze { account, scope, authority: Authority::User });
    }

    /// The hold's state, its posted amount and its remainder.
    fn read(&self) -> (HoldState, u64, u64) {
        let hold = self.scene.home(self.scene.payer.account).ledger.hold(&self.hold).unwrap();
        (hold.state, hold.posted, hold.remaining)
    }

    /// What the payer has paid, and what is held of the rest.
    fn payer(&self) -> (i128, u64) {
        let id = self.scene.payer.account;
        let account = self.scene.home(id).ledger.account(&id).unwrap();
        (i128::from(OPENING).saturating_sub(account.posted), account.held)
    }

    fn events(&self) -> Vec<(HoldChange, u64)> {
        let payer = self.scene.payer.account;
        let events = self.scene.home(payer).events(payer, EventPlace::default());
        let changes = events.iter().filter_map(|(_, event)| {
            let EventKind::Hold { change, amount, .. } = EventKind::read(&event.what)? else {
                return None;
            };
            Some((change, amount.minor()))
        });
        changes.collect()
    }
}

#[test]
fn below_its_level_a_returned_post_is_not_held_again() {
    for (level, state, posted, change) in
        [(LEVEL_3, HoldState::Posted, 100, Posted), (LEVEL_5, HoldState::Voided, 0, Released)]
    {
        let mut held = Held::at(level);
        held.freeze_payee();
        let post = held.post(100, false);
        held.scene.pass(1);
        let returned = Rejection::Returned { why: Refusal::AccountFrozen, legs: 1 };
        assert_eq!((held.scene.outcome(post), held.payer()), (Some(Err(returned)), (0, 0)));
        assert_eq!(held.read(), (state, posted, 0), "level {level}");
        assert_eq!(held.events(), [(Placed, 100), (change, 100)], "level {level}");
    }
}

#[test]
fn a_hold_ends_when_its_last_post_is_answered() {
    let mut held = Held::at(LEVEL_MAX);
    held.post(30, false);
    held.scene.deliver(0, 1);
    held.freeze_payee();
    held.post(20, true);
    held.scene.restart();
    assert_eq!((held.read(), held.payer()), ((HoldState::Active, 0, 0), (50, 0)));
    assert_eq!(held.events(), [(Placed, 100)]);
    let late = held.post(1, false);
    assert_eq!(held.scene.outcome(late), Some(Err(Rejection::HoldEnded)));

    held.scene.pass(TIMEOUT_MS);
    assert_eq!((held.read(), held.payer()), ((HoldState::Posted, 30, 0), (30, 0)));
    assert_eq!(held.events(), [(Placed, 100), (Posted, 30), (Released, 20), (Released, 50)]);
}

#[test]
fn a_returned_post_is_held_again() {
    let mut held = Held::at(LEVEL_MAX);
    held.freeze_payee();
    for (units, release_rest, left) in [(30, false, 100), (100, false, 100), (70, true, 70)] {
        held.post(units, release_rest);
        held.scene.pass(1);
        held.scene.restart();
        assert_eq!((held.read(), held.payer()), ((HoldState::Active, 0, left), (0, left)));
    }

    let account = held.scene.payee.account;
    held.submit(Command::Unfreeze { account, authority: Authority::User });
    held.post(70, false);
    held.scene.pass(1);
    assert_eq!((held.read(), held.payer()), ((HoldState::Posted, 70, 0), (70, 0)));
    assert_eq!(held.events(), [(Placed, 100), (Released, 30), (Posted, 70)]);
}

#[test]
fn a_post_that_returns_after_a_void_or_the_deadline_is_released() {
    for wait_ms in [0, TIMEOUT_MS] {
        let mut held = Held::at(LEVEL_MAX);
        held.freeze_payee();
        held.post(if wait_ms == 0 { 30 } else { 100 }, false);
        held.submit(Command::Void { hold: held.hold });
        held.scene.pass(wait_ms);
        assert_eq!((held.read(), held.payer()), ((HoldState::Voided, 0, 0), (0, 0)));
    }
}

#[test]
fn a_void_or_the_deadline_frees_the_rest_while_a_post_is_in_transit() {
    for (wait_ms, state, change) in
        [(0, HoldState::Voided, Released), (TIMEOUT_MS, HoldState::Expired, Expired)]
    {
        let mut held = Held::at(LEVEL_MAX);
        held.post(30, false);
        held.scene.groups.iter_mut().for_each(|world| world.at = world.at.plus_ms(wait_ms));
        held.submit(Command::Void { hold: held.hold });
        assert_eq!((held.read(), held.payer()), ((HoldState::Active, 0, 0), (30, 0)));

        held.scene.pass(1);
        assert_eq!(held.read(), (state, 30, 0));
        assert_eq!(held.events(), [(Placed, 100), (Posted, 30), (change, 70)]);
    }
}

#[test]
fn a_post_in_transit_at_the_raise_is_counted_once() {
    let mut held = Held::at(LEVEL_3);
    held.post(30, false);
    let (books, level) = (AccountId::from_u128(0), Feature::ConfirmedPosts.level());
    let address = "node:1".to_owned();
    let node = NodeRecord { disk: [1; 16], address, level_max: level, is_retired: false };
    let (name, record) = (Name::Node(1), Record::Node(node));
    held.scene.submit(OPERATOR, Command::Report { books, name, record });
    let (name, record) = (Name::Level, Record::Level(level));
    held.scene.submit(OPERATOR, Command::Direct { books, name, record });
    while held.scene.deliver(SHARDS, 0) {}
    held.post(70, false);
    assert_eq!(held.read(), (HoldState::Active, 30, 0));

    held.scene.pass(1);
    assert_eq!(held.read(), (HoldState::Posted, 100, 0));
    assert_eq!(held.events(), [(Placed, 100), (Posted, 30), (Posted, 70)]);
}
