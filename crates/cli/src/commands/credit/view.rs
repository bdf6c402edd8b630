//! The output of the credit commands. Its JSON matches the HTTP API.

use app::output::{Paint, Show};
use client::credit::{
    CreditActivity, CreditBill, CreditCase, CreditDebts, CreditLine, CreditMark, CreditPlan,
    CreditQuote, CreditRates, CreditReceipt, InstalmentPeriod, InstalmentSchedule,
    ItemizedCreditBill, minor,
};
use comfy_table::{CellAlignment, Table, presets};
use rust_decimal::Decimal;
use serde_json::{Value, json};
use transcode::to_json;
use wire::proto::v1::Money;

use crate::commands::api_view::{self, View, field, id};
use crate::commands::views::Done;

pub(super) const LINES: [&str; 5] = ["line", "state", "limit", "owed", "past due"];
pub(super) const BILLS: [&str; 10] = [
    "bill",
    "issued",
    "due",
    "principal",
    "interest",
    "fees",
    "total",
    "minimum",
    "outstanding",
    "state",
];
pub(super) const ACTIVITIES: [&str; 6] = ["date", "id", "kind", "amount", "state", "details"];
pub(super) const CASES: [&str; 4] = ["date", "case", "amount", "details"];
pub(super) const MARKS: [&str; 5] = ["date", "id", "mark", "amount", "details"];

pub(super) fn line(line: &CreditLine) -> View {
    let json = to_json(line);
    let plans: Vec<_> = line.open_plans.iter().map(u32::to_string).collect();
    let mut rows = vec![
        ("as of", line.date.clone()),
        (
            "posted",
            amounts([
                ("principal", &line.principal),
                ("interest", &line.interest),
                ("fees", &line.fees),
                ("written off", &line.written_off),
            ]),
        ),
        ("rates", line.rates.as_ref().map(rates).unwrap_or_default()),
        ("offers", line.rates.as_ref().map(offers).unwrap_or_default()),
        ("plans", plans.join(", ")),
        ("next bill", line.next_bill_date.clone()),
        (
            "autopay",
            joined([
                word(&json, "autopay"),
                id(&line.autopay_card).to_owned(),
                if line.is_autopay_blocked { "blocked by a freeze" } else { "" }.to_owned(),
            ]),
        ),
    ];
    if line.days_past_due > 0 {
        rows.push(("past due", format!("{}, day {}", money(&line.past_due), line.days_past_due)));
    }
    rows.extend(line.open_bills.iter().map(|bill| {
        let left = amounts([("unpaid", &bill.unpaid), ("minimum", &bill.unpaid_minimum)]);
        ("bill", format!("{}: {left}, due {}", bill.number, bill.due_date))
    }));
    rows.extend(line.pending.iter().map(|activity| ("waiting", brief(activity))));
    rows.extend(line.disputes.iter().map(|it| {
        let (purchase, amount) = (id(&it.purchase), money(&it.amount));
        ("disputed", format!("{amount} of {purchase}, to be decided by {}", it.decide_date))
    }));
    rows.extend(line.restructuring_request.iter().map(|it| {
        ("asked for", format!("{} periods, to be answered by {}", it.periods, it.decide_date))
    }));
    rows.push(("moving to", numbered("billing day", line.coming_bill_day)));
    rows.retain(|(_, text)| !text.is_empty());
    let rows: Vec<_> = rows.iter().map(|(label, text)| format!("  {label:<10} {text}")).collect();
    View { json, text: format!("{}\n{}", summary(line), rows.join("\n")) }
}

/// A change, with its activity and its line if they could be read.
pub(super) fn changed(
    done: &Done,
    activity: Option<&CreditActivity>,
    line: Option<&CreditLine>,
) -> View {
    let (mut json, mut lines) = (json!(done), vec![done.text(Paint::new(false))]);
    if let Some(object) = json.as_object_mut() {
        object.extend(activity.map(|it| ("credit_activity".to_owned(), to_json(it))));
        object.extend(line.map(|it| ("credit_line".to_owned(), to_json(it))));
    }
    lines.extend(activity.map(brief).into_iter().chain(line.map(summary)));
    View { json, text: lines.join("\n") }
}

