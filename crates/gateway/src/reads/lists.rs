//! A page of a list, from the leaders of all shards that can have rows.

use std::future::ready;

use bytes::Bytes;
use futures::future::try_join_all;
use ledger::lists::{Slice, Window};
use ledger::{AccountId, Time, codec};
use runtime::Instant;
use tonic::Status;
use wire::convert::TenantContext;
use wire::lists::{Candidate, List, ListRequest, Page, Pager};
use wire::proto::cluster::ListRows;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::read_request::Question;

use super::{Ask, Reads, read, refused};

impl Reads {
    pub(crate) async fn list<R: ListRequest>(
        &self,
        context: TenantContext<'_>,
        request: &R,
        deadline: Instant,
    ) -> Result<Page<R::Row>, Status> {
        self.list_beside(None, context, request, deadline).await
    }

    /// Like [`Self::list`]. With an account, only the rows on that account's shard are read.
    pub(crate) async fn list_beside<R: ListRequest>(
        &self,
        account: Option<AccountId>,
        context: TenantContext<'_>,
        request: &R,
        deadline: Instant,
    ) -> Result<Page<R::Row>, Status> {
        let (list, query) = request.read(context).map_err(refused)?;
        let shards = self.router.shards();
        let home = account.or_else(|| list.home()).map(|id| shards.shard(id.slot()));
        let groups = home.map_or(0..shards.count(), |shard| shard..shard.saturating_add(1));
        let forms = &list.for_each_index(|tenant, kind, key, value| {
            self.pair_tags.indexes(tenant, kind, key, value)
        });
        let fetch = |shard, window: Window| async move {
            let slices = forms.iter().map(|form| self.encoded_slice(shard, form, window, deadline));
            let mut slices = try_join_all(slices).await?;
            Ok(slices.pop_if(|_| forms.len() == 1).unwrap_or_else(|| window.union(slices)))
        };
        let pager = Pager::new(query, groups, &list).map_err(refused)?;
        let pager = self.settle(pager, deadline).await?;
        if matches!(list, List::Events(_)) {
            self.check_cursor(&list, &pager.read_up_to(), deadline).await?;
        }
        pager.read_candidates(fetch, |rows| ready(decode(rows))).await
    }

    /// Like [`Self::list`], for a list whose rows depend on the time. Its cursor does not.
    pub(crate) async fn list_at<R: ListRequest>(
        &self,
        now: Time,
        context: TenantContext<'_>,
        request: &R,
        deadline: Instant,
    ) -> Result<Page<R::Row>, Status> {
        let (list, query) = request.read(context).map_err(refused)?;
        let pager = Pager::new(query, 0..self.router.shards().count(), &list).map_err(refused)?;
        let pager = self.settle(pager, deadline).await?;
        let list = list.at(now);
        let fetch = |shard, window| self.encoded_slice(shard, &list, window, deadline);
        pager.read_candidates(fetch, |rows| ready(decode(rows))).await
    }

    /// One shard's rows in a window of a list.
    pub(crate) async fn list_slice<T: prost::Message + Default>(
        &self,
        shard: u16,
        list: &List,
        window: Window,
        deadline: Instant,
    ) -> Result<Slice<T>, Status> {
        read(self.list_rows(shard, list, window, deadline).await?.read())
    }

    /// Like [`Self::list_slice`], with the rows still encoded.
    pub(crate) async fn encoded_slice(
        &self,
        shard: u16,
        list: &List,
        window: Window,
        deadline: Instant,
    ) -> Result<Slice<Bytes>, Status> {
        read(self.list_rows(shard, list, window, deadline).await?.encoded())
    }

    async fn list_rows(
        &self,
        shard: u16,
        list: &List,
        window: Window,
        deadline: Instant,
    ) -> Result<ListRows, Status> {
        let mut bytes = Vec::new();
        codec::put_cold(&(list, window), &mut bytes);
        let (link, question) = (self.group_link(shard), Question::List(bytes.into()));
        let reply = self.ask(Ask { link, stale_ok: false, question, deadline }).await?;
        let Some(Answer::List(rows)) = reply.answer else { return read(None) };
        Ok(rows)
    }
}

fn decode<T: prost::Message + Default>(
    rows: Vec<Candidate<Bytes>>,
) -> Result<Vec<Option<T>>, Status> {
    read(rows.into_iter().map(|row| T::decode(row.item).ok().map(Some)).collect())
}
