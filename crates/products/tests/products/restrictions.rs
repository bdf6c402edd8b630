//! Tests every operation that moves money: under every freeze and to another tenant, both within a
//! shard and across shards. `docs/freezes.md` and `docs/tenants.md` describe the same rules.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

use ledger::directory::{LEVEL_2, LEVEL_3, LEVEL_FIRST, Name, Record};
use ledger::{
    AccountId, AccountKind, Authority, Command, EventPlace, FreezeScope, OrderId, Rejection,
    Request, unclaimed,
};
use products::bank::Word;
use products::repayment::Kind;

use self::Stop::{AnyFreeze, Judicial, Never, ScopeAll};
use self::Tenants::{Always, IfAllowed, IfAllowedAtStart, Own};
use crate::operations::{self as op, CARD, Step, UNITS};
use crate::scene::{BANK, LAYOUTS, Layout, OPENING, OPERATOR, Party, Scene};

/// Which freezes of a party stop an operation.
#[derive(Clone, Copy)]
enum Stop {
    AnyFreeze,
    Judicial,
    ScopeAll,
    Never,
}

/// When an operation may pay another tenant.
#[derive(Clone, Copy, PartialEq)]
enum Tenants {
    IfAllowed,
    /// It completes a hold or an order.
    IfAllowedAtStart,
    /// It gives money back, or is the operator's.
    Always,
    /// The money stays within one tenant.
    Own,
}

/// Where the money arrives.
type Gauge = fn(&Scene) -> i128;
const PAYEE: Gauge = |scene| scene.balance(scene.payee);
const CHARGE: Gauge = |scene| scene.total(AccountKind::Charge);
const ORDER: Gauge = |scene| scene.total(AccountKind::Envelope) + scene.total(AccountKind::Offer);
const TO_BANK: Gauge = |scene| scene.total(AccountKind::BankOut(BANK));
const SUSPENSE: Gauge = |scene| -scene.total(AccountKind::Late);
const HELD: Gauge =
    |scene| scene.groups[0].ledger.account(&scene.payer.account).unwrap().held.into();

type Prepare = fn(&mut Scene) -> Step;

#[rustfmt::skip]
const TABLE: &[(&str, Gauge, Stop, Stop, Tenants, Prepare)] = &[
    // operation            arrives   payer      payee     another tenant
    ("transfer",            PAYEE,    AnyFreeze, ScopeAll, IfAllowed,        op::transfer),
    ("multi-transfer",      PAYEE,    AnyFreeze, ScopeAll, IfAllowed,        op::multi_transfer),
    ("place hold",          HELD,     AnyFreeze, Never,    Own,              op::place_hold),
    ("post hold",           PAYEE,    Judicial,  ScopeAll, IfAllowedAtStart, op::post_hold),
    ("reverse",             PAYEE,    AnyFreeze, Never,    Always,           op::reverse),
    ("pay",                 PAYEE,    AnyFreeze, ScopeAll, IfAllowed,        |s| op::pay(s, None)),
    ("pay by card",         PAYEE,    AnyFreeze, ScopeAll, IfAllowed,        |s| op::pay(s, CARD)),
    ("pay charge",          CHARGE,   AnyFreeze, ScopeAll, IfAllowed,        op::pay_charge),
    ("pay charge by card",  CHARGE,   AnyFreeze, ScopeAll, IfAllowed,        op::pay_charge_by_card),
    ("finish card payment", CHARGE,   AnyFreeze, ScopeAll, IfAllowedAtStart, |s| op::begun(s, op::pay_charge_by_card)),
    ("share",               PAYEE,    AnyFreeze, ScopeAll, IfAllowed,        op::share),
    ("return share",        CHARGE,   AnyFreeze, Never,    Always,           op::return_share),
    ("refund pending",      PAYEE,    AnyFreeze, Never,    Always,           |s| op::refund(s, false)),
    ("refund settled",      PAYEE,    AnyFreeze, Never,    Always,           |s| op::refund(s, true)),
    ("settle",              PAYEE,    Never,     ScopeAll, Own,              op::settle),
    ("settle when due",     PAYEE,    Never,     ScopeAll, Own,              op::settle_when_due),
    ("send envelope",       ORDER,    AnyFreeze, Never,    Own,              op::send_envelope),
    ("claim envelope",      PAYEE,    Never,     ScopeAll, IfAllowedAtStart, op::claim_envelope),
    ("expire envelope",     PAYEE,    Never,     Never,    Own,              op::expire_envelope),
    ("send offer",          ORDER,    AnyFreeze, Never,    Own,              op::send_offer),
    ("accept offer",        PAYEE,    Never,     ScopeAll, IfAllowedAtStart, op::accept_offer),
    ("return offer",        PAYEE,    Never,     Never,    Always,           op::return_offer),
    ("top up",              PAYEE,    Never,     ScopeAll, Own,              |s| op::card_order(s, Kind::TopUp, None)),
    ("withdraw",            TO_BANK,  AnyFreeze, Never,    Own,              |s| op::card_order(s, Kind::Withdrawal, None)),
    ("repay",               TO_BANK,  AnyFreeze, Never,    Own,              |s| op::card_order(s, Kind::Repayment, None)),
    ("repay by card",       TO_BANK,  AnyFreeze, Never,    Own,              |s| op::card_order(s, Kind::Repayment, CARD)),
    ("autopay",             TO_BANK,  AnyFreeze, Never,    Own,              op::autopay),
    ("collect suspense",    SUSPENSE, AnyFreeze, Never,    Always,           |s| op::clear_suspense(s, true)),
    ("release suspense",    PAYEE,    Never,     ScopeAll, Always,           |s| op::clear_suspense(s, false)),
];

