//! The full export: streams every shard's part of one whole cut, page by page.
//!
//! A page is fetched only when the previous one has been sent, so a slow caller holds one page, and
//! a disconnect ends the export. The cut does not change when leaders do. The export fails if a
//! shard has dropped the cut. Each shard's records are totalled as they are sent, and compared with
//! the cut's sums.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::StreamExt;
use futures::stream::{self, BoxStream};
use ledger::codec::get_hot;
use ledger::{
    AccountId, Currency, Cut, Discrepancy, Hold, HoldId, LimitedAccount, Recount, Shards,
};
use runtime::Instant;
use tonic::Status;
use wire::convert::{all_accounts, all_channels, all_holds, all_summary};
use wire::limits::CUT_PAGE_MAX;
use wire::proto::cluster::{CutPage, CutPageQuestion, CutRows};
use wire::proto::v1::ReadAllResponse;
use wire::proto::v1::read_all_response::Piece;
use wire::{AdminError, Failure, status};

use crate::api::refused;
use crate::reads::{Reads, read, sixteen};
use crate::services::turn::Turn;

pub(crate) type Pieces = BoxStream<'static, Result<ReadAllResponse, Status>>;

/// The position of an export. The variants are in output order.
#[derive(Clone, Copy, Debug)]
enum Place {
    /// At a shard's accounts, after this id.
    Accounts(u16, Option<AccountId>),
    /// At a shard's holds, after this id.
    Holds(u16, Option<HoldId>),
    Channels,
    Summary,
    End,
}

/// An export in progress.
pub(crate) struct Walk {
    reads: Arc<Reads>,
    shards: Shards,
    cut: u64,
    parts: BTreeMap<u16, Cut>,
    recounts: BTreeMap<u16, Recount>,
    wanted: Option<Currency>,
    deadline: Instant,
    place: Place,
    /// Accounts and holds that were sent.
    sent: (u64, u64),
}

impl Walk {
    /// Starts an export of a cut whose parts are all finished.
    pub(crate) fn new(
        reads: Arc<Reads>,
        shards: Shards,
        cut: u64,
        parts: BTreeMap<u16, Cut>,
        wanted: Option<Currency>,
        deadline: Instant,
    ) -> Self {
        let recounts = parts.keys().map(|shard| (*shard, Recount::default())).collect();
        let (place, sent) = (Place::Accounts(0, None), (0, 0));
        Self { reads, shards, cut, parts, recounts, wanted, deadline, place, sent }
    }

    /// The export as a stream, which holds `turn` until it ends.
    pub(crate) fn pieces(self, turn: Turn) -> Pieces {
        let next = |(walk, turn): (Self, Turn)| async move {
            let next = walk.next().await?;
            Ok(next.map(|(piece, walk)| (piece, (walk, turn))))
        };
        stream::try_unfold((self, turn), next).boxed()
    }

    /// The next piece, and the remaining export.
    async fn next(mut self) -> Result<Option<(ReadAllResponse, Self)>, Status> {
        loop {
            let piece = match self.place {
                Place::Accounts(shard, after) => self.accounts(shard, after).await?,
                Place::Holds(shard, after) => self.holds(shard, after).await?,
                Place::Channels => {
                    self.place = Place::Summary;
                    Some(all_channels(&self.parts, |currency| self.wants(currency)))
                }
                Place::Summary => {
                    self.place = Place::End;
                    Some(self.summary())
                }
                Place::End => return Ok(None),
            };
            if piece.is_some() {
                return Ok(Some((ReadAllResponse { piece }, self)));
            }
        }
    }

