//! A year of borrowers with mixed habits, against the naive model.
//! `PAYCORE_TEST_BORROWERS` sets how many.

use products::credit::line::{
    Account, Allocation, Financed, Funds, Operation, Options, PlanRequest, Pricing, Record,
    Spending, Statement,
};

use super::Books;
use super::naive::Borrower;
use crate::mutants::Mutants;

const MONTHS_OF_2024: [u8; 12] = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

#[test]
#[allow(clippy::disallowed_methods, reason = "the environment sets only the test's size")]
fn every_bill_agrees_with_the_naive_model() {
    let count = std::env::var("PAYCORE_TEST_BORROWERS").map_or(124, |text| text.parse().unwrap());
    let mut dice = Mutants::of([[0]]);
    let bills: Vec<_> = (0..count).flat_map(|number| live(number, &mut dice)).collect();
    let late = bills.iter().filter(|bill| bill.past_due > 0).count();
    eprintln!("{count} borrowers, {} bills, {late} with arrears", bills.len());
    assert!(late > count && bills.len() > 2 * late);
}

fn live(number: usize, dice: &mut Mutants) -> Vec<Statement> {
    let bill_day = u8::try_from(number % 31 + 1).unwrap();
    let (grace_days, tolerance) = [(3, 1_000), (0, 0)][number % 2];
    let options = Options { grace_days, tolerance, ..Options::pay_later() };
    let mut model = Borrower::default();
    (model.limit, model.grace, model.tolerance) = (500_000, grace_days, tolerance);
    let mut date = "2023-12-31".parse().unwrap();
    let mut books = Books::open(options, bill_day, model.limit, date).unwrap();
    let (mut bills, mut intent) = (Vec::new(), (date, 0));
    for length in MONTHS_OF_2024 {
        for day in 1..=length {
            date = date.plus_days(1);
            let expected = model.start_day(day == bill_day.min(length));
            books.reach(date);
            let mut records =
                std::mem::take(&mut books.steps).into_iter().flat_map(|step| step.records);
            let bill = records
                .find_map(|record| if let Record::Bill(bill) = record { Some(bill) } else { None });
            let figures = |Statement { billed, past_due, minimum, .. }| {
                [billed.principal, billed.interest, billed.fees, past_due, minimum]
            };
            assert_eq!(bill.map(figures), expected, "borrower {number} on {date}");
            if let Some(bill) = bill {
                assert_eq!(bill.due, date.plus_days(8));
                let all = bill.billed.total() + bill.past_due;
                let amounts =
                    [all, all + 9_000, all.saturating_sub(1_000), bill.minimum, bill.minimum - 1];
                let delay = u32::try_from(dice.below(10 + number % 5)).unwrap();
                let has_defaulted = number % 9 == 8 && bill.number > 1;
                intent = (
                    date.plus_days(delay),
                    if has_defaulted { 0 } else { amounts[dice.below(1 + number % 5)] },
                );
                bills.push(bill);
            }
            if intent.0 == date && intent.1 > 0 {
                model.repay(intent.1);
                books
                    .apply(Operation::Repay(Funds::Card, intent.1, Allocation::OldestFirst))
                    .unwrap();
            }
            shop(&mut books, &mut model, dice);
            assert_eq!(books.line.receivables().principal, model.principal());
            assert_eq!(
                accrued(&books),
                model.accrued.map(u128::from),
                "borrower {number} on {date}"
            );
        }
    }
    bills
}

/// The product's side of the interest identity: posted, carried and dropped.
fn accrued(books: &Books) -> [u128; 2] {
    let [interest, penalty] = books.line.accruals();
    [(Account::InterestIncome, interest), (Account::PenaltyIncome, penalty)].map(
        |(income, rest)| {
            books.balance(income).unsigned_abs() * 1_000_000 + rest.carry + rest.dropped
        },
    )
}

fn shop(books: &mut Books, model: &mut Borrower, dice: &mut Mutants) {
    let amount = 5_000 + dice.below(90_000) as u64;
    let mut borrow = |operation| {
        assert_eq!(books.apply(operation).is_ok(), model.may_borrow(amount), "{operation:?}");
        model.may_borrow(amount)
    };
    let (periods, per_mille) = [(3, 23), (6, 45), (12, 75)][dice.below(3)];
    let financed = Financed::New(Spending::Purchase, amount, None);
    let plan = PlanRequest { financed, periods, pricing: Pricing::Listed };
    match dice.below(150) {
        0..10 if borrow(Operation::Spend(Spending::Purchase, amount)) => model.buy(amount),
        10..13 if borrow(Operation::Spend(Spending::Draw(Funds::Wallet), amount)) => {
            model.draw(amount);
        }
        13 if borrow(Operation::StartPlan(plan)) => model.buy_in_parts(amount, periods, per_mille),
        14..16 => {
            model.refund(amount / 4);
            books.apply(Operation::Refund(amount / 4, None)).unwrap();
        }
        _ => {}
    }
}
