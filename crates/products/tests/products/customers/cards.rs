//! Holder verification, repayment plans, shared reminders and the index of risk decisions.

use ledger::directory::LEVEL_2;
use ledger::feature::{LEVEL_4, LEVEL_5, LEVEL_6, LEVEL_MAX};
use ledger::{ChildScan, Direction, Feature, Request, RiskRecord, TenantId};
use products::customer::wallet::WalletAction;
use products::customer::{
    BankVerdict, CardAction, CheckId, EntryState, NewPlan, PLAN_ENTRIES_MAX, PLAN_MS_MAX,
    VERIFICATION_MS, VERIFICATIONS_A_DAY_MAX,
};

use super::*;
use crate::replay::level_5::record;

const EXPIRED: Result<(), Rejection> = Err(Rejection::VerificationExpired);

impl Run {
    fn upgraded() -> Self {
        let mut run = Self::new();
        run.world.ledger.start_at_level(LEVEL_2).unwrap();
        run
    }

    fn on_card(&mut self, action: CardAction) -> Result<(), Rejection> {
        self.act(&Action::Card(action)).map(drop)
    }

    /// Both entries of a name check of card 2.
    fn name(&mut self, id: u128, verdict: BankVerdict) -> Result<(), Rejection> {
        self.on_card(CardAction::CheckName(card(2), CheckId(id)))?;
        self.on_card(CardAction::Checked(CheckId(id), verdict))
    }

    fn code(&mut self, id: u128, verdict: BankVerdict) -> Result<(), Rejection> {
        self.on_card(CardAction::CheckCode(CardId(2), CheckId(id)))?;
        self.on_card(CardAction::Checked(CheckId(id), verdict))
    }

    /// Plans repayments of card 1, each as (milliseconds from now, amount).
    fn plan(&mut self, from: Option<u64>, entries: &[(u64, u64)]) -> Result<(), Rejection> {
        let entries = entries.iter().map(|&(ms, units)| (self.world.at.plus_ms(ms), minor(units)));
        let (from, entries) = (from.map(CardId), entries.collect());
        self.on_card(CardAction::SetPlan(NewPlan {
            card: CardId(1),
            from,
            currency: Currency::CNY,
            entries,
        }))
    }

    fn states(&self) -> Vec<EntryState> {
        self.body().plans()[0].entries.iter().map(|entry| entry.state).collect()
    }

    fn count_events(&self, who: u8, is_wanted: fn(&EventKind) -> bool) -> usize {
        let events = self.world.events(person(who), EventPlace::default());
        events
            .iter()
            .filter_map(|(_, event)| EventKind::read(&event.what))
            .filter(is_wanted)
            .count()
    }

    fn missed_entries(&self) -> usize {
        self.count_events(0, |event| matches!(event, EventKind::PlanMissed { .. }))
    }
}

#[test]
fn a_card_is_bound_only_after_its_name_and_code_match() {
    let mut run = Run::upgraded();
    assert_eq!(run.name(1, BankVerdict::Mismatch), Err(Rejection::HolderNameMismatch));
    assert_eq!(run.code(2, BankVerdict::Match), EXPIRED);
    run.on_card(CardAction::CheckName(card(2), CheckId(3))).unwrap();
    assert_eq!(run.code(4, BankVerdict::Match), EXPIRED, "the name is not checked yet");
    run.name(5, BankVerdict::Match).unwrap();
    assert_eq!(
        run.code(6, BankVerdict::Mismatch),
        Err(Rejection::VerificationCodeWrong { left: 2 })
    );
    assert_eq!(run.repay(2, 1).1, Err(Rejection::CardNotFound));
    run.code(7, BankVerdict::Match).unwrap();
    assert_eq!([1, 2].map(|id| run.body().is_verified(CardId(id))), [false, true]);
    run.repay(2, 1).1.unwrap();

    run.act(&Action::Unbind(CardId(2))).unwrap();
    assert_eq!(run.code(8, BankVerdict::Match), EXPIRED, "a code binds once");
    run.act(&Action::Bind(card(2))).unwrap();
    assert!(!run.body().is_verified(CardId(2)));
}

