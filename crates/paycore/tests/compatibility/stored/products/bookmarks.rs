//! The bookmarks in which a payroll records its rows. They end when they are created.

use crate::stored::deployment::Deployment;
use crate::stored::round::{RoundWriter, StoredRound};

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let (firm, clerk) = (round.open("firm", 3, 2_000), round.open("clerk", 0, 0));
    assert_eq!(pay(round.deployment, &firm, &clerk, "01"), 500);
}

/// A spreadsheet has dropped the id's zero, so only the bookmark shows that the row was paid.
pub(super) fn finish(round: &StoredRound<'_>) {
    assert_eq!(pay(round.deployment, round.name("firm"), round.name("clerk"), "1"), 0);
    round.await_gain("clerk", 0);
}

/// Runs a payroll of one row, and returns the fen that this run has paid.
fn pay(deployment: &Deployment, firm: &str, clerk: &str, id: &str) -> i64 {
    let file = deployment.cluster.home.path().join("wages.csv");
    std::fs::write(file, format!("id,account,amount\n{id},{clerk},5.00\n")).unwrap();
    let words = format!("payroll {firm} wages.csv --batch march --total 5 --currency CNY");
    deployment.cli(&words)["paid_now"]["amount"].as_i64().unwrap()
}
