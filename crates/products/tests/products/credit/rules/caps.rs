//! A tenant lends the operator's money only up to its cap, and every grant is audited.

use ledger::directory::{LEVEL_3, Name, Record};
use ledger::feature::{LEVEL_4, LEVEL_5, LEVEL_6};
use ledger::{
    AccountKind, AuditAction, AuditRecord, ChildScan, Command, Currency, Direction, Key, Outcome,
    Rejection, ScopedKey, Setting, TenantId, codec,
};
use products::bank::Word;
use products::credit::application::{self, Turnover, application_id};
use products::credit::line::{Decision, Pricing, RunningLoan};
use products::credit::order::{Action, ActivityId, Import, line_id};
use products::customer::{self, ServiceAction};
use products::score::{self, BirthDate};
use products::service_order::Source;
use products::tables::{CASH_LOAN, PAY_LATER};

use super::super::servicing::{decide, dispute};
use super::super::{Borrower, LIMIT, draw, purchase, repay};
use super::Case;
use super::person::Person;
use crate::cluster::{SHARDS, person};
use crate::operations::{self as op, CARD};
use crate::sample::{self, Dice};
use crate::scene::{LAYOUTS, Layout, OPENING, OPERATOR, Party, Scene};

const TENANT: TenantId = TenantId(1);
const CNY: Currency = Currency::CNY;
const CAP: u64 = 60_000;
const META: u16 = SHARDS;
const EXCEEDED: &str = "LENDING_CAP_EXCEEDED";

/// The borrower's wallet is on the first shard, and these are on the other two.
const OTHERS: [Party; 2] = [wallet(4, TENANT), wallet(5, TENANT)];

const fn wallet(who: u8, tenant: TenantId) -> Party {
    Party { account: person(who), tenant }
}

/// The cap does not depend on the safeguards, so these tests need no merchants or attested ages.
fn without_safeguards(scene: &mut Scene) {
    scene.direct(Name::Setting(TENANT, Setting::CreditSafeguards), Record::Switch(false)).unwrap();
}

fn capped(layout: Layout) -> Borrower {
    let mut it = Borrower::of(Scene::new(LEVEL_4, layout, 1));
    without_safeguards(&mut it.scene);
    for other in OTHERS {
        it.add_borrower(other);
    }
    it.set_cap(CAP);
    it
}

fn scored_person(level: u32) -> Person {
    let mut me = Case { level, dice: Dice::seeded() }.person();
    if level == LEVEL_4 {
        without_safeguards(&mut me.it.scene);
    }
    me.open_score(me.wallets[0], 800);
    me
}

fn apply(me: &mut Person, product: &str) {
    let (account, born) = (me.wallets[0].account, BirthDate::parse("1990-01-01").unwrap());
    let order = application_id(TENANT, account, Key::from_u128(1));
    let terms =
        application::Terms { account, product: product.into(), bill_day: 5, born, wanted: None };
    me.ask(Command::Make { order, currency: CNY, terms: terms.encode(), seed: [0; 32] }).unwrap();
    let turnover = Turnover { payments: 2_400_000, income: 2_400_000 };
    let action = application::Action::Assess { account, turnover }.encode();
    me.ask(Command::Act { order, action }).unwrap();
}

impl Borrower {
    fn add_borrower(&mut self, wallet: Party) {
        self.scene.open(wallet, OPENING);
        self.apply_for(wallet, PAY_LATER, LIMIT).unwrap();
    }

    fn set_cap(&mut self, minor: u64) {
        self.scene.direct(Name::LendingCap(TENANT, CNY), Record::Number(minor)).unwrap();
    }

    fn cap_used(&mut self) -> u64 {
        self.scene.pass(1_000);
        self.scene.groups[usize::from(META)].ledger.directory().lending_used(TENANT, CNY)
    }

    fn submit_as(&mut self, Party { account, tenant }: Party, action: &Action) -> ScopedKey {
        let order = line_id(tenant, account, PAY_LATER);
        self.scene.submit(tenant, Command::Act { order, action: action.encode() })
    }

