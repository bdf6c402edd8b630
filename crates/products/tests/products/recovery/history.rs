//! A random history with restores, and what must hold at its end.
//!
//! Clients make calls and retry them, under text keys and under UUIDs from wrong clocks. A restore takes any prefix of the log,
//! also one from the middle of a recovery. The old cluster may run on, and still get calls. Retries go on for 90 days.

use std::collections::BTreeSet;

use ledger::feature::{LEVEL_5, LEVEL_MAX};
use ledger::{AccountKind, Time};
use products::BusinessDate;
use products::repayment::{self, Bank, clearing_id, uncollected};
use strum::VariantArray;

use super::bank::{BANKS, Mood, RELIABLE, Row};
use super::cluster::Cluster;
use super::town::{
    AUTOPAY, BILL, BORROWER, Call, DRAWER, LEAVER, SHOPPER, Sent, Town, UNIT, midnight,
};
use super::{DAY_MS, HOUR_MS, MINUTE_MS};
use crate::sample::Dice;

const MOVES: u64 = 60;
const RESTORES_MAX: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rules {
    Newest,
    /// The first cluster is at level 5, so its payments have no notes.
    WithoutNotes,
    /// One adapter keeps no notes.
    OneWithoutNotes,
    /// Every cluster is at level 5, and has no gates. The old one is always stopped.
    Level5,
}

#[derive(Debug)]
#[expect(dead_code, reason = "the fields explain a failure")]
pub(super) enum Fault {
    PaidTwice { call: Option<Call>, clock: Option<Time>, rows: Box<[Row; 2]> },
    Broken(String),
}

pub(super) struct History {
    rules: Rules,
    dice: Dice,
    town: Town,
    /// The earlier clusters that still run.
    old: Vec<Cluster>,
    first_backup: usize,
    restores: usize,
    sent: Vec<Sent>,
    numbers: u64,
}

fn ensure(holds: bool, broken: impl FnOnce() -> String) -> Result<(), Fault> {
    if holds { Ok(()) } else { Err(Fault::Broken(broken())) }
}

impl History {
    pub(super) fn play(rules: Rules, seed: u64) -> Self {
        let is_old = matches!(rules, Rules::WithoutNotes | Rules::Level5);
        let mut town = Town::new(if is_old { LEVEL_5 } else { LEVEL_MAX });
        town.banks.forgetful =
            Dice(seed).one_of(&BANKS).filter(|_| rules == Rules::OneWithoutNotes);
        town.banks.mood = Mood::Random(Dice(!seed));
        let (first_backup, old, sent) = (town.live.backup(), Vec::new(), Vec::new());
        let (dice, numbers) = (Dice(seed), AUTOPAY);
        let mut it = Self { rules, dice, town, old, first_backup, restores: 0, sent, numbers };
        for done in 0..MOVES {
            match it.dice.below(20) {
                _ if done == MOVES / 2 && it.restores == 0 => it.restore(),
                0 if it.restores < RESTORES_MAX => it.restore(),
                0..=7 => it.call(),
                8..=11 => it.retry(),
                12..=13 => {
                    let requests = it.pick(&[0, 1, 2, 5, 11, u64::MAX, u64::MAX, u64::MAX]);
                    let _killed = it.town.live.recover(&mut it.town.banks, requests);
                }
                _ => {
                    let ms = it.pick(&[1_000, MINUTE_MS, 2 * HOUR_MS, 9 * HOUR_MS, DAY_MS]);
                    it.wait(ms);
                }
            }
        }
        it.finish();
        it
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        self.dice.one_of(items).unwrap()
    }

    fn wait(&mut self, ms: u64) {
        let end = self.town.live.now.plus_ms(ms);
        self.old.iter_mut().for_each(|old| old.wait_until(end, &mut self.town.banks));
        self.town.wait_until(end);
    }

