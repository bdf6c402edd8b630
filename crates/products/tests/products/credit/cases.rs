//! What a case leaves behind: charges, marks, defaults and due dates.

use ledger::feature::{LEVEL_3, LEVEL_4, LEVEL_5, LEVEL_6};
use ledger::{ChildScan, Command, Direction};
use products::Rate;
use products::bank::Word;
use products::credit::Model;
use products::credit::line::{Autopay, Decision, Mark, Pricing, Record, RunningLoan, Status};
use products::credit::order::{Action, ActivityId, Dated, History, Instalments};
use products::customer::CardId;
use products::score;

use super::import::{date, import, running};
use super::servicing::{Bought, decide, dispute, request};
use super::{Borrower, THREE_PERIODS, draw, loan, repay};
use crate::scene::{Layout, Party, Scene};
use crate::scores::open_verified;

const CARD: CardId = CardId(1);
const AUTOPAY: Action = Action::SetAutopay { autopay: Autopay::Full, card: None };

const fn listed(periods: u16) -> Instalments {
    Instalments { periods, pricing: Pricing::Listed }
}

fn at_level(level: u32) -> Borrower {
    let mut it = Borrower::of(Scene::new(level, Layout::SameShard, 1));
    open_verified(&mut it.scene);
    it
}

fn borrower() -> Borrower {
    at_level(LEVEL_4)
}

impl Borrower {
    /// The marks against the borrower that no amendment withdraws, and the score's defaults.
    fn against(&self) -> (Vec<Mark>, u32) {
        let scan = ChildScan::new(History::Marks.parent(self.line), Direction::OldestFirst, 1_000);
        let amendments = self.records(History::Amendments);
        let standing = self.scene.groups[0].children(&scan).into_iter().filter_map(|child| {
            let dated = Dated::read(&child.value).unwrap();
            let withdraws = |it: &Dated| matches!(it.record, Record::Credit(Mark::Amended(by)) if by.amends(child.sequence, &dated));
            let Record::Credit(mark) = dated.record else { return None };
            (mark.is_adverse() && !amendments.iter().any(withdraws)).then_some(mark)
        });
        (standing.collect(), self.score().evidence.defaults)
    }

    fn win(&mut self, bought: Bought) {
        self.ask(&dispute(bought, None)).unwrap();
        self.ask(&decide(Decision::Uphold(bought.id))).unwrap();
    }

    fn worth(&self) -> i128 {
        self.gained() - i128::from(self.owes())
    }
}

#[test]
fn a_rejected_dispute_only_pauses_the_arrears() {
    let mut it = borrower();
    let bought = it.shop(100_000, None, false).unwrap();
    it.reach("03-01");
    it.ask(&dispute(bought, None)).unwrap();
    assert_eq!(it.refused(&draw(100, None)), "CREDIT_SUSPENDED");
    it.reach("03-21");
    it.ask(&decide(Decision::Reject(bought.id))).unwrap();
    assert_eq!(it.refused(&draw(100, None)), "CREDIT_SUSPENDED");
    it.reach("03-30");
    assert_eq!((it.owes(), it.against()), (100_000 + 29 * 50, (vec![], 1)));
    it.reach("03-31");
    assert!(matches!(it.against().0[..], [Mark::Overdue(1, 30, _)]));
    assert!(it.records(History::Marks).iter().all(|it| it.record != Record::Credit(Mark::Cured)));
}

#[test]
fn a_rejection_keeps_an_earlier_purchase_as_cheap_as_it_was_but_lends_nothing() {
    let ends = [false, true].map(|is_raised| {
        let mut it = at_level(LEVEL_3);
        let bought = it.shop(50_000, None, false).unwrap();
        it.reach("03-15");
        if is_raised {
            it.scene.raise_level_to(LEVEL_4);
        }
        it.ask(&dispute(bought, None)).unwrap();
        it.ask(&decide(Decision::Reject(bought.id))).unwrap();
        it.reach("04-05");
        (it.owes(), it.body().line.status())
    });
    assert_eq!(ends, [(50_850, Status::Active), (50_850, Status::Suspended)]);
}

#[test]
fn no_penalty_on_a_disputed_purchase_stays_billed() {
    for level in [LEVEL_3, LEVEL_4] {
        let mut it = at_level(level);
        let bought = it.shop(50_000, None, false).unwrap();
        it.reach("04-03");
        if level == LEVEL_3 {
            it.scene.raise_level_to(LEVEL_4);
        }
        it.ask(&dispute(bought, None)).unwrap();
        assert!(level == LEVEL_3 || it.settled().bills().count() == 0);
        it.ask(&decide(Decision::Uphold(bought.id))).unwrap();
        assert_eq!((it.worth(), it.against()), (0, (vec![], 0)), "bought at level {level}");
    }
}

