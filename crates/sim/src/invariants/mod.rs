//! The checks that run once the cluster is quiescent. A file that starts with a number checks that
//! invariant of ARCHITECTURE.md.

mod a4_outcomes;
mod a5_money;
mod a7_time;
mod appeals;
mod archive;
mod books;
mod callbacks;
mod i11_coverage;
mod i12_ends;
mod i13_accounts;
mod i13_events;
mod i13_settings;
mod i14_frozen;
mod i15_replicas;
mod i17_owners;
mod i18_transactions;
mod i3_channels;
mod i4_holds;
mod i5_envelopes;
mod i6_once;
mod i7_repayments;
mod i8_limits;
mod i9_refunds;
mod reads;
mod service_orders;
mod statements;

use std::collections::{BTreeMap, BTreeSet};

use ledger::{AccountId, AccountKind, Currency, Event, EventPlace, Order, OrderId, Posting};

use crate::cluster::Cluster;
use crate::effects::Effects;
use crate::oracle::Oracle;

pub(crate) use a7_time::is_ahead;

/// The nodes that should have a replica of each shard.
pub(crate) type Keepers = BTreeMap<u16, BTreeSet<u64>>;

pub(crate) struct View<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) oracle: &'a Oracle,
    pub(crate) keepers: &'a Keepers,
    pub(crate) accounts: &'a [AccountId],
    /// The model built from the outcomes. `None` if a request has no outcome.
    pub(crate) effects: Option<&'a Effects>,
    /// Each account's postings, oldest first. Accounts that could not be read are left out.
    pub(crate) statements: &'a BTreeMap<AccountId, Vec<Posting>>,
    /// The orders that took a fee, by id and node.
    pub(crate) charged: &'a BTreeMap<(OrderId, u64), Order>,
    /// Each account's events, including those of spare accounts, in the same form.
    pub(crate) events: &'a BTreeMap<AccountId, Vec<(EventPlace, Event)>>,
}

impl View<'_> {
    /// The total yuan balance of the wanted account kinds on all shards, from one replica of each.
    fn total(&self, is_wanted: impl Fn(AccountKind) -> bool) -> i128 {
        self.total_in(Currency::CNY, is_wanted)
    }

    fn total_in(&self, currency: Currency, is_wanted: impl Fn(AccountKind) -> bool) -> i128 {
        let mut total = 0_i128;
        for shard in self.cluster.plan.shards.groups() {
            let Some((_, replica)) = self.cluster.replicas(shard).into_iter().next() else {
                continue;
            };
            total = replica.with_ledger(|ledger| {
                let totals = ledger.totals().iter();
                let wanted = totals.filter(|((of, kind), _)| *of == currency && is_wanted(*kind));
                wanted.map(|(_, sum)| *sum).fold(total, i128::saturating_add)
            });
        }
        total
    }
}

/// Runs all checks, and returns the violations.
pub(crate) fn broken(view: &View<'_>) -> Vec<String> {
    let checks = [
        i17_owners::check,
        a4_outcomes::check,
        i18_transactions::check,
        service_orders::check,
        appeals::check,
        a5_money::check,
        a7_time::check,
        i3_channels::check,
        i4_holds::check,
        i5_envelopes::check,
        i6_once::check,
        i7_repayments::check,
        i8_limits::check,
        i9_refunds::check,
        i11_coverage::check,
        i12_ends::check,
        i13_accounts::check,
        i13_events::check,
        i13_settings::check,
        i14_frozen::check,
        i15_replicas::check,
        archive::check,
        books::check,
        callbacks::check,
        reads::check,
        statements::check,
    ];
    checks.into_iter().flat_map(|check| check(view)).collect()
}

/// Whether the cluster is quiescent: all replicas are on their planned nodes and caught up, all
/// channels are empty, and all bank payments and transactions have ended.
pub(crate) fn is_at_rest(cluster: &Cluster, keepers: &Keepers) -> bool {
    i15_replicas::are_level(cluster, keepers)
        && i17_owners::are_settled(cluster)
        && archive::has_caught_up(cluster)
        && i3_channels::are_empty(cluster)
        && i7_repayments::are_over(cluster)
        && i18_transactions::are_over(cluster)
}
