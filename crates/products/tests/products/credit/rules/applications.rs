//! Applying for credit, and amending the credit record.

use ledger::directory::{LEVEL_2, LEVEL_3};
use ledger::{ChildScan, Command, Currency, Direction, Key, OrderId, Outcome, Rejection};
use products::credit::application::State::{Granted, Referred, Refused};
use products::credit::application::{Action, Body, Reason, State, Terms, Turnover, application_id};
use products::credit::line::{Mark, Record, Status};
use products::credit::order::{self as line, Dated, History, line_id};
use products::customer::{self, Identity};
use products::score::{self, BirthDate};
use products::tables::{CASH_LOAN, PAY_LATER};

use super::super::{draw, repay};
use super::person::Person;
use super::{Case, LIMIT, holds};
use crate::sample::Dice;
use crate::scene::{Party, minor};

/// 4,000.00 a month, each way.
const BUSY: Turnover = Turnover { payments: 2_400_000, income: 2_400_000 };

fn person(level: u32) -> Person {
    Case { level, dice: Dice::seeded() }.person()
}

pub(super) fn terms(wallet: Party, product: &str) -> Terms {
    let born = BirthDate::parse("1990-05-17").unwrap();
    Terms { account: wallet.account, product: product.into(), bill_day: 5, born, wanted: None }
}

impl Person {
    fn make_application(&mut self, terms: &Terms) -> Result<OrderId, Rejection> {
        let key = Key::from_u128(self.it.scene.outcomes.len() as u128);
        let order = application_id(self.shop.tenant, terms.account, key);
        let (currency, terms) = (Currency::CNY, terms.encode());
        self.ask(Command::Make { order, currency, terms, seed: [0; 32] }).map(|_| order)
    }

    fn apply(&mut self, terms: &Terms, turnover: Turnover) -> (OrderId, (State, u64, Vec<Reason>)) {
        let order = self.make_application(terms).unwrap();
        self.it.scene.restart();
        let action = Action::Assess { account: terms.account, turnover }.encode();
        self.ask(Command::Act { order, action }).unwrap();
        let Body { state, limit, reasons, .. } = self.application(order);
        (order, (state, limit, reasons))
    }

    pub(super) fn application(&self, id: OrderId) -> Body {
        Body::read(&self.it.scene.groups[0].order(&id).unwrap()).unwrap()
    }

    pub(super) fn decide(&mut self, order: OrderId, limit: Option<u64>) -> Outcome {
        let (account, decision) = (self.application(order).account, "R-1".to_owned());
        let limit = limit.map(|it| (minor(it), Currency::CNY));
        self.ask(Command::Act {
            order,
            action: Action::Decide { account, limit, decision }.encode(),
        })
    }
}

#[test]
fn the_first_limit_follows_from_the_band_the_history_and_the_cap() {
    use Reason::{AsRequested, ExposureCap, ScoreAndHistory, ScoreTooLow, ShortHistory};
    let rich = Turnover { payments: 90_000_000, income: 90_000_000 };
    let thin = Turnover { payments: 100_000, income: 0 };
    for (input, turnover, wanted, other_limit, answer) in [
        (500, BUSY, None, 1, (Granted, 200_000, vec![ScoreAndHistory])),
        (800, BUSY, None, 1, (Granted, 600_000, vec![ScoreAndHistory])),
        (800, BUSY, Some(123_400), 1, (Granted, 123_400, vec![AsRequested])),
        (800, BUSY, None, 14_900_000, (Granted, 100_000, vec![ExposureCap])),
        (800, BUSY, None, 15_000_000, (Refused, 0, vec![ExposureCap])),
        (800, thin, None, 1, (Referred, 10_000, vec![ShortHistory])),
        (1_000, rich, None, 1, (Granted, 5_000_000, vec![ScoreAndHistory])),
        (300, rich, None, 1, (Refused, 0, vec![ScoreTooLow])),
    ] {
        let mut me = person(LEVEL_3);
        let [first, wallet] = me.wallets;
        me.open_line(first, CASH_LOAN, other_limit);
        me.open_score(wallet, input);
        let asked = Terms { wanted: wanted.map(minor), ..terms(wallet, CASH_LOAN) };
        assert_eq!(me.apply(&asked, turnover).1, answer);
        let line = me.it.scene.groups[0].order(&line_id(wallet.tenant, wallet.account, CASH_LOAN));
        let limit = line.map(|it| line::Body::read(&it).unwrap().line.limit());
        assert_eq!(limit, (answer.0 == Granted).then_some(answer.1));
    }
}

