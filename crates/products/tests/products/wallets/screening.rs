//! The verdicts of risk rules, for each way in which a protected wallet pays.

use ledger::directory::{FraudReport, REPORT_MS, Reporter, RuleFile};
use ledger::feature::LEVEL_6;
use ledger::{ChildScan, Direction, Time, TransferId};
use products::customer::wallet::RequestDigest;
use products::customer::{Card, CardFunding};
use products::risk::{Finding, Verdict};

use super::*;
use crate::scene::OPERATOR;

const CHALLENGED: Done = Err(Rejection::RiskChallenged);
const DENY_ALL: &str = "rule all: deny if amount_minor >= 1";

type Prepare = fn(&mut Scene) -> Step;

fn screened(layout: Layout, rules: &str) -> Scene {
    let mut scene = Scene::new(LEVEL_6, layout, 1);
    scene.protect();
    scene.publish(rules);
    scene
}

impl Scene {
    fn change(&mut self, name: Name, record: Record) -> Done {
        self.command(Command::Direct { books: AccountId::from_u128(0), name, record })
    }

    fn write_part(&mut self, text: &str) {
        self.change(Name::RulePart(self.payer.tenant, false, 0), Record::Table(text.to_owned()))
            .unwrap();
    }

    fn switch_to(&mut self, text: &str) -> Done {
        self.change(
            Name::RuleFile(self.payer.tenant),
            Record::RuleFile(Box::new(RuleFile::new(text, 1))),
        )
    }

    fn publish(&mut self, text: &str) {
        self.write_part(text);
        self.switch_to(text).unwrap();
    }

    fn report(&mut self, by: Reporter, payer: AccountId, index: u64) -> Done {
        let (transfer, payee) = (TransferId { shard: 0, index, position: 0 }, self.payee.account);
        let (amount, paid_at, reported_at) = (minor(UNITS), start(), Time(0));
        let report =
            FraudReport { transfer, payer, payee, amount, currency: CNY, paid_at, reported_at };
        self.change(
            Name::FraudReport(self.payer.tenant, by, 0),
            Record::FraudReport(Box::new(report)),
        )
    }

    fn authorize_and_send(&mut self, payee: AccountId, units: u64) -> Done {
        self.authorize(payee, units);
        self.send(payee, units)
    }

    /// Each finding's verdict, and whether it has stopped its payment.
    fn findings(&self) -> Vec<(Verdict, bool)> {
        let scan = ChildScan::new(Finding::parent(self.payer.tenant), Direction::OldestFirst, 100);
        let found =
            self.groups[0].children(&scan).into_iter().map(|it| Finding::read(&it.value).unwrap());
        found.map(|it| (it.verdict, it.is_stopped)).collect()
    }

    /// What the payer must authorize for a command.
    fn needs(&self, command: &Command) -> Vec<(Payee, u64)> {
        match command {
            Command::Transfer { credit, amount, .. } | Command::Hold { credit, amount, .. } => {
                vec![(Payee::of(*credit), amount.minor())]
            }
            Command::MultiTransfer { legs, .. } => {
                legs.iter().map(|leg| (Payee::of(leg.credit), leg.amount.minor())).collect()
            }
            Command::Reverse { .. } => vec![(Payee::of(self.payee.account), UNITS)],
            Command::Act { order, .. } if *order != self.record() => {
                vec![(Payee::of(order.payee()), UNITS)]
            }
            Command::Act { action, .. } => match ledger::codec::get_hot(action).unwrap() {
                Action::Pay(payment) => vec![(Payee::of(payment.payee), UNITS)],
                Action::Move(Wanted { kind: Kind::TopUp, card, .. }) => {
                    vec![(Payee::TopUp(card), UNITS)]
                }
                Action::Move(wanted) => vec![(Payee::Card(wanted.card), UNITS)],
                other => panic!("{other:?}"),
            },
            other => panic!("{other:?}"),
        }
    }

    fn prepared(&mut self, prepare: Prepare) -> Command {
        let Step::Ask(_, command) = prepare(self) else { panic!("not a request") };
        self.confirm(&command);
        command
    }

    fn confirm(&mut self, command: &Command) {
        self.wallet(bound(Verification::Password(RIGHT), &self.needs(command))).unwrap();
    }
}

