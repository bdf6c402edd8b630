//! The bookmarks in which a payroll records its rows. They end when they are created.

use crate::stored::api::eventually;
use crate::stored::deployment::Deployment;
use crate::stored::round::{RoundWriter, StoredRound};

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let (firm, clerk) = (round.open("firm", 3, 2_000), round.open("clerk", 0, 0));
    let words = payroll(round.deployment, &firm, &clerk, "01");
    assert_eq!(round.deployment.cli(&words)["paid_now"]["amount"], 500);
}

/// A spreadsheet has dropped the id's zero, so only the bookmark shows that the row was paid.
pub(super) fn finish(round: &StoredRound<'_>) {
    let deployment = round.deployment;
    let words = payroll(deployment, round.name("firm"), round.name("clerk"), "1");
    let words = format!("{words} --api-key {}", deployment.api.operator_key());
    let (code, err) = eventually(&words, || match deployment.cluster.run(&words) {
        (75 | 76, _, err) => Err(err),
        (code, _, err) => Ok((code, err)),
    });
    assert!(code == 64 && err.contains("under another id"), "{code}: {err}");
    round.await_gain("clerk", 0);
}

/// Writes a payroll of one row, and returns its command.
fn payroll(deployment: &Deployment, firm: &str, clerk: &str, id: &str) -> String {
    let file = deployment.cluster.home.path().join("wages.csv");
    std::fs::write(file, format!("id,account,amount\n{id},{clerk},5.00\n")).unwrap();
    format!("payroll {firm} wages.csv --batch march --total 5 --currency CNY")
}
