//! The messages between a credit line and a Pay Score.

use ledger::Command;
use products::score::{Action, Body, Inputs, record_id};

use super::{Borrower, LIMIT, repay};
use crate::scene::{Layout, Party};
use crate::scores::open_verified;

impl Borrower {
    pub(super) fn score(&self) -> Body {
        let Party { tenant, account } = self.scene.payer;
        Body::read(&self.scene.home(account).order(&record_id(tenant, account)).unwrap().body)
            .unwrap()
    }
}

#[test]
fn bills_count_once_whether_they_came_before_or_after_the_opening() {
    for opens_first in [true, false] {
        let mut borrower = Borrower::new(Layout::CrossShard);
        if opens_first {
            open_verified(&mut borrower.scene);
        }
        borrower.buy(10_000);
        borrower.reach("02-05");
        borrower.ask(&repay(10_000, None)).unwrap();
        borrower.buy(30_000);
        borrower.reach("04-08");
        if !opens_first {
            open_verified(&mut borrower.scene);
        }
        borrower.reach("04-09");
        let seen = borrower.score().evidence;
        assert_eq!((seen.on_time, seen.defaults), (1, 1), "opened first: {opens_first}");
    }
}

#[test]
fn a_rise_lifts_the_limit_once() {
    let mut borrower = Borrower::new(Layout::CrossShard);
    open_verified(&mut borrower.scene);
    let Party { tenant, account } = borrower.scene.payer;
    let steps =
        [(840, "01-03"), (850, "01-04"), (900, "01-05"), (0, "01-06")].map(|(assets, day)| {
            let inputs = Inputs { social: Some(1_000), assets: Some(assets), ..Inputs::default() };
            let (order, action) = (record_id(tenant, account), Action::SetInputs(inputs).encode());
            borrower.scene.ask(tenant, Command::Act { order, action }).unwrap();
            borrower.reach(day);
            (borrower.score().score, borrower.body().line.limit())
        });
    assert_eq!(steps, [(649, LIMIT), (650, 550_000), (655, 550_000), (565, 550_000)]);
}

#[test]
fn a_tolerated_bill_earns_points_only_if_something_was_paid() {
    let mut borrower = Borrower::new(Layout::CrossShard);
    open_verified(&mut borrower.scene);
    borrower.buy(10_000);
    borrower.reach("02-05");
    borrower.ask(&repay(9_500, None)).unwrap();
    borrower.reach("05-20");
    borrower.reach("05-22");
    assert_eq!((borrower.debt(), borrower.score().evidence.on_time), (500, 1));
}
