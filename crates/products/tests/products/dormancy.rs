//! Settled charges leave memory, and come back for whatever concerns them.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

use ledger::directory::{LEVEL_2, LEVEL_FIRST};
use ledger::{AccountKind, Command, Currency, Deferral, Deferred, Key, OrderId, Rejection};
use products::Rate;
use products::bank::Word;
use products::merchant::{Action, Terms};

use super::operations::{Step, UNITS, begun, pay_charge_by_card, pays, refund, return_share};
use super::scene::{BANK, LAYOUTS, Layout, OPENING, Scene, minor};

const DAY_MS: u64 = 24 * 3_600_000;

fn dormant(scene: &Scene) -> u64 {
    scene.groups.iter().map(|world| world.ledger.open_orders().1).sum()
}

/// Lets days pass until no timer is left, restarting from a checkpoint between any two entries.
fn pass_days(scene: &mut Scene, days: u64) {
    scene.pass(days * DAY_MS);
    for _ in 0..100 {
        scene.restart();
        if scene.groups.iter().all(|it| it.ledger.next_timer().is_none_or(|due| due > it.at)) {
            return;
        }
        scene.pass(1);
    }
    panic!("the timers do not come to rest");
}

fn create(scene: &Scene, order: OrderId) -> Command {
    let (merchant, amount) = (scene.payee.account, minor(UNITS));
    let terms = Terms { merchant, amount, fee: Rate::ZERO, share_cap: Rate::ZERO }.encode();
    Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] }
}

fn settled_charges(scene: &mut Scene, count: u128) -> Vec<OrderId> {
    let slot = scene.payee.account.slot();
    let ids: Vec<_> =
        (0..count).map(|it| OrderId::new(AccountKind::Charge, it << 16, slot)).collect();
    for id in &ids {
        scene.ask(scene.payee.tenant, create(scene, *id)).unwrap();
        scene.ask(scene.payer.tenant, pays(scene.payer, id.payee(), UNITS)).unwrap();
    }
    pass_days(scene, 1);
    ids
}

fn give_back(scene: &mut Scene, order: OrderId, units: u64) -> Result<(), Rejection> {
    let action = Action::Refund(minor(units)).encode();
    scene.ask(scene.payee.tenant, Command::Act { order, action }).map(drop)
}

#[test]
fn only_the_newest_version_of_a_dormant_charge_counts() {
    let mut scene = Scene::new(LEVEL_2, Layout::CrossShard, 1);
    let id = settled_charges(&mut scene, 1)[0];
    for (units, is_refunded) in [(60, true), (60, false), (40, true), (1, false)] {
        assert_eq!(scene.home(id.payee()).ledger.open_orders(), (0, 1));
        assert_eq!(give_back(&mut scene, id, units).is_ok(), is_refunded);
        scene.restart();
    }
    assert_eq!(scene.ask(scene.payee.tenant, create(&scene, id)), Err(Rejection::OrderExists));
    assert!(scene.ask(scene.payer.tenant, pays(scene.payer, id.payee(), UNITS)).is_err());
    assert_eq!([scene.payer, scene.payee].map(|it| scene.balance(it)), [i128::from(OPENING); 2]);
}

#[test]
fn a_dormant_charge_reports_that_its_refund_waits_for_a_review() {
    let mut scene = Scene::new(LEVEL_2, Layout::SameShard, 1);
    let (payer, amount) = (settled_charges(&mut scene, 1)[0].payee(), Some(minor(1)));
    let waits =
        Deferred { payer, deferral: Deferral::Review, key: Key::from_u128(1), order: None, amount };
    assert_eq!(scene.ask(scene.payee.tenant, Command::Defer(Box::new(waits))).map(drop), Ok(()));
}

#[test]
fn deadlines_on_disk_end_every_charge() {
    let mut scene = Scene::new(LEVEL_2, Layout::SameShard, 1);
    let ids = settled_charges(&mut scene, 270);
    give_back(&mut scene, ids[7], 1).unwrap();
    pass_days(&mut scene, 363);
    assert_eq!(scene.groups[0].ledger.open_orders(), (0, 270));
    pass_days(&mut scene, 2);
    assert_eq!(scene.groups[0].ledger.open_orders(), (0, 0));
    assert!(ids.iter().all(|id| scene.groups[0].order(id).unwrap().ended_at.is_some()));
    assert_eq!(give_back(&mut scene, ids[7], 1), Err(Rejection::RefundTooLate));
}

#[test]
fn charges_of_level_1_leave_memory_when_the_level_is_raised() {
    let mut scene = Scene::new(LEVEL_FIRST, Layout::SameShard, 1);
    let ids = settled_charges(&mut scene, 3);
    assert_eq!(scene.groups[0].ledger.open_orders(), (3, 0));
    scene.raise_level();
    pass_days(&mut scene, 1);
    assert_eq!(scene.groups[0].ledger.open_orders(), (0, 3));
    give_back(&mut scene, ids[0], UNITS).unwrap();
}

#[test]
fn refunds_and_returned_shares_reach_a_dormant_charge() {
    for layout in LAYOUTS {
        for prepare in [return_share, |scene: &mut Scene| refund(scene, true)] {
            let mut scene = Scene::new(LEVEL_2, layout, 1);
            let Step::Ask(tenant, command) = prepare(&mut scene) else { panic!("not a request") };
            pass_days(&mut scene, 31);
            assert_eq!(dormant(&scene), 1, "{layout:?}");
            let before = scene.balance(scene.payee);
            scene.ask(tenant, command).unwrap();
            pass_days(&mut scene, 1);
            assert_eq!((scene.balance(scene.payee) - before, dormant(&scene)), (UNITS.into(), 1));
        }
    }
}

#[test]
fn a_dormant_card_payment_sends_each_refund_on_to_the_card() {
    for layout in [Layout::SameShard, Layout::CrossShard] {
        let mut scene = Scene::new(LEVEL_2, layout, 1);
        begun(&mut scene, pay_charge_by_card);
        scene.bank_says(Word::Paid);
        pass_days(&mut scene, 1);
        // While its own shard has the charge in memory, the payment stays there too.
        assert_eq!(dormant(&scene), u64::from(layout == Layout::CrossShard));
        let merchant = scene.payee.account;
        let charge = OrderId::new(AccountKind::Charge, merchant.to_u128(), merchant.slot());
        for refunded in [30, 60] {
            pass_days(&mut scene, 31);
            assert_eq!(dormant(&scene), 2, "{layout:?}");
            give_back(&mut scene, charge, 30).unwrap();
            scene.bank_says(Word::Paid);
            assert_eq!(scene.total(AccountKind::BankOut(BANK)), refunded, "{layout:?}");
        }
        pass_days(&mut scene, 400);
        assert_eq!((dormant(&scene), scene.balance(scene.payer)), (0, OPENING.into()));
    }
}