    fn ask_as(&mut self, wallet: Party, action: &Action) -> Outcome {
        let key = self.submit_as(wallet, action);
        self.scene.pass(1);
        self.scene.outcome(key).unwrap()
    }

    /// Checks that another shard can lend exactly this much.
    fn assert_room(&mut self, minor: u64) {
        let requested = minor + 1;
        let refused = self.ask_as(OTHERS[0], &draw(requested, None));
        assert_eq!(refused, Err(Rejection::LendingCapExceeded { requested }));
        if minor > 0 {
            self.ask_as(OTHERS[0], &draw(minor, None)).unwrap();
            self.ask_as(OTHERS[0], &Action::CancelDraw(crate::scene::minor(minor))).unwrap();
        }
    }

    fn audit_records(&self, group: u16, action: AuditAction) -> Vec<AuditRecord> {
        let scan = ChildScan::new(action.parent(), Direction::OldestFirst, 100);
        let log = self.scene.groups[usize::from(group)].children(&scan);
        log.iter().map(|record| codec::get_cold(&record.value).unwrap()).collect()
    }
}

#[test]
fn only_the_operator_lends_without_a_cap_or_grants_one() {
    let mut it = capped(Layout::SameShard);
    let (new, own) = (wallet(6, TenantId(9)), wallet(7, OPERATOR));
    it.add_borrower(new);
    it.add_borrower(own);
    let (books, record) = (ledger::AccountId::from_u128(0), Record::Number(CAP));
    let grant = Command::Direct { books, name: Name::LendingCap(new.tenant, CNY), record };
    assert_eq!(it.scene.ask(new.tenant, grant), Err(Rejection::InvalidCommand));
    assert_eq!(it.ask_as(new, &draw(1, None)).unwrap_err().code(), EXCEEDED);
    it.ask_as(own, &draw(LIMIT, None)).unwrap();
    let record = it.audit_records(META, AuditAction::Treasury).pop().unwrap();
    assert_eq!((record.tenant, &*record.what.detail), (TENANT, "lending cap set to 600.00 CNY"));
}

#[test]
fn a_small_loan_does_not_wait_and_a_large_one_waits_through_a_restart() {
    for layout in LAYOUTS {
        let mut it = capped(layout);
        let (payer, charge) = (it.scene.payer, it.charge(CAP - 100));
        // After a cap was lowered, a shard may have to ask once for its allowance.
        it.ask(&draw(50, None)).unwrap();
        let small = it.submit_as(payer, &draw(50, None));
        it.scene.outcome(small).unwrap().unwrap();
        let large = it.submit_as(payer, &Action::Pay(purchase(charge.payee(), CAP - 100)));
        while it.scene.deliver(0, META) {}
        assert_eq!((it.scene.outcome(large), it.debt()), (None, 100));
        it.scene.restart();
        it.scene.pass(1);
        let id = ActivityId::Request(it.scene.outcome(large).unwrap().unwrap().transfer);
        assert_eq!((it.activities().pop().unwrap().id, it.debt(), it.cap_used()), (id, CAP, CAP));
        it.assert_room(0);
    }
}

#[test]
fn a_waiting_request_is_checked_again_and_gives_its_grant_back() {
    let mut it = capped(Layout::SameShard);
    let waiting = it.submit_as(it.scene.payer, &draw(CAP, None));
    it.ask(&Action::SetFrozen(true)).unwrap();
    assert_eq!(it.scene.outcome(waiting).unwrap().unwrap_err().code(), "CREDIT_FROZEN");
    it.assert_room(CAP);
}

