//! Each part of a divided feed in a stream of its own.

use super::{Process, read_stream, start_nats};
use crate::feed::{ByAccount, expected, open_accounts, pay};
use crate::support::bank::Bank;
use crate::support::{Cluster, free, until};

#[test]
#[ignore = "needs nats-server; run by `make ignored`"]
fn two_streams_and_then_one_have_each_event_once() {
    let (cluster, address) = (Cluster::builder().nodes(1).shards(2).groups(1).start(), free());
    cluster.introduced();
    let bank = Bank::open(&cluster.endpoint);
    let accounts = open_accounts(&bank);
    let _nats = start_nats(&cluster, &address);
    let connect = async_nats::ConnectOptions::with_token("to/ken".to_owned()).connect(&address);
    let jetstream =
        bank.runtime.block_on(async { async_nats::jetstream::new(connect.await.unwrap()) });
    let stream = |name: &str| bank.runtime.block_on(jetstream.get_stream(name)).ok();
    let length = |name: &str| {
        stream(name).map_or(0, |it| usize::try_from(it.cached_info().state.messages).unwrap())
    };
    let feed = |name: &str, flags: &str| {
        format!(
            "feed nats --nats-url nats://to%2Fken@{address} --stream {name} --subject {name} {flags}"
        )
    };
    let start = |name: &str, cursor: &str| {
        Process(cluster.command(&feed(name, &format!("--cursor {cursor}"))).spawn().unwrap())
    };
    let divide = |flags: &str| -> Vec<String> {
        serde_json::from_value(cluster.json(&format!("feed divide {flags}"))["cursors"].take())
            .unwrap()
    };

    let parts = divide("--parts 2");
    pay(&bank, &accounts, 50);
    let feeds = [start("a", &parts[0]), start("b", &parts[1])];
    until("both parts are published", || (length("a") + length("b") >= 148).then_some(()));
    drop(feeds);
    pay(&bank, &accounts, 50);

    let [a, b] = ["a", "b"].map(|name| cluster.json(&feed(name, "--show-cursor"))["cursor"].take());
    let [a, b] = [a.as_str().unwrap(), b.as_str().unwrap()];
    let whole = divide(&format!("--parts 1 --cursor {a} --cursor {b}")).remove(0);
    let (code, _, err) = cluster.run(&feed("a", &format!("--cursor {whole}")));
    assert!(code != 0 && err.contains("has part 1 of 2, but --cursor is the whole feed"), "{err}");
    let (code, _, err) = cluster.run(feed("a", "").trim_end());
    assert!(code != 0 && err.contains("has part 1 of 2, but there is no --cursor"), "{err}");
    let (code, _, err) = cluster.run(&feed("typo", "--show-cursor"));
    assert!(code != 0 && stream("typo").is_none(), "{err}");

    let _feed = start("c", &whole);
    until("the rest is published", || (length("c") >= 100).then_some(()));
    let mut seen = ByAccount::new();
    for name in ["a", "b", "c"] {
        for (account, ids) in read_stream(&bank, &stream(name).unwrap(), length(name)) {
            seen.entry(account).or_default().extend(ids);
        }
    }
    assert_eq!(seen, expected(&bank, &accounts));
}
