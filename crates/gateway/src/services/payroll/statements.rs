//! Catches a row that was paid under another key: in another batch, by an import, or by hand.
//!
//! Such a payment is in the statements of both its accounts. A busy payer's is too long, so then the payees' are read.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::try_join_all;
use ledger::{AccountId, Time};
use tonic::{Code, Status};
use wire::convert::repeats::{PastPayment, PaymentScan, RECENT_MS};
use wire::convert::{Refusal, account_name, invalid, timestamp, transfer_name};
use wire::proto::v1;

use super::checks::Checks;
use super::journal::Journal;
use super::plan::{Plan, Replies, posted};
use crate::api::refused;

/// Payees' statements that are read at once. Together they cost about as much as a full page of the payer's.
const PAYEES_AT_ONCE: usize = 64;

/// The most pages of one statement, of 1,000 postings each.
const PAGES_MAX: usize = 100;

/// The place of the first unpaid row with each account and amount.
pub(super) type Unpaid = BTreeMap<(AccountId, u64), usize>;

/// The payments with the account and amount of an unpaid row, each with that row's place.
#[derive(Default)]
pub(super) struct Alike {
    pub(super) payments: Vec<(usize, PastPayment)>,
    /// Whether a statement was not read to the start of its period.
    pub(super) is_too_long: bool,
    /// Whether an account does not exist, or belongs to another tenant.
    is_hidden: bool,
}

impl Checks<'_> {
    pub(super) async fn check_statements(
        &self,
        plan: &Plan,
        journal: &Journal,
        replies: &Replies,
    ) -> Result<(), Status> {
        let paid: Vec<_> = replies.values().filter_map(posted).collect();
        let now = self.api.now(self.deadline).await?;
        let began = paid.iter().map(|it| it.at).fold(now, Time::min);
        let mut alike = self.sent(&self.unpaid(plan), began.minus_ms(RECENT_MS)).await?;

        // The plan has dealt with the batch's own payments.
        let own: BTreeSet<_> = paid.iter().map(|it| transfer_name(it.transfer)).collect();
        let recorded: BTreeSet<_> =
            journal.rows.iter().map(|row| (row.account, row.amount)).collect();
        alike.retain(|(place, payment)| {
            let row = self.payroll.rows.get(*place);
            let is_recorded = row.is_some_and(|row| recorded.contains(&(row.account, row.amount)));
            !(own.contains(&payment.transfer) || is_recorded && payment.batch == self.asked.batch)
        });
        alike.sort_by_key(|(place, _)| *place);
        alike.dedup_by_key(|(place, _)| *place);
        let Some((place, payment)) = alike.first() else { return Ok(()) };
        self.check_unchanged(journal).await?;
        let source = match payment.batch.as_str() {
            "" => "another transfer".to_owned(),
            name => format!("batch `{}`", invalid::excerpt(name).escape_debug()),
        };
        let why = format!(
            "{source} paid {} to this account at {}, and {} more rows look paid; to finish an earlier payroll, use its batch and its ids; if these are new payments, set allow_repeats",
            self.shown(payment.minor),
            timestamp(payment.at),
            alike.len().saturating_sub(1)
        );
        Err(refused(Refusal::field(format!("rows[{place}].account"), why)))
    }

    pub(super) fn unpaid(&self, plan: &Plan) -> Unpaid {
        let rows = self.payroll.rows.iter().zip(&plan.steps).enumerate().rev();
        let unpaid = rows.filter(|(_, (_, step))| step.reply.is_none());
        unpaid.map(|(place, (row, _))| ((row.account, row.amount.minor()), place)).collect()
    }

    /// What the payer has paid like the unpaid rows.
    async fn sent(
        &self,
        unpaid: &Unpaid,
        since: Time,
    ) -> Result<Vec<(usize, PastPayment)>, Status> {
        let (payer, side) = (self.payroll.payer, v1::Side::Debit);
        let pages = unpaid.len().div_ceil(PAYEES_AT_ONCE).min(PAGES_MAX);
        let mut alike = self.scan(payer, side, unpaid, since, pages).await?;
        if alike.is_too_long {
            alike = self.received(unpaid, since).await?;
            alike.payments.retain(|(_, payment)| payment.counter == payer);
        }
        if alike.is_too_long || alike.is_hidden {
            alike = self.scan(payer, side, unpaid, since, PAGES_MAX).await?;
        }
        if alike.is_too_long { Err(self.too_busy()) } else { Ok(alike.payments) }
    }

    /// What the payees have got like the unpaid rows, from any payer.
    pub(super) async fn received(&self, unpaid: &Unpaid, since: Time) -> Result<Alike, Status> {
        let mut payees: Vec<_> = unpaid.keys().map(|(payee, _)| *payee).collect();
        payees.dedup();
        let mut all = Alike::default();
        for payees in payees.chunks(PAYEES_AT_ONCE) {
            let mut scans = Vec::new();
            for payee in payees {
                scans.push(self.scan(*payee, v1::Side::Credit, unpaid, since, PAGES_MAX));
            }
            for alike in try_join_all(scans).await? {
                all.payments.extend(alike.payments);
                all.is_too_long |= alike.is_too_long;
                all.is_hidden |= alike.is_hidden;
            }
        }
        Ok(all)
    }

    pub(super) fn too_busy(&self) -> Status {
        let why = format!(
            "batch `{}` cannot be compared with earlier payments, because its accounts have more than {PAGES_MAX},000 postings to search; if its rows are new payments, set allow_repeats",
            self.asked.batch
        );
        refused(Refusal::field("rows", why))
    }

    async fn scan(
        &self,
        account: AccountId,
        side: v1::Side,
        unpaid: &Unpaid,
        since: Time,
        pages_max: usize,
    ) -> Result<Alike, Status> {
        let mut request = v1::ListPostingsRequest {
            parent: account_name(account),
            page_size: i32::MAX,
            since_time: Some(timestamp(since)),
            ..Default::default()
        };
        let (mut scan, mut alike) = (PaymentScan::default(), Alike::default());
        for _ in 0..pages_max {
            let page = self.api.reads.postings(self.grant.context(), &request, self.deadline).await;
            let page = match page {
                Err(status) if status.code() == Code::NotFound => {
                    return Ok(Alike { is_hidden: true, ..alike });
                }
                page => page?,
            };
            for payment in scan.payments(page.postings, side) {
                let payee = if side == v1::Side::Debit { payment.counter } else { account };
                let place = unpaid.get(&(payee, payment.minor));
                alike.payments.extend(place.map(|place| (*place, payment)));
            }
            if page.next_page_token.is_empty() {
                return Ok(alike);
            }
            request.page_token = page.next_page_token;
        }
        Ok(Alike { is_too_long: true, ..alike })
    }
}
