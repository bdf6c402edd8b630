//! What a borrower and a lender rely on, as properties of random products, dates and histories.
//!
//! A property judges only what a read of the line shows, and what enters or leaves the wallet. It
//! must hold at level 3. If it corrects a rule of level 2, it must also find a counterexample there.

use ledger::directory::{LEVEL_2, LEVEL_3};
use ledger::{Command, Currency, Feature};
use products::BusinessDate;
use products::credit::line::Line;
use products::credit::order::{Body, Terms, line_id};
use products::tables::PAY_LATER;

use super::Borrower;
use crate::operations as op;
use crate::sample::{self, Dice};
use crate::scene::{Layout, Scene};

macro_rules! ensure {
    ($condition:expr, $($message:tt)+) => {
        let holds: bool = $condition;
        if !holds {
            return Err(format!($($message)+));
        }
    };
}

mod applicants;
mod applications;
mod autopay;
mod caps;
mod cleared_orders;
mod detours;
mod merchants;
mod obstacles;
mod person;
mod standing;
mod way_out;
mod within_a_line;

/// The limit of a random borrower's line.
const LIMIT: u64 = 5_000_000;

/// The seeds searched for a level-2 counterexample.
const SEARCH: std::ops::Range<u64> = 0..200;

/// `Err` describes a counterexample.
type Verdict = Result<(), String>;

struct Case {
    level: u32,
    dice: Dice,
}

/// Checks a property at level 3. A full run has twenty times the cases.
fn holds(cases: u64, property: impl Fn(&mut Case) -> Verdict) {
    let mut seeds = Dice::seeded();
    for number in 0..sample::size(cases, 20 * cases) {
        let mut case = Case { level: LEVEL_3, dice: Dice(seeds.below(u64::MAX)) };
        property(&mut case).unwrap_or_else(|why| panic!("case {number}: {why}"));
    }
}

/// Checks a property at level 3, and that the rules of level 2 break it.
fn holds_from_level_3(cases: u64, property: impl Fn(&mut Case) -> Verdict) {
    let run = |seed| property(&mut Case { level: LEVEL_2, dice: Dice(seed) }).err();
    let why = SEARCH.into_iter().find_map(run).expect("level 2 has a counterexample");
    eprintln!("at level 2: {why}");
    holds(cases, property);
}

/// Checks a story on a few random products at level 4, and that the rules of level 3 break it.
fn is_corrected_at_level_4(story: impl Fn(&mut Case) -> Verdict) {
    let mut seeds = Dice::seeded();
    let mut run = |level| story(&mut Case { level, dice: Dice(seeds.below(u64::MAX)) });
    assert!(SEARCH.into_iter().any(|_| run(LEVEL_3).is_err()), "level 3 has no counterexample");
    for _ in 0..sample::size(2, 40) {
        run(ledger::feature::LEVEL_4).unwrap();
    }
}

impl Case {
    /// Both ends are included.
    fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.dice.below(high - low + 1)
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        self.dice.one_of(items).unwrap()
    }

    /// A product's table. One in three is the shipped one, and all have its cost cap and listed fees.
    fn product(&mut self) -> String {
        if self.between(0, 2) == 0 {
            return "{}".to_owned();
        }
        let late = self.pick(&[
            r#"{"daily_ppm": 500}"#,
            r#"{"daily_ppm": 650}"#,
            r#"{"daily_on_minimum_ppm": 650}"#,
            r#"{"once": {"fee_ppm": 50000, "fee_min_minor": 500}}"#,
        ]);
        let early = self.pick(&[
            r#""interest_to_date""#,
            r#""all_fees_due""#,
            r#"{"waive_future_fees": {"fee_ppm": 10000}}"#,
        ]);
        format!(
            r#"{{"due": {{"after_days": {}}}, "grace_days": {}, "tolerance_minor": {},
                "daily_interest_ppm": {}, "late_charge": {late}, "early_settlement": {early}}}"#,
            self.between(8, 20),
            self.between(0, 5),
            self.pick(&[0, 1_000]),
            self.pick(&[200, 350, 500]),
        )
    }

    /// A borrower with two cards and a new line of a random product, on a random day of three years.
    fn borrower(&mut self) -> Borrower {
        let scene = Scene::new(self.level, Layout::SameShard, 1);
        let payer = scene.payer;
        let mut it = Borrower { scene, line: line_id(payer.tenant, payer.account, PAY_LATER) };
        op::customer(&mut it.scene, payer);
        it.publish(PAY_LATER, "02-01", &self.product());
        it.wait(self.between(40, 1_100));
        let terms = Terms {
            account: payer.account,
            product: PAY_LATER.to_owned(),
            bill_day: self.between(1, 31).try_into().unwrap(),
            decision: "D-1".to_owned(),
            limit: LIMIT,
        };
        let (order, currency, terms) = (it.line, Currency::CNY, terms.encode());
        it.scene
            .ask(payer.tenant, Command::Make { order, currency, terms, seed: [0; 32] })
            .unwrap();
        it
    }
}

impl Borrower {
    fn today(&self) -> BusinessDate {
        BusinessDate::at(self.scene.groups[0].at)
    }

    /// Moves to the start of a later day, and runs the timers.
    fn wait(&mut self, days: u64) {
        if days > 0 {
            self.jump(self.today().plus_days(days.try_into().unwrap()).start());
            self.run_timers();
        }
    }

    /// The line as a read shows it now.
    fn shown(&self) -> Line {
        let world = &self.scene.groups[0];
        let spendable = self.scene.balance(self.scene.payer).try_into().unwrap();
        let level = world.ledger.directory().level();
        Body::as_of(
            &world.order(&self.line).unwrap(),
            world.at,
            spendable,
            level,
            products::LastRestore::default(),
        )
        .unwrap()
        .line
    }
}

#[test]
fn a_line_is_upgraded_by_its_first_step_after_the_raise() {
    holds_from_level_3(2, |case| {
        let mut it = case.borrower();
        it.buy(case.between(1, LIMIT));
        ensure!(it.body().line.has(Feature::SmallBills), "the line has the rules of level 2");
        Ok(())
    });
    let mut it = Case { level: LEVEL_2, dice: Dice::seeded() }.borrower();
    it.buy(500);
    it.scene.raise_level_to(LEVEL_3);
    assert!(it.shown().has(Feature::SmallBills) && !it.body().line.has(Feature::SmallBills));
    it.ask(&super::repay(100, None)).unwrap();
    assert!(it.body().line.has_earlier_debt());
    it.ask(&super::repay(400, None)).unwrap();
    assert!(it.body().line.has(Feature::SmallBills) && !it.body().line.has_earlier_debt());
}
