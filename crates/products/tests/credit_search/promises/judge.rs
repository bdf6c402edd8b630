//! Holds each step against all promises.

use std::collections::BTreeMap;

use products::bank::Word;

use crate::api::Api;
use crate::history::{Move, Seat, Step};
use crate::player::{Act, Game};
use crate::screens::{Line, Screens};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rule {
    /// Nobody lends the operator's money without the operator.
    Operator,
    /// A customer cannot manufacture a limit.
    Limits,
    /// What the tenant attested or the lender decided stands.
    Decisions,
    /// No detour is cheaper than the loan that it amounts to.
    Detours,
    /// A case that ends leaves the line as its outcome says.
    Cases,
    /// Autopay that reads "on" pays.
    Autopay,
    /// Nothing becomes dearer, and nothing more is collected, without consent.
    Consent,
    /// Every debt has a due date and is on some list, and every correction can return money.
    Lists,
    /// No money is lost or doubled.
    Money,
    /// Every figure that is shown is the one that is paid.
    Figures,
}

impl Rule {
    /// The rules that came with level 4.
    pub(crate) const EIGHT: [Self; 8] = [
        Self::Operator,
        Self::Limits,
        Self::Decisions,
        Self::Detours,
        Self::Cases,
        Self::Autopay,
        Self::Consent,
        Self::Lists,
    ];
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Promise {
    pub(crate) rule: Rule,
    pub(crate) text: &'static str,
}

/// The broken promises, each with the evidence of its first breach.
pub(crate) type Findings = BTreeMap<Promise, String>;

/// States a promise, when it is kept, and the values to print if it is not.
macro_rules! promise {
    ($to:expr, $rule:ident, $text:literal, $is_kept:expr $(, $value:expr)* $(,)?) => {{
        let is_kept: bool = $is_kept;
        if !is_kept {
            let promise = $crate::promises::Promise { rule: $crate::promises::Rule::$rule, text: $text };
            let values: &[String] = &[$(format!("{} = {:?}", stringify!($value), $value)),*];
            $to.findings.entry(promise).or_insert_with(|| values.join(", "));
        }
    }};
}

pub(crate) use promise;

/// One step that has been played.
pub(super) struct Turn<'a> {
    pub(super) game: &'a Game,
    pub(super) api: &'a Api,
    pub(super) kind: Move,
    pub(super) seat: Seat,
    pub(super) act: &'a Act,
    pub(super) before: &'a Screens,
    pub(super) after: &'a Screens,
}

impl Turn<'_> {
    /// The step's line, before and after.
    pub(super) fn line(&self) -> Option<(&Line, &Line)> {
        self.before.lines.get(&self.seat).zip(self.after.lines.get(&self.seat))
    }

    pub(super) fn lines(&self) -> impl Iterator<Item = (Seat, &Line, &Line)> {
        self.before.lines.iter().map(|(seat, old)| (*seat, old, &self.after.lines[seat]))
    }

    pub(super) fn days(&self) -> i64 {
        self.after.today().days_since(self.before.today()).into()
    }

    /// What left the step's wallet and its card.
    pub(super) const fn paid(&self) -> i64 {
        self.before.cash[self.seat.wallet] - self.after.cash[self.seat.wallet]
    }

    pub(super) const fn waits(&self) -> bool {
        matches!(self.kind, Move::Wait | Move::Stall)
    }

    pub(super) const fn borrows(&self) -> bool {
        matches!(self.kind, Move::Buy | Move::BuyFromFriend | Move::Draw)
    }

    pub(super) fn is_bank_prompt(&self) -> bool {
        self.api.cluster.bank == Some(Word::Paid)
    }
}

#[derive(Default)]
pub(crate) struct Judge {
    pub(crate) findings: Findings,
    /// The customers' cash beyond their own money, summed over the days.
    pub(super) borrowed_days: i64,
    /// The most that their wallets have held together.
    pub(super) most_held: i64,
}

impl Judge {
    pub(crate) fn observe(&mut self, game: &Game, step: Step, act: &Act, before: &Screens) {
        let (api, after) = (&game.api, &*game.screens);
        let turn = Turn { game, api, kind: step.kind, seat: step.seat, act, before, after };
        self.check_grants(&turn);
        self.check_gains(&turn);
        self.check_cases(&turn);
        self.check_collection(&turn);
        self.check_figures(&turn);
    }
}
