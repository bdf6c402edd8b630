//! The adapters of two banks, as `docs/reference/bank-protocol.md` describes them: a table of payments, and a fence.

use std::collections::BTreeMap;

use ledger::directory::CardGate;
use ledger::{OrderId, Time};
use products::bank::{Fate, Word};
use products::repayment::{Bank, BankCall, Origin};
use wire::convert::{FUNDING, ListedPayment, RepaymentId};

use super::HOUR_MS;
use crate::sample::Dice;

pub(super) const BANKS: [u16; 2] = [7, 8];

/// The bank pays at once for every card whose token ends in this.
pub(super) const RELIABLE: &str = "_3";

#[derive(Clone, Debug)]
pub(super) struct Row {
    pub(super) call: BankCall,
    pub(super) origin: Origin,
    pub(super) at: Time,
    decided_at: Time,
    pub(super) is_paid: bool,
}

/// How the banks decide a new payment.
pub(super) enum Mood {
    Pays,
    /// They decide after an hour, and pay or not.
    Slow(bool),
    Random(Dice),
}

pub(super) struct Banks {
    pub(super) mood: Mood,
    /// The bank whose adapter keeps no notes, if any.
    pub(super) forgetful: Option<u16>,
    /// If not, the lists say no more than daily files.
    pub(super) names_cards: bool,
    pub(super) rows: Vec<Row>,
    /// By bank and restore.
    epochs: BTreeMap<(u16, u64), u64>,
}

impl Row {
    pub(super) const fn order(&self) -> OrderId {
        self.call.reference
    }

    pub(super) fn is_slow(&self) -> bool {
        self.at < self.decided_at
    }

    fn word(&self, now: Time) -> Word {
        // One cluster's clock may be a little ahead of another's.
        match (self.is_slow() && now < self.decided_at, self.is_paid) {
            (true, _) => Word::Processing,
            (false, true) => Word::Paid,
            (false, false) => Word::Declined,
        }
    }

    fn listed(&self, now: Time) -> ListedPayment {
        let prefix = if self.call.side == Bank::Payers { FUNDING } else { "" };
        ListedPayment {
            reference: format!("{prefix}{}", RepaymentId::from(self.order())),
            token: Some(self.call.card.clone()),
            amount_minor: self.call.amount.minor(),
            currency: self.call.currency.code().to_owned(),
            word: self.word(now),
            note: self.origin.note.clone(),
        }
    }
}

impl Banks {
    pub(super) const fn new() -> Self {
        Self {
            mood: Mood::Pays,
            forgetful: None,
            names_cards: true,
            rows: Vec::new(),
            epochs: BTreeMap::new(),
        }
    }

    fn highest(&self, bank: u16) -> u64 {
        self.epochs.range((bank, 0)..=(bank, u64::MAX)).map(|(_, epoch)| *epoch).max().unwrap_or(0)
    }

    /// What a shard's leader learns from a call.
    pub(super) fn answer(&mut self, call: &BankCall, mut origin: Origin, now: Time) -> Vec<Word> {
        let is_submitted = call.payment.fate() == Fate::Open;
        if is_submitted && origin.epoch < self.highest(call.bank) {
            return Vec::new();
        }
        let is_same = |row: &Row| (row.order(), row.call.side) == (call.reference, call.side);
        if !self.rows.iter().any(is_same) {
            if !is_submitted || call.payment.cut_off() <= now {
                return vec![Word::NotFound, Word::NotInFile];
            }
            let (delay_ms, is_paid) = match &mut self.mood {
                Mood::Slow(is_paid) => (HOUR_MS, *is_paid),
                Mood::Random(dice) if !call.card.ends_with(RELIABLE) => {
                    (if dice.below(4) == 0 { HOUR_MS } else { 0 }, dice.below(8) > 0)
                }
                Mood::Pays | Mood::Random(_) => (0, true),
            };
            origin.note.take_if(|_| self.forgetful == Some(call.bank));
            let decided_at = now.plus_ms(delay_ms);
            self.rows.push(Row { call: call.clone(), origin, at: now, decided_at, is_paid });
        }
        let words = self.rows.iter().filter(|row| is_same(row)).map(|row| row.word(now));
        words.filter(|word| *word != Word::Processing).collect()
    }

    /// Refuses the payments of every earlier cluster from now on, and returns this restore's epoch.
    pub(super) fn fence(&mut self, bank: u16, restore: u64, gate: CardGate) -> u64 {
        let next = self.highest(bank).max(gate.loss.epoch) + 1;
        *self.epochs.entry((bank, restore)).or_insert(next)
    }

    pub(super) fn list(&self, bank: u16, gate: CardGate, now: Time) -> Vec<ListedPayment> {
        let is_listed = |row: &&Row| {
            row.call.bank == bank
                && (row.call.payment.cut_off() > gate.loss.since
                    || row.origin.epoch > gate.loss.epoch)
        };
        // The protocol promises no order, and this one puts every refund before its payment.
        let listed = self.rows.iter().rev().filter(is_listed).map(|row| row.listed(now));
        listed
            .map(|it| ListedPayment { token: it.token.filter(|_| self.names_cards), ..it })
            .collect()
    }

    /// The payments that the banks have made or will make, oldest first.
    pub(super) fn paid(&self, side: Bank) -> impl Iterator<Item = &Row> {
        self.rows.iter().filter(move |row| row.is_paid && row.call.side == side)
    }

    pub(super) fn sum(&self, side: Bank) -> u64 {
        self.paid(side).map(|row| row.call.amount.minor()).sum()
    }
}
