//! Answers a question about one account's statement: a page, a past balance, or totals.

use std::time::Duration;

use bytes::Bytes;
use consensus::{ReadError, Replica};
use ledger::{Account, AccountId, Posting, PostingKey, TenantId, Time, codec};
use wire::Failure;
use wire::convert::{Page, Totals, WantedPostings, get_cursor, put_cursor, put_day};
use wire::limits::PAGE_SIZE_MAX;
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::{StatementPage, StatementQuestion, StatementTotals};

use super::scan::{STEP_MAX, Scan};
use super::{Mentioned, failure, find_account, read_u128, value_dates};

pub(super) async fn page(
    replica: &Replica,
    question: &StatementQuestion,
    timeout: Duration,
    mentioned: &mut Mentioned,
) -> Result<Option<Answer>, Failure> {
    let Some((account, before)) = start(replica, question).await? else { return Ok(None) };
    let limit = question.limit.clamp(1, PAGE_SIZE_MAX);
    let limit = usize::try_from(limit).map_err(|_| Failure::InvalidRecord)?;
    let (shard, currency) = (replica.shard(), account.currency);
    if let Some(end) = before.filter(|_| question.is_for_balance) {
        let balance = replica.balance_before(&account, end).await.map_err(failure)?;
        return Ok(Some(Answer::Statement(StatementPage {
            shard: shard.into(),
            currency: currency.number().into(),
            day_balances: vec![value_dates::balance_bytes(balance)],
            ..StatementPage::default()
        })));
    }
    let wanted = WantedPostings::of(question);
    let (postings, next) = if wanted.has_kinds() {
        let scan = Scan::new(replica, &account, wanted, before, timeout);
        Box::pin(search(scan, limit)).await.map_err(failure)?
    } else {
        let postings = replica.postings_since(account.id, before, Time(question.since_ms), limit);
        let postings = postings.await.map_err(failure)?;
        let next = postings.last().filter(|_| postings.len() == limit).map(|last| last.key);
        (postings, next)
    };
    *mentioned = Mentioned::by_postings(replica, account.tenant, &postings);
    let dates = replica.posting_dates(&postings).await.map_err(failure)?;
    let page = Page { postings, more: false, shard, currency };
    let mut sent = StatementPage { next: cursor(next), ..StatementPage::from(&page) };
    for (line, posting) in sent.postings.iter_mut().zip(&page.postings) {
        line.value_date = put_day(dates.of(posting));
    }
    Ok(Some(Answer::Statement(sent)))
}

pub(super) async fn totals(
    replica: &Replica,
    question: &StatementQuestion,
    timeout: Duration,
) -> Result<Option<Answer>, Failure> {
    let Some((account, before)) = start(replica, question).await? else { return Ok(None) };
    let wanted = WantedPostings::of(question);
    let mut scan = Scan::new(replica, &account, wanted, before, timeout).with_repayment_kinds();
    let mut totals = Totals::default();
    while let Some(step) = Box::pin(scan.step(STEP_MAX)).await.map_err(failure)? {
        let add = move || {
            totals.add(&step.postings, &step.kinds);
            totals
        };
        totals = replica.off_worker(add).await;
    }
    let mut bytes = Vec::new();
    codec::put_cold(&totals, &mut bytes);
    Ok(Some(Answer::Totals(StatementTotals { totals: bytes.into(), next: cursor(scan.rest()) })))
}

/// The tenant's account, and the key below which its postings are asked for.
async fn start(
    replica: &Replica,
    question: &StatementQuestion,
) -> Result<Option<(Account, Option<PostingKey>)>, Failure> {
    let id = AccountId::from_u128(read_u128(&question.account)?);
    let Some(account) = find_account(replica, id, TenantId(question.tenant)) else {
        return Ok(None);
    };
    let before = match question.before.as_ref() {
        [] if question.until_ms > 0 => {
            Some(replica.place_at(id, Time(question.until_ms)).await.map_err(failure)?)
        }
        [] => None,
        cursor => Some(get_cursor(id, cursor).ok_or(Failure::InvalidRecord)?),
    };
    Ok(Some((account, before)))
}

/// Up to `limit` postings that pass a scan's filter, and the key below which the next page begins.
async fn search(
    mut scan: Scan<'_>,
    limit: usize,
) -> Result<(Vec<Posting>, Option<PostingKey>), ReadError> {
    // A common kind fills its page from about as many postings, and a rare one needs full steps.
    let (mut found, mut size) = (Vec::new(), limit);
    while found.len() < limit
        && let Some(step) = scan.step(size).await?
    {
        size = if step.postings.is_empty() { STEP_MAX } else { size.saturating_mul(4) };
        found.extend(step.postings);
    }
    if found.len() <= limit {
        return Ok((found, scan.rest()));
    }
    found.truncate(limit);
    let next = found.last().map(|last| last.key);
    Ok((found, next))
}

fn cursor(next: Option<PostingKey>) -> Bytes {
    next.map(|key| put_cursor(&key).into()).unwrap_or_default()
}
