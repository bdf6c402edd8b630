//! The references of payouts and orders: two letters and 14 hexadecimal digits.

use std::collections::BTreeSet;

use sha2::{Digest, Sha256};

use super::ids;
use crate::mirror::Mirror;
use crate::statement::Entry;
use crate::text::{clip, digest, finish, squeeze};

/// The longest reference that MT940 carries.
const REFERENCE_CHARS: usize = 16;
const PAYOUT_PREFIX: &str = "PY";
pub(super) const ORDER_PREFIX: &str = "PO";

pub(super) fn of_payout(mirror: &Mirror, id: &str) -> String {
    named(PAYOUT_PREFIX, &digest(&mirror.key(id)))
}

/// The references of the orders that have the first payout, the first two, and so on.
pub(super) fn of_orders<'a>(
    mirror: &Mirror,
    payouts: impl Iterator<Item = &'a str>,
) -> impl Iterator<Item = String> {
    payouts.scan(Sha256::new_with_prefix(mirror.key("")), |hasher, payout| {
        hasher.update(payout);
        Some(named(ORDER_PREFIX, &finish(hasher.clone())))
    })
}

/// `row` is an id in any spelling, or the reference itself.
pub(crate) fn reference_of_row(mirror: &Mirror, row: &str) -> String {
    if is_of_our_form(row) { row.to_owned() } else { of_payout(mirror, &ids::normal(row)) }
}

pub(crate) fn reference_of_order(mirror: &Mirror, payouts: &[String]) -> Option<String> {
    of_orders(mirror, payouts.iter().map(String::as_str)).last()
}

pub(crate) fn is_order(reference: &str) -> bool {
    reference.starts_with(ORDER_PREFIX)
}

pub(crate) fn may_be_purchase_order(reference: &str) -> bool {
    reference
        .strip_prefix(ORDER_PREFIX)
        .is_some_and(|it| it.bytes().all(|byte| byte.is_ascii_digit()))
}

fn named(prefix: &str, digest: &str) -> String {
    clip(&format!("{prefix}{digest}"), REFERENCE_CHARS).to_owned()
}

pub(crate) fn is_of_our_form(text: &str) -> bool {
    let digits = text.strip_prefix(PAYOUT_PREFIX).or(text.strip_prefix(ORDER_PREFIX));
    text.len() == REFERENCE_CHARS
        && digits.is_some_and(|it| it.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Whatever could be the reference of a payout or, after those, of an order, however the bank has broken it up.
pub(crate) fn references_in(entry: &Entry) -> Vec<String> {
    let text: String = entry.references().chain([entry.text.as_str()]).map(squeeze).collect();
    let starts = [PAYOUT_PREFIX, ORDER_PREFIX].into_iter().flat_map(|it| text.match_indices(it));
    let found = starts.filter_map(|(at, _)| text.get(at..at + REFERENCE_CHARS));
    let mut seen = BTreeSet::new();
    found.filter(|it| is_of_our_form(it) && seen.insert(*it)).map(str::to_owned).collect()
}

/// The whole words of that form. Among the text, `PO` and 14 decimal digits is more likely a purchase order.
pub(crate) fn references_of_our_form(entry: &Entry) -> Vec<String> {
    let words = entry.wording.words_with("P").filter(|it| !may_be_purchase_order(it));
    let all = words.chain(entry.references()).map(str::to_uppercase);
    Vec::from_iter(all.filter(|it| is_of_our_form(it)).collect::<BTreeSet<_>>())
}
