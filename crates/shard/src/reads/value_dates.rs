//! Answers a question about an account by value date, or about a closed period.

use bytes::Bytes;
use consensus::Replica;
use ledger::days::Date;
use ledger::value_dates::ValueStatement;
use ledger::{AccountId, TenantId, Time, codec};
use wire::Failure;
use wire::convert::{get_day, put_day};
use wire::proto::cluster::read_reply::Answer;
use wire::proto::cluster::{DatedQuestion, PeriodQuestion, Posting, StatementPage};

use super::{Mentioned, failure, find_account, read_u128};

pub(super) fn balance_bytes(balance: i128) -> Bytes {
    balance.to_be_bytes().to_vec().into()
}

pub(super) fn period(replica: &Replica, question: PeriodQuestion) -> Result<Answer, Failure> {
    let last_day = get_day(question.last_day).ok_or(Failure::InvalidRecord)?;
    let tenant = TenantId(question.tenant);
    Ok(Answer::IsSettled(replica.with_ledger(|it| it.has_settled_through(tenant, last_day))))
}

pub(super) async fn answer(
    replica: &Replica,
    question: &DatedQuestion,
    mentioned: &mut Mentioned,
) -> Result<Option<Answer>, Failure> {
    let id = AccountId::from_u128(read_u128(&question.account)?);
    let Some(account) = find_account(replica, id, TenantId(question.tenant)) else {
        return Ok(None);
    };
    let (shard, currency) = (replica.shard(), account.currency.number().into());
    let mut page = StatementPage { shard: shard.into(), currency, ..Default::default() };
    let cursor = if question.cursor.is_empty() {
        let to = get_day(question.to).ok_or(Failure::InvalidRecord)?;
        let (balances, cursor) = replica.day_balances(&account, to).await.map_err(failure)?;
        page.day_balances = balances.map(balance_bytes).into();
        cursor
    } else {
        codec::get_cold(&question.cursor).map_err(|_| Failure::InvalidRecord)?
    };
    let limit = question.limit.min(wire::limits::PAGE_SIZE_MAX);
    let limit = u16::try_from(limit).map_err(|_| Failure::InvalidRecord)?;
    let from = get_day(question.from);
    let wanted = ValueStatement::new(id, account.kind.side(), cursor, from, limit);
    let since = from.map_or(Time(0), |from| Date(from.days().into()).start());
    let (lines, next) = replica.value_postings(wanted, since).await.map_err(failure)?;
    *mentioned =
        Mentioned::by_postings(replica, account.tenant, lines.iter().map(|line| &line.posting));
    page.postings.extend(lines.iter().map(|line| Posting {
        value_date: put_day(Some(line.date)),
        value_balance: balance_bytes(line.balance),
        ..Posting::from(&line.posting)
    }));
    if let Some(next) = next {
        let mut bytes = Vec::new();
        codec::put_cold(&next, &mut bytes);
        page.next = bytes.into();
    }
    Ok(Some(Answer::Statement(page)))
}
