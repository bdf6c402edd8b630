//! Repayment schedules: worked examples, real loans, and what holds for any terms.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

use ledger::{AMOUNT_MAX, Amount};
use products::Rate;
use products::credit::{
    AnnualRate, DayCount, Division, Model, Parts, Period, Remainder, Rounding, Terms, TermsError,
};
use proptest::prelude::*;
use proptest::sample::select;

fn rate(ppm: u32) -> Rate {
    Rate::from_ppm(ppm).unwrap()
}

fn annuity(ppm: u32) -> Model {
    Model::Annuity(rate(ppm), DayCount::Thirty360)
}

fn terms(principal: u64, periods: u16, model: Model) -> Terms {
    let (principal, start) =
        (Amount::from_minor(principal).unwrap(), "2023-12-31".parse().unwrap());
    Terms { principal, periods, model, start, first_due: None, division: Division::default() }
}

fn column<T>(terms: Terms, cell: impl Fn(&Period) -> T) -> Vec<T> {
    terms.schedule().unwrap().iter().map(cell).collect()
}

#[test]
fn principal_and_flat_fee_are_divided_separately() {
    let terms = terms(100_000, 3, Model::FlatFee(rate(25_000)));
    assert_eq!(
        column(terms, |it| (it.principal, it.fee)),
        [(33_333, 833), (33_333, 833), (33_334, 834)]
    );
}

#[test]
fn an_annuity_ends_with_its_balance() {
    let terms = terms(1_000_000, 6, annuity(144_000));
    assert_eq!(column(terms, |it| it.interest), [12_000, 10_059, 8_095, 6_107, 4_096, 2_060]);
    assert_eq!(column(terms, Period::payment)[4..], [173_736, 173_737]);
    let annual = AnnualRate::of(&terms.schedule().unwrap());
    assert_eq!(format!("{} {}", annual.simple_percent, annual.compound_percent), "14.40 15.39");
}

#[test]
fn a_monthly_rate_is_not_rounded() {
    assert_eq!(column(terms(100_000_000, 360, annuity(49_000)), Period::payment)[0], 530_727);
}

#[test]
fn a_level_payment_of_exactly_a_half_follows_the_rounding() {
    // 10,050 × 1.01² / 2.01 = 5,100.5
    let mut terms = terms(10_050, 2, annuity(120_000));
    assert_eq!(column(terms, Period::payment)[0], 5_101);
    terms.division.rounding = Rounding::HalfEven;
    assert_eq!(column(terms, Period::payment)[0], 5_100);
}

#[test]
fn due_dates_return_to_their_day_after_a_short_month() {
    let dates = column(terms(400, 4, annuity(0)), |it| it.due.to_string());
    assert_eq!(dates, ["2024-01-31", "2024-02-29", "2024-03-31", "2024-04-30"]);
}

#[test]
fn terms_out_of_range_are_refused() {
    let good = terms(400, 4, annuity(0));
    for periods in [0, 361] {
        assert_eq!(Terms { periods, ..good }.schedule(), Err(TermsError::Periods(periods)));
    }
    for due in [good.start, good.start.plus_days(367)] {
        let schedule = Terms { first_due: Some(due), ..good }.schedule();
        assert_eq!(schedule, Err(TermsError::FirstDue(due, good.start)));
    }
    let start = "9999-11-01".parse().unwrap();
    assert_eq!(Terms { start, ..good }.schedule(), Err(TermsError::Calendar(start)));
}

#[test]
#[ignore = "needs berka/fin_loan.tsv in PAYCORE_TEST_DATA; run by `make ignored`"]
#[allow(clippy::disallowed_methods, reason = "the environment names the test data")]
fn loans_from_real_data_have_their_recorded_payments() {
    let data = std::env::var("PAYCORE_TEST_DATA").unwrap();
    let mut payments = Vec::new();
    for line in std::fs::read_to_string(format!("{data}/berka/fin_loan.tsv")).unwrap().lines() {
        let cells: Vec<_> = line.split('\t').collect();
        let cents = |column: usize| cells[column].replace('.', "").parse::<u64>().unwrap();
        let loan = terms(cents(3), cells[4].parse().unwrap(), annuity(0));
        let own = column(Terms { start: cells[2].parse().unwrap(), ..loan }, Period::payment);
        assert!(own.iter().all(|payment| *payment == cents(5)), "{line}");
        payments.extend(own);
    }
    assert_eq!((payments.len(), payments.iter().sum::<u64>()), (24_888, 1_032_617_400));
}

prop_compose! {
    fn any_terms()(
        principal in prop_oneof![1..1_000_u64, 1..=AMOUNT_MAX],
        periods in prop_oneof![1..=12_u16, 1..=360_u16],
        (model, ppm) in (0..3_usize, 0..=1_000_000_u32),
        days in select(vec![DayCount::Thirty360, DayCount::Actual365, DayCount::ActualActual]),
        first_days in proptest::option::of(1..=366_u32),
        rounding in select(vec![Rounding::HalfUp, Rounding::HalfEven]),
        parts in select(vec![Parts::Floor, Parts::Nearest]),
        remainder in select(vec![Remainder::Last, Remainder::First]),
        unit in select(vec![1, 100, u64::MAX]),
    ) -> Terms {
        let rate = rate(ppm);
        let models = [Model::FlatFee(rate), Model::Annuity(rate, days), Model::EqualPrincipal(rate, days)];
        let terms = terms(principal, periods, models[model]);
        let division = Division { rounding, parts, remainder, unit: unit.try_into().unwrap() };
        Terms { first_due: first_days.map(|days| terms.start.plus_days(days)), division, ..terms }
    }
}

proptest! {
    #![proptest_config(crate::properties::sampled(256))]

    #[test]
    fn any_schedule_repays_exactly_its_principal(terms in any_terms()) {
        let periods = terms.schedule().unwrap();
        prop_assert_eq!(periods.len(), usize::from(terms.periods));
        prop_assert_eq!(periods.iter().map(|it| it.principal).sum::<u64>(), terms.principal.minor());
        prop_assert!(periods.is_sorted_by(|one, next| one.due < next.due));
        let annual = AnnualRate::of(&periods);
        prop_assert!(annual.simple_percent <= annual.compound_percent);
        prop_assert!(annual.simple_percent < 4_800.into(), "the search has reached its bound");
    }

    #[test]
    fn a_level_payment_equals_the_exact_fraction(
        principal in 100..10_000_000_u128, periods in 2..=8_u16, percent in 1..=36_u32,
    ) {
        let [grown, base] = [1_200 + percent, 1_200].map(|it| u128::from(it).pow(periods.into()));
        let (dividend, divisor) = (principal * u128::from(percent) * grown, 1_200 * (grown - base));
        let terms = terms(principal.try_into().unwrap(), periods, annuity(percent * 10_000));
        prop_assert_eq!(u128::from(column(terms, Period::payment)[0]), (2 * dividend + divisor) / (2 * divisor));
    }
}
