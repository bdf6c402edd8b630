//! Checks red envelopes:
//!
//! - No user has two shares of one envelope, and a repeated claim returns the same share.
//! - The shares and the remainder add up to the total.
//! - No claim is rejected as empty while money is left.
//! - Only an envelope with a short lifetime expires, and it pays no shares afterwards.
//! - A user who has a share is shown it again, however late the claim.
//! - A view may be old, but shows nothing that the envelope did not come to.
//! - The statements show all of this, including the refunded remainder.

use std::collections::BTreeMap;

use super::Verdict;
use crate::history::{Answer, Call, End, EnvelopeSeen, History, LineKind, Op, Product};

/// Everything that the history has about one envelope.
#[derive(Default)]
struct Story<'a> {
    /// The sender, the total and the number of shares.
    sent: Option<(&'a str, i64, u32)>,
    /// Each user's acknowledged share, and the time of the acknowledgement.
    told: BTreeMap<&'a str, (i64, u64)>,
    /// When a claim was first rejected as empty.
    empty: Option<u64>,
    /// Whether its lifetime is so short that it expires within the run.
    is_brief: bool,
    /// When a claim was first rejected as expired.
    late: Option<u64>,
    /// When each user's first claim started.
    claimed: BTreeMap<&'a str, u64>,
    seen: Vec<(&'a Op, &'a EnvelopeSeen)>,
    views: Vec<(&'a Op, &'a EnvelopeSeen)>,
}

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict =
        Verdict::new("envelopes", "one share per user, and no envelope pays more than its total");
    let mut stories: BTreeMap<&str, Story<'_>> = BTreeMap::new();
    for op in &history.ops {
        match (&op.call, &op.end) {
            (Call::Envelope { id, from, total, count, ttl_ms }, _) => {
                let story = stories.entry(id).or_default();
                story.sent = Some((from, *total, *count));
                story.is_brief = ttl_ms.is_some();
            }
            (Call::Grab { env, user, .. }, end) => {
                let story = stories.entry(env).or_default();
                story.claimed.entry(user).or_insert(op.began);
                if let Some(code @ ("envelope_empty" | "envelope_expired")) = op.rejection() {
                    let has_share =
                        story.told.get(user.as_str()).is_some_and(|told| told.1 < op.began);
                    verdict.expect(!has_share, || {
                        format!("{env}: {user} has a share, but got {code}")
                    });
                }
                if let End::Ok(Answer::Grab(share)) = end {
                    let told = story.told.entry(user).or_insert((share.amount, op.ended));
                    told.1 = told.1.min(op.ended);
                    verdict.expect(told.0 == share.amount, || {
                        format!("{env}: {user} got both {} and {}", told.0, share.amount)
                    });
                } else if op.rejection() == Some("envelope_empty") {
                    story.empty = Some(story.empty.map_or(op.ended, |first| first.min(op.ended)));
                } else if op.rejection() == Some("envelope_expired") {
                    story.late = Some(story.late.map_or(op.ended, |first| first.min(op.ended)));
                }
            }
            (_, End::Ok(Answer::ReadEnvelope(seen))) => {
                stories.entry(&seen.envelope).or_default().seen.push((op, seen));
            }
            (_, End::Ok(Answer::ViewEnvelope(seen))) => {
                stories.entry(&seen.envelope).or_default().views.push((op, seen));
            }
            (_, End::Ok(_) | End::Fail(..) | End::Info) => {}
        }
    }
    // While log time is ahead of all clocks, it stands still and nothing expires.
    let has_true_time = !history.meta.faults.iter().any(|fault| fault.starts_with("clock"));
    let over = history.phase("final").filter(|_| has_true_time);
    for (envelope, story) in &stories {
        one(envelope, story, &mut verdict);
        views(story, &mut verdict);
        expiry(envelope, story, over.unwrap_or(u64::MAX), &mut verdict);
    }
    if history.phase("final").is_some() {
        statements(history, &stories, &mut verdict);
    }
    verdict
}

