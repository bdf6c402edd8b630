//! Tests how overdrafts, assets and the operator's income interact with products. The ledger's
//! model covers the limits and caps.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

use ledger::directory::{LEVEL_2, LEVEL_3, Name, Record};
use ledger::{
    AccountId, AccountKind, AuditAction, ChildScan, Command, Currency, IncomePayout, OrderId,
    Outcome, Recount, Refusal, Rejection, Request, TenantId, collected_income,
};
use products::merchant::{Action, Terms};
use products::{Business, Rate};

use crate::cluster::person;
use crate::scene::{Layout, OPERATOR, Party, Scene, minor};
use crate::world::request;

const TENANT: TenantId = TenantId(1);
const CNY: Currency = Currency::CNY;
const BOOKS: AccountId = AccountId::from_u128(0);
const DAY_MS: u64 = 86_400_000;

/// The payer is person 0 on the first shard, and the payee person 1 on the second.
fn scene() -> Scene {
    Scene::new(LEVEL_3, Layout::CrossShard, 1)
}

fn points() -> Currency {
    Currency::from_code("PTS/0").unwrap()
}

const fn open(who: u8, currency: Currency, kind: AccountKind) -> Command {
    Command::Open { account: person(who), currency, kind, opening: None }
}

const fn limit(who: u8, limit: u64) -> Command {
    Command::SetLimit { account: person(who), limit }
}

/// Person 2 has an overdraft of 500, under a cap of 800.
fn with_overdraft() -> Scene {
    let mut scene = scene();
    scene.direct(Name::OverdraftCap(TENANT, CNY), Record::Number(800)).unwrap();
    scene.ask(TENANT, open(2, CNY, AccountKind::Overdraft)).unwrap();
    scene.ask(TENANT, limit(2, 500)).unwrap();
    scene
}

fn balance(scene: &Scene, who: u8) -> i128 {
    scene.balance(Party { account: person(who), tenant: TENANT })
}

/// A charge with a fee of 1%, unless its merchant has a rate of its own.
fn make_charge(number: u128, merchant: u8, units: u64, currency: Currency) -> (OrderId, Command) {
    let merchant = person(merchant);
    let order = OrderId::new(AccountKind::Charge, number << 96, merchant.slot());
    let fee = Rate::from_ppm(10_000).unwrap();
    let terms = Terms { merchant, amount: minor(units), fee, share_cap: Rate::ZERO }.encode();
    (order, Command::Make { order, currency, terms, seed: [0; 32] })
}

fn sell(scene: &mut Scene, number: u128, payer: u8, merchant: u8, units: u64) -> OrderId {
    let (order, make) = make_charge(number, merchant, units, CNY);
    scene.ask(TENANT, make).unwrap();
    let (debit, credit, amount) = (person(payer), order.payee(), minor(units));
    scene.ask(TENANT, Command::Transfer { debit, credit, amount, currency: CNY }).unwrap();
    scene.pass(2 * DAY_MS);
    order
}

/// A payout based on the current figures.
fn payout(scene: &Scene, who: u8, units: u64) -> Command {
    let shards = scene.groups[..3].iter().map(|it| collected_income(it.ledger.totals(), CNY));
    let collected = shards.map(|it| i64::try_from(it).unwrap()).collect();
    let payout =
        IncomePayout { payee: person(who), amount: minor(units), currency: CNY, collected };
    Command::PayIncome { books: BOOKS, payout: Box::new(payout) }
}

fn pay_out(scene: &mut Scene, who: u8, units: u64) -> Outcome {
    let command = payout(scene, who, units);
    scene.ask(OPERATOR, command)
}

#[test]
fn only_a_change_of_a_limit_leaves_a_record_and_an_event() {
    let mut scene = with_overdraft();
    let exceeded = Rejection::OverdraftCapExceeded { available: 300, requested: 301 };
    assert_eq!(scene.ask(TENANT, limit(2, 801)), Err(exceeded));
    assert_eq!(scene.ask(TenantId(2), limit(2, 1)), Err(Rejection::AccountNotFound));
    scene.ask(TENANT, limit(2, 500)).unwrap();
    scene.ask(TENANT, limit(2, 0)).unwrap();
    let home = scene.home(person(2));
    let scan = ChildScan { limit: 100, ..ChildScan::newest(AuditAction::Treasury.parent()) };
    assert_eq!(home.children(&scan).len(), 2);
    assert_eq!(home.events(person(2), ledger::EventPlace::default()).len(), 3, "with the opening");
}

