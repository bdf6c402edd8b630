//! The output of `paycore bank`.

use app::output::one_line;
use bank_files::{BankFile, Content, Entry, PayoutReport, Report, Statement};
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

pub(super) fn files(files: &[BankFile]) -> View {
    let (mut lines, mut statements, mut statuses) = (Vec::new(), Vec::new(), Vec::new());
    for file in files {
        match &file.content {
            Content::Statements(all) => {
                statements.extend(all.iter().map(|it| statement(it, &mut lines)));
            }
            Content::Statuses(report) => {
                for it in [&report.order].into_iter().chain(&report.payments) {
                    lines.push(format!("pain.002 · {} {} {}", it.reference, it.code, it.reason));
                    statuses.push(
                        json!({"reference": it.reference, "status": it.code, "reason": it.reason}),
                    );
                }
            }
        }
    }
    view(json!({"statements": statements, "statuses": statuses}), &lines)
}

fn statement(it: &Statement, lines: &mut Vec<String>) -> Value {
    let Statement { format, account, currency, number, balances, entries } = it;
    let range = balances.map(|both| {
        let [from, to] = both.map(|it| format!("{} on {}", currency.display(it.amount), it.date));
        format!(" · from {from} to {to}")
    });
    lines.push(format!("{} · {account} · {currency}{}", format.name(), range.unwrap_or_default()));
    let balances = balances
        .map(|both| both.map(|it| json!({"date": it.date.to_string(), "amount": it.amount})));
    let [opening, closing] = balances.unwrap_or_default();
    let entries: Vec<_> =
        entries.iter().map(|it| entry(it, &it.date().to_string(), *currency, lines)).collect();
    json!({
        "format": format.name(), "account": account, "currency": currency.code(), "number": number,
        "opening": opening, "closing": closing, "entries": entries,
    })
}

fn entry(it: &Entry, label: &str, currency: Currency, lines: &mut Vec<String>) -> Value {
    let about =
        it.references().take(1).chain([&it.party, &it.party_account, &it.text].map(String::as_str));
    let about: Vec<_> = about.filter(|text| !text.is_empty()).collect();
    lines.push(format!("  {label:>10} {:>14}  {}", currency.display(it.amount), about.join(" · ")));
    let parts: Vec<_> =
        it.parts.iter().map(|part| entry(part, "of which", currency, lines)).collect();
    json!({
        "date": it.date().to_string(), "value_date": it.value_date.to_string(), "amount": it.amount,
        "references": it.references().collect::<Vec<_>>(), "name": it.party, "counterparty": it.party_account,
        "text": it.text, "is_return": it.is_return, "parts": parts,
    })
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
    for it in &report.findings {
        let amount = it.amount.map(|minor| currency.display(minor));
        let facts: Vec<_> =
            [&it.date, &amount, &it.id, &it.source].into_iter().flatten().cloned().collect();
        lines.push(format!("{}: {}: {}", it.kind.name(), facts.join(" · "), it.detail));
    }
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
    lines.extend(
        report
            .withheld
            .iter()
            .map(|order| format!("{order} was not written, because some of its holds have ended")),
    );
    if report.files.is_empty() {
        lines.push("no file was written".to_owned());
    }
    view(with_currency(json!(report), currency), &lines)
}
