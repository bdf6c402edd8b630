//! A cluster whose days end at UTC-5: its dates, and everything that replays its log.

use super::{absolute, back_up};
use crate::support::payments::account_on_each;
use crate::support::{Cluster, until};

const OFFSET: &str = "day_offset = \"-05:00\"\n";

/// An afternoon in New York, when it is the next day and month in China.
const CLOCK: &str = "[test_clock]\nstart = \"2020-03-31T16:00:00-05:00\"\n";

#[track_caller]
fn assert_refused(cluster: &Cluster, words: &str, cause: &str) {
    let (code, out, errors) = cluster.run(words);
    assert!(code != 0 && errors.contains(cause), "{words}: {out}{errors}");
}

#[test]
fn a_cluster_keeps_its_day_offset_in_dates_books_and_backups() {
    let mut cluster = Cluster::builder().shards(2).config(CLOCK).start_after(|new| {
        new.edit_topology("cluster.toml", &[("shards = ", &format!("{OFFSET}shards = "))]);
    });
    let [payer, payee] = &account_on_each(&cluster, 2)[..] else { panic!() };
    let store = absolute(&cluster, "store");
    back_up(&cluster, &store, "");

    let pay = format!("transfer {payer} {payee} 1.00 --currency CNY");
    let tomorrow = format!("{pay} --value-date 2020-04-01");
    assert_refused(&cluster, &tomorrow, "which is 2020-03-31");
    cluster.json(&pay);
    assert!(cluster.run(&format!("bill month {payer} 2020-03")).1.contains("¥1.00"));
    cluster.json("clock advance --to 2020-04-01T00:30:00-05:00");
    cluster.json(&tomorrow);
    let balance = |cluster: &Cluster| cluster.json(&format!("balance {payee}"))["balance"].clone();
    let paid = balance(&cluster);
    assert!(!paid.is_null());

    let books = until("the day is sealed", || {
        let (code, books, _) = cluster.run("audit export --from 2020-03-31 --to 2020-03-31");
        (code == 0).then_some(books)
    });
    assert!(books.contains("\"transfer\""), "{books}");
    std::fs::write(cluster.home.path().join("books.jsonl"), books).unwrap();
    cluster.json("audit verify books.jsonl --untrusted");
    back_up(&cluster, &store, "");
    cluster.json(&format!("cluster check-backup {store}"));

    let changed = "`day_offset` is +08:00 in the topology, but the data was created with -05:00";
    cluster.edit_topology("edited.toml", &[(OFFSET, "")]);
    cluster.stop_gateway();
    assert_refused(&cluster, "gateway --topology edited.toml", changed);
    cluster.stop_node(1);
    assert_refused(&cluster, "node --topology edited.toml --id 1 --data n1", changed);
    cluster.json("cluster backup recovered --data n1");

    // A replay at UTC+8 would accept the payment that was refused as dated tomorrow.
    for source in [store, absolute(&cluster, "recovered")] {
        let restore =
            format!("cluster restore {source} --topology cluster.toml --node 1 --data n1");
        let restored = Cluster::builder().shards(2).start_after(|new| {
            assert_refused(new, &restore, changed);
            new.edit_topology("cluster.toml", &[("shards = ", &format!("{OFFSET}shards = "))]);
            new.json(&restore);
        });
        assert_eq!(balance(&restored), paid);
    }
}

#[test]
fn an_existing_cluster_cannot_take_another_offset() {
    let mut cluster = Cluster::builder().start();
    cluster.stop_node(1);
    cluster.edit_topology("edited.toml", &[("shards = ", &format!("{OFFSET}shards = "))]);
    assert_refused(&cluster, "node --topology edited.toml --id 1 --data n1", "created with +08:00");
}