pub(super) fn quote(quote: &CreditQuote) -> View {
    let mut lines = Vec::from_iter(quote.schedule.as_ref().map(schedule));
    lines.extend(
        quote.receipt.as_ref().map(|it| format!("to pay {}: {}", money(&quote.price), receipt(it))),
    );
    lines.push(amounts([("waived", &quote.waived), ("the merchant bears", &quote.merchant_fee)]));
    lines.push(amounts([("from the wallet, also a withdrawal fee of", &quote.withdrawal_fee)]));
    if let Some(line) = &quote.line {
        lines.push(format!("afterwards: {}", summary(line)));
        lines.push(format!("nothing was changed; this quote holds to the end of {}", line.date));
    }
    lines.retain(|line| !line.is_empty());
    View { json: to_json(quote), text: lines.join("\n") }
}

pub(super) fn plan(plan: &CreditPlan) -> View {
    let (json, left) = (to_json(plan), &plan.unbilled_periods);
    let mut lines =
        vec![format!("plan {} of {} · {}", id(&plan.name), plan.start_date, word(&json, "state"))];
    lines.extend(plan.schedule.as_ref().map(schedule));
    if !left.is_empty() && plan.schedule.as_ref().is_some_and(|agreed| agreed.periods != *left) {
        lines.push(format!("\nstill to be billed:\n{}", periods(left)));
    }
    View { json, text: lines.join("\n") }
}

pub(super) fn debts(all: &CreditDebts) -> View {
    let rows = all.debts.iter().map(|debt| {
        let kind = word(&to_json(debt), "kind");
        let kind = if debt.number == 0 { kind } else { numbered(&kind, debt.number) };
        let rate = format!("{:.2}%", Decimal::new(debt.annual_rate_ppm.into(), 4).round_dp(2));
        [id(&debt.line).to_owned(), kind, rate, money(&debt.amount)]
    });
    let total = ["total".to_owned(), String::new(), String::new(), money(&all.total)];
    View {
        json: to_json(all),
        text: table(["line", "debt", "annual rate", "amount"], rows.chain([total])),
    }
}

pub(super) fn line_row(line: &CreditLine) -> (Value, [String; 5]) {
    let json = to_json(line);
    let cells = [
        line.name.clone(),
        word(&json, "state"),
        money(&line.limit),
        money(&line.owed),
        money(&line.past_due),
    ];
    (json, cells)
}

pub(super) fn bill_row(bill: &CreditBill) -> (Value, [String; 10]) {
    let json = to_json(bill);
    let cells = [
        bill.number.to_string(),
        bill.bill_date.clone(),
        bill.due_date.clone(),
        money(&bill.principal),
        money(&bill.interest),
        money(&bill.fees),
        money(&bill.total),
        money(&bill.minimum),
        money(&bill.outstanding),
        word(&json, "state"),
    ];
    (json, cells)
}

pub(super) fn activity_row(activity: &CreditActivity) -> (Value, [String; 6]) {
    let (CreditActivity { name, date, amount, payee, card, plan, .. }, json) =
        (activity, to_json(activity));
    let parts = activity.receipt.as_ref().map(receipt).unwrap_or_default();
    let details = joined([id(payee).into(), id(card).into(), numbered("plan", *plan), parts]);
    let cells = [
        date.clone(),
        id(name).into(),
        word(&json, "kind"),
        money(amount),
        word(&json, "state"),
        details,
    ];
    (json, cells)
}

pub(super) fn mark_row(mark: &CreditMark) -> (Value, [String; 5]) {
    let json = to_json(mark);
    let details = joined([
        mark.decision_id.clone(),
        numbered("bill", mark.bill),
        numbered("day", mark.days_past_due),
        if mark.is_withdrawn { "withdrawn".to_owned() } else { String::new() },
        amounts([("corrected to", &mark.corrected_amount)]),
        mark.reason.clone(),
    ]);
    let cells = [
        mark.date.clone(),
        id(&mark.name).to_owned(),
        word(&json, "kind"),
        money(&mark.amount),
        details,
    ];
    (json, cells)
}

pub(super) fn itemized(it: &ItemizedCreditBill) -> View {
    let bill = it.bill.clone().unwrap_or_default();
    let (_, [number, issued, due, .., total, minimum, _, state]) = bill_row(&bill);
    let parts = it.parts.iter().map(|part| {
        let kind = word(&to_json(part), "kind");
        [joined([kind, numbered("plan", part.plan)]), money(&part.amount)]
    });
    let sums = [("total", total), ("minimum", minimum), ("unpaid", money(&bill.unpaid))];
    let sums = sums.map(|(label, amount)| [label.to_owned(), amount]);
    let mut lines = vec![format!("bill {number} of {issued} · due {due} · {state}")];
    if it.has_earlier_activities {
        lines.push("earlier activities are in `paycore credit statement`".to_owned());
    }
    if !it.activities.is_empty() {
        lines.push(table(ACTIVITIES, it.activities.iter().map(|it| activity_row(it).1)) + "\n");
    }
    lines.push(table(["billed", "amount"], parts.chain(sums)));
    View { json: to_json(it), text: lines.join("\n") }
}

