//! Notices missing statements.

use client::Currency;

use super::report::{Finding, Kind};
use crate::day::Day;
use crate::register::{Coverage, Known};

pub(super) fn find(known: &Known, from: Day, currency: Currency) -> Vec<Finding> {
    let all: Vec<Coverage> = known.coverage.iter().copied().collect();
    let days: Vec<_> = all.chunk_by(|one, next| one.span.date == next.span.date).collect();
    let mut findings = Vec::new();
    for (before, day) in days.iter().zip(days.iter().skip(1)) {
        let gap = day.iter().filter(|it| it.span.date >= from).find_map(|it| {
            let detail = jump_in_balance(it, before, day, currency)
                .or_else(|| jump_in_number(it, before, day))?;
            Some(Finding {
                date: Some(it.span.date.to_string()),
                ..Kind::MissingStatement.finding(detail)
            })
        });
        findings.extend(gap);
    }
    findings
}

fn jump_in_balance(
    it: &Coverage,
    before: &[Coverage],
    day: &[Coverage],
    currency: Currency,
) -> Option<String> {
    let mut others = before.iter().chain(day).filter(|other| other.span != it.span);
    if others.any(|other| other.span.closing == it.span.opening) {
        return None;
    }
    let last = before.iter().max_by_key(|other| other.number)?.span;
    let [closing, opening] = [last.closing, it.span.opening].map(|minor| currency.display(minor));
    Some(format!("{} closed at {closing}, but this statement opens at {opening}", last.date))
}

/// Finds a missing statement whose entries cancel out.
fn jump_in_number(it: &Coverage, before: &[Coverage], day: &[Coverage]) -> Option<String> {
    let number = it.number?;
    let earlier =
        before.iter().chain(day).filter(|other| other.format == it.format && *other != it);
    let last = earlier.filter_map(|other| other.number).filter(|other| *other <= number).max()?;
    // A jump by more than the days between is another series of numbers, such as that of monthly statements.
    let days = before.first()?.span.date.distance(it.span.date);
    (2..=u64::from(days))
        .contains(&(number - last))
        .then(|| format!("statement {number} follows statement {last}"))
}
