//! Images: isolation from later writes, eviction, and the rejection of damaged pages.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic is a test failure"
)]

use crate::world::{BOOKS, START, World, account, request};
use ledger::{
    AccountKind, Amount, Books, Command, Currency, Image, ImagePage, Key, Ledger, Request, Restore,
    Shards,
};

fn open(number: u64) -> Request {
    let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
    let opening = Some(Amount::from_minor(100).unwrap());
    request(number, Command::Open { account: account(number.into()), currency, kind, opening })
}

fn is_remembered(ledger: &Ledger, request: &Request) -> bool {
    ledger.outcome(&request.scoped_key()).is_some()
}

#[test]
fn evicting_an_image_drops_only_its_own_history() {
    let mut world = World::new();
    world.apply(vec![open(1)]);
    let older = world.ledger.freeze();
    world.apply(vec![open(2)]);
    let newer = world.ledger.freeze();
    world.apply(vec![open(3)]);
    let remembered = |ledger: &Ledger| [1, 2, 3].map(|number| is_remembered(ledger, &open(number)));
    assert_eq!(remembered(&world.ledger), [true, true, true]);
    let digest = world.ledger.digest();
    world.ledger.evict(older.history().number());
    assert_eq!(remembered(&world.ledger), [false, true, true]);
    world.ledger.evict(newer.history().number());
    assert_eq!(remembered(&world.ledger), [false, false, true]);
    assert_eq!(world.ledger.digest(), digest);

    // A restored ledger continues the image's numbering, so evicting an older image cannot drop its
    // history.
    let mut restored = restore(&newer, BOOKS()).unwrap();
    assert!(restored.freeze().history().number() > newer.history().number());
}

/// The digest of several thousand accounts survives a checkpoint.
#[test]
fn many_accounts_are_counted_as_they_change() {
    let mut world = World::new();
    for first in [0, 2_000, 4_000] {
        world.apply((first..first + 2_000).map(open).collect());
    }
    let digest = world.ledger.digest();
    world.checkpoint();
    assert_eq!(world.ledger.digest(), digest);
    assert_eq!(world.ledger.accounts_len(), 6_001);
}

#[test]
fn a_damaged_generation_is_refused() {
    let mut world = World::new();
    world.apply((0..300).map(open).collect());
    let image = world.ledger.freeze();
    assert_eq!(restore(&image, BOOKS()).unwrap().digest(), image.digest());

    let elsewhere = Books { shard: 1, shards: Shards::new(2).unwrap() };
    assert!(restore(&image, elsewhere).is_err(), "another shard's");
    let pages: Vec<_> = image.pages().collect();
    for left_out in 0..pages.len() {
        let kept = pages.iter().enumerate().filter(|(number, _)| *number != left_out);
        assert!(restore_pages(kept.map(|(_, page)| page)).is_err(), "page {left_out} is missing");
    }

    // Flip bits that still decode and change no total: an id, a version or a time. The digest must
    // catch them.
    let (name, value) = &pages[0];
    let mut read_well = 0;
    for at in 0..100 {
        let mut changed = (name.clone(), value.clone());
        changed.1[at] ^= 2;
        read_well += usize::from(ImagePage::read(name, &changed.1).is_ok());
        let others = pages.iter().skip(1);
        assert!(restore_pages(std::iter::once(&changed).chain(others)).is_err(), "byte {at}");
    }
    assert!(read_well > 50, "only {read_well} were left for the digest to find");
}

#[test]
fn an_image_whose_pages_were_taken_still_has_its_volume() {
    let mut world = World::new();
    world.apply((0..2_000).map(open).collect());
    let mut image = world.ledger.freeze();
    let pages: Vec<_> = image.pages().collect();
    let records: Vec<_> = image.history().records().collect();
    world.apply((2_000..2_100).map(open).collect());
    assert!(image.take_pages().eq(pages));
    assert!(image.history().records().eq(records));
}

/// A frozen chunk is skipped only for keys that are newer than all of its own.
#[test]
fn a_frozen_chunk_remembers_keys_of_every_age() {
    let made_at = |ms: u64| {
        let bits = u128::from(START.0 + ms) << 80 | 7 << 76 | 0b10 << 62;
        Request { key: Key::from_uuid_v7(bits).unwrap(), ..open(ms) }
    };
    let timeless = Request { key: Key::from_digest([9; 16]), ..open(9) };
    let requests = vec![made_at(2), made_at(3), timeless, made_at(1)];
    let mut world = World::new();
    world.apply(requests.clone());
    world.freeze();
    assert!(world.apply(requests).iter().all(|answer| answer.replayed));
}

fn restore(image: &Image, books: Books) -> Result<Ledger, ledger::Corrupt> {
    let mut restore = Restore::new(books);
    for (name, value) in image.pages() {
        restore.page(&name, &value)?;
    }
    restore.finish()
}

fn restore_pages<'a>(
    pages: impl Iterator<Item = &'a (Vec<u8>, Vec<u8>)>,
) -> Result<Ledger, ledger::Corrupt> {
    let mut restore = Restore::new(BOOKS());
    for (name, value) in pages {
        restore.page(name, value)?;
    }
    restore.finish()
}
