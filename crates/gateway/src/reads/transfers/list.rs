//! A tenant's list of transfers. One filter chooses the index, and the others are checked on its rows.

use ledger::lists::{Slice, Window};
use ledger::{
    AccountId, Annotated, Annotation, Direction, IndexEntry, KEY_SKEW_MS, ObjectType, Rejection,
    Sequence, TransferId,
};
use tonic::Status;
use wire::convert::{self, Refusal, TenantContext, TransferView};
use wire::lists::{Candidate, Pager, account_filter, metadata_pair};
use wire::proto::v1;
use wire::status;
use wire::transfers::{LegState, TransferIndex, TransferQuestion, read_rows};

use super::TransferReader;
use crate::api::refused;
use crate::reads::ReadOptions;
use crate::reads::read;

/// Statement lines in one read of the search for an earlier leg.
const LOOK_BACK: u16 = 256;

#[derive(Clone, Copy)]
struct Filter<'a> {
    account: Option<AccountId>,
    state: Option<LegState>,
    pair: Option<(&'a str, &'a str)>,
}

enum Source<'a> {
    Shard(TransferIndex),
    Metadata(&'a str, &'a str),
}

impl<'a> Filter<'a> {
    fn read(
        context: TenantContext<'_>,
        request: &'a v1::ListTransfersRequest,
    ) -> Result<Self, Refusal> {
        Ok(Self {
            account: account_filter(request.account.as_deref(), context)?,
            state: convert::transfer_state(request.state)?,
            pair: metadata_pair(&request.metadata)?,
        })
    }

    /// The index that is likely to be the shortest.
    const fn source(self) -> Source<'a> {
        match (self.state, self.pair, self.account) {
            (Some(LegState::Pending), ..) => Source::Shard(TransferIndex::Pending),
            (Some(LegState::Returned), ..) => Source::Shard(TransferIndex::Returned),
            (_, Some((key, value)), _) => Source::Metadata(key, value),
            (_, None, Some(account)) => Source::Shard(TransferIndex::Account(account)),
            (_, None, None) => Source::Shard(TransferIndex::Paid),
        }
    }

    fn matches(self, view: &TransferView, annotation: &Annotation) -> bool {
        let has = |account| {
            credits(view, account) > 0 || view.legs.iter().any(|leg| leg.payer == account)
        };
        self.account.is_none_or(has)
            && self.state.is_none_or(|state| state == view.state())
            && self.pair.is_none_or(|(key, value)| annotation.get(key) == Some(value))
    }
}

fn credits(view: &TransferView, account: AccountId) -> usize {
    view.legs.iter().filter(|leg| leg.payee == account && leg.state != LegState::Returned).count()
}

/// A transaction can be a candidate on several shards, and a transfer once for each leg.
pub(super) fn distinct_names(named: &[Candidate<TransferId>]) -> Vec<TransferId> {
    let mut names: Vec<_> = named.iter().map(|candidate| candidate.item).collect();
    names.sort_unstable();
    names.dedup();
    names
}

