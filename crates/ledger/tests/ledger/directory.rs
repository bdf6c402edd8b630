//! The directory in the meta group, and its replication to two shards over channels that lose,
//! duplicate and delay messages.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic is a test failure"
)]

use crate::world::{START, World, request};
use ledger::directory::{
    ALIASES_MAX, ALIASES_OF_TENANT_MAX, ApiKeyRecord, HEARTBEAT_EVERY_MS, LEVEL_2, LEVEL_3,
    LEVEL_FIRST, Name, NodeRecord, Placement, RECORDS_MAX, Record, TABLE_BYTES_MAX,
    TABLE_NOTICE_MS, TenantRecord,
};
use ledger::feature::{LEVEL_4, LEVEL_5, LEVEL_6};
use ledger::privacy::{PrivacyMessage, Secret};
use ledger::{
    AccountId, AccountKind, Answer, AuditEntry, Batch, Books, Command, Currency, Key, LEVEL_MAX,
    LevelUnknown, Message, Rejection, Request, RequestResult, Setting, Shards, TenantId, Time,
};
use proptest::collection::vec;
use proptest::prelude::*;

const SHARDS: u16 = 2;
const META: u16 = SHARDS;
const OPERATOR: TenantId = TenantId(0);

/// The shards and the meta group, indexed by number.
struct Cluster {
    groups: Vec<World>,
    keys: u128,
}

impl Cluster {
    fn new() -> Self {
        let shards = Shards::new(SHARDS).unwrap();
        let groups = shards.groups().map(|shard| World::of(Books { shard, shards })).collect();
        Self { groups, keys: 0 }
    }

    /// A cluster whose one node knows every level.
    fn created_at(level: u32) -> Self {
        let mut cluster = Self::new();
        cluster.groups.iter_mut().for_each(|group| group.ledger.start_at_level(level).unwrap());
        cluster.report(Name::Node(1), node(1, LEVEL_MAX)).unwrap();
        cluster.settle();
        cluster
    }

    fn raise(&mut self, level: u32) -> Result<(), Rejection> {
        self.direct(Name::Level, Record::Level(level))
    }

    fn meta(&mut self) -> &mut World {
        &mut self.groups[usize::from(META)]
    }

    fn ask(&mut self, tenant: TenantId, command: Command) -> Answer {
        self.keys += 1;
        let request = Request { key: Key::from_u128(self.keys), tenant, command };
        self.meta().apply(vec![request])[0]
    }

    fn direct(&mut self, name: Name, record: Record) -> Result<(), Rejection> {
        let answer = self.ask(OPERATOR, direct(name, record));
        answer.outcome.map(|_| ())
    }

    fn report(&mut self, name: Name, record: Record) -> Result<(), Rejection> {
        let answer = self.ask(OPERATOR, report(name, record));
        answer.outcome.map(|_| ())
    }

    fn pass(&mut self, ms: u64) {
        for group in &mut self.groups {
            group.at = group.at.plus_ms(ms);
        }
    }

    /// Delivers some messages from one group to another.
    fn carry(&mut self, (from, to): (u16, u16), skip: u64, count: usize) {
        let after = self.groups[usize::from(to)].ledger.inbox(from) + skip;
        let sender = &self.groups[usize::from(from)].ledger;
        let acked = sender.inbox(to);
        let messages: Vec<_> = sender.outbox(to, after.saturating_sub(1)).take(count).collect();
        let books = AccountId::from_u128(0);
        let requests = messages.into_iter().map(|numbered| Request {
            key: Key::from_u128(0),
            tenant: OPERATOR,
            command: Command::Deliver {
                books,
                from,
                acked,
                message: Some((numbered.number, numbered.message)),
            },
        });
        let requests: Vec<_> = requests.collect();
        if !requests.is_empty() {
            self.groups[usize::from(to)].apply(requests);
        }
    }

    fn settle(&mut self) {
        self.meta().apply(Vec::new());
        for _ in 0..3 {
            for shard in 0..SHARDS {
                self.carry((META, shard), 1, usize::MAX);
                self.carry((shard, META), 1, usize::MAX);
            }
        }
    }

    fn open_account(&mut self, shard: u16, tenant: u32) {
        let shards = Shards::new(SHARDS).unwrap();
        let mut ids = (1..).map(|slot| AccountId::from_u128(u128::from(tenant) << 80 | slot));
        let account = ids.find(|id| shards.shard(id.slot()) == shard).unwrap();
        let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
        let command = Command::Open { account, currency, kind, opening: None };
        let request = Request { tenant: TenantId(tenant), ..request(1, command) };
        self.groups[usize::from(shard)].apply(vec![request])[0].outcome.unwrap();
    }

    /// Those of the first five tenants whose consent a group takes as unbound.
    fn unbound(&self, group: u16) -> Vec<u32> {
        let directory = self.groups[usize::from(group)].ledger.directory();
        (0..5).filter(|it| directory.is_on(Setting::UnboundConsent, TenantId(*it))).collect()
    }