#[test]
fn concurrent_shards_never_exceed_the_cap_and_can_use_all_of_it() {
    let mut dice = Dice::seeded();
    for _ in 0..sample::size(20, 400) {
        let (mut it, mut keys) = (capped(Layout::SameShard), Vec::new());
        let lent = |it: &Borrower| it.scene.total(AccountKind::PrincipalReceivable);
        for _ in 0..400 {
            let wallet = dice.one_of(&[it.scene.payer, OTHERS[0], OTHERS[1]]).unwrap();
            let (most, shard) = (dice.one_of(&[CAP / 20, CAP / 2]), dice.one_of(&[0, 1, 2]));
            let (units, shard) = (1 + dice.below(most.unwrap()), shard.unwrap());
            match dice.below(100) {
                0 => it.scene.restart(),
                1 => {
                    let (books, name) =
                        (ledger::AccountId::from_u128(0), Name::LendingCap(TENANT, CNY));
                    let record = Record::Number(CAP - units);
                    it.scene.submit(OPERATOR, Command::Direct { books, name, record });
                }
                2..12 => keys.push(it.submit_as(wallet, &draw(units, None))),
                12..16 => keys.push(it.submit_as(wallet, &repay(units, None))),
                16..58 => _ = it.scene.deliver(shard, META),
                _ => _ = it.scene.deliver(META, shard),
            }
            assert!(lent(&it) <= CAP.into());
        }
        let used = it.cap_used();
        assert!(keys.iter().all(|key| it.scene.outcome(*key).is_some()));
        assert_eq!(lent(&it), used.into());
        it.set_cap(CAP);
        it.assert_room(CAP - used);
    }
}

#[test]
fn a_lowered_cap_stops_lending_until_enough_is_repaid() {
    let mut it = capped(Layout::SameShard);
    it.buy(20_000);
    it.ask_as(OTHERS[1], &draw(20_000, None)).unwrap();
    it.set_cap(25_000);
    it.ask(&repay(15_000, None)).unwrap();
    assert_eq!(it.refused(&draw(1, None)), EXCEEDED);
    it.ask(&repay(3_000, None)).unwrap();
    it.assert_room(3_000);
}

#[test]
fn a_loss_frees_nothing() {
    let decisions = [Decision::Credit(40_000), Decision::SettleForLess(100), Decision::Fraud];
    for loss in decisions.map(decide).into_iter().chain([Action::WriteOff]) {
        let mut it = capped(Layout::SameShard);
        it.buy(40_000);
        it.reach("03-11");
        it.ask(&loss).unwrap();
        let used = it.cap_used();
        assert!((40_000..41_000).contains(&used), "{loss:?}: {used}");
        it.assert_room(CAP - used);
    }
}

#[test]
fn a_correction_pays_the_wallet_only_within_the_cap() {
    let mut it = capped(Layout::SameShard);
    let [first, second] = [(); 2].map(|()| {
        let bought = it.shop(40_000, None, true).unwrap();
        it.ask(&repay(40_000, None)).unwrap();
        bought
    });
    it.ask(&dispute(first, None)).unwrap();
    it.ask(&decide(Decision::Uphold(first.id))).unwrap();
    assert!(it.audit_records(0, AuditAction::Credit).pop().unwrap().what.detail.contains("upheld"));
    it.ask(&dispute(second, None)).unwrap();
    assert_eq!(it.refused(&decide(Decision::Uphold(second.id))), EXCEEDED);
    it.assert_room(20_000);
}

#[test]
fn a_pending_draw_and_a_bounce_count() {
    let mut it = capped(Layout::SameShard);
    let payer = it.scene.payer;
    op::customer(&mut it.scene, payer);
    it.ask(&draw(40_000, CARD)).unwrap();
    it.assert_room(20_000);
    it.scene.bank_says(Word::Paid);
    let repayment = ActivityId::Request(it.ask(&repay(40_000, CARD)).unwrap().transfer);
    it.assert_room(20_000);
    it.scene.bank_says(Word::Paid);
    it.ask_as(OTHERS[0], &draw(30_000, None)).unwrap();
    it.ask(&Action::Bounce(repayment)).unwrap();
    it.assert_room(0);
    assert_eq!(it.cap_used(), 70_000);
}

