//! Lists the uncleared payments in suspense, from the statements of the shards' system accounts.
//!
//! There is no index of them, so each page scans all of these statements.

use std::collections::{BTreeMap, BTreeSet};

use ledger::{AccountId, AccountKind, Currency, Order, TenantId, Time};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{
    Refusal, RepaymentId, account_name, clearing_id, invalid, is_doubt, page_size, read_time,
    repayment_id, suspense_case,
};
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::v1;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;

const OPERATOR: TenantId = TenantId(0);

/// The suspense accounts, each with the side that increases it.
const ACCOUNTS: [(AccountKind, v1::Side); 2] =
    [(AccountKind::Suspense, v1::Side::Credit), (AccountKind::Late, v1::Side::Debit)];

/// A payment's sort key: its booking time, and the order that booked it.
type Place = (Time, RepaymentId);

/// The oldest `limit` postings after a position, among those found so far.
struct Oldest {
    after: Option<Place>,
    limit: usize,
    lines: BTreeMap<Place, v1::Posting>,
    has_more: bool,
}

impl Oldest {
    fn take(&mut self, id: RepaymentId, line: v1::Posting) {
        let place = (line.post_time.as_ref().and_then(read_time).unwrap_or_default(), id);
        if Some(place) > self.after {
            self.lines.insert(place, line);
        }
        if self.lines.len() > self.limit {
            self.lines.pop_last();
            self.has_more = true;
        }
    }
}

impl Api {
    pub(crate) async fn suspense(
        &self,
        grant: &Grant,
        asked: &v1::ListSuspenseRequest,
        deadline: Instant,
    ) -> Result<v1::ListSuspenseResponse, Status> {
        grant.check_operates().map_err(refused)?;
        let wrong =
            |_| refused(Refusal::field("currency_code", invalid::currency(&asked.currency_code)));
        let currency = Currency::from_code(&asked.currency_code).map_err(wrong)?;
        let limit = page_size(asked.page_size).map_err(refused)?;
        let limit = usize::try_from(limit).unwrap_or(usize::MAX);
        let after = match asked.page_token.as_str() {
            "" => None,
            token => Some(read_token(token).ok_or_else(|| refused(Refusal::PageTokenInvalid))?),
        };
        let mut oldest = Oldest { after, limit, lines: BTreeMap::new(), has_more: false };
        let shards = self.router.shards();
        for shard in 0..shards.count() {
            for (kind, side) in ACCOUNTS {
                let account = kind.system_id(currency, shards.first_slot(shard));
                self.find_open(account, side, &mut oldest, deadline).await?;
            }
        }
        let mut page = v1::ListSuspenseResponse::default();
        for ((Time(ms), id), line) in oldest.lines {
            let booked = self.booking(grant.tenant, id, deadline).await?;
            page.cases.push(suspense_case(id, &line, booked.as_ref(), &self.banks));
            if oldest.has_more {
                page.next_page_token = format!("{ms}-{id}");
            }
        }
        Ok(page)
    }

    /// Finds the uncleared postings of an account that `side` increases. A statement is newest
    /// first, so a clearing is seen before the posting that it clears.
    async fn find_open(
        &self,
        account: AccountId,
        side: v1::Side,
        oldest: &mut Oldest,
        deadline: Instant,
    ) -> Result<(), Status> {
        let mut asked = v1::ListPostingsRequest {
            parent: account_name(account),
            page_size: i32::try_from(PAGE_SIZE_MAX).unwrap_or(i32::MAX),
            ..v1::ListPostingsRequest::default()
        };
        let mut clearings = BTreeSet::new();
        loop {
            let page = match self.reads.postings(OPERATOR.into(), &asked, deadline).await {
                Ok(page) => page,
                // Nothing was ever booked there.
                Err(status) if status.code() == Code::NotFound => return Ok(()),
                Err(status) => return Err(status),
            };
            for line in page.postings {
                let id = repayment_id("counter_account", &line.counter_account).ok();
                let Some(id) = id.filter(|_| line.kind() != v1::JournalKind::Return) else {
                    continue;
                };
                if line.side() != side {
                    clearings.insert(id.order());
                } else if !clearings.remove(&clearing_id(id.order())) && !is_doubt(id.order()) {
                    oldest.take(id, line);
                }
            }
            if page.next_page_token.is_empty() {
                return Ok(());
            }
            asked.page_token = page.next_page_token;
        }
    }

    /// The order that has booked a payment, if it is this tenant's or the operator's.
    async fn booking(
        &self,
        tenant: TenantId,
        id: RepaymentId,
        deadline: Instant,
    ) -> Result<Option<Order>, Status> {
        for of in [tenant, OPERATOR] {
            match self.reads.order(of.into(), id.order(), ReadOptions::fresh(deadline)).await {
                Ok((order, ..)) => return Ok(Some(order)),
                Err(status) if status.code() == Code::NotFound => {}
                Err(status) => return Err(status),
            }
        }
        Ok(None)
    }
}

/// A page token is the sort key of the previous page's last payment.
fn read_token(token: &str) -> Option<Place> {
    let (ms, id) = token.split_once('-')?;
    Some((Time(ms.parse().ok()?), id.parse().ok()?))
}