    /// A group's copy of the records that are sent to shards.
    fn for_shards(&self, group: u16) -> Vec<(u64, Name, Record)> {
        let directory = self.groups[usize::from(group)].ledger.directory();
        let known = directory.changes(0).filter(|(_, name, _)| {
            matches!(name, Name::Table(..) | Name::Level | Name::Node(_) | Name::Shard(_))
        });
        known.map(|(version, name, record)| (version, name.clone(), record.clone())).collect()
    }
}

fn direct(name: Name, record: Record) -> Command {
    Command::Direct { books: AccountId::from_u128(0), name, record }
}

fn report(name: Name, record: Record) -> Command {
    Command::Report { books: AccountId::from_u128(0), name, record }
}

fn table(name: &str, effective: Time) -> Name {
    Name::Table(name.to_owned(), effective)
}

fn content(text: &str) -> Record {
    Record::Table(text.to_owned())
}

fn node(disk: u8, level_max: u32) -> Record {
    Record::Node(NodeRecord {
        disk: [disk; 16],
        address: format!("n{disk}:7101"),
        level_max,
        is_retired: false,
    })
}

fn retired(disk: u8) -> Record {
    Record::Node(NodeRecord {
        disk: [disk; 16],
        address: format!("n{disk}:7101"),
        level_max: 1,
        is_retired: true,
    })
}

fn placed(index: u64, voters: &[u64]) -> Record {
    Record::Placement(Placement { index, voters: voters.to_vec(), learners: Vec::new() })
}

#[test]
fn a_table_is_published_an_hour_before_and_never_changes() {
    let mut cluster = Cluster::new();
    let soon = START.plus_ms(TABLE_NOTICE_MS);
    let early = START.plus_ms(TABLE_NOTICE_MS - 1);
    let too_soon = Err(Rejection::TableTooSoon { earliest: soon });
    assert_eq!(cluster.direct(table("fees", early), content("{}")), too_soon);
    assert_eq!(cluster.direct(table("fees", soon), content("{}")), Ok(()));
    assert_eq!(
        cluster.direct(table("fees", soon), content("{}")),
        Ok(()),
        "repeating it changes nothing"
    );
    assert_eq!(cluster.direct(table("fees", soon), content("[]")), Err(Rejection::NameTaken));
    let late = soon.plus_ms(5_000);
    assert_eq!(cluster.direct(table("fees", late), content("[1]")), Ok(()));
    assert_eq!(cluster.direct(table("other", late), Record::Gone), Err(Rejection::RecordNotFound));

    cluster.pass(1_000);
    // It is too late to withdraw the first table, but not the second.
    let earliest = soon.plus_ms(1_000);
    let too_soon = Err(Rejection::TableTooSoon { earliest });
    assert_eq!(cluster.direct(table("fees", soon), Record::Gone), too_soon);
    assert_eq!(cluster.direct(table("fees", late), Record::Gone), Ok(()));
    assert_eq!(cluster.direct(table("fees", late), content("[2]")), Ok(()));

    cluster.settle();
    for group in 0..=META {
        let directory = cluster.groups[usize::from(group)].ledger.directory();
        let at = |time| directory.table_at("fees", time).map(|(_, _, content)| content);
        assert_eq!(at(early), None, "group {group}");
        assert_eq!((at(soon), at(late)), (Some("{}"), Some("[2]")), "group {group}");
        assert_eq!(at(Time(u64::MAX)), Some("[2]"), "group {group}");
        assert_eq!(directory.table_at("none", late), None);
    }
}

#[test]
fn of_two_changes_that_were_checked_against_the_same_tables_only_one_applies() {
    for (level, second) in [(LEVEL_5, Ok(())), (LEVEL_MAX, Err(Rejection::TableChanged))] {
        let mut cluster = Cluster::created_at(level);
        let checked = cluster.meta().ledger.directory().version();
        let mut publish = |key, name, hours: u64, version| {
            let name = table(name, START.plus_ms(hours * TABLE_NOTICE_MS));
            let command = direct(name, content("{}"));
            let mut request = Request { key: Key::from_u128(key), tenant: OPERATOR, command };
            request.attach(|it| it.checked_version = Some(version));
            cluster.meta().apply(vec![request])[0].outcome.map(|_| ())
        };
        assert_eq!(publish(101, "fees", 2, checked), Ok(()));
        assert_eq!(publish(102, "other", 2, checked), Ok(()));
        assert_eq!(publish(103, "fees", 3, checked), second);
        assert_eq!(publish(101, "fees", 2, checked), Ok(()), "a retry replays");
        assert_eq!(publish(103, "fees", 3, checked + 1), Ok(()), "the key is free");
    }
}

