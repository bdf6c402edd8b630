//! The transaction codes whose meaning is known. An entry with any other code is never booked unasked.

use crate::statement::{Entry, Nature};
use crate::text::clip;

pub(super) const WRONG_SIDE: &str = "its code is that of a payment in the other direction";
pub(crate) const UNMARKED_RETURN: &str = "it reads like a return, but its code is not that of one";
pub(super) const TOO_LARGE: &str = "it is larger than the amount that was sent";

/// Nobody lists more than these in a profile.
const UNKNOWN_MAX: usize = 16;

pub(super) fn mark_as_unknown(entry: &mut Entry, code: &str) {
    let code = clip(code, 35).to_owned();
    if entry.unknown.len() == UNKNOWN_MAX {
        entry.contradiction = Some("it has many codes or elements that are not known");
    } else if !entry.unknown.contains(&code) {
        entry.unknown.push(code);
    }
}

/// The family and subfamily of an ISO 20022 bank transaction code.
pub(super) fn read_iso(entry: &mut Entry, family: &str, kind: &str) {
    let mut is_known = true;
    match family {
        "RDDT" | "IDDT" | "CCRD" | "ICHQ" => {
            if entry.nature != Nature::Batch {
                entry.nature = Nature::Collection;
            }
        }
        "" | "RCDT" | "ICDT" | "RRCT" | "IRCT" | "RCCN" | "ICCN" | "ACCB" | "CNTR" | "NTAV"
        | "MCOP" | "MDOP" | "OPCL" | "OTHR" => {}
        _ => is_known = false,
    }
    match kind {
        "CHRG" | "FEES" | "COMM" | "INTR" => entry.nature = Nature::Charge,
        "RRTN" | "RPCR" | "ARET" | "AREV" | "UPDD" | "PRDD" | "RCDD" | "UPCQ" | "UPCT" => {
            entry.is_return = true;
        }
        "" | "ESCT" | "DMCT" | "XBCT" | "BOOK" | "STDO" | "SALA" | "SDVA" | "PRCT" | "AUTT"
        | "VCOM" | "ACDT" | "ICCT" | "SWEP" | "TOPG" | "ZABA" | "CDPT" | "ESDD" | "BBDD"
        | "PMDD" | "PADD" | "POSD" | "POSC" | "CWDL" | "CCHQ" | "OTHR" | "NTAV" => {}
        _ => is_known = false,
    }
    let is_other_way = match family {
        "RCDT" | "RRCT" | "IDDT" => entry.amount < 0,
        "ICDT" | "IRCT" | "RDDT" => entry.amount > 0,
        _ => false,
    };
    if is_other_way && !entry.is_return && entry.nature != Nature::Charge {
        entry.contradiction = Some(WRONG_SIDE);
    }
    if !is_known {
        mark_as_unknown(entry, &format!("{family}/{kind}"));
    }
}

/// A bank's own code in camt. German banks put both codes of MT940 there, as in `NTRF+166`.
pub(super) fn read_proprietary(entry: &mut Entry, code: &str) {
    let mut both = code.split('+');
    match (both.next(), both.next()) {
        (Some(_), Some(german)) => read_german(entry, german),
        _ => read_swift(entry, code),
    }
}

/// The type of an MT940 entry, such as `NTRF`.
pub(super) fn read_swift(entry: &mut Entry, code: &str) {
    match code.strip_prefix(['N', 'F', 'S']) {
        Some("TRF" | "MSC" | "STO" | "103") => {}
        Some("DDT" | "CHK") => entry.nature = Nature::Collection,
        Some("CHG" | "COM" | "INT") => entry.nature = Nature::Charge,
        Some("RTI") => entry.is_return = true,
        _ => mark_as_unknown(entry, code),
    }
}

/// Germany's business transaction code, which says more than the type does.
pub(super) fn read_german(entry: &mut Entry, code: &str) {
    // It stands in for the type, and not for a tag.
    entry.unknown.retain(|it| it.starts_with(':'));
    match code.parse::<u16>() {
        Ok(20 | 51..=54 | 116..=119 | 152..=157 | 163..=169 | 177 | 201 | 202 | 206) => {
            if entry.nature == Nature::Charge {
                entry.contradiction = Some("its codes are those of a fee and of a transfer");
            }
        }
        Ok(9 | 59 | 108 | 109 | 159 | 160 | 181 | 184 | 899) => entry.is_return = true,
        Ok(79 | 188 | 189 | 191 | 192 | 194..=198) => entry.nature = Nature::Batch,
        Ok(5 | 104..=107 | 171 | 174) => entry.nature = Nature::Collection,
        Ok(805 | 806 | 808 | 809 | 814) => entry.nature = Nature::Charge,
        _ => mark_as_unknown(entry, code),
    }
}

/// Doubts a credit whose text speaks of a return, although no code does. What it quotes may be the words of our own payment.
pub(super) fn doubt_unmarked_return(entry: &mut Entry) {
    let words = [
        "RUECKUEBERW",
        "RÜCKÜBERW",
        "RUECKBUCH",
        "RÜCKBUCH",
        "RUECKGABE",
        "RÜCKGABE",
        "RETOUR",
        "STORNO",
        "RETURN",
    ];
    if entry.amount > 0 && !entry.is_return && entry.wording.has_any(&words) {
        entry.contradiction.get_or_insert(UNMARKED_RETURN);
    }
    entry.parts.iter_mut().for_each(doubt_unmarked_return);
}
