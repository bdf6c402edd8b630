//! Compares a year of borrowers with mixed habits against the naive model. `PAYCORE_TEST_BORROWERS`
//! sets how many.

use std::collections::BTreeMap;

use products::BusinessDate;
use products::credit::line::{
    Account, Allocation, Autopay, EarlySettlement, Event, Financed, Funds, LateCharge, Operation,
    Options, PLANS_MAX, PlanRequest, Prepayment, Pricing, Receipt, Record, Spending, Statement,
};
use products::credit::{DayCount, Model};

use ledger::Feature;

use super::naive::{Borrower, Early, Price, Rules};
use super::{Books, ppm};
use crate::mutants::Mutants;

const LIMIT: u64 = 500_000;

/// Each must occur, or the comparison says nothing about it.
const CASES: [&str; 17] = [
    "bill",
    "bill with arrears",
    "flat-fee plan",
    "annuity",
    "equal-principal plan",
    "daily plan",
    "settlement",
    "shorter plan",
    "lower payment",
    "refund",
    "refund of a plan",
    "autopay",
    "bounce",
    "late fee",
    "restructuring",
    "write-off",
    "recovery",
];

#[test]
#[allow(clippy::disallowed_methods, reason = "the environment sets only the test's size")]
fn every_bill_agrees_with_the_naive_model() {
    let count = std::env::var("PAYCORE_TEST_BORROWERS").map_or(124, |text| text.parse().unwrap());
    let (mut dice, mut cases) = (Mutants::of([[0]]), BTreeMap::new());
    for number in 0..count {
        let mut year = Year::new(number, &mut dice, &mut cases);
        for _ in 0..366 {
            year.start_day();
            year.act();
            year.check_day_end();
        }
    }
    eprintln!("{count} borrowers: {cases:?}");
    for case in CASES {
        assert!(cases.contains_key(case), "no {case}");
    }
}

/// One borrower, in the product and in the model.
struct Year<'a> {
    number: usize,
    books: Books,
    model: Borrower,
    /// When the borrower will pay the latest bill, and how much.
    intent: Option<(BusinessDate, u64)>,
    /// The latest repayment, unless it has bounced.
    receipt: Option<Receipt>,
    dice: &'a mut Mutants,
    cases: &'a mut BTreeMap<&'static str, u64>,
}

impl<'a> Year<'a> {
    fn new(
        number: usize,
        dice: &'a mut Mutants,
        cases: &'a mut BTreeMap<&'static str, u64>,
    ) -> Self {
        let bill_day = u8::try_from(number % 31 + 1).unwrap();
        let (grace_days, tolerance) = [(3, 1_000), (0, 0)][number % 2];
        let (early, early_settlement) = [
            (Early::InterestToDate, EarlySettlement::InterestToDate),
            (Early::OnePercent, EarlySettlement::WaiveFutureFees(ppm(10_000))),
            (Early::AllFees, EarlySettlement::AllFeesDue),
        ][dice.below(3)];
        let mut options =
            Options { grace_days, tolerance, early_settlement, ..Options::pay_later() };
        let has_late_fee = dice.below(3) == 0;
        if has_late_fee {
            options.late_charge = LateCharge::Once(ppm(50_000), 500);
        }
        let (grace, is_upgraded) = (grace_days.into(), number % 3 == 2);
        let rules = Rules { limit: LIMIT, grace, tolerance, has_late_fee, early, is_upgraded };
        let model = Borrower::new(rules, 2024, bill_day.into());
        let mut books =
            Books::open(options, bill_day, LIMIT, "2023-12-31".parse().unwrap()).unwrap();
        if is_upgraded {
            books.line.upgrade();
        }
        if let Some(autopay) = [Autopay::Full, Autopay::Minimum].get(number % 7) {
            books.apply(Operation::SetAutopay(*autopay)).unwrap();
        }
        Self { number, books, model, intent: None, receipt: None, dice, cases }
    }

    fn place(&self) -> String {
        format!("borrower {} on {}", self.number, self.books.line.today())
    }

    fn count(&mut self, case: &'static str, has_occurred: bool) {
        if has_occurred {
            *self.cases.entry(case).or_default() += 1;
        }
    }

