//! Product rules for tests of consensus, which does not depend on the real ones.

use ledger::{Command, EventRules, Order, Posted, Product, Products, Report};

/// Has no orders, and reports each account's opening, so that there are events other than postings.
#[derive(Debug)]
pub(crate) struct ReportsOpenings;

impl Products for ReportsOpenings {
    fn product(&self, _: ledger::OrderKind) -> Option<&dyn Product> {
        None
    }
}

impl EventRules for ReportsOpenings {
    fn done(&self, command: &Command, _: Posted, _: Option<&Order>) -> Vec<Report> {
        let Command::Open { account, .. } = *command else { return Vec::new() };
        vec![Report { to: account, copy_to: None, what: b"opened".to_vec() }]
    }
}
