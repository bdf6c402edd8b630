//! camt.053 statements and camt.054 notifications.

use client::Currency;
use spreadsheet::shown;

use super::fields::{self, Fault, reference};
use super::xml::Element;
use crate::day::Day;
use crate::statement::{Balance, Entry, Format, Statement};
use crate::text::squeeze;

const ACCOUNT: &[&str] = &["Id/IBAN", "Id/Othr/Id"];

/// Reads a `Stmt` or `Ntfctn`. `None` for a notification without entries.
pub(super) fn read(report: Element<'_>) -> Result<Option<Statement>, Fault> {
    let format = if report.name() == "Stmt" { Format::Camt053 } else { Format::Camt054 };
    let first = match (format, report.find("Ntry")) {
        (Format::Camt053, _) => report.need("Bal/Amt")?,
        (_, Some(entry)) => entry.need("Amt")?,
        (_, None) => return Ok(None),
    };
    let code =
        report.find("Acct/Ccy").map_or_else(|| first.attribute("Ccy").into(), Element::content);
    let currency = fields::currency(&code).map_err(|why| first.fault(why))?;
    let mut statement = Statement {
        format,
        account: report.need("Acct")?.text(ACCOUNT),
        currency,
        number: report.text(&["ElctrncSeqNb"]).parse().ok(),
        balances: None,
        entries: Vec::new(),
    };
    for element in report.all("Ntry") {
        let status = element.need("Sts")?;
        match status.content().as_str() {
            "BOOK" => statement.entries.push(entry(element, currency)?),
            "PDNG" | "INFO" | "FUTR" => {}
            other => return Err(status.fault(format!("`{}` is not a status", shown(other)))),
        }
    }
    if format == Format::Camt053 {
        let [opening, closing] = booked_balances(report)?;
        let balance = |it: Element<'_>| {
            Ok(Balance { date: date(it.need("Dt")?)?, amount: signed(it, currency)? })
        };
        statement.balances = Some([balance(opening)?, balance(closing)?]);
        fields::check_balances(&statement).map_err(|why| closing.fault(why))?;
    }
    check_summary(report, &statement)?;
    Ok(Some(statement))
}

fn booked_balances(report: Element<'_>) -> Result<[Element<'_>; 2], Fault> {
    let of = |code: &'static str| {
        report.all("Bal").into_iter().filter(move |it| it.text(&["Tp/CdOrPrtry"]) == code)
    };
    // The pages of a long statement are joined by interim balances.
    let mut interim = of("ITBD");
    let opening = of("OPBD").chain(of("PRCD")).next().or_else(|| interim.next());
    let closing = of("CLBD").next().or_else(|| interim.next());
    Ok([
        opening.ok_or_else(|| report.fault("the statement has no opening balance (OPBD)"))?,
        closing.ok_or_else(|| report.fault("the statement has no closing balance (CLBD)"))?,
    ])
}

fn check_summary(report: Element<'_>, statement: &Statement) -> Result<(), Fault> {
    // Banks differ in whether the summary counts pending entries.
    let entries = report.all("Ntry");
    if entries.len() != statement.entries.len() {
        return Ok(());
    }
    for (name, side) in [("TtlNtries", ""), ("TtlCdtNtries", "CRDT"), ("TtlDbtNtries", "DBIT")] {
        let Some(total) = report.find(&format!("TxsSummry/{name}")) else { continue };
        let counted = entries.iter().zip(&statement.entries);
        let counted = counted.filter(|(it, _)| it.text(&["CdtDbtInd"]).starts_with(side));
        let (count, sum) = counted.fold((0, 0), |(n, sum), (_, it)| (n + 1, sum + it.amount.abs()));
        let is_wrong =
            |it: Element<'_>| fields::amount(&it.content(), statement.currency) != Ok(sum);
        if total.find("NbOfNtries").is_some_and(|it| it.content().parse::<u64>() != Ok(count))
            || total.find("Sum").is_some_and(is_wrong)
        {
            let sum = statement.currency.display(sum);
            return Err(total.fault(format!("<{name}> differs from the {count} entries of {sum}")));
        }
    }
    Ok(())
}