    fn apply(&mut self, case: &'static str, operation: Operation) {
        assert_eq!(self.books.apply(operation), Ok(()), "{}: {operation:?}", self.place());
        self.count(case, true);
    }

    fn start_day(&mut self) {
        let (date, late_fees) = (self.books.line.today().plus_days(1), self.model.one_off[0]);
        let expected = self.model.start_day();
        self.count("late fee", self.model.one_off[0] > late_fees);
        let outcome = self.books.line.advance(date);
        let bill =
            |record: &Record| if let Record::Bill(bill) = record { Some(*bill) } else { None };
        let bill = outcome.records.iter().find_map(bill);
        let owed = |event: &Event| if let Event::AutopayDue(_, owed) = event { *owed } else { 0 };
        let owed: u64 = outcome.events.iter().map(owed).sum();
        self.books.steps.clear();
        self.books.commit(outcome);
        let figures = |Statement { billed, past_due, minimum, .. }| {
            [billed.principal, billed.interest, billed.fees, past_due, minimum]
        };
        assert_eq!(bill.map(figures), expected, "{}", self.place());
        let expected = match self.books.line.autopay() {
            Autopay::Off => 0,
            Autopay::Minimum => self.model.autopay(false),
            Autopay::Full => self.model.autopay(true),
        };
        assert_eq!(owed, expected, "{}", self.place());
        // One autopay in five finds no money.
        if owed > 0 && self.dice.below(5) > 0 {
            self.repay("autopay", owed);
        }
        bill.into_iter().for_each(|bill| self.read_bill(bill));
        if let Some((_, amount)) = self.intent.filter(|(day, amount)| *day == date && *amount > 0) {
            self.repay("repayment", amount);
        }
    }

    fn read_bill(&mut self, bill: Statement) {
        let (date, habit) = (self.books.line.today(), self.number % 5);
        assert_eq!(bill.due, date.plus_days(8));
        self.count("bill", true);
        self.count("bill with arrears", bill.past_due > 0);
        let all = bill.billed.total() + bill.past_due;
        let amounts = [all, all + 9_000, all.saturating_sub(1_000), bill.minimum, bill.minimum - 1];
        let delay = u32::try_from(self.dice.below(10 + habit)).unwrap();
        let has_defaulted = self.number % 9 == 8 && bill.number > 1;
        let relies_on_autopay = self.books.line.autopay() != Autopay::Off && self.dice.below(3) > 0;
        let intent = (date.plus_days(delay), amounts[self.dice.below(1 + habit)]);
        self.intent = (!has_defaulted && !relies_on_autopay).then_some(intent);
    }

    fn repay(&mut self, case: &'static str, amount: u64) {
        let receipt =
            self.pay(case, Operation::Repay(Funds::Card, amount, Allocation::OldestFirst));
        assert_eq!(receipt.excess, self.model.repay(amount), "{}", self.place());
        self.receipt = Some(receipt);
    }

    fn pay(&mut self, case: &'static str, operation: Operation) -> Receipt {
        self.apply(case, operation);
        let receipt =
            |it: &Record| if let Record::Repaid(receipt) = it { Some(*receipt) } else { None };
        self.books.steps.last().unwrap().records.iter().find_map(receipt).unwrap()
    }

    fn borrow(&mut self, case: &'static str, operation: Operation, amount: u64) -> bool {
        let is_lent = self.books.apply(operation).is_ok();
        assert_eq!(is_lent, self.model.may_borrow(amount), "{}: {operation:?}", self.place());
        self.count(case, is_lent);
        is_lent
    }

