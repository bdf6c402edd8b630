//! Planted mistakes: short histories, each with one thing wrong, and sound ones beside them.
//!
//! A checker is worth something when it finds what it is there for, and nothing where there is nothing. Every run begins
//! with this.

mod credit;
mod customers;
mod limits;
mod story;
mod transactions;

use super::judge;
use crate::history::{OfferStage, RepaymentStage};
use story::Story;

/// Tells a history.
type Tell = fn(&mut Story);

/// Sound histories: nobody may find anything.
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
    ("a copy, a changed copy, and one that nobody answered at first", |story| {
        story.unanswered("t1", "a", "b", 30);
        let transfer = story.move_money("a", "b", 30);
        story.told(("t1", "a", "b", 30), &transfer, true);
        story.told(("t1", "a", "b", 30), &transfer, true);
        story.refused(("t1", "a", "b", 31), "key_reused");
        story.unanswered("t2", "a", "b", 5);
        story.refused(("t2", "a", "b", 5), "account_frozen");
    }),
    ("a copy of a refused one, of which nothing was done", |story| {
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
    ("money that came back", |story| {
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
    (
        "a post whose first copy nobody answered, and whose second was told of it after the void",
        |story| {
            story.hold("h1", "a", "b", 50);
            let transfer = story.unanswered_post("p1", "h1", 20);
            story.void("v1", "h1");
            story.read_hold("h1");
            story.told_of_post(("p1", "h1", 20), &transfer);
        },
    ),
    ("an envelope that two empty, one of whom asks again", |story| {
        story.envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
        story.told_of_share(("g2", "e1", "b"), 4);
        story.read_envelope("e1");
        story.picture();
        story.grab("g3", "e1", "a", 6);
        story.empty("g4", "e1", "c");
    }),
    ("an envelope with something left", |story| {
        story.envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
    }),
    ("a charge for which two race, refunded in parts before and after it is settled", |story| {
        story.charge("c1", "b", 50);
        story.picture();
        story.pay("c2", "c1", "a", 50);
        story.not_paid(("c3", "c1", "a"), 50, "returned");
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
        story.share("c3", "c1", ("a", 15));
        story.picture();
        story.return_share("c4", "c1", ("a", 5));
        story.read_charge("c1");
        story.not_returned("c5", "c1", ("a", 11));
        story.settle("c6", "c1");
        story.return_share("c7", "c1", ("a", 10));
        story.picture();
    }),
    ("a charge that was closed, and one that was offered too much", |story| {
        story.charge("c1", "b", 50);
        story.not_paid(("c2", "c1", "a"), 51, "order_not_payable");
        story.read_charge("c1");
        story.close("c3", "c1");
        story.not_paid(("c4", "c1", "a"), 50, "order_not_payable");
    }),
    ("an offer that two race for, and one that is returned", |story| {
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

/// Histories with a mistake, and which checker must find it.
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
    ("once", "a changed copy that was carried out", |story| {
        let transfer = story.transfer("t1", "a", "b", 5);
        story.told(("t1", "a", "b", 6), &transfer, true);
    }),
    ("once", "a key that was used by nobody", |story| {
        story.refused(("t1", "a", "b", 5), "key_reused");
    }),
    ("once", "one answer for two keys", |story| {
        let transfer = story.transfer("t1", "a", "b", 5);
        story.told(("t2", "a", "b", 5), &transfer, false);
    }),
    ("once", "done anew by a copy", |story| {
        let transfer = story.transfer("t1", "a", "b", 5);
        story.told(("t1", "a", "b", 5), &transfer, false);
    }),
    ("once", "nothing was done, they heard, and it was", |story| {
        story.not_done("t1", "a", "b", 5);
        let transfer = story.move_money("a", "b", 5);
        story.lookup("t1", &transfer);
    }),
    ("once", "nothing was done, they heard, and it was refused", |story| {
        story.not_done("t1", "a", "b", 300);
        story.lookup_refused("t1", "insufficient");
    }),
    ("once", "money that came back, and nobody heard so", |story| {
        story.came_back("t1", "a", "b", 5);
        story.forget_last_call();
    }),
    ("conservation", "a payment that is nowhere", |story| {
        story.lose("a", 5);
        story.picture();
    }),
    ("conservation", "money that nobody brought, at the end", |story| {
        story.lose("a", -5);
    }),
    ("linear", "a read that does not show what was acknowledged", |story| {
        let before = story.seen("a");
        story.transfer("t1", "a", "b", 5);
        story.read_as(before);
    }),
    ("linear", "a read that shows what nobody did", |story| {
        let mut seen = story.seen("a");
        seen.posted = seen.posted.saturating_add(1);
        story.read_as(seen);
    }),
    ("linear", "a refusal although the money was there", |story| {
        story.refused(("t1", "a", "b", 50), "insufficient");
    }),
    ("linear", "more paid than there was", |story| {
        story.transfer("t1", "a", "b", 101);
    }),
    ("holds", "set aside, and no hold says so", |story| {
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
    ("holds", "alive again", |story| {
        story.hold("h1", "a", "b", 50);
        let alive = story.hold_seen("h1");
        story.void("v1", "h1");
        story.read_hold_as(alive);
    }),
    ("envelopes", "two shares for one", |story| {
        story.envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
        story.grab("g2", "e1", "b", 6);
    }),
    ("envelopes", "told of another share than before", |story| {
        story.envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
        story.told_of_share(("g2", "e1", "b"), 5);
    }),
    ("envelopes", "a share that is not there", |story| {
        story.envelope("e1", "a", 10, 2);
        story.told_of_share(("g1", "e1", "b"), 4);
    }),
    ("envelopes", "more shares than there were", |story| {
        story.envelope("e1", "a", 10, 1);
        story.grab("g1", "e1", "b", 4);
        story.grab("g2", "e1", "a", 6);
    }),
    ("envelopes", "empty, and it was not", |story| {
        story.envelope("e1", "a", 10, 2);
        story.grab("g1", "e1", "b", 4);
        story.empty("g2", "e1", "a");
    }),
    ("envelopes", "a share that reached nobody", |story| {
        story.envelope("e1", "a", 10, 1);
        story.grab("g1", "e1", "b", 10);
        story.forget_last_line("b");
    }),
    ("charges", "two who have paid", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.pay("c3", "c1", "a", 50);
    }),
    ("charges", "paid with another amount", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 49);
    }),
    ("charges", "more went back than was paid", |story| {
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
    ("charges", "more given back than he had", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.share("c3", "c1", ("a", 10));
        story.return_share("c4", "c1", ("a", 8));
        story.return_share("c5", "c1", ("a", 3));
    }),
    ("charges", "nothing taken back, although he had it", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.share("c3", "c1", ("a", 10));
        story.not_returned("c4", "c1", ("a", 10));
    }),
    ("charges", "a share of which the charge does not know", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.share("c3", "c1", ("a", 10));
        story.change("c1", |seen| seen.shared = 0);
    }),
    ("charges", "money that went back to somebody else", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.refund_to("c3", "c1", ("b", 20));
    }),
    ("charges", "closed, and paid", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.close("c3", "c1");
    }),
    ("charges", "a payment that the charge does not know", |story| {
        story.charge("c1", "b", 50);
        story.told_to_have_paid(("c2", "c1", "a"), 50);
    }),
    ("charges", "refused, although nobody had paid it", |story| {
        story.charge("c1", "b", 50);
        story.not_paid(("c2", "c1", "a"), 50, "order_not_payable");
    }),
    ("charges", "no refund, although there was enough", |story| {
        story.charge("c1", "b", 50);
        story.pay("c2", "c1", "a", 50);
        story.not_refunded("c3", "c1", 50);
    }),
    ("charges", "a reading without a refund that was acknowledged", |story| {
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
    ("charges", "a merchant who has not all that is his", |story| {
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
    ("offers", "accepted, and nobody has the money", |story| {
        story.offer("o1", "a", "b", 30);
        story.accept("o2", "o1");
        story.forget_last_line("b");
    }),
    ("offers", "an offer that does not know its end", |story| {
        story.offer("o1", "a", "b", 30);
        story.return_offer("o2", "o1");
        story.offer_is("o1", OfferStage::Open);
    }),
    ("repayments", "repaid, and the bank has not paid", |story| {
        story.repay("r1", "a", 30);
        story.stage("r1", RepaymentStage::Done);
    }),
    ("repayments", "the payer has his money back, and the bank has paid", |story| {
        story.repay("r1", "a", 30);
        story.bank_lists("r1");
        story.bank_declines("r1");
    }),
    ("repayments", "the bank has paid twice", |story| {
        story.repay("r1", "a", 30);
        story.bank_lists("r1");
        story.bank_pays("r1");
    }),
    ("repayments", "no end", |story| {
        story.repay("r1", "a", 30);
    }),
    ("repayments", "another end", |story| {
        story.repay("r1", "a", 30);
        story.stage("r1", RepaymentStage::Refunded);
        story.read_repayment("r1");
        story.bank_pays("r1");
    }),
    ("repayments", "refunded, and nothing came back", |story| {
        story.repay("r1", "a", 30);
        story.stage("r1", RepaymentStage::Refunded);
    }),
    ("repayments", "back twice", |story| {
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
    ("statements", "two pasts", |story| {
        story.transfer("t1", "a", "b", 5);
        let mut other = story.lines("a");
        if let Some(line) = other.last_mut() {
            line.transfer = "tr_9-9-9".to_owned();
        }
        story.statement("a");
        story.statement_as("a", other);
    }),
    ("statements", "a balance that does not run", |story| {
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
    ("snapshots", "an older picture after a newer one", |story| {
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
    ("alive", "a process that ended by itself", |story| {
        story.phase("died: n1");
    }),
    ("alive", "an end that took too long", |story| {
        story.late(61_000_000_000);
    }),
];

/// Shows every checker what is wrong, and what is not. Gives how many histories there were.
///
/// # Errors
/// When a mistake was not found, or one was found where there is none: nothing here may judge then.
pub(crate) fn self_test() -> anyhow::Result<usize> {
    for (name, tell) in sound() {
        let mut story = Story::new();
        tell(&mut story);
        for verdict in judge(&story.history()?) {
            let silent = verdict.findings.is_empty() && verdict.undecided.is_empty();
            anyhow::ensure!(
                silent,
                "`{name}` is sound, and `{}` says {verdict:?}",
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
}

fn mistakes() -> impl Iterator<Item = &'static (&'static str, &'static str, Tell)> {
    MISTAKES
        .iter()
        .chain(limits::MISTAKES)
        .chain(customers::MISTAKES)
        .chain(credit::MISTAKES)
        .chain(transactions::MISTAKES)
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
