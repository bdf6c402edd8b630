//! camt.052 reports, camt.053 statements and camt.054 notifications.

use client::Currency;
use spreadsheet::shown;

use super::fields::{self, Fault, reference};
use super::xml::Element;
use super::{codes, elements};
use crate::day::Day;
use crate::statement::{Balance, Entry, Format, Nature, Statement};
use crate::text::{clip, squeeze};
use crate::wording::Wording;

const ACCOUNT: &[&str] = &["Id/IBAN", "Id/Othr/Id"];
const TEXTS: &[&str] =
    &["RmtInf/Ustrd", "RmtInf/Strd/CdtrRefInf/Ref", "RmtInf/Strd/AddtlRmtInf", "AddtlTxInf"];
const DOCUMENT: &str = "RmtInf/Strd/RfrdDocInf/Nb";
/// Each payment of a batch repeats what the batch says. The schemas allow 500 characters of text.
const SHARED_BYTES_MAX: usize = 2_000;
const SHARED_REFERENCES_MAX: usize = 8;

/// Reads a `Rpt`, `Stmt` or `Ntfctn`. `None` if it has neither balances nor entries.
pub(super) fn read(report: Element<'_>, is_test: bool) -> Result<Option<Statement>, Fault> {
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
        has_opening: false,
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
    // The chain of balances recognises a statement's copy.
    let is_copy = statement.is_notification() && report.find("CpyDplctInd").is_some();
    for whole in statement.entries.iter_mut().filter(|_| is_test || is_copy) {
        whole.contradiction = Some("the bank has marked its file as a test or a copy");
        whole.parts.iter_mut().for_each(|it| it.contradiction = whole.contradiction);
    }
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
    statement.has_opening = opening.is_some() && closing.is_some();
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
    let count =
        counts.map(|it| it.content().parse().unwrap_or(usize::MAX)).fold(0, usize::saturating_add);
    let mut whole = whole(element, &details, currency)?;
    // A bank may announce a batch without saying how many payments it has.
    let is_sum = count > 1
        || whole.nature == Nature::Batch
        || count == 0
            && whole.amount > 0
            && element.find("NtryDtls/Btch").or_else(|| element.find("AddtlInfInd")).is_some();
    if whole.nature == Nature::Batch {
        whole.nature = Nature::Unspecified;
    }
    if let ([only], 0 | 1) = (&details[..], count) {
        let own = own_amount(*only, currency).filter(|it| *it != 0);
        let is_other_way =
            only.find("CdtDbtInd").map(sign).transpose()? == Some(-whole.amount.signum());
        if is_other_way || own.is_some_and(|own| !has_amount(&whole, own)) {
            whole.contradiction = Some("its amount differs from that of its payment");
        } else if own.is_none() && count == 0 && whole.amount > 0 && has_amounts(*only) {
            whole.contradiction = Some("its payment has no amount in this currency to compare");
        }
        if own.map_or(count == 1 || !is_sum, |own| {
            own > whole.amount.abs() || has_amount(&whole, own)
        }) {
            return Ok(with_details(whole, *only, currency));
        }
    }
    let mut parts = parts(&whole, &details, currency)?;
    let rest = whole.amount - parts.iter().map(|part| part.amount).sum::<i128>();
    if rest != 0 && rest != whole.charges || count != 0 && count != details.len() {
        let why = "the payments of its batch do not add up to their count or amount";
        parts.iter_mut().for_each(|it| it.contradiction = Some(why));
        parts.retain(|_| rest.signum() != -whole.amount.signum());
    } else if rest != 0 && !parts.is_empty() {
        let Entry { line, booking_date, value_date, .. } = whole;
        parts.push(Entry { line, booking_date, value_date, ..Entry::of_charges(rest) });
    }
    let nature = if is_sum || !details.is_empty() { Nature::Batch } else { whole.nature };
    Ok(Entry { nature, parts, ..whole })
}

