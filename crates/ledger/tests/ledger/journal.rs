//! Tests the journal in log order, and the backfill that builds it for level-1 history.

use ledger::directory::{LEVEL_2, Name, Record};
use ledger::{
    AccountId, AccountKind, Amount, BackfillStep, BookedJournal, ChildScan, ColdName, Command,
    Currency, Direction, JournalBlock, Leg, Message, Parent, Refusal, Request, ReturnedLeg, Slot,
    TenantId, TransferId,
};

use crate::world::{World, account, request};

const LARGE: TenantId = TenantId(1);
const SMALL: TenantId = TenantId(2);

/// The entries of [`history`] that hold the large batch and the transfer to the other shard.
const BATCH: u64 = 3;
const AWAY: TransferId = TransferId { shard: 0, index: 4, position: 0 };

fn fen(minor: u64) -> Amount {
    Amount::from_minor(minor).unwrap()
}

fn pay(key: u64, tenant: TenantId, debit: u128, credit: u128) -> Request {
    let (debit, credit, currency) = (account(debit), account(credit), Currency::CNY);
    Request {
        tenant,
        ..request(key, Command::Transfer { debit, credit, amount: fen(key), currency })
    }
}

fn deliver(from: u16, number: u64, message: Message) -> Request {
    request(
        0,
        Command::Deliver { books: account(0), from, acked: 0, message: Some((number, message)) },
    )
}

fn raise() -> Request {
    deliver(2, 1, Message::Record { name: Name::Level, version: 1, record: Record::Level(LEVEL_2) })
}

/// Openings, a large batch with one transfer of the small tenant, and four legs of which three leave the shard.
fn history(first_entry: Vec<Request>) -> World {
    let (mut world, currency) = (World::new(), Currency::CNY);
    world.decide(first_entry);
    let opens = (1..).zip([LARGE, LARGE, SMALL, SMALL]).map(|(number, tenant)| {
        let (kind, opening) = (AccountKind::Wallet, Some(fen(1_000_000)));
        Request {
            tenant,
            ..request(0, Command::Open { account: account(number), currency, kind, opening })
        }
    });
    world.decide(opens.collect());
    let mut batch: Vec<_> = (1..=300).map(|key| pay(key, LARGE, 1, 2)).collect();
    batch[200] = pay(1, SMALL, 3, 4);
    world.decide(batch);
    let remote = AccountId::in_slot(account(9).to_u128(), Slot::new(0xf00).unwrap());
    let payees = [account(2), remote, remote, remote].into_iter().zip(1..);
    let legs = payees
        .map(|(credit, minor)| Leg { debit: account(1), credit, amount: fen(minor) })
        .collect();
    let away = Command::MultiTransfer { initiator: account(1), currency, legs };
    world.decide(vec![Request { tenant: LARGE, ..request(400, away) }]);
    world
}

/// The other shard answers one of the three legs. It refuses all but the second.
fn answer(world: &mut World, number: u64) {
    let refused =
        (number != 2).then_some((number, Refusal::CurrencyMismatch)).into_iter().collect();
    world.decide(vec![deliver(1, number, Message::Settled { from: number, to: number, refused })]);
}

fn all(parent: Parent) -> ChildScan {
    ChildScan::new(parent, Direction::OldestFirst, u16::MAX)
}

fn journals(world: &World, scan: ChildScan) -> Vec<BookedJournal> {
    let blocks = world.children(&scan).into_iter().map(|child| JournalBlock::read(child).unwrap());
    blocks.flat_map(|block| block.journals(0).unwrap()).collect()
}

fn returned_legs(world: &World, journal: &BookedJournal) -> Vec<bool> {
    let marks = world.children(&all(Parent::returns_of(journal.id)));
    journal.legs.iter().map(|leg| marks.iter().any(|mark| ReturnedLeg::of(leg).is(mark))).collect()
}

#[test]
fn the_journal_has_exactly_the_postings_of_all_statements() {
    let mut world = history(vec![raise()]);
    world.checkpoint();
    (1..=3).for_each(|number| answer(&mut world, number));
    let journal = journals(&world, all(Parent::JOURNAL));
    assert_eq!(journal.len(), 4 + 300 + 1 + 2);
    let mut postings: Vec<_> = journal.iter().flat_map(|it| it.postings()).map(|it| it.0).collect();
    postings.sort_by_key(|posting| std::cmp::Reverse(posting.key));
    for own in postings.chunk_by(|one, next| one.key.account == next.key.account) {
        assert_eq!(own, world.statement(own[0].key.account));
    }
    for wanted in &journal {
        let block = JournalBlock::scan_holding((wanted.id.index, wanted.id.position));
        assert!(journals(&world, block).contains(wanted), "{}", wanted.id);
    }
}

