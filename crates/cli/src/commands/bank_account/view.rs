//! The reports of `paycore bank`.

use app::output::one_line;
use bank_files::{Kind, PayoutReport, Report};
use client::Currency;
use serde_json::{Value, json};

use crate::commands::api_view::View;

fn view(json: Value, lines: &[String]) -> View {
    View {
        json,
        text: lines.iter().map(|line| one_line(line.trim_end())).collect::<Vec<_>>().join("\n"),
    }
}

fn with_currency(mut json: Value, currency: Currency) -> Value {
    if let Some(fields) = json.as_object_mut() {
        fields.insert("currency".to_owned(), currency.code().into());
    }
    json
}

pub(super) fn reconciliation(report: &Report, currency: Currency) -> View {
    let Report {
        statements,
        matched,
        booked,
        payouts_paid,
        payouts_released,
        payouts_returned,
        ..
    } = report;
    let mut lines = vec![
        format!(
            "statements: {statements} read, {} of other accounts skipped",
            report.skipped_statements
        ),
        format!("entries: {matched} matched, {booked} booked"),
        format!(
            "payouts: {payouts_paid} paid, {payouts_released} released, {payouts_returned} returned"
        ),
    ];
    if report.waiting > 0 {
        lines.push(format!("notified: {} waiting for their statement", report.waiting));
    }
    lines.extend(report.cancelled.iter().map(|it| {
        format!(
            "cancelled out: {} · {} and {} · {}",
            currency.display(it.amount),
            it.credit,
            it.debit,
            it.source
        )
    }));
    for it in &report.findings {
        let amount = it.amount.map(|minor| currency.display(minor));
        let facts: Vec<_> =
            [&it.date, &amount, &it.id, &it.source].into_iter().flatten().cloned().collect();
        let (facts, candidates) = (facts.join(" · "), it.candidates.join(", "));
        if it.kind == Kind::Proposed {
            lines.push(format!("proposed for {candidates}: {facts}: {}", it.detail));
        } else {
            lines.push(format!("{}: {facts}: {}", it.kind.name(), it.detail));
            lines.extend((!candidates.is_empty()).then(|| format!("  candidates: {candidates}")));
        }
    }
    lines.extend(report.proposals.iter().map(|it| format!("list of these proposals: {it}")));
    lines.extend(report.closing.iter().map(|it| {
        let [bank, books] = [it.bank, it.books].map(|minor| currency.display(minor));
        let timing = match it.timing_difference {
            0 => String::new(),
            minor => format!(", after {} that they date on other days", currency.display(minor)),
        };
        format!(
            "balance on {}: {bank} {currency} at the bank, {books} in the books{timing}",
            it.date
        )
    }));
    view(with_currency(json!(report), currency), &lines)
}

pub(super) fn payouts(report: &PayoutReport, currency: Currency) -> View {
    let mut lines = Vec::new();
    for it in &report.payouts {
        let note = it.error.as_ref().or(it.order.as_ref()).map_or("", String::as_str);
        lines.push(format!(
            "{} {:>14}  {:<8}  {} · {note}",
            it.reference,
            currency.display(it.amount),
            it.state,
            it.id
        ));
    }
    lines.extend(report.files.iter().map(|it| {
        format!(
            "wrote {} · {} {currency} · payouts: {}",
            it.path,
            currency.display(it.amount),
            it.payouts
        )
    }));
    if report.files.is_empty() {
        lines.push("no file was written".to_owned());
    }
    view(with_currency(json!(report), currency), &lines)
}
