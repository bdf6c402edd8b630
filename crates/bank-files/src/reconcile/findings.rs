//! Lists all that is open on the bank account, whichever files the run was given.

use std::collections::{HashMap, HashSet};

use super::books::{self, Books};
use super::identity::{Description, Descriptions};
use super::plan::Plan;
use super::report::{Doubt, Finding, Kind};
use super::{balance, gaps, restore};
use crate::day::Day;
use crate::mirror::Mirror;
use crate::payouts::Standing;
use crate::register::{Item, Register};
use crate::text::{clip, tidy};

/// A payout that the bank has not shown this long after its day is overdue. That covers a weekend and two holidays.
pub(super) const OVERDUE_DAYS: i16 = 7;

/// Enough for a reference, a sender and a SEPA payment's whole text.
const ABOUT_BYTES_MAX: usize = 400;

pub(super) struct Lister<'a> {
    pub(super) mirror: &'a Mirror,
    pub(super) register: &'a Register<'a>,
    pub(super) books: &'a Books,
    pub(super) descriptions: &'a Descriptions<'a>,
}

impl Lister<'_> {
    /// Returns the findings, and the first day that later runs must read for them and for what is not due yet.
    pub(super) fn list(
        &self,
        plan: &Plan,
        rejected: &HashMap<String, String>,
    ) -> (Vec<Finding>, Day) {
        let (known, today) = (&self.register.known, self.mirror.today());
        let stated = known.stretches.values().map(|it| it.days.1).max();
        let (mut findings, mut open_since) = (Vec::new(), stated.unwrap_or(today).min(today));
        let mut add = |day: Day, finding: Option<Finding>| {
            open_since = open_since.min(day);
            findings.extend(
                finding.map(|it| Finding { date: it.date.or(Some(day.to_string())), ..it }),
            );
        };
        for item in known.items() {
            let obstacle = rejected.get(item.id).map(|why| Doubt::new(Kind::NotBooked, why));
            if let Some(doubt) = plan.doubts.get(item.id).or(obstacle.as_ref()) {
                add(item.movement.date, Some(self.about(&item, doubt)));
            }
        }
        let contested: HashSet<_> =
            plan.doubts.values().flat_map(|it| &it.candidates).map(String::as_str).collect();
        for it in balance::strays(known, self.books) {
            let is_due = Some(it.date) <= stated && !contested.contains(it.transfer.as_str());
            let detail = format!("with {} {}", it.account, it.text.memo);
            add(
                it.date,
                is_due.then(|| Kind::OnlyInBooks.about(&it.transfer, it.amount, detail.trim())),
            );
        }
        for it in books::notified(known) {
            let is_due = Some(it.movement.date) < stated && !contested.contains(it.id);
            let why = "a notification booked it, and no statement has it";
            add(it.movement.date, is_due.then(|| Kind::OnlyInBooks.about(it.id, it.amount, why)));
        }
        for it in self.books.payouts.values().filter(|it| it.is_open()) {
            let is_contested =
                contested.contains(it.reference()) || contested.contains(&*it.payout.order);
            let finding = self
                .about_payout(it, stated)
                .filter(|it| it.kind != Kind::Overdue || !is_contested);
            add(
                it.earliest,
                finding.map(|finding| Finding { date: Some(it.due.to_string()), ..finding }),
            );
        }
        for it in known.unsettled().filter(|it| it.item.is_none() && !self.books.has(&it.reference))
        {
            let finding = Kind::UnknownPayout
                .finding("a status report names it, and the cluster has no record of it");
            add(it.date, Some(Finding { id: Some(it.reference.clone()), ..finding }));
        }
        for gap in gaps::find(self.register, self.mirror.currency) {
            let (id, date) = (Some(gap.id), Some(gap.days.1.to_string()));
            add(
                gap.days.0,
                Some(Finding { id, date, ..Kind::MissingStatement.finding(gap.detail) }),
            );
        }
        findings.extend(restore::finding(known));
        (findings, open_since)
    }

    /// `stated` is the last day that a statement covers.
    fn about_payout(&self, it: &Standing, stated: Option<Day>) -> Option<Finding> {
        let (due, id) = (it.due.plus(OVERDUE_DAYS), &it.payout.terms.id);
        let (kind, why) = if it.paid_ahead() != 0 {
            (Some(due) < stated).then(|| {
                (Kind::OnlyInBooks, format!("payout {id} is posted, and no statement has it"))
            })?
        } else if let Some(query) = &it.query {
            (Kind::Different, format!("payout {id}: {query}"))
        } else {
            (due < self.mirror.today())
                .then(|| (Kind::Overdue, format!("the bank has not paid payout {id}")))?
        };
        Some(kind.about(it.reference(), -it.amount(), why))
    }

    fn about(&self, item: &Item<'_>, doubt: &Doubt) -> Finding {
        let description = self.descriptions.best.get(item.id);
        let about = description.map(|Description { entry, .. }| {
            tidy(&format!(
                "{} {} {} {}",
                entry.references().next().unwrap_or_default(),
                entry.party,
                entry.party_account,
                if entry.text.is_empty() {
                    entry.other_references.join(" ")
                } else {
                    entry.text.clone()
                }
            ))
        });
        let detail = match about.filter(|it| !it.is_empty()) {
            Some(about) => format!("{} ({})", doubt.why, clip(&about, ABOUT_BYTES_MAX)),
            None => doubt.why.clone(),
        };
        Finding {
            source: description.map(Description::source),
            candidates: doubt.candidates.clone(),
            ..doubt.kind.about(item.id, item.amount, detail)
        }
    }
}
