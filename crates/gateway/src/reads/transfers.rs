//! Transfers by name, put together from the payer's shard and the payees' shards.

mod export;
mod list;
mod reversal;
mod transactions;

use std::collections::{BTreeMap, BTreeSet};

use crate::reads::ReadOptions;
use bytes::Bytes;
use futures::future::{try_join, try_join_all};
use ledger::{
    AccountId, AccountKind, Annotated, Annotation, BookedJournal, ChildScan, OrderId, Parent,
    Rejection, TenantId, Time, TransferId, codec,
};
use runtime::Instant;
use tonic::Status;
use wire::convert::{self, LegView, TransferView};
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;
use wire::proto::v1;
use wire::status;
use wire::transfers::{
    LegState, PayeeRecord, TRANSFERS_ASKED_MAX, TransferQuestion, TransferRecord, paid_legs,
    read_rows, remote_payee,
};

use super::{Ask, Reads, read, refused};

#[derive(Clone, Copy, Debug)]
pub(crate) struct TransferReader<'a> {
    reads: &'a Reads,
    tenant: TenantId,
    deadline: Instant,
}

impl Reads {
    pub(crate) const fn transfers(
        &self,
        tenant: TenantId,
        deadline: Instant,
    ) -> TransferReader<'_> {
        TransferReader { reads: self, tenant, deadline }
    }
}

