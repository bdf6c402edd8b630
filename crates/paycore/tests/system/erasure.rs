//! An erased customer's text is nowhere, and another's is whole. The steps are in `erasure.txt`.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use ledger::{AccountId, ObjectType, Shards, TenantId, metadata_index};
use strum::IntoEnumIterator as _;

use crate::script::{Script, Step, lines};
use crate::support::payments::account_on_each;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free, until};

const SHARDS: u16 = 4;
const ERASED: &str = "zqgone";
const KEPT: &str = "xjkept";

/// 1990-05-17, as the log and the customer's record encode it.
const ERASED_BIRTH_DATE: &[u8] = &[0xc6, 0x07, 5, 17];

fn customer(cluster: &Cluster, table: &str, mark: &str, born: &str) -> Script {
    let mut script = Script::new(&cluster.http);
    for (name, value) in [("$mark", mark), ("$born", born), ("$digits", "0123456789abcdef")] {
        script.set(name, value);
    }
    script.run(table, "open").unwrap();
    let me: AccountId = script.fill("$me").trim_start_matches("accounts/").parse().unwrap();
    let shard = usize::from(Shards::new(SHARDS).unwrap().shard(me.slot()));
    let others = account_on_each(cluster, SHARDS);
    script.set("$friend", &format!("accounts/{}", others[shard ^ 1]));
    script.set("$shop", &format!("accounts/{}", others[shard ^ 2]));
    run_with_reason(&mut script, table, "write");
    script.run(table, "read").unwrap();
    script
}

/// Each step has a marked `Paycore-Reason`, unless it is the shop's own business.
fn run_with_reason(script: &mut Script, table: &str, word: &str) {
    let (http, reason) = (script.http.clone(), script.fill("$mark-header"));
    for step in lines(table, word) {
        let is_personal = !step.contains("$service") && !step.starts_with("$shop");
        let sent = script.step_with(&Step::parse(step), |mut request| {
            request.headers.extend(is_personal.then(|| ("paycore-reason", reason.clone())));
            request.send(&http)
        });
        sent.unwrap();
    }
}

/// Compression leaves the first occurrence in each block as it is.
pub(crate) fn files_with(path: &Path, wanted: &[u8]) -> Vec<PathBuf> {
    if let Ok(entries) = path.read_dir() {
        return entries.flatten().flat_map(|entry| files_with(&entry.path(), wanted)).collect();
    }
    let bytes = std::fs::read(path).unwrap_or_default().to_ascii_lowercase();
    Vec::from_iter(memchr::memmem::find(&bytes, wanted).map(|_| path.to_owned()))
}

/// What anybody could compute from a guess of the table's values: the names of their indexes, and that of the handle's entry.
fn hashes(table: &str, script: &Script) -> Vec<(String, u128)> {
    let handle = products::handle::Handle::parse(&script.fill("$mark-handle")).unwrap();
    let mut hashes = vec![("the handle".to_owned(), handle.entry(TenantId(0)).to_u128())];
    for metadata in script.fill(table).split(r#""metadata": "#).skip(1) {
        let pairs = metadata.split_inclusive('}').next().unwrap();
        for (key, value) in serde_json::from_str::<BTreeMap<String, String>>(pairs).unwrap() {
            let hash = |kind| {
                (
                    format!("{kind:?} {key}={value}"),
                    metadata_index(TenantId(0), kind, &key, &value).owner,
                )
            };
            hashes.extend(ObjectType::iter().map(hash));
        }
    }
    hashes
}

/// The names of the hashes that a folder has. Prefix compression and LZ4 may both take a hash's ends, so its middle is searched.
fn hashes_in<'a>(folder: &Path, hashes: &'a [(String, u128)]) -> BTreeSet<&'a str> {
    if let Ok(entries) = folder.read_dir() {
        return entries.flatten().flat_map(|entry| hashes_in(&entry.path(), hashes)).collect();
    }
    let bytes = std::fs::read(folder).unwrap_or_default();
    let has = |hash: [u8; 16]| memchr::memmem::find(&bytes, &hash[4..12]).is_some();
    let found =
        hashes.iter().filter(|(_, hash)| has(hash.to_be_bytes()) || has(hash.to_le_bytes()));
    found.map(|(name, _)| name.as_str()).collect()
}

