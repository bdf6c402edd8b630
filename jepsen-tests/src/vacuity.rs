//! Decides whether a run is conclusive: enough calls succeeded, and every fault took effect.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::history::{
    ARCHIVED, Answer, BATCHED, CODE_EXPIRED, CREDIT_LIMIT_EXCEEDED, Call, DEVICE_KEY_NOT_FOUND,
    End, FRAMED, History, LIMIT_EXCEEDED, Op, PASSWORD_LOCKED, PAYROLL,
};
use crate::workload::{SIGNER, Workload, kinds};

/// The minimum percentage of acknowledged writes.
const ACKNOWLEDGED_PERCENT: u64 = 30;

/// The minimum successes for each kind of call. A run shorter than half a minute needs
/// proportionally fewer, down to [`SHORT_MS`].
const EACH_MIN: u64 = 100;

/// The minimum for `read-all`. It is lower because each is a cut of all shards, needs a leader on
/// every one, and takes a second or two. A gateway also runs only one at a time.
const PICTURES_MIN: u64 = 3;

/// Half a minute, in milliseconds.
const FULL_MS: u64 = 30_000;

/// A shorter run needs as many successes as one of this length.
const SHORT_MS: u64 = 10_000;

/// Whether a call hit the case that its workload races for.
type HasMet = fn(&Op) -> bool;

/// The cases that each workload must hit at least once, with the message if it does not.
const RACES: &[(Workload, HasMet, &str)] = &[
    (Workload::Limits, |op| op.rejection() == Some(LIMIT_EXCEEDED), "no limit was reached"),
    (
        Workload::Credit,
        |op| op.rejection() == Some(CREDIT_LIMIT_EXCEEDED),
        "no credit limit was reached",
    ),
    (Workload::Codes, |op| op.rejection() == Some(CODE_EXPIRED), "no code was collected twice"),
    (Workload::Passwords, |op| op.rejection() == Some(PASSWORD_LOCKED), "no password was locked"),
    (
        Workload::Passwords,
        |op| op.rejection() == Some("password_needed"),
        "no password was used up",
    ),
    (Workload::Passwords, is_paid_by_password, "no password authorized a payment"),
    (Workload::Payroll, is_row_again, "no payroll row was replayed"),
    (Workload::Transactions, |op| op.rejection() == Some("leg_rejected"), "no leg was rejected"),
    (Workload::Transactions, |op| op.rejection() == Some("account_in_use"), "no close was refused"),
    (
        Workload::Transactions,
        |op| op.rejection() == Some("reversal_exceeded"),
        "no reversal was too large",
    ),
    (Workload::Batches, |op| is_done(op, BATCHED), "no batch was acknowledged"),
    (Workload::Batches, |op| is_done(op, FRAMED), "no frame of a session was acknowledged"),
    (Workload::Views, |op| op.rejection() == Some("envelope_empty"), "no claim was late"),
    (
        Workload::Views,
        |op| matches!(&op.end, End::Ok(Answer::ViewEnvelope(seen)) if seen.remaining == 0),
        "no ended envelope was viewed",
    ),
    (Workload::Devices, is_signed, "no signed payment was acknowledged"),
    (
        Workload::Devices,
        |op| op.rejection() == Some(DEVICE_KEY_NOT_FOUND),
        "no revoked key was refused",
    ),
    (
        Workload::Feed,
        |op| matches!((&op.call, &op.end), (Call::ReadFeed { part: 1.., .. }, End::Ok(Answer::ReadFeed(lines))) if !lines.is_empty()),
        "no second part of the feed delivered a posting",
    ),
];

fn is_done(op: &Op, prefix: &str) -> bool {
    op.call.id().is_some_and(|id| id.starts_with(prefix)) && op.done().is_some()
}

fn is_signed(op: &Op) -> bool {
    matches!(&op.call, Call::Spend { from, .. } if from.starts_with(SIGNER)) && op.done().is_some()
}

fn is_paid_by_password(op: &Op) -> bool {
    matches!(&op.call, Call::Spend { from, .. } if from.starts_with('g')) && op.done().is_some()
}

fn is_row_again(op: &Op) -> bool {
    op.call.id().is_some_and(|id| id.starts_with(PAYROLL))
        && op.done().is_some_and(|done| done.replayed)
}