#[test]
fn the_mark_of_another_persons_card_outlives_its_binding() {
    let level = Feature::LastingCardMarks.level();
    for (level, is_kept) in [(level - 1, false), (level, true)] {
        let mut run = Run::new();
        run.world.ledger.start_at_level(level).unwrap();
        run.act(&Action::Bind(Card { fingerprint: Some(7), ..card(101) })).unwrap();
        assert!(run.body().is_marked(CardId(2), &[6, 7]), "the same number under another token");
        for id in [1, 100, 101] {
            run.act(&Action::Unbind(CardId(id))).unwrap();
        }
        let marks = [1, 100].map(|id| run.body().is_marked(CardId(id), &[]));
        assert_eq!(marks, [false, is_kept]);
        assert_eq!(run.body().is_marked(CardId(2), &[7]), is_kept);
        run.act(&Action::Bind(Card { fingerprint: Some(7), ..card(2) })).unwrap();
        assert!(!run.body().is_marked(CardId(101), &[7]));
    }
}

#[test]
fn only_a_bound_card_keeps_its_funding() {
    let (mut run, debit) = (Run::new(), products::customer::CardFunding::Debit);
    run.world.ledger.start_at_level(Feature::CardFunding.level()).unwrap();
    let cards = [CardId(1), CardId(100), CardId(101)];
    for card in cards {
        run.on_card(CardAction::SetFunding(card, debit)).unwrap();
    }
    run.act(&Action::Unbind(CardId(100))).unwrap();
    assert_eq!(cards.map(|card| run.body().card_funding(card)), [Some(debit), None, None]);
}

#[test]
fn a_session_runs_out_of_marks_before_the_oldest_is_dropped() {
    let mut run = Run::new();
    run.world.ledger.start_at_level(Feature::LastingCardMarks.level()).unwrap();
    for count in 1..=65 {
        run.act(&Action::Bind(card(99 + count))).unwrap();
        run.act(&Action::Unbind(CardId(99 + count))).unwrap();
        assert_eq!(run.body().has_room_for_mark(), count < 48);
        assert_eq!(run.body().is_marked(CardId(100), &[]), count <= 64);
    }
}

#[test]
fn an_account_takes_no_more_marks_than_it_remembers() {
    let mut run = Run::new();
    run.world.ledger.start_at_level(Feature::BoundedMemories.level()).unwrap();
    for id in 100..164 {
        run.act(&Action::Bind(card(id))).unwrap();
        run.act(&Action::Unbind(CardId(id))).unwrap();
    }
    assert_eq!(run.act(&Action::Bind(card(164))).map(drop), Err(Rejection::TooManyCards));
    run.act(&Action::Bind(card(100))).unwrap();
}

#[test]
fn concurrent_guesses_are_counted_before_the_bank_answers() {
    let mut run = Run::upgraded();
    run.name(0, BankVerdict::Match).unwrap();
    let counted = [1, 2, 3, 4].map(|id| run.on_card(CardAction::CheckCode(CardId(2), CheckId(id))));
    assert_eq!(counted, [Ok(()), Ok(()), Ok(()), EXPIRED]);
    assert_eq!(run.on_card(CardAction::Checked(CheckId(4), BankVerdict::Match)), EXPIRED);
    run.on_card(CardAction::Checked(CheckId(3), BankVerdict::Match)).unwrap();
}

#[test]
fn a_new_password_ends_a_verification() {
    let mut run = Run::upgraded();
    run.name(0, BankVerdict::Match).unwrap();
    run.act(&Action::Password { old: None, new: Some(Proof([1; 32])) }).unwrap();
    assert_eq!(run.code(1, BankVerdict::Match), EXPIRED);
}

#[test]
fn verifications_expire_and_are_limited_by_the_day() {
    let mut run = Run::upgraded();
    for id in 0..VERIFICATIONS_A_DAY_MAX {
        run.name(id.into(), BankVerdict::Match).unwrap();
    }
    run.pass(VERIFICATION_MS);
    assert_eq!(run.code(20, BankVerdict::Match), EXPIRED);
    let until = BusinessDate::at(run.world.at).plus_days(1).start();
    assert_eq!(run.name(21, BankVerdict::Match), Err(Rejection::TooManyVerifications { until }));
    run.pass(DAY_MS);
    run.name(22, BankVerdict::Match).unwrap();
}