pub(super) fn case_row(case: &CreditCase) -> (Value, [String; 4]) {
    let json = to_json(case);
    let rate = |ppm: u32| format!("{}% a day", Decimal::new(ppm.into(), 4).normalize());
    let details = joined([
        id(&case.purchase).to_owned(),
        numbered("periods", case.periods),
        case.daily_interest_ppm.map(rate).unwrap_or_default(),
        numbered("day", case.bill_day),
        case.reason.clone(),
    ]);
    let cells = [case.date.clone(), word(&json, "kind"), money(&case.amount), details];
    (json, cells)
}

fn summary(line: &CreditLine) -> String {
    let (_, [name, state, limit, owed, _]) = line_row(line);
    format!(
        "{} · {state} · {} of {limit} available · owes {owed}",
        id(&name),
        money(&line.available)
    )
}

fn rates(it: &CreditRates) -> String {
    let some = |ppm: u32, text: String| if ppm == 0 { String::new() } else { text };
    let (daily, annual) = (percent(it.daily_interest_ppm), percent(it.annual_interest_ppm));
    let late_fee =
        |_| format!("late fee {} (at least {})", percent(it.late_fee_ppm), money(&it.late_fee_min));
    joined([
        format!("interest {daily} a day ({annual} a year)"),
        some(it.daily_penalty_ppm, format!("penalty {} a day", percent(it.daily_penalty_ppm))),
        it.late_fee_min.as_ref().map(late_fee).unwrap_or_default(),
        some(it.cost_cap_ppm, format!("capped at {} a year", percent(it.cost_cap_ppm))),
    ])
}

fn offers(it: &CreditRates) -> String {
    let fees = it.instalment_fees.iter();
    joined(fees.map(|fee| format!("{} periods {}", fee.periods, percent(fee.fee_ppm))))
}

fn percent(ppm: u32) -> String {
    format!("{}%", Decimal::new(ppm.into(), 4).normalize())
}

fn brief(activity: &CreditActivity) -> String {
    let (_, [_, _, kind, amount, state, details]) = activity_row(activity);
    joined([format!("{kind} of {amount} {state}"), details])
}

fn receipt(it: &CreditReceipt) -> String {
    amounts([
        ("fees", &it.fees),
        ("interest", &it.interest),
        ("principal", &it.principal),
        ("recovered", &it.recovered),
        ("to the wallet", &it.excess),
    ])
}

fn schedule(it: &InstalmentSchedule) -> String {
    let InstalmentSchedule { apr_simple_percent: simple, apr_compound_percent: compound, .. } = it;
    format!(
        "{}\ncosts {}, annual rate {simple}% ({compound}% compounded)",
        periods(&it.periods),
        money(&it.total_cost)
    )
}

fn periods(all: &[InstalmentPeriod]) -> String {
    let rows = all.iter().map(|it| {
        let [principal, interest, fee, payment] =
            [&it.principal, &it.interest, &it.fee, &it.payment].map(money);
        [it.number.to_string(), it.due_date.clone(), principal, interest, fee, payment]
    });
    table(["period", "due", "principal", "interest", "fee", "payment"], rows)
}

fn table<const N: usize>(header: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header(header).add_rows(rows);
    table.column_iter_mut().for_each(|column| column.set_cell_alignment(CellAlignment::Right));
    table.trim_fmt()
}

/// The amounts that are not zero, each after its label.
fn amounts<const N: usize>(parts: [(&str, &Option<Money>); N]) -> String {
    let parts = parts.into_iter().filter(|(_, amount)| minor(amount.as_ref()) != 0);
    joined(parts.map(|(label, amount)| format!("{label} {}", money(amount))))
}

pub(super) fn joined(parts: impl IntoIterator<Item = String>) -> String {
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

fn numbered(label: &str, number: u32) -> String {
    if number == 0 { String::new() } else { format!("{label} {number}") }
}

pub(super) fn word(json: &Value, name: &str) -> String {
    field(json, name).replace('_', " ")
}

pub(super) fn money(money: &Option<Money>) -> String {
    api_view::money(money.as_ref())
}
