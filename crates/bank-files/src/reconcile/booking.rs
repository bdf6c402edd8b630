//! Carries out decisions. Every step can be repeated.

use std::collections::{BTreeMap, HashMap};

use app::exit::Failure;

use super::books::MARK;
use super::identity::Descriptions;
use super::report::Report;
use crate::cluster::{Command, Outcome, Text};
use crate::mirror::{Mirror, damaged, each};
use crate::payouts::{Progress, Standing};
use crate::register::{Decision, Item, Record, Register, Share, Target};
use crate::text::clip;

const MEMO_BYTES_MAX: usize = 256;

enum Executed {
    Steps(Vec<(Target, Progress)>),
    /// No money has moved, and none will under this decision. With the reason, unless another may be made at once.
    Withdrawn(Option<String>),
}

/// Carries out all that is decided and not done, also for runs that were killed. `rejected` gets the items that the ledger
/// would not book, which are not tried again in this run.
pub(super) async fn carry_out(
    mirror: &Mirror,
    register: &mut Register<'_>,
    descriptions: &Descriptions<'_>,
    rejected: &mut HashMap<String, String>,
    report: &mut Report,
) -> Result<(), Failure> {
    let (known, mut turns) = (&register.known, BTreeMap::<_, Vec<_>>::new());
    for item in
        known.items().filter(|it| !known.done.contains(it.id) && !rejected.contains_key(it.id))
    {
        let Some(decision) = known.decisions.get(item.id) else { continue };
        // A day's wires may fund its charges, and its returns follow their payouts.
        let is_payout = |it: &Share| matches!(it.target, Target::Payout(_) | Target::Claimed(_));
        let is_second = (item.amount > 0) == decision.shares().iter().any(is_payout);
        turns
            .entry((item.movement.date, is_second, item.amount > 0))
            .or_default()
            .push((item, decision));
    }
    let mut records = Vec::new();
    for turn in turns.into_values() {
        let results = each(&turn, async |(item, decision)| {
            Box::pin(execute(mirror, item, decision, descriptions)).await
        });
        for ((item, decision), result) in turn.iter().zip(results.await?) {
            let id = item.id.to_owned();
            let steps = match result {
                Executed::Steps(steps) => steps,
                Executed::Withdrawn(why) => {
                    rejected.extend(why.map(|why| (id, why)));
                    records.push(((*decision).clone(), Record::Withdrawn((*decision).clone())));
                    continue;
                }
            };
            let mut transfers = Vec::new();
            for (target, progress) in steps {
                if progress.is_new {
                    report.count(item.id, &target, item.amount);
                }
                rejected.extend(progress.obstacle.map(|why| (id.clone(), why)));
                transfers.extend(progress.transfers);
            }
            if !rejected.contains_key(&id) {
                records.push(((*decision).clone(), Record::Done { item: id, transfers }));
            }
        }
    }
    let recorded = register.update(|known| {
        for (decision, record) in &records {
            // Another run may have replaced a dismissal meanwhile, and its decision is not done yet.
            if known.decisions.get(&decision.item) == Some(decision) {
                known.add(record.clone());
            }
        }
    });
    recorded.await
}

async fn execute(
    mirror: &Mirror,
    item: &Item<'_>,
    decision: &Decision,
    descriptions: &Descriptions<'_>,
) -> Result<Executed, Failure> {
    let (shares, date) = (decision.shares(), item.movement.date);
    let key = format!("{}/{}", item.id, decision.attempt);
    let transfer = |account: &str, amount| {
        let entry = descriptions.entry(item.id);
        let memo = entry
            .map(|it| it.references().next().filter(|_| it.text.is_empty()).unwrap_or(&it.text));
        let memo = clip(memo.unwrap_or_default(), MEMO_BYTES_MAX).to_owned();
        let text = Text { memo, metadata: [(MARK.to_owned(), item.id.to_owned())].into() };
        let account = account.parse().map_err(|_| damaged(item.id))?;
        Ok::<_, Failure>(Command::Transfer { account, amount, date: mirror.value_date(date), text })
    };
    // A rejected booking is decided again, so that new rules apply to it.
    if let [Share { amount, target: target @ Target::Account(account) }] = &shares[..] {
        return Ok(match mirror.send(&key, transfer(account, *amount)?).await? {
            Outcome::Rejected { why, is_replayed } => {
                Executed::Withdrawn((!is_replayed).then_some(why))
            }
            outcome => Executed::Steps(vec![(target.clone(), outcome.into())]),
        });
    }
    let steps = each(shares, async |Share { amount, target }| {
        let progress = match &target {
            Target::Posting(_) | Target::Notified(_) => vec![Progress::default()],
            Target::Account(account) => {
                vec![mirror.retry(&key, &transfer(account, amount)?).await?.into()]
            }
            Target::Payout(reference) => {
                let payout = Standing::read_all(mirror, reference)
                    .await?
                    .pop()
                    .ok_or_else(|| damaged(reference))?;
                Vec::from_iter(Box::pin(payout.settle(mirror, item.id, amount, date)).await?)
            }
            Target::Claimed(reference) => Box::pin(finish_claimed(mirror, reference, item)).await?,
        };
        Ok(progress.into_iter().map(|it| (target.clone(), it)).collect::<Vec<_>>())
    });
    let steps = steps.await?;
    if !steps.is_empty() && steps.iter().all(Vec::is_empty) {
        return Ok(Executed::Withdrawn(None));
    }
    let taken = || {
        (
            Target::Claimed(String::new()),
            Progress::blocked("another entry has settled one of its payouts"),
        )
    };
    Ok(Executed::Steps(
        steps.into_iter().flat_map(|it| if it.is_empty() { vec![taken()] } else { it }).collect(),
    ))
}

/// Empty unless the item has claimed payouts for all of its amount.
async fn finish_claimed(
    mirror: &Mirror,
    reference: &str,
    item: &Item<'_>,
) -> Result<Vec<Progress>, Failure> {
    let mut claimed = Standing::read_all(mirror, reference).await?;
    claimed.retain(|it| it.claim(item.amount) == Some(item.id));
    if claimed.iter().map(Standing::amount).sum::<i128>() < item.amount.abs() {
        return Ok(Vec::new());
    }
    let steps = each(&claimed, async |it| {
        let amount = item.amount.signum() * it.amount().min(item.amount.abs());
        it.settle(mirror, item.id, amount, item.movement.date).await
    });
    Ok(steps.await?.into_iter().flatten().collect())
}
