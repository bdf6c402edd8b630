//! Decides what each open item is: by reference, then by amount and date, then by the user's rules.
//!
//! A match needs an item with one candidate that no other item wants. An item with a candidate is never booked by a rule.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::RangeInclusive;

use client::{AccountId, Currency};

use super::item::Item;
use super::report::{Finding, Kind};
use crate::day::Day;
use crate::profile::Profile;
use crate::register::{Action, Known, movement_of};
use crate::text::{clip, contradict, squeeze};

/// Covers a weekend between the books and the bank.
pub(super) const DAYS_APART_MAX: i16 = 3;
/// A shorter reference would match by chance.
const REFERENCE_CHARS_MIN: usize = 4;
const MEMO_BYTES_MAX: usize = 256;

/// A posting, payout or payment order that waits for its entry.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub(super) name: String,
    pub(super) action: Action,
    pub(super) amount: i128,
    pub(super) dates: RangeInclusive<Day>,
    pub(super) references: BTreeSet<String>,
    pub(super) account: Option<AccountId>,
    pub(super) party_account: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    Id,
    Reference,
    ReferenceWithOtherAmount,
    AmountAndDate,
}

pub(super) struct Matcher<'a> {
    pub(super) profile: &'a Profile,
    /// The account that each name in the rules means.
    pub(super) accounts: &'a BTreeMap<&'a str, AccountId>,
    pub(super) currency: Currency,
    /// The value dates that the ledger accepts.
    pub(super) open_period: RangeInclusive<Day>,
    /// Items that name a payout but do not fit it, with the reason.
    pub(super) disputed: HashMap<String, String>,
}

