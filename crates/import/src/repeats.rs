//! Catches a row whose key is unused although its payment was made, by comparing the file with its payers' statements.
//!
//! | The row | looks like a debit |
//! | --- | --- |
//! | is new, and the namespace has had another `identity` | with its payee and amount, under that `identity` |
//! | was rejected, and is retried | with its payee and amount, since the rejection |
//! | is new, has no identity, and stands beside paid rows | of their batch that has left the file, with its payee or its amount |
//! | is new, has no identity, and its file has no paid row | of its batch in the last days, with its payee |
//!
//! A row that repeats another of its file in every cell may have been pasted twice.
//!
//! A likeness proves nothing, so the run stops, and `--allow-repeats` goes on. The rows' outcomes come from the earlier checks.

use std::collections::{BTreeSet, HashMap, HashSet};

use app::exit::Failure;
use bincode::{Decode, Encode};
use ledger::{AccountId, Time, ValueDate};
use wire::convert::repeats::{PastPayment, RECENT_MS};
use wire::proto::v1::Side;

use super::accounts::Accounts;
use super::job::{Import, OnPaid};
use super::keys::{Keys, Scheme};
use super::report::Entry;
use super::resume::Admitted;
use super::row::Row;
use super::run_log::RunLog;
use super::spool::Spool;
use crate::history::{Cursor, History, Outcome, Period, all};

/// Debits, or rejected rows, that are compared in memory.
pub(super) const COMPARED_MAX: usize = 800_000;

/// Accounts whose statements are read at once.
const ACCOUNTS_AT_ONCE: usize = 64;

/// The most pages of one payer's statement, of 1,000 postings each. They take some minutes.
const PAGES_MAX: usize = 10_000;

pub(super) const WAY_ON: &str = "compare the file with `paycore statement`, and remove the paid rows; if they are new payments, use --allow-repeats";

/// A payer, a payee and an amount in minor units.
pub(super) type Content = (AccountId, AccountId, u64);

/// A row, and what has become of its key.
#[derive(Debug, Encode, Decode)]
pub(super) struct Seen {
    line: u64,
    content: Content,
    value_date: Option<ValueDate>,
    state: State,
}

#[derive(Debug, PartialEq, Eq, Encode, Decode)]
enum State {
    Unsent,
    Rejected { first_key: String },
    Paid { at_ms: u64 },
}

impl Seen {
    pub(super) fn new(row: &Row, outcome: Outcome, accounts: &Accounts, keys: &Keys) -> Self {
        let [payer, payee] =
            [row.payer, row.payee].map(|id| accounts.get(&id).copied().unwrap_or(id));
        let state = match outcome {
            Outcome::Unused => State::Unsent,
            Outcome::Rejected => {
                State::Rejected { first_key: keys.payment(Scheme::Content, row, 1) }
            }
            Outcome::Paid(_, at) => State::Paid { at_ms: at.0 },
        };
        let content = (payer, payee, row.amount.minor());
        Self { line: row.line, content, value_date: row.value_date, state }
    }

    pub(super) const fn is_paid(&self) -> bool {
        matches!(self.state, State::Paid { .. })
    }

    /// Its line and content, if its key is unused.
    pub(super) fn unsent(&self) -> Option<(u64, Content)> {
        (self.state == State::Unsent).then_some((self.line, self.content))
    }

    /// Its content and the time of its payment, if it is paid.
    pub(super) const fn paid(&self) -> Option<(Content, Time)> {
        let State::Paid { at_ms } = self.state else { return None };
        Some((self.content, Time(at_ms)))
    }

    pub(super) fn may_be(&self, debit: &PastPayment) -> bool {
        self.value_date.zip(debit.value_date).is_none_or(|(own, other)| own == other)
    }
}

impl Import {
    pub(super) async fn check_repeats(
        &mut self,
        history: &impl History,
        run: &mut Admitted,
        is_unchanged: bool,
    ) -> Result<(), Failure> {
        if self.job.allows_repeats {
            return Ok(());
        }
        let has_label = matches!(self.job.on_paid, OnPaid::PayAgain(_));
        let rekeyed =
            if is_unchanged || has_label { None } else { self.other_keying(history, run).await? };
        let may_be_edited = has_label || (self.job.on_paid == OnPaid::Skip && !is_unchanged);
        let mut file = Comparison {
            history,
            keys: &run.keys,
            accounts: &run.accounts,
            rows: &mut run.plan.seen,
        };
        let copies = &run.plan.copies;
        if !is_unchanged && !self.map.has_identity() && !copies.is_empty() {
            let lines = file.lines(|row| copies.contains(&row.line) && !row.is_paid())?;
            self.stop_at(&lines, "a copy of an earlier row")?;
        }
        if !is_unchanged && !has_label && !self.map.has_identity() {
            let lines = file.corrections(&self.batch).await?;
            self.stop_at(&lines, "a correction of this import's recent payment to its payee")?;
        }
        if let Some(period) = rekeyed {
            let lines = file.paid_in(period).await?;
            self.stop_at(&lines, "a payment that was made under another `identity`")?;
        }
        if self.retries_identities() {
            let lines = file.paid_since_rejection().await?;
            self.stop_at(&lines, "a payment since its rejection, or a new row of the file")?;
        } else if may_be_edited {
            let lines = file.edited(self.periods).await?;
            self.stop_at(&lines, "an edit of a paid row that has left the file")?;
        }
        Ok(())
    }

