//! Answers the reads behind a trial balance.

use std::collections::BTreeSet;

use consensus::{ReadError, Replica};
use ledger::value_dates::PostingDates;
use ledger::{Annotated, BookedLeg, Ledger, Sequence, TenantId, ValueDate, codec};
use wire::Failure;
use wire::proto::cluster::read_reply::Answer;
use wire::trial_balance::{AccountPage, AccountRow, PostingPage, PostingRow, TrialQuestion};

use super::failure;

/// Apply waits while a page is copied, so pages are short. With the longest metadata, one has 2 MiB.
const ACCOUNTS_MAX: usize = 1_024;

/// An erasure removes a wallet's metadata. Its own line shows what the other groups have lost.
const ERASED_GROUP: &str = "(erased)";

/// About 32 blocks of the journal.
const POSTINGS_MAX: usize = 2_048;

pub(super) async fn answer(replica: &Replica, question: &[u8]) -> Result<Answer, Failure> {
    if replica.with_ledger(Ledger::is_backfilling) {
        return Err(Failure::ListsNotReady);
    }
    let mut bytes = Vec::new();
    match codec::get_cold(question).map_err(|_| Failure::InvalidRecord)? {
        TrialQuestion::Cut(cut) => {
            codec::put_cold(&replica.with_ledger(|ledger| ledger.cut_place(cut)), &mut bytes);
        }
        TrialQuestion::Accounts { tenant, group_by, first_row } => {
            let page =
                accounts(replica, tenant, group_by.as_deref(), first_row, Sequence::MAX).await;
            codec::put_cold(&page.map_err(failure)?, &mut bytes);
        }
        TrialQuestion::AccountsAt { tenant, group_by, first_row, at } => {
            let before = Sequence::start_of(at.plus_ms(1));
            let page = accounts(replica, tenant, Some(&group_by), first_row, before).await;
            codec::put_cold(&page.map_err(failure)?, &mut bytes);
        }
        TrialQuestion::Postings { tenant, after, before } => {
            let page = postings(replica, tenant, after, before).await;
            codec::put_cold(&page.map_err(failure)?, &mut bytes);
        }
    }
    Ok(Answer::TrialBalance(bytes.into()))
}

async fn accounts(
    replica: &Replica,
    tenant: TenantId,
    group_by: Option<&str>,
    first_row: u32,
    grouped_before: Sequence,
) -> Result<AccountPage, ReadError> {
    let (rows, read_at) = replica.with_ledger(|ledger| {
        let read_at = Sequence { at: ledger.now(), index: ledger.index(), number: u32::MAX };
        (ledger.tenant_accounts(tenant, first_row, ACCOUNTS_MAX), read_at)
    });
    let annotated = rows.iter().filter_map(|(_, it)| group_by.map(|_| Annotated::Account(it.id)));
    let annotations =
        replica.annotations_before(tenant, annotated.collect(), grouped_before).await?;
    let erased: BTreeSet<_> = replica.with_ledger(|ledger| {
        let closed = rows.iter().filter(|(_, it)| it.closed).map(|(_, it)| it.id);
        closed.filter(|id| ledger.is_erased(*id)).collect()
    });
    let group_of = |id| {
        let key = group_by?;
        let own = || annotations.get(&Annotated::Account(id))?.get(key);
        erased.contains(&id).then_some(ERASED_GROUP).or_else(own).map(str::to_owned)
    };
    let accounts = rows.iter().map(|(_, account)| AccountRow {
        id: account.id,
        kind: account.kind,
        currency: account.currency,
        opened_at: account.opened_at,
        balance: account.posted,
        group: group_of(account.id),
    });
    let next_row = rows.get(ACCOUNTS_MAX - 1).map(|(last, _)| last.saturating_add(1));
    Ok(AccountPage { accounts: accounts.collect(), read_at, next_row })
}

async fn postings(
    replica: &Replica,
    tenant: TenantId,
    after: Sequence,
    before: Sequence,
) -> Result<PostingPage, ReadError> {
    let rows = replica.tenant_legs(tenant, after, before, POSTINGS_MAX).await?;
    let unclear = rows.iter().filter(|(.., leg)| has_unclear_date(leg));
    let scans: Vec<_> =
        unclear.filter_map(|(_, posting, _)| PostingDates::scan(&[*posting])).collect();
    let own_dates = PostingDates(replica.children(&scans).await?.concat());
    let postings = rows.iter().map(|(sequence, posting, leg)| {
        let date = if has_unclear_date(leg) { own_dates.of(posting) } else { leg.value_date };
        let amount = i128::from(posting.amount);
        PostingRow {
            sequence: *sequence,
            account: posting.key.account,
            counter: posting.counter,
            currency: leg.currency,
            amount: if posting.key.is_credit() { amount } else { amount.saturating_neg() },
            date: date.unwrap_or_else(|| ValueDate::at(posting.at)),
        }
    });
    Ok(PostingPage { postings: postings.collect(), has_more: rows.len() == POSTINGS_MAX })
}

/// A leg between two tenants stores one date, which may apply to only one of them.
fn has_unclear_date(leg: &BookedLeg) -> bool {
    let owners = leg.debit.owner().zip(leg.credit.owner());
    leg.value_date.is_some() && owners.is_some_and(|(payer, payee)| payer != payee)
}