    fn call(&mut self) {
        let (call, now) = (self.pick(Call::VARIANTS), self.town.live.now);
        let charges = self.sent.iter().filter(|it| it.call == Call::PaymentOfCharge);
        let charge = self.dice.one_of(&charges.map(|it| it.number).collect::<Vec<_>>());
        self.numbers += 1;
        let number = charge.filter(|_| call == Call::Refund).unwrap_or(self.numbers);
        let ahead = [0, 5 * MINUTE_MS, DAY_MS, 60 * DAY_MS].map(|ms| Some(now.plus_ms(ms)));
        let clock = self.pick(&[&ahead[..], &[None, None, Some(now.minus_ms(DAY_MS))]].concat());
        self.sent.push(Sent::new(call, number, now, clock));
        self.send(self.sent.len() - 1);
    }

    fn retry(&mut self) {
        if let Some(place) = self.dice.one_of(&Vec::from_iter(0..self.sent.len())) {
            self.send(place);
        }
    }

    fn send(&mut self, place: usize) {
        let Town { live, banks } = &mut self.town;
        let Sent { call, number, .. } = self.sent[place];
        let now = live.now;
        let old = self.old.last_mut().filter(|_| self.dice.below(4) == 0);
        let outcome = self.sent[place].send(old.unwrap_or(live), banks);
        // The charge may not have been paid yet. A rejection is final, so the shop tries under another key.
        if call == Call::Refund && matches!(outcome, Some(Err(_))) {
            self.sent[place] = Sent::new(call, number, now.plus_ms(1), None);
        }
    }

    fn restore(&mut self) {
        self.restores += 1;
        let has_gates = self.rules != Rules::Level5;
        let backups = Vec::from_iter(self.first_backup..=self.town.live.backup());
        let backup = self.pick(&backups);
        let runs_on = has_gates && self.dice.below(2) == 0;
        let down_ms = if runs_on { 1_000 } else { self.pick(&[1_000, HOUR_MS, 30 * HOUR_MS]) };
        let at = self.town.live.now.plus_ms(down_ms);
        let new = self.town.live.restored(backup, at, has_gates);
        let old = std::mem::replace(&mut self.town.live, new);
        self.old.extend(runs_on.then_some(old));
        self.wait(1);
    }

    fn finish(&mut self) {
        assert!(self.town.live.recover(&mut self.town.banks, u64::MAX).is_ok());
        self.wait(2 * HOUR_MS);
        self.old.clear();
        for (first_day, days) in [(0, 12), (12, 30), (42, 48)] {
            let day = first_day + self.dice.below(days);
            self.town.wait_until(midnight("02-07").plus_ms(day * DAY_MS));
            (0..5).for_each(|_| self.retry());
        }
        (0..2 * self.sent.len()).for_each(|turn| self.send(turn % self.sent.len()));
        // An envelope expires, and its bank decides.
        self.wait(DAY_MS + 2 * HOUR_MS);
        while self.town.banks.rows.iter().any(|it| it.at.plus_ms(2 * HOUR_MS) > self.town.live.now)
        {
            self.wait(2 * HOUR_MS);
        }
    }

    fn sent_for(&self, row: &Row) -> Option<&Sent> {
        let number = row.call.amount.minor() / UNIT;
        let mut alike = self.sent.iter().filter(|it| it.number == number);
        if row.call.side == Bank::Cards { alike.next_back() } else { alike.next() }
    }

    /// The calls whose payments were created again.
    pub(super) fn recovered(&self) -> BTreeSet<Call> {
        let is_recovered = |row: &&Row| {
            let order = self.town.live.order(row.order());
            order.is_some_and(|order| repayment::Body::of(&order).recovered_for().is_some())
        };
        let call = |row: &Row| match (row.call.amount.minor() / UNIT, row.call.side) {
            (AUTOPAY, Bank::Cards) => Some(Call::Autopay),
            (AUTOPAY, Bank::Payers) => Some(Call::AutopayByCard),
            (100, Bank::Cards) => Some(Call::Closure),
            _ => self.sent_for(row).map(|sent| sent.call),
        };
        self.town.banks.rows.iter().filter(is_recovered).filter_map(call).collect()
    }