#[test]
fn a_cleared_borrower_has_lost_nothing_whatever_became_of_the_debt() {
    let restructure = Action::Restructure { waiver: 100, plan: listed(12) };
    let settle = decide(Decision::SettleForLess(30_000));
    let waive = decide(Decision::Waive(Some(200)));
    for event in [AUTOPAY, repay(9_000, None), restructure, Action::WriteOff, settle, waive] {
        for (plan, is_fraud) in
            [None, Some(listed(12))].into_iter().flat_map(|it| [(it, false), (it, true)])
        {
            let mut it = borrower();
            let bought = it.shop(60_000, plan, false).unwrap();
            it.reach("03-20");
            it.ask(&event).unwrap();
            it.reach("05-20");
            it.ask(&repay(3_000, None)).unwrap();
            assert!(it.against().1 > 0);
            if is_fraud && it.owes() > 0 {
                it.ask(&decide(Decision::Fraud)).unwrap();
            } else {
                it.win(bought);
            }
            it.refund(bought, bought.price).unwrap();
            let (mut marks, defaults) = it.against();
            marks.retain(|mark| !matches!(mark, Mark::Fraud(_)));
            let left = (it.gained(), it.owes(), marks, defaults, it.settled().given_up_on());
            assert_eq!(left, (0, 0, vec![], 0, None), "{event:?}, {plan:?}, fraud: {is_fraud}");
        }
    }
}

#[test]
fn an_upheld_dispute_leaves_what_the_borrowers_own_purchases_caused() {
    for (own_day, paid) in [("01-02", 0), ("01-02", 20_000), ("02-02", 0)] {
        let [with, without] = [true, false].map(|has_dispute| {
            let mut it = borrower();
            let bought = has_dispute.then(|| it.shop(400_000, None, false).unwrap());
            it.reach(own_day);
            it.buy(20_000);
            it.reach("02-09");
            if paid > 0 {
                it.ask(&repay(paid, None)).unwrap();
            }
            it.reach("04-20");
            bought.into_iter().for_each(|bought| it.win(bought));
            (it.worth(), it.against().0.len(), it.against().1, it.body().line.status())
        });
        assert_eq!(with, without, "bought on {own_day}, paid {paid}");
    }
}

#[test]
fn an_upheld_appeal_returns_the_penalty_and_bills_the_rest_again() {
    let mut it = borrower();
    it.buy(50_000);
    it.reach("03-20");
    it.ask(&repay(10_000, None)).unwrap();
    let Party { tenant, account } = it.scene.payer;
    for action in [
        score::Action::Appeal { incident: 1, statement: "no bill came".into() },
        score::Action::Decide { incident: 1, is_upheld: true, decision: "D-2".into() },
    ] {
        let order = score::record_id(tenant, account);
        it.scene.ask(tenant, Command::Act { order, action: action.encode() }).unwrap();
    }
    assert_eq!((it.worth(), it.against()), (-50_000, (vec![], 0)));
    assert_eq!(it.settled().status(), Status::Active);
}

#[test]
fn corrections_return_what_was_paid_and_no_more() {
    let mut it = borrower();
    let bought = it.shop(30_000, Some(THREE_PERIODS), false).unwrap();
    it.ask(&AUTOPAY).unwrap();
    it.reach("04-20");
    assert_eq!(it.refused(&decide(Decision::Waive(None))), "NO_ELIGIBLE_DEBT");
    assert_eq!(it.refused(&decide(Decision::Waive(Some(691)))), "CREDIT_OUT_OF_RANGE");
    it.ask(&decide(Decision::Waive(Some(690)))).unwrap();
    assert_eq!(it.refused(&decide(Decision::Credit(30_001))), "CREDIT_OUT_OF_RANGE");
    it.ask(&decide(Decision::Credit(10_000))).unwrap();
    assert_eq!(it.gained(), -20_000);
    it.win(bought);
    assert_eq!(it.gained(), 0);
}

/// A borrower who has paid one period of three, with its fee of 230, and owes 20,000.
fn partly_repaid() -> Borrower {
    let mut it = borrower();
    it.shop(30_000, Some(THREE_PERIODS), false).unwrap();
    it.ask(&AUTOPAY).unwrap();
    it.reach("02-20");
    it.scene.raise_level_to(LEVEL_5);
    assert_eq!(it.refused(&decide(Decision::CreditIncludingPaid(1))), "INVALID_COMMAND");
    it.scene.raise_level_to(LEVEL_6);
    assert_eq!((it.gained(), it.owes()), (-10_230, 20_000));
    it
}

