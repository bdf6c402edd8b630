//! Keys whose time is in the future, keys that a call may use in two scopes, and the marks of denials.

use ledger::feature::{LEVEL_4, LEVEL_5, LEVEL_MAX};
use ledger::{
    AccountKind, Amount, Command, CredentialKind, Currency, KEY_SKEW_MS, Key, Leg, Rejection,
    Request, Time, made_at,
};

use crate::world::{World, account, request};

const HOUR_MS: u64 = 3_600_000;

/// Wallets 0 to 2, with 1,000 each.
fn at_level(level: u32) -> World {
    let mut world = World::new();
    world.ledger.start_at_level(level).unwrap();
    let (currency, kind, opening) =
        (Currency::CNY, AccountKind::Wallet, Amount::from_minor(1_000).ok());
    let open = |number: u8| {
        request(1, Command::Open { account: account(number.into()), currency, kind, opening })
    };
    assert!(world.apply((0..3).map(open).collect()).iter().all(|it| it.outcome.is_ok()));
    world.checkpoint();
    world
}

fn pay(payer: u128, minor: u64) -> Request {
    let (debit, credit, amount) = (account(payer), account(2), Amount::from_minor(minor).unwrap());
    request(7, Command::Transfer { debit, credit, amount, currency: Currency::CNY })
}

fn pay_at(time: Time, minor: u64) -> Request {
    let key = Key::from_uuid_v7(u128::from(time.0) << 80 | 7 << 76 | 0b10 << 62).unwrap();
    Request { key, ..pay(0, minor) }
}

/// Whether it was a replay, or its rejection.
fn send(world: &mut World, request: Request) -> Result<bool, Rejection> {
    let answer = world.apply(vec![request])[0];
    answer.outcome.map(|_| answer.replayed)
}

#[test]
fn an_early_key_pays_once_before_and_after_its_time() {
    let mut world = at_level(LEVEL_MAX);
    let start = world.at;
    let times = [start.plus_ms(KEY_SKEW_MS + 1), start.plus_ms(HOUR_MS), Time((1 << 48) - 1)];
    for time in times {
        assert_eq!(send(&mut world, pay_at(time, 1)), Ok(false));
    }
    for hours in [0, 0, 1, 2] {
        world.at = start.plus_ms(hours * HOUR_MS);
        for time in times {
            assert_eq!(send(&mut world, pay_at(time, 1)), Ok(true), "{time:?} after {hours} h");
            assert_eq!(send(&mut world, pay_at(time, 2)), Err(Rejection::KeyReused));
        }
        world.checkpoint();
    }
    let neighbour = start.plus_ms(HOUR_MS + 1);
    assert_eq!(send(&mut world, pay_at(neighbour, 1)), Ok(false), "a fresh key of the same minute");
    assert_eq!(send(&mut world, pay_at(neighbour, 1)), Ok(true));
}

#[test]
fn a_multi_leg_transfer_pays_once_under_any_of_its_payers() {
    let payers = [account(0), ledger::AccountId::in_slot(9 << 64, account(0).slot())];
    let (currency, amount) = (Currency::CNY, Amount::from_minor(5).unwrap());
    let legs = |payers: [_; 2]| {
        let legs = payers.map(|debit| Leg { debit, credit: account(2), amount }).into();
        request(7, Command::MultiTransfer { initiator: payers[0], currency, legs })
    };
    for (level, retried) in [(LEVEL_5, Ok(false)), (LEVEL_MAX, Err(Rejection::KeyReused))] {
        let mut world = at_level(level);
        let (account, kind, opening) =
            (payers[1], AccountKind::Wallet, Amount::from_minor(100).ok());
        send(&mut world, request(1, Command::Open { account, currency, kind, opening })).unwrap();
        assert_eq!(send(&mut world, legs(payers)), Ok(false));
        world.checkpoint();
        assert_eq!(send(&mut world, legs([payers[1], payers[0]])), retried);
        assert_eq!(send(&mut world, legs(payers)), Ok(true));
    }
}

