//! Decides what each open item is, or says why that is in doubt. It does no IO.
//!
//! The steps go from the strongest evidence to the weakest, and each takes the items that it settles or doubts. So a rule
//! sees only what nothing else could explain.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use client::{AccountId, Currency};

use super::balance::Balance;
use super::books::Books;
use super::identity::Descriptions;
use super::proposals::Proposal;
use super::report::{Doubt, Kind};
use super::rules::{Rules, Ruling};
use super::{evidence, notifications, postings, restore, reversals};
use crate::register::{Item, Known, Share, Target, Unknown};
use crate::statement::{Entry, Nature};

/// An item without a decision.
pub(super) struct Open<'a> {
    pub(super) item: Item<'a>,
    /// `None` if no file of this run describes it.
    pub(super) entry: Option<&'a Entry>,
    pub(super) ruling: Ruling,
}

pub(super) enum Verdict {
    Is(Vec<Share>),
    /// It is these if a person accepts that.
    Proposed(Vec<Share>, Doubt),
    Doubt(Doubt),
}

impl Verdict {
    pub(super) fn whole(item: &Item<'_>, target: Target) -> Self {
        Self::Is(vec![Share { amount: item.amount, target }])
    }

    pub(super) fn booked_to(item: &Item<'_>, account: AccountId) -> Self {
        Self::whole(item, Target::Account(account.to_string()))
    }

    /// Leaves the decision to a person, who is shown the reason and these names.
    pub(super) fn proposed(
        self,
        why: impl Into<String>,
        names: impl IntoIterator<Item = impl Into<String>>,
    ) -> Self {
        match self {
            Self::Is(shares) => {
                Self::Proposed(shares, Doubt::new(Kind::Proposed, why).among(names))
            }
            other => other,
        }
    }
}

#[derive(Default)]
pub(super) struct Plan {
    pub(super) decisions: Vec<(String, Vec<Share>)>,
    pub(super) doubts: BTreeMap<String, Doubt>,
    pub(super) proposals: BTreeSet<Proposal>,
    pub(super) unknown: Vec<Unknown>,
}

pub(super) struct Planner<'a> {
    pub(super) known: &'a Known,
    pub(super) books: &'a Books,
    pub(super) rules: &'a Rules<'a>,
    pub(super) currency: Currency,
    accepted: &'a BTreeSet<Proposal>,
    /// The open fees, which reverse no wire.
    fees: HashSet<&'a str>,
    pub(super) open: Vec<Open<'a>>,
    pub(super) plan: Plan,
}

impl<'a> Planner<'a> {
    pub(super) fn new(
        known: &'a Known,
        books: &'a Books,
        rules: &'a Rules<'a>,
        descriptions: &Descriptions<'a>,
        accepted: &'a BTreeSet<Proposal>,
        currency: Currency,
    ) -> Self {
        let open = known.open_items().map(|item| {
            let entry = descriptions.entry(item.id);
            let ruling = match entry {
                None => Ruling::Unclear(Doubt::new(
                    Kind::OnlyAtBank,
                    "it is not booked; run its file again",
                )),
                // The text of a batch does not speak for the payments that its list leaves out.
                Some(_) if item.is_rest() || item.looks.is_batch => Ruling::unlisted(),
                Some(entry) => rules.ruling(entry),
            };
            Open { item, entry, ruling }
        });
        let open: Vec<_> = open.collect();
        let is_fee =
            |it: &Entry| it.nature == Nature::Charge && !it.is_return && it.contradiction.is_none();
        let fees =
            open.iter().filter(|it| it.entry.is_some_and(is_fee)).map(|it| it.item.id).collect();
        Self { known, books, rules, currency, accepted, fees, open, plan: Plan::default() }
    }

    /// `rejected` has the items whose booking the ledger has rejected in this run, with the reason.
    pub(super) fn plan(mut self, rejected: &HashMap<String, String>) -> Plan {
        let rules = self.rules;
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
        early.confirm_by_identity(&mut self);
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
            reversals::take_back(&mut self);
        }
        if self.plan.decisions.is_empty() {
            self.step(|it| (it.item.amount < 0).then(|| by_rules(rules, it)));
            self.book_credits();
        }
        self.plan
    }

    /// Takes the items for which there is a verdict.
    pub(super) fn step(&mut self, mut judge: impl FnMut(&Open<'a>) -> Option<Verdict>) {
        self.open.retain(|it| {
            let Some(verdict) = judge(it) else { return true };
            let id = it.item.id.to_owned();
            match verdict {
                Verdict::Is(shares) => self.plan.decisions.push((id, shares)),
                Verdict::Proposed(shares, doubt) => {
                    let proposal = Proposal::new(&id, &shares);
                    if self.accepted.contains(&proposal) {
                        self.plan.decisions.push((id, shares));
                    } else {
                        self.plan.proposals.insert(proposal);
                        self.plan.doubts.insert(id, doubt);
                    }
                }
                Verdict::Doubt(doubt) => drop(self.plan.doubts.insert(id, doubt)),
            }
            false
        });
    }

    /// Credits no more than the bank's balance allows, and no wire that an open debit may have taken back.
    fn book_credits(&mut self) {
        let Self { known, rules, accepted, .. } = *self;
        let decided: HashSet<_> = self.plan.decisions.iter().map(|it| it.0.as_str()).collect();
        let debits = known.open_items().filter(|it| it.amount < 0 && !decided.contains(it.id));
        let debits = debits.filter(|it| !self.fees.contains(it.id));
        let debits: HashMap<_, _> = debits.map(|it| (-it.amount, it)).collect();
        let balance = Balance::of(known, self.books);
        let mut room = balance.as_ref().map(|it| it.room(&decided));
        self.step(|open @ Open { item, .. }| {
            let verdict = by_rules(rules, open);
            let is_due = match &verdict {
                Verdict::Is(_) => true,
                Verdict::Proposed(shares, _) => accepted.contains(&Proposal::new(item.id, shares)),
                Verdict::Doubt(_) => return Some(verdict),
            };
            if let Some(debit) = debits.get(&item.amount).filter(|it| it.movement.days.1 >= item.movement.days.0) {
                let doubt = Doubt::new(Kind::NotBooked, "a debit of its amount may reverse it; settle that first");
                return Some(Verdict::Doubt(doubt.among([debit.id])));
            }
            let is_in_balance = balance.as_ref().is_some_and(|it| item.movement.days.0 <= it.head.0);
            if let Some(room) = room.as_mut().filter(|_| is_due && is_in_balance) {
                if item.amount > *room {
                    let why = "with it, the books would exceed the bank's balance; settle the debits and gaps first";
                    return Some(Verdict::Doubt(Doubt::new(Kind::NotBooked, why)));
                }
                *room -= item.amount;
            }
            Some(verdict)
        });
    }
}

fn by_rules(rules: &Rules<'_>, Open { item, entry, ruling }: &Open<'_>) -> Verdict {
    let proposed =
        |account, why| Verdict::booked_to(item, account).proposed(why, [rules.name(account)]);
    match ruling {
        Ruling::Proven(account) => Verdict::booked_to(item, *account),
        Ruling::Proposed(account, why) => proposed(*account, why.clone()),
        Ruling::Fallback(account) => {
            let caveat = entry.and_then(|it| rules.caveat(it));
            proposed(*account, caveat.unwrap_or_else(|| "only the fallback rule fits".to_owned()))
        }
        Ruling::Unclear(doubt) => Verdict::Doubt(doubt.clone()),
    }
}
