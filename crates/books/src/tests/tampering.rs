//! What the verifier finds, even if the forger recomputes the line numbers and checksums.

use serde_json::Value;

use super::*;
use crate::format::{Line, Numbering};

/// Every value that differs from this one in a single string or number.
fn changes(value: &Value) -> Vec<Value> {
    fn within<I: serde_json::value::Index + Copy>(whole: &Value, index: I) -> Vec<Value> {
        let replaced = |part| {
            let mut whole = whole.clone();
            whole[index] = part;
            whole
        };
        changes(&whole[index]).into_iter().map(replaced).collect()
    }
    match value {
        Value::Object(fields) => fields.keys().flat_map(|key| within(value, key)).collect(),
        Value::Array(items) => (0..items.len()).flat_map(|at| within(value, at)).collect(),
        Value::Number(number) => vec![(number.as_u64().unwrap() + 1).into()],
        Value::String(text) => {
            let mut text = text.clone();
            let other = if text.pop() == Some('1') { '2' } else { '1' };
            vec![format!("{text}{other}").into()]
        }
        Value::Null | Value::Bool(_) => panic!("the format has no {value}"),
    }
}

/// The export with one line changed in each possible place, dropped, or swapped with the next.
fn forgeries(lines: &[String], at: usize) -> Vec<Vec<String>> {
    let (before, after) = (&lines[..at], &lines[at + 1..]);
    let changed = changes(&serde_json::from_str(&lines[at]).unwrap()).into_iter();
    let mut all: Vec<_> =
        changed.map(|line| [before, &[line.to_string()], after].concat()).collect();
    all.push([before, after].concat());
    if !after.is_empty() {
        all.push([before, &after[..1], &lines[at..=at], &after[1..]].concat());
    }
    all
}

fn renumbered(lines: &[String]) -> Option<Vec<String>> {
    let mut numbering = Numbering::default();
    let read = lines.iter().map(|line| serde_json::from_str::<Line>(line).ok());
    read.map(|line| Some(numbering.write(line?.record))).collect()
}

#[test]
fn every_change_is_located_at_its_line() {
    let lines = export(&three_days(), 0, 2);
    for at in 0..lines.len() {
        let mut all = forgeries(&lines, at);
        for added in [r#"{"note":"x","#, r#"{"type":"end","#] {
            all.push(
                [&lines[..at], &[lines[at].replacen('{', added, 1)], &lines[at + 1..]].concat(),
            );
        }
        for forged in all {
            assert_eq!(verify(&forged, &[]).unwrap_err().line, Some(at as u64 + 1), "{forged:#?}");
        }
    }
}

#[test]
fn with_new_checksums_a_change_is_found_within_its_day() {
    let lines = export(&three_days(), 0, 2);
    for at in 1..lines.len() - 1 {
        let closing = (at..lines.len()).find(|at| lines[*at].contains(r#""closing""#)).unwrap();
        let all = forgeries(&lines, at).into_iter().filter_map(|forged| renumbered(&forged));
        for forged in all.filter(|forged| *forged != lines) {
            let line = verify(&forged, &[]).expect_err(&forged[at]).line.unwrap();
            assert!((at as u64..=closing as u64).contains(&(line - 1)), "{line}: {}", forged[at]);
        }
    }
}

#[test]
fn each_accounting_rule_names_its_fault() {
    let lines = export(&three_days(), 0, 2);
    let problem =
        |forged: &[String]| verify(&renumbered(forged).unwrap(), &[]).unwrap_err().problem;
    for (at, from, to, count, expected) in [
        (5, r#""300""#, r#""301""#, 1, "does not balance: debit 301, credit 300"),
        (5, r#""300""#, r#""301""#, 2, "is 9700, but opening balance plus postings is 9699"),
        (3, r#""balance":"10000""#, r#""balance":"10001""#, 1, "had 1 before this posting"),
        (10, "30000", "30001", 1, "the trial balance in CNY is off by -1"),
        (10, "30000", "30001", 2, "customers in CNY is 30001, but"),
        (7, "100.00", "1.00", 1, "lines 2 to 11 do not match the day's seal"),
    ] {
        let mut forged = lines.clone();
        forged[at] = forged[at].replacen(from, to, count);
        assert!(problem(&forged).contains(expected), "{}", problem(&forged));
    }
    let without_idle_day = [&lines[..11], &lines[13..]].concat();
    assert!(problem(&without_idle_day).contains("breaks between 2026-01-01 and 2026-01-03"));
}

#[test]
fn a_trusted_hash_exposes_books_that_are_consistent_but_incomplete() {
    let world = three_days();
    let (whole, short) = (export(&world, 0, 2), export(&world, 0, 1));
    let (last, hash) = verify(&whole, &[]).unwrap()[0].last.unwrap();
    assert_eq!(verify(&whole, &[hash]).unwrap()[0].trusted_through, Some(last));
    assert!(verify(&short, &[]).is_ok());
    assert!(verify(&short, &[hash]).unwrap_err().problem.contains("no day has the trusted hash"));
}
