//! The meta group's records: a tenant's API key, an alias and a published table.

use jiff::SignedDuration;
use serde_json::json;

use crate::stored::api::{Request, eventually, text};
use crate::stored::round::RoundWriter;

pub(super) fn fill(round: &mut RoundWriter<'_>) {
    let number = round.number();
    let account = round.open("aliased account", 1, 4_200);
    round.deployment.cli(&format!("alias put acc_till-{number} {account}"));
    round.watch(&format!("accounts/acc_till-{number}"));

    let created =
        round.deployment.cli(&format!("keys new --tenant 7 --scope tenant --name shop-{number}"));
    let api_key = Some(text(&created["key"]));
    let open = round.request("accounts", json!({ "currency_code": "USD" }));
    let opened = round.send(&Request { api_key: api_key.clone(), ..open }).success();
    round.watch_request(Request { api_key, ..Request::get(&text(&opened["resource"])) });

    let table = json!({ "fee_ppm": 5_000 + number, "share_cap_ppm": 300_000 });
    std::fs::write(round.deployment.cluster.home.path().join("table.json"), table.to_string())
        .unwrap();
    let effective = round.now + SignedDuration::from_hours(48);
    round
        .deployment
        .cli(&format!("tables publish charges --effective {effective} --file table.json"));
    let read = format!("tables/charges?at={effective}");
    eventually("the gateway knows the table", || {
        let shown = round.api().get(&read).to_string();
        if shown.contains(&table["fee_ppm"].to_string()) { Ok(()) } else { Err(shown) }
    });
    round.watch(&read);
}