    /// The bank pays each call and each month's autopay once, and autopay takes only what is left of a bill.
    pub(super) fn check_payments(&self) -> Result<(), Fault> {
        let debt = |row: &Row| {
            let number = row.call.amount.minor() / UNIT;
            let month = (number == AUTOPAY).then(|| BusinessDate::at(row.at).month());
            (row.call.card.clone(), number, month)
        };
        for side in [Bank::Payers, Bank::Cards] {
            let paid: Vec<_> = self.town.banks.paid(side).collect();
            for (place, row) in paid.iter().enumerate() {
                if let Some(first) = paid[..place].iter().find(|first| debt(first) == debt(row)) {
                    let sent = self.sent_for(row);
                    let (call, clock) = (sent.map(|it| it.call), sent.and_then(|it| it.clock));
                    let rows = Box::new([(*first).clone(), (*row).clone()]);
                    return Err(Fault::PaidTwice { call, clock, rows });
                }
            }
        }
        let repaid =
            || self.town.banks.paid(Bank::Payers).filter(|it| it.call.card.ends_with(RELIABLE));
        let is_by_hand = |row: &Row| row.call.amount.minor().is_multiple_of(UNIT);
        // Without its note, a repayment may count too late to spare the interest.
        let is_interest =
            |row: &Row| self.rules != Rules::Newest && row.call.amount.minor() < 2 * UNIT;
        for row in repaid().filter(|row| !is_by_hand(row) && !is_interest(row)) {
            // The borrower may pay on top of autopay, also in the second in which that runs.
            let counts =
                |it: &&Row| it.at.plus_ms(if is_by_hand(it) { 1_000 } else { 0 }) <= row.at;
            let sum: u64 = repaid().filter(counts).map(|it| it.call.amount.minor()).sum();
            ensure(sum <= BILL, || format!("autopay has brought the debits to {sum}: {row:?}"))?;
        }
        Ok(())
    }

    /// The books have exactly what the banks have paid. A payment without a note that its bank had yet to decide is left to reconciliation.
    pub(super) fn check_banks(&self) -> Result<(), Fault> {
        let Town { live, banks } = &self.town;
        live.audit();
        let total =
            |kind: fn(u16) -> AccountKind| BANKS.map(|it| live.total(kind(it))).iter().sum();
        let booked: [u64; 2] = [total(AccountKind::BankIn), total(AccountKind::BankOut)];
        let paid = [banks.sum(Bank::Payers), banks.sum(Bank::Cards)];
        let is_left = |row: &&Row| self.rules != Rules::Newest && row.is_slow();
        let left = [Bank::Payers, Bank::Cards].map(|side| {
            banks.paid(side).filter(is_left).map(|it| it.call.amount.minor()).sum::<u64>()
        });
        let agrees = |side: usize| (paid[side] - left[side]..=paid[side]).contains(&booked[side]);
        ensure(agrees(0) && agrees(1), || {
            format!("the books have {booked:?}, and the banks {paid:?}")
        })
    }

    /// Suspense has only what a wallet lacked, every draw is owed, and the borrower was never late.
    pub(super) fn check_customers(&self) -> Result<(), Fault> {
        let Town { live, banks } = &self.town;
        let cases = banks.paid(Bank::Cards).filter_map(|row| live.order(clearing_id(row.order())));
        // These have their money in every backup.
        let rich = [SHOPPER, BORROWER, DRAWER, LEAVER];
        let of_poor = cases.filter(|case| !rich.contains(&repayment::Body::of(case).terms.account));
        let lacked = of_poor.filter_map(|case| uncollected(&case)).map(|it| it.minor()).sum();
        let held = [AccountKind::Suspense, AccountKind::Late].map(|kind| live.total(kind));
        ensure(held == [0, lacked], || format!("suspense has {held:?}, but {lacked} was short"))?;

        let is_draw = |row: &&Row| self.sent_for(row).is_some_and(|it| it.call == Call::CreditDraw);
        let drawn: u64 =
            banks.paid(Bank::Cards).filter(is_draw).map(|it| it.call.amount.minor()).sum();
        let owed = [DRAWER, BORROWER].map(|account| self.town.owed(account).principal);
        ensure(owed == [drawn, 0], || format!("the lines owe {owed:?}, and {drawn} was drawn"))?;
        ensure(!self.town.was_late(BORROWER), || "the borrower was late".to_owned())
    }
}