/// The entry without its details.
fn whole(
    element: Element<'_>,
    details: &[Element<'_>],
    currency: Currency,
) -> Result<Entry, Fault> {
    let own = Some(charges(element, currency)).filter(|it| *it != 0);
    let mut whole = Entry {
        line: element.line(),
        booking_date: element.find("BookgDt").map(date).transpose()?,
        value_date: date(element.need("ValDt").or_else(|_| element.need("BookgDt"))?)?,
        amount: signed(element, currency)?,
        bank_reference: reference(&element.text(&["AcctSvcrRef"])),
        other_references: references(element, &["NtryDtls/Btch/PmtInfId", "NtryDtls/Btch/MsgId"]),
        text: clip(&element.text(&["AddtlNtryInf"]), SHARED_BYTES_MAX).to_owned(),
        charges: own.unwrap_or_else(|| details.iter().map(|it| charges(*it, currency)).sum()),
        ..Entry::default()
    };
    read_codes(&mut whole, element);
    whole.other_references.truncate(SHARED_REFERENCES_MAX);
    whole.wording.add(whole.other_references.iter().map(String::as_str));
    whole.wording.add(element.find("AddtlNtryInf").map(Element::raw).as_deref());
    whole.other_references.extend(element.find("NtryRef").map(|it| reference(&it.content())));
    let totals = element.all("NtryDtls/Btch/TtlAmt").into_iter();
    let total = totals.filter_map(|it| amount(it, currency).ok()).sum();
    if total != 0 && !has_amount(&whole, total) {
        whole.contradiction = Some("its amount differs from the total of its batch");
    }
    elements::read(&mut whole, element, currency);
    Ok(whole)
}

/// With or without its charges.
const fn has_amount(entry: &Entry, unsigned: i128) -> bool {
    unsigned == entry.amount.abs() || unsigned == (entry.amount - entry.charges).abs()
}

fn has_amounts(detail: Element<'_>) -> bool {
    detail.find("Amt").or_else(|| detail.find("AmtDtls")).is_some()
}

fn own_amount(detail: Element<'_>, currency: Currency) -> Option<i128> {
    let paths = ["Amt", "AmtDtls/TxAmt/Amt", "AmtDtls/CntrValAmt/Amt", "AmtDtls/InstdAmt/Amt"];
    let amounts = paths.into_iter().filter_map(|path| detail.find(path));
    amounts.map(|it| amount(it, currency)).find_map(Result::ok)
}

/// Empty unless each detail has an amount in the account's currency.
fn parts(whole: &Entry, details: &[Element<'_>], currency: Currency) -> Result<Vec<Entry>, Fault> {
    // The batch's text may quote one of its payments, so it speaks for none.
    let shared =
        Entry { bank_reference: String::new(), wording: Wording::default(), ..whole.clone() };
    let mut parts = Vec::new();
    for &detail in details {
        let Some(own) = own_amount(detail, currency) else { return Ok(Vec::new()) };
        let sign = detail.find("CdtDbtInd").map_or(Ok(whole.amount.signum()), sign)?;
        let part = Entry { line: detail.line(), amount: sign * own, ..shared.clone() };
        parts.push(with_details(
            Entry { charges: charges(detail, currency), ..part },
            detail,
            currency,
        ));
    }
    Ok(parts)
}

fn with_details(mut entry: Entry, detail: Element<'_>, currency: Currency) -> Entry {
    if entry.bank_reference.is_empty() {
        entry.bank_reference = reference(&detail.text(&["Refs/AcctSvcrRef"]));
    }
    entry.end_to_end = reference(&detail.text(&["Refs/EndToEndId"]));
    entry.quoted_reference = reference(&detail.text(&["RmtInf/Strd/CdtrRefInf/Ref"]));
    let others =
        ["RmtInf/Strd/CdtrRefInf/Ref", "Refs/InstrId", "Refs/MsgId", "Refs/PmtInfId", DOCUMENT];
    entry.other_references.extend(references(detail, &others));
    read_codes(&mut entry, detail);
    if entry.nature == Nature::Batch && has_amounts(detail) {
        entry.nature = Nature::Unspecified;
    }
    // A return usually keeps the roles of the original payment.
    let (role, own_role) =
        if (entry.amount > 0) == entry.is_return { ("Cdtr", "Dbtr") } else { ("Dbtr", "Cdtr") };
    if let Some(parties) = detail.find("RltdPties") {
        let text =
            |path: &str, inner| parties.find(path).map(|it| it.text(inner)).unwrap_or_default();
        entry.party = text(role, &["Nm", "Pty/Nm"]);
        entry.party_account = squeeze(&text(&format!("{role}Acct"), ACCOUNT));
        entry.own_account = squeeze(&text(&format!("{own_role}Acct"), ACCOUNT));
    }
    elements::read(&mut entry, detail, currency);
    // On its way to us, a payment gets the first of the other references from the banks.
    let own = if entry.amount < 0 { &others[1..] } else { &others[3..] };
    for it in TEXTS.iter().chain(own).flat_map(|path| detail.all(path)) {
        entry.wording.add([it.raw().as_str()]);
    }
    let mut instruction = Wording::default();
    instruction.add([detail.text(&["Refs/InstrId"]).as_str()]);
    // A bank's number is not a customer's reference by accident.
    for quoted in instruction.references() {
        entry.wording.add([quoted.to_string().as_str()]);
    }
    entry.wording.add([entry.end_to_end.as_str()]);
    let text = detail.text(TEXTS);
    if !text.is_empty() {
        entry.text = text;
    }
    entry
}

/// The itemised charges, as a debit.
fn charges(element: Element<'_>, currency: Currency) -> i128 {
    let mut levels = ["Chrgs/Amt", "Chrgs/Rcrd/Amt", "Chrgs/TtlChrgsAndTaxAmt"].into_iter();
    let amounts = levels.find_map(|path| Some(element.all(path)).filter(|it| !it.is_empty()));
    -amounts.into_iter().flatten().filter_map(|it| amount(it, currency).ok()).sum::<i128>()
}

/// Reads what an entry or one of its details says that the payment is.
fn read_codes(entry: &mut Entry, element: Element<'_>) {
    match element.text(&["RvslInd"]).as_str() {
        "true" | "1" => entry.is_return = true,
        "false" | "0" | "" => {}
        _ => entry.contradiction = Some("its reversal indicator is neither true nor false"),
    }
    entry.is_return |= element.find("RtrInf").is_some();
    if element.find("Refs/MndtId").is_some() && entry.nature == Nature::Unspecified {
        entry.nature = Nature::Collection;
    }
    let (family, unknown) = (element.find("BkTxCd/Domn/Fmly"), std::mem::take(&mut entry.unknown));
    if let Some(own) = element.find("BkTxCd/Prtry/Cd") {
        codes::read_proprietary(entry, &own.content());
    }
    if let Some(family) = family {
        // Beside a standard code, the bank's own need not be known.
        entry.unknown.clear();
        codes::read_iso(entry, &family.text(&["Cd"]), &family.text(&["SubFmlyCd"]));
    }
    entry.unknown.extend(unknown);
    if entry.is_return && entry.contradiction == Some(codes::WRONG_SIDE) {
        entry.contradiction = None;
    }
}

fn references(element: Element<'_>, paths: &[&str]) -> Vec<String> {
    paths.iter().flat_map(|path| element.all(path)).map(|it| reference(&it.content())).collect()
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

pub(super) fn amount(element: Element<'_>, currency: Currency) -> Result<i128, Fault> {
    let code = element.attribute("Ccy");
    if code != currency.code() {
        let code = shown(code);
        return Err(
            element.fault(format!("the amount is in `{code}`, but the account is in {currency}"))
        );
    }
    fields::amount(&element.content(), currency).map_err(|why| element.fault(why))
}
