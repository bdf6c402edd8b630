//! Repeats every request under its original key. The outcome must be the same, and the response
//! gives the id of the order.

use std::cell::Cell;
use std::time::{Duration, Instant};

use futures::stream::{self, StreamExt};

use crate::bench::answers::AttemptResult;
use crate::bench::lane::RECONNECT_AFTER;
use crate::bench::load::{LIVENESS, Load};
use crate::bench::statements::CONCURRENT;
use crate::bench::template::Transfer;
use crate::verify::{Check, Ending};

/// A caller whose requests take several calls.
pub(super) trait Maker {
    /// Makes all calls of a request. A retry under the same key resumes after the last completed
    /// step.
    async fn make(&self, transfer: &Transfer) -> Made;
}

/// A request's result, and the order that it created.
pub(super) struct Made {
    pub(super) heard: AttemptResult,
    /// `charges/chg_…`, `offers/off_…` or `repayments/rep_…`. Empty if unknown.
    pub(super) name: String,
}

pub(super) struct Again {
    pub(super) n: u64,
    pub(super) made: Made,
}

/// Repeats every request that may have taken effect.
pub(super) async fn ask(load: &Load, maker: &impl Maker) -> Vec<Again> {
    // After one request has timed out, the others get only one attempt.
    let patience = &Cell::new(LIVENESS);
    let endings = load.told().iter().map(|bits| Ending::from_u64(*bits));
    let asked = (0..).zip(endings).filter(|(_, end)| !matches!(end, Ending::NotDone(_)));
    let asking = asked.map(|(n, _)| async move {
        let (transfer, began) = (load.transfer(n), Instant::now());
        loop {
            let made = maker.make(&transfer).await;
            if !matches!(made.heard, AttemptResult::Failed { .. }) {
                return Again { n, made };
            }
            if began.elapsed() > patience.get() {
                patience.set(Duration::ZERO);
                return Again { n, made };
            }
            tokio::time::sleep(RECONNECT_AFTER).await;
        }
    });
    stream::iter(asking).buffered(CONCURRENT).collect().await
}

/// Checks that each repeated request got an outcome, and the same one as before.
pub(super) fn compare(load: &Load, again: &[Again]) -> (Check, Check) {
    let mut same = Check::of("a repeated request gets the same outcome");
    let mut answered = Check::of("every repeated request gets an outcome");
    for Again { n, made } in again {
        answered.looked_at(1);
        same.looked_at(1);
        let before = ending(load.told(), *n);
        let is_same = match (before, &made.heard) {
            (_, AttemptResult::Failed { code, .. }) => {
                answered.broken(|| format!("request {n}: {code}"));
                continue;
            }
            (Ending::Unknown | Ending::NotDone(_), _) => true,
            (Ending::Posted(then), AttemptResult::Posted { transfer, replayed, .. }) => {
                then == *transfer && *replayed
            }
            (Ending::Rejected(then), AttemptResult::Rejected { code, replayed }) => {
                load.codes.text(then) == code && *replayed
            }
            (Ending::Posted(_), AttemptResult::Rejected { .. })
            | (Ending::Rejected(_), AttemptResult::Posted { .. }) => false,
        };
        if !is_same {
            let heard = &made.heard;
            same.broken(|| format!("request {n} first got {before:?}, and now {heard:?}"));
        }
    }
    (same, answered)
}

/// The outcome that the caller of request `n` received.
pub(super) fn ending(told: &[u64], n: u64) -> Ending {
    let told = usize::try_from(n).ok().and_then(|n| told.get(n));
    told.map_or(Ending::Unknown, |bits| Ending::from_u64(*bits))
}
