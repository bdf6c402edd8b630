//! The checkers' self-test: short histories with one planted error each, and correct ones.
//!
//! Each checker must find its planted errors, and report nothing on a correct history. Every run
//! starts with this test.

mod credit;
mod customers;
mod limits;
mod paths;
mod story;
mod transactions;

use super::judge;
use crate::history::{OfferStage, RepaymentStage};
pub(crate) use story::Story;

/// Builds a history.
type Tell = fn(&mut Story);

/// Correct histories, on which no checker may report anything.
const SOUND: &[(&str, Tell)] = &[
    ("an ordinary day", |story| {
        story.transfer("t1", "a", "b", 30);
        story.read("a");
        story.refused(("t2", "b", "a", 900), "insufficient");
        story.picture();
        story.statement("b");
        story.transfer("t3", "b", "a", 100);
        story.read_stale("b");
        story.picture();
    }),
    ("a retry, a changed retry, and a first attempt without a response", |story| {
        story.unanswered("t1", "a", "b", 30);
        let transfer = story.move_money("a", "b", 30);
        story.told(("t1", "a", "b", 30), &transfer, true);
        story.told(("t1", "a", "b", 30), &transfer, true);
        story.refused(("t1", "a", "b", 31), "key_reused");
        story.unanswered("t2", "a", "b", 5);
        story.refused(("t2", "a", "b", 5), "account_frozen");
    }),
    ("a retry of a rejected transfer that fails without effect", |story| {
        story.refused(("t1", "a", "b", 300), "insufficient");
        story.not_done("t1", "a", "b", 300);
        story.lookup_refused("t1", "insufficient");
        story.not_done("t2", "a", "b", 5);
    }),
    ("a read while a transfer is under way", |story| {
        let transfer = story.begin_transfer("t1", "a", "b", 30);
        story.read("a");
        let made = story.move_money("a", "b", 30);
        story.read("b");
        story.end_transfer(transfer, &made);
        story.read("a");
    }),
    ("a returned transfer", |story| {
        story.came_back("t1", "a", "b", 30);
        story.read("a");
        story.picture();
    }),
    ("a hold, posted in parts and released", |story| {
        story.hold("h1", "a", "b", 50);
        story.picture();
        story.post("p1", "h1", 20, false);
        story.read_hold("h1");
        story.post("p2", "h1", 10, true);
        story.read_hold("h1");
        story.picture();
    }),
    ("a post without a response, whose retry is acknowledged after the hold is voided", |story| {
        story.hold("h1", "a", "b", 50);
        let transfer = story.unanswered_post("p1", "h1", 20);
        story.void("v1", "h1");
        story.read_hold("h1");
        story.told_of_post("p1", "h1", 20, &transfer);
    }),
    ("an envelope that two users empty, with a repeated claim", |story| {
        story.envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
        story.told_of_share("g2", "e1", "b", 4);
        story.read_envelope("e1");
        story.picture();
        story.grab("g3", "e1", "a", 6);
        story.empty("g4", "e1", "c");
    }),
    ("an envelope with something left", |story| {
        story.envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
    }),
    ("a charge with racing payments, refunded in parts before and after it is settled", |story| {
        story.charge("c1", "b", 50);
        story.picture();
        story.pay("c2", "c1", "a", 50);
        story.not_paid("c3", "c1", "a", 50, "returned");
        story.refund("c4", "c1", 20);
        story.read_charge("c1");
        story.picture();
        story.settle("c5", "c1");
        story.refund("c6", "c1", 10);
        story.not_refunded("c7", "c1", 21);
    }),
    ("a charge that is shared, and given back before and after it is settled", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.share("c3", "c1", "a", 15);
        story.picture();
        story.return_share("c4", "c1", "a", 5);
        story.read_charge("c1");
        story.not_returned("c5", "c1", "a", 11);
        story.settle("c6", "c1");
        story.return_share("c7", "c1", "a", 10);
        story.picture();
    }),
    ("a charge that was closed, and a payment of the wrong amount", |story| {
        story.charge("c1", "b", 50);
        story.not_paid("c2", "c1", "a", 51, "order_not_payable");
        story.read_charge("c1");
        story.close("c3", "c1");
        story.not_paid("c4", "c1", "a", 50, "order_not_payable");
    }),
    ("an offer with racing accepts, and one that is returned", |story| {
        story.offer("o1", "a", "b", 30);
        story.picture();
        story.not_accepted("o2", "o1", "a", "offer_for_another");
        story.accept("o3", "o1");
        story.read_offer("o1");
        story.offer("o4", "b", "a", 20);
        story.return_offer("o5", "o4");
        story.not_accepted("o6", "o4", "a", "offer_ended");
    }),
    ("a card that is repaid, and one whose bank declines", |story| {
        story.repay("r1", "a", 30);
        story.repay("r2", "a", 20);
        story.read_repayment("r1");
        story.picture();
        story.bank_pays("r1");
        story.bank_declines("r2");
        story.read_repayment("r1");
    }),
    ("a hold that was voided", |story| {
        story.hold("h1", "a", "b", 50);
        story.void("v1", "h1");
        story.read_hold("h1");
    }),
];

