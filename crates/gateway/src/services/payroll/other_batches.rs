//! Catches rows that come back under another batch's name, which would give them new keys.
//!
//! A call claims its batch's name and its rows in bookmarks, after it has written its journal. Of two batches, one finds the
//! other's claim, and that one's journal tells what it has sent.

use std::collections::BTreeSet;

use futures::future::try_join_all;
use ledger::{OrderId, ScopedKey};
use runtime::Instant;
use tonic::Status;
use wire::convert::{self, NewPayroll, PayrollJournal, Refusal, invalid, payroll_key};
use wire::proto::v1;

use super::AT_ONCE;
use crate::api::{Api, refused};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Wages repeat, so only recent rows are in doubt. A weekly payroll passes even if a holiday moves it.
const RECENT_DAYS: u64 = 5;

impl Api {
    pub(super) async fn check_other_batches(
        &self,
        asked: &v1::SubmitPayrollRequest,
        payroll: &NewPayroll,
        deadline: Instant,
    ) -> Result<(), Status> {
        let Some(first) = payroll.transfers.first() else { return Ok(()) };
        let key = first.request.scoped_key();
        // A replay claims nothing, or its rows would stay recent.
        if asked.allow_repeats || self.reads.is_known(&key, deadline).await? {
            return Ok(());
        }
        let (journal, today) = (&payroll.journal, self.now(deadline).await?.0 / DAY_MS);
        let days = (0..RECENT_DAYS).map(move |ago| today.saturating_sub(ago));
        let mut claims = vec![journal.name_claim()];
        claims.extend(journal.row_claims(&payroll.contents, days));
        self.check_claims(payroll, &key, &claims, deadline).await?;
        // The name's claim and today's come first.
        let writes: Vec<_> = claims
            .iter()
            .take(2)
            .map(|id| self.writer.write_once(journal.claim(*id), deadline))
            .collect();
        if try_join_all(writes).await?.iter().all(Option::is_some) {
            return Ok(());
        }
        self.check_claims(payroll, &key, &claims, deadline).await
    }

    /// Refuses a new call if a batch that holds one of its claims may have paid one of its rows. `key` is any of the call's keys.
    async fn check_claims(
        &self,
        payroll: &NewPayroll,
        key: &ScopedKey,
        claims: &[OrderId],
        deadline: Instant,
    ) -> Result<(), Status> {
        let journal = &payroll.journal;
        let reads: Vec<_> =
            claims.iter().map(|id| self.read_bookmark(journal, *id, deadline)).collect();
        let mut others: BTreeSet<String> =
            try_join_all(reads).await?.into_iter().flatten().collect();
        others.remove(&journal.batch);
        for batch in others {
            let other = PayrollJournal { tenant: journal.tenant, payer: journal.payer, batch };
            if self.may_have_paid(&other, payroll, key, deadline).await?
                && !self.is_begun(payroll, deadline).await?
            {
                let cause = format!("repeats rows of the batch `{}`", other.batch);
                let expected = "that name, or set allow_repeats for second payments";
                let why = invalid::text(&journal.batch, &cause, expected);
                return Err(refused(Refusal::field("batch", why)));
            }
        }
        Ok(())
    }

    /// Whether another batch has a row with the account and amount of one of this call's. It counts until it is rejected.
    async fn may_have_paid(
        &self,
        other: &PayrollJournal,
        payroll: &NewPayroll,
        own_key: &ScopedKey,
        deadline: Instant,
    ) -> Result<bool, Status> {
        let mut pages = Vec::new();
        self.read_pages(other, &mut pages, deadline).await?;
        let contents: BTreeSet<&str> = payroll.contents.iter().map(String::as_str).collect();
        let rows: Vec<(&str, &str)> =
            pages.iter().flat_map(|it| PayrollJournal::rows(it)).collect();
        for (id, content) in rows {
            if !contents.contains(content) {
                continue;
            }
            let key = convert::key(&payroll_key(&other.batch, id)).map_err(refused)?;
            let key = ScopedKey { key, ..*own_key };
            let reply = self.reads.find_reply(&key, deadline).await?;
            if reply.and_then(|it| it.answer()).is_none_or(|it| it.outcome.is_ok()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether one of the call's keys has an outcome, which it must be able to replay.
    async fn is_begun(&self, payroll: &NewPayroll, deadline: Instant) -> Result<bool, Status> {
        for transfers in payroll.transfers.chunks(AT_ONCE) {
            let keys: Vec<_> = transfers.iter().map(|one| one.request.scoped_key()).collect();
            let asking: Vec<_> =
                keys.iter().map(|key| self.reads.is_known(key, deadline)).collect();
            if try_join_all(asking).await?.contains(&true) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