#[test]
fn a_refusal_has_every_reason() {
    use Reason::{Arrears, IdentityNotVerified, LineExists, NoCard, Sanctioned, UnderAge};
    let mut me = person(LEVEL_3);
    let wallet = me.wallets[0];
    me.open_score(wallet, 800);
    me.it.ask(&draw(90_000, None)).unwrap();
    me.wait(62);
    me.unbind_cards(wallet);
    me.tell(wallet, &customer::Action::Identify(Identity::UNKNOWN));
    let born = BirthDate::parse(&me.it.today().plus_months(-215).unwrap().to_string()).unwrap();
    me.tell_score(wallet, &score::Action::Blacklist { decision: "D-2".into() });
    let (_, answer) = me.apply(&Terms { born, ..terms(wallet, PAY_LATER) }, BUSY);
    let all = vec![IdentityNotVerified, UnderAge, NoCard, LineExists, Arrears, Sanctioned];
    assert_eq!(answer, (Refused, 0, all));
}

#[test]
fn the_lender_decides_a_referred_application_once_and_within_the_cap() {
    let mut me = person(LEVEL_3);
    let [first, second] = me.wallets;
    let (id, answer) = me.apply(&terms(second, CASH_LOAN), BUSY);
    assert_eq!(answer, (Referred, 0, vec![Reason::NoScore]));
    assert_eq!(me.apply(&terms(first, CASH_LOAN), BUSY).1.2, [Reason::AlreadyReferred]);
    me.it.scene.restart();
    let max = 20_000_000 - LIMIT;
    assert_eq!(me.decide(id, Some(max + 1)), Err(Rejection::ExposureCapExceeded { max }));
    me.decide(id, Some(70_000)).unwrap();
    assert_eq!(me.decide(id, None), Err(Rejection::ApplicationNotReferred));
    let line = line_id(second.tenant, second.account, CASH_LOAN);
    me.on(line, &draw(70_000, None)).unwrap();
    assert_eq!(me.line(line).decision, "R-1");

    let (id, _) = me.apply(&terms(first, CASH_LOAN), BUSY);
    me.open_line(first, CASH_LOAN, 1);
    assert_eq!(me.decide(id, Some(70_000)), Err(Rejection::OrderExists));
    me.decide(id, None).unwrap();
    assert_eq!(me.application(id).state, Refused);
}

#[test]
fn a_closed_line_is_opened_again_unless_the_lender_had_restricted_it() {
    let mut me = person(LEVEL_3);
    let (wallet, line) = (me.wallets[0], me.it.line);
    me.open_score(wallet, 800);
    let mut bills = Vec::new();
    for expected in [Granted, Referred] {
        me.buy(5_000);
        me.wait_for_bill();
        bills.extend(me.it.shown().bills().map(|bill| bill.number));
        me.on(line, &line::Action::SetFrozen(expected == Referred)).unwrap();
        me.on(line, &line::Action::Close).unwrap();
        assert_eq!(me.apply(&terms(wallet, PAY_LATER), BUSY).1.2, [Reason::LineExists]);
        me.on(line, &repay(5_000, None)).unwrap();
        assert_eq!(me.apply(&terms(wallet, PAY_LATER), BUSY).1.0, expected);
        assert_eq!(me.it.shown().status() == Status::Active, expected == Granted);
    }
    assert_eq!(bills, [1, 2]);
}

