//! Reads of a score record, of its history, and of the payments from before it was opened.

use std::collections::BTreeMap;

use crate::reads::ReadOptions;
use ledger::{ChildScan, Direction, Order, Rejection, codec};
use products::credit::order::ActivityKind;
use products::score::{self, Body, DailyCounts};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{self, PageToken, Refusal, TenantContext};
use wire::proto::v1;
use wire::status;

use super::{Reads, read, refused};

impl Reads {
    /// The score record of the account with this name.
    pub(crate) async fn score(
        &self,
        context: TenantContext<'_>,
        account: &str,
        deadline: Instant,
    ) -> Result<(Order, Body), Status> {
        let account = convert::named_account("account", account, context).map_err(refused)?;
        match self
            .order(context, score::record_id(context.tenant, account), ReadOptions::fresh(deadline))
            .await
        {
            Ok((order, ..)) => read(Body::read(&order.body)).map(|body| (order, body)),
            Err(why) if why.code() == Code::NotFound => {
                Err(status::rejection(&Rejection::ScoreNotOpened, false))
            }
            Err(why) => Err(why),
        }
    }

    pub(crate) async fn score_changes(
        &self,
        context: TenantContext<'_>,
        asked: &v1::ListScoreChangesRequest,
        deadline: Instant,
    ) -> Result<v1::ListScoreChangesResponse, Status> {
        let limit = convert::page_size(asked.page_size).map_err(refused)?;
        let limit = read(u16::try_from(limit).ok())?;
        let (Order { id, .. }, body) = self.score(context, &asked.account, deadline).await?;
        let mut token = PageToken::read(&asked.page_token, id.payee()).map_err(refused)?;
        // One more row tells whether there is a next page.
        let mut scan =
            ChildScan::new(score::history(id), Direction::NewestFirst, limit.saturating_add(1));
        if !token.cursor.is_empty() {
            let before = codec::get_cold(&std::mem::take(&mut token.cursor));
            scan.before = before.map_err(|_| refused(Refusal::PageTokenInvalid))?;
        }
        let shard = self.router.shards().shard(id.slot());
        let mut rows = read(self.children(shard, &[scan], deadline).await?.pop())?;
        if rows.len() > usize::from(limit) {
            rows.truncate(limit.into());
            codec::put_cold(&read(rows.last())?.sequence, &mut token.cursor);
        }
        let changes = rows.iter().map(|row| convert::scores::change(body.account, row));
        let changes = read(changes.collect::<Option<_>>())?;
        Ok(v1::ListScoreChangesResponse { changes, next_page_token: token.text() })
    }

    /// What the payment meter would have counted in the six months before it was started. Empty
    /// once the record has these payments.
    pub(crate) async fn earlier_payments(
        &self,
        context: TenantContext<'_>,
        &Body { account, opened_at, uncounted_before, .. }: &Body,
        deadline: Instant,
    ) -> Result<DailyCounts, Status> {
        let mut counts = DailyCounts::default();
        let Some(opening) = uncounted_before else { return Ok(counts) };
        let is_net = self.has_safeguards(context)?;
        let mut days: BTreeMap<_, i16> = BTreeMap::new();
        let mut count = |at, change| {
            let sum = days.entry(score::score_day(at)).or_default();
            *sum = sum.saturating_add(change);
        };
        for posting in self.recent_postings(context.tenant, account, opened_at, deadline).await? {
            if (posting.key.index, posting.key.position) < (opening.index, opening.position)
                && (is_net || posting.is_with_others())
            {
                count(
                    posting.at,
                    if is_net { posting.net_meter_change() } else { posting.meter_change() },
                );
            }
        }
        for (place, activity) in
            self.recent_credit(context.tenant, account, opened_at, deadline).await?
        {
            if place.index >= opening.index {
                continue;
            }
            if activity.kind == ActivityKind::Purchase {
                count(place.at, 1);
            } else if is_net && activity.kind == ActivityKind::Refund {
                count(place.at, -1);
            }
        }
        for (day, sum) in days {
            if is_net {
                counts.add_net(day, sum);
            } else {
                counts.add(day, sum.max(0).try_into().unwrap_or(u8::MAX));
            }
        }
        Ok(counts)
    }
}
