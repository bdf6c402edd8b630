//! camt.052 reports, camt.053 statements and camt.054 notifications.

use client::Currency;
use spreadsheet::shown;

use super::fields::{self, Fault, reference};
use super::xml::Element;
use crate::day::Day;
use crate::statement::{Balance, Entry, Format, Nature, Statement};
use crate::text::{clip, squeeze};
use crate::wording::Wording;

const ACCOUNT: &[&str] = &["Id/IBAN", "Id/Othr/Id"];
const TEXTS: &[&str] =
    &["RmtInf/Ustrd", "RmtInf/Strd/CdtrRefInf/Ref", "RmtInf/Strd/AddtlRmtInf", "AddtlTxInf"];
/// The subfamilies of bank transaction codes that undo a transfer, a direct debit, a cheque or a card payment.
const RETURNS: &[&str] = &["RRTN", "RPCR", "ARET", "AREV", "UPDD", "PRDD", "RCDD", "UPCQ", "UPCT"];
/// Each payment of a batch repeats what the batch says. The schemas allow 500 characters of text.
const SHARED_BYTES_MAX: usize = 2_000;
const SHARED_REFERENCES_MAX: usize = 8;

/// Reads a `Rpt`, `Stmt` or `Ntfctn`. `None` if it has neither balances nor entries.
pub(super) fn read(report: Element<'_>) -> Result<Option<Statement>, Fault> {
    let format = match report.name() {
        "Rpt" => Format::Camt052,
        "Stmt" => Format::Camt053,
        _ => Format::Camt054,
    };
    let first = match (report.find("Bal/Amt"), report.find("Ntry")) {
        (Some(balance), _) => balance,
        (None, Some(entry)) => entry.need("Amt")?,
        (None, None) => return Ok(None),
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
    if format != Format::Camt054 {
        read_balances(report, &mut statement)?;
    }
    check_summary(report, &statement)?;
    Ok(Some(statement))
}

/// Available balances include what is not booked, so they say nothing about the entries.
fn read_balances(report: Element<'_>, statement: &mut Statement) -> Result<(), Fault> {
    let of = |code: &'static str| {
        report.all("Bal").into_iter().filter(move |it| it.text(&["Tp/CdOrPrtry"]) == code)
    };
    // Interim balances join the pages of a long statement, and end a report within the day.
    let mut interim = of("ITBD").collect::<Vec<_>>().into_iter();
    let closing = of("CLBD").next().or_else(|| interim.next_back());
    let opening = of("OPBD").chain(of("PRCD")).chain(interim).next();
    let balance = |it: Element<'_>| {
        Ok(Balance { date: date(it.need("Dt")?)?, amount: signed(it, statement.currency)? })
    };
    let sum: i128 = statement.entries.iter().map(|it| it.amount).sum();
    let dates = statement.entries.iter().filter_map(|it| it.booking_date);
    statement.balances =
        match (opening.map(balance).transpose()?, closing.map(balance).transpose()?) {
            (Some(opening), Some(closing)) => Some([opening, closing]),
            // A report may repeat only some of the entries that led to its balance.
            (None, _) | (_, None) if statement.format == Format::Camt052 => None,
            (None, Some(closing)) => {
                let date = dates.fold(closing.date, Day::min);
                Some([Balance { date, amount: closing.amount - sum }, closing])
            }
            (Some(_), None) => {
                return Err(report.fault("the statement has no closing balance (CLBD)"));
            }
            (None, None) => None,
        };
    fields::check_balances(statement).map_err(|why| closing.unwrap_or(report).fault(why))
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
        let (count, sum, net) = counted.fold((0, 0, 0_i128), |(count, sum, net), (_, it)| {
            (count + 1, sum + it.amount.abs(), net + it.amount)
        });
        // Some banks add the entries with their signs.
        let is_wrong = |it: Element<'_>| {
            let stated = fields::amount(it.content().trim_start_matches('-'), statement.currency);
            stated != Ok(sum) && stated != Ok(net.abs())
        };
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
    let details = element.all("NtryDtls/TxDtls");
    let counts = element.all("NtryDtls/Btch/NbOfTxs").into_iter();
    let count = counts.filter_map(|it| it.content().parse().ok()).fold(0, usize::saturating_add);
    let mut whole = Entry {
        line: element.line(),
        booking_date: element.find("BookgDt").map(date).transpose()?,
        value_date: date(element.need("ValDt").or_else(|_| element.need("BookgDt"))?)?,
        amount: signed(element, currency)?,
        bank_reference: reference(&element.text(&["AcctSvcrRef"])),
        other_references: references(element, &["NtryDtls/Btch/PmtInfId", "NtryDtls/Btch/MsgId"]),
        text: clip(&element.text(&["AddtlNtryInf"]), SHARED_BYTES_MAX).to_owned(),
        nature: nature(element),
        is_return: is_return(element),
        ..Entry::default()
    };
    whole.other_references.truncate(SHARED_REFERENCES_MAX);
    for it in whole.other_references.iter().chain([&whole.text]) {
        whole.wording.add([it.as_str()]);
    }
    whole.other_references.extend(element.find("NtryRef").map(|it| reference(&it.content())));
    let charges = charges(element, currency);
    if let [only] = details[..]
        && (count == 1 || count == 0 && is_all_of(&whole, element, only, currency))
    {
        let single = with_details(whole, only, currency, true);
        let charges =
            if single.charges == 0 && single.amount < 0 { charges } else { single.charges };
        return Ok(Entry { charges, ..single });
    }
    let parts = parts(&whole, &details, currency)?;
    let sum: i128 = parts.iter().map(|part| part.amount).sum();
    let is_batch = count > 1 || !details.is_empty();
    let mut batch =
        Entry { nature: if is_batch { Nature::Batch } else { whole.nature }, parts, ..whole };
    let rest = batch.amount - sum;
    if batch.parts.is_empty() {
        batch.charges = if batch.amount < 0 { charges } else { 0 };
    } else if rest != 0 && count <= details.len() && has_charges(element) {
        let mut part = Entry {
            line: batch.line,
            booking_date: batch.booking_date,
            value_date: batch.value_date,
            amount: rest,
            text: "Charges".to_owned(),
            nature: Nature::Charge,
            ..Entry::default()
        };
        part.wording.add([part.text.as_str()]);
        batch.parts.push(part);
    } else if rest != 0 && (rest.signum() != batch.amount.signum() || count == details.len()) {
        let [entry, sum] = [batch.amount, sum].map(|minor| currency.display(minor));
        return Err(element.fault(format!("the entry is {entry}, but its details add up to {sum}")));
    }
    Ok(batch)
}