/// `None` stands for the operator's risk freeze.
const AUTHORITIES: [Option<Authority>; 4] =
    [Some(Authority::User), Some(Authority::Risk), Some(Authority::Judicial), None];

fn freeze(account: AccountId, by: Option<Authority>, scope: FreezeScope) -> Command {
    match by {
        Some(authority) => Command::Freeze { account, scope, authority },
        None => Command::OperatorFreeze { account, scope: Some(scope) },
    }
}

impl Scene {
    fn freeze(&mut self, party: Party, by: Option<Authority>, scope: FreezeScope) {
        self.ask(party.tenant, freeze(party.account, by, scope)).unwrap();
    }

    /// Runs a step to completion. Returns whether the money arrived.
    fn moves(&mut self, step: Step, gauge: Gauge) -> bool {
        let before = gauge(self);
        match step {
            Step::Ask(tenant, command) => drop(self.submit(tenant, command)),
            Step::Wait(ms) => self.pass(ms),
        }
        for _ in 0..3 {
            self.pass(1);
            self.bank_says(Word::Paid);
        }
        let arrived = gauge(self) - before;
        assert!(arrived == 0 || arrived == i128::from(UNITS), "{arrived} arrived");
        arrived > 0
    }

    fn taken_from_cards(&self) -> i128 {
        self.total(AccountKind::BankIn(BANK)) - TO_BANK(self)
    }
}

#[test]
fn every_operation_respects_every_freeze_and_another_tenant() {
    for &(name, gauge, payer, payee, tenants, prepare) in TABLE {
        for layout in LAYOUTS {
            let case = Case { name: format!("{name}, {layout:?}"), layout, gauge, prepare };
            for by in AUTHORITIES {
                for scope in [FreezeScope::Debit, FreezeScope::All] {
                    case.frozen(true, by, scope, payer);
                    case.frozen(false, by, scope, payee);
                }
            }
            if tenants != Own {
                case.across_tenants(tenants);
            }
            if matches!(tenants, IfAllowed | IfAllowedAtStart) {
                case.hidden();
            }
        }
    }
}

struct Case {
    name: String,
    layout: Layout,
    gauge: Gauge,
    prepare: Prepare,
}

impl Case {
    fn frozen(&self, is_payer: bool, by: Option<Authority>, scope: FreezeScope, stop: Stop) {
        let name = format!("{}, payer frozen: {is_payer}, {by:?}, {scope:?}", self.name);
        let mut scene = Scene::new(LEVEL_2, self.layout, 1);
        let step = (self.prepare)(&mut scene);
        let party = if is_payer { scene.payer } else { scene.payee };
        scene.freeze(party, by, scope);
        let is_stopped = match stop {
            AnyFreeze => true,
            Judicial => by == Some(Authority::Judicial),
            ScopeAll => scope == FreezeScope::All,
            Never => false,
        };
        let before = scene.balance(party);
        assert_eq!(scene.moves(step, self.gauge), !is_stopped, "{name}");
        if is_stopped {
            assert_eq!(scene.balance(party), before, "{name}");
            // Only a payment that its payee refuses leaves card money behind, in the payer's account.
            let kept = (scene.balance(scene.payer) - i128::from(OPENING)).max(0);
            assert_eq!(scene.taken_from_cards(), if is_payer { 0 } else { kept }, "{name}");
        }
    }

