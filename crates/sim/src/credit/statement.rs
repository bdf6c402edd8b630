//! Reads a credit line and its history from its shard.

use std::time::Duration;

use ledger::{ChildScan, Command, Direction, Order, OrderId, Sequence};
use products::credit::order::{Activity, Body, Dated, History};
use runtime::simulated;

use crate::bank::Bank;
use crate::cluster::Cluster;
use crate::effects::Effects;
use crate::machine::Calendar;
use crate::oracle::Oracle;

/// More records than a line has in a run.
const RECORDS_MAX: u16 = 500;

const LOOK_EVERY: Duration = Duration::from_millis(100);

pub(crate) struct Statement {
    pub(super) order: Order,
    pub(super) body: Body,
    /// In log order, each with its position.
    pub(super) activities: Vec<(Sequence, Activity)>,
    pub(super) bills: Vec<Dated>,
}

/// The statement of every line. Waits until each has nothing pending and no late timer.
pub(crate) async fn statements(cluster: &Cluster, oracle: &Oracle) -> Vec<Statement> {
    let mut all = Vec::new();
    for promise in oracle.promises().into_iter().flatten() {
        if let (Command::Make { order, .. }, Some(Ok(_))) =
            (promise.request.command, promise.outcome)
            && order.is_lender()
        {
            all.push(loop {
                match Statement::read(cluster, order).await.filter(Statement::is_at_rest) {
                    Some(statement) => break statement,
                    None => simulated::sleep(LOOK_EVERY).await,
                }
            });
        }
    }
    all
}

impl Statement {
    async fn read(cluster: &Cluster, line: OrderId) -> Option<Self> {
        let (_, replica) = cluster.leader(cluster.plan.shards.shard(line.slot()))?;
        let order = replica.order(line).await.ok()??;
        let scans = [History::Activities, History::Bills].map(|history| {
            ChildScan::new(history.parent(line), Direction::OldestFirst, RECORDS_MAX)
        });
        let [activities, bills] = replica.children(&scans).await.ok()?.try_into().ok()?;
        let activities =
            activities.iter().map(|it| Some((it.sequence, Activity::read(&it.value)?)));
        Some(Self {
            body: Body::read(&order)?,
            order,
            activities: activities.collect::<Option<_>>()?,
            bills: bills.iter().map(|it| Dated::read(&it.value)).collect::<Option<_>>()?,
        })
    }

    fn is_at_rest(&self) -> bool {
        self.body.pending().next().is_none()
            && self.order.due.is_none_or(|due| due.0 > Calendar::NIGHTS.honest_ms())
    }

    /// Reports violations and observed races to the oracle, and adds the line's balances to
    /// `effects`.
    pub(crate) fn check(&self, oracle: &Oracle, bank: &Bank, effects: &mut Effects) {
        self.check_promises(oracle, bank, effects);
        self.replay(oracle, effects);
    }

    pub(super) fn expect<T: PartialEq + std::fmt::Debug>(
        &self,
        oracle: &Oracle,
        what: &str,
        [found, expected]: [T; 2],
    ) {
        if found != expected {
            oracle.report_violation(format!(
                "credit: {what} of {}: {found:?}, not {expected:?}",
                self.order.id
            ));
        }
    }
}
