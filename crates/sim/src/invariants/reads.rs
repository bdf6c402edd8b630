//! Linearizable reads. Clients check that no read is older than a write acknowledged before it
//! began. This module checks that each read showed the account's true balance at the index that it
//! reported.

use super::View;

pub(super) fn check(view: &View<'_>) -> Vec<String> {
    let sights = view.oracle.sights().into_iter();
    let wrong = sights.filter_map(|sight| {
        let statement = view.statements.get(&sight.account)?;
        let before = statement.iter().rev().find(|posting| posting.key.index <= sight.index);
        let had = before.map_or(0, |posting| posting.balance);
        (had != sight.posted).then(|| format!("read: {sight:?}, and the account had {had}"))
    });
    wrong.collect()
}