    /// Reports the rows that look like something which was paid, and stops if there are any.
    pub(super) fn stop_at(&mut self, lines: &[u64], likeness: &str) -> Result<(), Failure> {
        let Some(first) = lines.first() else { return Ok(()) };
        for line in lines {
            let message = format!("it looks like {likeness}");
            self.report.problem(&Entry::new(Some(*line), "paid_before", "MAYBE_PAID", message))?;
        }
        self.report.end()?;
        let rows = match lines.len() {
            1 => format!("row {first}"),
            count => format!("{count} rows, from row {first} on,"),
        };
        let cause = format!("{rows} could be paid twice; nothing was paid now");
        Err(self.source.error(cause, WAY_ON))
    }
}

/// Each comparison returns the lines of the rows that are in doubt.
struct Comparison<'a, H> {
    history: &'a H,
    keys: &'a Keys,
    accounts: &'a Accounts,
    rows: &'a mut Spool<Seen>,
}

impl<H: History> Comparison<'_, H> {
    async fn paid_in(&mut self, period: Period) -> Result<Vec<u64>, Failure> {
        let debits = self.debits(|row| row.state == State::Unsent, period).await?;
        self.lines(|row| {
            let mut alike = debits.get(&row.content).into_iter().flatten();
            row.state == State::Unsent && alike.any(|debit| row.may_be(debit))
        })
    }

    /// A file with paid rows shows which ones have left it, so [`Self::edited`] deals with that.
    async fn corrections(&mut self, batch: &str) -> Result<Vec<u64>, Failure> {
        let mut payers = BTreeSet::new();
        for row in self.rows.read()? {
            let row = row?;
            if row.is_paid() {
                return Ok(Vec::new());
            }
            payers.insert(row.content.0);
        }
        let Some(first) = self.history.bookmark(&self.keys.run_bookmark(1)).await? else {
            return Ok(Vec::new());
        };
        let since = Some(first.at.max(self.history.now().await?.minus_ms(RECENT_MS)));
        let payers: Vec<_> =
            self.accounts.values().copied().filter(|id| payers.remove(id)).collect();
        let is_own = async |debit: &PastPayment| Ok(debit.batch == batch);
        let debits =
            debits_of(self.history, &payers, Period { since, until: None }, is_own).await?;
        let mut paid = HashSet::new();
        for ((payer, payee, _), debits) in debits {
            paid.extend(debits.iter().map(|debit| (payer, payee, debit.value_date)));
        }
        self.lines(|row| {
            let (payer, payee, _) = row.content;
            let is_paid = |date| paid.contains(&(payer, payee, date));
            row.state == State::Unsent && (is_paid(row.value_date) || is_paid(None))
        })
    }

    async fn paid_since_rejection(&mut self) -> Result<Vec<u64>, Failure> {
        let mut rejected = Vec::new();
        for row in self.rows.read()? {
            let row = row?;
            if let State::Rejected { first_key } = &row.state {
                rejected.push((Keys::rejection_bookmark(first_key), row));
                if rejected.len() > COMPARED_MAX {
                    return Err(too_many());
                }
            }
        }
        // Without a bookmark, the rejection can be of any age.
        let times = all(rejected.iter().map(|(name, _)| self.history.bookmark(name))).await?;
        let times: Vec<_> = times.into_iter().map(|it| it.map(|bookmark| bookmark.at)).collect();
        let Some(&since) = times.iter().min() else { return Ok(Vec::new()) };
        let is_rejected = |row: &Seen| matches!(row.state, State::Rejected { .. });
        let debits = self.debits(is_rejected, Period { since, until: None }).await?;
        let retried: HashSet<_> =
            rejected.iter().map(|(_, row)| (row.content, row.value_date)).collect();
        let mut lines = self.lines(|row| {
            row.state == State::Unsent && retried.contains(&(row.content, row.value_date))
        })?;
        for ((_, row), at) in rejected.iter().zip(times) {
            let mut alike = debits.get(&row.content).into_iter().flatten();
            let is_paid = alike.any(|debit| Some(debit.at) > at && row.may_be(debit));
            lines.extend(is_paid.then_some(row.line));
        }
        lines.sort_unstable();
        Ok(lines)
    }

    async fn edited(&mut self, periods: u32) -> Result<Vec<u64>, Failure> {
        let (mut first_ms, mut has_unsent) = (u64::MAX, false);
        for row in self.rows.read()? {
            match row?.state {
                State::Paid { at_ms } => first_ms = first_ms.min(at_ms),
                State::Unsent => has_unsent = true,
                State::Rejected { .. } => {}
            }
        }
        if first_ms == u64::MAX || !has_unsent {
            return Ok(Vec::new());
        }
        let log = RunLog::new(self.history, self.keys.run_log());
        let since = log.last_before(Time(first_ms)).await?.map(|run| run.at);
        let debits = self.debits(|_| true, Period { since, until: None }).await?;
        let mut paid: HashMap<Content, u64> = HashMap::new();
        for row in self.rows.read()? {
            let Seen { content, state, .. } = row?;
            if matches!(state, State::Paid { .. }) && debits.contains_key(&content) {
                let count = paid.entry(content).or_default();
                *count = count.saturating_add(periods.into());
            }
        }
        // A content's oldest debit is that of the earlier run. A later one may be any other payment.
        let oldest = paid.keys().filter_map(|content| debits.get(content)?.last());
        let batches: HashSet<&str> = oldest.map(|debit| debit.batch.as_str()).collect();
        // What an edit has left of a row: two of its three parts.
        let mut remains = HashSet::new();
        for (content, debits) in &debits {
            let (payer, payee, minor) = *content;
            let count = debits.iter().filter(|debit| batches.contains(debit.batch.as_str()));
            let in_file = paid.get(content).copied().unwrap_or(0);
            if count.count() as u64 > in_file {
                remains.insert((Some(payer), Some(payee), None));
                if in_file == 0 {
                    remains.insert((Some(payer), None, Some(minor)));
                    remains.insert((None, Some(payee), Some(minor)));
                }
            }
        }
        self.lines(|row| {
            let (payer, payee, minor) = row.content;
            let (payer, payee, minor) = (Some(payer), Some(payee), Some(minor));
            let parts = [(payer, payee, None), (payer, None, minor), (None, payee, minor)];
            row.state == State::Unsent && parts.iter().any(|part| remains.contains(part))
        })
    }

    /// The debits of the chosen rows' payers, newest first.
    async fn debits(
        &mut self,
        is_chosen: impl Fn(&Seen) -> bool,
        period: Period,
    ) -> Result<HashMap<Content, Vec<PastPayment>>, Failure> {
        let mut named = BTreeSet::new();
        for row in self.rows.read()? {
            let row = row?;
            named.extend(is_chosen(&row).then_some(row.content.0));
        }
        let payers: Vec<_> =
            self.accounts.values().copied().filter(|id| named.remove(id)).collect();
        debits_of(self.history, &payers, period, async |_: &PastPayment| Ok(true)).await
    }

    fn lines(&mut self, is_in_doubt: impl Fn(&Seen) -> bool) -> Result<Vec<u64>, Failure> {
        let mut lines = Vec::new();
        for row in self.rows.read()? {
            let row = row?;
            lines.extend((lines.len() < COMPARED_MAX && is_in_doubt(&row)).then_some(row.line));
        }
        Ok(lines)
    }
}

