//! What holds for every product and every history.

use bincode::config::standard;
use products::credit::line::{
    Account, Allocation, Autopay, Bounced, Due, EarlySettlement, Financed, Funds, HOLDS_MAX,
    LIMIT_MAX, LateCharge, Line, LineRefusal, Operation, Options, PLANS_MAX, PlanRequest,
    Prepayment, Pricing, Spending, Status,
};
use products::credit::{DayCount, Model};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use ledger::Feature;

use super::{Books, grant, ppm};
use crate::mutants::Mutants;

fn books() -> impl Strategy<Value = Books> {
    let base = select(vec![Options::default(), Options::pay_later(), Options::cash_loan()]);
    let late = select(vec![
        LateCharge::Daily(ppm(750)),
        LateCharge::DailyOnMinimum(ppm(750)),
        LateCharge::Once(ppm(50_000), 500),
    ]);
    let early = select(vec![
        EarlySettlement::AllFeesDue,
        EarlySettlement::InterestToDate,
        EarlySettlement::WaiveFutureFees(ppm(10_000)),
    ]);
    let due = prop_oneof![(0..28_u8).prop_map(Due::AfterDays), (0..33_u8).prop_map(Due::OnDay)];
    let start = select(vec!["1970-01-01", "2024-01-31", "2025-12-15", "9999-03-01"]);
    (base, late, early, due, 0..33_u8, start, 2..=4).prop_filter_map(
        "valid options",
        |(base, late_charge, early_settlement, due, day, start, level)| {
            let options = Options { late_charge, early_settlement, due, ..base };
            let mut books = Books::open(options, day, LIMIT_MAX, start.parse().unwrap()).ok()?;
            if level >= 3 {
                books.line.upgrade();
            }
            if level >= 4 {
                books.line.start_facts(products::credit::line::Past::default());
            }
            Some(books)
        },
    )
}

fn operation() -> impl Strategy<Value = Operation> {
    let amount =
        prop_oneof![8 => 1..300_000_u64, 1 => select(vec![0, 1, 7, LIMIT_MAX / 2, u64::MAX])];
    let pricing = select(vec![
        Pricing::Listed,
        Pricing::MerchantPaid,
        Pricing::Daily,
        Pricing::Agreed(Model::FlatFee(ppm(25_000))),
        Pricing::Agreed(Model::Annuity(ppm(144_000), DayCount::Actual365)),
        Pricing::Agreed(Model::EqualPrincipal(ppm(49_000), DayCount::Thirty360)),
    ]);
    let spending = select(vec![Spending::Purchase, Spending::Draw(Funds::Wallet)]);
    (0..40, amount, 1..4_u32, spending, pricing, select(vec![0, 1, 3, 6, 12])).prop_map(
        |(choice, amount, id, spending, pricing, periods)| {
            let plan = |financed| Operation::StartPlan(PlanRequest { financed, periods, pricing });
            match choice {
                0 => Operation::SetLimit(grant(amount)),
                1 => Operation::SetFrozen(id == 1),
                2 => Operation::SetAutopay(Autopay::Minimum),
                3 => Operation::Hold(id.into(), amount),
                4 => Operation::Capture(id.into(), spending, amount),
                5 => Operation::CancelDraw(amount),
                6 => Operation::CancelLoan(id),
                7 => Operation::Refund(amount, None),
                8 => Operation::Refund(amount, Some(id)),
                9 => Operation::Settle(id, Funds::Card),
                10 => Operation::Accelerate,
                11 => Operation::WriteOff,
                12 if id == 1 => Operation::Close,
                13 => plan(Financed::Bill),
                14 => plan(Financed::Unbilled(amount)),
                15..17 => plan(Financed::Arrears(amount)),
                17..19 => Operation::Prepay(id, Funds::Card, amount / 4, Prepayment::Shorten),
                19..21 => Operation::Prepay(id, Funds::Card, amount / 4, Prepayment::LowerPayment),
                21..27 => plan(Financed::New(spending, amount, None)),
                27..32 => Operation::Spend(spending, amount),
                32..34 => Operation::Repay(Funds::Card, amount, Allocation::DearestFirst),
                _ => Operation::Repay(Funds::Card, amount, Allocation::OldestFirst),
            }
        },
    )
}

