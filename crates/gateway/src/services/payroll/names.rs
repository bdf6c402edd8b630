//! Catches a batch or an id in another spelling, and a batch from another payer. Each gives a row a new key.

use std::collections::{BTreeMap, BTreeSet};

use ledger::{BATCH_KEY, Feature, Time};
use prost_types::Timestamp;
use sha2::{Digest, Sha256};
use tonic::Status;
use wire::convert::repeats::RECENT_MS;
use wire::convert::{Refusal, invalid, read_time, timestamp, transfer_name};
use wire::proto::v1;

use super::checks::Checks;
use super::journal::Journal;
use super::plan::{Plan, Replies, posted};
use crate::api::refused;

impl Checks<'_> {
    /// Records the batch's spelling, and its payer. A second bookmark says that the name has more payers than the first.
    pub(super) async fn claim_name(&self) -> Result<(), Status> {
        self.write(self.spelling_name(), self.asked.batch.clone()).await?;
        if !self.write(self.payers_name("first"), self.payroll.payer.to_string()).await? {
            self.write(self.payers_name("more"), String::new()).await?;
        }
        Ok(())
    }

    /// Stops at one account under two spellings of an id, unless both were sent before.
    pub(super) fn check_ids(&self, plan: &Plan) -> Result<(), Status> {
        let mut seen = BTreeMap::new();
        let rows = self.asked.rows.iter().zip(&self.payroll.rows).zip(&plan.steps);
        for (place, ((asked, row), step)) in rows.enumerate() {
            let own = (&asked.id, step.reply.is_some());
            if let Some((other, is_sent)) = seen.insert((as_saved(&asked.id), row.account), own)
                && !(is_sent && own.1)
            {
                let why = format!(
                    "the batch also pays this account under the id `{}`; remove one of the rows, or give another payment a clearly different id",
                    invalid::excerpt(other).escape_debug()
                );
                return Err(refused(Refusal::field(format!("rows[{place}].id"), why)));
            }
        }
        Ok(())
    }

    pub(super) async fn check_spelling(&self, is_begun: bool) -> Result<(), Status> {
        if is_begun {
            return Ok(());
        }
        let batch = &self.asked.batch;
        for name in [self.spelling_name(), self.released_spelling_name()] {
            if let Some(earlier) = self.read(&name).await?.filter(|earlier| earlier != batch) {
                let cause = "is another spelling of an earlier batch";
                let expected = format!("`{earlier}` to continue it, or a clearly different name");
                let why = invalid::text(batch, cause, expected);
                return Err(refused(Refusal::field("batch", why)));
            }
        }
        Ok(())
    }

    /// Many employers call a batch `2027-03`, so only the payees' statements tell whether it is the same one.
    pub(super) async fn check_other_payers(&self, plan: &Plan) -> Result<(), Status> {
        let name = self.payers_name("first");
        let first = self.api.bookmark(self.grant.tenant, &name, self.deadline).await?;
        let Some(since) = first.create_time.as_ref().and_then(read_time) else { return Ok(()) };
        if first.content == Some(self.payroll.payer.to_string())
            && self.read(&self.payers_name("more")).await?.is_none()
        {
            return Ok(());
        }
        let (unpaid, own) = (self.unpaid(plan), plain(&self.asked.batch));
        let received = self.received(&unpaid, since.minus_ms(RECENT_MS)).await?;
        if received.is_too_long && !self.asked.allow_repeats {
            return Err(self.too_busy());
        }
        let mut alike = received.payments.iter().filter(|(_, payment)| {
            payment.counter != self.payroll.payer
                && !payment.batch.is_empty()
                && plain(&payment.batch) == own
        });
        let Some((place, payment)) = alike.next() else { return Ok(()) };
        let why = format!(
            "this batch has paid the row from {}; to finish it, use that payer; for other payments, use another batch",
            payment.counter
        );
        Err(refused(Refusal::field(format!("rows[{place}].account"), why)))
    }

    /// Release 0.5.0 recorded neither a program's rows nor who paid a batch name. But its payments have that name.
    pub(super) async fn check_unrecorded(
        &self,
        plan: &Plan,
        journal: &Journal,
        replies: &Replies,
    ) -> Result<(), Status> {
        let directory = self.api.follower.known();
        if directory.has_its_first_level() && directory.has(Feature::PrivateFileRecords) {
            return Ok(());
        }
        let name = self.payers_name("first");
        let until = self.api.bookmark(self.grant.tenant, &name, self.deadline).await?.create_time;
        let Some(since) = self.first_payment(until).await? else { return Ok(()) };
        let received = self.received(&self.unpaid(plan), since).await?;
        if received.is_too_long {
            return Err(self.too_busy());
        }
        let own: BTreeSet<_> =
            replies.values().filter_map(posted).map(|it| transfer_name(it.transfer)).collect();
        let until = until.as_ref().and_then(read_time);
        let mut alike = received.payments.iter().filter(|(_, payment)| {
            payment.batch == self.asked.batch
                && !own.contains(&payment.transfer)
                && until.is_none_or(|until| payment.at < until)
        });
        let Some((place, payment)) = alike.next() else { return Ok(()) };
        self.check_unchanged(journal).await?;
        let why = format!(
            "a batch of this name paid the row from {} at {}; to finish it, use that payer and its ids; for other payments, use another batch",
            payment.counter,
            timestamp(payment.at)
        );
        Err(refused(Refusal::field(format!("rows[{place}].account"), why)))
    }

    /// The time of the tenant's first payment with the batch's name, if it is before `until`.
    async fn first_payment(&self, until: Option<Timestamp>) -> Result<Option<Time>, Status> {
        let mut query = v1::ListQuery {
            page_size: 1,
            until_time: until,
            oldest_first: true,
            ..Default::default()
        };
        loop {
            let transfers = self.api.reads.transfers(self.grant.tenant, self.deadline);
            let request = v1::ListTransfersRequest {
                query: Some(query.clone()),
                metadata: [(BATCH_KEY.to_owned(), self.asked.batch.clone())].into(),
                ..Default::default()
            };
            let page = transfers.list(self.grant.context(), &request).await?;
            if !page.transfers.is_empty() || page.next_page_token.is_empty() {
                return Ok(page
                    .transfers
                    .first()
                    .and_then(|it| read_time(it.create_time.as_ref()?)));
            }
            query.page_token = page.next_page_token;
        }
    }

    fn spelling_name(&self) -> String {
        format!("payroll/spelling/{}/{}", self.payroll.payer, hash(&plain(&self.asked.batch)))
    }

    /// Where the command of release 0.5.0 recorded the spelling.
    fn released_spelling_name(&self) -> String {
        let name = as_saved(&self.asked.batch);
        format!("payroll/name/{}/{}", self.payroll.payer, hash(&name))
    }

    fn payers_name(&self, kind: &str) -> String {
        format!("payroll/payers/{}/{kind}", hash(&plain(&self.asked.batch)))
    }
}

/// A name without what a spreadsheet may change: its case, and a number's leading zeros.
fn as_saved(name: &str) -> String {
    if name.bytes().all(|byte| byte.is_ascii_digit()) {
        return format!("{:0>1}", name.trim_start_matches('0'));
    }
    name.to_uppercase()
}

/// A name's words and numbers, without case, punctuation or leading zeros.
fn plain(name: &str) -> String {
    let letters: Vec<char> = name.to_lowercase().chars().collect();
    let kind = |it: &char| (it.is_ascii_digit(), it.is_alphanumeric());
    let runs = letters.chunk_by(|one, next| kind(one) == kind(next));
    let words = runs.filter(|run| run.iter().all(|it| it.is_alphanumeric()));
    let words: Vec<String> =
        words.map(|run| run.iter().skip_while(|it| **it == '0').collect()).collect();
    words.join(" ")
}

fn hash(text: &str) -> String {
    hex::encode(Sha256::digest(text))
}
