//! What a camt entry says beside its own amount, parties and text. No element is passed over unless it is known to be
//! harmless, since it may bear on whose money this is.

use client::Currency;

use super::xml::Element;
use super::{camt, codes};
use crate::statement::{Entry, Nature};
use crate::text::squeeze;

const OTHER_PARTIES: [&str; 5] = [
    "RltdPties/InitgPty",
    "RltdPties/UltmtDbtr",
    "RltdPties/UltmtCdtr",
    "RmtInf/Strd/Invcr",
    "RmtInf/Strd/Invcee",
];

/// The children that are read or harmless. `None` if an element says nothing about the money's owner, or is read whole.
fn known_children(name: &str) -> Option<&'static str> {
    Some(match name {
        "Ntry" => {
            "NtryRef Amt CdtDbtInd RvslInd Sts BookgDt ValDt AcctSvcrRef Avlbty BkTxCd ComssnWvrInd AddtlInfInd AmtDtls \
             Chrgs TechInptChanl NtryDtls AddtlNtryInf"
        }
        "NtryDtls" => "Btch TxDtls",
        "Btch" => "MsgId PmtInfId NbOfTxs TtlAmt CdtDbtInd",
        "TxDtls" => {
            "Refs Amt CdtDbtInd AmtDtls Avlbty BkTxCd Chrgs RltdPties RltdAgts LclInstrm PmtTpInf Purp RmtInf RltdDts \
             RtrInf AddtlTxInf"
        }
        "RltdPties" => "InitgPty Dbtr DbtrAcct UltmtDbtr Cdtr CdtrAcct UltmtCdtr",
        "RmtInf" => "Ustrd Strd",
        "Strd" => "RfrdDocInf RfrdDocAmt CdtrRefInf Invcr Invcee AddtlRmtInf",
        _ => return None,
    })
}

/// Reads the rest of an `Ntry` or a `TxDtls`.
pub(super) fn read(entry: &mut Entry, element: Element<'_>, currency: Currency) {
    // Fees and card payments have elements of their own, and are nobody's wire.
    if entry.amount > 0 && entry.nature != Nature::Charge || entry.nature == Nature::Unspecified {
        mark_unknown(entry, element);
    }
    // A credit may be smaller than what was sent, by charges. If it is larger, it has more than this payment.
    let details = element.all("AmtDtls").into_iter().flat_map(Element::children);
    let stated = details.filter_map(|it| camt::amount(it.find("Amt")?, currency).ok());
    let remitted = element.all("RmtInf/Strd/RfrdDocAmt/RmtdAmt").into_iter();
    let mut all = stated.chain(remitted.filter_map(|it| camt::amount(it, currency).ok()));
    let charges = -entry.charges;
    if all.any(|it| (1..entry.amount).contains(&it) && it != charges) {
        entry.contradiction = Some(codes::TOO_LARGE);
    }
    let parts = element
        .all("RmtInf/Strd")
        .into_iter()
        .map(|it| it.text(&["CdtrRefInf/Ref", "RfrdDocInf/Nb"]));
    let mut parts: Vec<_> = parts.filter(|it| !it.is_empty()).collect();
    parts.dedup();
    if entry.amount > 0 && parts.len() > 1 {
        entry.contradiction = Some("it pays several references or documents");
    }
    let name = |party: Element<'_>| squeeze(&party.text(&["Nm", "Pty/Nm"]));
    let main = ["RltdPties/Dbtr", "RltdPties/Cdtr"].map(|path| element.find(path).map(name));
    for party in OTHER_PARTIES.into_iter().flat_map(|path| element.all(path)) {
        let own = name(party);
        entry.is_on_behalf |=
            !party.content().is_empty() && (own.is_empty() || !main.contains(&Some(own)));
        add_names(entry, party);
    }
    if let Some(payee) = element.find("RltdPties/Cdtr").filter(|_| entry.amount > 0) {
        add_names(entry, payee);
    }
}

fn mark_unknown(entry: &mut Entry, element: Element<'_>) {
    let Some(known) = known_children(element.name()) else { return };
    for child in element.children() {
        if !known.split(' ').any(|it| it == child.name()) {
            codes::mark_as_unknown(entry, child.name());
        } else if child.name() != "TxDtls" {
            mark_unknown(entry, child);
        }
    }
}

/// A party's name or id may name a customer.
fn add_names(entry: &mut Entry, element: Element<'_>) {
    let children = element.children();
    if children.is_empty() && matches!(element.name(), "Nm" | "Id") {
        entry.wording.add([element.raw().as_str()]);
    }
    children.into_iter().for_each(|it| add_names(entry, it));
}