#[test]
fn an_import_must_fit() {
    let mut it = capped(Layout::SameShard);
    let loan = RunningLoan {
        principal: 36_000,
        periods: 12,
        pricing: Pricing::Listed,
        start: it.today(),
        bill_day: 1,
        paid_periods: 0,
        arrears: None,
        penalties: 0,
    };
    let import = |id: &str| Action::Import(Box::new(Import { id: id.to_owned(), loan }));
    it.ask(&import("L-1")).unwrap();
    assert_eq!(it.refused(&import("L-2")), EXCEEDED);
    it.assert_room(24_000);
}

#[test]
fn credit_pays_a_service_order_only_within_the_cap() {
    let mut me = scored_person(LEVEL_4);
    let (wallet, shop) = (me.wallets[0], me.shop);
    me.open_service(shop);
    me.unbind_cards(wallet);
    me.tell(wallet, &customer::Action::Service(ServiceAction::Prefer(vec![Source::Credit])));
    me.pay(wallet, shop, OPENING);
    me.it.set_cap(CAP);
    for (total, used) in [(40_000, 40_000), (20_001, 40_000)] {
        me.use_service(shop, wallet, total).unwrap();
        assert_eq!((me.it.debt(), me.it.cap_used()), (used, used));
    }
    me.it.set_cap(CAP + 1);
    me.wait(2);
    assert_eq!(me.it.cap_used(), CAP + 1);
}

#[test]
fn a_reopened_line_keeps_its_loss() {
    let mut me = scored_person(LEVEL_4);
    me.buy(40_000);
    me.it.ask(&decide(Decision::Credit(40_000))).unwrap();
    me.it.ask(&Action::Close).unwrap();
    apply(&mut me, PAY_LATER);
    me.buy(100);
    assert_eq!(me.it.cap_used(), 40_100);
}

#[test]
fn an_earlier_tenant_lends_until_its_first_cap_and_its_old_loans_count() {
    let mut it = Borrower::of(Scene::new(LEVEL_3, Layout::SameShard, 1));
    it.add_borrower(OTHERS[0]);
    it.buy(30_000);
    it.scene.direct(Name::LendingCap(TENANT, CNY), Record::Number(CAP)).unwrap_err();
    it.scene.raise_level_to(LEVEL_4);
    it.ask_as(OTHERS[0], &draw(10_000, None)).unwrap();
    it.reach("02-01");
    assert_eq!(it.cap_used(), 40_000);
    let dollars = Currency::from_code("USD").unwrap();
    it.scene.direct(Name::LendingCap(TENANT, dollars), Record::Number(CAP)).unwrap();
    it.assert_room(0);
    it.set_cap(CAP);
    it.assert_room(20_000);
}

#[test]
fn an_earlier_tenant_without_a_cap_lends_nothing_once_rules_are_uniform() {
    let mut it = Borrower::of(Scene::new(LEVEL_3, Layout::SameShard, 1));
    it.add_borrower(OTHERS[0]);
    it.scene.raise_level_to(LEVEL_4);
    it.scene.raise_level_to(LEVEL_5);
    it.ask_as(OTHERS[0], &draw(10_000, None)).unwrap();
    it.scene.raise_level_to(LEVEL_6);
    it.assert_room(0);
    it.set_cap(CAP);
    it.assert_room(CAP - 10_000);
}

#[test]
fn grants_by_the_policy_and_the_score_are_audited_from_level_4() {
    let grants = ["cash-loan: granted an application", "pay-later: the score lifted the limit"];
    for (level, expected) in [(LEVEL_3, &[][..]), (LEVEL_4, &grants[..])] {
        let mut me = scored_person(level);
        apply(&mut me, CASH_LOAN);
        let inputs =
            score::Inputs { social: Some(1_000), assets: Some(1_000), ..Default::default() };
        me.tell_score(me.wallets[0], &score::Action::SetInputs(inputs));
        me.wait(2);
        let mut log = me.it.audit_records(0, AuditAction::Credit);
        log.retain(|record| record.by.actor == "policy");
        assert_eq!(log.len(), expected.len(), "{log:?}");
        assert!(log.iter().zip(expected).all(|(it, text)| it.what.detail.starts_with(text)));
    }
}
