//! Reads transactions by name and in lists, and the reversals of transactions and transfers. All of
//! these are child records.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::{try_join, try_join_all};
use ledger::lists::{Slice, Window};
use ledger::{
    Annotated, Answer, Child, ChildScan, Direction, JournalKind, Parent, Rejection, Reversal,
    Reversed, ScopedKey, TransactionLeg, TransactionRecord, TransactionState, TransferId, codec,
};
use runtime::{Instant, sleep};
use tonic::Status;
use wire::convert::{self, TenantContext, TransferView};
use wire::lists::{Candidate, Pager, account_filter, metadata_pair};
use wire::proto::v1;
use wire::transfers::LegState;
use wire::{Failure, Reply, status};

use super::TransferReader;
use super::list::distinct_names;
use crate::api::refused;
use crate::reads::{annotations, read};

/// The most reversals that a read lists. The totals include all of them.
const REVERSALS_SHOWN: u16 = 100;

/// The pause between two reads of a pending key: about one round trip between groups under load.
const PENDING_PAUSE: Duration = Duration::from_millis(25);

impl TransferReader<'_> {
    /// Like [`Self::transactions`], usually in one read. Concurrent reads of a group would each take a round trip between zones.
    pub(crate) async fn transaction(
        self,
        id: TransferId,
    ) -> Result<Option<v1::Transaction>, Status> {
        let shards = self.reads.router.shards();
        if id.shard >= shards.count() {
            return Ok(None);
        }
        let scans = [
            ChildScan::new(Parent::transaction(id), Direction::NewestFirst, 1),
            Annotated::Transfer(id).scan(),
            ChildScan::new(Parent::reversals_of(id), Direction::NewestFirst, REVERSALS_SHOWN),
        ];
        let found = self.reads.children(id.shard, &scans, self.deadline).await?;
        let [records, annotation, reversals] = read(<[_; 3]>::try_from(found).ok())?;
        let record = records.first().and_then(|it| TransactionRecord::read(&it.value));
        let Some(record) = record.filter(|it| it.tenant == self.tenant) else { return Ok(None) };
        let reversals = if record.state != TransactionState::Posted {
            Vec::new()
        } else if Reversal::shard(id, &record.legs, shards) == id.shard {
            reversed(&reversals)
        } else {
            self.reversals(vec![(id, record.legs.clone())]).await?.remove(&id).unwrap_or_default()
        };
        let annotation = annotations::of_children(&annotation, self.tenant)?;
        Ok(Some(convert::transaction(id, &record, &reversals, &annotation)))
    }

    /// The named transactions that exist and that the tenant created.
    pub(crate) async fn transactions(
        self,
        names: &[TransferId],
    ) -> Result<BTreeMap<TransferId, v1::Transaction>, Status> {
        let (mut records, mut annotations) =
            try_join(self.transaction_records(names), self.annotations(names)).await?;
        records.retain(|_, record| record.tenant == self.tenant);
        let posted = records.iter().filter(|(_, it)| it.state == TransactionState::Posted);
        let mut reversals =
            self.reversals(posted.map(|(id, it)| (*id, it.legs.clone())).collect()).await?;
        let shown = records.into_iter().map(|(id, record)| {
            let reversals = reversals.remove(&id).unwrap_or_default();
            let annotation = annotations.remove(&id).unwrap_or_default();
            (id, convert::transaction(id, &record, &reversals, &annotation))
        });
        Ok(shown.collect())
    }

    /// The legs of the transaction that a key has made, if it has made one. Waits until the deadline
    /// while the key is pending.
    pub(crate) async fn made_legs(
        self,
        key: ScopedKey,
    ) -> Result<Option<Vec<TransactionLeg>>, Status> {
        while let Some(reply) = self.reads.find_reply(&key, self.deadline).await? {
            match reply {
                Reply::Answer(Answer { outcome: Ok(posted), .. }) => {
                    return self.first_legs(posted.transfer).await;
                }
                Reply::Answer(_) | Reply::Share { .. } => break,
                Reply::Failure(failure) => {
                    sleep(PENDING_PAUSE).await;
                    if self.deadline.saturating_duration_since(Instant::now()) < PENDING_PAUSE {
                        return Err(status::failure(failure, None));
                    }
                }
            }
        }
        Ok(None)
    }

    /// The legs that a transaction of the tenant began with. Posting a part does not change them, so a retry reads the same.
    pub(crate) async fn first_legs(
        self,
        id: TransferId,
    ) -> Result<Option<Vec<TransactionLeg>>, Status> {
        let record = self.transaction_records(&[id]).await?.remove(&id);
        Ok(record.filter(|it| it.tenant == self.tenant).map(|it| it.held_legs.unwrap_or(it.legs)))
    }

    /// The legs that a successful dry run with `up_to` legs would post.
    pub(crate) async fn dry_run_legs(self, id: TransferId) -> Result<Vec<TransactionLeg>, Status> {
        let found = self.newest_children(&[(id, id.shard)], Parent::dry_run, 1).await?;
        read(found.first().and_then(|(_, all)| codec::get_cold(&all.first()?.value).ok()))
    }

    /// The first index from which a transaction's legs are not those of its request, if that was recorded.
    pub(crate) async fn renumbered_from(self, id: TransferId) -> Result<Option<u8>, Status> {
        let found = self.newest_children(&[(id, id.shard)], Parent::renumbering, 2).await?;
        let gaps = found.iter().flat_map(|(_, all)| all);
        Ok(gaps.filter_map(|gap| gap.value.first().copied()).min())
    }

    /// The latest record of each name that is a transaction, of any tenant.
    pub(crate) async fn transaction_records(
        self,
        names: &[TransferId],
    ) -> Result<BTreeMap<TransferId, TransactionRecord>, Status> {
        let places: Vec<_> = names.iter().map(|id| (*id, id.shard)).collect();
        let found = self.newest_children(&places, Parent::transaction, 1).await?;
        let read = |(id, children): (TransferId, Vec<Child>)| {
            Some((id, TransactionRecord::read(&children.first()?.value)?))
        };
        Ok(found.into_iter().filter_map(read).collect())
    }

    /// The latest reversals of originals with these legs, newest first.
    pub(super) async fn reversals(
        self,
        originals: Vec<(TransferId, Vec<TransactionLeg>)>,
    ) -> Result<BTreeMap<TransferId, Vec<Reversed>>, Status> {
        let shards = self.reads.router.shards();
        let place = |(id, legs): &(_, Vec<_>)| (*id, Reversal::shard(*id, legs, shards));
        let places: Vec<_> = originals.iter().map(place).collect();
        let found = self.newest_children(&places, Parent::reversals_of, REVERSALS_SHOWN).await?;
        Ok(found.into_iter().map(|(id, children)| (id, reversed(&children))).collect())
    }

    /// For each pair of a name and a shard, the newest child records stored for that name on that
    /// shard.
    async fn newest_children(
        self,
        places: &[(TransferId, u16)],
        parent: fn(TransferId) -> Parent,
        limit: u16,
    ) -> Result<Vec<(TransferId, Vec<Child>)>, Status> {
        let asks =
            self.by_shard(places, |(_, shard)| shard).into_iter().map(|(shard, some)| async move {
                let names: Vec<TransferId> = some.into_iter().map(|(id, _)| id).collect();
                let scans: Vec<_> = names
                    .iter()
                    .map(|id| ChildScan::new(parent(*id), Direction::NewestFirst, limit))
                    .collect();
                let found = self.reads.children(shard, &scans, self.deadline).await;
                found.map(|children| names.into_iter().zip(children))
            });
        Ok(try_join_all(asks).await?.into_iter().flatten().collect())
    }

    /// A transaction or transfer that the tenant may ask to reverse. The rejection is `if_missing`
    /// if the tenant can see nothing with this name.
    pub(crate) async fn reversible(
        self,
        id: TransferId,
        if_missing: Rejection,
    ) -> Result<Result<TransferView, Rejection>, Status> {
        let Some(view) = self.views(&[id]).await?.pop() else {
            let record = self.transaction_records(&[id]).await?.remove(&id);
            let is_unposted = record
                .is_some_and(|it| it.tenant == self.tenant && it.state != TransactionState::Posted);
            return Ok(Err(if is_unposted { Rejection::NotReversible } else { if_missing }));
        };
        if view.state() == LegState::Pending {
            return Err(status::failure(Failure::PeerBehind, None));
        }
        let has_paid = view.legs.iter().any(|leg| leg.state == LegState::Posted);
        if !has_paid
            || !may_have_reversals(view.journal.kind)
            || view.legs.len() < view.journal.legs.len()
        {
            return Ok(Err(Rejection::NotReversible));
        }
        Ok(Ok(view))
    }

    pub(crate) async fn list_transactions(
        self,
        context: TenantContext<'_>,
        request: &v1::ListTransactionsRequest,
    ) -> Result<v1::ListTransactionsResponse, Status> {
        let state = convert::transaction_state(request.state).map_err(refused)?;
        let pair = metadata_pair(&request.metadata).map_err(refused)?;
        let account = account_filter(request.account.as_deref(), context);
        let account = account.map_err(refused)?.map(convert::account_name);
        // Without an account, the list keeps the identity that released cursors have.
        let list = format!("transactions{}", account.as_deref().unwrap_or_default());
        let (identity, account) = ((list.as_str(), self.tenant, state, pair), account.as_deref());
        let shards = 0..self.reads.router.shards().count();
        let pager = Pager::new(request.query.as_ref(), shards, &identity).map_err(refused)?;
        let pager = self.reads.settle(pager, self.deadline).await?;
        let fetch = |shard, window| async move {
            match pair {
                Some((key, value)) => self.names_with(key, value, shard, window).await,
                None => self.transaction_names(state, shard, window).await,
            }
        };
        let complete = |named: Vec<Candidate<TransferId>>| async move {
            let mut found = self.transactions(&distinct_names(&named)).await?;
            found.retain(|_, it| state.is_none() || it.state == request.state);
            // The index still has the pairs of an erased wallet.
            found.retain(|_, it| {
                pair.is_none_or(|(key, value)| it.metadata.get(key).is_some_and(|it| it == value))
            });
            found.retain(|_, it| account.is_none_or(|account| convert::involves(it, account)));
            Ok::<Vec<_>, Status>(named.iter().map(|it| found.remove(&it.item)).collect())
        };
        let page = pager.read_candidates(fetch, complete).await?;
        Ok(v1::ListTransactionsResponse {
            transactions: page.rows,
            next_page_token: page.next_page_token,
        })
    }

    async fn transaction_names(
        self,
        state: Option<TransactionState>,
        shard: u16,
        window: Window,
    ) -> Result<Slice<TransferId>, Status> {
        let index = match state {
            None | Some(TransactionState::Posted) => Parent::transactions_of(self.tenant),
            Some(_) => Parent::held_transactions_of(self.tenant),
        };
        let entries = self.reads.children(shard, &[window.scan(index)], self.deadline).await?;
        Ok(window.children(entries.concat()).filter_map(|_, it| codec::get_cold(&it.value).ok()))
    }
}

fn reversed(children: &[Child]) -> Vec<Reversed> {
    children.iter().filter_map(|it| Reversed::read(&it.value)).collect()
}

/// Whether a transaction can reverse a transfer of this kind.
pub(super) fn may_have_reversals(kind: JournalKind) -> bool {
    kind.is_reversible() || kind == JournalKind::Transaction
}
