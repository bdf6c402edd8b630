//! Finds the rows that an earlier import paid, before this one pays anything.
//!
//! Content keys alone prevent a second payment. This check exists because a matching row may also be a new payment, such as next
//! month's rent, which must not be skipped silently. It also stores two decisions as bookmarks, so that a resumed run repeats them:
//! which rejected keys this file retries, and which rows were new when `--pay-again` first saw them.
//! A map with an `identity` needs only the first of these, and only with `--skip-paid`.

use app::exit::Failure;
use app::output::{money, time};
use ledger::{AccountId, Time};

use super::accounts::Accounts;
use super::job::{Import, OnPaid};
use super::keys::{Keys, RETRIES_MAX, Scheme};
use super::progress::Progress;
use super::repeats::Seen;
use super::report::Entry;
use super::resume::Admitted;
use super::row::Row;
use super::run_log::RunLog;
use super::spool::{CHUNK_ROWS, chunk};
use super::tally::Tally;
use crate::history::{History, Outcome, all};

const WAYS_ON: &str =
    "use --skip-paid to pay only the other rows, or --pay-again LABEL to pay all rows on purpose";

const WAYS_ON_WITH_LABEL: &str = "they were paid after this label was first used, so they may belong to it; \
                                  remove them from the file, and pay them under a new label if they are due again";

pub(super) const READ_DIFFERENTLY: &str = "an earlier import read other payments from this file, so the map, a flag or an alias has changed";

impl Import {
    /// `was_read_differently` is true if this same file was imported before and gave other
    /// payments.
    pub(super) async fn check_overlap(
        &mut self,
        history: &impl History,
        run: &mut Admitted,
        was_read_differently: bool,
    ) -> Result<(), Failure> {
        let Admitted { plan, accounts, keys, .. } = run;
        let (count, currency) = (plan.rows.count(), plan.reading.currency);
        let label_began = match &self.job.on_paid {
            OnPaid::PayAgain(label) => {
                history.bookmark(&keys.bookmark("label", label)).await?.map(|bookmark| bookmark.at)
            }
            OnPaid::Stop | OnPaid::Skip => None,
        };
        let (on_paid, periods) = (&self.job.on_paid, self.periods);
        let lookup = Lookup { history, accounts, keys, on_paid, periods, label_began };
        let mut progress = Progress::begin(self.screen, "checking", count);
        let (mut checked, mut paid, mut unpaid_sum, mut first) = (0_u64, 0_u64, 0_i128, None);
        let mut rows = plan.rows.read()?;
        while let Some(chunk) = chunk(&mut rows, CHUNK_ROWS)? {
            let outcomes = all(chunk.iter().map(|row| lookup.row(row))).await?;
            for (row, Found { outcome, stops }) in chunk.iter().zip(outcomes) {
                checked = checked.saturating_add(1);
                if !keys.has_identity {
                    plan.seen.push(&Seen::new(row, outcome, accounts, keys))?;
                }
                if let (Outcome::Paid(transfer, at), true) = (outcome, stops) {
                    paid = paid.saturating_add(1);
                    first.get_or_insert(at);
                    let message = format!("paid at {} by {transfer}", time(at));
                    let entry = Entry::new(Some(row.line), "paid_before", "PAID_BEFORE", message);
                    self.report.problem(&entry)?;
                } else {
                    unpaid_sum = unpaid_sum.saturating_add(row.amount.minor().into());
                }
            }
            progress.at(checked, &Tally::default());
        }
        progress.end();
        let cause = if let Some(at) = first {
            let earlier = RunLog::new(history, keys.run_log()).describe(at).await?;
            let (namespace, rest) = (&keys.namespace, money(unpaid_sum, currency));
            format!(
                "{paid} of {count} rows were paid by an earlier import of `{namespace}` ({earlier}); the others add up to {rest}"
            )
        } else if was_read_differently && self.job.on_paid == OnPaid::Stop {
            READ_DIFFERENTLY.to_owned()
        } else {
            return Ok(());
        };
        self.report.end()?;
        let remedy = if label_began.is_some() { WAYS_ON_WITH_LABEL } else { WAYS_ON };
        Err(self.source.error(format!("{cause}; nothing was paid now"), remedy))
    }
}

struct Lookup<'a, H> {
    history: &'a H,
    accounts: &'a Accounts,
    keys: &'a Keys,
    on_paid: &'a OnPaid,
    periods: u32,
    /// When the label of `--pay-again` was first used.
    label_began: Option<Time>,
}

struct Found {
    /// An earlier payment that stops the run, or else the outcome of the key that this run uses in the first period.
    outcome: Outcome,
    stops: bool,
}

impl<H: History> Lookup<'_, H> {
    async fn row(&self, row: &Row) -> Result<Found, Failure> {
        // A row cannot have been sent before both its accounts exist, unless it had another payee
        // under the same identity.
        let payer = self
            .accounts
            .get(&row.payer)
            .copied()
            .filter(|_| row.identity.is_some() || self.accounts.contains_key(&row.payee));
        let mut first = None;
        for period in 1..=self.periods {
            let key = self.keys.payment(Scheme::Content, row, period);
            let mut outcome = self.follow(payer, key.clone()).await?;
            match (self.on_paid, outcome) {
                (OnPaid::Stop, Outcome::Paid(..)) => return Ok(Found { outcome, stops: true }),
                (OnPaid::PayAgain(label), Outcome::Paid(_, at)) => {
                    let again = self.follow(payer, Keys::again(&key, label)).await?;
                    let new_row = Keys::new_row_bookmark(&key, label);
                    if again != Outcome::Unused || self.label_began.is_none_or(|began| began >= at)
                    {
                        outcome = again;
                    } else if self.history.bookmark(&new_row).await?.is_none() {
                        return Ok(Found { outcome, stops: true });
                    }
                }
                (OnPaid::PayAgain(label), _) => {
                    self.history.write(&Keys::new_row_bookmark(&key, label), "").await?;
                }
                (_, Outcome::Unused) => break,
                _ => {}
            }
            first.get_or_insert(outcome);
        }
        Ok(Found { outcome: first.unwrap_or(Outcome::Unused), stops: false })
    }

    /// Follows a payment through its rejected attempts, and lets this file make the next one.
    async fn follow(&self, payer: Option<AccountId>, mut key: String) -> Result<Outcome, Failure> {
        let Some(payer) = payer else { return Ok(Outcome::Unused) };
        for attempt in 0..=RETRIES_MAX {
            match self.history.outcome(payer, &key).await? {
                Outcome::Rejected => {
                    self.history.write(&self.keys.retry_bookmark(&key), "").await?
                }
                Outcome::Unused if attempt > 0 => break,
                outcome @ (Outcome::Unused | Outcome::Paid(..)) => return Ok(outcome),
            };
            key = Keys::retry(&key);
        }
        Ok(Outcome::Rejected)
    }
}