const SPENDING: [Prepare; 10] = [
    op::transfer,
    op::multi_transfer,
    op::place_hold,
    op::pay_charge,
    op::send_offer,
    op::pay_charge_by_card,
    |scene| op::pay(scene, None),
    |scene| op::pay(scene, CARD),
    |scene| op::card_order(scene, Kind::Withdrawal, None),
    |scene| {
        let wanted = Wanted {
            kind: Kind::TopUp,
            card: CardId(1),
            from: None,
            amount: minor(UNITS),
            currency: CNY,
        };
        Step::Ask(
            scene.payer.tenant,
            Command::Act { order: scene.record(), action: Action::Move(wanted).encode() },
        )
    },
];

#[test]
fn a_challenged_payment_keeps_its_key_and_pays_once_after_the_password() {
    for (layout, (case, prepare)) in LAYOUTS
        .into_iter()
        .flat_map(|it| SPENDING.into_iter().enumerate().map(move |case| (it, case)))
    {
        let mut scene = screened(layout, "rule all: challenge if amount_minor >= 1");
        let (command, tenant) = (scene.prepared(prepare), scene.payer.tenant);
        assert_eq!(scene.command(command.clone()), CHALLENGED, "{case}");
        let key = scene.last_key();
        scene.restart();
        assert_eq!(scene.ask_again(key, tenant, command.clone()).map(drop), CHALLENGED, "{case}");
        assert_eq!((scene.balance(scene.payer), scene.used(Count::Out)), (OPENING.into(), 0));
        assert_eq!(
            scene.findings(),
            [(Verdict::Challenge, true)],
            "{case}: a retry is not reported"
        );

        scene.confirm(&command);
        let paid = scene.ask_again(key, tenant, command.clone());
        assert!(paid.is_ok(), "{case}: {paid:?}");
        assert_eq!(scene.ask_again(key, tenant, command), paid);
        assert_eq!(scene.body().authorized(scene.groups[0].at).count(), 0, "{case}");
        assert_eq!(scene.findings().last(), Some(&(Verdict::Challenge, false)));
    }
}

#[test]
fn a_warning_about_one_payee_answers_for_no_other() {
    let mut scene = screened(Layout::CrossShard, "rule all: challenge if amount_minor >= 1");
    assert_eq!(scene.authorize_and_send(scene.payee.account, UNITS), CHALLENGED);
    assert_eq!(scene.authorize_and_send(person(2), UNITS), CHALLENGED);
    let both = [(Payee::of(scene.payee.account), UNITS), (Payee::of(person(2)), 5 * UNITS)];
    scene.wallet(bound(Verification::Password(RIGHT), &both)).unwrap();
    assert_eq!(scene.send(person(2), 5 * UNITS), CHALLENGED);
    assert_eq!(scene.send(scene.payee.account, UNITS), Ok(()));
}

#[test]
fn a_held_payment_pays_when_the_hour_has_passed_and_a_denied_one_never() {
    for (verdict, stopped, later) in [
        ("hold", Rejection::RiskHeld, Ok(())),
        ("deny", Rejection::RiskDenied, Err(Rejection::RiskDenied)),
    ] {
        let mut scene =
            screened(Layout::CrossShard, &format!("rule second: {verdict} if payments_hour > 1"));
        let Party { account: payee, tenant } = scene.payee;
        scene.authorize_and_send(payee, UNITS).unwrap();
        scene.pass(HOUR_MS - 2_000);
        assert_eq!(scene.authorize_and_send(payee, UNITS), Err(stopped));
        let key = scene.last_key();
        scene.pass(4_000);
        assert_eq!(
            scene.ask_again(key, tenant, op::pays(scene.payer, payee, UNITS)).map(drop),
            later
        );
    }
}

#[test]
fn a_waiting_payment_keeps_its_key_when_its_authorization_expires() {
    let mut scene = screened(Layout::CrossShard, "rule second: hold if payments_hour > 1");
    let Party { account: payee, tenant } = scene.payee;
    scene.authorize_and_send(payee, UNITS).unwrap();
    assert_eq!(scene.authorize_and_send(payee, UNITS), Err(Rejection::RiskHeld));
    let (key, payment) = (scene.last_key(), op::pays(scene.payer, payee, UNITS));
    scene.pass(2 * HOUR_MS);
    assert_eq!(scene.ask_again(key, tenant, payment.clone()).map(drop), CHALLENGED);
    scene.authorize(payee, UNITS);
    scene.ask_again(key, tenant, payment).unwrap();
    assert_eq!(scene.send(payee, UNITS), NEEDED);
}