#[test]
fn a_malformed_record_is_refused_and_changes_nothing() {
    let mut cluster = Cluster::new();
    let late = START.plus_ms(2 * TABLE_NOTICE_MS);
    let before = cluster.meta().ledger.directory().clone();
    let tenant = |label: String, rate| Record::Tenant(TenantRecord { label, rate });
    let bad = [
        (table("", late), content("{}")),
        (table("a b", late), content("{}")),
        (table(&"a".repeat(65), late), content("{}")),
        (table("fees", late), content("")),
        (table("fees", late), content(&"a".repeat(TABLE_BYTES_MAX + 1))),
        (table("fees", late), Record::Level(2)),
        (Name::Tenant(OPERATOR), tenant(String::new(), None)),
        (Name::Tenant(TenantId(7)), tenant("a".repeat(65), None)),
        (Name::Tenant(TenantId(7)), tenant(String::new(), Some((0, 1)))),
        (Name::Level, Record::Gone),
        (Name::Level, Record::Level(3)),
        (Name::Level, Record::Level(LEVEL_FIRST)),
        // Only reports may write these.
        (Name::Node(1), node(1, 1)),
        (Name::Shard(0), placed(1, &[1])),
        (Name::Node(1), Record::Gone),
    ];
    for (name, record) in bad {
        let refused = cluster.direct(name.clone(), record.clone());
        assert_eq!(refused, Err(Rejection::InvalidCommand), "{name:?} {record:?}");
    }
    let reports = [
        (Name::Shard(META + 1), placed(1, &[1])),
        (Name::Shard(0), placed(1, &[])),
        (Name::Shard(0), placed(1, &[2, 1])),
        (Name::Level, Record::Level(2)),
    ];
    for (name, record) in reports {
        let refused = cluster.report(name.clone(), record.clone());
        assert_eq!(refused, Err(Rejection::InvalidCommand), "{name:?} {record:?}");
    }
    let after = cluster.meta().ledger.directory();
    assert_eq!(after.changes(0).count(), before.changes(0).count());
}

#[test]
fn a_name_belongs_to_its_first_owner() {
    let mut cluster = Cluster::new();
    let alias = |tenant| Name::Alias(TenantId(tenant), "lin".to_owned());
    let account = |bits| Record::Alias(AccountId::from_u128(bits));
    let ask = |cluster: &mut Cluster, tenant, name, record| {
        cluster.ask(TenantId(tenant), direct(name, record)).outcome.map(|_| ())
    };
    assert_eq!(ask(&mut cluster, 7, alias(7), account(1)), Ok(()));
    assert_eq!(ask(&mut cluster, 7, alias(7), account(2)), Err(Rejection::NameTaken));
    assert_eq!(ask(&mut cluster, 7, alias(8), account(1)), Err(Rejection::InvalidCommand));
    assert_eq!(ask(&mut cluster, 8, alias(8), account(3)), Ok(()), "each tenant has its own");
    assert_eq!(ask(&mut cluster, 0, alias(7), Record::Gone), Ok(()), "the operator may");
    assert_eq!(ask(&mut cluster, 7, alias(7), account(2)), Ok(()));

    let key = |mac| {
        let tenant = TenantId(7);
        Record::ApiKey(ApiKeyRecord { tenant, scopes: 2, mac: [mac; 32], expires: None })
    };
    let named = || Name::ApiKey("till".to_owned());
    assert_eq!(cluster.direct(named(), key(1)), Ok(()));
    assert_eq!(cluster.direct(named(), key(2)), Err(Rejection::NameTaken));
    assert_eq!(ask(&mut cluster, 7, named(), Record::Gone), Err(Rejection::InvalidCommand));
    assert_eq!(cluster.direct(named(), Record::Gone), Ok(()));
    assert_eq!(cluster.direct(named(), Record::Gone), Err(Rejection::RecordNotFound));
    assert_eq!(cluster.meta().ledger.directory().get(&named()), None);
}

#[test]
fn a_leaked_key_cuts_off_the_credentials_of_all_that_it_could_act_for() {
    let named = || Name::ApiKey("till".to_owned());
    let leak = |level, tenant, scopes| {
        let mut cluster = Cluster::created_at(level);
        let key = ApiKeyRecord { tenant: TenantId(tenant), scopes, mac: [1; 32], expires: None };
        cluster.direct(named(), Record::ApiKey(key)).unwrap();
        cluster.direct(named(), Record::Leaked)?;
        assert_eq!(cluster.direct(named(), Record::Leaked), Err(Rejection::RecordNotFound));
        cluster.settle();
        let directory = cluster.groups[0].ledger.directory();
        Ok([7, 8].map(|tenant| directory.credential_cut_off(TenantId(tenant)) > START))
    };
    assert_eq!(leak(LEVEL_MAX, 7, 2), Ok([true, false]));
    assert_eq!(leak(LEVEL_MAX, 0, ApiKeyRecord::ADMIN), Ok([true, true]));
    assert_eq!(leak(LEVEL_5, 7, 2), Err(Rejection::InvalidCommand));
}

#[test]
fn a_leak_that_is_found_after_the_rotation_cuts_off_the_names_last_tenant() {
    let (mut cluster, named) = (Cluster::created_at(LEVEL_MAX), || Name::ApiKey("till".to_owned()));
    for tenant in [7, 8].map(TenantId) {
        let key = ApiKeyRecord { tenant, scopes: 2, mac: [1; 32], expires: None };
        cluster.direct(named(), Record::ApiKey(key)).unwrap();
        cluster.direct(named(), Record::Gone).unwrap();
    }
    assert_eq!(cluster.direct(named(), Record::Leaked), Ok(()));
    cluster.settle();
    let directory = cluster.groups[0].ledger.directory();
    assert_eq!([7, 8].map(|it| directory.credential_cut_off(TenantId(it)) > START), [false, true]);
}

