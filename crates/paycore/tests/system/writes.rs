//! Tests how every write of the public API behaves under freezes, and what it records in the audit
//! log. The cases are in `writes/table.txt`.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

mod case;
pub(crate) mod connection;
mod table;

use std::collections::BTreeSet;
use std::sync::Mutex;

use wire::proto::v1;

use self::case::Case;
use self::connection::{Connection, Gateway, methods};
use self::table::Table;
use crate::support::receiver::Receiver;
use crate::support::sim::BankSim;
use crate::support::{Cluster, free};
use crate::tenants::key;

/// Cases that run at once, so that they share the log's syncs.
const THREADS: usize = 8;

#[test]
fn the_table_has_every_write() {
    let table = Table::read();
    let rows = table.rows.iter().filter(|row| row.records.is_some());
    let listed: BTreeSet<_> =
        rows.map(|row| row.method().to_owned()).chain(table.exempt.iter().cloned()).collect();
    let is_get = |method: &protox::prost_reflect::MethodDescriptor| {
        method.options().extensions().any(|(_, option)| {
            option.as_message().is_some_and(|http| http.has_field_by_name("get"))
        })
    };
    let writes: BTreeSet<_> =
        methods().iter().filter(|it| !is_get(it)).map(|it| it.name().to_owned()).collect();
    let differing: Vec<_> = writes.symmetric_difference(&listed).collect();
    assert!(differing.is_empty(), "add to writes/table.txt, or remove: {differing:?}");
}

#[test]
fn every_write_respects_freezes_and_is_audited() {
    let (address, mut operator) = (free(), String::new());
    let config = format!(
        "[test_clock]\nstart = '2027-01-15'\n[passwords]\nsecret = 'secret'\n\
         [[banks]]\nname = 'sim'\nnumber = 1\naddress = '{address}'\nsecret = 'bank.secret'\nwindow_s = 86400\n"
    );
    let builder = Cluster::builder().shards(2).webhooks().api_keys().config(&config);
    let cluster = builder.secret("bank.secret").secret("secret").start_after(|cluster| {
        operator = key(cluster.home.path(), "--tenant 0 --scope admin --name root");
    });
    let flags = format!("--test-clock -e {} --api-key {operator}", cluster.endpoint);
    let _bank = BankSim::start(&cluster, &address, &flags);
    let gateway = Gateway {
        grpc: cluster.endpoint.clone(),
        http: cluster.http.clone(),
        bank: address,
        operator,
    };
    let connection = Connection::new(&gateway);
    connection.administer("GetDirectory", "");

    let table = Table::read();
    let receiver = Receiver::start(|_, _| 200);
    let mut cases = Case::all(&table, &receiver.url);
    let mut failures = run(&gateway, &mut cases, |case, to| case.begin(to));
    connection.administer("AdvanceClock", "to_time { seconds: 1806030000 }");
    failures.extend(run(&gateway, &mut cases, |case, to| case.finish(to)));
    let log = audit_log(&connection);
    failures.extend(cases.iter().filter_map(|case| case.check_records(&log).err()));
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Returns the failures.
fn run(
    gateway: &Gateway,
    cases: &mut [Case<'_>],
    phase: fn(&mut Case<'_>, &Connection) -> Result<(), String>,
) -> Vec<String> {
    let (queue, failures) = (Mutex::new(cases.iter_mut()), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..THREADS {
            scope.spawn(|| {
                let connection = Connection::new(gateway);
                loop {
                    let Some(case) = queue.lock().unwrap().next() else { return };
                    if let Err(why) = phase(case, &connection) {
                        failures.lock().unwrap().push(format!("{}: {why}", case.name()));
                    }
                }
            });
        }
    });
    failures.into_inner().unwrap()
}

fn audit_log(connection: &Connection) -> Vec<v1::AuditRecord> {
    let (mut log, mut token) = (Vec::new(), String::new());
    loop {
        let query = format!("query {{ oldest_first: true page_size: 100 page_token: '{token}' }}");
        let page: v1::ListAuditRecordsResponse =
            connection.administer("ListAuditRecords", &query).transcode_to().unwrap();
        log.extend(page.records);
        token = page.next_page_token;
        if token.is_empty() {
            return log;
        }
    }
}