#[test]
fn an_erased_customer_is_in_no_read_and_no_file() {
    let (bank, archive) = (free(), tempfile::tempdir().unwrap());
    let config = format!(
        "[passwords]\nsecret = 'secret'\n\
         [archive]\nlocation = '{}'\nafter_days = 1\n\
         [[banks]]\nname = 'sim'\nnumber = 1\naddress = '{bank}'\nsecret = 'bank.secret'\nwindow_s = 86400\n",
        archive.path().display()
    );
    let builder = || {
        let builder = Cluster::builder().shards(SHARDS).groups(2).config(&config);
        builder.secret("bank.secret").secret("secret")
    };
    let mut cluster = builder().config("[test_clock]\nstart = '2027-01-15'\n").start();
    let _bank = BankSim::start(&cluster, &bank, &format!("--test-clock -e {}", cluster.endpoint));
    cluster.introduced();
    let home = cluster.home.path().to_owned();
    let table = std::fs::read_to_string("tests/system/erasure.txt").unwrap();
    let mut erased = customer(&cluster, &table, ERASED, "1990-05-17");
    let mut kept = customer(&cluster, &table, KEPT, "1985-01-02");
    for wanted in [ERASED.as_bytes(), ERASED_BIRTH_DATE] {
        assert!(!files_with(&cluster.data(1), wanted).is_empty());
    }
    cluster.json("clock advance 3d");
    until("the history is archived", || cluster.has_archived(1).then_some(()));

    let balance =
        erased.request(&Step::parse("$me")).send(&cluster.http).unwrap()["available"].take();
    let sweep = format!(
        r#"transfers {{"debit_account": "$me", "credit_account": "$friend", "amount": {balance}}}"#
    );
    erased.step(&sweep).unwrap();
    run_with_reason(&mut erased, &table, "erase");
    // The first advance returns once every shard has the erasure.
    cluster.json("clock advance 1m");
    cluster.json("clock advance 1d");
    until("the node's disk is clean", || {
        (cluster.metric("n1", "paycore_erasure_pending_seconds") == [0.0]).then_some(())
    });

    cluster.json("cluster backup backup --topology cluster.toml");
    cluster.json("export tables --format csv");
    let books = until("an export", || Some(cluster.run("audit export")).filter(|it| it.0 == 0)).1;
    std::fs::write(home.join("books.jsonl"), books).unwrap();
    cluster.json("audit verify books.jsonl");
    for folder in [&home, archive.path()] {
        for wanted in [ERASED.as_bytes(), ERASED_BIRTH_DATE] {
            assert_eq!(files_with(folder, wanted), [] as [PathBuf; 0]);
        }
    }
    // The marks of bookings are the tenant's. They stay, and show that the search can find a hash.
    let (hashes, folders) = (hashes(&table, &erased), [&home.join("backup"), archive.path()]);
    let found: BTreeSet<_> = folders.iter().flat_map(|folder| hashes_in(folder, &hashes)).collect();
    assert_eq!(found, ["Transfer bank_booking=W-1", "Transfer bank_payout=P-1"].into());
    for folder in ["n1", "backup", "tables"] {
        assert!(!files_with(&home.join(folder), KEPT.as_bytes()).is_empty(), "{folder}");
    }

    cluster.kill_node(1);
    cluster.start_node(1);
    // The search of the files cannot see encrypted text. A key that the backup still had would show here.
    let drill = builder().start_drill_of(&cluster, "backup");
    for cluster in [&cluster, &drill] {
        cluster.json("audit");
        erased.http.clone_from(&cluster.http);
        kept.http.clone_from(&cluster.http);
        for step in lines(&table, "read") {
            let answer = erased.request(&Step::parse(step)).send(&cluster.http).unwrap();
            let answer = answer.to_string().to_lowercase();
            assert!(!answer.contains(ERASED) && !answer.contains("enc:"), "{step}: {answer}");
        }
        erased.run(&table, "stays").unwrap();
        kept.run(&table, "read").unwrap();
    }
}