#[test]
fn a_leaked_admin_key_takes_along_the_keys_that_it_may_have_created() {
    let named = |name: &str| Name::ApiKey(name.to_owned());
    let direct = |cluster: &mut Cluster, caller: &str, name: &str, record| {
        let command = Command::Direct { books: AccountId::from_u128(0), name: named(name), record };
        let mut request = Request { key: Key::from_u128(0), tenant: OPERATOR, command };
        let by = ledger::Attribution { actor: format!("key:{caller}"), reason: String::new() };
        request.attach(|it| it.attribution = Some(by));
        cluster.ask(OPERATOR, request.command).outcome.map(drop)
    };
    let scopes = ApiKeyRecord::ADMIN;
    let admin =
        || Record::ApiKey(ApiKeyRecord { tenant: OPERATOR, scopes, mac: [1; 32], expires: None });
    let made = [
        ("root", "ops"),
        ("root", "shop"),
        ("ops", "child"),
        ("child", "grandchild"),
        ("root", "new"),
    ];
    let left = |level, leaked| {
        let mut cluster = Cluster::created_at(level);
        for (caller, name) in made {
            direct(&mut cluster, caller, name, admin()).unwrap();
        }
        cluster.raise(LEVEL_6).unwrap();
        direct(&mut cluster, "new", leaked, Record::Leaked).unwrap();
        assert_eq!(direct(&mut cluster, leaked, "late", admin()), Err(Rejection::InvalidCommand));
        let mut names = Vec::from(made.map(|(_, name)| name));
        names.retain(|name| cluster.meta().ledger.directory().get(&named(name)).is_some());
        names.join(" ")
    };
    assert_eq!(left(LEVEL_6, "ops"), "shop new");
    assert_eq!(left(LEVEL_6, "shop"), "ops child grandchild new");
    assert_eq!(left(LEVEL_5, "shop"), "new");
}

#[test]
fn a_retry_with_an_erased_wallets_text_is_purged_again() {
    for (level, is_purged) in [(LEVEL_5, false), (LEVEL_MAX, true)] {
        let mut cluster = Cluster::created_at(level);
        let [books, lin] = [0, 1].map(AccountId::from_u128);
        let entry = Box::new(AuditEntry::Entropy(Secret::default()));
        cluster.ask(OPERATOR, Command::Audit { books, entry }).outcome.unwrap();
        let name = || direct(Name::Alias(OPERATOR, "lin".to_owned()), Record::Alias(lin));
        cluster.ask(OPERATOR, name()).outcome.unwrap();
        let key = cluster.keys;
        let erased = Message::Privacy(Box::new(PrivacyMessage::Erased(lin)));
        let message = Some((cluster.meta().ledger.inbox(0) + 1, erased));
        cluster
            .ask(OPERATOR, Command::Deliver { books, from: 0, acked: 0, message })
            .outcome
            .unwrap();
        let erased_at = cluster.meta().ledger.erased_at();
        cluster.keys = key - 1;
        assert!(cluster.ask(OPERATOR, name()).replayed);
        assert_eq!(cluster.meta().ledger.erased_at() > erased_at, is_purged, "level {level}");
    }
}

#[test]
fn an_erasure_removes_aliases_and_their_tombstones() {
    let mut cluster = Cluster::created_at(LEVEL_4);
    let [books, lin, wang] = [0, 1, 2].map(AccountId::from_u128);
    let entry = Box::new(AuditEntry::Entropy(Secret::default()));
    cluster.ask(OPERATOR, Command::Audit { books, entry }).outcome.unwrap();
    let alias = |name: &str| Name::Alias(OPERATOR, name.to_owned());
    for name in ["live", "moved", "deleted"] {
        cluster.direct(alias(name), Record::Alias(lin)).unwrap();
    }
    cluster.direct(alias("moved"), Record::Gone).unwrap();
    cluster.direct(alias("moved"), Record::Alias(wang)).unwrap();
    cluster.direct(alias("deleted"), Record::Gone).unwrap();
    let deletion = cluster.keys;

    let erased = Message::Privacy(Box::new(PrivacyMessage::Erased(lin)));
    let message = Some((cluster.meta().ledger.inbox(0) + 1, erased));
    cluster.ask(OPERATOR, Command::Deliver { books, from: 0, acked: 0, message }).outcome.unwrap();
    let erased_at = cluster.meta().ledger.erased_at();
    assert_eq!(cluster.direct(alias("late"), Record::Alias(lin)), Err(Rejection::AccountClosed));
    assert!(cluster.meta().ledger.erased_at() > erased_at, "the log has the name again");
    let directory = cluster.meta().ledger.directory();
    let names = directory.changes(0).map(|(_, name, _)| name);
    assert!(names.filter(|name| matches!(name, Name::Alias(..))).eq([&alias("moved")]));
    assert_eq!(directory.alias_count(), 1);

    // Any unknown name replays, so the stored fingerprint cannot confirm a guess.
    assert_eq!(cluster.direct(alias("live"), Record::Gone), Err(Rejection::RecordNotFound));
    for (key, name) in [(cluster.keys, "a-guess"), (deletion, "deleted")] {
        cluster.keys = key - 1;
        let answer = cluster.ask(OPERATOR, direct(alias(name), Record::Gone));
        assert!(answer.replayed && answer.outcome.is_ok() == (key == deletion), "{answer:?}");
    }
}

