//! Planted histories of cards, payment codes, passwords and expiring envelopes. Card operations
//! move 30, with a fee of 10.

use super::Tell;
use crate::history::RepaymentStage::{Done, Refunded};
use crate::history::Route::{CardToCard, TopUp, Withdrawal};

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
    ("a code that is collected twice, and a second code", |story| {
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
    ("a right password without a response that reset the tries", |story| {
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

pub(super) const MISTAKES: &[(&str, &str, Tell)] = &[
    ("cards", "topped up, and no card has paid", |story| {
        story.move_by_card("r1", TopUp);
        story.gains(30);
        story.stage("r1", Done);
    }),
    ("cards", "a card was debited, but the account not credited", |story| {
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
    ("cards", "the funding card is repaid", |story| {
        story.move_by_card("r1", CardToCard);
        story.bank_moves("r1", -40);
        story.bank_moves("r1", 30);
        story.stage("r1", Done);
    }),
    ("cards", "a top-up that stays open", |story| story.move_by_card("r1", TopUp)),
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
    ("passwords", "one check, two payments", |story| {
        story.shown(true);
        story.pay_guarded("g1", None);
        story.pay_guarded("g2", None);
    }),
    ("passwords", "an accepted wrong password", |story| story.shown(false)),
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
    ("envelopes", "expired without a refund", |story| {
        story.brief_envelope("e1", "a", 10, 2);
        story.expire_envelope("e1");
        story.forget_last_line("a");
    }),
    ("envelopes", "a share after a claim was rejected as expired", |story| {
        story.brief_envelope("e1", "a", 10, 1);
        story.too_late("g1", "e1", "a");
        story.grab("g2", "e1", "b", 10);
    }),
    ("envelopes", "expired, although it had a day", |story| {
        story.envelope("e1", "a", 10, 2);
        story.expire_envelope("e1");
    }),
    ("envelopes", "still open after its deadline", |story| {
        story.brief_envelope("e1", "a", 10, 2);
    }),
];