#[test]
fn a_correction_pays_out_only_if_it_says_so() {
    let mut it = partly_repaid();
    assert_eq!(it.refused(&decide(Decision::Waive(Some(230)))), "NO_ELIGIBLE_DEBT");
    assert_eq!(it.refused(&decide(Decision::Credit(20_001))), "CREDIT_OUT_OF_RANGE");
    it.ask(&decide(Decision::Credit(20_000))).unwrap();
    assert_eq!((it.gained(), it.owes()), (-10_230, 0));
    it.ask(&decide(Decision::WaiveIncludingPaid(230))).unwrap();
    it.ask(&decide(Decision::CreditIncludingPaid(10_000))).unwrap();
    assert_eq!(it.gained(), 0);
}

#[test]
fn nothing_is_forgiven_during_a_dispute() {
    let mut it = borrower();
    let bought = it.shop(30_000, None, false).unwrap();
    it.ask(&dispute(bought, Some(10_000))).unwrap();
    it.scene.raise_level_to(LEVEL_5);
    it.ask(&decide(Decision::Credit(100))).unwrap();
    it.scene.raise_level_to(LEVEL_6);
    for decision in
        [Decision::Credit(200), Decision::CreditIncludingPaid(200), Decision::SettleForLess(200)]
    {
        assert_eq!(it.refused(&decide(decision)), "DISPUTE_OPEN");
    }
    it.ask(&decide(Decision::Uphold(bought.id))).unwrap();
    let owed = it.owes();
    it.ask(&decide(Decision::Credit(200))).unwrap();
    assert_eq!(it.owes(), owed - 200);
}

#[test]
fn the_same_correction_applies_once_in_a_day() {
    let mut it = partly_repaid();
    for decision in [Decision::Credit(100), Decision::WaiveIncludingPaid(70), Decision::Credit(50)]
    {
        it.ask(&decide(decision)).unwrap();
    }
    it.scene.restart();
    for decision in [
        Decision::Credit(100),
        Decision::CreditIncludingPaid(70),
        Decision::WaiveIncludingPaid(100),
    ] {
        assert_eq!(it.refused(&decide(decision)), "CORRECTION_REPEATED");
    }
    it.reach("02-22");
    it.ask(&decide(Decision::Credit(100))).unwrap();
    assert_eq!((it.gained(), it.owes()), (-10_160, 19_750));
}

#[test]
fn a_line_takes_no_more_corrections_than_it_remembers() {
    let mut it = partly_repaid();
    for minor in 1..=16 {
        it.ask(&decide(Decision::Credit(minor))).unwrap();
    }
    assert_eq!(it.refused(&decide(Decision::Credit(17))), "TOO_MANY_CORRECTIONS");
    assert_eq!(it.refused(&decide(Decision::Credit(1))), "CORRECTION_REPEATED");
}

#[test]
fn every_purchase_after_a_credit_is_refunded_in_full() {
    let mut it = at_level(LEVEL_6);
    let forgiven = it.shop(40_000, None, true).unwrap();
    it.ask(&decide(Decision::Credit(40_000))).unwrap();
    let later: Vec<_> = (0..70).map(|_| it.shop(100, None, true).unwrap()).collect();
    for bought in later {
        it.refund(bought, 100).unwrap();
        assert_eq!(it.gained(), 0);
    }
    assert_eq!(it.owes(), 0);
    it.refund(forgiven, 40_000).unwrap();
    assert_eq!((it.gained(), it.owes()), (0, 0));
}

#[test]
fn a_refunded_purchase_that_the_line_has_forgotten_cannot_be_disputed() {
    let mut it = at_level(LEVEL_6);
    let all: Vec<_> = (0..33).map(|_| it.shop(1_000, None, true).unwrap()).collect();
    it.buy(5_000);
    for bought in &all {
        it.refund(*bought, 1_000).unwrap();
    }
    assert_eq!(it.refused(&dispute(all[0], None)), "NOT_DISPUTABLE");
}

#[test]
fn a_repayment_that_the_lender_and_the_bank_both_return_is_owed() {
    let mut it = borrower();
    it.buy(50_000);
    let repaid = it.ask(&repay(20_000, Some(CARD))).unwrap().transfer;
    it.scene.bank_says(Word::Paid);
    it.ask(&decide(Decision::Fraud)).unwrap();
    it.ask(&Action::Bounce(ActivityId::Request(repaid))).unwrap();
    assert_eq!((it.gained(), it.settled().settlement().unwrap().unpaid), (20_000, 20_000));
}