#[test]
fn the_directory_has_a_bound_and_tenants_do_not_take_it_from_others() {
    let mut cluster = Cluster::new();
    let record = Record::Alias(AccountId::from_u128(1));
    let alias = |tenant, number: usize| Name::Alias(TenantId(tenant), format!("a{number}"));
    let names = |tenant: u32| (0..ALIASES_OF_TENANT_MAX).map(move |number| alias(tenant, number));
    let tenants = u32::try_from(ALIASES_MAX / ALIASES_OF_TENANT_MAX).unwrap();
    for (chunk, tenant) in (1..=tenants).enumerate() {
        for (part, names) in names(tenant).collect::<Vec<_>>().chunks(2_000).enumerate() {
            let key =
                |number: usize| (1 << 64) + (chunk * 10 + part) as u128 * 2_000 + number as u128;
            let requests = names.iter().enumerate().map(|(number, name)| Request {
                key: Key::from_digest(key(number).to_be_bytes()),
                tenant: OPERATOR,
                command: direct(name.clone(), record.clone()),
            });
            // Bypass the audit after each batch, because it visits every record.
            let batch = ledger::Batch::new(START, requests.collect()).unwrap();
            let ledger = &mut cluster.meta().ledger;
            let fetched = ledger.begin_fetch();
            let decided = ledger.apply(ledger.index() + 1, &batch, &fetched);
            let is_done = |said: &RequestResult| said.now().unwrap().outcome.is_ok();
            assert!(decided.answers.iter().all(is_done));
        }
        let one_more = cluster.direct(alias(tenant, ALIASES_OF_TENANT_MAX), record.clone());
        assert_eq!(one_more, Err(Rejection::DirectoryFull), "tenant {tenant}");
    }
    let full = Err(Rejection::DirectoryFull);
    assert_eq!(
        cluster.direct(alias(tenants + 1, 0), record.clone()),
        full,
        "the cluster's alias limit is reached"
    );
    assert_eq!(cluster.direct(alias(1, 7), Record::Gone), Ok(()));
    assert_eq!(cluster.direct(alias(1, ALIASES_OF_TENANT_MAX), record.clone()), full);
    assert_eq!(cluster.direct(alias(1, 7), record), Ok(()), "a deleted name can be reused");
    let tenant = Record::Tenant(TenantRecord { label: String::new(), rate: None });
    assert_eq!(
        cluster.direct(Name::Tenant(TenantId(1)), tenant),
        Ok(()),
        "the operator can still write"
    );
    const { assert!(ALIASES_MAX < RECORDS_MAX) };
}

#[test]
fn nodes_report_themselves_and_an_id_keeps_its_disk() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.report(Name::Node(1), node(1, 1)), Ok(()));
    let version = cluster.meta().ledger.directory().version();
    assert_eq!(cluster.report(Name::Node(1), node(1, 1)), Ok(()));
    assert_eq!(
        cluster.meta().ledger.directory().version(),
        version,
        "a repeated report changes nothing"
    );
    assert_eq!(cluster.report(Name::Node(1), node(9, 1)), Err(Rejection::InvalidCommand));

    assert_eq!(cluster.report(Name::Shard(0), placed(5, &[1, 2])), Ok(()));
    assert_eq!(cluster.report(Name::Shard(0), placed(4, &[3])), Ok(()), "old news");
    let shard = cluster.meta().ledger.directory().get(&Name::Shard(0)).cloned();
    assert_eq!(shard, Some(placed(5, &[1, 2])));

    assert_eq!(
        cluster.report(Name::Node(1), retired(1)),
        Err(Rejection::InvalidCommand),
        "it keeps"
    );
    assert_eq!(cluster.report(Name::Shard(0), placed(6, &[2])), Ok(()));
    assert_eq!(cluster.report(Name::Node(1), retired(1)), Ok(()));
    assert_eq!(cluster.report(Name::Node(1), node(9, 1)), Err(Rejection::InvalidCommand));
    let comes_back = cluster.report(Name::Node(1), node(1, 1));
    assert_eq!(comes_back, Err(Rejection::InvalidCommand), "retirement is permanent");
    assert_eq!(
        cluster.report(Name::Node(1), retired(1)),
        Ok(()),
        "retirement can be reported again"
    );
    cluster.settle();
    assert_eq!(cluster.for_shards(0), cluster.for_shards(META));
}