/// Histories with an error, each with the checker that must find it.
const MISTAKES: &[(&str, &str, Tell)] = &[
    ("once", "one key, two transfers", |story| {
        story.transfer("t1", "a", "b", 5);
        story.transfer("t1", "a", "b", 5);
    }),
    ("once", "one transfer, two effects", |story| {
        story.transfer("t1", "a", "b", 5);
        story.move_money("a", "b", 5);
    }),
    ("once", "an acknowledged transfer that is not in the books", |story| {
        story.told(("t1", "a", "b", 5), "tr_0-99-0", false);
    }),
    ("once", "a refused transfer that is in the books", |story| {
        story.refused(("t1", "a", "b", 5), "insufficient");
        story.move_money("a", "b", 5);
    }),
    ("once", "posted, and then refused", |story| {
        story.transfer("t1", "a", "b", 5);
        story.refused(("t1", "a", "b", 5), "insufficient");
    }),
    ("once", "a changed retry that was accepted", |story| {
        let transfer = story.transfer("t1", "a", "b", 5);
        story.told(("t1", "a", "b", 6), &transfer, true);
    }),
    ("once", "KEY_REUSED for an unused key", |story| {
        story.refused(("t1", "a", "b", 5), "key_reused");
    }),
    ("once", "one answer for two keys", |story| {
        let transfer = story.transfer("t1", "a", "b", 5);
        story.told(("t2", "a", "b", 5), &transfer, false);
    }),
    ("once", "a retry that is not marked as replayed", |story| {
        let transfer = story.transfer("t1", "a", "b", 5);
        story.told(("t1", "a", "b", 5), &transfer, false);
    }),
    ("once", "failed without effect, but posted", |story| {
        story.not_done("t1", "a", "b", 5);
        let transfer = story.move_money("a", "b", 5);
        story.lookup("t1", &transfer);
    }),
    ("once", "failed without effect, but has a rejection", |story| {
        story.not_done("t1", "a", "b", 300);
        story.lookup_refused("t1", "insufficient");
    }),
    ("once", "a return that no call reported", |story| {
        story.came_back("t1", "a", "b", 5);
        story.forget_last_call();
    }),
    ("conservation", "money that vanished", |story| {
        story.lose("a", 5);
        story.picture();
    }),
    ("conservation", "extra money at the end", |story| {
        story.lose("a", -5);
    }),
    ("linear", "a read that does not show what was acknowledged", |story| {
        let before = story.seen("a");
        story.transfer("t1", "a", "b", 5);
        story.read_as(before);
    }),
    ("linear", "a read of a balance that never existed", |story| {
        let mut seen = story.seen("a");
        seen.posted = seen.posted.saturating_add(1);
        story.read_as(seen);
    }),
    ("linear", "a refusal although the money was there", |story| {
        story.refused(("t1", "a", "b", 50), "insufficient");
    }),
    ("linear", "a debit beyond the balance", |story| {
        story.transfer("t1", "a", "b", 101);
    }),
    ("holds", "a held amount without a hold", |story| {
        story.hold("h1", "a", "b", 50);
        story.forget_hold("h1");
        story.picture();
    }),
    ("holds", "more posted than was held", |story| {
        story.hold("h1", "a", "b", 50);
        story.post("p1", "h1", 30, false);
        story.post("p2", "h1", 21, true);
    }),
    ("holds", "posted after it was voided", |story| {
        story.hold("h1", "a", "b", 50);
        story.void("v1", "h1");
        story.post("p1", "h1", 30, true);
    }),
    ("holds", "posted after it was seen to have expired", |story| {
        story.hold("h1", "a", "b", 50);
        story.expire("h1");
        story.read_hold("h1");
        story.post("p1", "h1", 30, true);
    }),
    ("holds", "an ended hold that is active again", |story| {
        story.hold("h1", "a", "b", 50);
        let alive = story.hold_seen("h1");
        story.void("v1", "h1");
        story.read_hold_as(alive);
    }),
    ("envelopes", "two shares for one user", |story| {
        story.envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
        story.grab("g2", "e1", "b", 6);
    }),
    ("envelopes", "a repeated claim with a different share", |story| {
        story.envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
        story.told_of_share("g2", "e1", "b", 5);
    }),
    ("envelopes", "an acknowledged share that is missing", |story| {
        story.envelope("e1", "a", 10, 2);
        story.told_of_share("g1", "e1", "b", 4);
    }),
    ("envelopes", "more shares than there were", |story| {
        story.envelope("e1", "a", 10, 1);
        story.grab("g1", "e1", "b", 4);
        story.grab("g2", "e1", "a", 6);
    }),
    ("envelopes", "reported empty with money left", |story| {
        story.envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
        story.empty("g2", "e1", "a");
    }),
    ("envelopes", "a share that was never credited", |story| {
        story.envelope("e1", "a", 10, 1);
        story.grab("g1", "e1", "b", 10);
        story.forget_last_line("b");
    }),
    ("charges", "two payments of one charge", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.pay("c3", "c1", "a", 50);
    }),
    ("charges", "paid with another amount", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 49);
    }),
    ("charges", "refunds beyond the payment", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.refund("c3", "c1", 30);
        story.refund("c4", "c1", 21);
    }),
    ("charges", "one refund, two effects", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.refund("c3", "c1", 20);
        story.change("c1", |seen| seen.refunded = 40);
    }),
    ("charges", "returns beyond the share", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.share("c3", "c1", "a", 10);
        story.return_share("c4", "c1", "a", 8);
        story.return_share("c5", "c1", "a", 3);
    }),
    ("charges", "a valid return of a share that is refused", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.share("c3", "c1", "a", 10);
        story.not_returned("c4", "c1", "a", 10);
    }),
    ("charges", "a share that the charge omits", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.share("c3", "c1", "a", 10);
        story.change("c1", |seen| seen.shared = 0);
    }),
    ("charges", "a refund to the wrong account", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.refund_to("c3", "c1", "b", 20);
    }),
    ("charges", "closed, and paid", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.close("c3", "c1");
    }),
    ("charges", "a payment that the charge omits", |story| {
        story.charge("c1", "b", 50);
        story.told_to_have_paid("c2", "c1", "a", 50);
    }),
    ("charges", "a refused payment of an unpaid charge", |story| {
        story.charge("c1", "b", 50);
        story.not_paid("c2", "c1", "a", 50, "order_not_payable");
    }),
    ("charges", "a valid refund that is refused", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.not_refunded("c3", "c1", 50);
    }),
    ("charges", "a read that omits an acknowledged refund", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        let before = story.charge_seen("c1");
        story.refund("c3", "c1", 20);
        story.read_charge_as(before);
    }),
    ("charges", "unpaid again", |story| {
        story.charge("c1", "b", 50);
        let before = story.charge_seen("c1");
        story.pay("c2", "c1", "a", 50);
        story.read_charge_as(before);
    }),
    ("charges", "an underpaid merchant", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.settle("c3", "c1");
        story.forget_last_line("b");
    }),
    ("offers", "accepted, and returned", |story| {
        story.offer("o1", "a", "b", 30);
        story.accept("o2", "o1");
        story.return_offer("o3", "o1");
    }),
    ("offers", "refused, although it was open", |story| {
        story.offer("o1", "a", "b", 30);
        story.not_accepted("o2", "o1", "b", "offer_ended");
    }),
    ("offers", "accepted, but never credited", |story| {
        story.offer("o1", "a", "b", 30);
        story.accept("o2", "o1");
        story.forget_last_line("b");
    }),
    ("offers", "an offer with the wrong final state", |story| {
        story.offer("o1", "a", "b", 30);
        story.return_offer("o2", "o1");
        story.offer_is("o1", OfferStage::Open);
    }),
    ("repayments", "repaid, but the bank has not paid", |story| {
        story.repay("r1", "a", 30);
        story.stage("r1", RepaymentStage::Done);
    }),
    ("repayments", "refunded, but the bank has paid", |story| {
        story.repay("r1", "a", 30);
        story.bank_lists("r1");
        story.bank_declines("r1");
    }),
    ("repayments", "the bank has paid twice", |story| {
        story.repay("r1", "a", 30);
        story.bank_lists("r1");
        story.bank_pays("r1");
    }),
    ("repayments", "no final state", |story| {
        story.repay("r1", "a", 30);
    }),
    ("repayments", "a changed final state", |story| {
        story.repay("r1", "a", 30);
        story.stage("r1", RepaymentStage::Refunded);
        story.read_repayment("r1");
        story.bank_pays("r1");
    }),
    ("repayments", "refunded, but never credited", |story| {
        story.repay("r1", "a", 30);
        story.stage("r1", RepaymentStage::Refunded);
    }),
    ("repayments", "refunded twice", |story| {
        story.repay("r1", "a", 30);
        story.bank_declines("r1");
        story.bank_declines("r1");
    }),
    ("statements", "a line that is gone", |story| {
        story.transfer("t1", "a", "b", 5);
        let before = story.lines("a");
        story.transfer("t2", "a", "b", 6);
        story.statement("a");
        story.statement_as("a", before);
    }),
    ("statements", "two reads that diverge", |story| {
        story.transfer("t1", "a", "b", 5);
        let mut other = story.lines("a");
        if let Some(line) = other.last_mut() {
            line.transfer = "tr_9-9-9".to_owned();
        }
        story.statement("a");
        story.statement_as("a", other);
    }),
    ("statements", "a wrong running balance", |story| {
        story.transfer("t1", "a", "b", 5);
        let mut other = story.lines("a");
        if let Some(line) = other.last_mut() {
            line.balance = line.balance.saturating_add(1);
        }
        story.statement_as("a", other);
    }),
    ("statements", "an acknowledged line that is not there yet", |story| {
        let before = story.lines("a");
        story.transfer("t1", "a", "b", 5);
        story.statement_as("a", before);
    }),
    ("snapshots", "an older read-all after a newer one", |story| {
        let before = story.everything();
        story.transfer("t1", "a", "b", 5);
        story.picture();
        story.picture_as(before);
    }),
    ("snapshots", "a version with two balances", |story| {
        let mut other = story.seen("a");
        other.posted = other.posted.saturating_sub(1);
        story.read("a");
        story.read_stale_as(other);
    }),
    ("alive", "a request that was never answered", |story| {
        story.unanswered("t1", "a", "b", 5);
    }),
    ("alive", "two gateways that do not agree", |story| {
        let mut other = story.seen("a");
        other.version = other.version.saturating_add(1);
        story.read_at_the_end(other);
    }),
    ("alive", "a process that exited unexpectedly", |story| {
        story.phase("died: n1");
    }),
    ("alive", "an end that took too long", |story| {
        story.late(61_000_000_000);
    }),
];