    fn act(&mut self) {
        let amount = 5_000 + self.dice.below(90_000) as u64;
        let plans = self.model.running_plans();
        let plan = plans.get(self.dice.below(plans.len() + 1)).copied();
        let cash = Operation::Spend(Spending::Draw(Funds::Wallet), amount);
        match self.dice.below(300) {
            36..45 if self.books.line.has(Feature::DatedPlans) => {}
            0..20
                if self.borrow(
                    "purchase",
                    Operation::Spend(Spending::Purchase, amount),
                    amount,
                ) =>
            {
                self.model.buy(amount);
            }
            20..26 if self.borrow("draw", cash, amount) => self.model.draw(amount),
            26..32 => self.start_plan(Financed::New(Spending::Purchase, amount, None), amount),
            32..36 => {
                self.model.refund(amount / 4, plan);
                let case = if plan.is_some() { "refund of a plan" } else { "refund" };
                self.apply(case, Operation::Refund(amount / 4, plan));
            }
            36..41 => plan.into_iter().for_each(|plan| self.repay_early(plan, amount / 3)),
            41..43 if self.receipt.is_some() => {
                let receipt = self.receipt.take().unwrap();
                self.model.bounce();
                self.apply("bounce", Operation::Bounce(receipt));
            }
            43..45 if self.model.overdue_principal() > 5_000 => {
                self.start_plan(Financed::Arrears(amount / 40), amount / 40);
            }
            45 if self.model.overdue_principal() > 0 => {
                self.model.write_off();
                self.apply("write-off", Operation::WriteOff);
            }
            46..50 if self.model.written_off > 0 => self.repay("recovery", amount),
            _ => {}
        }
    }

    /// `amount` is the new principal, or the waiver of a restructuring.
    fn start_plan(&mut self, financed: Financed, amount: u64) {
        if self.books.line.plans().count() == PLANS_MAX {
            return;
        }
        let (periods, fee_ppm) = [(3, 23_000), (6, 45_000), (12, 75_000)][self.dice.below(3)];
        let (rate, days) = (ppm(144_000), DayCount::Thirty360);
        let (case, price, pricing) = [
            ("flat-fee plan", Price::FlatPpm(fee_ppm), Pricing::Listed),
            ("annuity", Price::Annuity, Pricing::Agreed(Model::Annuity(rate, days))),
            (
                "equal-principal plan",
                Price::EqualPrincipal,
                Pricing::Agreed(Model::EqualPrincipal(rate, days)),
            ),
            ("daily plan", Price::Daily, Pricing::Daily),
        ][self.dice.below(if self.books.line.has(Feature::DatedPlans) { 1 } else { 4 })];
        let operation = Operation::StartPlan(PlanRequest { financed, periods, pricing });
        if matches!(financed, Financed::Arrears(_)) {
            self.model.restructure(amount, price, periods);
            self.apply("restructuring", operation);
        } else if self.borrow(case, operation, amount) {
            self.model.start_plan(price, amount, periods);
        }
    }

    fn repay_early(&mut self, plan: u32, part: u64) {
        let unbilled = self.model.unbilled(plan);
        let prepay = |how| Operation::Prepay(plan, Funds::Wallet, part, how);
        let (case, operation, amount, keeps_end) = match self.dice.below(3) {
            0 if part < unbilled => ("shorter plan", prepay(Prepayment::Shorten), part, false),
            1 if part < unbilled => ("lower payment", prepay(Prepayment::LowerPayment), part, true),
            _ => ("settlement", Operation::Settle(plan, Funds::Wallet), unbilled, false),
        };
        let price = self.pay(case, operation).paid.total();
        assert_eq!(price, self.model.repay_early(plan, amount, keeps_end), "{}", self.place());
    }

    /// Every receivable, and the interest identity (I10): posted + carried + dropped = Σ principal × ppm.
    fn check_day_end(&self) {
        let Self { books, model, .. } = self;
        let owed = books.line.receivables();
        let income = |account| u64::try_from(-books.balance(account)).unwrap();
        let [late_fees, fees, plan_interest] = model.one_off;
        assert_eq!(
            (
                [owed.principal, owed.interest, owed.fees],
                books.line.written_off(),
                income(Account::FeeIncome)
            ),
            (model.receivables(), model.written_off, fees),
            "{}",
            self.place()
        );
        let [interest, penalty] = books.line.accruals();
        let accrued = [
            (income(Account::InterestIncome) - plan_interest, interest),
            (income(Account::PenaltyIncome) + model.waived - late_fees, penalty),
        ]
        .map(|(posted, rest)| u128::from(posted) * 1_000_000 + rest.carry + rest.dropped);
        assert_eq!(accrued, model.accrued.map(u128::from), "{}", self.place());
    }
}