#[test]
fn a_tenants_pointer_lists_only_the_blocks_with_its_postings() {
    let world = history(vec![raise()]);
    let blocks = |tenant| -> Vec<u16> {
        JournalBlock::positions(&world.children(&all(Parent::paid_by(tenant)))[0]).collect()
    };
    assert!((4..=6).contains(&blocks(LARGE).len()));
    let [only] = blocks(SMALL)[..] else { panic!("{:?}", blocks(SMALL)) };
    let block = journals(&world, JournalBlock::scan_holding((BATCH, only)));
    assert!(block.iter().any(|journal| journal.legs[0].debit.tenant == SMALL));
    assert_eq!(world.children(&all(Parent::received_by(SMALL))).len(), 1, "its openings");
    assert_eq!(
        world.children(&all(Parent::paid_by(TenantId(0)))),
        [],
        "system accounts have no owner"
    );
}

#[test]
fn each_leg_is_pending_until_its_own_answer() {
    let mut world = history(vec![raise()]);
    for (number, pending) in (1..).zip([[true; 3], [false, true, true], [false, false, true]]) {
        assert_eq!([1, 2, 3].map(|leg| world.ledger.is_leg_pending(1, AWAY, leg)), pending);
        assert!(world.ledger.pending_transfers(LARGE).eq([AWAY]));
        assert_eq!(world.ledger.pending_transfers(SMALL).count(), 0);
        answer(&mut world, number);
    }
    assert!(!world.ledger.is_leg_pending(1, AWAY, 3));
    let away = journals(&world, JournalBlock::scan_holding((AWAY.index, 0)));
    assert_eq!(returned_legs(&world, &away[0]), [false, true, false, true]);
}

#[test]
fn a_backup_within_an_entry_has_the_journals_before_it() {
    let mut world = history(vec![raise()]);
    world.checkpoint();
    let cut = request(1, Command::StateCut { books: account(0), cut: 1 });
    world.decide(vec![pay(7, SMALL, 3, 4), cut, pay(8, SMALL, 3, 4)]);
    let (_, image) = world.ledger.take_state_image().unwrap();
    let prefix = ColdName::Newest(Parent::JOURNAL).key();
    assert_eq!(
        image.history().records().filter(|record| record.key.starts_with(&prefix)).count(),
        1
    );
    assert_eq!(journals(&world, JournalBlock::scan_from((world.ledger.index(), 0), 9)).len(), 2);
}

/// The backfill steps that a leader proposes after reading `records` records.
fn plan(world: &World, records: usize) -> Vec<Request> {
    let backfill = world.ledger.backfill().unwrap();
    let left = backfill.ranges().flat_map(|(lower, upper)| world.records(lower, upper));
    let steps = world.ledger.plan_backfill(backfill, &left.take(records).collect::<Vec<_>>());
    steps.unwrap().into_iter().map(BackfillStep::request).collect()
}

#[test]
fn the_backfill_gives_the_journals_of_level_2_through_restarts_and_stale_leaders() {
    let (mut new, mut old) = (history(vec![raise()]), history(Vec::new()));
    for world in [&mut new, &mut old] {
        (1..=3).for_each(|number| answer(world, number));
        world.decide(vec![pay(7, SMALL, 3, 4), raise(), pay(8, SMALL, 3, 4)]);
    }
    old.checkpoint();
    assert_eq!(old.records(b"x", b"y").count(), 0, "level 1 writes no child records");
    while old.ledger.is_backfilling() {
        let (next, stale) = (plan(&old, 110), plan(&old, 7));
        assert!(old.apply(next.clone()).iter().all(|answer| answer.outcome.is_ok()));
        old.checkpoint();
        assert!(old.apply([stale, next].concat()).iter().all(|answer| answer.outcome.is_err()));
    }
    for journal in journals(&new, all(Parent::JOURNAL)) {
        let lines =
            old.children(&BookedJournal::scan_lines((journal.id.index, journal.id.position)));
        assert_eq!(returned_legs(&old, &journal), returned_legs(&new, &journal));
        assert_eq!(BookedJournal::from_lines(journal.id, &lines).unwrap(), Some(journal));
    }
    assert_eq!(old.children(&all(Parent::paid_by(SMALL))).len(), 3);
    assert_eq!(old.children(&all(Parent::returned_to(LARGE))).len(), 1);
}

#[test]
fn a_step_without_a_backfill_is_rejected() {
    let mut world = World::new();
    assert!(world.apply(vec![BackfillStep::default().request()])[0].outcome.is_err());
    assert_eq!(world.ledger.backfill(), None);
}