#[test]
fn the_level_waits_for_every_node() {
    let mut cluster = Cluster::new();
    let raise = |cluster: &mut Cluster| cluster.direct(Name::Level, Record::Level(2));
    assert_eq!(raise(&mut cluster), Err(Rejection::LevelNotReady { level: 2, node: 0 }));
    for (id, level_max) in [(1_u8, 2), (2, 1), (3, 2)] {
        cluster.report(Name::Node(id.into()), node(id, level_max)).unwrap();
    }
    assert_eq!(raise(&mut cluster), Err(Rejection::LevelNotReady { level: 2, node: 2 }));
    assert_eq!(cluster.meta().ledger.directory().level(), LEVEL_FIRST);
    cluster.report(Name::Node(2), retired(2)).unwrap();
    let placement = Placement { index: 1, voters: vec![1, 3], learners: vec![4] };
    cluster.report(Name::Shard(0), Record::Placement(placement)).unwrap();
    let unreported = Rejection::LevelNotReady { level: 2, node: 4 };
    assert_eq!(raise(&mut cluster), Err(unreported), "its release is not known");
    cluster.report(Name::Node(4), node(4, 2)).unwrap();
    assert_eq!(raise(&mut cluster), Ok(()));
    cluster.settle();
    assert!(cluster.groups.iter().all(|group| group.ledger.directory().level() == 2));
}

#[test]
fn level_3_follows_level_2_and_waits_for_every_node() {
    let mut cluster = Cluster::created_at(LEVEL_FIRST);
    assert_eq!(cluster.raise(LEVEL_3), Err(Rejection::InvalidCommand), "no level is skipped");
    cluster.report(Name::Node(2), node(2, LEVEL_2)).unwrap();
    cluster.raise(LEVEL_2).unwrap();
    assert_eq!(cluster.raise(LEVEL_3), Err(Rejection::LevelNotReady { level: 3, node: 2 }));
    cluster.report(Name::Node(2), node(2, LEVEL_3)).unwrap();
    cluster.raise(LEVEL_3).unwrap();
    assert_eq!(cluster.raise(LEVEL_2), Err(Rejection::InvalidCommand), "there is no way back");
}

#[test]
fn level_4_follows_level_2_once_no_older_release_would_reject_it() {
    assert_eq!(Cluster::created_at(LEVEL_FIRST).raise(LEVEL_4), Err(Rejection::InvalidCommand));
    let mut cluster = Cluster::created_at(LEVEL_2);
    cluster.report(Name::Node(2), node(2, LEVEL_3)).unwrap();
    assert_eq!(cluster.raise(LEVEL_4), Err(Rejection::InvalidCommand));
    cluster.report(Name::Node(2), node(2, LEVEL_4)).unwrap();
    cluster.raise(LEVEL_4).unwrap();
    cluster.settle();
    assert!(cluster.groups.iter().all(|group| group.ledger.directory().level() == LEVEL_4));
}

#[test]
fn a_tenant_from_before_the_raise_never_counts_as_new() {
    let mut cluster = Cluster::created_at(LEVEL_2);
    let label = || Record::Tenant(TenantRecord { label: String::new(), rate: None });
    cluster.direct(Name::Tenant(TenantId(1)), label()).unwrap();
    cluster.open_account(1, 2);
    assert_eq!(cluster.unbound(0), [0; 0]);
    cluster.raise(LEVEL_4).unwrap();
    for _ in 0..2 {
        cluster.carry((META, 0), 1, usize::MAX);
        cluster.carry((0, META), 1, usize::MAX);
    }
    assert_eq!(cluster.unbound(0), [0, 1, 2, 3, 4], "shard 1 has not named its tenants");

    cluster.settle();
    cluster.direct(Name::Tenant(TenantId(3)), label()).unwrap();
    cluster.open_account(0, 4);
    cluster.settle();
    for group in 0..=META {
        assert_eq!(cluster.unbound(group), [0, 1, 2]);
    }
}

#[test]
fn only_the_operator_unbinds_consent_in_a_cluster_that_has_had_level_3() {
    let name = || Name::Setting(TenantId(1), Setting::UnboundConsent);
    let mut raised = Cluster::created_at(LEVEL_2);
    raised.raise(LEVEL_3).unwrap();
    assert_eq!(raised.direct(name(), Record::Switch(true)), Err(Rejection::InvalidCommand));
    raised.raise(LEVEL_4).unwrap();
    for mut cluster in [raised, Cluster::created_at(LEVEL_4)] {
        cluster.settle();
        let own = cluster.ask(TenantId(1), direct(name(), Record::Switch(true)));
        assert_eq!(own.outcome, Err(Rejection::InvalidCommand));
        assert_eq!(cluster.unbound(0), [0; 0]);
        cluster.direct(name(), Record::Switch(true)).unwrap();
        cluster.settle();
        assert_eq!(cluster.unbound(0), [1]);
    }
}

#[test]
fn a_shard_that_gets_both_raises_in_one_entry_migrates() {
    let mut cluster = Cluster::created_at(LEVEL_FIRST);
    cluster.raise(LEVEL_2).unwrap();
    cluster.raise(LEVEL_3).unwrap();
    cluster.settle();
    let shard = &cluster.groups[0].ledger;
    assert_eq!(shard.directory().level(), LEVEL_3);
    assert!(shard.is_backfilling() && shard.is_migrating());
    assert!(!shard.directory().isolates_tenants(), "an upgraded cluster stays open");
}

