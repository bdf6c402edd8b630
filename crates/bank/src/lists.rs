//! What a bank has paid, in pages, for a restored cluster: from the adapter's table, or from a daily file.

use std::ops::Bound;

use products::bank::Word;
use wire::card_banks::{FilePage, LIST_PAGE_MAX, ListPage, ListQuery, NoList};
use wire::convert::{FUNDING, ListedPayment};

use super::client::BankClient;
use super::day_file::DayFile;
use super::protocol::{self, Recovery, RecoveryPage, Status};

const CURSOR_BYTES_MAX: usize = 256;

pub(super) async fn page(
    bank: &BankClient,
    cluster: &str,
    query: ListQuery,
) -> Result<ListPage, NoList> {
    let ListQuery { restore, loss, after } = query;
    let recovery = Recovery {
        cluster: cluster.to_owned(),
        restore: format!("{restore:016x}"),
        known_epoch: loss.epoch,
        unnamed: loss.has_unnamed,
        since_ms: loss.since.0,
        limit: LIST_PAGE_MAX,
        after,
    };
    let RecoveryPage { epoch, complete_since_ms, payments, next } = bank.recover(&recovery).await?;
    let next = next.filter(|next| !next.is_empty());
    let fault = if epoch <= loss.epoch {
        Some("its epoch is not above `known_epoch`")
    } else if payments.len() > LIST_PAGE_MAX {
        Some("it has more than `limit` payments")
    } else if next.as_ref().is_some_and(|it| it.len() > CURSOR_BYTES_MAX || next == recovery.after)
    {
        Some("its `next` is too long, or does not advance")
    } else if payments.iter().any(|it| it.is_debit != it.reference.starts_with(FUNDING)) {
        Some("a payment's `is_debit` contradicts its reference")
    } else {
        None
    };
    if let Some(fault) = fault {
        return Err(NoList::Silent(format!("the list is malformed: {fault}")));
    }
    let payments = payments.into_iter().map(listed).collect();
    Ok(ListPage { epoch, complete_since: ledger::Time(complete_since_ms), payments, next })
}

fn listed(payment: protocol::ListedPayment) -> ListedPayment {
    let protocol::ListedPayment { reference, card, amount_minor, currency, status, note, .. } =
        payment;
    let word = match status {
        Status::Paid => Word::Paid,
        Status::Declined => Word::Declined,
        Status::Processing | Status::NotFound => Word::Processing,
    };
    ListedPayment { reference, token: Some(card), amount_minor, currency, word, note }
}

/// The payments whose references follow `after`.
pub(super) fn file_page(file: &DayFile, after: &str) -> FilePage {
    let rest = file.payments.range::<str, _>((Bound::Excluded(after), Bound::Unbounded));
    let payments = rest.take(LIST_PAGE_MAX).map(|(reference, listed)| ListedPayment {
        reference: reference.clone(),
        token: None,
        amount_minor: listed.amount_minor,
        currency: listed.currency.clone(),
        word: Word::Paid,
        note: None,
    });
    FilePage { through: ledger::Time(file.through_ms), payments: payments.collect() }
}
