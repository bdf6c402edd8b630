//! Product rules for tests of consensus, which does not depend on the real ones.

use ledger::{
    AccountKind, Command, EventRules, Order, OrderId, Payout, Posted, Product, Products, Report,
};

/// Has no orders, and reports openings and payouts, so that there are events other than postings.
#[derive(Debug)]
pub(crate) struct ReportsOnly;

impl Products for ReportsOnly {
    fn product(&self, _: ledger::OrderKind) -> Option<&dyn Product> {
        None
    }
}

impl EventRules for ReportsOnly {
    fn received(&self, _: OrderId, Payout { receiver, amount }: Payout) -> Option<Report> {
        Some(Report { to: receiver, copy_to: None, what: amount.minor().to_be_bytes().into() })
    }

    fn derives_received(&self, order: OrderId) -> bool {
        order.kind() == Some(AccountKind::Envelope)
    }

    fn done(&self, command: &Command, _: Posted, _: Option<&Order>) -> Vec<Report> {
        let Command::Open { account, .. } = *command else { return Vec::new() };
        vec![Report { to: account, copy_to: None, what: b"opened".to_vec() }]
    }
}
