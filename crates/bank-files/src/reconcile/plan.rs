//! Decides what each open item is, or says why that is in doubt. It does no IO.
//!
//! The steps go from the strongest evidence to the weakest, and each takes the items that it settles or doubts. So a rule
//! sees only what nothing else could explain.

use std::collections::{BTreeMap, HashMap};

use client::{AccountId, Currency};

use super::balance::Balance;
use super::books::Books;
use super::identity::Descriptions;
use super::report::{Doubt, Kind};
use super::rules::{Rules, Ruling};
use super::{evidence, notifications, postings, restore};
use crate::register::{Item, Known, Share, Target, Unknown};
use crate::statement::Entry;

/// An item without a decision.
pub(super) struct Open<'a> {
    pub(super) item: Item<'a>,
    /// `None` if no file of this run describes it.
    pub(super) entry: Option<&'a Entry>,
    pub(super) ruling: Ruling,
}

pub(super) enum Verdict {
    Is(Vec<Share>),
    Doubt(Doubt),
}

impl Verdict {
    pub(super) fn whole(item: &Item<'_>, target: Target) -> Self {
        Self::Is(vec![Share { amount: item.amount, target }])
    }

    pub(super) fn booked_to(item: &Item<'_>, account: AccountId) -> Self {
        Self::whole(item, Target::Account(account.to_string()))
    }
}

#[derive(Default)]
pub(super) struct Plan {
    pub(super) decisions: Vec<(String, Vec<Share>)>,
    pub(super) doubts: BTreeMap<String, Doubt>,
    pub(super) unknown: Vec<Unknown>,
}

pub(super) struct Planner<'a> {
    pub(super) known: &'a Known,
    pub(super) books: &'a Books,
    pub(super) rules: &'a Rules<'a>,
    pub(super) currency: Currency,
    pub(super) open: Vec<Open<'a>>,
    pub(super) plan: Plan,
}

impl<'a> Planner<'a> {
    pub(super) fn new(
        known: &'a Known,
        books: &'a Books,
        rules: &'a Rules<'a>,
        descriptions: &Descriptions<'a>,
        currency: Currency,
    ) -> Self {
        let open = known.open_items().map(|item| {
            let entry = descriptions.entry(item.id);
            // The text of a batch does not speak for the payments that its list leaves out.
            let ruling = match entry {
                _ if item.is_rest() => rules.fallback(item.amount, true),
                Some(entry) if !entry.is_return => rules.ruling(entry),
                _ => Ruling::Silent,
            };
            Open { item, entry, ruling }
        });
        Self { known, books, rules, currency, open: open.collect(), plan: Plan::default() }
    }

    /// `rejected` has the items whose booking the ledger has rejected in this run, with the reason.
    pub(super) fn plan(mut self, rejected: &HashMap<String, String>) -> Plan {
        let mut postings = postings::Postings::new(self.known, self.books);
        postings.match_by_id(&mut self);
        self.step(|it| {
            let why = "it may be another report of an entry that is known";
            let doubt = Doubt::new(Kind::Ambiguous, why).among(it.item.rivals());
            (!it.item.rivals().is_empty()).then_some(Verdict::Doubt(doubt))
        });
        self.step(|it| {
            Some(Verdict::Doubt(Doubt::new(Kind::NotBooked, rejected.get(it.item.id)?)))
        });
        let mut early = notifications::Early::new(self.known);
        early.confirm_by_reference(&mut self);
        evidence::by_reference(&mut self);
        restore::doubt_debits(&mut self);
        postings.match_by_reference(&mut self);
        early.confirm_or_doubt(&mut self);
        // What is decided so far changes which payouts and postings are left, so they are read again first.
        if self.plan.decisions.is_empty() {
            postings.match_by_amount(&mut self);
            evidence::by_amount(&mut self);
        }
        if self.plan.decisions.is_empty() {
            self.take_back();
            self.book_by_rules();
        }
        self.plan
    }

    /// Takes the items for which there is a verdict.
    pub(super) fn step(&mut self, mut judge: impl FnMut(&Open<'a>) -> Option<Verdict>) {
        self.open.retain(|it| {
            let id = || it.item.id.to_owned();
            match judge(it) {
                Some(Verdict::Is(shares)) => self.plan.decisions.push((id(), shares)),
                Some(Verdict::Doubt(doubt)) => drop(self.plan.doubts.insert(id(), doubt)),
                None => return true,
            }
            false
        });
    }

    /// A reversal undoes the only other item with its sender's reference, if that has its amount and no sign
    /// of being another sender's.
    fn take_back(&mut self) {
        let (known, mut by_reference) = (self.known, HashMap::<_, Vec<_>>::new());
        if self.open.iter().any(|it| it.entry.is_some_and(|entry| entry.is_return)) {
            for it in known.items().filter(|it| !it.is_notified() && !known.is_repeat(it.id)) {
                by_reference.entry(it.looks.reference).or_default().push(it);
            }
        }
        let rules = self.rules;
        self.step(|Open { item, entry, .. }| {
            let entry = entry.filter(|it| it.is_return)?;
            let ruling = rules.ruling(&Entry { amount: -entry.amount, ..entry.clone() });
            let alike = item.looks.reference.and_then(|it| by_reference.get(&Some(it)));
            let account = match alike.map(Vec::as_slice) {
                Some([one, other])
                    if one.amount == -other.amount && !one.looks.contradict(other.looks) =>
                {
                    known.account_of(if one.id == item.id { other.id } else { one.id })
                }
                _ => None,
            };
            let account = account
                .filter(|it| !matches!(ruling, Ruling::Named(other) if other.to_string() != *it));
            let why = "it is a return or reversal, and fits no payout or booking";
            Some(account.map_or_else(
                || Verdict::Doubt(Doubt::new(Kind::OnlyAtBank, why)),
                |account| Verdict::whole(item, Target::Account(account)),
            ))
        });
    }

    fn book_by_rules(&mut self) {
        let balance = Balance::of(self.known, self.books);
        let mut room = balance.as_ref().map(Balance::room);
        self.step(|Open { item, entry, ruling }| {
            let doubt = |kind, why| Some(Verdict::Doubt(Doubt::new(kind, why)));
            let account = match ruling {
                Ruling::Unclear(doubt) => return Some(Verdict::Doubt(doubt.clone())),
                _ if entry.is_none() => {
                    return doubt(Kind::OnlyAtBank, "it is not booked; run its file again");
                }
                Ruling::Silent => return doubt(Kind::OnlyAtBank, "no posting or rule fits"),
                Ruling::Named(account) | Ruling::Fallback(account) => *account,
            };
            let is_in_balance =
                balance.as_ref().is_some_and(|it| item.movement.days.0 <= it.head.0);
            if let Some(room) = room.as_mut().filter(|_| item.amount > 0 && is_in_balance) {
                if item.amount > *room {
                    return doubt(
                        Kind::NotBooked,
                        "with it, the books would exceed the bank's closing balance",
                    );
                }
                *room -= item.amount;
            }
            Some(Verdict::booked_to(item, account))
        });
    }
}
