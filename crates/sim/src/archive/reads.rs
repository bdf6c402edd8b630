//! Compares reads of a shard's whole history with a copy that was taken before it was archived.
//!
//! The copy grows by reading only the newest steps, which are still local. A read through the
//! archive may fail, but must otherwise give exactly the copy's rows.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use consensus::{ReadError, Replica};
use futures::future::join;
use ledger::lists::Window;
use ledger::{
    AccountId, Direction, EventFilter, EventPlace, Ledger, PostingKey, Sequence, TenantId, Time,
};
use runtime::simulated;

use crate::cluster::Cluster;
use crate::oracle::Oracle;
use crate::rng::Rng;

const COPY_EVERY: Duration = Duration::from_millis(400);
const CHECK_EVERY: Duration = Duration::from_millis(100);

/// A read on a node that has crashed or is paused never ends.
const READ_TIME_MAX: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Query {
    Statement(AccountId),
    Events(AccountId),
    Journal,
    TenantPostings(TenantId),
    TenantEvents(TenantId),
}

/// All rows of a query up to a step.
#[derive(Default)]
struct Rows {
    /// Each row's step and hash.
    rows: Vec<(u64, u64)>,
    until: (u64, Time),
}

#[derive(Clone)]
pub(crate) struct Reads {
    cluster: Cluster,
    oracle: Oracle,
    queries: Vec<(u16, Query)>,
    copies: Arc<Mutex<BTreeMap<(u16, Query), Rows>>>,
}

impl Reads {
    pub(crate) fn new(cluster: &Cluster, oracle: &Oracle, accounts: &[AccountId]) -> Self {
        let shards = cluster.plan.shards;
        let one_each: BTreeMap<_, _> =
            accounts.iter().map(|it| (shards.shard(it.slot()), *it)).collect();
        let queries = one_each.into_iter().flat_map(|(shard, account)| {
            use Query::{Events, Journal, Statement, TenantEvents, TenantPostings};
            let tenant = TenantId(0);
            [
                Statement(account),
                Events(account),
                Journal,
                TenantPostings(tenant),
                TenantEvents(tenant),
            ]
            .map(|query| (shard, query))
        });
        let (cluster, oracle) = (cluster.clone(), oracle.clone());
        Self { cluster, oracle, queries: queries.collect(), copies: Arc::default() }
    }

    /// Extends the copies, and checks random queries on random replicas, until `until`.
    pub(crate) async fn work(self, seed: u64, until: Duration) {
        let copying = async {
            while simulated::elapsed() < until {
                simulated::sleep(COPY_EVERY).await;
                for &(shard, query) in &self.queries {
                    self.copy(shard, query).await;
                }
            }
        };
        let checking = async {
            let mut rng = Rng::of(seed, "archive reads");
            while let Some((shard, query)) = rng.pick(&self.queries)
                && let Some(node) = rng.pick(&self.cluster.ids())
                && simulated::elapsed() < until
            {
                let reads = self.clone();
                simulated::spawn(async move {
                    reads.check(node, shard, query).await;
                });
                simulated::sleep(CHECK_EVERY).await;
            }
        };
        join(copying, checking).await;
    }

    /// With all faults healed, every replica must answer every query.
    pub(crate) async fn check_all(&self) {
        for &(shard, query) in &self.queries {
            for (node, _) in self.cluster.replicas(shard) {
                if !self.check(node, shard, query).await {
                    let what =
                        format!("archive: node {node} cannot read {query:?} of shard {shard}");
                    self.oracle.report_violation(what);
                }
            }
        }
    }

    async fn copy(&self, shard: u16, query: Query) {
        let after = self.copies().entry((shard, query)).or_default().until;
        let replicas = self.cluster.replicas(shard).into_iter();
        let newest = replicas.max_by_key(|(_, replica)| replica.with_ledger(Ledger::index));
        if let Some((node, _)) = newest
            && let Some(Ok(new)) = self.read(node, shard, query, after).await
            && let Some(copy) = self.copies().get_mut(&(shard, query)).filter(|_| new.until > after)
        {
            copy.rows.extend(new.rows);
            copy.until = new.until;
        }
    }

