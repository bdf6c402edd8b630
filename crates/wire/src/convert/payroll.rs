//! Payroll: converts a named batch to its transfers. Their keys are the same over gRPC, over HTTP
//! and in the CLI.

use std::collections::BTreeSet;

use ledger::{AccountId, Command, OrderId, TenantId};
use products::bookmark::CONTENT_BYTES_MAX;
use sha2::{Digest, Sha256};

use super::bookmarks::new_bookmark;
use super::context::TenantContext;
use super::derive::bookmark_in;
use super::fields::Fields;
use super::invalid;
use super::names::key;
use super::refusal::Refusal;
use super::requests::{Intent, intent};
use crate::limits::BATCH_REQUESTS_MAX;
use crate::proto::v1;

/// Maximum bytes of a batch's name and of a row's id, so that both fit one key.
const NAME_BYTES_MAX: usize = 64;
const NAME: &str = "1 to 64 bytes without spaces";

/// Enough to tell the rows of one batch apart. A collision would only refuse a row.
const CONTENT_HASH_BYTES: usize = 8;

/// A valid payroll. Its lists are in the order of its rows.
#[derive(Debug)]
pub struct NewPayroll {
    pub transfers: Vec<Intent>,
    /// A hash of each row's account and amount. It is stored.
    pub contents: Vec<String>,
    pub journal: PayrollJournal,
}

/// The rows that calls have sent in one batch, as numbered bookmarks on the payer's shard. A line has a row's id and content.
#[derive(Debug)]
pub struct PayrollJournal {
    pub tenant: TenantId,
    pub payer: AccountId,
    pub batch: String,
}

impl PayrollJournal {
    #[must_use]
    pub fn page(&self, number: usize) -> OrderId {
        let name = format!("{} {} {number}", self.payer, self.batch);
        bookmark_in(b"paycore/wage", self.tenant, name.as_bytes(), self.payer.slot())
    }

    /// The requests that write rows to the pages from `first` on.
    #[must_use]
    pub fn append(&self, first: usize, rows: &[(&str, &str)]) -> Vec<Intent> {
        let mut pages: Vec<String> = Vec::new();
        for line in rows.iter().map(|(id, content)| format!("{id} {content}\n")) {
            match pages.last_mut() {
                Some(page) if page.len().saturating_add(line.len()) <= CONTENT_BYTES_MAX => {
                    page.push_str(&line);
                }
                _ => pages.push(line),
            }
        }
        let numbered = (first..).zip(pages);
        numbered.map(|(number, page)| new_bookmark(self.tenant, self.page(number), &page)).collect()
    }

    /// The bookmark that names the payer's first batch whose name differs from this one only in case, punctuation and leading zeros.
    #[must_use]
    pub fn name_claim(&self) -> OrderId {
        let letters: Vec<char> = self.batch.to_lowercase().chars().collect();
        let kind = |c: &char| (c.is_ascii_digit(), c.is_alphanumeric());
        let runs = letters.chunk_by(|one, next| kind(one) == kind(next));
        let words = runs.filter(|run| run.iter().all(|c| c.is_alphanumeric()));
        let words: Vec<String> =
            words.map(|run| run.iter().skip_while(|c| **c == '0').collect()).collect();
        self.claim_of(&format!("name {}", words.join(" ")))
    }

    /// The bookmarks that name the payer's first batch with a call of exactly these rows, one for each day.
    #[must_use]
    pub fn row_claims(&self, contents: &[String], days: impl Iterator<Item = u64>) -> Vec<OrderId> {
        let mut sorted: Vec<&str> = contents.iter().map(String::as_str).collect();
        sorted.sort_unstable();
        let rows = hex::encode(Sha256::new().chain_update(sorted.concat()).finalize());
        days.map(|day| self.claim_of(&format!("rows {rows} {day}"))).collect()
    }

