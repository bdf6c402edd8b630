//! The lender's decisions, the exposure cap and the credit record.

use ledger::{
    AccountKind, AuditAction, AuditRecord, ChildScan, Command, Direction, Rejection, codec,
};
use products::credit::line::{Mark, Options, Record, Status};
use products::credit::order::{Action, History};
use products::customer::{self, Identity, Owner};
use products::tables::{CASH_LOAN, CreditProduct, PAY_LATER};

use super::{Borrower, LIMIT, midnight, repay};
use crate::operations as op;
use crate::scene::{Layout, OPENING};

const CAP: u64 = 20_000_000;

#[test]
fn the_shipped_products_have_the_options_of_the_golden_scripts() {
    for (name, options) in [(PAY_LATER, Options::pay_later()), (CASH_LOAN, Options::cash_loan())] {
        let shipped = CreditProduct::at(&ledger::Directory::default(), name, midnight("01-01"));
        assert_eq!(shipped, Some(Options { exposure_cap: Some(CAP), ..options }));
    }
}

#[test]
fn the_cap_covers_the_dormant_lines_of_all_of_a_persons_wallets() {
    let mut it = Borrower::new(Layout::SameShard);
    let (first, second) = (it.scene.payer, it.scene.payee);
    let over = |max| Err(Rejection::ExposureCapExceeded { max });
    it.publish("extra", "01-02", "{}");
    it.reach("01-02");
    it.scene.restart();
    assert_eq!(it.apply_for(first, "extra", CAP), over(CAP - LIMIT));
    it.apply_for(first, "extra", LIMIT).unwrap();
    for party in [first, second] {
        let order = op::customer(&mut it.scene, party);
        let action = customer::Action::IdentifyAs(Identity::UNKNOWN, Owner(7)).encode();
        it.scene.ask(party.tenant, Command::Act { order, action }).unwrap();
    }
    it.scene.restart();
    assert_eq!(it.apply_for(second, CASH_LOAN, CAP), over(CAP - 2 * LIMIT));
    it.apply_for(second, CASH_LOAN, LIMIT).unwrap();
    let raise = Action::SetLimit { account: first.account, decision: "D-2".into(), limit: CAP };
    assert_eq!(it.ask(&raise), over(CAP - 2 * LIMIT));
    it.buy(1_000);
    it.ask(&Action::Close).unwrap();
    assert_eq!(it.apply_for(second, PAY_LATER, CAP), over(CAP - 2 * LIMIT - 1_000));
}

#[test]
fn a_write_off_is_audited_and_its_record_outlasts_the_wallet() {
    let mut it = Borrower::new(Layout::SameShard);
    let (payer, payee) = (it.scene.payer, it.scene.payee);
    it.buy(50_000);
    it.reach("03-11");
    it.ask(&Action::WriteOff).unwrap();
    assert_eq!((it.debt(), it.scene.total(AccountKind::Expense)), (0, 50_750));
    let close = Command::Close { account: payer.account };
    let blocked = it.scene.ask(payer.tenant, close.clone()).unwrap_err().to_string();
    assert!(blocked.contains("debt") || blocked.contains("credit"), "{blocked}");
    it.ask(&repay(50_750, None)).unwrap();
    it.scene.ask(payer.tenant, op::pays(payer, payee.account, OPENING - 50_750)).unwrap();
    it.scene.ask(payer.tenant, close).unwrap();
    it.reach("2030-01-01");
    it.scene.restart();

    let marks = it.records(History::Marks);
    assert_eq!((marks[0].decision.as_str(), it.settled().status()), ("D-1", Status::Closed));
    let later: Vec<_> = marks.into_iter().skip(1).map(|mark| mark.record).collect();
    let expected = [
        Mark::Overdue(1, 30, 50_000),
        Mark::WrittenOff(50_750),
        Mark::Closed,
        Mark::Recovered(50_750),
    ];
    assert_eq!(later, expected.map(Record::Credit));
    let scan = ChildScan::new(AuditAction::Credit.parent(), Direction::OldestFirst, 9);
    let log = it.scene.groups[0].children(&scan);
    assert_eq!(log.len(), 2);
    for (record, text) in log.iter().zip(["by decision D-1", "pay-later: wrote off the debt"]) {
        let record: AuditRecord = codec::get_cold(&record.value).unwrap();
        assert!(format!("{record:?}").contains(text), "{record:?}");
    }
}
