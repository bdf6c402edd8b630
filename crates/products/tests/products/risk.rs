//! Rule files, scores and the wallet's profile, without a ledger.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    reason = "a test that panics has failed"
)]

use ledger::directory::{FraudReport, FraudReports, REPORT_MS, REPORTS_MAX};
use ledger::{AMOUNT_MAX, AccountId, Currency, Time, TransferId};
use products::risk::{
    DEFAULT_RULES, Feature, Features, Kind, Method, PayeeReports, Payment, Profile, Reason, Rules,
    Source, Verdict,
};
use proptest::prelude::*;

use crate::scene::minor;
use crate::world::start;

const HOUR_MS: u64 = 3_600_000;

fn payment(minor: u64, at: Time) -> Payment {
    Payment {
        at,
        minor,
        currency: Currency::CNY,
        cny_minor: minor,
        kind: Kind::Transfer,
        source: Source::Balance,
        method: Method::Password,
        wallet_opened: None,
        device_enrolled: None,
        payee: PayeeReports::default(),
    }
}

fn first(minor: u64) -> Features {
    Features::of(&payment(minor, start()), &Profile::default())
}

#[test]
fn each_feature_has_its_own_value() {
    let (now, mut profile) = (Time(1_769_875_200_000 + 13 * HOUR_MS), Profile::default());
    let ago = |hours| now.minus_ms(hours * HOUR_MS);
    for (minor, at) in [(100, ago(30)), (200, ago(5)), (300, now.minus_ms(7 * 60_000))] {
        profile.observe(minor, at);
    }
    let payment = Payment {
        cny_minor: 901,
        kind: Kind::Purchase,
        source: Source::Card,
        method: Method::Standing,
        wallet_opened: Some(ago(50)),
        device_enrolled: Some(ago(40)),
        payee: PayeeReports {
            payers: 6,
            sole_payers: 4,
            paid: Some((ago(21), ago(20))),
            least_minor: 19,
        },
        ..payment(900, now)
    };
    let conditions = "amount_minor = 900, amount_cny_minor = 901, currency = CNY, kind = purchase, source = card, method = standing, \
        hour = 13, payments_hour = 2, payments_day = 3, spent_hour_minor = 1200, spent_day_minor = 1400, minutes_since_payment = 7, \
        payments_before = 3, usual_minor = 200, percent_of_usual = 450, recent_percent_of_usual = 100, wallet_hours = 50, \
        password_hours = 1_000_000, device_hours = 40, card_hours = 1_000_000, payee_reporters = 6, payee_first_fraud_hours = 21, \
        payee_last_fraud_hours = 20, payee_least_fraud_minor = 19, payee_sole_reporters = 4";
    let (features, manual) =
        (Features::of(&payment, &profile), include_str!("../../../../docs/products/risk.md"));
    assert_eq!(conditions.split(", ").count(), Feature::ALL.len());
    for (condition, feature) in conditions.split(", ").zip(Feature::ALL) {
        let rules = Rules::parse(&format!("rule it: flag if {condition}")).unwrap();
        assert_eq!(
            rules.score(&features).verdict,
            Verdict::Flag,
            "{condition}, not {}",
            features[*feature]
        );
        assert!(manual.contains(&format!("`{}`", feature.name())), "the manual lacks {feature:?}");
    }
}

#[test]
fn points_add_up_and_a_shadow_rule_changes_only_its_own_score() {
    let text = "\u{feff}challenge at 50\r\nflag at 20 # any order\r\n\
        rule size:20 if amount_minor>=100\nrule size: 30 if amount_minor > 200\n\n  and kind != debt\n\
        rule round: -25 if amount_minor = 1_000\nrule huge: deny if amount_minor >= 5000\nshadow try: 30 if amount_minor <= 150";
    let rules = Rules::parse(text).unwrap();
    let verdicts = |minor| {
        let score = rules.score(&first(minor));
        let names: Vec<_> = rules.matched(&score).map(|(name, _)| name).collect();
        format!(
            "{} {} {} {}",
            score.points,
            score.verdict.name(),
            score.shadow_verdict.name(),
            names.join("+")
        )
    };
    assert_eq!(
        [99, 100, 200, 201, 1_000, 5_000].map(verdicts),
        [
            "0 allow flag try",
            "20 flag challenge size+try",
            "20 flag flag size",
            "50 challenge challenge size",
            "25 flag flag size+round",
            "50 deny deny size+huge"
        ]
    );
}