/// Whether an entry's only detail is the whole of it, and not one payment of a batch.
fn is_all_of(whole: &Entry, element: Element<'_>, detail: Element<'_>, currency: Currency) -> bool {
    let own = own_amount(detail, currency).and_then(|it| amount(it, currency).ok());
    own.is_none_or(|own| own == 0 || own >= whole.amount.abs())
        || whole.amount < 0 && has_charges(element)
}

fn own_amount(detail: Element<'_>, currency: Currency) -> Option<Element<'_>> {
    let mut amounts = ["Amt", "AmtDtls/TxAmt/Amt"].into_iter().filter_map(|path| detail.find(path));
    amounts.find(|it| it.attribute("Ccy") == currency.code())
}

/// Empty unless each detail has an amount in the account's currency.
fn parts(whole: &Entry, details: &[Element<'_>], currency: Currency) -> Result<Vec<Entry>, Fault> {
    // Beside the payments' own texts, the batch's may quote one of them.
    let shares_text = details.iter().all(|it| it.text(TEXTS).is_empty());
    let mut parts = Vec::new();
    for &detail in details {
        let Some(own) = own_amount(detail, currency) else { return Ok(Vec::new()) };
        let sign = detail.find("CdtDbtInd").map_or(Ok(whole.amount.signum()), sign)?;
        let (line, amount) = (detail.line(), sign * amount(own, currency)?);
        let part = Entry { line, amount, bank_reference: String::new(), ..whole.clone() };
        parts.push(with_details(part, detail, currency, shares_text));
    }
    Ok(parts)
}

fn with_details(
    mut entry: Entry,
    detail: Element<'_>,
    currency: Currency,
    shares_text: bool,
) -> Entry {
    if entry.bank_reference.is_empty() {
        entry.bank_reference = reference(&detail.text(&["Refs/AcctSvcrRef"]));
    }
    entry.end_to_end = reference(&detail.text(&["Refs/EndToEndId"]));
    entry.quoted_reference = reference(&detail.text(&["RmtInf/Strd/CdtrRefInf/Ref"]));
    let others = ["RmtInf/Strd/CdtrRefInf/Ref", "Refs/InstrId", "Refs/PmtInfId", "Refs/MsgId"];
    entry.other_references.extend(references(detail, &others));
    entry.is_return |= is_return(detail);
    entry.nature =
        Some(nature(detail)).filter(|it| *it != Nature::Unspecified).unwrap_or(entry.nature);
    entry.charges = if entry.amount < 0 { charges(detail, currency) } else { 0 };
    // A return usually keeps the roles of the original payment.
    let role = if (entry.amount > 0) == entry.is_return { "Cdtr" } else { "Dbtr" };
    let text =
        |path: String, inner| detail.find(&path).map(|it| it.text(inner)).unwrap_or_default();
    entry.party = text(format!("RltdPties/{role}"), &["Nm", "Pty/Nm"]);
    entry.party_account = squeeze(&text(format!("RltdPties/{role}Acct"), ACCOUNT));
    let text = detail.text(TEXTS);
    if !text.is_empty() || !shares_text {
        entry.wording = Wording::default();
    }
    for path in TEXTS {
        let lines: Vec<_> = detail.all(path).into_iter().map(Element::raw).collect();
        entry.wording.add(lines.iter().flat_map(|it| it.lines()));
    }
    // On its way to us, a payment gets the other references from the banks.
    let own = if entry.amount < 0 { &others[1..] } else { &others[2..3] };
    for it in references(detail, own).iter().chain([&entry.end_to_end]) {
        entry.wording.add([it.as_str()]);
    }
    if !text.is_empty() {
        entry.text = text;
    }
    entry
}

fn has_charges(entry: Element<'_>) -> bool {
    entry.find("Chrgs").or(entry.find("NtryDtls/TxDtls/Chrgs")).is_some()
}

/// The itemised charges, as a debit.
fn charges(element: Element<'_>, currency: Currency) -> i128 {
    let mut levels = ["Chrgs/Amt", "Chrgs/Rcrd/Amt", "Chrgs/TtlChrgsAndTaxAmt"].into_iter();
    let amounts = levels.find_map(|path| Some(element.all(path)).filter(|it| !it.is_empty()));
    -amounts.into_iter().flatten().filter_map(|it| amount(it, currency).ok()).sum::<i128>()
}

fn nature(element: Element<'_>) -> Nature {
    let [family, kind] =
        ["BkTxCd/Domn/Fmly/Cd", "BkTxCd/Domn/Fmly/SubFmlyCd"].map(|it| element.text(&[it]));
    if matches!(kind.as_str(), "CHRG" | "FEES" | "COMM" | "INTR") {
        Nature::Charge
    } else if matches!(family.as_str(), "RDDT" | "IDDT" | "CCRD" | "ICHQ")
        || element.find("Refs/MndtId").is_some()
    {
        Nature::Collection
    } else {
        Nature::Unspecified
    }
}

fn references(element: Element<'_>, paths: &[&str]) -> Vec<String> {
    paths.iter().flat_map(|path| element.all(path)).map(|it| reference(&it.content())).collect()
}

fn is_return(element: Element<'_>) -> bool {
    matches!(element.text(&["RvslInd"]).as_str(), "true" | "1")
        || RETURNS.contains(&element.text(&["BkTxCd/Domn/Fmly/SubFmlyCd"]).as_str())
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
