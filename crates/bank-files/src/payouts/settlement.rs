//! Posts, releases and returns payouts. The statement has the last word: what the bank has paid, the payer owes.

use app::exit::Failure;
use client::{Error, HoldState, Request};

use super::MARK;
use super::order::Payout;
use crate::formats::Verdict;
use crate::mirror::{Mirror, each, is_final};
use crate::text::clip;

/// A rejection is final for its key, so each run that tries again takes the next key. This allows a year of hourly runs.
pub(super) const ATTEMPTS_MAX: u32 = 10_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    Done,
    Unchanged,
    Blocked(String),
}

/// The bookmark that names a payout's debit or return, by the sign of the entry's amount.
pub(crate) fn claim_name(reference: &str, amount: i128) -> String {
    format!("{reference}/{}", if amount < 0 { "debit" } else { "return" })
}

struct Open {
    payout: Payout,
    /// By the entry itself, in an earlier run.
    is_claimed: bool,
    is_released: bool,
}

/// Of the payouts that an entry refers to, those that make up its amount. Empty if that is not certain.
pub(crate) async fn select(
    mirror: &Mirror,
    payouts: Vec<Payout>,
    item: &str,
    amount: i128,
) -> Result<Vec<Payout>, Failure> {
    // Banks take their charges out of a return.
    let may_be_less = amount > 0 && payouts.len() == 1;
    let open = each(payouts, async |payout| {
        let claim: Option<String> = mirror.get(&claim_name(&payout.reference, amount)).await?;
        let is_released = payout.read_hold(mirror).await?.state == HoldState::Voided;
        let open = Open { payout, is_claimed: claim.is_some(), is_released };
        Ok(claim.is_none_or(|claim| claim == item).then_some(open))
    });
    let open = open.await?;
    let choices: [&dyn Fn(&Open) -> bool; 4] = [
        &|it| it.is_claimed,
        &|_| true,
        // A bank either debits an order without its rejected payments, or credits them back.
        &|it| it.is_claimed || it.is_released == (amount > 0),
        &|it| it.payout.terms.amount == amount.abs(),
    ];
    for choice in choices {
        let chosen = open.iter().flatten().filter(|it| choice(it)).map(|it| &it.payout);
        let sum: i128 = chosen.clone().map(|payout| payout.terms.amount).sum();
        if sum == amount.abs() || may_be_less && sum > amount {
            return Ok(chosen.cloned().collect());
        }
    }
    Ok(Vec::new())
}

impl Payout {
    pub(super) fn label(&self, request: Request, kind: &str) -> Request {
        let memo = format!("{kind} {}", clip(&self.terms.id, 200));
        request.with_memo(memo).with_metadata([(MARK, &self.reference)])
    }

    pub(crate) async fn is_claimed(&self, mirror: &Mirror, sign: i128) -> Result<bool, Failure> {
        Ok(mirror.get::<String>(&claim_name(&self.reference, sign)).await?.is_some())
    }

    pub(super) async fn state(&self, mirror: &Mirror) -> Result<&'static str, Failure> {
        Ok(match self.read_hold(mirror).await?.state {
            _ if self.is_claimed(mirror, 1).await? => "returned",
            _ if self.is_claimed(mirror, -1).await? => "paid",
            HoldState::Posted => "paid",
            HoldState::Active => "held",
            HoldState::Voided | HoldState::Expired => "released",
        })
    }

    /// Books the payout's debit or, for a positive amount, its return. A return proves the debit, so it books both.
    pub(crate) async fn settle(&self, mirror: &Mirror, amount: i128) -> Result<Progress, Failure> {
        let (mut hold, mut progress) = (self.read_hold(mirror).await?, Progress::Unchanged);
        if hold.state == HoldState::Active {
            progress = self.send(mirror, "post", Request::post_hold(hold.id, None, false)).await?;
            hold = self.read_hold(mirror).await?;
        }
        if hold.state != HoldState::Active && hold.posted < hold.amount {
            let owed = mirror.money((hold.amount - hold.posted).into())?;
            let request = self.label(Request::transfer(hold.debit, mirror.id, owed), "Payout");
            progress = self.send(mirror, "collect", request).await?;
        }
        if amount < 0 || matches!(progress, Progress::Blocked(_)) {
            return Ok(progress);
        }
        let request =
            Request::transfer(mirror.id, hold.debit, mirror.money(amount.min(self.terms.amount))?);
        self.send(mirror, "refund", self.label(request, "Returned payout")).await
    }

    /// Acts on a status report.
    pub(crate) async fn answer(
        &self,
        mirror: &Mirror,
        verdict: Verdict,
    ) -> Result<Progress, Failure> {
        if verdict == Verdict::Pending {
            return Ok(Progress::Unchanged);
        }
        let id = self.read_hold(mirror).await?.id;
        let blocked = |why: &str| Ok(Progress::Blocked(format!("payout {}: {why}", self.terms.id)));
        match (verdict, self.state(mirror).await?) {
            (Verdict::Settled, "held") => {
                self.send(mirror, "post", Request::post_hold(id, None, false)).await
            }
            (Verdict::Rejected, "held") => self.send(mirror, "void", Request::void_hold(id)).await,
            (Verdict::Duplicate, "held") => blocked(
                "rejected as a duplicate; it stays held, since the bank may pay the first copy",
            ),
            (Verdict::Rejected, "paid") => {
                blocked("rejected after it was paid; the money returns when a statement shows it")
            }
            (Verdict::Settled, "released") => blocked(
                "settled after it was released; the payer is debited when a statement shows it",
            ),
            _ => Ok(Progress::Unchanged),
        }
    }

    /// Has the request posted at most once, over all runs.
    async fn send(
        &self,
        mirror: &Mirror,
        step: &str,
        mut request: Request,
    ) -> Result<Progress, Failure> {
        let blocked = |why| Progress::Blocked(format!("payout {}: {why}", self.terms.id));
        for attempt in 0..ATTEMPTS_MAX {
            request = request.with_key(mirror.key(&format!("{}/{step}/{attempt}", self.reference)));
            match mirror.client.send(&request).await {
                Ok(posted) if posted.replayed => return Ok(Progress::Unchanged),
                Ok(_) => return Ok(Progress::Done),
                Err(why @ Error::Rejected { replayed: true, .. }) if is_final(&why) => {}
                Err(why) => return mirror.explain(why).map(blocked),
            }
        }
        Ok(blocked(format!("rejected {ATTEMPTS_MAX} times")))
    }
}