#[test]
fn each_entry_repays_once_and_a_decline_is_final() {
    let mut run = Run::upgraded();
    run.plan(None, &[(DAY_MS, 600), (2 * DAY_MS, 400)]).unwrap();
    run.pass(DAY_MS - 1);
    assert_eq!(run.has(), OPENING);
    let first = run.pass(1).external_calls[0];
    assert_eq!(
        (run.has(), run.used(), run.states()[0]),
        (OPENING - 600, 600, EntryState::UnderWay)
    );
    run.hear(first, Word::Paid).unwrap();
    run.world.checkpoint();
    run.world.restart(0);
    let second = run.pass(DAY_MS).external_calls[0];
    run.hear(second, Word::Declined).unwrap();
    run.pass(40 * DAY_MS);
    assert_eq!(run.states(), [EntryState::Repaid, EntryState::Declined]);
    assert_eq!((run.has(), run.repayments.len(), run.missed_entries()), (OPENING - 600, 2, 1));
}

#[test]
fn a_rejected_entry_is_retried_and_then_missed() {
    let mut run = Run::upgraded();
    let (account, scope, authority) = (person(0), FreezeScope::Debit, Authority::User);
    run.plan(None, &[(MINUTE_MS, 600), (DAY_MS, 400)]).unwrap();
    run.ask(Command::Freeze { account, scope, authority }).0.unwrap();
    for _ in 0..TRIES_MAX {
        assert_eq!(run.missed_entries(), 0);
        run.pass(TRY_AGAIN_MS);
    }
    assert_eq!((run.missed_entries(), run.used()), (1, 0));
    run.ask(Command::Unfreeze { account, authority }).0.unwrap();
    run.act(&Action::Limit(Some(399))).unwrap();
    run.pass(DAY_MS);
    assert_eq!(run.has(), OPENING);
    run.act(&Action::Limit(None)).unwrap();
    run.pass(TRY_AGAIN_MS);
    assert_eq!(run.states(), [EntryState::Missed, EntryState::UnderWay]);
    assert_eq!(run.has(), OPENING - 400);
}

#[test]
fn overdue_entries_and_an_autopay_each_run_once() {
    let mut run = Run::upgraded();
    let schedule = Schedule { day: 8, minute: 0, part: Part::Fixed(minor(100)), or_card: None };
    run.act(&Action::Autopay(CardId(1), Some(schedule))).unwrap();
    run.plan(None, &[(DAY_MS, 20), (2 * DAY_MS, 3)]).unwrap();
    for ms in [31 * DAY_MS, 1, 1, 1, 1] {
        run.pass(ms);
    }
    assert_eq!(run.has(), OPENING - 123);
}

#[test]
fn a_plan_ends_with_its_cancellation_or_either_card() {
    let cancel = Action::Card(CardAction::CancelPlan(CardId(1)));
    let unbind = |id| Action::Unbind(CardId(id));
    for (action, by_card) in [(unbind(100), 600), (cancel, 0), (unbind(1), 0), (unbind(2), 0)] {
        let mut run = Run::upgraded();
        run.act(&Action::Bind(card(2))).unwrap();
        run.plan(Some(2), &[(MINUTE_MS, 600)]).unwrap();
        run.act(&action).unwrap();
        run.pass(MINUTE_MS);
        assert_eq!((run.by_card(), run.body().plans().is_empty()), (by_card, by_card == 0));
    }
}

#[test]
fn a_plan_is_a_standing_authorization_that_can_be_revoked() {
    let mut run = Run::upgraded();
    run.plan(None, &[(MINUTE_MS, 600), (DAY_MS, 400)]).unwrap();
    run.pass(MINUTE_MS);
    let listed = run.body().scheduled(run.world.ledger.directory(), Currency::CNY, run.world.at)[0];
    assert_eq!((listed.is_plan, listed.payment_max), (true, 400));
    run.act(&Action::Wallet(WalletAction::Revoke(listed.id()))).unwrap();
    run.pass(DAY_MS);
    assert_eq!(run.has(), OPENING - 600);
}