#[test]
fn an_account_that_closes_during_a_raise_gives_the_whole_cap_back() {
    let mut scene = with_overdraft();
    let raise = scene.submit(TENANT, limit(2, 700));
    scene.restart();
    scene.ask(TENANT, Command::Close { account: person(2) }).unwrap();
    assert_eq!(scene.outcome(raise), Some(Err(Rejection::AccountClosed)));
    assert_eq!(scene.groups[3].ledger.directory().overdraft_cap(TENANT, CNY), (800, 0));
}

#[test]
fn an_overdraft_pays_a_charge_and_a_cut_shows_it_apart() {
    let mut scene = with_overdraft();
    sell(&mut scene, 1, 2, 1, 400);
    scene.ask(OPERATOR, Command::WholeCut { books: BOOKS, cut: 1 }).unwrap();
    let ledger = &scene.home(person(2)).ledger;
    let (part, image) = (ledger.cut_of(1).unwrap(), ledger.cut_image(1).unwrap());
    let totals = [AccountKind::Overdraft, AccountKind::Overdrawn].map(|it| part.totals[&(CNY, it)]);
    assert_eq!((totals, balance(&scene, 2)), ([0, 400], -400));
    let mut recount = Recount::default();
    image.accounts_after(None, 100).iter().for_each(|account| recount.account(account));
    assert_eq!(recount.compare(2, part), []);
    let parts =
        (0..3).zip(&scene.groups).map(|(at, it)| (at, it.ledger.cut_of(1).unwrap().clone()));
    assert_eq!(ledger::compare(&parts.collect()), []);
}

#[test]
fn only_a_wallet_in_a_real_currency_is_protected_or_gets_a_customer_record() {
    let mut scene = scene();
    scene.direct(Name::Asset(TENANT, points()), Record::Allowed).unwrap();
    scene.direct(Name::ProtectedByDefault(TENANT), Record::Switch(true)).unwrap();
    for (who, currency, kind, why) in [
        (3, CNY, AccountKind::Overdraft, Rejection::NotAWallet),
        (6, CNY, AccountKind::External, Rejection::NotAWallet),
        (9, points(), AccountKind::Wallet, Rejection::AssetNotSupported),
    ] {
        let mut protected =
            Request { tenant: TENANT, ..request(u64::MAX, open(who, currency, kind)) };
        protected.attach(|it| it.protected = Some(true));
        assert_eq!(scene.groups[0].apply(vec![protected])[0].outcome, Err(Rejection::NotAWallet));
        scene.ask(TENANT, open(who, currency, kind)).unwrap();
        let account = person(who);
        assert!(!scene.groups[0].ledger.account(&account).unwrap().protected);
        let order = products::customer::wallet::record_id(TENANT, account);
        let terms = products::customer::Terms { account }.encode();
        assert_eq!(
            scene.ask(TENANT, Command::Make { order, currency, terms, seed: [0; 32] }),
            Err(why)
        );
    }
}

#[test]
fn an_asset_is_one_tenants_and_enters_no_product() {
    let mut scene = scene();
    let create = |scene: &mut Scene, tenant, code: &str| {
        let name = Name::Asset(TENANT, Currency::from_code(code).unwrap());
        scene.ask(tenant, Command::Direct { books: BOOKS, name, record: Record::Allowed }).map(drop)
    };
    assert_eq!(create(&mut scene, TenantId(2), "PTS/0"), Err(Rejection::InvalidCommand));
    assert_eq!(create(&mut scene, TENANT, "USD/2"), Err(Rejection::InvalidCommand));
    assert_eq!(create(&mut scene, TENANT, "PTS/0"), Ok(()));
    assert_eq!(create(&mut scene, TENANT, "PTS/2"), Err(Rejection::NameTaken));
    for letter in 'A'..'P' {
        create(&mut scene, TENANT, &format!("QQ{letter}/1")).unwrap();
    }
    assert_eq!(create(&mut scene, TENANT, "QQZ/1"), Err(Rejection::TooManyAssets));

    let (account, kind) = (person(2), AccountKind::Wallet);
    assert_eq!(scene.ask(TenantId(2), open(2, points(), kind)), Err(Rejection::AssetNotFound));
    let funded = Command::Open { account, currency: points(), kind, opening: Some(minor(1)) };
    assert_eq!(scene.ask(TENANT, funded), Err(Rejection::AssetNotSupported));
    scene.ask(TENANT, open(2, points(), kind)).unwrap();
    assert_eq!(
        scene.ask(TENANT, make_charge(1, 2, 5, points()).1),
        Err(Rejection::AssetNotSupported)
    );
}