    /// A page of accounts. `None` if the filter removes them all.
    async fn accounts(
        &mut self,
        shard: u16,
        after: Option<AccountId>,
    ) -> Result<Option<Piece>, Status> {
        let after = after.map(AccountId::to_u128);
        let CutPage { rows, more, prepared } = self.page(shard, CutRows::Accounts, after).await?;
        let mut rows: Vec<LimitedAccount> =
            read(rows.iter().map(|row| get_hot(row).ok()).collect())?;
        let recount = self.recounts.entry(shard).or_default();
        rows.iter().for_each(|row| recount.account(&row.account));
        for (row, minor) in rows.iter_mut().zip(prepared) {
            row.account.held = row.account.held.saturating_add(minor);
        }
        self.place = match (more, rows.last(), self.next_shard(shard)) {
            (true, Some(last), _) => Place::Accounts(shard, Some(last.account.id)),
            (_, _, Some(next)) => Place::Accounts(next, None),
            (_, _, None) => Place::Holds(0, None),
        };
        let rows: Vec<LimitedAccount> =
            rows.into_iter().filter(|row| self.wants(row.account.currency)).collect();
        self.sent.0 = self.sent.0.saturating_add(count(rows.len()));
        let Some(part) = self.parts.get(&shard).filter(|_| !rows.is_empty()) else {
            return Ok(None);
        };
        all_accounts(shard, part, &rows).map(Some).map_err(refused)
    }

    /// A page of holds. `None` if the filter removes them all.
    async fn holds(&mut self, shard: u16, after: Option<HoldId>) -> Result<Option<Piece>, Status> {
        let after = after.map(HoldId::to_u128);
        let CutPage { rows, more, .. } = self.page(shard, CutRows::Holds, after).await?;
        let rows: Vec<Hold> = read(rows.iter().map(|row| get_hot(row).ok()).collect())?;
        let recount = self.recounts.entry(shard).or_default();
        rows.iter().for_each(|hold| recount.hold(hold));
        self.place = match (more, rows.last(), self.next_shard(shard)) {
            (true, Some(last), _) => Place::Holds(shard, Some(last.id)),
            (_, _, Some(next)) => Place::Holds(next, None),
            (_, _, None) => Place::Channels,
        };
        let rows: Vec<Hold> = rows.into_iter().filter(|hold| self.wants(hold.currency)).collect();
        self.sent.1 = self.sent.1.saturating_add(count(rows.len()));
        let Some(part) = self.parts.get(&shard).filter(|_| !rows.is_empty()) else {
            return Ok(None);
        };
        all_holds(shard, part, &rows).map(Some).map_err(refused)
    }

    /// A shard's records after an id.
    async fn page(
        &self,
        shard: u16,
        rows: CutRows,
        after: Option<u128>,
    ) -> Result<CutPage, Status> {
        if Instant::now() >= self.deadline {
            return Err(status::failure(Failure::DeadlinePassed, None));
        }
        let question = CutPageQuestion {
            cut: self.cut,
            rows: rows.into(),
            after: after.map(sixteen).unwrap_or_default(),
            limit: CUT_PAGE_MAX,
        };
        let slot = self.shards.first_slot(shard);
        let page = self.reads.cut_page(slot, question, self.deadline).await?;
        let gone = || status::admin_error(AdminError::CutGone { shard: shard.into() });
        page.ok_or_else(gone)
    }

    fn summary(&self) -> Piece {
        let compared = self.recounts.iter().filter_map(|(shard, recount)| {
            let part = self.parts.get(shard)?;
            Some(recount.compare(*shard, part))
        });
        let found: Vec<Discrepancy> = compared.flatten().collect();
        let summary = all_summary(self.cut, &self.parts, self.sent, &found);
        let found = summary.audit.as_ref().map_or(0, |audit| audit.discrepancies.len());
        if found > 0 {
            tracing::error!(cut = self.cut, found, "the books do not add up");
        }
        Piece::Summary(summary)
    }

    fn wants(&self, currency: Currency) -> bool {
        self.wanted.is_none_or(|wanted| wanted == currency)
    }

    fn next_shard(&self, shard: u16) -> Option<u16> {
        shard.checked_add(1).filter(|next| *next < self.shards.count())
    }
}

fn count(len: usize) -> u64 {
    u64::try_from(len).unwrap_or(u64::MAX)
}
