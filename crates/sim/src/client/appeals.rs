//! An appeal against a first default races the second one, which freezes the customer's benefits.

use ledger::{Command, OrderId, Rejection};
use products::score::Action;
use products::service::Mode;
use products::service_order::{self, RiskFundKind};
use runtime::simulated;

use super::Client;
use super::service_orders::{POLL, Visit, act};
use crate::debts;

/// Each default, in minor units. One is below the bound for a freeze, and two are above it.
const DEBT: u64 = 30_000;

impl Client {
    pub(super) async fn appeal_against_freeze(&mut self) {
        let Some(visit) = self.begin_visit(Mode::UseFirst).await else { return };
        let order = self.open_score(visit.customer).await;
        let ask = |action: Action| Command::Act { order, action: action.encode() };
        let [first, second] = [(); 2]
            .map(|()| debts::default(order, DEBT, self.fresh_number(), self.account().slot()));
        self.must(first).await;
        self.await_incident(order, 1).await;

        let appeal = ask(Action::Appeal { incident: 1, statement: "paid in cash".to_owned() });
        let _shown_by_events = self.stagger([appeal, second]).await;
        self.await_incident(order, 2).await;
        self.expect_benefit(visit, Ok(()), "during the appeal").await;

        let verdicts = [true, false].map(|is_upheld| {
            ask(Action::Decide { incident: 1, is_upheld, decision: "D-1".to_owned() })
        });
        let [upheld, rejected] = self.stagger(verdicts).await;
        self.expect(upheld.is_ok() != rejected.is_ok(), || {
            format!("appeal: {order} was upheld {upheld:?}, and rejected {rejected:?}")
        });
        let expected = upheld.map(drop).or(Err(Rejection::ScoreRefused));
        self.expect_benefit(visit, expected, "after the appeal").await;
    }

    /// A review without an appeal is always rejected, but the rejection shows whether the incident
    /// is known.
    async fn await_incident(&mut self, order: OrderId, incident: u32) {
        let probe = Command::Act { order, action: Action::Review { incident }.encode() };
        while let Err(Rejection::IncidentNotFound { .. }) = self.outcome_of(probe.clone()).await {
            simulated::sleep(POLL).await;
        }
    }

    async fn expect_benefit(&mut self, visit: Visit, expected: Result<(), Rejection>, when: &str) {
        let order = self.create_order(visit, RiskFundKind::EstimatedCost).await;
        let confirm = act(order, &service_order::Action::Confirm(visit.customer));
        let found = self.outcome_of(confirm).await.map(drop);
        self.expect(found == expected, || {
            format!("appeal: {:?} got {found:?} {when}, not {expected:?}", visit.customer)
        });
    }
}
