//! The pure steps: which entries are booked, whatever files describe them.

use std::collections::{BTreeMap, HashMap};

use client::Currency;

use super::gaps;
use super::item::Movements;
use super::matching::Matcher;
use super::report::Kind;
use crate::day::Day;
use crate::profile::Profile;
use crate::register::{Action, Known};
use crate::statement::Format::{Camt053, Camt054, Mt940};
use crate::statement::{Balance, Entry, Format, Statement};

fn day(number: i16) -> Day {
    Day::parse("2025-02-28").unwrap().plus(number)
}

fn wire(amount: i128, reference: &str, text: &str) -> Entry {
    on(
        1,
        &Entry { amount, bank_reference: reference.into(), text: text.into(), ..Entry::default() },
    )
}

fn on(number: i16, entry: &Entry) -> Entry {
    Entry { booking_date: Some(day(number)), value_date: day(number), ..entry.clone() }
}

fn file(format: Format, opening: i128, entries: &[&Entry]) -> Statement {
    let closing = opening + entries.iter().map(|it| it.amount).sum::<i128>();
    let balances = [
        Balance { date: entries[0].date(), amount: opening },
        Balance { date: entries.last().unwrap().date(), amount: closing },
    ];
    Statement {
        format,
        account: "1".into(),
        currency: Currency::CNY,
        number: None,
        balances: (format != Camt054).then_some(balances),
        entries: entries.iter().copied().cloned().collect(),
    }
}

/// Runs one file with a rule that books every wire.
fn run(known: &mut Known, statement: &Statement) -> Vec<Kind> {
    let matcher = Matcher {
        profile: &Profile::parse("mirror = 'm'\nnumber = '1'\nrules = [{account = 'a'}]").unwrap(),
        accounts: &BTreeMap::from([("a", "acc_01920000000070008000000000001001".parse().unwrap())]),
        currency: Currency::CNY,
        open_period: day(0)..=day(9),
        disputed: HashMap::new(),
    };
    let (movements, unlisted) = Movements::identify(known, &[("f", statement)]);
    let (open, _) = movements.open(known);
    matcher.decide(known, open, Vec::new()).0.iter().chain(&unlisted).map(|it| it.kind).collect()
}

/// The last letter of each memo, sorted.
fn booked(known: &Known) -> String {
    let letters = known.decisions.values().filter_map(|it| match &it.action {
        Action::Book { memo, .. } => memo.chars().last(),
        Action::Match { .. } | Action::Settle { .. } => None,
    });
    let mut letters: Vec<_> = letters.collect();
    letters.sort_unstable();
    letters.into_iter().collect()
}

/// Runs the files twice in every order, and expects one of these results.
fn assert_booked(files: &[Statement], expected: &[&str]) {
    for mut order in 0..(1..=files.len()).product() {
        let (mut left, mut sequence) = (Vec::from_iter(0..files.len()), Vec::new());
        for count in (1..=files.len()).rev() {
            sequence.push(left.remove(order % count));
            order /= count;
        }
        let mut known = Known::default();
        for at in sequence.repeat(2) {
            run(&mut known, &files[at]);
        }
        assert!(expected.contains(&booked(&known).as_str()), "{sequence:?}: {}", booked(&known));
    }
}

#[test]
fn a_wire_in_three_formats_is_booked_once() {
    let (a, b) = (wire(5, "R1", "rent a"), wire(5, "R2", "rent b"));
    let mt940 = file(Mt940, 0, &[&wire(5, "", "SEPA rent b"), &wire(5, "77", "SEPA rent a")]);
    assert_booked(
        &[file(Camt054, 0, &[&a]), file(Camt054, 0, &[&b]), file(Camt053, 0, &[&a, &b]), mt940],
        &["ab"],
    );
}

#[test]
fn a_notified_wire_is_not_booked_again_in_place_of_an_equal_one() {
    let (a, b) = (wire(5, "", "rent a"), wire(5, "", "rent b"));
    let files = [file(Camt054, 0, &[&b]), file(Camt053, 0, &[&a]), file(Camt053, 5, &[&b])];
    assert_booked(&files, &["ab", "a", "b"]);
    let mut known = Known::default();
    assert_eq!(files.map(|it| run(&mut known, &it)).concat(), [Kind::Ambiguous]);
}