    /// Returns whether the node answered.
    async fn check(&self, node: u64, shard: u16, query: Query) -> bool {
        let replica = self.cluster.host(node).and_then(|host| host.node.replica(shard));
        let is_archived = replica.is_some_and(|it| it.history_status().archived_bytes > 0);
        let read = match self.read(node, shard, query, Rows::default().until).await {
            Some(Ok(read)) => read,
            Some(Err(ReadError::Archive)) => {
                self.oracle.ended("archive", "read-refused");
                return false;
            }
            Some(Err(_)) | None => return false,
        };
        self.oracle.ended("archive", if is_archived { "read" } else { "read-locally" });
        let mut copies = self.copies();
        let copy = copies.entry((shard, query)).or_default();
        let is_in_both = |(step, _): &&(u64, u64)| *step <= read.until.min(copy.until).0;
        let [read, copy] =
            [&read, copy].map(|it| Vec::from_iter(it.rows.iter().filter(is_in_both)));
        if read != copy {
            let (read, copy) = (read.len(), copy.len());
            self.oracle.report_violation(format!(
                "archive: {query:?} of shard {shard} differs on node {node}: {read} rows for {copy}"
            ));
        }
        true
    }

    async fn read(
        &self,
        node: u64,
        shard: u16,
        query: Query,
        after: (u64, Time),
    ) -> Option<Result<Rows, ReadError>> {
        let host = self.cluster.host(node)?;
        let replica = host.node.replica(shard)?;
        let reading = host.life.live(Box::pin(async move {
            let until = replica.with_ledger(|ledger| (ledger.index(), ledger.now()));
            let mut rows = rows_after(&replica, query, after).await?;
            rows.retain(|(step, _)| *step <= until.0);
            Ok(Rows { rows, until })
        }));
        simulated::timeout(READ_TIME_MAX, reading).await
    }

    fn copies(&self) -> MutexGuard<'_, BTreeMap<(u16, Query), Rows>> {
        self.copies.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn rows_after(
    replica: &Replica,
    query: Query,
    (index, at): (u64, Time),
) -> Result<Vec<(u64, u64)>, ReadError> {
    let (next, after) = (index.saturating_add(1), Sequence { at, index, number: u32::MAX });
    let (before, direction, limit) = (Sequence::MAX, Direction::OldestFirst, u16::MAX);
    Ok(match query {
        Query::Statement(account) if index == 0 => {
            let mut postings = replica.postings(account, None, limit.into()).await?;
            postings.reverse();
            hashed(&postings, |it| it.key.index)
        }
        Query::Statement(account) => {
            let first = PostingKey { account, index: next, position: 0, line: 0 };
            hashed(&replica.postings_from(first, limit.into()).await?, |it| it.key.index)
        }
        Query::Events(account) => {
            let (after, which) = (EventPlace::from(after), (EventFilter::All, limit.into()));
            hashed(&replica.events(account, after, which).await?, |(place, _)| place.index)
        }
        Query::Journal => hashed(&replica.journal_blocks((next, 0), limit).await?, |it| it.index),
        Query::TenantPostings(tenant) => {
            let rows = replica.tenant_postings(tenant, (after, before), direction, limit.into());
            hashed(&rows.await?, |(sequence, ..)| sequence.index)
        }
        Query::TenantEvents(tenant) => {
            let page = replica.tenant_reports(tenant, Window { after, before, direction, limit });
            hashed(&page.await?.rows, |(sequence, _)| sequence.index)
        }
    })
}

fn hashed<T: Debug>(rows: &[T], step: impl Fn(&T) -> u64) -> Vec<(u64, u64)> {
    let hash = |row| xxhash_rust::xxh3::xxh3_64(format!("{row:?}").as_bytes());
    rows.iter().map(|row| (step(row), hash(row))).collect()
}