/// A card with a plan, whose autopay of the full bill falls due in a minute.
fn planned_beside_autopay(level: u32, entries: &[(u64, u64)]) -> Run {
    let mut run = Run::at_level(level);
    run.plan(None, entries).unwrap();
    run.act(&Action::Autopay(CardId(1), Some(soon(run.world.at, Part::Full)))).unwrap();
    run
}

impl Run {
    /// Passes five minutes at a time, beside a bank that reports what is unpaid of a bill of 1,000. Its
    /// report misses a payment of the same five minutes. Returns what the account has paid.
    fn pass_beside_bank(&mut self, days: u64) -> u64 {
        let due = BusinessDate::at(world::start()).plus_days(3);
        for _ in 0..days * DAY_MS / (5 * MINUTE_MS) {
            let owed = Bill { due, ..bill(1_000_u64.saturating_sub(OPENING - self.has())) };
            self.pass(5 * MINUTE_MS - 1);
            self.pass(1);
            for order in std::mem::take(&mut self.repayments) {
                self.hear(order, Word::Paid).unwrap();
            }
            if self.autopay().is_asking {
                self.act(&Action::Owes(CardId(1), owed)).unwrap();
            }
        }
        OPENING - self.has()
    }
}

#[test]
fn a_plan_and_autopay_together_pay_a_bill_once() {
    let until_due = BusinessDate::at(world::start()).plus_days(3).start().0 - world::start().0;
    let on_due_date = until_due + 60 * MINUTE_MS;
    for entries in [
        &[(DAY_MS, 600), (2 * DAY_MS, 400)][..],
        &[(DAY_MS, 600)],
        &[(MINUTE_MS, 600)],
        &[(DAY_MS, 300), (on_due_date, 500)],
    ] {
        let planned: u64 = entries.iter().map(|(_, units)| units).sum();
        let paid =
            [LEVEL_4, LEVEL_5].map(|it| planned_beside_autopay(it, entries).pass_beside_bank(4));
        assert_eq!(paid, [1_000 + planned, 1_000], "{entries:?}");
    }
}

#[test]
fn a_card_takes_a_plan_or_a_fixed_autopay_but_not_both() {
    let mut run = Run::at_level(LEVEL_MAX);
    let autopay = |run: &mut Run, card, part| {
        run.act(&Action::Autopay(CardId(card), Some(soon(run.world.at, part)))).map(drop)
    };
    let fixed = Part::Fixed(minor(1_000));
    autopay(&mut run, 1, fixed).unwrap();
    assert_eq!(run.plan(None, &[(DAY_MS, 600)]), Err(Rejection::ScheduleConflict));
    autopay(&mut run, 1, Part::Full).unwrap();
    run.plan(None, &[(DAY_MS, 600)]).unwrap();
    assert_eq!(autopay(&mut run, 1, fixed), Err(Rejection::ScheduleConflict));
    autopay(&mut run, 100, fixed).unwrap();
    run.pass(DAY_MS);
    run.pass_beside_bank(1);
    autopay(&mut run, 1, fixed).expect("the plan has ended");
}

#[test]
fn a_card_that_has_both_at_the_raise_pays_no_more_than_its_bill() {
    // The bill is 1,000.
    for (entries, fixed, paid) in [
        (&[(DAY_MS, 600), (2 * DAY_MS, 400)][..], 1_000, [2_000, 1_000]),
        (&[(DAY_MS, 600)], 1_000, [1_600, 1_000]),
        (&[(DAY_MS, 600)], 300, [900, 900]),
        (&[(40 * DAY_MS, 600)], 1_200, [1_200, 1_200]),
    ] {
        let found = [LEVEL_5, LEVEL_6].map(|level| {
            let mut run = Run::at_level(LEVEL_5);
            run.plan(None, entries).unwrap();
            let schedule = soon(run.world.at, Part::Fixed(minor(fixed)));
            run.act(&Action::Autopay(CardId(1), Some(schedule))).unwrap();
            run.world.ledger.start_at_level(level).unwrap();
            run.pass_beside_bank(4)
        });
        assert_eq!(found, paid, "{entries:?} beside {fixed}");
    }
}

#[test]
fn autopay_pays_the_part_of_a_cancelled_plan() {
    let mut run = planned_beside_autopay(LEVEL_5, &[(2 * DAY_MS, 600)]);
    assert_eq!(run.pass_beside_bank(1), 0);
    run.on_card(CardAction::CancelPlan(CardId(1))).unwrap();
    assert_eq!(run.pass_beside_bank(2), 1_000);
}

