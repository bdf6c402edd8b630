//! Posts, releases and returns payouts. The statement has the last word: what the bank has paid, the payer owes.

use app::exit::Failure;
use client::HoldState;

use super::order::{Milestone, Order, Payout};
use super::party::Party;
use crate::cluster::{Command, Hold, Outcome};
use crate::day::Day;
use crate::formats::Verdict;
use crate::mirror::{Mirror, damaged, each};

/// A payout, and where it stands.
#[derive(Debug)]
pub(crate) struct Standing {
    pub(crate) payout: Payout,
    hold: Hold,
    /// `None` once the payer is erased.
    pub(crate) payee: Option<Party>,
    /// The first day on which the bank can have paid it, and the day on which it should.
    pub(crate) earliest: Day,
    pub(crate) due: Day,
    /// The items that have claimed it.
    debited_by: Option<String>,
    pub(crate) returned_by: Option<String>,
    /// What a status report has left open, as long as it is held.
    pub(crate) query: Option<String>,
}

/// What one or more requests came to.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// This run made one of them.
    pub(crate) is_new: bool,
    pub(crate) transfers: Vec<String>,
    pub(crate) obstacle: Option<String>,
}

impl Progress {
    pub(crate) fn blocked(why: impl Into<String>) -> Self {
        Self { obstacle: Some(why.into()), ..Self::default() }
    }

    fn then(self, next: Self) -> Self {
        Self { transfers: [self.transfers, next.transfers].concat(), ..next }
    }
}

impl From<Outcome> for Progress {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Posted { id, is_replayed } => {
                Self { is_new: !is_replayed, transfers: vec![id], obstacle: None }
            }
            Outcome::Rejected { why, .. } | Outcome::Refused { why } => Self::blocked(why),
        }
    }
}

/// The bookmark that names a payout's debit or return, by the sign of the entry's amount.
fn claim_name(reference: &str, amount: i128) -> String {
    format!("{reference}/{}", if amount < 0 { "debit" } else { "return" })
}

fn query_name(reference: &str) -> String {
    format!("{reference}/query")
}

/// Records that an item has paid a payout which the cluster has lost.
pub(crate) async fn mark_as_paid(
    mirror: &Mirror,
    reference: &str,
    item: &str,
) -> Result<(), Failure> {
    mirror.put(&claim_name(reference, -1), &item).await.map(drop)
}

/// The item that has paid a payout which the cluster has lost.
pub(crate) async fn paying_item(
    mirror: &Mirror,
    reference: &str,
) -> Result<Option<String>, Failure> {
    mirror.get(&claim_name(reference, -1)).await
}

/// Records that a table has this row, and that it waits because the cluster may have lost its payout.
pub(super) async fn mark_as_waiting(mirror: &Mirror, reference: &str) -> Result<(), Failure> {
    mirror.put(&format!("{reference}/waits"), &true).await.map(drop)
}

pub(crate) async fn has_waited(mirror: &Mirror, reference: &str) -> Result<bool, Failure> {
    mirror.has(&format!("{reference}/waits")).await
}

pub(super) async fn is_marked_as_paid(mirror: &Mirror, reference: &str) -> Result<bool, Failure> {
    mirror.has(&claim_name(reference, -1)).await
}

impl Standing {
    /// The payout with this reference, or all payouts of the order with it.
    pub(crate) async fn read_all(mirror: &Mirror, reference: &str) -> Result<Vec<Self>, Failure> {
        let Some((order, payouts)) = Payout::all(mirror, reference).await? else {
            return Ok(Vec::new());
        };
        each(payouts, async |payout| Self::read(mirror, &order, payout).await).await
    }

    pub(super) async fn read(
        mirror: &Mirror,
        order: &Order,
        payout: Payout,
    ) -> Result<Self, Failure> {
        let created = Day::parse(&order.created).map_err(|_| damaged(&payout.order))?;
        let hold = mirror.cluster.hold(&payout.hold).await?;
        let details = payout.terms.details(&hold);
        let query = match hold.state {
            HoldState::Active => mirror.get(&query_name(&payout.reference)).await?,
            _ => None,
        };
        Ok(Self {
            query,
            payee: details.map(|it| it.payee),
            // The time of creation is in UTC, and the bank's day may be the one before.
            earliest: order.date.min(created.plus(-1)),
            due: order.date.max(created),
            debited_by: mirror.get(&claim_name(&payout.reference, -1)).await?,
            returned_by: mirror.get(&claim_name(&payout.reference, 1)).await?,
            hold,
            payout,
        })
    }

    pub(crate) fn reference(&self) -> &str {
        &self.payout.reference
    }

    pub(crate) const fn amount(&self) -> i128 {
        self.payout.terms.amount
    }

    pub(super) const fn hold(&self) -> &Hold {
        &self.hold
    }

    /// The item that has claimed its debit or, for a positive amount, its return.
    pub(crate) fn claim(&self, amount: i128) -> Option<&str> {
        if amount < 0 { self.debited_by.as_deref() } else { self.returned_by.as_deref() }
    }