#[test]
fn identical_wires_are_counted() {
    let a = wire(5, "", "a");
    let [morning, evening] = [0, 5].map(|opening| file(Camt053, opening, &[&a]));
    assert_booked(&[morning.clone(), evening.clone(), file(Camt054, 0, &[&a])], &["aa"]);
    let (month, next) = (file(Camt053, 0, &[&a, &a, &on(2, &a)]), file(Mt940, 10, &[&on(2, &a)]));
    assert_booked(&[morning, evening, month, next, file(Mt940, 0, &[&a, &a])], &["aaa"]);
}

#[test]
fn a_wire_is_recognised_on_another_date_or_in_other_words() {
    let a = wire(5, "REF-0001", "a");
    assert_booked(&[file(Camt054, 0, &[&a]), file(Camt053, 0, &[&on(2, &a)])], &["a"]);
    let late = Entry { value_date: day(1), ..on(3, &a) };
    let undated = Entry { booking_date: None, ..wire(5, "", "a") };
    assert_booked(&[file(Mt940, 0, &[&undated]), file(Camt053, 0, &[&late])], &["a"]);
    assert_booked(&[file(Camt053, 0, &[&a]), file(Camt053, 0, &[&wire(5, "X", "copy a")])], &["a"]);
}

#[test]
fn a_batch_is_booked_as_its_sum_or_as_its_parts() {
    let (a, b, sum) = (wire(2, "", "a"), wire(3, "", "b"), wire(5, "", "s"));
    let batch = Entry { parts: vec![a.clone(), b.clone()], ..sum.clone() };
    for notification in [file(Camt054, 0, &[&batch]), file(Camt054, 0, &[&a, &b])] {
        assert_booked(
            &[notification, file(Camt053, 0, &[&sum]), file(Mt940, 0, &[&a, &b])],
            &["ab", "s"],
        );
    }
}

#[test]
fn what_may_have_been_booked_is_reported() {
    for entries in [&[&wire(5, "", "x"), &wire(5, "", "y")][..], &[&wire(9, "", "sum")]] {
        let mut known = Known::default();
        run(&mut known, &file(Camt054, 0, &[&wire(5, "", "a")]));
        for _ in 0..2 {
            assert_eq!(run(&mut known, &file(Mt940, 0, entries)), [Kind::Ambiguous]);
        }
        assert_eq!(booked(&known), "a");
    }
}

#[test]
fn a_statement_is_missing_until_it_is_read() {
    // With an amount of zero, only the numbers show the gap.
    for amount in [5, 0] {
        let mut known = Known::default();
        let gaps = [1_u8, 3, 2].map(|number| {
            let entry = on(number.into(), &wire(amount, "", "a"));
            let statement = file(Mt940, amount * i128::from(number), &[&entry]);
            run(
                &mut known,
                &Statement { number: (amount == 0).then_some(number.into()), ..statement },
            );
            gaps::find(&known, day(0), Currency::CNY).len()
        });
        assert_eq!(gaps, [0, 1, 0]);
    }
}

#[test]
fn rules_fit_whole_words() {
    let rules = "[{account = 'rest'}, {account = 'ten', text = 'C-10'}, {account = 'iban', counterparty = 'DE02 12'}]";
    let profile = Profile::parse(&format!("mirror = 'm'\nnumber = '1'\nrules = {rules}")).unwrap();
    for (text, expected) in
        [("for c-10.", "ten"), ("C-104", "rest"), ("客户C-10", "ten"), ("DE0212 C-10", "ten iban")]
    {
        let accounts: Vec<_> =
            profile.rules_for(&wire(5, "", text)).iter().map(|it| &*it.account).collect();
        assert_eq!(accounts.join(" "), expected);
    }
    assert!(profile.rules_for(&wire(-5, "", "C-10")).is_empty());
}