fn one(envelope: &str, story: &Story<'_>, verdict: &mut Verdict) {
    let Some((from, total, count)) = story.sent else {
        verdict.found(format!("{envelope}: claimed or read, but never sent"));
        return;
    };
    let given = story.told.values().map(|(amount, _)| *amount).fold(0, i64::saturating_add);
    let many = u32::try_from(story.told.len()).unwrap_or(u32::MAX);
    verdict.expect(given <= total && many <= count, || {
        format!("{envelope}: {many} claims got {given}, but it has {total} in {count} shares")
    });
    for (op, seen) in &story.seen {
        let index = op.index;
        let shares: BTreeMap<&str, i64> =
            seen.shares.iter().map(|(user, amount)| (user.as_str(), *amount)).collect();
        let sum = shares.values().copied().fold(seen.remaining, i64::saturating_add);
        let as_sent = (seen.from.as_str(), seen.total, seen.count) == (from, total, count);
        verdict.expect(as_sent && sum == total && shares.len() == seen.shares.len(), || {
            format!("line {index}: {seen:?} does not add up to {total} in {count} shares")
        });
        for user in shares.keys().filter(|user| !story.claimed.contains_key(*user)) {
            verdict.found(format!("line {index}: {user} has a share without a claim"));
        }
        for (user, (amount, ended)) in &story.told {
            let has = shares.get(user);
            let is_there = has.map_or(*ended >= op.began, |has| has == amount);
            verdict.expect(is_there, || {
                format!("line {index}: {user} got {amount} of {envelope}, but has {has:?}")
            });
        }
        let is_empty = shares.len() == usize::try_from(count).unwrap_or(usize::MAX);
        verdict.expect(is_empty || story.empty.is_none_or(|heard| heard >= op.began), || {
            format!("line {index}: {envelope} was reported empty, but is {seen:?}")
        });
    }
    let mut grown: Vec<&EnvelopeSeen> = story.seen.iter().map(|(_, seen)| *seen).collect();
    grown.sort_by_key(|seen| seen.shares.len());
    for pair in grown.windows(2) {
        let [fewer, more] = pair else { continue };
        verdict.expect(more.shares.starts_with(&fewer.shares), || {
            format!("{envelope}: {fewer:?} and {more:?} are inconsistent")
        });
    }
}

/// Compares each view with the last linearizable read, if that started later.
fn views(story: &Story<'_>, verdict: &mut Verdict) {
    let Some((read, last)) = story.seen.last() else { return };
    for (op, view) in story.views.iter().filter(|(op, _)| op.ended < read.began) {
        let sum =
            view.shares.iter().map(|(_, amount)| *amount).fold(view.remaining, i64::saturating_add);
        let is_earlier =
            last.shares.starts_with(&view.shares) && (!view.is_expired || view == last);
        verdict.expect(is_earlier && sum == last.total, || {
            format!("line {}: the view {view:?} is no earlier state of {last:?}", op.index)
        });
    }
}

/// Checks the expiry. By `over`, every short-lived envelope must have expired or be empty.
fn expiry(envelope: &str, story: &Story<'_>, over: u64, verdict: &mut Verdict) {
    let expired = story.seen.iter().filter(|(_, seen)| seen.is_expired);
    if let Some(known) = expired.map(|(op, _)| op.ended).chain(story.late).min() {
        verdict.expect(story.is_brief, || format!("{envelope} expired before its 24 hours"));
        for user in story.told.keys() {
            verdict.expect(story.claimed.get(user).is_some_and(|began| *began < known), || {
                format!("{envelope} paid {user} a share after it expired")
            });
        }
    }
    for (op, seen) in story.seen.iter().filter(|(op, _)| story.is_brief && op.began > over) {
        verdict.expect(seen.is_expired || seen.remaining == 0, || {
            format!("line {}: {seen:?} should have expired", op.index)
        });
    }
}

/// The final statements must have each envelope's debit, shares and refund, once each.
fn statements(history: &History, stories: &BTreeMap<&str, Story<'_>>, verdict: &mut Verdict) {
    let mut due: BTreeMap<(&str, i64), i64> = BTreeMap::new();
    let mut count = |account, amount, by: i64| {
        let due = due.entry((account, amount)).or_default();
        *due = due.saturating_add(by);
    };
    for story in stories.values() {
        let Some((_, last)) = story.seen.iter().max_by_key(|(op, _)| op.ended) else { continue };
        count(last.from.as_str(), last.total.saturating_neg(), 1);
        count(last.from.as_str(), last.remaining, i64::from(last.is_expired));
        for (user, amount) in &last.shares {
            count(user.as_str(), *amount, 1);
        }
    }
    // Other checkers cover the orders of other products.
    let customers = history.customers();
    let mut others = history.last_statements();
    others.retain(|name, _| customers.get(name).is_none_or(|of| *of == Product::Envelope));
    for (account, lines) in others {
        for line in lines.iter().filter(|line| line.kind == LineKind::Order) {
            count(account, line.amount, -1);
        }
    }
    for ((account, amount), missing) in due {
        verdict.expect(missing == 0, || {
            format!("{account}: {missing} lines of {amount} missing for its envelopes")
        });
    }
}