    /// Tests an upgraded cluster that is later isolated, and a pair of tenants that is later
    /// disallowed.
    fn across_tenants(&self, tenants: Tenants) {
        for (level, is_withdrawn) in
            [(LEVEL_FIRST, false), (LEVEL_FIRST, true), (LEVEL_2, false), (LEVEL_2, true)]
        {
            let mut scene = Scene::new(level, self.layout, 2);
            if level == LEVEL_2 {
                scene.set_pair(Record::Allowed);
            }
            let step = (self.prepare)(&mut scene);
            if level == LEVEL_FIRST {
                scene.raise_level();
            }
            if is_withdrawn {
                scene.direct(Name::AllTenants, Record::Gone).unwrap();
                scene.set_pair(Record::Gone);
            }
            scene.restart();
            let name = format!("{}, from level {level}, withdrawn: {is_withdrawn}", self.name);
            assert_eq!(
                scene.moves(step, self.gauge),
                !is_withdrawn || tenants != IfAllowed,
                "{name}"
            );
        }
    }

    /// Checks that the payer sees the same result as for a missing account, whatever the payee's
    /// state.
    fn hidden(&self) {
        let seen = |state: &str| {
            let mut scene = Scene::without_payee(LEVEL_2, self.layout, 2);
            let (payee, account) = (scene.payee, scene.payee.account);
            if state != "missing" {
                scene.open(payee, 0);
            }
            match state {
                "frozen" => scene.freeze(payee, None, FreezeScope::All),
                "closed" => scene.attempt(payee, Command::Close { account }),
                "once allowed" => {
                    scene.set_pair(Record::Allowed);
                    scene.set_pair(Record::Gone);
                }
                _ => {}
            }
            let step = (self.prepare)(&mut scene);
            scene.pass(1);
            scene.restart();
            let events = |scene: &Scene| scene.home(account).events(account, EventPlace::default());
            let before = events(&scene);
            assert!(!scene.moves(step, self.gauge), "{}, {state}", self.name);
            assert_eq!(events(&scene), before, "{}, {state}", self.name);
            let own = scene.outcomes.iter().filter(|(key, _)| key.tenant == scene.payer.tenant);
            let rejections: Vec<_> = own.map(|(_, outcome)| outcome.err()).collect();
            (rejections, scene.balance(scene.payer))
        };
        let missing = seen("missing");
        for state in ["open", "frozen", "closed", "once allowed"] {
            assert_eq!(seen(state), missing, "{}, {state}", self.name);
        }
    }
}

#[test]
fn level_1_keeps_its_results_until_the_level_is_raised() {
    let corrected = ["share", "refund pending", "repay by card", "autopay"];
    for (name, gauge, .., prepare) in TABLE.iter().filter(|row| corrected.contains(&row.0)) {
        for layout in LAYOUTS {
            for is_raised in [false, true] {
                let mut scene = Scene::new(LEVEL_FIRST, layout, 1);
                let step = prepare(&mut scene);
                scene.freeze(scene.payer, Some(Authority::Judicial), FreezeScope::All);
                assert_eq!(
                    scene.direct(Name::AllTenants, Record::Gone),
                    Err(Rejection::InvalidCommand)
                );
                if is_raised {
                    scene.raise_level();
                }
                assert_eq!(scene.moves(step, *gauge), !is_raised, "{name}, {layout:?}");
            }
        }
    }
}

#[test]
fn a_frozen_customers_card_is_not_debited() {
    let mut scene = Scene::new(LEVEL_2, Layout::SameShard, 1);
    let step = op::pay_charge_by_card(&mut scene);
    scene.freeze(scene.payer, Some(Authority::User), FreezeScope::Debit);
    assert!(!scene.moves(step, |scene| scene.total(AccountKind::BankIn(BANK))));
    assert_eq!(scene.outcomes.last().unwrap().1, Err(Rejection::AccountFrozen));
}

