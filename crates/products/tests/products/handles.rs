//! Handles across shards: races, history, and the budget of lookups.

#![allow(clippy::unwrap_used, reason = "a panic fails the test")]

use ledger::feature::LEVEL_4;
use ledger::{AccountId, AccountKind, Command, Currency, Rejection, ScopedKey};
use products::customer::access::AccessAction;
use products::customer::wallet::record_id;
use products::customer::{Action, Body, LOOKUPS_A_DAY_MAX};
use products::handle::{Handle, holder};

use super::operations::{customer, pays};
use super::scene::{Layout, OPENING, Party, Scene, minor};

/// Their entries are on all three shards.
const NAMES: [&str; 6] = ["lan", "jun", "zhou", "mei", "lin", "wang"];

fn scene() -> (Scene, [Party; 2]) {
    let mut scene = Scene::new(LEVEL_4, Layout::CrossShard, 1);
    let parties = [scene.payer, scene.payee];
    for party in parties {
        customer(&mut scene, party);
    }
    (scene, parties)
}

fn act(party: Party, action: AccessAction) -> Command {
    Command::Act {
        order: record_id(party.tenant, party.account),
        action: Action::Access(action).encode(),
    }
}

fn set(scene: &mut Scene, party: Party, name: &str) -> ScopedKey {
    scene.submit(party.tenant, act(party, AccessAction::SetHandle(Handle::parse(name))))
}

/// Also checks that an entry without a holder is not in history either.
fn find(scene: &Scene, name: &str) -> Option<AccountId> {
    let id = Handle::parse(name).unwrap().entry(scene.payer.tenant);
    let entry = scene.home(id.payee()).order(&id)?;
    assert_eq!(entry.ended_at, None);
    holder(&entry)
}

fn handle_of(scene: &Scene, Party { account, tenant }: Party) -> Option<Handle> {
    Body::of(&scene.home(account).order(&record_id(tenant, account)).unwrap()).handle().cloned()
}

#[test]
fn records_and_entries_agree_after_any_race() {
    let (mut scene, parties @ [a, b]) = scene();
    let mut rejections = Vec::new();
    for (first, second) in NAMES.into_iter().flat_map(|it| NAMES.map(|other| (it, other))) {
        let changes = [(a, first), (b, first), (a, second), (a, first), (b, ""), (b, second)];
        let keys = changes.map(|(party, name)| set(&mut scene, party, name));
        scene.restart();
        scene.pass(1);
        rejections.extend(keys.into_iter().filter_map(|key| scene.outcome(key).unwrap().err()));
        for name in NAMES {
            let holders =
                parties.iter().filter(|it| handle_of(&scene, **it) == Handle::parse(name));
            assert!(holders.map(|it| it.account).eq(find(&scene, name)), "{name}");
        }
    }
    assert!(rejections.contains(&Rejection::HandleTaken));
    assert!(rejections.contains(&Rejection::HandleBusy));
}

#[test]
fn a_close_frees_a_handle_that_is_still_being_claimed() {
    for name in NAMES {
        let (mut scene, [a, b]) = scene();
        set(&mut scene, a, "old");
        scene.ask(a.tenant, pays(a, b.account, OPENING)).unwrap();
        let key = set(&mut scene, a, name);
        scene.ask(a.tenant, Command::Close { account: a.account }).unwrap();
        assert!(matches!(scene.outcome(key), Some(Ok(_) | Err(Rejection::AccountClosed))));
        assert_eq!(
            (find(&scene, "old"), find(&scene, name), handle_of(&scene, a)),
            (None, None, None)
        );
    }
}

#[test]
fn the_budget_of_lookups_outlasts_a_restart_and_returns_the_next_day() {
    let (mut scene, [a, _]) = scene();
    for _ in 0..2 {
        for _ in 0..LOOKUPS_A_DAY_MAX {
            scene.ask(a.tenant, act(a, AccessAction::CountLookup)).unwrap();
        }
        scene.restart();
        let refused = scene.ask(a.tenant, act(a, AccessAction::CountLookup));
        assert!(matches!(refused, Err(Rejection::TooManyLookups { .. })));
        scene.pass(24 * 3_600_000);
    }
}

#[test]
fn paying_an_entry_does_not_tell_whether_it_exists() {
    let (mut scene, [a, _]) = scene();
    let credit = Handle::parse("lan").unwrap().entry(a.tenant).payee();
    set(&mut scene, a, "lan");
    for (number, code) in [(1 << 40, "CNY"), (2 << 40, "USD")] {
        let (debit, currency) =
            (AccountId::in_slot(number, credit.slot()), Currency::from_code(code).unwrap());
        let (kind, amount) = (AccountKind::Wallet, minor(1));
        scene
            .ask(a.tenant, Command::Open { account: debit, currency, kind, opening: Some(amount) })
            .unwrap();
        let paid = scene.ask(a.tenant, Command::Transfer { debit, credit, amount, currency });
        assert_eq!(paid, Err(Rejection::OrderNotPayable));
    }
}