#[test]
fn the_raise_to_level_3_restarts_neither_a_running_nor_a_finished_migration() {
    for cursor in [Some(b"h".to_vec()), None] {
        let mut cluster = Cluster::created_at(LEVEL_FIRST);
        cluster.raise(LEVEL_2).unwrap();
        cluster.settle();
        cluster.pass(1);
        let step = ledger::BackfillStep { to: cursor.clone(), ..Default::default() };
        cluster.groups[0].apply(vec![step.request()])[0].outcome.unwrap();
        let progress =
            |shard: &World| (shard.ledger.backfill().cloned(), shard.ledger.lists_since());
        let before = progress(&cluster.groups[0]);

        cluster.raise(LEVEL_3).unwrap();
        cluster.settle();
        let shard = &mut cluster.groups[0];
        shard.checkpoint();
        assert_eq!(shard.ledger.directory().level(), LEVEL_3);
        assert_eq!(progress(shard), before);
        assert_eq!(shard.ledger.are_lists_ready(), cursor.is_none());
    }
}

#[test]
fn a_cluster_that_never_was_at_level_1_migrates_nothing() {
    for level in [LEVEL_2, LEVEL_3] {
        let mut cluster = Cluster::created_at(level);
        cluster.raise(LEVEL_3).unwrap();
        cluster.settle();
        let shard = &cluster.groups[0].ledger;
        assert_eq!(shard.directory().level(), LEVEL_3);
        assert_eq!((shard.backfill(), shard.lists_since()), (None, None));
        assert!(shard.are_lists_ready() && shard.directory().isolates_tenants());
    }
}

#[test]
fn no_raise_reopens_the_time_for_initial_tables() {
    for created in [LEVEL_FIRST, LEVEL_2, LEVEL_3] {
        let mut cluster = Cluster::created_at(created);
        let at_once = cluster.direct(table("cards", Time(0)), content("1"));
        assert_eq!(at_once.is_ok(), created >= LEVEL_2);
        cluster.pass(10 * 60 * 1_000);
        (created + 1..=LEVEL_3).for_each(|level| cluster.raise(level).unwrap());
        let late = cluster.direct(table("payments", Time(0)), content("1"));
        assert!(matches!(late, Err(Rejection::TableTooSoon { .. })), "{created}: {late:?}");
    }
}

#[test]
fn a_new_group_starts_at_its_level_and_the_meta_group_tells_every_shard() {
    let mut cluster = Cluster::new();
    let digest = cluster.meta().ledger.digest();
    cluster.meta().ledger.start_at_level(LEVEL_FIRST).unwrap();
    assert_eq!(cluster.meta().ledger.digest(), digest, "level 1 leaves no trace");

    for group in [0, META] {
        let ledger = &mut cluster.groups[usize::from(group)].ledger;
        ledger.start_at_level(LEVEL_MAX).unwrap();
        assert_eq!(ledger.directory().level(), LEVEL_MAX);
        ledger.audit().unwrap();
    }
    cluster.report(Name::Node(1), node(1, LEVEL_MAX)).unwrap();
    cluster.settle();
    for shard in 0..SHARDS {
        assert_eq!(cluster.for_shards(shard), cluster.for_shards(META));
        cluster.groups[usize::from(shard)].ledger.audit().unwrap();
    }
}

/// Release builds abort on a panic, so this must be an error for the node to log why it stops.
#[test]
fn an_unknown_level_is_an_error_and_nothing_after_it_is_applied() {
    let level = LEVEL_MAX + 1;
    let unknown = LevelUnknown { level };
    let mut cluster = Cluster::new();
    let ledger = &mut cluster.meta().ledger;
    assert_eq!(ledger.start_at_level(level), Err(unknown));

    ledger.start_at_level(LEVEL_MAX).unwrap();
    let commands = [
        report(Name::Node(1), node(1, level)),
        direct(Name::Level, Record::Level(level)),
        report(Name::Node(2), node(2, level)),
    ];
    let request = |command| Request { key: Key::from_u128(1), tenant: OPERATOR, command };
    let batch = Batch::new(START, commands.map(request).into()).unwrap();
    for index in [1, 2] {
        let fetched = ledger.begin_fetch();
        assert_eq!(ledger.try_apply(index, &batch, &fetched).err(), Some(unknown));
        assert_eq!((ledger.index(), ledger.directory().nodes().count()), (1, 1));
    }
}

#[test]
fn shards_acknowledge_a_heartbeat_every_ten_minutes() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.meta().ledger.next_timer(), Some(Time(0)));
    cluster.settle();
    assert_eq!(cluster.groups[0].ledger.directory().told(), START);
    let heard = cluster.meta().ledger.directory().heard().clone();
    let heard: Vec<_> = heard.into_iter().map(|(shard, heard)| (shard, heard.at)).collect();
    assert_eq!(heard, [(0, START), (1, START)]);
    assert_eq!(cluster.meta().ledger.next_timer(), Some(START.plus_ms(HEARTBEAT_EVERY_MS)));
    for _ in 0..50 {
        cluster.pass(HEARTBEAT_EVERY_MS);
        cluster.settle();
        for shard in 0..SHARDS {
            let unread = cluster.meta().ledger.outbox(shard, 0).count();
            assert!(unread <= 1, "acknowledged messages are dropped, but {unread} remain");
        }
    }
    let told = START.plus_ms(50 * HEARTBEAT_EVERY_MS);
    assert_eq!(cluster.groups[1].ledger.directory().told(), told);
}