#[test]
fn a_reason_is_true_of_the_payment() {
    let rules =
        Rules::parse("deny at 1\nrule leaf: 1 if payee_reporters <= 0 and amount_minor > 5")
            .unwrap();
    assert_eq!(rules.reason(&first(6)), Reason::UnusualAmount);
}

#[test]
fn a_mistake_is_refused_with_its_line() {
    assert_eq!(Rules::parse(DEFAULT_RULES).unwrap().names().count(), 2);
    let many = |count, line: fn(usize) -> String| (0..count).map(line).collect::<String>();
    for (text, line, words) in [
        (" \n", 1, "is empty"),
        ("# Rules\rrule a: deny if hour = 1\r", 1, "carriage return"),
        ("\nblock all", 2, "\"block\" begins no statement"),
        ("rule a deny if hour = 1", 1, "expected \"rule NAME:"),
        ("rule a: block if hour = 1", 1, "is no verdict"),
        ("rule a: allow if hour = 1", 1, "is no verdict"),
        ("rule a: deny if", 1, "is no condition"),
        ("rule a: deny if hour = 1 and", 1, "is no condition"),
        ("rule a: deny if hour = 1 or hour = 2", 1, "no \"or\""),
        ("rule a: deny if amount > 1", 1, "\"amount\" is no feature"),
        ("rule a: deny if amount_minor > 10.50", 1, "of minor units"),
        ("rule a: deny if amount_minor > 1,000", 1, "not a whole number"),
        ("rule a: deny if amount_minor => 1", 1, "is no comparison"),
        ("rule a: deny if kind > debt", 1, "write = or !="),
        ("rule a: deny if kind = gift", 1, "not one of transfer"),
        ("rule a: deny if currency = RMB", 1, "no currency code"),
        ("rule a: deny if hour > 22\n and hour < 5", 2, "can never match"),
        ("rule a: deny if hour >= 24", 1, "can never match"),
        ("rule 大: deny if hour = 1", 1, "is no name"),
        ("rule a: deny if hour = 1\nshadow a: deny if hour = 2", 2, "both a rule and a shadow"),
        ("flag at 1\nand hour = 1", 2, "must continue a rule"),
        ("\n\nrule a: 5 if hour = 1", 3, "without a threshold"),
        ("rule a: deny if payments_hour = 0", 1, "can never match"),
        ("\ndeny at 0\nshadow a: -5 if hour = 1", 2, "every payment"),
        ("flag at 1000001", 1, "no number of points"),
        ("flag at 50\ndeny at 50", 2, "conflicts"),
        ("flag at 50\nflag at 60", 2, "conflicts"),
        (&many(129, |it| format!("rule r{it}: flag if hour = 1\n")), 129, "at most 128 names"),
        (&many(1_025, |_| "rule r: flag if hour = 1\n".to_owned()), 1_025, "at most 1024 rules"),
        (&many(200, |_| format!("#{:1022}\n", "")), 129, "longer than 128 KiB"),
    ] {
        let error = Rules::parse(text).unwrap_err();
        assert!(error.line == line && error.why.contains(words), "{text:.80}: {error}");
    }
}

#[test]
fn a_refused_cent_takes_no_other_payment_along() {
    let mut profile = Profile::default();
    profile.observe(1, start());
    profile.observe(500_000, start().plus_ms(2_000));
    profile.retract(1);
    let features = Features::of(&payment(1, start().plus_ms(3_000)), &profile);
    assert_eq!([Feature::SpentDay, Feature::PaymentsDay].map(|it| features[it]), [500_001, 2]);
}