impl TransferReader<'_> {
    pub(crate) async fn list(
        self,
        context: TenantContext<'_>,
        request: &v1::ListTransfersRequest,
    ) -> Result<v1::ListTransfersResponse, Status> {
        let filter = Filter::read(context, request).map_err(refused)?;
        let mut shards = 0..self.reads.router.shards().count();
        if let Source::Shard(TransferIndex::Account(account)) = filter.source() {
            let shard = self.shard_of(account);
            shards = shard..shard.saturating_add(1);
        } else if let Some(account) = filter.account {
            self.reads
                .account_by_id(self.tenant, account, ReadOptions::fresh(self.deadline))
                .await?;
        }
        let identity = ("transfers", self.tenant, filter.account, filter.state, filter.pair);
        let pager = Pager::new(request.query.as_ref(), shards, &identity).map_err(refused)?;
        let pager = self.reads.settle(pager, self.deadline).await?;
        let fetch = |shard, window| async move {
            match filter.source() {
                Source::Shard(index) => self.names(shard, index, window).await,
                Source::Metadata(key, value) => self.names_with(key, value, shard, window).await,
            }
        };
        let page = pager.read_candidates(fetch, |named| self.rows(filter, named)).await?;
        Ok(v1::ListTransfersResponse {
            transfers: page.rows,
            next_page_token: page.next_page_token,
        })
    }

    async fn rows(
        self,
        filter: Filter<'_>,
        named: Vec<Candidate<TransferId>>,
    ) -> Result<Vec<Option<v1::TransferDetails>>, Status> {
        let found = self.annotated(&distinct_names(&named)).await?;
        let mut rows = Vec::with_capacity(named.len());
        for Candidate { group: shard, position, item: id } in named {
            if let Some((view, annotation)) = found.get(&id)
                && filter.matches(view, annotation)
                && !self.is_later_payer(filter, view, shard)
                && !self.is_later_leg(filter, view, position).await?
            {
                rows.push(Some(view.to_proto(annotation).map_err(refused)?));
            } else {
                rows.push(None);
            }
        }
        Ok(rows)
    }

    /// A transaction appears on every shard that has one of its payers, but only the first payer's
    /// shard lists it.
    fn is_later_payer(self, filter: Filter<'_>, view: &TransferView, shard: u16) -> bool {
        matches!(filter.source(), Source::Shard(TransferIndex::Paid))
            && view
                .journal
                .legs
                .first()
                .is_some_and(|leg| self.shard_of(leg.debit.account) != shard)
    }

    /// Legs from another shard reach an account one by one, and only the first is listed for its
    /// transfer. A channel preserves their order, so the previous arrival from that shard shows
    /// whether this leg is the first.
    async fn is_later_leg(
        self,
        filter: Filter<'_>,
        view: &TransferView,
        before: Sequence,
    ) -> Result<bool, Status> {
        let Source::Shard(index @ TransferIndex::Account(account)) = filter.source() else {
            return Ok(false);
        };
        let (id, shard) = (view.journal.id, self.shard_of(account));
        if id.shard == shard || credits(view, account) < 2 {
            return Ok(false);
        }
        let after = Sequence::start_of(view.journal.at.minus_ms(KEY_SKEW_MS));
        let mut next = Some(before);
        while let Some(before) = next {
            let window =
                Window { after, before, direction: Direction::NewestFirst, limit: LOOK_BACK };
            let earlier = self.names(shard, index, window).await?;
            if let Some((_, previous)) =
                earlier.rows.iter().find(|(_, other)| other.shard == id.shard)
            {
                return Ok(*previous == id);
            }
            next = earlier.scanned_to;
        }
        Ok(false)
    }

    async fn names(
        self,
        shard: u16,
        index: TransferIndex,
        window: Window,
    ) -> Result<Slice<TransferId>, Status> {
        let rows = self.ask(shard, TransferQuestion::Names(self.tenant, index, window)).await?;
        let names: Option<_> = read(read(read_rows(&rows))?.pop())?;
        names.ok_or_else(|| status::rejection(&Rejection::AccountNotFound, false))
    }

    pub(super) async fn names_with(
        self,
        key: &str,
        value: &str,
        shard: u16,
        window: Window,
    ) -> Result<Slice<TransferId>, Status> {
        let indexes = self.reads.pair_tags.indexes(self.tenant, ObjectType::Transfer, key, value);
        let scans: Vec<_> = indexes.into_iter().map(|index| window.scan(index)).collect();
        let entries = self.reads.children(shard, &scans, self.deadline).await?;
        Ok(window.union(entries.into_iter().map(|it| window.children(it))).filter_map(
            |_, entry| {
                let Annotated::Transfer(id) = IndexEntry::read(&entry.value)?.object else {
                    return None;
                };
                Some(id)
            },
        ))
    }
}