#[test]
fn autopay_is_missed_while_the_bank_is_silent_about_a_planned_repayment() {
    let mut run = planned_beside_autopay(LEVEL_5, &[(1, 600)]);
    run.pass(1);
    for _ in 0..TRIES_MAX {
        run.pass(TRY_AGAIN_MS);
        assert!(!run.autopay().is_asking);
    }
    let missed = run.count_events(0, |event| matches!(event, EventKind::AutopayMissed { .. }));
    assert_eq!((missed, run.has()), (1, OPENING - 600));
    record("plan-before-autopay", LEVEL_5, [&run.world]);
}

#[test]
fn a_bad_plan_leaves_the_old_one() {
    assert_eq!(Run::new().plan(None, &[(1, 1)]), Err(Rejection::InvalidCommand), "level 1");
    let mut run = Run::upgraded();
    run.plan(None, &[(DAY_MS, 600)]).unwrap();
    let before = run.states();
    run.act(&Action::Password { old: None, new: Some(Proof([1; 32])) }).unwrap();
    let long: Vec<_> = (1..).zip([1; PLAN_ENTRIES_MAX + 1]).collect();
    for (from, entries, code) in [
        (None, &[][..], "INVALID_COMMAND"),
        (None, &long, "INVALID_COMMAND"),
        (None, &[(5, 1), (5, 2)], "INVALID_COMMAND"),
        (None, &[(0, 1)], "PLAN_TIME_OUT_OF_RANGE"),
        (None, &[(PLAN_MS_MAX + 1, 1)], "PLAN_TIME_OUT_OF_RANGE"),
        (None, &[(5, ORDER_MAX_OWN + 1)], "LIMIT_EXCEEDED"),
        (Some(1), &[(5, 1)], "INVALID_COMMAND"),
        (Some(9), &[(5, 1)], "CARD_NOT_FOUND"),
        (Some(100), &[(5, 1)], "LIMIT_EXCEEDED"),
        (None, &[(5, 1)], "PASSWORD_NEEDED"),
    ] {
        assert_eq!(run.plan(from, entries).unwrap_err().code(), code, "{entries:?}");
    }
    assert_eq!(run.states(), before);
}

#[test]
fn a_shared_reminder_is_copied_until_sharing_stops() {
    let mut run = Run::upgraded();
    run.act(&Action::Remind(CardId(1), 3)).unwrap();
    for accounts in [vec![person(1)], Vec::new()] {
        run.on_card(CardAction::ShareReminder(CardId(1), accounts)).unwrap();
        run.pass(DAY_MS);
        let due = BusinessDate::at(run.world.at);
        run.act(&Action::Owes(CardId(1), Bill { full: 600, minimum: 60, due })).unwrap();
    }
    assert_eq!(run.count_events(0, |event| matches!(event, EventKind::CardOwes { .. })), 2);
    assert_eq!(
        run.count_events(1, |event| matches!(event, EventKind::SharedCardOwes { full: 600, .. })),
        1
    );
}

#[test]
fn risk_decisions_are_indexed_once_from_level_2() {
    let (debit, credit, currency) = (person(0), person(1), Currency::CNY);
    let transfer =
        |key| request(key, Command::Transfer { debit, credit, amount: minor(1), currency });
    let decisions = |mut run: Run| -> Vec<_> {
        let denied = transfer(102).denied().unwrap();
        let foreign = Request { tenant: TenantId(99), ..denied.clone() };
        run.world.decide(vec![
            transfer(100),
            transfer(101).allowed(false),
            denied.clone(),
            denied,
            foreign,
        ]);
        run.world.checkpoint();
        let scan = ChildScan::new(RiskRecord::parent(debit.to_u128()), Direction::NewestFirst, 9);
        run.world
            .children(&scan)
            .iter()
            .map(|child| RiskRecord::read(&child.value).unwrap())
            .collect()
    };
    assert_eq!(decisions(Run::new()), []);
    assert!(matches!(
        decisions(Run::upgraded())[..],
        [RiskRecord::Denied(_), RiskRecord::Event(_)]
    ));
}
