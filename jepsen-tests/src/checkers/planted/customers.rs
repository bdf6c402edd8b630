//! Planted histories of cards, payment codes, passwords, and envelopes that expire. What is moved by cards is 30, and 10 its fee.

use super::Tell;
use crate::history::RepaymentStage::{Done, Refunded};
use crate::history::Route::{CardToCard, TopUp, Withdrawal};

/// Sound histories.
pub(super) const SOUND: &[(&str, Tell)] = &[
    ("a top-up, a withdrawal, and a card that pays for another whose bank declines", |story| {
        story.move_by_card("r1", TopUp);
        story.bank_moves("r1", -30);
        story.gains(30);
        story.stage("r1", Done);
        story.move_by_card("r2", Withdrawal);
        story.gains(-40);
        story.read_repayment("r2");
        story.bank_moves("r2", 30);
        story.stage("r2", Done);
        story.move_by_card("r3", CardToCard);
        story.bank_moves("r3", -40);
        story.gains(40);
        story.stage("r3", Refunded);
    }),
    ("a code that two read, and another", |story| {
        story.collect(("q1", "code1"));
        story.not_collected(("q2", "code1"));
        story.collect(("q3", "code2"));
    }),
    ("a password that pays once, and is locked", |story| {
        story.shown(true);
        story.pay_guarded("g1", None);
        story.pay_guarded("g2", Some("password_needed"));
        story.guessed(&[4, 3, 2, 1, 0, 0]);
        story.pay_guarded("g3", Some("password_locked"));
    }),
    ("a right password that nobody answered, and that gave the tries back", |story| {
        story.begin_guess(true);
        story.guessed(&[4, 3, 4]);
        story.pay_guarded("g1", None);
    }),
    ("an envelope that expires", |story| {
        story.brief_envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
        story.expire_envelope("e1");
        story.too_late("g2", "e1", "a");
    }),
];

/// Histories with a mistake.
pub(super) const MISTAKES: &[(&str, &str, Tell)] = &[
    ("cards", "topped up, and no card has paid", |story| {
        story.move_by_card("r1", TopUp);
        story.gains(30);
        story.stage("r1", Done);
    }),
    ("cards", "a card has paid, and the account has nothing of it", |story| {
        story.move_by_card("r1", CardToCard);
        story.bank_moves("r1", -40);
        story.stage("r1", Refunded);
    }),
    ("cards", "a card was repaid with money that never came", |story| {
        story.move_by_card("r1", CardToCard);
        story.bank_moves("r1", 30);
        story.stage("r1", Done);
    }),
    ("cards", "a withdrawal that came back without its fee", |story| {
        story.move_by_card("r1", Withdrawal);
        story.gains(-40);
        story.gains(30);
        story.stage("r1", Refunded);
    }),
    ("cards", "the card that was to pay is repaid", |story| {
        story.move_by_card("r1", CardToCard);
        story.bank_moves("r1", -40);
        story.bank_moves("r1", 30);
        story.stage("r1", Done);
    }),
    ("cards", "a top-up without an end", |story| story.move_by_card("r1", TopUp)),
    ("codes", "one code, two payments", |story| {
        story.collect(("q1", "code1"));
        story.collect(("q2", "code1"));
    }),
    ("codes", "refused, although it was good and unused", |story| {
        story.not_collected(("q1", "code1"));
        story.collect(("q2", "code1"));
    }),
    ("codes", "refused, and paid", |story| {
        story.collect(("q1", "code1"));
        story.not_collected(("q2", "code1"));
        story.collected();
    }),
    ("passwords", "shown once, and paid twice", |story| {
        story.shown(true);
        story.pay_guarded("g1", None);
        story.pay_guarded("g2", None);
    }),
    ("passwords", "a wrong one that is taken", |story| story.shown(false)),
    ("passwords", "a guess that does not count", |story| story.guessed(&[4, 3, 3])),
    ("passwords", "locked too soon", |story| story.guessed(&[4, 3, 0])),
    ("passwords", "the first of five at once locks it", |story| {
        let guesses = [false; 5].map(|is_right| story.begin_guess(is_right));
        story.all_locked(&guesses);
    }),
    ("passwords", "a lock that is forgotten", |story| {
        story.guessed(&[4, 3, 2, 1, 0]);
        story.shown(true);
    }),
    ("envelopes", "expired, and the rest has not come back", |story| {
        story.brief_envelope("e1", "a", 10, 2);
        story.expire_envelope("e1");
        story.forget_last_line("a");
    }),
    ("envelopes", "a share after somebody came too late", |story| {
        story.brief_envelope("e1", "a", 10, 1);
        story.too_late("g1", "e1", "a");
        story.grab("g2", "e1", "b", 10);
    }),
    ("envelopes", "expired, although it had a day", |story| {
        story.envelope("e1", "a", 10, 2);
        story.expire_envelope("e1");
    }),
    ("envelopes", "its time is over, and it is open", |story| {
        story.brief_envelope("e1", "a", 10, 2);
    }),
];
