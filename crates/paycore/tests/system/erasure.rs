//! An erased customer's text is nowhere, and another's is whole. The steps are in `erasure.txt`.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test that panics has failed")]

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use ledger::{AccountId, ObjectType, Shards, TenantId, metadata_index};
use strum::IntoEnumIterator as _;
use wire::convert::derived_owner;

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

/// What anybody could compute from a guess of the table's values: the names of their indexes and of the handle's entry, and the owner.
fn hashes(table: &str, script: &Script) -> Vec<(String, u128)> {
    let handle = products::handle::Handle::parse(&script.fill("$mark-handle")).unwrap();
    let mut hashes = vec![("the handle".to_owned(), handle.entry(TenantId(0)).to_u128())];
    hashes
        .push(("the owner".to_owned(), derived_owner(TenantId(0), &script.fill("$mark-owner")).0));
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
    let is_stored = |wanted: &[u8]| !files_with(&cluster.data(1), wanted).is_empty();
    assert!(is_stored(ERASED.as_bytes()) && is_stored(ERASED_BIRTH_DATE));
    cluster.json("export tables --format csv");
    assert!(!files_with(&home.join("tables"), ERASED.as_bytes()).is_empty());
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
    cluster.json("audit verify books.jsonl --untrusted --allow-gaps");
    for folder in [&home, archive.path()] {
        for wanted in [ERASED.as_bytes(), ERASED_BIRTH_DATE] {
            assert_eq!(files_with(folder, wanted), [] as [PathBuf; 0]);
        }
    }
    // The marks of bookings are the tenant's. They stay, and show that the search can find a hash.
    let (hashes, folders) = (hashes(&table, &erased), [&home.join("backup"), archive.path()]);
    let found: BTreeSet<_> = folders.iter().flat_map(|folder| hashes_in(folder, &hashes)).collect();
    assert_eq!(
        found,
        ["Transfer bank_booking=W-1", "Transfer bank_payout=P-1", "Transfer batch=March"].into()
    );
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

/// Closes and erases an empty wallet, and returns the names of the hashes that a new backup has.
fn erase_and_search(cluster: &Cluster, wallet: &str, hashes: &[(String, u128)]) -> Vec<String> {
    cluster.json(&format!("account close {wallet}"));
    cluster.json(&format!("closure erase {wallet}"));
    cluster.json("cluster backup backup --topology cluster.toml");
    let found = hashes_in(&cluster.home.path().join("backup"), hashes);
    found.into_iter().map(str::to_owned).collect()
}

fn open(cluster: &Cluster, flags: &str) -> String {
    let opened = cluster.json(&format!("account open --currency CNY {flags}"));
    opened["account"].as_str().unwrap().to_owned()
}

#[test]
fn an_erased_owner_cannot_be_guessed_and_keeps_the_used_limit() {
    let cluster = Cluster::builder().config("[passwords]\nsecret = 'secret'\n").secret("secret");
    let cluster = cluster.start();
    let (shop, flags) = (open(&cluster, ""), "--opening 600.00 --owner 13800138000 --class 1");
    let first = open(&cluster, flags);
    cluster.json(&format!("pay {first} {shop} 600.00 --currency CNY"));
    let owner = [("the owner".to_owned(), derived_owner(TenantId(0), "13800138000").0)];
    assert_eq!(erase_and_search(&cluster, &first, &owner), [""; 0]);

    let second = open(&cluster, flags);
    let (_, _, said) = cluster.run(&format!("pay {second} {shop} 400.01 --currency CNY"));
    assert!(said.contains("LIMIT_EXCEEDED"), "{said}");
}

#[test]
fn a_cluster_without_a_secret_stores_nothing_that_confirms_a_guess() {
    let cluster = Cluster::builder().start();
    let [kept, wallet] = ["13900139000", "13800138000"].map(|phone| {
        let pairs = format!("--metadata phone={phone} --metadata tier=gold --metadata batch=may");
        open(&cluster, &format!("--owner {phone} {pairs}"))
    });
    let listed = |pair: &str| -> Vec<String> {
        let page = cluster.json(&format!("list accounts --oldest-first --metadata {pair}"));
        let rows = page["data"].as_array().unwrap().iter();
        rows.map(|row| row["account"].as_str().unwrap().to_owned()).collect()
    };
    assert_eq!(listed("phone=13800138000"), [wallet.as_str()]);
    assert_eq!(listed("tier=gold"), [kept.as_str(), &wallet]);
    assert_eq!(listed("batch=may"), [kept.as_str(), &wallet]);
    for linking in ["--owner 13800138000", "--born 1990-05-17"] {
        let (_, _, said) = cluster.run(&format!("customer identity {wallet} --class 1 {linking}"));
        assert!(said.contains("NOT_CONFIGURED"), "{said}");
    }

    let card = "--memo card:4111111111111111 --idempotency-key card";
    assert_eq!(open(&cluster, card), open(&cluster, card));
    assert_eq!(files_with(&cluster.data(1), b"4111111111111111"), [] as [PathBuf; 0]);
    assert!(!files_with(&cluster.data(1), b"card:*").is_empty(), "the search finds the log's text");

    let index = |key: &str, value| {
        (key.to_owned(), metadata_index(TenantId(0), ObjectType::Account, key, value).owner)
    };
    let owner = ("the owner".to_owned(), derived_owner(TenantId(0), "13800138000").0);
    let hashes = [owner, index("phone", "13800138000"), index("batch", "may")];
    // A batch name is the tenant's, and shows that the search can find a hash.
    assert_eq!(erase_and_search(&cluster, &wallet, &hashes), ["batch"]);
}