#[test]
fn a_full_list_keeps_its_reports() {
    let mut reports = FraudReports::default();
    let payee = |number: u64| AccountId::from_u128(number.into());
    for number in 0..=REPORTS_MAX as u64 {
        let (transfer, at) =
            (TransferId { shard: 0, index: number, position: 0 }, start().plus_ms(number));
        let (amount, currency) = (minor(1), Currency::CNY);
        reports.add(FraudReport {
            transfer,
            payer: payee(0),
            payee: payee(number),
            amount,
            currency,
            paid_at: at,
            reported_at: at,
        });
    }
    assert_eq!(reports.live(start()).count(), REPORTS_MAX);
    let payers = |number| PayeeReports::of(&reports, payee(number), start()).payers;
    assert_eq!([0, REPORTS_MAX as u64].map(payers), [1, 0]);
}

#[test]
fn a_payer_is_a_sole_reporter_while_no_other_payee_is_reported() {
    let (mut reports, account) = (FraudReports::default(), AccountId::from_u128);
    let (robbed, cheated, shop, other) = (1, 2, 3, 4);
    let payments = [(robbed, other), (robbed, shop), (cheated, shop), (cheated, shop)];
    for ((payer, payee), index) in payments.into_iter().zip(0..) {
        let at = start().plus_ms(index);
        reports.add(FraudReport {
            transfer: TransferId { shard: 0, index, position: 0 },
            payer: account(payer),
            payee: account(payee),
            amount: minor(1),
            currency: Currency::CNY,
            paid_at: at,
            reported_at: at,
        });
    }
    let counts = |payee, now| {
        let PayeeReports { payers, sole_payers, .. } =
            PayeeReports::of(&reports, account(payee), now);
        (payers, sole_payers)
    };
    assert_eq!([counts(shop, start()), counts(other, start())], [(2, 1), (1, 0)]);
    assert_eq!(counts(shop, start().plus_ms(REPORT_MS)), (2, 2), "the first report has expired");
}

#[test]
fn only_a_rule_in_force_above_a_flag_can_stop() {
    for (text, can_stop) in [
        ("rule a: challenge if hour = 1", true),
        ("deny at 5\nrule a: 5 if hour = 1", true),
        ("flag at 5\nrule a: 5 if hour = 1", false),
        ("deny at 5\nrule a: flag if hour = 1\nshadow b: 5 if hour = 1", false),
        ("shadow a: deny if hour = 1", false),
    ] {
        assert_eq!(Rules::parse(text).unwrap().can_stop(), can_stop, "{text}");
    }
}

proptest! {
    #[test]
    fn any_text_is_read_or_refused(text in "((rule|shadow|and|if|at|deny|hour|kind|[<>=!:#]{1,2}|-?[0-9_]{1,21}|é)[ \n]?){0,16}") {
        if let Err(error) = Rules::parse(&text) {
            prop_assert!(error.line <= text.split('\n').count());
        }
    }

    /// The manual's promise about the counts, against a list of all payments.
    #[test]
    fn the_counts_are_never_too_low_and_exact_for_few_payments(
        gaps in prop::collection::vec((prop_oneof![0..600_u64, 0..4_000_u64, 0..40_000_u64], 1..=AMOUNT_MAX), 1..80),
    ) {
        let (mut profile, mut now, mut all) = (Profile::default(), start(), Vec::new());
        let mut most = [0; 2];
        for (gap_s, minor) in gaps {
            now = now.plus_ms(gap_s * 1_000);
            all.push((now, minor));
            let features = Features::of(&payment(minor, now), &profile);
            let windows = [(1, 8, Feature::PaymentsHour, Feature::SpentHour), (24, 12, Feature::PaymentsDay, Feature::SpentDay)];
            for ((hours, exact, count, sum), most) in windows.into_iter().zip(&mut most) {
                let within = all.iter().filter(|(at, _)| at.plus_ms(hours * HOUR_MS) >= now);
                let real = within.fold((0, 0), |(count, sum), (_, minor)| (count + 1, sum + minor));
                let seen = (features[count], features[sum]);
                prop_assert!(seen.0 >= real.0 && seen.1 >= real.1, "{seen:?} for {real:?}");
                prop_assert!(*most > exact || seen == real, "{seen:?} for {real:?} in {hours} hours");
                *most = real.0.max(*most);
            }
            profile.observe(minor, now);
        }
    }
}