#[test]
fn neither_a_debit_card_nor_a_plan_is_a_way_around_the_rules() {
    let mut scene = Scene::new(LEVEL_6, Layout::SameShard, 1);
    let payer = scene.payer;
    op::customer(&mut scene, payer);
    let others = Card {
        id: CardId(3),
        token: "tok_3".to_owned(),
        is_others: true,
        ..scene.body().cards[0].clone()
    };
    scene.act(&Action::Bind(others)).unwrap();
    scene.act(&Action::Card(CardAction::SetFunding(CardId(1), CardFunding::Debit))).unwrap();
    scene.protect();
    scene.publish(DENY_ALL);
    let repayment = scene.prepared(|scene| op::card_order(scene, Kind::Repayment, None));
    assert_eq!(scene.command(repayment), Err(Rejection::RiskDenied));

    let entries = vec![(start().plus_ms(HOUR_MS), minor(UNITS))];
    let plan = NewPlan { card: CardId(3), from: None, currency: CNY, entries };
    let Action::Autopay(_, schedule) = autopay() else { unreachable!() };
    for action in [Action::Card(CardAction::SetPlan(plan)), Action::Autopay(CardId(3), schedule)] {
        let request = RequestDigest::new(scene.record(), &action.encode());
        scene.wallet(WalletAction::Consent(RIGHT, request)).unwrap();
        assert_eq!(scene.act(&action), Err(Rejection::RiskDenied));
    }
    scene.pass(2 * HOUR_MS);
    assert_eq!(scene.balance(payer), OPENING.into());
}

#[test]
fn no_rule_stops_a_debt_or_a_return() {
    let cases: [Prepare; 5] = [
        op::reverse,
        op::return_share,
        |scene| op::refund(scene, true),
        |scene| op::card_order(scene, Kind::Repayment, None),
        |scene| op::card_order(scene, Kind::Repayment, CARD),
    ];
    for layout in LAYOUTS {
        for (case, prepare) in cases.into_iter().enumerate() {
            let mut scene = screened(layout, DENY_ALL);
            let command = scene.prepared(prepare);
            assert_eq!(scene.command(command), Ok(()), "{case} in {layout:?}");
            assert_eq!(scene.findings(), [(Verdict::Deny, false)], "{case} in {layout:?}");
            assert_eq!(
                scene.authorize_and_send(scene.payee.account, 1),
                Err(Rejection::RiskDenied)
            );
        }
    }
}

#[test]
fn an_autopay_is_only_flagged() {
    let mut scene = screened(Layout::SameShard, DENY_ALL);
    let request = RequestDigest::new(scene.record(), &autopay().encode());
    scene.wallet(WalletAction::Consent(RIGHT, request)).unwrap();
    scene.act(&autopay()).unwrap();
    scene.pass(HOUR_MS);
    assert_eq!(scene.balance(scene.payer), (OPENING - UNITS).into());
    assert_eq!(scene.findings(), [(Verdict::Deny, false)]);
}

#[test]
fn a_payment_that_comes_back_trains_nothing() {
    let mut scene = screened(
        Layout::CrossShard,
        "rule as_before: flag if usual_minor = 100 and payments_before = 1 and payments_hour = 2",
    );
    let payee = scene.payee.account;
    scene.authorize_and_send(payee, UNITS).unwrap();
    scene.authorize_and_send(person(2), 50 * UNITS).unwrap_err();
    scene.authorize(payee, UNITS);
    scene.pay(payee, Way::Online, CARD).unwrap();
    scene.bank_says(Word::Declined);
    scene.authorize_and_send(payee, UNITS).unwrap();
    scene.authorize_and_send(payee, UNITS).unwrap();
    assert_eq!(scene.findings().len(), 3, "each of the three after the first saw the same profile");
}