#[test]
fn a_return_that_the_card_declines_ends_in_the_frozen_account() {
    let mut scene = Scene::new(LEVEL_2, Layout::SameShard, 1);
    op::begun(&mut scene, op::pay_charge_by_card);
    scene.freeze(scene.payer, Some(Authority::Judicial), FreezeScope::All);
    scene.bank_says(Word::Paid);
    scene.restart();
    scene.bank_says(Word::Declined);
    assert_eq!(scene.balance(scene.payer), i128::from(OPENING + UNITS));
    assert_eq!(scene.total(AccountKind::Repayment), 0);
}

#[test]
fn a_freeze_has_no_outcome_until_every_bucket_has_it() {
    let mut scene = Scene::new(LEVEL_2, Layout::Buckets, 1);
    let Step::Ask(tenant, share) = op::share(&mut scene) else { panic!("a request") };
    let account = scene.payer.account;
    let key = scene.submit(tenant, freeze(account, None, FreezeScope::Debit));
    for peer in [1, 2] {
        assert_eq!(scene.outcome(key), None);
        scene.restart();
        assert!(scene.deliver(0, peer) && scene.deliver(peer, 0));
    }
    scene.outcome(key).unwrap().unwrap();
    assert_eq!(scene.ask(tenant, share.clone()), Err(Rejection::AccountFrozen));
    scene.ask(tenant, Command::OperatorFreeze { account, scope: None }).unwrap();
    scene.ask(tenant, share).unwrap();
}

#[test]
fn a_tenant_neither_lifts_nor_narrows_the_operators_risk_freeze() {
    let mut scene = Scene::new(LEVEL_2, Layout::SameShard, 1);
    let Party { account, tenant } = scene.payee;
    let lift = || Command::Unfreeze { account, authority: Authority::Risk };
    scene.freeze(scene.payee, None, FreezeScope::All);
    scene.freeze(scene.payee, Some(Authority::Risk), FreezeScope::Debit);
    scene.restart();
    assert_eq!(scene.ask(tenant, lift()), Err(Rejection::AccountFrozen));
    assert_eq!(scene.ask(tenant, op::pays(scene.payer, account, 1)), Err(Rejection::AccountFrozen));

    scene.ask(tenant, Command::OperatorFreeze { account, scope: None }).unwrap();
    assert_eq!(scene.ask(tenant, lift()), Err(Rejection::NotFrozen));
    scene.freeze(scene.payee, Some(Authority::Risk), FreezeScope::All);
    scene.ask(tenant, lift()).unwrap();
}

#[test]
fn an_operators_freeze_from_level_1_is_replayed_at_level_2() {
    let mut scene = Scene::new(LEVEL_FIRST, Layout::SameShard, 1);
    let Party { account, tenant } = scene.payer;
    let first = scene.submit(tenant, freeze(account, Some(Authority::Risk), FreezeScope::All));
    scene.raise_level();
    let command = freeze(account, None, FreezeScope::All);
    let again = scene.groups[0].apply(vec![Request { key: first.key, tenant, command }])[0];
    assert_eq!((again.replayed, Some(again.outcome)), (true, scene.outcome(first)));
}

#[test]
fn the_operator_pays_any_tenant_but_is_hidden_from_the_first_entry_on() {
    for layout in LAYOUTS {
        let mut scene = Scene::new(LEVEL_2, layout, OPERATOR.0);
        let (payer, operator) = (scene.payer, scene.payee);
        scene.ask(payer.tenant, op::pays(payer, operator.account, 1)).unwrap_err();
        scene.ask(OPERATOR, op::pays(operator, payer.account, 1)).unwrap();
    }
}

#[test]
fn a_closed_accounts_freeze_holds_its_unclaimed_money_from_level_3_on() {
    for (layout, is_raised) in [Layout::SameShard, Layout::CrossShard]
        .into_iter()
        .flat_map(|layout| [(layout, false), (layout, true)])
    {
        let mut scene = Scene::new(LEVEL_2, layout, 1);
        let Step::Ask(tenant, claim) = op::claim_envelope(&mut scene) else { panic!("a request") };
        let (owner, heir) = (scene.payee, scene.payer.account);
        let (account, authority) = (owner.account, Authority::Judicial);
        let balance = u64::try_from(scene.balance(owner)).unwrap();
        scene.ask(tenant, op::pays(owner, heir, balance)).unwrap();
        scene.freeze(owner, Some(authority), FreezeScope::Debit);
        scene.ask(tenant, Command::Close { account }).unwrap();
        scene.ask(tenant, claim).unwrap();

        let order = scene.groups[0].ledger.unclaimed(OrderId::from_u128(0)).next().unwrap().id;
        let release = Command::Act { order, action: unclaimed::Action::Release(heir).encode() };
        let lift = Command::Unfreeze { account, authority };
        assert_eq!(scene.ask(tenant, lift.clone()), Err(Rejection::AccountClosed));
        if is_raised {
            scene.raise_level_to(LEVEL_3);
            scene.restart();
            assert_eq!(scene.ask(OPERATOR, release.clone()), Err(Rejection::AccountFrozen));
            scene.ask(tenant, lift).unwrap();
        }
        scene.ask(OPERATOR, release).unwrap();
    }
}