    /// The request that writes this batch's name to one of those bookmarks.
    #[must_use]
    pub fn claim(&self, bookmark: OrderId) -> Intent {
        new_bookmark(self.tenant, bookmark, &self.batch)
    }

    fn claim_of(&self, subject: &str) -> OrderId {
        let name = format!("{} {subject}", self.payer);
        bookmark_in(b"paycore/wclm", self.tenant, name.as_bytes(), self.payer.slot())
    }

    /// The ids and contents on a page.
    pub fn rows(page: &str) -> impl Iterator<Item = (&str, &str)> {
        page.lines().filter_map(|line| line.split_once(' '))
    }
}

/// Parses a payroll into one transfer for each row.
///
/// # Errors
/// If any field is invalid. Only the first invalid row is reported, because thousands would not fit
/// a gRPC status.
pub fn new_payroll(
    asked: &v1::SubmitPayrollRequest,
    context: TenantContext<'_>,
) -> Result<NewPayroll, Refusal> {
    let mut fields = Fields::of(context);
    let payer = fields.account("payer_account", &asked.payer_account);
    let money = fields.money(asked.amount.as_ref());
    if payroll_name(&asked.batch).is_err() {
        fields.wrong("batch", invalid::text(&asked.batch, "is not a valid name", NAME));
    }
    if !(1..=BATCH_REQUESTS_MAX).contains(&asked.rows.len()) {
        fields.wrong("rows", invalid::list(asked.rows.len(), BATCH_REQUESTS_MAX));
    }
    let (debit, (total, currency)) = fields.done(payer.zip(money))?;
    let (mut transfers, mut ids, mut sum) = (Vec::new(), BTreeSet::new(), 0_u64);
    let mut contents = Vec::new();
    for (place, row) in asked.rows.iter().enumerate() {
        let mut fields = Fields::of(context);
        if payroll_name(&row.id).is_err() {
            let why = invalid::text(&row.id, "is not a valid id", NAME);
            fields.wrong(format!("rows[{place}].id"), why);
        } else if !ids.insert(&row.id) {
            let why = invalid::text(&row.id, "is a duplicate", "an id that no other row has");
            fields.wrong(format!("rows[{place}].id"), why);
        }
        let credit = fields.account(format!("rows[{place}].account"), &row.account);
        let amount = fields.amount(format!("rows[{place}].units_minor"), row.units_minor);
        let (credit, amount) = fields.done(credit.zip(amount))?;
        sum = sum.saturating_add(amount.minor());
        let hash = Sha256::new().chain_update(credit.to_u128().to_be_bytes());
        let hash = hash.chain_update(amount.minor().to_be_bytes()).finalize();
        contents.push(hex::encode(hash.get(..CONTENT_HASH_BYTES).unwrap_or_default()));
        let transfer = Command::Transfer { debit, credit, amount, currency };
        let transfer = intent(key(&payroll_key(&asked.batch, &row.id))?, context.tenant, transfer);
        transfers.push(transfer.in_batch(&asked.batch)?);
    }
    if sum != total.minor() {
        return Err(Refusal::field(
            "amount.units_minor",
            format!(
                "is {}, but the rows add up to {sum}; correct the total or the rows",
                total.minor()
            ),
        ));
    }
    let journal =
        PayrollJournal { tenant: context.tenant, payer: debit, batch: asked.batch.clone() };
    Ok(NewPayroll { transfers, contents, journal })
}

/// The idempotency key of a row.
#[must_use]
pub fn payroll_key(batch: &str, id: &str) -> String {
    format!("payroll {batch} {id}")
}

/// Validates a batch's name or a row's id. Spaces are forbidden, so that different pairs never give
/// the same key.
pub fn payroll_name(text: &str) -> Result<String, &'static str> {
    let is_one = (1..=NAME_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_whitespace);
    is_one.then(|| text.to_owned()).ok_or("a name or id must have 1 to 64 bytes and no spaces")
}