/// The number of calls of one kind, by result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Count {
    pub(crate) ok: u64,
    pub(crate) rejected: u64,
    /// Failed without effect.
    pub(crate) fail: u64,
    /// Unknown outcome.
    pub(crate) info: u64,
}

/// Counts the calls of each kind that started before the liveness phase.
pub(crate) fn counts(history: &History) -> BTreeMap<String, Count> {
    counts_since(history, 0)
}

fn counts_since(history: &History, since: u64) -> BTreeMap<String, Count> {
    let mut counts: BTreeMap<String, Count> = BTreeMap::new();
    let quiet = history.phase("liveness").unwrap_or(u64::MAX);
    for op in history.ops.iter().filter(|op| (since..quiet).contains(&op.began)) {
        let count = counts.entry(op.call.f().to_owned()).or_default();
        let of = match &op.end {
            End::Ok(_) => &mut count.ok,
            End::Fail(refusal, _) if refusal.rejected => &mut count.rejected,
            End::Fail(..) => &mut count.fail,
            End::Info => &mut count.info,
        };
        *of = of.saturating_add(1);
    }
    counts
}

/// Why a run is inconclusive. Empty if it is conclusive.
pub(crate) fn reasons(history: &History) -> Vec<String> {
    let mut reasons = Vec::from_iter(history.stopped().cloned());
    // In a cluster that the run did not start, one fault can last for all the rest of the run.
    let bites = history.faults.iter().filter(|fault| fault.bit && history.meta.tenant.is_some());
    let since = bites.map(|fault| fault.began).min();
    let counts = counts_since(history, since.unwrap_or(0));
    let when = since.map_or("", |_| " after the first fault began");
    let quiet = history.phase("liveness").unwrap_or(u64::MAX);
    let writes = history.ops.iter().filter(|op| op.call.id().is_some() && op.began < quiet);
    let (mut all, mut done) = (0_u64, 0_u64);
    for op in writes {
        all = all.saturating_add(1);
        done = done.saturating_add(u64::from(op.done().is_some()));
    }
    if done.saturating_mul(100) < all.saturating_mul(ACKNOWLEDGED_PERCENT) || all == 0 {
        reasons.push(format!("of {all} writes only {done} were acknowledged"));
    }
    let part = history.meta.duration_ms.clamp(SHORT_MS, FULL_MS);
    let workloads: Vec<Workload> =
        history.meta.workloads.iter().filter_map(|name| name.parse().ok()).collect();
    // The workloads of a large mix share its rate.
    let pairs = u64::try_from(workloads.len() / 2).unwrap_or(u64::MAX);
    let each_min = EACH_MIN.checked_div(pairs).unwrap_or(EACH_MIN);
    for kind in kinds(&workloads) {
        let ok = counts.get(kind).map_or(0, |count| count.ok);
        let full = if kind == "read-all" { PICTURES_MIN } else { each_min };
        let least = full.saturating_mul(part).checked_div(FULL_MS).unwrap_or(full).max(1);
        if ok < least {
            reasons.push(format!("{ok} of {kind} were acknowledged{when}; a run needs {least}"));
        }
    }
    for (workload, has_met, why) in RACES {
        if workloads.contains(workload)
            && !history.ops.iter().any(|op| op.began < quiet && has_met(op))
        {
            reasons.push((*why).to_owned());
        }
    }
    if workloads.contains(&Workload::Archive) && history.phase(ARCHIVED).is_none() {
        reasons.push("no history was archived".to_owned());
    }
    let finals = history.phases.iter().filter(|(name, _)| name == "final").count();
    if workloads.contains(&Workload::Midnight) && finals < 2 {
        reasons.push("no merchant was settled during the final reads".to_owned());
    }
    reasons.extend(never_bit(history));
    if history.faults.is_empty() && !history.meta.faults.is_empty() {
        reasons.push("no fault struck".to_owned());
    }
    reasons
}

