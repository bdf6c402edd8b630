//! The keywords in an MT940 entry that raise a doubt. A proof survives the bank's wrapping, so a doubt must too: they are
//! sought in all of the entry's lines together, without spaces and subfield numbers.

use client::Currency;

use super::{codes, fields};
use crate::statement::{Entry, Nature};
use crate::wording::Wording;

/// Those that are read or harmless. Any other may bring in a third party, as `ULTD` and `ABWA` do.
const KNOWN: &str = "EREF PREF IREF KREF MREF MARF CSID CRED DEBT CNTP REMI SVWZ USTD STRD PURP IBAN NAME ADDR ORDP BENM \
    TRTP ISDT RTRN CHGS OCMT COAM OAMT EXCH TRCD NRTX SQTP";

/// `lines` is all that follows the entry's first line.
pub(super) fn read(entry: &mut Entry, lines: &str, currency: Currency) {
    let text = flatten(lines);
    let is_unknown = |word: &str| {
        word.len() == 4
            && word.bytes().all(|it| it.is_ascii_uppercase())
            && !word.ends_with("BIC")
            && !KNOWN.split(' ').any(|it| it == word)
    };
    let mut before_plus =
        text.match_indices('+').filter_map(|(at, _)| text.get(at.checked_sub(4)?..at));
    let mut between_slashes =
        text.split_inclusive('/').skip(1).filter_map(|it| it.strip_suffix('/'));
    entry.is_on_behalf |= before_plus.any(is_unknown)
        || between_slashes.any(is_unknown)
        || ["ABWA", "ABWE", "ULTD", "ULTC"].iter().any(|it| text.contains(it));
    entry.is_return |= text.contains("/RTRN/");

    let number = |keyword: &str| {
        let (_, rest) = text.split_once(keyword)?;
        rest.split(|c: char| !c.is_ascii_digit() && c != ',').next()
    };
    if ["/NRTX/", "/SUM/"]
        .into_iter()
        .any(|it| number(it).and_then(|it| it.parse::<u64>().ok()) > Some(1))
    {
        entry.nature = Nature::Batch;
    }
    // A credit may be smaller than the original amount, by charges. If it is larger, it has more than this payment.
    let original = number(&format!("/OCMT/{currency}"))
        .and_then(|it| fields::amount(&it.replace(',', "."), currency).ok());
    if original.is_some_and(|it| (1..entry.amount).contains(&it)) {
        entry.contradiction = Some(codes::TOO_LARGE);
    }
    // A customer's reference counts in whichever subfield it stands.
    let (mut all, read) = (Wording::default(), entry.wording.references());
    all.add([text.as_str()]);
    for it in all.references().into_iter().filter(|it| !read.contains(it)) {
        entry.wording.add([it.to_string().as_str()]);
    }
}

fn flatten(lines: &str) -> String {
    let joined: String = lines.split_whitespace().collect();
    let mut pieces = joined.split(['?', '>', '<', '~', '^']);
    let first = pieces.next();
    let rest = pieces.map(|it| match it.as_bytes() {
        [b'0'..=b'9', b'0'..=b'9', ..] => it.split_at(2).1,
        _ => it,
    });
    first.into_iter().chain(rest).collect()
}