/// Runs the checkers on all these histories, and returns their number.
///
/// # Errors
/// When a checker misses an error or reports a false one. The checkers cannot be trusted then.
pub(crate) fn self_test() -> anyhow::Result<usize> {
    for (name, tell) in sound() {
        let mut story = Story::new();
        tell(&mut story);
        for verdict in judge(&story.history()?) {
            let silent = verdict.findings.is_empty() && verdict.undecided.is_empty();
            anyhow::ensure!(
                silent,
                "`{name}` is correct, but `{}` reports {verdict:?}",
                verdict.checker
            );
        }
    }
    for (checker, name, tell) in mistakes() {
        let mut story = Story::new();
        tell(&mut story);
        let verdicts = judge(&story.history()?);
        let found =
            verdicts.iter().any(|told| told.checker == *checker && !told.findings.is_empty());
        anyhow::ensure!(found, "`{checker}` does not find `{name}`");
    }
    Ok(sound().count().saturating_add(mistakes().count()))
}

fn sound() -> impl Iterator<Item = &'static (&'static str, Tell)> {
    SOUND
        .iter()
        .chain(limits::SOUND)
        .chain(customers::SOUND)
        .chain(credit::SOUND)
        .chain(transactions::SOUND)
        .chain(paths::SOUND)
}

fn mistakes() -> impl Iterator<Item = &'static (&'static str, &'static str, Tell)> {
    MISTAKES
        .iter()
        .chain(limits::MISTAKES)
        .chain(customers::MISTAKES)
        .chain(credit::MISTAKES)
        .chain(transactions::MISTAKES)
        .chain(paths::MISTAKES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_planted_mistake_is_found_and_nothing_else() {
        assert!(self_test().unwrap() > 30);
    }

    #[test]
    fn every_checker_has_its_mistakes() {
        for verdict in judge(&Story::new().history().unwrap()) {
            let of = mistakes().filter(|(checker, ..)| *checker == verdict.checker);
            assert!(of.count() >= 2, "{}", verdict.checker);
        }
    }
}
