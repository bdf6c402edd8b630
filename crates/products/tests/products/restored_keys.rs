//! A restored cluster uses a card only for a request whose key shows that it is new.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    reason = "a test that panics has failed"
)]

use ledger::feature::{LEVEL_4, LEVEL_5};
use ledger::{
    AccountId, AccountKind, Books, Command, Currency, KEY_SKEW_MS, Key, OrderId, Rejection,
    Request, Shards, TenantId, Time,
};
use products::closure::{self, CardPayout, Wallet};
use products::credit::line::{Allocation, Prepayment};
use products::credit::order::{self as credit, Servicing};
use products::customer::{self, CardAction, CardId, Payment, Portion, Wanted, Way};
use products::repayment::{self, BankCard, Kind};
use products::service_order::{self, Source};
use products::{Business, BusinessDate, tables};

use crate::scene::minor;
use crate::world::World;

const TENANT: TenantId = TenantId(1);
const WALLET: AccountId = AccountId::from_u128(1 << 16);
const CARD: CardId = CardId(1);
const HOUR_MS: u64 = 3_600_000;

/// Every action that can name a card. Their orders need not exist, since the key is checked first.
fn actions(card: Option<CardId>) -> Vec<(OrderId, Vec<u8>)> {
    let (amount, currency, quoted) = (minor(100), Currency::CNY, None);
    let record = customer::wallet::record_id(TENANT, WALLET);
    let line = credit::line_id(TENANT, WALLET, tables::PAY_LATER);
    let closure = Wallet { tenant: TENANT, account: WALLET }.closure();
    let payout = card.map(|card| CardPayout { card, amount, currency });
    let (way, is_confirmed, until) = (Way::Online, false, None);
    let payment = Payment { payee: WALLET, amount, currency, way, is_confirmed, from: card, until };
    let by_hand = service_order::Action::Pay(card.map_or(Source::Wallet, Source::Card));
    let mut all = vec![
        (record, customer::Action::Pay(payment).encode()),
        (closure, closure::Action::Close { account: WALLET, to_card: payout }.encode()),
        (service_order::order_id(TENANT, WALLET, "P-1"), by_hand.encode()),
    ];
    let of_line = [
        credit::Action::Draw { amount, card, plan: None },
        credit::Action::Repay { amount, card, allocation: Allocation::OldestFirst },
        credit::Action::Settle { plan: 1, card, quoted },
        credit::Action::Prepay { plan: 1, amount, card, how: Prepayment::Shorten },
        credit::Action::Service(Servicing::PayOff { card, quoted }),
    ];
    all.extend(of_line.map(|action| (line, action.encode())));
    if let Some((card, payout)) = card.zip(payout) {
        let wanted = Wanted { kind: Kind::Repayment, card, from: None, amount, currency };
        all.extend([
            (record, customer::Action::Move(wanted).encode()),
            (record, customer::Action::Repay(wanted, Portion::Full).encode()),
            (closure, closure::Action::Claim { payout, is_approved: false }.encode()),
        ]);
    }
    all
}

/// A shard, and the time of its restore, which was an hour ago.
fn restored(level: u32) -> (World, Time) {
    let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
    let mut world = World::with_products(books, &Business);
    world.ledger.start_at_level(level).unwrap();
    let at = world.at;
    world.restore_at(at.0 * 1_000);
    world.at = at.plus_ms(HOUR_MS);
    (world, at)
}

fn key(made: Option<Time>, number: u128) -> Key {
    let timed = |Time(ms)| Key::from_uuid_v7(u128::from(ms) << 80 | 7 << 76 | 2 << 62 | number);
    made.and_then(timed).unwrap_or_else(|| Key::from_digest(number.to_be_bytes()))
}

/// How many of the actions are rejected as too old. They are numbered from `first`.
fn too_old(world: &mut World, card: Option<CardId>, made: Option<Time>, first: u128) -> usize {
    let requests = (first..).zip(actions(card)).map(|(number, (order, action))| Request {
        key: key(made, number),
        tenant: TENANT,
        command: Command::Act { order, action },
    });
    let answers = world.apply(requests.collect());
    answers.iter().filter(|it| matches!(it.outcome, Err(Rejection::KeyTooOld { .. }))).count()
}