#[test]
fn only_a_tenants_live_reports_count_and_each_payer_once() {
    let mut scene = screened(Layout::CrossShard, "rule two: deny if payee_reporters >= 2");
    let pays = |scene: &mut Scene| scene.authorize_and_send(scene.payee.account, 1).is_ok();
    for index in 1..=70 {
        scene.report(Reporter::Tenant, person(4), index).unwrap();
    }
    let requests = (101..=109).map(|index| scene.report(Reporter::Customer, person(5), index));
    assert_eq!(
        requests.filter_map(Result::err).collect::<Vec<_>>(),
        [Rejection::TooManyFraudReports]
    );
    assert!(pays(&mut scene));
    scene.report(Reporter::Tenant, person(5), 101).unwrap();
    scene.report(Reporter::Customer, person(5), 109).expect("the report has settled a request");
    for index in 71..=80 {
        scene.report(Reporter::Tenant, person(4), index).unwrap();
    }
    scene.restart();
    assert!(!pays(&mut scene), "one payer's many reports do not push out another's");

    let withdrawn = Record::Withdrawn(TransferId { shard: 0, index: 101, position: 0 });
    let name = Name::FraudReport(scene.payer.tenant, Reporter::Tenant, 0);
    let command = Command::Direct {
        books: AccountId::from_u128(0),
        name: name.clone(),
        record: withdrawn.clone(),
    };
    assert_eq!(scene.ask(TenantId(2), command), Err(Rejection::InvalidCommand));
    scene.change(name, withdrawn).unwrap();
    assert!(pays(&mut scene));
    scene.report(Reporter::Tenant, person(5), 102).unwrap();
    scene.pass(REPORT_MS - 1_000);
    assert!(!pays(&mut scene));
    scene.pass(1_000);
    assert!(pays(&mut scene));
    scene.pass(HOUR_MS);
    assert!(!scene.groups[0].ledger.directory().has_fraud_reports(), "expired reports are deleted");
}

#[test]
fn rules_change_only_as_a_whole() {
    let mut scene = screened(Layout::SameShard, DENY_ALL);
    let payee = scene.payee.account;
    scene.write_part("# Mine.");
    scene.write_part("# Theirs.");
    assert_eq!(scene.switch_to("# Mine."), Err(Rejection::TableChanged));
    scene.restart();
    assert_eq!(scene.authorize_and_send(payee, 1), Err(Rejection::RiskDenied));
    scene.switch_to("# Theirs.").unwrap();
    assert_eq!(scene.send(payee, 1), Ok(()));
}

#[test]
fn an_upgraded_tenant_starts_with_flags() {
    let mut scene = Scene::new(LEVEL_5, Layout::CrossShard, 1);
    scene.protect();
    let Party { account: payee, tenant } = scene.payee;
    assert_eq!(scene.report(Reporter::Tenant, person(4), 1), Err(Rejection::InvalidCommand));
    scene.raise_level_to(LEVEL_6);
    scene.report(Reporter::Tenant, person(4), 1).unwrap();
    assert_eq!(scene.authorize_and_send(payee, 1), Ok(()));
    assert_eq!(scene.findings(), [(Verdict::Challenge, false)]);
    let directory = scene.groups[0].ledger.directory();
    assert_eq!([OPERATOR, TenantId(9)].map(|it| directory.enforces_rules(it)), [false, true]);
    assert_eq!([OPERATOR, TenantId(9)].map(|it| directory.flags_unasked(it)), [true, false]);
    scene.change(Name::RulesEnforced(tenant), Record::Switch(false)).unwrap();
    assert!(!scene.groups[0].ledger.directory().flags_unasked(tenant));
    scene.change(Name::RulesEnforced(tenant), Record::Switch(true)).unwrap();
    assert_eq!(scene.authorize_and_send(payee, 1), CHALLENGED);
}

#[test]
fn a_customers_request_for_a_report_is_one_event() {
    let mut scene = screened(Layout::CrossShard, DENY_ALL);
    let (payer, payee) = (scene.payer.account, scene.payee.account);
    let (customer, tenant) = (Reporter::Customer, Reporter::Tenant);
    for (by, index) in [(customer, 1), (customer, 1), (tenant, 1), (tenant, 2), (customer, 2)] {
        scene.report(by, payer, index).unwrap();
    }
    let events = scene.groups[0].events(payer, EventPlace::default());
    let kinds = events.iter().filter_map(|(_, event)| EventKind::read(&event.what));
    let requests: Vec<_> =
        kinds.filter(|it| matches!(it, EventKind::FraudReportRequested { .. })).collect();
    let (transfer, amount) = (TransferId { shard: 0, index: 1, position: 0 }, minor(UNITS));
    assert_eq!(requests, [EventKind::FraudReportRequested { transfer, payee, amount }]);
}
