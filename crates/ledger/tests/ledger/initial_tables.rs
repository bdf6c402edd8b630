//! Only a new cluster takes a table without an hour's notice.

#![allow(clippy::unwrap_used, reason = "a panic is a test failure")]

use ledger::directory::{LEVEL_2, LEVEL_FIRST, Name, Record};
use ledger::{AccountId, Books, Command, Request, Shards, TenantId, Time};

use crate::world::{World, request};

const TOO_SOON: Result<(), &str> = Err("TABLE_TOO_SOON");

fn created_at(level: u32) -> World {
    let shards = Shards::new(1).unwrap();
    let mut meta = World::of(Books { shard: shards.meta(), shards });
    meta.ledger.start_at_level(level).unwrap();
    meta.decide(Vec::new());
    meta.checkpoint();
    meta.restart(0);
    meta
}

fn write(
    meta: &mut World,
    key: u64,
    name: &str,
    at: u64,
    record: Record,
) -> Result<(), &'static str> {
    let command = Command::Direct {
        books: AccountId::from_u128(0),
        name: Name::Table(name.to_owned(), Time(at)),
        record,
    };
    let answer =
        meta.apply(vec![Request { tenant: TenantId(0), ..request(key, command) }]).remove(0);
    answer.outcome.map(drop).map_err(|why| why.code())
}

#[test]
fn an_initial_table_is_taken_once_and_only_in_the_first_minutes() {
    let table = |content: &str| Record::Table(content.to_owned());
    let mut meta = created_at(LEVEL_2);
    assert_eq!(write(&mut meta, 1, "cards", 1, table("1")), TOO_SOON);
    assert_eq!(write(&mut meta, 2, "cards", 0, table("1")), Ok(()));
    assert_eq!(write(&mut meta, 3, "cards", 0, table("2")), Err("NAME_TAKEN"));
    assert_eq!(write(&mut meta, 4, "cards", 0, Record::Gone), TOO_SOON);
    meta.at = meta.at.plus_ms(10 * 60 * 1_000);
    meta.decide(Vec::new());
    assert_eq!(write(&mut meta, 5, "payments", 0, table("1")), TOO_SOON);

    let mut upgraded = created_at(LEVEL_FIRST);
    assert_eq!(write(&mut upgraded, 1, "cards", 0, table("1")), TOO_SOON);
    upgraded.ledger.start_at_level(LEVEL_2).unwrap();
    assert_eq!(write(&mut upgraded, 2, "cards", 0, table("1")), TOO_SOON);
}
