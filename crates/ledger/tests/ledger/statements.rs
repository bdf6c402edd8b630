//! A statement page that starts at any line or log time matches the whole statement.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic is a test failure"
)]

use crate::world::{World, account, request};
use ledger::{
    AccountKind, Amount, Books, Command, Currency, Leg, Posting, PostingKey, Shards, Time,
};
use proptest::collection::vec;
use proptest::prelude::*;

const ACCOUNTS: u128 = 4;

#[derive(Clone, Debug)]
enum Step {
    Transfer(u128, u128),
    Legs(Vec<(u128, u128)>),
    /// A burst of transfers with one account, as for a busy merchant.
    Rush(u128, usize),
    Pass(u64),
    Freeze,
    Seal,
}

fn step() -> impl Strategy<Value = Step> {
    let pair = || (0..ACCOUNTS, 1..ACCOUNTS).prop_map(|(one, on)| (one, (one + on) % ACCOUNTS));
    prop_oneof![
        6 => pair().prop_map(|(debit, credit)| Step::Transfer(debit, credit)),
        2 => vec(pair(), 2..5).prop_map(Step::Legs),
        1 => (0..ACCOUNTS, 5..60_usize).prop_map(|(who, count)| Step::Rush(who, count)),
        3 => (1..5_000_u64).prop_map(Step::Pass),
        1 => Just(Step::Freeze),
        1 => Just(Step::Seal),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(64))]

    #[test]
    fn any_page_is_a_part_of_the_whole(steps in vec(step(), 1..60)) {
        let mut world = World::of(Books { shard: 0, shards: Shards::new(1).unwrap() });
        let mut asked = 0;
        let mut ask = |world: &mut World, command: Command| {
            asked += 1;
            world.apply(vec![request(asked, command)])[0].outcome.unwrap();
        };
        let (currency, amount) = (Currency::CNY, Amount::from_minor(1).unwrap());
        for number in 0..ACCOUNTS {
            let (account, kind) = (account(number), AccountKind::Wallet);
            let opening = Some(Amount::from_minor(1_000_000).unwrap());
            ask(&mut world, Command::Open { account, currency, kind, opening });
        }
        let transfer = |debit, credit| {
            let (debit, credit) = (account(debit), account(credit));
            Command::Transfer { debit, credit, amount, currency }
        };
        for step in steps {
            match step {
                Step::Transfer(debit, credit) => ask(&mut world, transfer(debit, credit)),
                Step::Legs(pairs) => {
                    let leg = |(debit, credit)| {
                        Leg { debit: account(debit), credit: account(credit), amount }
                    };
                    let legs: Vec<Leg> = pairs.into_iter().map(leg).collect();
                    let initiator = legs[0].debit;
                    ask(&mut world, Command::MultiTransfer { initiator, currency, legs });
                }
                Step::Rush(who, count) => {
                    for _ in 0..count {
                        ask(&mut world, transfer((who + 1) % ACCOUNTS, who));
                    }
                }
                Step::Pass(ms) => world.at = world.at.plus_ms(ms),
                Step::Freeze => world.freeze(),
                Step::Seal => world.seal(),
            }
        }
        for number in 0..ACCOUNTS {
            check(&world, &world.statement(account(number)));
        }
    }
}

/// Checks the page in memory that starts after each line, and after each time.
fn check(world: &World, whole: &[Posting]) {
    let account = whole[0].key.account;
    let in_memory = world.ledger.postings(&account, None, usize::MAX).len();
    let read = |before: PostingKey| world.ledger.postings(&account, Some(before), 3);
    for (place, posting) in whole.iter().enumerate() {
        let rest = &whole[(place + 1).min(in_memory)..in_memory];
        assert_eq!(read(posting.key), rest[..rest.len().min(3)], "behind {:?}", posting.key);
        let just_after = read(PostingKey { line: posting.key.line + 1, ..posting.key });
        assert_eq!(just_after.first(), whole[..in_memory].get(place), "up to {:?}", posting.key);
        // The first journal at this time, of any account.
        let Some(((index, position), has_older)) = world.ledger.place_at(posting.at) else {
            continue;
        };
        let earlier: Vec<&Posting> = whole.iter().filter(|line| line.at < posting.at).collect();
        let earlier_here = whole[..in_memory].iter().filter(|line| line.at < posting.at).count();
        assert!(has_older || earlier_here == 0);
        let found = read(PostingKey { account, index, position, line: 0 });
        let expected = earlier.into_iter().take(earlier_here.min(3)).copied();
        assert_eq!(found, expected.collect::<Vec<_>>(), "before {:?}", Time(posting.at.0));
    }
}