#[test]
fn only_the_lender_lends_again_after_a_write_off() {
    let mut me = person(LEVEL_3);
    let (wallet, line) = (me.wallets[1], me.it.line);
    me.open_score(wallet, 800);
    me.buy(5_000);
    me.wait(62);
    me.on(line, &line::Action::WriteOff).unwrap();
    assert_eq!(me.apply(&terms(wallet, CASH_LOAN), BUSY).1.2, [Reason::Arrears]);
    me.on(line, &repay(me.owed(line), None)).unwrap();
    let (_, answer) = me.apply(&terms(wallet, CASH_LOAN), BUSY);
    assert_eq!(answer, (Referred, 600_000, vec![Reason::EarlierDecision]));
}

#[test]
fn a_table_sets_the_policy_and_the_answer_names_its_version() {
    let mut me = person(LEVEL_3);
    let (wallet, from) = (me.wallets[0], me.it.today().plus_days(2).to_string());
    me.open_score(wallet, 800);
    me.it.publish("closed", &from, "{}");
    me.it.publish("careful", &from, r#"{"application": {"refer_above_minor": 100000}}"#);
    me.wait(2);
    assert_eq!(me.make_application(&terms(wallet, "none")), Err(Rejection::CreditProductNotFound));
    assert_eq!(
        me.make_application(&terms(wallet, "closed")),
        Err(Rejection::ApplicationsNotOffered)
    );
    let (id, answer) = me.apply(&terms(wallet, "careful"), BUSY);
    assert_eq!(answer, (Referred, 600_000, vec![Reason::LargeLimit]));
    let world = &me.it.scene.groups[0];
    let (_, version, _) = world.ledger.directory().table_at("credit.careful", world.at).unwrap();
    assert_eq!(me.application(id).table_version, version);

    let wrong = products::tables::check("credit.x", r#"{"application": {"age_min": 16}}"#);
    assert_eq!(wrong.unwrap_err(), "application.age_min: 16 is out of range; use 18 to 100");
    let refused = person(LEVEL_2).make_application(&terms(wallet, CASH_LOAN));
    assert_eq!(refused, Err(Rejection::InvalidCommand));
}

#[test]
fn an_upheld_appeal_withdraws_the_marks_of_its_bill_and_no_others() {
    holds(3, |case| {
        let mut me = case.person();
        let (wallet, line) = (me.wallets[0], me.it.line);
        me.open_score(wallet, 800);
        for _ in 0..2 {
            me.buy(20_000);
            if me.it.shown().bills().next().is_none() {
                me.wait_for_bill();
            }
        }
        me.wait(case.between(143, 160));
        let incident = case.pick(&[1, 2]);
        me.tell_score(wallet, &score::Action::Appeal { incident, statement: "No".into() });
        let decision = "D-2".to_owned();
        me.tell_score(wallet, &score::Action::Decide { incident, is_upheld: true, decision });

        let amendments = me.it.records(History::Amendments);
        let [Dated { record: Record::Credit(Mark::Amended(amendment)), .. }] = amendments[..]
        else {
            return Err(format!("{amendments:?}"));
        };
        let scan = ChildScan::new(History::Marks.parent(line), Direction::OldestFirst, 99);
        let marks = me.it.scene.groups[0].children(&scan);
        let marks = marks.iter().map(|it| (it.sequence, Dated::read(&it.value).unwrap()));
        let withdrawn: Vec<_> = marks.filter(|(place, it)| amendment.amends(*place, it)).collect();
        let is_its = |(_, it): &(_, Dated)| matches!(it.record, Record::Credit(Mark::Overdue(bill, ..)) if bill == incident);
        ensure!(withdrawn.len() == 2 && withdrawn.iter().all(is_its), "{withdrawn:?}");
        Ok(())
    });
}