fn entry(element: Element<'_>, currency: Currency) -> Result<Entry, Fault> {
    let whole = Entry {
        line: element.line(),
        booking_date: element.find("BookgDt").map(date).transpose()?,
        value_date: date(element.need("ValDt").or_else(|_| element.need("BookgDt"))?)?,
        amount: signed(element, currency)?,
        bank_reference: reference(&element.text(&["AcctSvcrRef"])),
        other_references: references(
            element,
            &["NtryDtls/Btch/PmtInfId", "NtryDtls/Btch/MsgId", "NtryRef"],
        ),
        text: element.text(&["AddtlNtryInf"]),
        is_return: is_return(element),
        ..Entry::default()
    };
    let details = element.all("NtryDtls/TxDtls");
    if let [only] = details[..] {
        return Ok(with_details(whole, only));
    }
    let mut parts = Vec::new();
    for detail in details {
        let amounts = ["Amt", "AmtDtls/TxAmt/Amt"].iter().filter_map(|path| detail.find(path));
        // Without amounts in the account's currency, the batch cannot be split.
        let Some(own) = amounts.into_iter().find(|it| it.attribute("Ccy") == currency.code())
        else {
            return Ok(whole);
        };
        let sign = detail.find("CdtDbtInd").map_or(Ok(whole.amount.signum()), sign)?;
        let (line, amount) = (detail.line(), sign * amount(own, currency)?);
        let part = Entry { line, amount, bank_reference: String::new(), ..whole.clone() };
        parts.push(with_details(part, detail));
    }
    let sum: i128 = parts.iter().map(|part| part.amount).sum();
    let has_charges = element.find("Chrgs").or(element.find("NtryDtls/TxDtls/Chrgs")).is_some();
    if !parts.is_empty() && sum != whole.amount {
        if !has_charges {
            let [entry, sum] = [whole.amount, sum].map(|minor| currency.display(minor));
            return Err(
                element.fault(format!("the entry is {entry}, but its details add up to {sum}"))
            );
        }
        let (amount, text) = (whole.amount - sum, "Charges".to_owned());
        parts.push(Entry { amount, text, other_references: Vec::new(), ..whole.clone() });
    }
    Ok(Entry { parts, ..whole })
}

fn with_details(mut entry: Entry, detail: Element<'_>) -> Entry {
    if entry.bank_reference.is_empty() {
        entry.bank_reference = reference(&detail.text(&["Refs/AcctSvcrRef"]));
    }
    entry.end_to_end = reference(&detail.text(&["Refs/EndToEndId"]));
    let others = ["RmtInf/Strd/CdtrRefInf/Ref", "Refs/InstrId", "Refs/PmtInfId", "Refs/MsgId"];
    entry.other_references.extend(references(detail, &others));
    entry.is_return |= is_return(detail);
    // A return usually keeps the roles of the original payment.
    let role = if (entry.amount > 0) == entry.is_return { "Cdtr" } else { "Dbtr" };
    let text =
        |path: String, inner| detail.find(&path).map(|it| it.text(inner)).unwrap_or_default();
    entry.party = text(format!("RltdPties/{role}"), &["Nm", "Pty/Nm"]);
    entry.party_account = squeeze(&text(format!("RltdPties/{role}Acct"), ACCOUNT));
    let text = detail.text(&[
        "RmtInf/Ustrd",
        "RmtInf/Strd/CdtrRefInf/Ref",
        "RmtInf/Strd/AddtlRmtInf",
        "AddtlTxInf",
    ]);
    if !text.is_empty() {
        entry.text = text;
    }
    entry
}

fn references(element: Element<'_>, paths: &[&str]) -> Vec<String> {
    paths.iter().flat_map(|path| element.all(path)).map(|it| reference(&it.content())).collect()
}

fn is_return(element: Element<'_>) -> bool {
    matches!(element.text(&["RvslInd"]).as_str(), "true" | "1")
        || element.text(&["BkTxCd/Domn/Fmly/SubFmlyCd"]) == "RRTN"
        || element.find("RtrInf").is_some()
}

fn date(element: Element<'_>) -> Result<Day, Fault> {
    Day::parse(&element.content()).map_err(|why| element.fault(why))
}

fn signed(parent: Element<'_>, currency: Currency) -> Result<i128, Fault> {
    Ok(sign(parent.need("CdtDbtInd")?)? * amount(parent.need("Amt")?, currency)?)
}

fn sign(element: Element<'_>) -> Result<i128, Fault> {
    match element.content().as_str() {
        "CRDT" => Ok(1),
        "DBIT" => Ok(-1),
        other => Err(element.fault(format!("`{}` is neither CRDT nor DBIT", shown(other)))),
    }
}

fn amount(element: Element<'_>, currency: Currency) -> Result<i128, Fault> {
    let code = element.attribute("Ccy");
    if code != currency.code() {
        let code = shown(code);
        return Err(
            element.fault(format!("the amount is in `{code}`, but the account is in {currency}"))
        );
    }
    fields::amount(&element.content(), currency).map_err(|why| element.fault(why))
}