/// Places or lifts a freeze of the payer, and returns the scope that its authority then has. `None` is the operator.
fn order(
    scene: &mut Scene,
    authority: Option<Authority>,
    scope: Option<FreezeScope>,
    reference: Option<&str>,
) -> Result<Option<FreezeScope>, Rejection> {
    let (account, tenant) = (scene.payer.account, scene.payer.tenant);
    let command = match (authority, scope) {
        (None, _) => Command::OperatorFreeze { account, scope },
        (Some(authority), Some(scope)) => Command::Freeze { account, scope, authority },
        (Some(authority), None) => Command::Unfreeze { account, authority },
    };
    let mut request = crate::world::request(0, command);
    request.attach(|it| it.freeze_reference = reference.map(str::to_owned));
    scene.ask(tenant, request.command)?;
    scene.restart();
    let freezes = scene.home(account).ledger.account(&account).unwrap().freezes;
    Ok(freezes.of(authority.unwrap_or(Authority::Risk)))
}

const ALL: Option<FreezeScope> = Some(FreezeScope::All);
const DEBIT: Option<FreezeScope> = Some(FreezeScope::Debit);

#[test]
fn each_court_order_and_risk_case_is_lifted_by_itself() {
    use ledger::feature::{LEVEL_5, LEVEL_6};

    for by in [Some(Authority::Judicial), Some(Authority::Risk), None] {
        let scene = &mut Scene::new(LEVEL_5, Layout::SameShard, 1);
        assert_eq!(order(scene, by, ALL, None), Ok(ALL));
        assert_eq!(order(scene, by, DEBIT, None), Ok(DEBIT), "level 5 replaces it");
        scene.raise_level_to(LEVEL_6);
        assert_eq!(order(scene, by, ALL, Some("b")), Ok(ALL));
        assert_eq!(order(scene, by, DEBIT, None), Ok(ALL));
        assert_eq!(order(scene, by, None, None), Err(Rejection::SeveralFreezes));
        assert_eq!(order(scene, by, None, Some("c")), Err(Rejection::NotFrozen));
        assert_eq!(order(scene, by, None, Some("unnamed-1")), Ok(ALL));
        assert_eq!(order(scene, by, DEBIT, Some("b")), Ok(DEBIT));
        assert_eq!(order(scene, by, None, Some("b")), Ok(DEBIT));
        assert_eq!(order(scene, by, None, None), Ok(None));

        assert_eq!(order(scene, by, ALL, None), Ok(ALL));
        for scope in [None, DEBIT] {
            assert_eq!(order(scene, by, scope, Some("unnamed-1")), Err(Rejection::NotFrozen));
        }
        assert_eq!(order(scene, by, DEBIT, Some("unnamed-4")), Ok(DEBIT));
        assert_eq!(order(scene, by, None, Some("unnamed-4")), Ok(None));
    }
}

#[test]
fn a_tenant_neither_changes_nor_crowds_out_the_operators_freeze() {
    let (scene, tenant) =
        (&mut Scene::new(ledger::LEVEL_MAX, Layout::SameShard, 1), Some(Authority::Risk));
    for _ in 0..32 {
        order(scene, tenant, DEBIT, None).unwrap();
    }
    assert_eq!(order(scene, tenant, DEBIT, None), Err(Rejection::TooManyFreezes));
    assert_eq!(order(scene, None, ALL, Some("case")), Ok(ALL));
    for scope in [DEBIT, None] {
        assert_eq!(order(scene, tenant, scope, Some("case")), Err(Rejection::AccountFrozen));
    }
    assert_eq!(order(scene, None, None, Some("case")), Ok(DEBIT));
}
