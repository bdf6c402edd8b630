//! A person who closes the month: asks the bank what each listed entry really is, and settles it.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use serde_json::Value;

use super::bank::{Booking, Payment};
use super::month::{Month, Posting, Product, sums, truth};

/// A round settles all that it can.
const ROUNDS_MAX: usize = 12;

/// Returns how many findings needed an answer.
pub(super) fn close(
    month: &mut Month,
    product: &mut impl Product,
    day: i64,
) -> Result<usize, String> {
    let (mut answers, mut by_hand) = (0, BTreeSet::new());
    for _ in 0..ROUNDS_MAX {
        let report = month.read_all(product)?;
        let findings = report["findings"].as_array().unwrap();
        // An entry may be a repeat of one that is open, and a payout may be overdue because its debit is.
        let turn = |it: &Value| match it["kind"].as_str().unwrap() {
            "only_in_books" | "missing_statement" => None,
            "overdue" => Some(2),
            "restored" => Some(3),
            _ if it["source"].as_str().is_none_or(|it| it.starts_with("status")) => Some(2),
            _ => Some(usize::from(is_maybe_repeat(it))),
        };
        let Some(first) = findings.iter().filter_map(turn).min() else {
            return check_end(month, product, &report).map(|()| answers);
        };
        let mut settled = 0;
        let mut due: Vec<_> = findings.iter().filter(|it| turn(it) == Some(first)).collect();
        if first == 1 {
            // An equal payment of another week must not make a repeat look new.
            let postings = month.postings(product);
            due.sort_by_cached_key(|it| {
                [0, 1, 2]
                    .into_iter()
                    .filter(|days| !is_lacking(month, &postings, it, *days))
                    .count()
            });
        }
        for finding in due {
            let is_settled = if first >= 2 {
                product.settle(finding["id"].as_str().unwrap(), &[], None)
            } else {
                answer(month, product, finding, findings, day, &mut by_hand)
            };
            month.trace(format_args!("=== settled {is_settled}: {finding}"));
            settled += usize::from(is_settled);
        }
        if settled == 0 {
            return Err(format!("no answer is taken for {}", report["findings"]));
        }
        answers += settled;
    }
    Err("the findings do not end".to_owned())
}

fn is_maybe_repeat(finding: &Value) -> bool {
    finding["detail"].as_str().unwrap().contains("another report")
}

/// Whether the books lack each of the finding's payments within so many days of it.
fn is_lacking(month: &Month, postings: &[Posting], finding: &Value, days: i32) -> bool {
    let date = |text: &str| text.parse::<Date>().unwrap();
    let own = date(finding["date"].as_str().unwrap());
    let is_near = |text: &str| (date(text) - own).get_days().abs() <= days;
    let near = month
        .bank
        .booked
        .iter()
        .filter(|it| [it.day, it.value_day].iter().any(|day| is_near(&month.bank.date(*day))));
    let moved: Vec<_> = near.flat_map(Booking::shares).collect();
    month.payments_of(finding).iter().all(|Payment { account, amount, .. }| {
        let booked = postings
            .iter()
            .filter(|it| (&it.account, it.amount) == (account, *amount) && is_near(&it.date));
        moved.iter().filter(|it| (&it.account, it.amount) == (account, *amount)).count()
            > booked.count()
    })
}