#[test]
fn all_of_it_needs_level_3() {
    let mut scene = Scene::new(LEVEL_2, Layout::CrossShard, 1);
    let direct = |name, record| Command::Direct { books: BOOKS, name, record };
    for command in [
        open(2, CNY, AccountKind::Overdraft),
        open(2, points(), AccountKind::Wallet),
        limit(0, 1),
        payout(&scene, 0, 1),
        direct(Name::Asset(TENANT, points()), Record::Allowed),
        direct(Name::OverdraftCap(TENANT, CNY), Record::Number(1)),
        direct(Name::MerchantFee(TENANT, person(1)), Record::Number(1)),
    ] {
        assert_eq!(command.level(&Business), LEVEL_3, "{command:?}");
        assert_eq!(scene.ask(OPERATOR, command), Err(Rejection::InvalidCommand));
    }
}

#[test]
fn a_merchants_own_rate_applies_until_it_is_removed() {
    let (mut scene, name) = (scene(), Name::MerchantFee(TENANT, person(1)));
    let own = Command::Direct { books: BOOKS, name: name.clone(), record: Record::Number(0) };
    assert_eq!(scene.ask(TENANT, own), Err(Rejection::InvalidCommand));
    scene.direct(name.clone(), Record::Number(2_000)).unwrap();
    sell(&mut scene, 1, 0, 1, 10_000);
    assert_eq!(scene.total(AccountKind::Fees), 20);
    sell(&mut scene, 2, 1, 0, 10_000);
    assert_eq!(scene.total(AccountKind::Fees), 120, "another merchant has the usual rate");
    scene.direct(name, Record::Gone).unwrap();
    sell(&mut scene, 3, 0, 1, 10_000);
    assert_eq!(scene.total(AccountKind::Fees), 220);
}

#[test]
fn payouts_from_one_cut_never_exceed_it_together() {
    let mut scene = scene();
    sell(&mut scene, 1, 0, 1, 10_000);
    sell(&mut scene, 2, 1, 0, 5_000);
    let before = [0, 1].map(|who| balance(&scene, who));
    let racing = [(0, 90), (1, 90), (1, 60), (0, 1)].map(|(who, units)| payout(&scene, who, units));
    assert_eq!(scene.ask(TENANT, racing[0].clone()), Err(Rejection::InvalidCommand));
    let keys = racing.map(|command| scene.submit(OPERATOR, command));
    scene.pass(1);
    let exceeded = |available, requested| Err(Rejection::IncomeExceeded { available, requested });
    let outcomes = keys.map(|key| scene.outcome(key).unwrap().map(drop));
    assert_eq!(outcomes, [Ok(()), exceeded(60, 90), Ok(()), exceeded(0, 1)]);
    assert_eq!([0, 1].map(|who| balance(&scene, who)), [before[0] + 90, before[1] + 60]);
    assert_eq!(scene.total(AccountKind::DistributedIncome), 150);
}

#[test]
fn one_shards_loss_counts_against_anothers_income() {
    let mut scene = scene();
    let mut command = payout(&scene, 0, 21);
    let Command::PayIncome { payout, .. } = &mut command else { unreachable!() };
    payout.collected = vec![100, -80, 0];
    let exceeded = Rejection::IncomeExceeded { available: 20, requested: 21 };
    assert_eq!(scene.ask(OPERATOR, command), Err(exceeded));
}

#[test]
fn a_returned_payout_can_be_paid_again_and_a_retry_replays() {
    let mut scene = scene();
    sell(&mut scene, 1, 0, 1, 10_000);
    let returned = Rejection::Returned { why: Refusal::AccountNotFound, legs: 1 };
    assert_eq!(pay_out(&mut scene, 2, 100), Err(returned));
    assert_eq!([AccountKind::IncomePaid, AccountKind::Suspense].map(|it| scene.total(it)), [0, 0]);
    for is_retry in [false, true] {
        let request = request(u64::MAX, payout(&scene, 0, 100));
        let answer = scene.groups[0].apply(vec![request])[0];
        assert_eq!((answer.outcome.is_ok(), answer.replayed), (true, is_retry));
        sell(&mut scene, 2 + u128::from(is_retry), 0, 1, 100);
    }
}

#[test]
fn own_funds_cover_a_fee_that_is_refunded_after_its_payout() {
    let mut scene = scene();
    let order = sell(&mut scene, 1, 0, 1, 10_000);
    pay_out(&mut scene, 0, 100).unwrap();
    scene
        .ask(TENANT, Command::Act { order, action: Action::Refund(minor(5_000)).encode() })
        .unwrap();
    assert_eq!(
        pay_out(&mut scene, 0, 1),
        Err(Rejection::IncomeExceeded { available: 0, requested: 1 })
    );
    scene.pass(DAY_MS);
    assert_eq!(scene.total(AccountKind::OwnFunds), 50);
}
