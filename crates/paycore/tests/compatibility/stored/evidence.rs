//! What a fixture records besides its rounds, from level 2 on: cursors, dormant orders and sealed books.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::api::{Exchange, Request, eventually, text};
use super::deployment::Deployment;
use super::recording::{Recording, assert_same_answers};

/// The last day that is sealed in the fixture.
const SEALED: &str = "2026-11-14";

const LISTS: [&str; 15] = [
    "accounts",
    "holds",
    "charges",
    "refunds",
    "envelopes",
    "events",
    "transfers",
    "credit-lines",
    "credit-reports",
    "services",
    "service-orders",
    "service-authorizations",
    "audit/records",
    "audit/seals",
    "charges?state=settled",
];

#[derive(Serialize, Deserialize)]
pub(super) struct Evidence {
    /// The second page of each list, requested with the release's cursor.
    pages: Vec<Exchange>,
    /// The number of dormant orders in all shards.
    dormant: u64,
    /// The output of `paycore audit export`.
    export: String,
    /// Each group's hash of the exported day.
    hashes: Vec<String>,
}

impl Evidence {
    pub(super) fn record(deployment: &Deployment, recording: &Recording) -> Self {
        let hashes = eventually("every group has sealed the day", || {
            let seals = deployment.api.get("audit/seals?limit=100");
            let of_day = seals["data"].as_array().unwrap().iter().filter(|it| it["date"] == SEALED);
            let hashes: Vec<_> = of_day.map(|seal| text(&seal["hash"])).collect();
            if hashes.len() > usize::from(deployment.shards) { Ok(hashes) } else { Err(seals) }
        });
        let names = &recording.rounds[0].names;
        let own = [
            ("borrower", "postings"),
            ("borrower", "events"),
            ("open line", "activities"),
            ("closed line", "marks"),
            ("score", "history"),
        ];
        let own = own.map(|(label, list)| format!("{}/{list}", names[label]));
        let level_3 = recording.level_3.iter().take(1).flat_map(|round| {
            [
                "transactions".to_owned(),
                "credit-applications".to_owned(),
                format!("{}/value-postings", round.names["till"]),
                format!("{}/cases", round.names["disputed line"]),
            ]
        });
        let own: Vec<_> = own.into_iter().chain(level_3).collect();
        let lists = LISTS.into_iter().chain(own.iter().map(String::as_str));
        let pages = lists.map(|list| second_page(deployment, list)).collect();
        Self { pages, dormant: dormant_orders(deployment), export: export(deployment), hashes }
    }

    /// The old cursors lead to the same rows, and as many orders are dormant.
    pub(super) fn assert_unchanged(&self, deployment: &Deployment) {
        assert_same_answers("old cursors give other pages", &deployment.api, &self.pages);
        assert!(self.dormant > 0);
        eventually(&format!("{} orders are dormant", self.dormant), || {
            let dormant = dormant_orders(deployment);
            if dormant == self.dormant { Ok(()) } else { Err(dormant) }
        });
    }

    /// The release's export and a new one both verify against the release's hashes.
    pub(super) fn assert_books_kept(&self, deployment: &Deployment) {
        let cluster = &deployment.cluster;
        for export in [&self.export, &export(deployment)] {
            assert!(export.contains("\"journal\""), "{export}");
            std::fs::write(cluster.home.path().join("books.jsonl"), export).unwrap();
            let words =
                format!("audit verify books.jsonl --trusted-hash {}", self.hashes.join(","));
            let (code, out, err) = cluster.run(&words);
            assert_eq!(code, 0, "{err}{out}");
        }
    }
}

fn second_page(deployment: &Deployment, list: &str) -> Exchange {
    let path = format!("{list}{}limit=1", if list.contains('?') { '&' } else { '?' });
    let first = deployment.api.get(&path);
    let cursor = first["next_cursor"].as_str().unwrap_or_else(|| panic!("{path}: {first}"));
    let page = deployment.api.send(&Request::get(&format!("{path}&cursor={cursor}")));
    assert!(page.answer["data"][0].is_object(), "{page:?}");
    Exchange { answer: json!({ "data": page.answer["data"] }), ..page }
}

fn dormant_orders(deployment: &Deployment) -> u64 {
    let (_, metrics) = deployment.cluster.ask("n1", "/metrics").unwrap();
    let orders = metrics.lines().filter(|line| line.starts_with("paycore_ledger_open_orders{"));
    let on_disk = orders.filter(|line| line.contains("place=\"disk\""));
    on_disk.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
}

fn export(deployment: &Deployment) -> String {
    let key = deployment.api.operator_key();
    let (code, out, err) =
        deployment.cluster.run(&format!("audit export --to {SEALED} --api-key {key}"));
    assert_eq!(code, 0, "{err}");
    out
}