/// Days to wait, an operation, and whether an earlier payment bounces first.
fn history() -> impl Strategy<Value = Vec<(u32, Operation, bool)>> {
    vec((prop_oneof![0..2_u32, 0..40_u32], operation(), prop::bool::weighted(0.1)), 1..50)
}

fn act(books: &mut Books, operation: Operation, bounces: bool) {
    if bounces && !books.repayments.is_empty() {
        let (receipt, before, after) =
            books.repayments.remove(books.steps.len() % books.repayments.len());
        if before.has(Feature::ExactBounces) {
            let bounced = Bounced { receipt, spent: 0, before: &before, after: &after };
            books.commit(books.line.bounce(bounced).unwrap());
        } else {
            books.apply(Operation::Bounce(receipt)).unwrap();
        }
    }
    let before = books.line.clone();
    if books.apply(operation).is_ok() && !matches!(operation, Operation::Capture(..)) {
        let lent =
            books.line.receivables().principal.saturating_sub(before.receivables().principal);
        assert!(lent == 0 || lent <= before.available() && before.status() == Status::Active);
    }
}

proptest! {
    #![proptest_config(crate::properties::sampled(256))]

    #[test]
    fn lazy_time_equals_day_by_day(mut lazy in books(), history in history()) {
        let mut daily = lazy.clone();
        for (days, operation, bounces) in history {
            lazy.reach(lazy.line.today().plus_days(days));
            for _ in 0..days {
                daily.reach(daily.line.today().plus_days(1));
            }
            act(&mut lazy, operation, bounces);
            act(&mut daily, operation, bounces);
            // The level-3 fields are stored by the order's body, not by the line.
            if !lazy.line.has(Feature::SmallBills) {
                let bytes = bincode::encode_to_vec(&lazy.line, standard()).unwrap();
                lazy.line = bincode::decode_from_slice(&bytes, standard()).unwrap().0;
            }
        }
        prop_assert_eq!(lazy, daily);
    }

    #[test]
    fn the_quote_pays_off_everything(mut books in books(), history in history()) {
        for (days, operation, bounces) in history {
            books.reach(books.line.today().plus_days(days));
            act(&mut books, operation, bounces);
        }
        let quote: u64 = books.line.owed().iter().map(|owed| owed.amount).sum();
        let before = books.balance(Account::Wallet);
        pay_off(&mut books);
        prop_assert_eq!(books.balance(Account::Wallet) - before, i128::from(quote));
        prop_assert_eq!((books.line.owed(), books.line.next_timer()), (vec![], None));
    }

    /// Continues a level-2 line from any state under each level, with the same calls but no new
    /// borrowing.
    #[test]
    fn raising_the_level_makes_no_debt_dearer(
        mut old in books().prop_filter("level 2", |books| !books.line.has(Feature::SmallBills)),
        earlier in history(),
        later in history(),
    ) {
        for (days, operation, bounces) in earlier {
            old.reach(old.line.today().plus_days(days));
            act(&mut old, operation, bounces);
        }
        let mut raised = old.clone();
        raised.line.upgrade();
        for (days, operation, _) in later {
            let costs = [&mut old, &mut raised].map(|books| {
                books.reach(books.line.today().plus_days(days));
                if matches!(operation, Operation::Repay(..) | Operation::Refund(..) | Operation::Settle(..) | Operation::Prepay(..)) {
                    _ = books.apply(operation);
                }
                let mut paid = Books { steps: Vec::new(), repayments: Vec::new(), line: books.line.clone(), balances: books.balances.clone() };
                pay_off(&mut paid);
                paid.balance(Account::Wallet) + paid.balance(Account::BankInbound) + paid.balance(Account::Merchant)
            });
            prop_assert!(costs[1] <= costs[0], "{costs:?} on {}", old.line.today());
        }
    }
}

