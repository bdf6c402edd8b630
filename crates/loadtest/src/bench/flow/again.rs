//! Every request is made once more, under its key: whoever made it before hears the same, and the answer names what it made.

use std::cell::Cell;
use std::time::{Duration, Instant};

use futures::stream::{self, StreamExt};

use crate::bench::answers::Heard;
use crate::bench::lane::RECONNECT_AFTER;
use crate::bench::load::{LIVENESS, Load};
use crate::bench::statements::CONCURRENT;
use crate::bench::template::Transfer;
use crate::verify::{Check, Ending};

/// Who makes requests of several calls.
pub(super) trait Maker {
    /// Makes a request, whole. Made again under the same key, it goes on where it ended.
    async fn make(&self, transfer: &Transfer) -> Made;
}

/// What became of a request, and what it made.
pub(super) struct Made {
    pub(super) heard: Heard,
    /// `charges/chg_…`, `offers/off_…` or `repayments/rep_…`; empty when nobody has said.
    pub(super) name: String,
}

/// A request that was made once more.
pub(super) struct Again {
    pub(super) n: u64,
    pub(super) made: Made,
}

/// Makes every request once more that may have been done.
pub(super) async fn ask(load: &Load, maker: &impl Maker) -> Vec<Again> {
    // Once nobody has answered for so long, the others are asked only once.
    let patience = &Cell::new(LIVENESS);
    let endings = load.told().iter().map(|bits| Ending::from_u64(*bits));
    let asked = (0..).zip(endings).filter(|(_, end)| !matches!(end, Ending::NotDone(_)));
    let asking = asked.map(|(n, _)| async move {
        let (transfer, began) = (load.transfer(n), Instant::now());
        loop {
            let made = maker.make(&transfer).await;
            if !matches!(made.heard, Heard::Failed { .. }) {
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

/// Whether whoever asks again hears the same, and whether everybody hears something.
pub(super) fn compare(load: &Load, again: &[Again]) -> (Check, Check) {
    let mut same = Check::of("a request sent again is answered as before");
    let mut answered = Check::of("every request sent again is answered");
    for Again { n, made } in again {
        answered.looked_at(1);
        same.looked_at(1);
        let before = ending(load.told(), *n);
        let is_same = match (before, &made.heard) {
            (_, Heard::Failed { code, .. }) => {
                answered.broken(|| format!("request {n}: {code}"));
                continue;
            }
            (Ending::Unknown | Ending::NotDone(_), _) => true,
            (Ending::Posted(then), Heard::Posted { transfer, replayed, .. }) => {
                then == *transfer && *replayed
            }
            (Ending::Rejected(then), Heard::Rejected { code, replayed }) => {
                load.codes.text(then) == code && *replayed
            }
            (Ending::Posted(_), Heard::Rejected { .. })
            | (Ending::Rejected(_), Heard::Posted { .. }) => false,
        };
        if !is_same {
            let heard = &made.heard;
            same.broken(|| format!("request {n} ended as {before:?}, and is now {heard:?}"));
        }
    }
    (same, answered)
}

/// What the caller of request `n` was told.
pub(super) fn ending(told: &[u64], n: u64) -> Ending {
    let told = usize::try_from(n).ok().and_then(|n| told.get(n));
    told.map_or(Ending::Unknown, |bits| Ending::from_u64(*bits))
}