#[test]
fn a_settlement_is_due_no_sooner_than_its_debt_and_is_collected_or_overdue() {
    for has_autopay in [true, false] {
        let mut it = borrower();
        it.shop(60_000, Some(listed(6)), false).unwrap();
        if has_autopay {
            it.ask(&AUTOPAY).unwrap();
        }
        it.ask(&decide(Decision::SettleForLess(30_000))).unwrap();
        it.reach("04-08");
        assert_eq!((it.gained(), it.settled().settlement().unwrap().due), (0, date("04-09")));
        it.reach("07-01");
        let expected = if has_autopay { (0, None) } else { (30_000, Some(date("04-09"))) };
        assert_eq!((it.owes(), it.settled().overdue_since()), expected);
    }
}

#[test]
fn a_restructuring_costs_no_more_than_the_borrower_agreed_to() {
    let restructure = |plan| Action::Restructure { waiver: 0, plan };
    let pricing = Pricing::Agreed(Model::FlatFee(Rate::from_ppm(62_000).unwrap()));
    let dear = restructure(Instalments { periods: 6, pricing });
    let mut it = borrower();
    it.ask(&loan(300_000, THREE_PERIODS)).unwrap();
    it.reach("03-02");
    assert_eq!(it.refused(&dear), "TERMS_NOT_AGREED");
    it.ask(&request()).unwrap();
    for action in [dear, restructure(listed(24)), restructure(THREE_PERIODS)] {
        assert_eq!(it.refused(&action), "TERMS_NOT_AGREED");
    }
    it.ask(&restructure(listed(6))).unwrap();
    let before = it.owes();
    it.reach("03-22");
    assert_eq!(it.owes() - before, 3_000, "restructured cash still costs by the day");
}

#[test]
fn a_listed_fee_that_nobody_asked_for_is_cut_to_the_penalty_rate() {
    let mut it = borrower();
    it.buy(300_000);
    it.reach("02-28");
    it.ask(&Action::Restructure { waiver: 0, plan: THREE_PERIODS }).unwrap();
    let fees: u64 = it.settled().schedule(1).iter().map(|period| period.fee).sum();
    assert_eq!(fees, (9 + 40 + 70) * 50);
}

#[test]
fn an_import_neither_reprices_a_loan_nor_borrows_the_consent_to_autopay() {
    let pricing = Pricing::Agreed(Model::FlatFee(Rate::from_ppm(30_000).unwrap()));
    let mut it = borrower();
    it.ask(&AUTOPAY).unwrap();
    it.reach("06-16");
    let fined = RunningLoan { penalties: 20_000, ..running(2) };
    assert_eq!(it.refused(&import("L-0", fined)), "CREDIT_NOT_OFFERED");
    it.ask(&import("L-1", RunningLoan { pricing, ..running(5) })).unwrap();
    assert_eq!((it.owes(), it.settled().autopay()), (70_000 + 150, Autopay::Off));
}

#[test]
fn a_draw_keeps_its_rate_while_the_bank_pays_it_out() {
    let mut it = borrower();
    it.ask(&draw(100_000, Some(CARD))).unwrap();
    it.ask(&decide(Decision::SetRate(650))).unwrap();
    it.scene.bank_says(Word::Paid);
    it.reach("01-11");
    assert_eq!(it.owes(), 100_500);
}

#[test]
fn a_products_amounts_are_converted_to_the_lines_currency() {
    use ledger::Currency;
    use products::tables::CreditProduct;
    let mut it = at_level(LEVEL_6);
    let from = super::midnight("01-20");
    let table = ledger::directory::Record::Table(r#"{"scale_ppm": {"USD": 140000}}"#.into());
    it.scene
        .direct(ledger::directory::Name::Table("limit_currencies".into(), from), table)
        .unwrap();
    it.reach("01-21");
    let directory = it.scene.groups[0].ledger.directory();
    let amounts = |currency| {
        let options = CreditProduct::in_currency(directory, "pay-later", currency, from).unwrap();
        (options.tolerance, options.minimum_floor, options.exposure_cap)
    };
    assert_eq!(amounts(Currency::CNY), (1_000, 1_000, Some(20_000_000)));
    assert_eq!(amounts(Currency::from_code("USD").unwrap()), (140, 140, Some(2_800_000)));
}
