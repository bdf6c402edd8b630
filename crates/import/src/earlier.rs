//! Catches a row that an earlier release paid in this namespace, and that comes back with another identity or payer.
//!
//! That release recorded neither, so only the payee's statement shows the payment. Every later file is compared with it, because the
//! row may be missing from the first ones.

use std::collections::{BTreeSet, HashMap, HashSet};

use app::exit::Failure;
use ledger::{AccountId, Time};
use wire::convert::repeats::PastPayment;
use wire::proto::v1::Side;

use super::job::Import;
use super::repeats::payments_of;
use super::resume::Admitted;
use super::run_log::RunLog;
use crate::history::{History, Period};

/// The content of the bookmark `traced` of a namespace that an earlier release began.
const EARLIER: &str = "after an earlier release";

/// How long an import is promised to be remembered: 400 days.
const REMEMBERED_MS: u64 = 400 * 24 * 60 * 60 * 1_000;

impl Admitted {
    /// Whether the namespace has had a run, given that this release has recorded none.
    async fn has_earlier_run(&mut self, history: &impl History) -> Result<bool, Failure> {
        for row in self.plan.seen.read()? {
            if row?.is_paid() {
                return Ok(true);
            }
        }
        Ok(history.bookmark(&self.keys.run_bookmark(1)).await?.is_some())
    }

    /// The content for the bookmark `traced`. Call it before the run is logged.
    pub(super) async fn trace(&mut self, history: &impl History) -> Result<&'static str, Failure> {
        let is_earlier = self.keys.has_identity && self.earlier_period(history).await?.is_some();
        Ok(if is_earlier { EARLIER } else { "" })
    }

    /// When an earlier release may have paid rows that are still remembered.
    async fn earlier_period(&mut self, history: &impl History) -> Result<Option<Period>, Failure> {
        let (is_earlier, until) = match history.bookmark(&self.keys.bookmark("traced", "")).await? {
            Some(traced) => (traced.content == EARLIER, Some(traced.at.plus_ms(1))),
            None => (self.has_earlier_run(history).await?, None),
        };
        if !is_earlier {
            return Ok(None);
        }
        let since = Some(history.now().await?.minus_ms(REMEMBERED_MS));
        Ok((until.is_none() || since < until).then_some(Period { since, until }))
    }
}

impl Import {
    pub(super) async fn check_earlier(
        &mut self,
        history: &impl History,
        run: &mut Admitted,
    ) -> Result<(), Failure> {
        if self.means_repeats() || !run.keys.has_identity {
            return Ok(());
        }
        let Some(period) = run.earlier_period(history).await? else { return Ok(()) };
        let (mut payees, mut amounts) = (BTreeSet::new(), HashSet::new());
        let known: HashSet<AccountId> = run.accounts.values().copied().collect();
        for row in run.plan.seen.read()? {
            if let Some((_, (_, payee, minor))) = row?.unsent() {
                payees.extend(known.get(&payee).copied());
                amounts.insert(minor);
            }
        }
        let runs = RunLog::new(history, run.keys.run_log()).since(Time(0)).await?;
        let batches: HashSet<String> = runs.into_iter().map(|it| it.content).collect();
        let is_alike = async |paid: &PastPayment| Ok(amounts.contains(&paid.minor));
        let payees = Vec::from_iter(payees);
        let found = payments_of(history, &payees, Side::Credit, period, is_alike);
        let mut received: HashMap<(AccountId, u64), Vec<PastPayment>> = HashMap::new();
        for ((payee, _, minor), paid) in found.await? {
            received.entry((payee, minor)).or_default().extend(paid);
        }
        for row in run.plan.seen.read()? {
            // A paid row of the file accounts for its own payment.
            if let Some(((payer, payee, minor), at)) = row?.paid()
                && let Some(alike) = received.get_mut(&(payee, minor))
                && let Some(own) = alike.iter().position(|it| (it.counter, it.at) == (payer, at))
            {
                alike.swap_remove(own);
            }
        }
        let mut lines = Vec::new();
        for row in run.plan.seen.read()? {
            let row = row?;
            let Some((line, (payer, payee, minor))) = row.unsent() else { continue };
            let mut alike = received.get(&(payee, minor)).into_iter().flatten();
            let is_own =
                |paid: &PastPayment| paid.counter == payer || batches.contains(&paid.batch);
            lines.extend(alike.any(|paid| is_own(paid) && row.may_be(paid)).then_some(line));
        }
        self.stop_at(&lines, "a payment that an earlier release made in this namespace")
    }
}
