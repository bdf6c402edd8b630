//! Tests with mutated inputs: decoders never panic, and no client request breaks a ledger.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic is a test failure"
)]

use crate::samples;
use crate::world;

use crate::mutants::Mutants;
use crate::world::{BOOKS, World, account};
use ledger::batch::{get_record, put_record, records};
use ledger::{
    AccountKind, Amount, Batch, ColdName, ColdValue, Command, Currency, Request, Restore, TenantId,
};

/// Inputs for each decoder.
const INPUTS: usize = 20_000;

fn requests() -> impl Iterator<Item = Request> {
    samples::commands().into_iter().map(|(_, command)| samples::request(command))
}

#[test]
fn records_of_requests() {
    let bytes = |request: &Request| {
        let mut bytes = Vec::new();
        put_record(request, &mut bytes).unwrap();
        bytes
    };
    let mut mutants = Mutants::of(requests().map(|request| bytes(&request)));
    let mut read = 0_usize;
    for _ in 0..INPUTS {
        let run = mutants.next();
        for record in records(&run).map_while(Result::ok) {
            let Ok(request) = get_record(record, 0) else { continue };
            read += 1;
            // A decoded request encodes to the same bytes.
            let again = bytes(&request);
            assert_eq!(again.get(2..), Some(record), "{request:?}");
        }
    }
    assert!(read > INPUTS / 20, "too few inputs decoded: {read}");
}

#[test]
fn batches_and_what_clients_ask_in_them() {
    let whole = Batch::new(world::START, requests().collect()).unwrap().encode().unwrap();
    let single = |request| Batch::new(world::START, vec![request]).unwrap().encode().unwrap();
    let mut mutants = Mutants::of(requests().map(single).chain([whole]));
    let mut world = populated_world();
    let mut applied = 0_usize;
    for _ in 0..INPUTS {
        let Ok(batch) = Batch::decode(&mutants.next()) else { continue };
        // Internal commands come only from authenticated peers, never from clients.
        let asked: Vec<Request> = batch
            .requests()
            .iter()
            .filter(|request| !request.command.is_internal())
            .cloned()
            .collect();
        if !asked.is_empty() {
            applied += asked.len();
            let _answers = world.decide(asked);
        }
    }
    assert!(applied > INPUTS / 20, "too few requests applied: {applied}");
}

#[test]
fn pages_of_checkpoints() {
    let mut world = populated_world();
    let image = world.ledger.freeze();
    let pages: Vec<_> = image.pages().collect();
    let mut mutants = Mutants::of(pages.iter().map(|(_, value)| value.clone()));
    let mut names = Mutants::of(pages.iter().map(|(name, _)| name.clone()));
    for _ in 0..INPUTS {
        let mut restore = Restore::new(BOOKS());
        let which = mutants.below(pages.len());
        let name = if mutants.below(8) == 0 { names.next() } else { pages[which].0.clone() };
        let _said = restore.page(&name, &mutants.next());
        for (name, value) in pages.iter().filter(|(other, _)| *other != name) {
            if restore.page(name, value).is_err() {
                break;
            }
        }
        // The restore either fails or gives the same ledger.
        if let Ok(ledger) = restore.finish() {
            assert_eq!(ledger.digest(), world.ledger.digest());
        }
    }
}

#[test]
fn names_and_values_of_volumes() {
    let mut world = populated_world();
    let image = world.ledger.freeze();
    let filed: Vec<_> = image.history().records().collect();
    let mut keys = Mutants::of(filed.iter().map(|record| record.key.clone()));
    let mut values = Mutants::of(filed.iter().map(|record| record.value.clone()));
    let mut read = 0_usize;
    for _ in 0..INPUTS {
        let Ok(name) = ColdName::parse(&keys.next()) else { continue };
        read += usize::from(ColdValue::read(&name, &values.next()).is_ok());
    }
    assert!(read > 0, "nothing is read");
}

/// A ledger that has applied a sample of every client command.
fn populated_world() -> World {
    let mut world = World::new();
    let open = |number| Command::Open {
        account: account(number),
        currency: Currency::CNY,
        kind: AccountKind::Wallet,
        opening: Some(Amount::from_minor(1_000_000).unwrap()),
    };
    let tenant = samples::request(open(1)).tenant;
    let ask = |world: &mut World, key: u64, tenant: TenantId, command: Command| {
        let request = Request { tenant, ..world::request(key, command) };
        let _answers = world.decide(vec![request]);
    };
    for number in 1..=4 {
        ask(&mut world, u64::try_from(number).unwrap(), TenantId(0), open(number));
    }
    for (key, (_, command)) in (10..).zip(samples::commands()) {
        if !command.is_internal() {
            ask(&mut world, key, tenant, command);
        }
    }
    world
}