/// The payers' debits in a period that `keeps` chooses, newest first. Fails if there are too many to compare.
pub(super) async fn debits_of(
    history: &impl History,
    payers: &[AccountId],
    period: Period,
    keeps: impl AsyncFnMut(&PastPayment) -> Result<bool, Failure>,
) -> Result<HashMap<Content, Vec<PastPayment>>, Failure> {
    payments_of(history, payers, Side::Debit, period, keeps).await
}

/// Like [`debits_of`], for either side. Each content begins with the account whose statement has it.
pub(super) async fn payments_of(
    history: &impl History,
    accounts: &[AccountId],
    side: Side,
    period: Period,
    mut keeps: impl AsyncFnMut(&PastPayment) -> Result<bool, Failure>,
) -> Result<HashMap<Content, Vec<PastPayment>>, Failure> {
    let mut count = 0_usize;
    let mut found: HashMap<Content, Vec<PastPayment>> = HashMap::new();
    for accounts in accounts.chunks(ACCOUNTS_AT_ONCE) {
        let newest = all(accounts.iter().map(async |account| {
            let mut cursor = Cursor::default();
            Ok((history.payments(*account, side, period, &mut cursor).await?, cursor))
        }));
        for (&account, (mut page, mut cursor)) in accounts.iter().zip(newest.await?) {
            for pages in 1.. {
                for paid in page {
                    if keeps(&paid).await? {
                        count = count.saturating_add(1);
                        found.entry((account, paid.counter, paid.minor)).or_default().push(paid);
                    }
                }
                if count > COMPARED_MAX || pages > PAGES_MAX {
                    return Err(too_many());
                }
                if cursor.is_at_end {
                    break;
                }
                page = history.payments(account, side, period, &mut cursor).await?;
            }
        }
    }
    Ok(found)
}

fn too_many() -> Failure {
    let cause = format!(
        "the file would have to be compared with more than {COMPARED_MAX} earlier payments, or {PAGES_MAX} pages of a payer's statement; nothing was paid now"
    );
    Failure::coded("INVALID_FIELD", cause).with_hint(WAY_ON)
}
