//! `paycore cluster seals`: each replica's own hash of a day, beside the seal.

use app::exit::{Failure, Verdict};
use app::output::{Paint, Show};
use serde::Serialize;
use wire::proto::cluster::DayHash;

use super::drive::Operator;

#[derive(Default, Serialize)]
struct Report {
    replicas: Vec<Row>,
    down: Vec<u64>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct Row {
    date: String,
    shard: u32,
    node: u64,
    own_hash: String,
    sealed_hash: String,
}

impl Operator {
    pub(super) async fn seals(&mut self) -> Result<(), Failure> {
        let view = self.look_around().await?;
        let mut report = Report::default();
        for (&node, seen) in &view.nodes {
            if seen.status.is_none() {
                report.down.push(node);
                continue;
            }
            for day in self.admin.day_hashes(&seen.address).await? {
                let DayHash { shard, date, own_hash, sealed_hash } = day;
                report.replicas.push(Row { date, shard, node, own_hash, sealed_hash });
            }
        }
        report.replicas.sort();
        self.screen.show(&report)?;
        if report.replicas.iter().any(|row| row.own_hash != row.sealed_hash) {
            return Err(Failure::verdict(
                Verdict::Violated,
                "a replica's books differ from a seal",
            ));
        }
        Ok(())
    }
}

impl Show for Report {
    fn text(&self, paint: Paint) -> String {
        let rows = self.replicas.iter().map(|Row { date, shard, node, own_hash, sealed_hash }| {
            let row = format!("{date}  shard {shard}  node {node}  {own_hash}");
            if own_hash == sealed_hash {
                format!("{row}  {}", paint.good("agrees"))
            } else {
                format!("{row}  {} from {sealed_hash}", paint.bad("DIFFERS"))
            }
        });
        let none = self.replicas.is_empty().then(|| "no replica has hashed a day yet".to_owned());
        let down = self.down.iter().map(|node| format!("node {node} does not answer"));
        rows.chain(none).chain(down).collect::<Vec<_>>().join("\n")
    }
}