fn pay_off(books: &mut Books) {
    for (plan, _) in books.line.clone().plans() {
        books.apply(Operation::Settle(plan, Funds::Wallet)).unwrap();
    }
    let plenty = Operation::Repay(Funds::Wallet, 10 * LIMIT_MAX, Allocation::OldestFirst);
    books.apply(plenty).unwrap();
}

fn long_loan() -> Operation {
    let financed = Financed::New(Spending::Draw(Funds::Wallet), LIMIT_MAX / 20, None);
    let pricing = Pricing::Agreed(Model::Annuity(ppm(49_000), DayCount::Thirty360));
    Operation::StartPlan(PlanRequest { financed, periods: 36, pricing })
}

fn new_books() -> Books {
    Books::open(Options::pay_later(), 31, LIMIT_MAX, "2025-01-01".parse().unwrap()).unwrap()
}

#[test]
fn a_full_line_in_years_of_arrears_fits_an_order() {
    let mut books = new_books();
    let size = |books: &Books| bincode::encode_to_vec(&books.line, standard()).unwrap().len();
    let idle = size(&books);
    let hold = |id| Operation::Hold(u128::MAX - id, LIMIT_MAX / 100);
    assert_eq!((0..20).filter(|id| books.apply(hold(*id)).is_ok()).count(), HOLDS_MAX);
    assert_eq!((0..20).filter(|_| books.apply(long_loan()).is_ok()).count(), PLANS_MAX);
    books.reach(books.line.today().plus_days(1_000));
    assert!(idle < 100 && size(&books) < 4_096, "{idle}, {}", size(&books));
    assert!(books.steps.iter().all(|step| step.entries.len() <= 32));
}

#[test]
fn arrears_that_outlast_the_dispute_period_do_not_depend_on_the_steps() {
    let mut start = new_books();
    start.line.upgrade();
    start.line.start_facts(products::credit::line::Past::default());
    start.apply(Operation::Spend(Spending::Purchase, 100_000)).unwrap();
    let mut daily = start.clone();
    for days in 1..500 {
        let (mut lazy, date) = (start.clone(), start.line.today().plus_days(days));
        lazy.reach(date);
        daily.reach(date);
        assert_eq!(lazy.line, daily.line, "on {date}");
    }
}

#[test]
fn an_operation_neither_skips_a_timer_nor_goes_back() {
    let mut books = new_books();
    books.apply(long_loan()).unwrap();
    let (start, timer) = (books.line.today(), "2025-01-31".parse().unwrap());
    assert_eq!(books.line.apply(timer, Operation::Close), Err(LineRefusal::Behind(timer)));
    let billed = books.line.advance(timer.plus_days(500)).line;
    assert_eq!(billed.apply(start, Operation::Close), Err(LineRefusal::Backdated(timer)));
}

#[test]
fn damaged_state_never_panics() {
    let mut books = new_books();
    books.apply(long_loan()).unwrap();
    books.reach(books.line.today().plus_days(60));
    let mut mutants = Mutants::of([bincode::encode_to_vec(&books.line, standard()).unwrap()]);
    let config = standard().with_limit::<65_536>();
    let lines: Vec<(Line, usize)> = (0..3_000)
        .filter_map(|_| bincode::decode_from_slice(&mutants.next(), config).ok())
        .collect();
    assert!(lines.len() > 50);
    for (line, _) in lines {
        _ = (line.owed(), line.advance(line.today().plus_days(40)));
        for operation in
            [Operation::WriteOff, Operation::Prepay(1, Funds::Card, 9, Prepayment::LowerPayment)]
        {
            _ = line.apply(line.today(), operation);
        }
    }
}
