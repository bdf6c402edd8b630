//! Product rules for tests of consensus, which does not depend on the real ones.

use ledger::{
    AccountId, Command, NoProducts, Occasion, Order, Posted, Present, Products, Rejection, Report,
    Step,
};

/// Has no orders, and reports the opening of each account, so that there are events beside postings.
#[derive(Debug)]
pub(crate) struct ReportsOpenings;

impl Products for ReportsOpenings {
    fn decide(
        &self,
        order: &Order,
        occasion: Occasion<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        NoProducts.decide(order, occasion, present)
    }

    fn awaits(&self, _: &Order) -> Option<AccountId> {
        None
    }

    fn done(&self, command: &Command, _: Posted, _: Option<&Order>) -> Vec<Report> {
        let Command::Open { account, .. } = *command else { return Vec::new() };
        vec![Report { to: account, copy_to: None, what: b"opened".to_vec() }]
    }
}