/// `by_hand` has the payments that earlier answers booked. Another report of one must not pass for an equal payment.
fn answer(
    month: &Month,
    product: &mut impl Product,
    finding: &Value,
    all: &[Value],
    day: i64,
    by_hand: &mut BTreeSet<(usize, usize)>,
) -> bool {
    let id = finding["id"].as_str().unwrap();
    let payments = month.payments_of(finding);
    // Another file may have listed the first payment of this batch.
    let sum: i64 = payments.iter().map(|it| it.amount).sum();
    let payments = &payments[usize::from(finding["amount"] != sum)..];
    let postings = month.postings(product);
    let mut lacking = lacking(month, &postings);
    // The wires that notifications have booked, and that no entry has yet.
    let candidates = all
        .iter()
        .filter(|it| !is_maybe_repeat(it))
        .filter_map(|it| it["candidates"].as_array())
        .flatten();
    let unmatched = all.iter().filter(|it| it["kind"] == "only_in_books").map(|it| &it["id"]);
    let early: Vec<_> = candidates.chain(unmatched).collect();
    let mut early: Vec<_> =
        postings.iter().filter(|it| early.iter().any(|id| **id == *it.id)).collect();
    let (mut with, mut new, mut known) = (Vec::new(), Vec::<&Payment>::new(), 0);
    let mut is_repeat = false;
    for it in payments {
        let count = lacking.entry((it.account.clone(), it.amount)).or_default();
        if let Some(at) =
            early.iter().position(|old| (&old.account, old.amount) == (&it.account, it.amount))
        {
            with.push(early.remove(at).id.clone());
        } else if let Some(payout) = &it.payout {
            with.push(payout.clone());
            is_repeat |= *count <= 0;
        } else if *count > 0 && !by_hand.contains(&it.id) {
            *count -= 1;
            new.push(it);
        } else {
            known += 1;
        }
    }
    if known > 0 {
        return is_maybe_repeat(finding) && product.settle(id, &[], None);
    }
    let booked: Vec<_> = new.iter().map(|it| it.id).collect();
    let last = new.pop().map(|it| it.account.as_str());
    with.extend(
        new.iter().map(|it| product.transfer(&it.account, it.amount, &month.bank.date(day))),
    );
    let is_taken =
        product.settle(id, &with, last) || !is_repeat && settle_lost(product, id, &with, last);
    by_hand.extend(booked.into_iter().filter(|_| is_taken));
    is_taken || is_maybe_repeat(finding) && product.settle(id, &[], None)
}

/// After a restore, a debit is booked with the rows that it paid, and the return of a lost payout goes to the payer.
fn settle_lost(product: &mut impl Product, id: &str, with: &[String], last: Option<&str>) -> bool {
    let (payouts, others): (Vec<_>, Vec<_>) =
        with.iter().cloned().partition(|it| it.starts_with("PY"));
    if payouts.is_empty() {
        return product.settle(id, &[others, vec!["no-payout".to_owned()]].concat(), last);
    }
    // The command refuses unless just those that the cluster lacks are named as rows.
    (1..1_u32 << payouts.len()).any(|lost| {
        let name = |(at, it): (usize, &String)| {
            if lost >> at & 1 == 1 { format!("row:{it}") } else { it.clone() }
        };
        let with: Vec<_> = payouts.iter().enumerate().map(name).chain(others.clone()).collect();
        product.settle(id, &with, Some("seller"))
    }) || product.settle(id, &[with, &["no-payout".to_owned()]].concat(), last)
        || product.settle(id, &others, Some("seller"))
}

/// How many postings of each amount each account should still get.
fn lacking(month: &Month, postings: &[Posting]) -> BTreeMap<(String, i64), i64> {
    let mut counts = BTreeMap::new();
    for it in month.bank.booked.iter().flat_map(Booking::shares) {
        *counts.entry((it.account, it.amount)).or_default() += 1;
    }
    postings.iter().for_each(|it| *counts.entry((it.account.clone(), it.amount)).or_default() -= 1);
    counts
}

fn check_end(month: &Month, product: &mut impl Product, report: &Value) -> Result<(), String> {
    let (postings, closing) = (month.postings(product), &report["closing"]);
    let (booked, moved) =
        (sums(postings.iter().map(|it| (it.account.clone(), it.amount))), truth(month.bank.all()));
    if report["findings"] != Value::Array(Vec::new()) || closing["bank"] != closing["books"] {
        return Err(format!("the month does not close: {report}"));
    } else if booked != moved || product.held() != 0 {
        return Err(format!(
            "the books have {booked:?} and hold {}, but the bank has moved {moved:?}",
            product.held()
        ));
    }
    let on_a_day_of_the_bank = |it: &&Posting| {
        let mut payouts = month
            .bank
            .all()
            .filter(|booking| booking.payments.iter().any(|own| own.amount == it.amount));
        payouts.any(|booking| month.bank.date(booking.day) == it.date)
    };
    let is_exact = month.bank.habits.keeps_references;
    match postings
        .iter()
        .filter(|it| is_exact && it.account == "seller")
        .find(|it| !on_a_day_of_the_bank(it))
    {
        Some(it) => Err(format!("a payout counts on a day on which the bank has none: {it:?}")),
        None => Ok(()),
    }
}