impl Matcher<'_> {
    /// Returns the findings, and the names of the candidates that they concern.
    pub(super) fn decide(
        &self,
        known: &mut Known,
        mut open: Vec<Item<'_>>,
        mut free: Vec<Candidate>,
    ) -> (Vec<Finding>, HashSet<String>) {
        let (mut findings, mut contested) = (Vec::new(), HashSet::new());
        for pass in [Pass::Id, Pass::Reference, Pass::ReferenceWithOtherAmount, Pass::AmountAndDate]
        {
            let index = index(pass, &free);
            let candidates = |item: &Item<'_>| -> BTreeMap<usize, &Candidate> {
                let near = keys(pass, item).into_iter().filter_map(|key| index.get(&key)).flatten();
                near.copied().filter(|(_, it)| self.fits(pass, item, it)).collect()
            };
            let (mut rivals, mut taken) = (HashMap::<usize, usize>::new(), HashSet::new());
            for (at, _) in open.iter().flat_map(candidates) {
                *rivals.entry(at).or_default() += 1;
            }
            open.retain(|item| {
                let found = candidates(item);
                let Some((at, first)) = found.first_key_value() else { return true };
                let names: Vec<_> = found.values().take(5).map(|it| it.name.clone()).collect();
                let (kind, why) = if pass == Pass::ReferenceWithOtherAmount {
                    (
                        Kind::Different,
                        format!(
                            "{} has its reference, but is {}",
                            first.name,
                            self.currency.display(first.amount)
                        ),
                    )
                } else if found.len() > 1 {
                    (
                        Kind::Ambiguous,
                        format!("it has {} candidates: {}", found.len(), names.join(", ")),
                    )
                } else if rivals.get(at) != Some(&1) || contested.contains(&first.name) {
                    (Kind::Ambiguous, format!("another entry fits {} too", first.name))
                } else if pass == Pass::AmountAndDate && self.is_ruled_elsewhere(item, first) {
                    (
                        Kind::Ambiguous,
                        format!("{} fits, but a rule names another account", first.name),
                    )
                } else {
                    known.decide(&item.id, item.entry.amount, first.action.clone());
                    taken.insert(*at);
                    return false;
                };
                findings.push(item.finding(kind, &why));
                contested.extend(names);
                false
            });
            free = free
                .into_iter()
                .enumerate()
                .filter(|(at, _)| !taken.contains(at))
                .map(|(_, it)| it)
                .collect();
        }
        for item in open {
            match self.by_rule(&item) {
                Ok(action) => known.decide(&item.id, item.entry.amount, action),
                Err((kind, why)) => findings.push(item.finding(kind, &why)),
            }
        }
        (findings, contested)
    }

    /// Replaces the parts of each untouched batch by the batch, if the books may have it as one sum.
    pub(super) fn join_batches<'i>(
        &self,
        known: &Known,
        movements: &[Item<'i>],
        open: &mut Vec<Item<'i>>,
        candidates: &[Candidate],
    ) {
        for batch in movements.iter().filter(|it| !it.entry.parts.is_empty()) {
            let references = keys(Pass::Reference, batch);
            let fits = |it: &Candidate| {
                it.amount == batch.entry.amount
                    && it.account.is_some()
                    && (self.fits(Pass::AmountAndDate, batch, it)
                        || references.iter().any(|key| it.references.contains(key)))
            };
            if known.decisions_of(&batch.id).next().is_none() && candidates.iter().any(fits) {
                open.retain(|item| movement_of(&item.id) != batch.id);
                open.push(batch.clone());
            }
        }
    }

    fn fits(&self, pass: Pass, item: &Item<'_>, candidate: &Candidate) -> bool {
        let entry = item.entry;
        let is_near =
            [entry.date(), entry.value_date].iter().any(|it| candidate.dates.contains(it));
        match (pass, &candidate.action) {
            (Pass::Id | Pass::Reference, _) => entry.amount == candidate.amount,
            (Pass::ReferenceWithOtherAmount, _) => true,
            (Pass::AmountAndDate, Action::Settle { .. }) => {
                is_near
                    && entry.end_to_end.is_empty()
                    && entry.is_return == (entry.amount > 0)
                    && !contradict(&entry.party_account, &candidate.party_account)
                    && !self.disputed.contains_key(&item.id)
            }
            (Pass::AmountAndDate, _) => is_near && !self.disputed.contains_key(&item.id),
        }
    }

    fn is_ruled_elsewhere(&self, item: &Item<'_>, candidate: &Candidate) -> bool {
        let mut rules =
            self.profile.rules_for(item.entry).into_iter().filter(|it| !it.is_fallback());
        !item.is_doubtful
            && !item.entry.is_return
            && rules
                .any(|rule| self.accounts.get(rule.account.as_str()) != candidate.account.as_ref())
    }

    fn by_rule(&self, item: &Item<'_>) -> Result<Action, (Kind, String)> {
        let entry = item.entry;
        if let Some(why) = self.disputed.get(&item.id) {
            return Err((Kind::Different, why.clone()));
        }
        if item.is_doubtful {
            return Err((
                Kind::Ambiguous,
                "it cannot be told from the entries that another file has for this day".into(),
            ));
        }
        if !entry.parts.is_empty() {
            return Err((
                Kind::Ambiguous,
                "another entry has taken the posting that fits this batch".into(),
            ));
        }
        if entry.is_return {
            return Err((
                Kind::OnlyAtBank,
                "it is a return or reversal, and fits no payout".into(),
            ));
        }
        let names = self.profile.rules_for(entry).into_iter().map(|rule| rule.account.as_str());
        let accounts: BTreeMap<_, _> =
            names.filter_map(|name| Some((self.accounts.get(name)?, name))).collect();
        match Vec::from_iter(accounts)[..] {
            [] => Err((Kind::OnlyAtBank, "no posting or rule fits".into())),
            [(account, _)] => {
                let memo = entry
                    .references()
                    .next()
                    .filter(|_| entry.text.is_empty())
                    .unwrap_or(&entry.text);
                Ok(Action::Book {
                    account: account.to_string(),
                    memo: clip(memo, MEMO_BYTES_MAX).to_owned(),
                    value_date: Some(entry.date()).filter(|date| self.open_period.contains(date)),
                })
            }
            [(_, one), (_, other), ..] => {
                Err((Kind::Ambiguous, format!("rules name both {one} and {other}")))
            }
        }
    }
}

fn index(pass: Pass, candidates: &[Candidate]) -> HashMap<String, Vec<(usize, &Candidate)>> {
    let mut index = HashMap::<_, Vec<_>>::new();
    for (at, it) in candidates.iter().enumerate() {
        let keys = if pass == Pass::AmountAndDate {
            [it.amount.to_string()].into()
        } else {
            it.references.clone()
        };
        keys.into_iter().for_each(|key| index.entry(key).or_default().push((at, it)));
    }
    index
}

fn keys(pass: Pass, item: &Item<'_>) -> Vec<String> {
    match pass {
        Pass::Id => vec![squeeze(&item.id)],
        Pass::AmountAndDate => vec![item.entry.amount.to_string()],
        Pass::Reference | Pass::ReferenceWithOtherAmount => {
            let references = item.entry.references().chain([item.id.as_str()]).map(squeeze);
            references.filter(|it| it.len() >= REFERENCE_CHARS_MIN).collect()
        }
    }
}
