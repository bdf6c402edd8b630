//! The mirror's postings, and their comparison with the bank's balance.

use std::collections::{HashMap, HashSet};

use app::exit::Failure;
use client::{JournalKind, Side, ValuePosting};
use futures::{StreamExt, TryStreamExt};

use super::matching::{Candidate, DAYS_APART_MAX};
use super::report::{Finding, Kind};
use crate::day::Day;
use crate::mirror::{Mirror, each};
use crate::payouts::{self, claim_name};
use crate::register::{Action, Known};
use crate::text::squeeze;

/// The metadata key that marks a transfer made by a rule. Its value is the item.
pub(super) const MARK: &str = "bank_booking";
/// Bounds a run's memory.
const POSTINGS_MAX: usize = 2_000_000;

pub(super) struct Books {
    /// The balance before the first line, with the bank's sign.
    opening: i128,
    lines: Vec<ValuePosting>,
}

fn name(line: &ValuePosting) -> String {
    format!("{}/{}", line.posting.transfer, line.posting.leg)
}

fn amount(line: &ValuePosting) -> i128 {
    i128::from(line.posting.amount.minor()) * if line.posting.side == Side::Debit { 1 } else { -1 }
}

fn is_marked(line: &ValuePosting) -> bool {
    [MARK, payouts::MARK].iter().any(|mark| line.posting.metadata.contains_key(*mark))
}

/// The item that each matched posting belongs to.
fn matches(known: &Known) -> HashMap<&str, &String> {
    let pairs = known.decisions.iter().filter_map(|(item, decision)| match &decision.action {
        Action::Match { posting, .. } => Some((posting.as_str(), item)),
        Action::Book { .. } | Action::Settle { .. } => None,
    });
    pairs.collect()
}

impl Books {
    pub(super) async fn read(mirror: &Mirror, known: &Known, from: Day) -> Result<Self, Failure> {
        let postings = mirror.client.value_postings(mirror.id, Some(from.into()), None);
        let lines: Vec<_> = Box::pin(postings).take(POSTINGS_MAX + 1).try_collect().await?;
        if lines.len() > POSTINGS_MAX {
            let cause = format!("the mirror has more than {POSTINGS_MAX} postings since {from}");
            return Err(Failure::usage(cause).with_hint("leave out the oldest files"));
        }
        let opening = mirror.client.day_balances(mirror.id, from.plus(-1).into()).await?.value;
        Ok(Self { opening: -i128::from(opening), lines: without_undone(lines, known) })
    }

    /// The postings that someone else made, and that no entry has yet.
    pub(super) fn candidates(&self, known: &Known) -> Vec<Candidate> {
        let matched = matches(known);
        let free = self
            .lines
            .iter()
            .filter(|it| !is_marked(it) && !matched.contains_key(name(it).as_str()));
        let candidate = |line: &ValuePosting| {
            let (posting, date) = (&line.posting, Day::from(line.date));
            let values = posting.metadata.values().chain([&posting.memo]).map(String::as_str);
            Candidate {
                name: posting.transfer.to_string(),
                action: Action::Match { posting: name(line), date },
                amount: amount(line),
                dates: date.plus(-DAYS_APART_MAX)..=date.plus(DAYS_APART_MAX),
                references: values.chain(posting.memo.split_whitespace()).map(squeeze).collect(),
                account: Some(posting.counter),
                party_account: String::new(),
            }
        };
        free.map(candidate).collect()
    }

    /// The balance at the end of `to`, with each posting counted on the day of its entry at the bank. Also the postings of
    /// those days that have no entry.
    pub(super) async fn compare(
        &self,
        mirror: &Mirror,
        known: &Known,
        from: Day,
        to: Day,
    ) -> Result<(i128, Vec<Finding>), Failure> {
        let matched = matches(known);
        let items = each(&self.lines, async |line| {
            let metadata = &line.posting.metadata;
            match metadata.get(payouts::MARK) {
                Some(payout) => mirror.get(&claim_name(payout, amount(line))).await,
                None => {
                    Ok(metadata.get(MARK).or(matched.get(name(line).as_str()).copied()).cloned())
                }
            }
        });
        let (mut balance, mut findings) = (self.opening, Vec::new());
        for (line, item) in self.lines.iter().zip(items.await?).rev() {
            let date =
                item.as_ref().and_then(|item| known.date_of(item)).unwrap_or(line.date.into());
            balance += if date <= to { amount(line) } else { 0 };
            if item.is_none() && (from..=to).contains(&date) {
                let detail = format!("with {} {}", line.posting.counter, line.posting.memo);
                findings.push(Finding {
                    id: Some(line.posting.transfer.to_string()),
                    date: Some(date.to_string()),
                    amount: Some(amount(line)),
                    ..Kind::OnlyInBooks.finding(detail.trim())
                });
            }
        }
        Ok((balance, findings))
    }

    /// The balance at the end of a day by the postings' own value dates.
    pub(super) fn by_value_date(&self, day: Day) -> i128 {
        self.opening
            + self.lines.iter().filter(|it| Day::from(it.date) <= day).map(amount).sum::<i128>()
    }
}

/// Drops the transfers that another shard returned, and those that were reversed before they had an entry.
fn without_undone(lines: Vec<ValuePosting>, known: &Known) -> Vec<ValuePosting> {
    let matched = matches(known);
    let (mut originals, mut undone) = (HashMap::<_, Vec<_>>::new(), HashSet::new());
    for (at, line) in lines.iter().enumerate().rev() {
        let posting = &line.posting;
        let is_return = posting.kind == JournalKind::Return;
        let undoes = if is_return { Some(posting.transfer) } else { posting.reverses };
        match undoes.and_then(|id| originals.get_mut(&(id, -amount(line)))?.pop()) {
            Some((first, original))
                if (is_return || !is_marked(original))
                    && [original, line]
                        .iter()
                        .all(|it| !matched.contains_key(name(it).as_str())) =>
            {
                undone.extend([first, at]);
            }
            _ => originals.entry((posting.transfer, amount(line))).or_default().push((at, line)),
        }
    }
    lines
        .into_iter()
        .enumerate()
        .filter(|(at, _)| !undone.contains(at))
        .map(|(_, line)| line)
        .collect()
}