#[test]
fn a_multi_leg_transfer_uses_its_key_up_for_every_payer() {
    let (currency, amount) = (Currency::CNY, Amount::from_minor(5).unwrap());
    let legs = [0, 1].map(|it| Leg { debit: account(it), credit: account(2), amount }).into();
    let both = request(7, Command::MultiTransfer { initiator: account(0), currency, legs });
    for (level, alone) in [(LEVEL_5, Ok(false)), (LEVEL_MAX, Err(Rejection::KeyReused))] {
        let mut world = at_level(level);
        assert_eq!(send(&mut world, both.clone()), Ok(false));
        world.checkpoint();
        assert_eq!(send(&mut world, pay(1, 5)), alone);
    }
}

#[test]
fn a_credentials_rejection_leaves_its_key_to_a_payment_with_others() {
    let mut world = at_level(LEVEL_MAX);
    let mut too_much = pay(1, 2_000);
    too_much.attach(|it| it.credential = Some(CredentialKind::Session));
    send(&mut world, too_much).unwrap_err();
    world.checkpoint();
    let (currency, amount) = (Currency::CNY, Amount::from_minor(5).unwrap());
    let legs = [0, 1].map(|it| Leg { debit: account(it), credit: account(2), amount }).into();
    let both = request(7, Command::MultiTransfer { initiator: account(0), currency, legs });
    assert_eq!(send(&mut world, both), Ok(false));
    let spare = Request { key: pay(1, 5).scoped_key().spare(None).key, ..pay(1, 5) };
    assert_eq!(send(&mut world, spare), Err(Rejection::KeyReused));
}

#[test]
fn an_early_key_leaves_no_time_in_its_volume() {
    let mut world = at_level(LEVEL_MAX);
    let now = world.at;
    world.apply(vec![pay_at(now.plus_ms(HOUR_MS), 1), pay_at(now, 1), pay_at(Time(1 << 47), 1)]);
    let image = world.ledger.freeze();
    assert_eq!(image.history().records().filter_map(|it| made_at(&it.key)).max(), Some(now));
}

/// A test clock accepts keys from the future at every level.
#[test]
fn a_future_key_of_an_earlier_level_keeps_its_place() {
    let mut world = at_level(LEVEL_4);
    let early = world.at.plus_ms(HOUR_MS);
    world.apply(vec![pay_at(early, 1)]);
    let image = world.ledger.freeze();
    assert_eq!(image.history().records().filter_map(|it| made_at(&it.key)).max(), Some(early));
}

#[test]
fn a_key_that_is_used_in_the_other_scope_stays_free_in_its_own() {
    let guarded = |payer: u128, other: u128| {
        let mut request = pay(payer, 1);
        request.attach(|it| it.other_key = Some(pay(other, 1).scoped_key()));
        request
    };
    let mut world = at_level(LEVEL_MAX);
    assert_eq!(send(&mut world, guarded(0, 1)), Ok(false));
    assert_eq!(send(&mut world, guarded(1, 0)), Err(Rejection::KeyReused));
    world.checkpoint();
    assert_eq!(send(&mut world, guarded(1, 0)), Err(Rejection::KeyReused), "from a volume");
    assert_eq!(send(&mut world, pay(1, 1)), Ok(false));
    assert_eq!(send(&mut world, guarded(1, 0)), Ok(true), "its own outcome comes first");
}

#[test]
fn a_denial_carries_only_its_credential_and_marks_its_key() {
    let mut denial = pay(0, 1).denied().unwrap();
    denial.attach(|it| it.batch = Some("may".into()));
    assert_eq!(denial, pay(0, 1).denied().unwrap());
    denial.attach(|it| it.credential = Some(CredentialKind::Session));

    let (mut world, key) = (at_level(LEVEL_MAX), denial.scoped_key());
    assert_eq!(send(&mut world, denial), Err(Rejection::RiskDenied));
    assert_eq!(send(&mut world, pay(0, 1)), Err(Rejection::RiskDenied));
    assert!(world.ledger.outcome(&key.mark(CredentialKind::Session)).is_some());
}
