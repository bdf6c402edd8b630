//! A transaction uses up its key for every payer, on any shard.

use ledger::feature::{LEVEL_5, LEVEL_MAX};
use ledger::{Currency, Outcome, Rejection, Request, TransactionAction, TransactionMode};

use super::legs;
use crate::net::{Net, SHARDS, TENANT, account, shards};
use crate::world::request;

const SHOP: u16 = 2 * SHARDS;

/// The accounts below the shop have 100 fen each, and are two on each shard.
fn net(level: u32, is_joint: bool) -> Net {
    let mut net = Net::new(level);
    (0..SHOP).for_each(|number| net.open(number, Currency::CNY, 100));
    net.open(SHOP, Currency::CNY, 0);
    net.is_joint = is_joint;
    net
}

/// Each payer pays 10 fen, under one key.
fn pay(payers: &[u16], up_to: u64) -> Request {
    let all: Vec<_> = payers.iter().map(|payer| (*payer, SHOP, 10)).collect();
    let action = TransactionAction::create(legs(&all), TransactionMode::Post, up_to);
    Request { tenant: TENANT, ..request(1_000, action.command(shards())) }
}

fn run(net: &mut Net, request: &Request) -> Outcome {
    net.submit(request);
    net.drain();
    net.outcomes[&request.scoped_key()]
}

#[test]
fn a_second_payer_pays_once_with_any_first_one() {
    for (is_joint, up_to) in [(false, 0), (true, 0), (false, 0b11), (true, 0b11), (true, 0b01)] {
        // On the first payer's shard, in its group, and in another.
        for second in [SHARDS, 1, SHARDS - 1] {
            let mut net = net(LEVEL_MAX, is_joint);
            let first = run(&mut net, &pay(&[0, second], up_to)).unwrap();
            (0..SHARDS).for_each(|shard| net.restart(shard));
            for retry in [pay(&[second], 0), pay(&[SHARDS + 1, second], up_to)] {
                assert_eq!(run(&mut net, &retry), Err(Rejection::KeyReused), "{retry:?}");
            }
            assert_eq!(run(&mut net, &pay(&[0, second], up_to)), Ok(first));
            let balances = [second, SHARDS + 1, SHOP].map(|it| net.balance(account(it)));
            assert_eq!(balances, [(90, 0), (100, 0), (20, 0)]);
        }
    }
}

#[test]
fn of_two_attempts_in_flight_one_pays() {
    for (level, paid) in [(LEVEL_5, 20), (LEVEL_MAX, 10)] {
        for other in [pay(&[1], 0), pay(&[2, 1], 0)] {
            let mut net = net(level, false);
            net.submit(&pay(&[0, 1], 0));
            net.submit(&other);
            net.drain();
            assert_eq!(net.balance(account(1)), (100 - paid, 0), "level {level}: {other:?}");
        }
    }
}