/// The kinds of fault that were injected but never took effect. A single miss, such as a partition
/// between leaders while one node led all shards, is fine if another attempt succeeded.
fn never_bit(history: &History) -> impl Iterator<Item = String> {
    let mut kinds: BTreeMap<&str, (bool, String)> = BTreeMap::new();
    for fault in &history.faults {
        let why =
            || (false, format!("at {} ms: {}", fault.began / 1_000_000, fault.evidence.join("; ")));
        let (has_effect, _) = kinds.entry(&fault.name).or_insert_with(why);
        *has_effect |= fault.bit;
    }
    let never = kinds.into_iter().filter(|(_, (has_effect, _))| !has_effect);
    never.map(|(name, (_, why))| format!("{name} had no effect {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Done, Event, FaultWindow, Meta, NoEffect, STOPPED};
    use crate::report::{Ending, results};

    #[test]
    fn a_large_mix_needs_fewer_calls_of_each_kind() {
        for (count, needed) in [(1, 100), (3, 100), (4, 50), (6, 33)] {
            let workloads = (1..=count).map(|number| format!("w{number}")).collect();
            let meta = Meta { workloads, duration_ms: 30_000, ..Meta::default() };
            let reasons = reasons(&History { meta, ..History::default() });
            let expected = format!("0 of transfer were acknowledged; a run needs {needed}");
            assert!(reasons.contains(&expected), "{reasons:?}");
        }
    }

    #[test]
    fn an_attached_run_of_any_length_needs_successes_after_its_first_fault() {
        let meta = Meta { workloads: vec!["w2".into()], tenant: Some(7), ..Meta::default() };
        let call = Call::Transfer { id: "t".into(), from: "a".into(), to: "b".into(), amount: 1 };
        let end = End::Ok(Answer::Transfer(Done { transfer: "tr".into(), replayed: false }));
        let op = Op { process: 0, call, began: 5, ended: 6, end, index: 0 };
        let judged = |calls, began| {
            let (name, targets, evidence) = ("pause".into(), Vec::new(), Vec::new());
            let faults = vec![FaultWindow { name, began, ended: 9, targets, bit: true, evidence }];
            let (meta, ops) = (meta.clone(), vec![op.clone(); calls]);
            reasons(&History { meta, ops, faults, phases: Vec::new() }).concat()
        };
        let rest = "of transfer were acknowledged after the first fault began; a run needs 33";
        assert_eq!(judged(33, 4), "");
        assert_eq!(judged(9, 4), format!("9 {rest}"));
        assert_eq!(judged(33, 7), format!("0 {rest}"));
    }

    #[test]
    fn a_run_that_stopped_in_its_final_reads_is_inconclusive_and_no_violation() {
        let meta = Meta { accounts: [("a".into(), 5)].into(), ..Meta::default() };
        let phase = |name: &str| Event::Phase { name: name.to_owned(), time: 0 };
        let mut events = vec![Event::Meta(meta), phase("liveness"), phase("final")];
        let judged = |events: &[Event]| results(events, 0, Default::default()).unwrap();
        assert_eq!(judged(&events).ending, Ending::Finding);
        events.push(phase(&format!("{STOPPED}interrupted")));
        assert_eq!(judged(&events).ending, Ending::Vacuous);
        assert_eq!(judged(&events).vacuous[0], "the run stopped: interrupted");
    }

    #[test]
    fn a_run_with_too_little_activity_is_inconclusive() {
        let meta = Meta { workloads: vec!["w1".into()], duration_ms: 30_000, ..Meta::default() };
        let mut history = History { meta, ..History::default() };
        assert_eq!(reasons(&history).len(), 3, "no writes, no transfers, no pictures");
        let call = Call::Transfer { id: "t".into(), from: "a".into(), to: "b".into(), amount: 1 };
        let end = End::Fail(NoEffect::default(), "no_leader".into());
        let op = Op { process: 0, call, began: 0, ended: 1, end, index: 0 };
        history.ops = vec![op; 200];
        assert!(reasons(&history)[0].contains("only 0"));
        let fault = FaultWindow {
            name: "loss".into(),
            began: 0,
            ended: 1,
            targets: Vec::new(),
            bit: false,
            evidence: vec!["0 packets".into()],
        };
        history.faults.push(fault.clone());
        assert!(reasons(&history).iter().any(|why| why == "loss had no effect at 0 ms: 0 packets"));
        history.faults.push(FaultWindow { bit: true, ..fault });
        assert!(!reasons(&history).iter().any(|why| why.contains("loss")), "the other one did");
    }
}
