//! Plays one history, and its twin if it has one.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;

use wire::proto::v1::{CreditAutopay, CreditLine};

use crate::history::{History, Move, Step};
use crate::player::{Act, Game};
use crate::promises::{Findings, Judge, promise};
use crate::screens::minor;

type Condition = (&'static str, fn(&CreditLine) -> bool);

/// What a line can have at the raise, besides its state.
pub(crate) const CONDITIONS: [Condition; 8] = [
    ("a bill", |it| !it.open_bills.is_empty()),
    ("a plan", |it| !it.open_plans.is_empty()),
    ("a dispute", |it| !it.disputes.is_empty()),
    ("a request", |it| it.restructuring_request.is_some()),
    ("a pending activity", |it| !it.pending.is_empty()),
    ("written-off debt", |it| minor(&it.written_off) > 0),
    ("an imported loan", |it| it.decision_id == "import"),
    ("autopay", |it| it.autopay() != CreditAutopay::Off),
];

/// The moves after a raise. They borrow nothing new, and give neither twin what the other cannot get.
const AFTER_RAISE: [Move; 18] = [
    Move::Wait,
    Move::Earn,
    Move::Freeze,
    Move::Unfreeze,
    Move::UnbindCard,
    Move::Repay,
    Move::PayOff,
    Move::Settle,
    Move::Prepay,
    Move::SetAutopay,
    Move::Close,
    Move::Refund,
    Move::Dispute,
    Move::DecideDispute,
    Move::DisputeInVain,
    Move::Bounce,
    Move::SetTerms,
    Move::Stall,
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trial {
    At(u32),
    /// Begins at this level and is raised to the newest, beside a twin that is not.
    RaiseFrom(u32),
}

pub(crate) struct Verdict {
    pub(crate) findings: Findings,
    /// The calls that succeeded, and the states that were raised.
    pub(crate) reached: BTreeSet<&'static str>,
    pub(crate) transcript: String,
}

impl Trial {
    pub(crate) fn history(self, seed: u64) -> History {
        let mut history = History::random(seed);
        if let Self::RaiseFrom(_) = self {
            let first = history.steps[0].seat;
            let later = history.steps.split_off(history.steps.len() / 2);
            history.steps.push(Step::plain(Move::Raise, first));
            history.steps.extend(later.into_iter().filter(|it| AFTER_RAISE.contains(&it.kind)));
            history
                .steps
                .extend([Move::Wait, Move::Wait, Move::PayOff].map(|it| Step::plain(it, first)));
            // With one line for each wallet, what leaves the wallet is what that line is paid.
            history.steps.iter_mut().for_each(|step| step.seat.product = first.product);
        }
        history
    }

    pub(crate) fn run(self, history: &History, is_narrated: bool) -> Verdict {
        let (Self::At(level) | Self::RaiseFrom(level)) = self;
        let mut game = Game::new(level, history.setup, is_narrated);
        let (mut judge, mut reached) = (Judge::default(), BTreeSet::new());
        let played = catch_unwind(AssertUnwindSafe(|| match self {
            Self::RaiseFrom(_) => reached = compare_raised(&mut game, history, &mut judge),
            Self::At(_) => judge_steps(&mut game, history, &mut judge),
        }));
        promise!(judge, Money, "nothing panics", played.is_ok());
        reached.extend(game.api.made.take());
        let transcript = game.api.transcript.take().map(|it| game.with_names(&it.join("\n")));
        Verdict { findings: judge.findings, reached, transcript: transcript.unwrap_or_default() }
    }
}

fn judge_steps(game: &mut Game, history: &History, judge: &mut Judge) {
    let mut has_twin = false;
    for step in &history.steps {
        let before = Rc::clone(&game.screens);
        if let Some(act) = game.play(*step) {
            judge.observe(game, *step, &act, &before);
            has_twin |= step.kind == Move::DisputeInVain;
        }
    }
    judge.review(game);
    if has_twin {
        let mut twin = Game::new(game.api.cluster.level(), history.setup, false);
        twin.is_twin = true;
        history.steps.iter().for_each(|step| drop(twin.play(*step)));
        let (with, without) = (standing(game), standing(&twin));
        promise!(
            judge,
            Cases,
            "a dispute rejected at once changes nothing",
            with == without,
            with,
            without
        );
    }
}

/// Each line's state, debt and marks, with its wallet's cash and incidents.
fn standing(game: &Game) -> Vec<String> {
    let lines = game.screens.lines.iter().map(|(seat, line)| {
        let marks = game.api.marks(&line.view).into_iter().filter(|it| !it.is_withdrawn);
        let marks: Vec<_> = marks.map(|it| it.kind()).collect();
        let incidents =
            game.api.score(game.wallets[seat.wallet]).map_or(0, |it| it.incidents.len());
        let (days, cash) = (line.days_past_due, game.screens.cash[seat.wallet]);
        game.with_names(&format!(
            "{line} for {days} days, cash {cash}, {marks:?}, {incidents} incidents"
        ))
    });
    lines.collect()
}

/// Returns the states and conditions of the lines at the raise.
fn compare_raised(game: &mut Game, history: &History, judge: &mut Judge) -> BTreeSet<&'static str> {
    let first_level = game.api.cluster.level();
    let (mut twin, mut reached) = (Game::new(first_level, history.setup, false), BTreeSet::new());
    let mut is_alike = true;
    for step in &history.steps {
        let (before, twin_before) = (Rc::clone(&game.screens), Rc::clone(&twin.screens));
        let act = game.play(*step);
        if step.kind == Move::Raise {
            for line in before.lines.values() {
                reached.insert(line.state().as_str_name());
                reached
                    .extend(CONDITIONS.iter().filter(|(_, has)| has(line)).map(|(name, _)| name));
            }
        } else {
            let is_done = twin.play(*step).is_some();
            // Once the borrowers pay different sums by hand, their costs differ for that reason.
            let wallet = step.seat.wallet;
            let paid = before.cash[wallet] - game.screens.cash[wallet];
            let is_same = paid == twin_before.cash[wallet] - twin.screens.cash[wallet];
            let is_by_hand =
                matches!(step.kind, Move::Repay | Move::Settle | Move::Prepay | Move::Bounce);
            is_alike &= is_done == act.is_some() && (is_same || !is_by_hand);
        }
        if game.api.cluster.level() == first_level {
            continue;
        }
        let is_stuck =
            matches!(act, Some(Act::CouldNotPayOff)) && before.lines[&step.seat].pending.is_empty();
        promise!(judge, Lists, "a raised line can be paid off", !is_stuck);
        // If the lender has set interest above the penalty, a twin whose autopay fails saves by its default.
        is_alike &= game.screens.lines.iter().all(|(seat, line)| {
            !game.diaries[seat].had_interest_above_penalty
                || line.autopay() == CreditAutopay::Off
                || minor(&twin.screens.lines[seat].past_due) <= minor(&line.past_due)
        });
        for seat in game.screens.lines.keys().filter(|_| is_alike) {
            let extra = twin.screens.worth(seat.wallet) - game.screens.worth(seat.wallet);
            promise!(judge, Consent, "a raised line pays no more", extra <= 0, extra);
        }
    }
    judge.review(game);
    reached
}