#[test]
fn only_a_key_from_after_the_restore_may_name_a_card() {
    let all = actions(Some(CARD)).len();
    let (mut world, at) = restored(LEVEL_5);
    let early = world.at.plus_ms(KEY_SKEW_MS + 1);
    for (made, expected) in
        [(Some(at.minus_ms(1)), all), (None, all), (Some(early), all), (Some(at.plus_ms(1)), 0)]
    {
        assert_eq!(too_old(&mut world, Some(CARD), made, 0), expected, "{made:?}");
        assert_eq!(too_old(&mut world, None, made, 100), 0, "{made:?}");
    }
    crate::replay::level_5::record("restored-keys", LEVEL_5, [&world]);
    assert_eq!(too_old(&mut restored(LEVEL_4).0, Some(CARD), None, 0), 0);
}

#[test]
fn new_text_keys_work_again_when_the_day_after_the_restore_ends() {
    let all = actions(Some(CARD)).len();
    let (mut world, at) = restored(LEVEL_5);
    let end = BusinessDate::at(at).plus_days(2).start();
    world.at = end.minus_ms(1);
    assert_eq!(too_old(&mut world, Some(CARD), None, 0), all);
    world.checkpoint();
    world.at = end;
    assert_eq!(too_old(&mut world, Some(CARD), None, 0), all, "a rejected key stays rejected");
    assert_eq!(too_old(&mut world, Some(CARD), None, 100), 0);
    assert_eq!(too_old(&mut world, Some(CARD), Some(at.minus_ms(1)), 0), all);
}

#[test]
fn text_keys_stay_rejected_for_a_customer_who_had_a_lost_payment() {
    let (currency, record) = (Currency::CNY, customer::wallet::record_id(TENANT, WALLET));
    let of_record = actions(Some(CARD)).iter().filter(|(order, _)| *order == record).count();
    for lost in [CardAction::LostPayout, CardAction::LostDebit] {
        let (mut world, at) = restored(LEVEL_5);
        let terms = customer::Terms { account: WALLET }.encode();
        for command in [
            Command::Open { account: WALLET, currency, kind: AccountKind::Wallet, opening: None },
            Command::Make { order: record, currency, terms, seed: [0; 32] },
            Command::Act { order: record, action: customer::Action::Card(lost).encode() },
        ] {
            let request = Request { key: key(None, 1_000), tenant: TENANT, command };
            assert!(world.apply(vec![request]).iter().all(|it| it.outcome.is_ok()));
        }
        world.at = BusinessDate::at(at).plus_days(61).start();
        assert_eq!(too_old(&mut world, Some(CARD), None, 0), of_record);
        let order = OrderId::new(AccountKind::Repayment, 1 << 16, WALLET.slot());
        let to = Some(BankCard { bank: 1, card: "token".into(), window_ms: 60_000 });
        let (kind, amount, from, payee, counted) = (Kind::Repayment, minor(100), None, None, None);
        let terms =
            repayment::Terms { kind, account: WALLET, amount, fee: 0, from, to, payee, counted }
                .encode();
        let command = Command::Make { order, currency, terms, seed: [0; 32] };
        let unbound = world.apply(vec![Request { key: key(None, 0), tenant: TENANT, command }]);
        assert!(unbound.iter().all(|it| matches!(it.outcome, Err(Rejection::KeyTooOld { .. }))));
        let now = Some(world.at);
        assert_eq!(too_old(&mut world, Some(CARD), now, 0), 0);
        world.at = BusinessDate::at(at).plus_days(62).start();
        assert_eq!(too_old(&mut world, Some(CARD), None, 100), 0);
    }
}

#[test]
fn a_restore_just_before_midnight_waits_for_the_next_days_file_too() {
    let (mut world, at) = restored(LEVEL_5);
    let midnight = BusinessDate::at(at).plus_days(9).start();
    world.restore_at(midnight.minus_ms(HOUR_MS / 2).0 * 1_000);
    world.at = midnight.plus_ms(48 * HOUR_MS - 1);
    assert_eq!(too_old(&mut world, Some(CARD), None, 0), actions(Some(CARD)).len());
    world.at = world.at.plus_ms(1);
    assert_eq!(too_old(&mut world, Some(CARD), None, 100), 0);
}
