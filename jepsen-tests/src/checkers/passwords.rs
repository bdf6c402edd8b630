//! Checks payment passwords. One successful check authorizes one payment. Every wrong guess counts,
//! even among concurrent ones. Exactly the fifth locks the password, and it then stays locked, even
//! for the right one.
//!
//! A check with an unknown outcome may take effect at any later time.

use std::collections::BTreeMap;

use super::Verdict;
use crate::history::{Call, End, History, Op, PASSWORD_LOCKED};

/// The number of wrong guesses that locks a password.
const LOCKS: usize = 5;

/// One customer's password checks and payments.
#[derive(Default)]
struct Story<'a> {
    right: Vec<&'a Op>,
    wrong: Vec<&'a Op>,
    /// For each payment, the start of its first call, and the first call that got its outcome.
    payments: Vec<(u64, &'a Op)>,
}

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict = Verdict::new("passwords", "a password pays once, and has five tries");
    let mut stories: BTreeMap<&str, Story<'_>> = BTreeMap::new();
    for op in &history.ops {
        if let Call::Guess { account, is_right } = &op.call
            && (op.end == End::Info || is_decided(op))
        {
            let story = stories.entry(account).or_default();
            if *is_right { story.right.push(op) } else { story.wrong.push(op) }
        }
    }
    for calls in history.keys().values() {
        let decided = calls.iter().filter(|op| is_decided(op)).min_by_key(|op| op.ended);
        if let Some((first, op)) = calls.first().zip(decided)
            && let Call::Spend { from, .. } = &op.call
            && history.meta.guarded.contains(from)
        {
            stories.entry(from).or_default().payments.push((first.began, op));
        }
    }
    for (account, story) in &stories {
        payments(account, story, &mut verdict);
        guesses(account, story, &mut verdict);
        lock(account, story, &mut verdict);
    }
    verdict
}

fn is_decided(op: &Op) -> bool {
    op.done().is_some() || op.rejection().is_some()
}

/// Each payment must be preceded by its own successful password check.
fn payments(account: &str, story: &Story<'_>, verdict: &mut Verdict) {
    let paid = story.payments.iter().filter(|(_, op)| op.done().is_some());
    let mut ends: Vec<u64> = paid.map(|(_, op)| op.ended).collect();
    ends.sort_unstable();
    for (before, ended) in ends.into_iter().enumerate() {
        let shown = story.right.iter().filter(|op| op.rejection().is_none() && op.began < ended);
        let shown = shown.count();
        verdict.expect(shown > before, || {
            format!("{account} made more payments than its {shown} password checks")
        });
    }
}

/// Only wrong passwords may be rejected as wrong, and only right ones accepted. Each remaining
/// count is reported once, unless a right password reset it in between.
fn guesses(account: &str, story: &Story<'_>, verdict: &mut Verdict) {
    let mistaken = story.right.iter().filter(|op| op.rejection() == Some("password_wrong"));
    for op in mistaken.chain(story.wrong.iter().filter(|op| op.done().is_some())) {
        verdict.found(format!("line {}: {:?} got {:?}", op.index, op.call, op.end));
    }
    let first = story.wrong.first().map_or(u64::MAX, |op| op.began);
    let anew = story.right.iter().filter(|op| op.rejection().is_none() && op.ended > first).count();
    let mut told: BTreeMap<Option<i64>, usize> = BTreeMap::new();
    for op in story.wrong.iter().filter(|op| op.rejection() == Some("password_wrong")) {
        let End::Fail(refusal, _) = &op.end else { continue };
        let count = told.entry(refusal.left).or_default();
        *count = count.saturating_add(1);
    }
    for (left, count) in told {
        let is_a_try = left.and_then(|left| usize::try_from(left).ok());
        let is_a_try = is_a_try.is_some_and(|left| (1..LOCKS).contains(&left));
        verdict.expect(is_a_try && count <= anew.saturating_add(1), || {
            format!("{account}: {count} wrong guesses reported {left:?} tries left")
        });
    }
}

/// Checks the lock. It lasts three hours, so it never expires within a run.
fn lock(account: &str, story: &Story<'_>, verdict: &mut Verdict) {
    let looks = story.right.iter().chain(&story.wrong).map(|op| (op.began, *op));
    let all: Vec<(u64, &Op)> = looks.chain(story.payments.iter().copied()).collect();
    let is_locked = |op: &Op| op.rejection() == Some(PASSWORD_LOCKED);
    let ends = all.iter().filter(|(_, op)| is_locked(op)).map(|(_, op)| op.ended);
    let Some(locked) = ends.min() else { return };
    let guessed: Vec<&&Op> = story.wrong.iter().filter(|op| op.began < locked).collect();
    let tries = guessed.iter().filter(|op| !is_locked(op)).count();
    verdict.expect(guessed.len() >= LOCKS && tries.saturating_add(1) >= LOCKS, || {
        format!("{account} was locked after {tries} tries, of {} guesses", guessed.len())
    });
    for (_, op) in all.iter().filter(|(began, op)| *began > locked && is_decided(op)) {
        verdict.expect(is_locked(op), || {
            format!("line {}: {account} was locked, but {:?} got {:?}", op.index, op.call, op.end)
        });
    }
}