    pub(crate) fn is_free_for(&self, item: &str, amount: i128) -> bool {
        self.claim(amount).is_none_or(|claim| claim == item)
    }

    pub(crate) fn is_held(&self) -> bool {
        self.hold.state == HoldState::Active
    }

    pub(crate) fn is_released(&self) -> bool {
        self.hold.state == HoldState::Voided && self.hold.posted == 0
    }

    /// Whether a statement should still show its debit.
    pub(crate) fn is_open(&self) -> bool {
        self.debited_by.is_none() && (self.paid_ahead() != 0 || self.is_held())
    }

    /// What the payer has paid although no statement has shown the debit.
    pub(crate) const fn paid_ahead(&self) -> i128 {
        match (&self.debited_by, &self.returned_by) {
            (Some(_), _) => 0,
            (None, Some(_)) => self.amount(),
            (None, None) => self.hold.posted,
        }
    }

    pub(super) const fn state(&self) -> &'static str {
        match self.hold.state {
            _ if self.returned_by.is_some() => "returned",
            _ if self.debited_by.is_some() => "paid",
            HoldState::Posted => "paid",
            HoldState::Active => "held",
            HoldState::Voided | HoldState::Expired => "released",
        }
    }

    /// Books the payout's debit or, for a positive amount, its return. A return proves the debit, so it books both.
    /// `None` if another item has claimed it.
    pub(crate) async fn settle(
        &self,
        mirror: &Mirror,
        item: &str,
        amount: i128,
        day: Day,
    ) -> Result<Option<Progress>, Failure> {
        if !mirror.put(&claim_name(self.reference(), amount), &item).await? {
            return Ok(None);
        }
        let (mut hold, mut progress) = (self.hold.clone(), Progress::default());
        // For a hold that is posted already, this tells by which transfer.
        if matches!(hold.state, HoldState::Active | HoldState::Posted) {
            progress = self.post(mirror, day).await?;
            hold = mirror.cluster.hold(&self.payout.hold).await?;
        }
        let owed = self.amount() - hold.posted;
        if hold.state != HoldState::Active {
            progress.obstacle = None;
            if owed > 0 {
                progress =
                    progress.then(self.transfer(mirror, ("collect", "Payout"), -owed, day).await?);
            }
        }
        if amount > 0 && progress.obstacle.is_none() {
            progress = progress
                .then(self.transfer(mirror, ("refund", "Returned payout"), amount, day).await?);
        }
        Ok(Some(progress))
    }

    /// Acts on a status report.
    pub(crate) async fn answer(
        &self,
        mirror: &Mirror,
        verdict: Verdict,
        code: &str,
        day: Day,
    ) -> Result<Progress, Failure> {
        let blocked = |why: &str| Ok(self.explained(Progress::blocked(why)));
        match (verdict, self.state()) {
            (Verdict::Settled, "held") => self.post(mirror, day).await,
            (Verdict::Rejected, "held") => {
                Milestone::Rejected.reach(mirror, self.reference()).await?;
                self.release(mirror).await
            }
            (Verdict::Unclear(why), "held") => {
                let why = format!(
                    "{why}, so it stays held; ask the bank, and do not pay it under a new id"
                );
                mirror.put(&query_name(self.reference()), &format!("{why} ({code})")).await?;
                blocked(&why)
            }
            (Verdict::Rejected, "paid") => {
                blocked("rejected after it was paid; the money returns when a statement shows it")
            }
            (Verdict::Settled, "released") => blocked(
                "settled after it was released; the payer is debited when a statement shows it",
            ),
            _ => Ok(Progress::default()),
        }
    }

    pub(crate) async fn release(&self, mirror: &Mirror) -> Result<Progress, Failure> {
        self.send(mirror, "void", &Command::Void { hold: self.payout.hold.clone() }).await
    }

    async fn post(&self, mirror: &Mirror, day: Day) -> Result<Progress, Failure> {
        let (hold, date) = (self.payout.hold.clone(), mirror.value_date(day));
        self.send(mirror, "post", &Command::Post { hold, date }).await
    }

    async fn transfer(
        &self,
        mirror: &Mirror,
        (step, kind): (&str, &str),
        amount: i128,
        day: Day,
    ) -> Result<Progress, Failure> {
        let terms = &self.payout.terms;
        let account = terms.payer.parse().map_err(|_| damaged(self.reference()))?;
        let (date, text) = (mirror.value_date(day), terms.label(kind, self.reference(), None));
        self.send(mirror, step, &Command::Transfer { account, amount, date, text }).await
    }

    async fn send(
        &self,
        mirror: &Mirror,
        step: &str,
        command: &Command,
    ) -> Result<Progress, Failure> {
        Ok(self.explained(
            mirror.retry(&format!("{}/{step}", self.reference()), command).await?.into(),
        ))
    }

    fn explained(&self, progress: Progress) -> Progress {
        let obstacle =
            progress.obstacle.map(|why| format!("payout {}: {why}", self.payout.terms.id));
        Progress { obstacle, ..progress }
    }
}
