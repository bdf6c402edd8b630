//! Detects a paid row with a new key, where the batch's journal cannot show it.

use app::exit::Failure;
use client::AccountId;
use import::alias_trail::AliasTrail;
use import::history::{History, Outcome, all};
use spreadsheet::{plain, shown};
use wire::convert::{payroll_key, payroll_name, payroll_run};

use super::Batch;

/// How many unsent ids are looked up in other spellings. A spreadsheet changes a whole column, so
/// checking the shortest few is enough.
const PROBED_IDS: usize = 32;

/// The maximum width to which an id is zero-padded for those lookups.
const PROBED_DIGITS: usize = 20;

impl Batch<'_> {
    /// Keys and journals belong to the paying account. The gateway does not know the payers of an older release's batches.
    pub(super) async fn check_former_payers(&self, history: &impl History) -> Result<(), Failure> {
        let (batch, alias) = (&self.args.batch, &self.args.payer);
        let (aliases, scope) = (self.context.aliases(), format!("payroll {}", plain(batch)));
        let trail = AliasTrail::read(history, aliases, &scope, alias, self.payer).await?;
        for former in trail.into_iter().flat_map(|trail| trail.former) {
            let rows = self.file.rows.iter();
            let outcomes =
                all(rows.map(|row| self.outcome(history, former, &row.names[0]))).await?;
            if outcomes.iter().any(|outcome| matches!(outcome, Outcome::Paid(..)))
                || self.has_journal(history, former).await?
            {
                let message = format!(
                    "batch {batch} was begun from {former}, but `{alias}` has moved to {}; nothing was paid now",
                    self.payer
                );
                let hint = format!(
                    "to finish the batch, give {former} as the payer; for other payments, use another --batch"
                );
                return Err(Failure::usage(message).with_hint(hint));
            }
        }
        Ok(())
    }

    /// A run at feature level 1 and a call to release 0.5.0 left no journal, only their keys.
    pub(super) async fn check_ids_without_journal(
        &self,
        history: &impl History,
    ) -> Result<(), Failure> {
        if self.has_journal(history, self.payer).await? {
            return Ok(());
        }
        let mut rows = Vec::from_iter(self.file.rows.iter().map(|it| (it.number, &it.names[0])));
        rows.sort_by_cached_key(|(_, id)| plain(id).len());
        let is_in_file = |other: &String| rows.iter().any(|(_, id)| *id == other);
        let others = rows
            .iter()
            .take(PROBED_IDS)
            .flat_map(|&(row, id)| spellings(id).into_iter().map(move |other| (row, id, other)));
        let others = others.filter(|(.., other)| payroll_name(other).is_ok());
        let paid = all(others.map(async |(row, id, other)| {
            let is_paid =
                matches!(self.outcome(history, self.payer, &other).await?, Outcome::Paid(..))
                    && !is_in_file(&other)
                    && self.outcome(history, self.payer, id).await? == Outcome::Unused;
            Ok(is_paid.then_some((row, other)))
        }));
        let Some((row, id)) = paid.await?.into_iter().flatten().min() else { return Ok(()) };
        let cause = format!("a run without a journal paid the id `{}` in this batch", shown(&id));
        Err(self.respelled(row, &cause, "restore the ids, or run the original file once more"))
    }

    async fn outcome(
        &self,
        history: &impl History,
        payer: AccountId,
        id: &str,
    ) -> Result<Outcome, Failure> {
        history.outcome(payer, &payroll_key(&self.args.batch, id)).await
    }

    async fn has_journal(&self, history: &impl History, payer: AccountId) -> Result<bool, Failure> {
        Ok(history.bookmark(&payroll_run(payer, &self.args.batch, 0)).await?.is_some())
    }

    fn respelled(&self, row: u64, cause: &str, remedy: &str) -> Failure {
        let failure = Failure::usage(format!("{cause}; nothing was paid now")).with_hint(format!(
            "{remedy}; if this is another payment, give it a clearly different id"
        ));
        self.file.locate(row, &self.file.columns[0], failure)
    }
}

fn spellings(id: &str) -> Vec<String> {
    let id = plain(id);
    if id.bytes().all(|byte| byte.is_ascii_digit()) {
        let padded = (id.len()..=PROBED_DIGITS).map(|width| format!("{id:0>width$}"));
        padded.flat_map(|id| [format!("=\"{id}\""), id]).collect()
    } else {
        vec![id.to_lowercase(), id]
    }
}