impl TransferReader<'_> {
    pub(crate) async fn get(self, name: &str) -> Result<v1::TransferDetails, Status> {
        let id = convert::transfer_id("name", name).map_err(refused)?;
        let mut found = self.annotated(&[id]).await?.remove(&id);
        if found.is_none() {
            found = self.view_of_orders(id).await?.map(|view| (view, Annotation::default()));
        }
        let Some((view, annotation)) = found else {
            return Err(status::rejection(&Rejection::TransferNotFound, false));
        };
        let mut details = view.to_proto(&annotation).map_err(refused)?;
        if let Some(order) = self.order_of(&view.journal).await? {
            details.order_resource = self.order_resource(order, &view).await?;
        }
        Ok(details)
    }

    /// The name of the order that made a transfer, if the legs do not show it.
    async fn order_resource(self, order: OrderId, view: &TransferView) -> Result<String, Status> {
        let options = ReadOptions::fresh(self.deadline);
        if order.kind() != Some(AccountKind::Charge) {
            return self.reads.order_resource(self.tenant, order, options).await;
        }
        let is_shown = view.legs.iter().any(|leg| [leg.payer, leg.payee].contains(&order.payee()));
        if is_shown || self.reads.own_order(self.tenant, order, options).await?.is_none() {
            return Ok(String::new());
        }
        Ok(convert::charge_name(order.into()))
    }

    /// The orders that a transfer paid from an account of its shard.
    pub(crate) async fn paid_orders(self, id: TransferId) -> Result<Vec<OrderId>, Status> {
        let legs = self.record(id).await?.map(|record| record.journal.legs).unwrap_or_default();
        Ok(legs.iter().filter_map(|leg| OrderId::of_payee(leg.counterparty?)).collect())
    }

    /// A purchase with credit: its line, its payment and its time. The line may be another tenant's.
    pub(crate) async fn financed(
        self,
        id: TransferId,
    ) -> Result<Option<(OrderId, LegView, Time)>, Status> {
        let Some(record) = self.record(id).await? else { return Ok(None) };
        let Some(leg) = TransferView::financed_leg(&record) else { return Ok(None) };
        let scans = [ChildScan::newest(Parent::paying_order(id))];
        let found = self.reads.children(id.shard, &scans, self.deadline).await?.concat();
        let line = found.first().and_then(|child| codec::get_cold::<OrderId>(&child.value).ok());
        let line = line.or(TransferView::order_of(&record.journal)).filter(|it| it.is_lender());
        Ok(line.map(|line| (line, leg, record.journal.at)))
    }

    /// A transfer that is no longer in transit, and the order that made it.
    pub(crate) async fn arrived(
        self,
        id: TransferId,
    ) -> Result<(TransferView, Option<OrderId>), Status> {
        let view = match self.views(&[id]).await?.pop() {
            Some(view) => Some(view),
            None => self.view_of_orders(id).await?,
        };
        let view = view.ok_or_else(|| status::rejection(&Rejection::TransferNotFound, false))?;
        if view.state() == LegState::Pending {
            return Err(status::failure(wire::Failure::PeerBehind, None));
        }
        let order = self.order_of(&view.journal).await?;
        Ok((view, order))
    }

    /// A transfer in which the tenant is involved only through orders, such as a charge that a
    /// credit line pays.
    async fn view_of_orders(self, id: TransferId) -> Result<Option<TransferView>, Status> {
        let Some(record) = self.record(id).await? else { return Ok(None) };
        let order = self.order_of(&record.journal).await?;
        let mut named: BTreeSet<OrderId> = order.into_iter().collect();
        for leg in &record.journal.legs {
            named.extend(leg.counterparty.and_then(OrderId::credited_by));
        }
        let mut own = Vec::new();
        for named in named {
            if self
                .reads
                .own_order(self.tenant, named, ReadOptions::fresh(self.deadline))
                .await?
                .is_some()
            {
                own.push(named);
            }
        }
        Ok(TransferView::of_orders(record, order, &own))
    }

    /// The order that made or took a journal: from its legs, or else from the shard's record.
    async fn order_of(self, journal: &BookedJournal) -> Result<Option<OrderId>, Status> {
        let named = TransferView::order_of(journal);
        if named.is_some() || journal.legs.iter().any(|leg| leg.debit.owner().is_some()) {
            return Ok(named);
        }
        let scans = [ChildScan::newest(Parent::paying_order(journal.id))];
        let found = self.reads.children(journal.id.shard, &scans, self.deadline).await?.concat();
        Ok(found.first().and_then(|child| codec::get_cold(&child.value).ok()))
    }

    async fn annotated(
        self,
        names: &[TransferId],
    ) -> Result<BTreeMap<TransferId, (TransferView, Annotation)>, Status> {
        let (records, mut annotations) =
            try_join(self.all_records(names), self.annotations(names)).await?;
        // A payer can read a pending transfer while its payee's shard is down. No pending transfer has been reversed.
        let settled = records.iter().filter(|it| {
            !it.states.contains(&LegState::Pending)
                && transactions::may_have_reversals(it.journal.kind)
        });
        let originals = settled.map(|it| (it.journal.id, paid_legs(&it.journal))).collect();
        let (views, mut reversals) =
            try_join(self.views_of(records), self.reversals(originals)).await?;
        let joined = views.into_iter().map(|mut view| {
            let id = view.journal.id;
            view.reversals = reversals.remove(&id).unwrap_or_default();
            (id, (view, annotations.remove(&id).unwrap_or_default()))
        });
        Ok(joined.collect())
    }

    /// The named transfers that exist and involve the tenant.
    async fn views(self, names: &[TransferId]) -> Result<Vec<TransferView>, Status> {
        self.views_of(self.all_records(names).await?).await
    }

    async fn views_of(self, records: Vec<TransferRecord>) -> Result<Vec<TransferView>, Status> {
        let payees = self.payees(&records).await?;
        let views = records.into_iter().filter_map(|record| {
            let id = record.journal.id;
            TransferView::new(self.tenant, record, |payee| payees.get(&(id, payee)).copied())
        });
        Ok(views.collect())
    }

    /// The records of the named transfers and posted transactions, of any tenant.
    async fn all_records(self, names: &[TransferId]) -> Result<Vec<TransferRecord>, Status> {
        let mut records = self.records(names).await?;
        let found: BTreeSet<TransferId> = records.iter().map(|it| it.journal.id).collect();
        let others: Vec<_> = names.iter().copied().filter(|id| !found.contains(id)).collect();
        let transactions = self.transaction_records(&others).await?;
        records.extend(
            transactions.iter().filter_map(|(id, it)| TransferRecord::of_transaction(*id, it)),
        );
        Ok(records)
    }

    /// A transfer as its payer's shard knows it, whichever tenant it belongs to.
    pub(super) async fn record(self, id: TransferId) -> Result<Option<TransferRecord>, Status> {
        Ok(self.records(&[id]).await?.pop())
    }

    async fn records(self, names: &[TransferId]) -> Result<Vec<TransferRecord>, Status> {
        let batches = self.by_shard(names, |id| id.shard).into_iter();
        let asks = batches.map(|(shard, names)| self.ask(shard, TransferQuestion::Records(names)));
        read(read_rows(&try_join_all(asks).await?.concat()))
    }

    async fn payees(
        self,
        records: &[TransferRecord],
    ) -> Result<BTreeMap<(TransferId, AccountId), PayeeRecord>, Status> {
        let mut pairs = Vec::new();
        for TransferRecord { journal, states, .. } in records {
            for (leg, state) in journal.legs.iter().zip(states) {
                // A payer can read a pending transfer while the shard that it waits for is down.
                if *state != LegState::Pending || leg.debit.owner() != Some(self.tenant) {
                    pairs.extend(remote_payee(leg).map(|payee| (journal.id, payee)));
                }
            }
        }
        let batches = self.by_shard(&pairs, |(_, payee)| self.shard_of(payee));
        let asks = batches.into_iter().map(|(shard, pairs)| async move {
            let rows = self.ask(shard, TransferQuestion::Payees(pairs.clone())).await?;
            read(read_rows(&rows)).map(|records| pairs.into_iter().zip(records))
        });
        Ok(try_join_all(asks).await?.into_iter().flatten().collect())
    }

    async fn annotations(
        self,
        names: &[TransferId],
    ) -> Result<BTreeMap<TransferId, Annotation>, Status> {
        let asks =
            self.by_shard(names, |id| id.shard).into_iter().map(|(shard, names)| async move {
                let objects: Vec<_> = names.iter().copied().map(Annotated::Transfer).collect();
                let found =
                    self.reads.annotations(shard, self.tenant, &objects, self.deadline).await;
                found.map(|annotations| names.into_iter().zip(annotations))
            });
        Ok(try_join_all(asks).await?.into_iter().flatten().collect())
    }

    /// Splits items into one batch for each question. Items of shards that do not exist are dropped.
    fn by_shard<T: Copy>(self, items: &[T], shard_of: impl Fn(T) -> u16) -> Vec<(u16, Vec<T>)> {
        let mut groups: BTreeMap<u16, Vec<T>> = BTreeMap::new();
        for &item in items {
            groups.entry(shard_of(item)).or_default().push(item);
        }
        let batches =
            groups.range(..self.reads.router.shards().count()).flat_map(|(shard, items)| {
                items.chunks(TRANSFERS_ASKED_MAX).map(|batch| (*shard, batch.to_vec()))
            });
        batches.collect()
    }

    fn shard_of(self, account: AccountId) -> u16 {
        self.reads.router.shards().shard(account.slot())
    }

    async fn ask(self, shard: u16, question: TransferQuestion) -> Result<Vec<Bytes>, Status> {
        let mut bytes = Vec::new();
        codec::put_cold(&question, &mut bytes);
        let (link, question) = (self.reads.group_link(shard), Question::Transfers(bytes.into()));
        let ask = Ask { link, stale_ok: false, question, deadline: self.deadline };
        let Some(Answer::Transfers(page)) = self.reads.ask(ask).await?.answer else {
            return read(None);
        };
        Ok(page.rows)
    }
}