#[test]
fn money_is_no_business_of_the_meta_group_and_the_directory_none_of_a_shard() {
    let mut cluster = Cluster::new();
    let account = AccountId::from_u128(1 << 20);
    let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
    let refused = |answer: Answer| assert_eq!(answer.outcome, Err(Rejection::InvalidCommand));
    refused(cluster.ask(OPERATOR, Command::Open { account, currency, kind, opening: None }));
    refused(cluster.ask(OPERATOR, Command::Cut { books: account, cut: 1 }));
    let name = Name::Tenant(TenantId(7));
    let record = Record::Tenant(TenantRecord { label: String::new(), rate: None });
    for command in [direct(name.clone(), record.clone()), report(Name::Node(1), node(1, 1))] {
        let request = Request { key: Key::from_u128(99), tenant: OPERATOR, command };
        refused(cluster.groups[0].apply(vec![request])[0]);
    }
    // Only the meta group sends records and heartbeats, and only shards send acknowledgements.
    let at = Time(START.0 + 1);
    let words = [
        (0, 1, Message::Told(at)),
        (0, 1, Message::Record { name: Name::Level, version: 1, record: Record::Level(2) }),
        (0, 1, Message::Heard { at, version: 0 }),
        (META, 0, Message::Heard { at, version: 0 }),
        (0, META, Message::Told(at)),
        (0, META, Message::Record { name, version: 9, record }),
    ];
    for (from, to, message) in words {
        let books = AccountId::from_u128(0);
        let command = Command::Deliver { books, from, acked: 0, message: Some((1, message)) };
        let request = Request { key: Key::from_u128(0), tenant: OPERATOR, command };
        refused(cluster.groups[usize::from(to)].apply(vec![request])[0]);
    }
}

#[derive(Clone, Debug)]
enum Step {
    Publish(u8, u64, u8),
    Withdraw(usize),
    Report(u8, u32),
    Pass(u64),
    Carry { shard: u16, home: bool, skip: u64, count: usize },
    Checkpoint(u16),
    Restart(u16, bool),
}

fn step() -> impl Strategy<Value = Step> {
    let carry = (0..SHARDS, any::<bool>(), 0..3_u64, 1..4_usize)
        .prop_map(|(shard, home, skip, count)| Step::Carry { shard, home, skip, count });
    prop_oneof![
        4 => (0..3_u8, 0..8_u64, 0..4_u8).prop_map(|(name, hours, text)| Step::Publish(name, hours, text)),
        2 => any::<usize>().prop_map(Step::Withdraw),
        2 => (1..4_u8, 1..3_u32).prop_map(|(id, level)| Step::Report(id, level)),
        2 => (0..3 * TABLE_NOTICE_MS).prop_map(Step::Pass),
        8 => carry,
        1 => (0..=META).prop_map(Step::Checkpoint),
        1 => (0..=META, any::<bool>()).prop_map(|(group, older)| Step::Restart(group, older)),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(256))]

    /// Every shard gets every change exactly once and in order, over a faulty transport.
    #[test]
    fn what_is_in_force_in_the_meta_group_is_in_force_in_every_shard(steps in vec(step(), 1..60)) {
        let mut cluster = Cluster::new();
        let mut published = Vec::new();
        for step in steps {
            match step {
                Step::Publish(name, hours, text) => {
                    let effective = cluster.meta().at.plus_ms(hours * TABLE_NOTICE_MS);
                    let name = table(&format!("t{name}"), effective);
                    let _refused = cluster.direct(name.clone(), content(&text.to_string()));
                    published.push(name);
                }
                Step::Withdraw(which) if !published.is_empty() => {
                    let name = published[which % published.len()].clone();
                    let _refused = cluster.direct(name, Record::Gone);
                }
                Step::Withdraw(_) => {}
                Step::Report(id, level) => {
                    let _refused = cluster.report(Name::Node(id.into()), node(id, level));
                }
                Step::Pass(ms) => {
                    cluster.pass(ms);
                    cluster.meta().apply(Vec::new());
                }
                Step::Carry { shard, home, skip, count } => {
                    let way = if home { (shard, META) } else { (META, shard) };
                    cluster.carry(way, skip, count);
                }
                Step::Checkpoint(group) => cluster.groups[usize::from(group)].checkpoint(),
                Step::Restart(group, older) => {
                    cluster.groups[usize::from(group)].restart(usize::from(older));
                }
            }
        }
        cluster.pass(HEARTBEAT_EVERY_MS);
        cluster.settle();
        let decided = cluster.for_shards(META);
        for shard in 0..SHARDS {
            assert_eq!(cluster.for_shards(shard), decided, "shard {shard}");
            let told = cluster.groups[usize::from(shard)].ledger.directory().told();
            assert_eq!(told, cluster.meta().at);
            let meta = cluster.meta().ledger.directory();
            let last = decided.last().map_or(0, |(version, _, _)| *version);
            assert_eq!(meta.heard()[&shard].version, last);
        }
    }
}
