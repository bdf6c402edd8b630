use ledger::{Amount, Key, Outcome, Request, TenantId};

use super::*;
use crate::accounts;
use crate::machine::Calendar;

fn promise(key: u128, command: Command, outcome: Outcome) -> Promise {
    let request = Request { key: Key::from_u128(key), tenant: TenantId(0), command };
    Promise { request, outcome: Some(outcome), is_given_up: false }
}

fn posted(index: u64) -> Outcome {
    Ok(Posted { transfer: TransferId { shard: 0, index, position: 0 }, at: Time(index) })
}

#[test]
fn outcomes_add_up() {
    let shards = Shards::new(2).unwrap();
    let all = accounts::all(shards);
    let amount = |minor| Amount::from_minor(minor).unwrap();
    let leg = |minor| Leg { debit: all[0], credit: all[1], amount: amount(minor) };
    let hold = accounts::hold(leg(50), 1, 1_000);
    let Command::Hold { hold: id, .. } = hold else { unreachable!() };
    let part = Command::Post { hold: id, amount: Some(amount(20)), release_rest: false };
    let rest = Command::Post { hold: id, amount: None, release_rest: true };
    let promises = vec![
        vec![promise(1, accounts::transfer(leg(100)), posted(1))],
        vec![promise(2, accounts::transfer(leg(7)), Err(Rejection::KeyReused))],
        vec![promise(3, hold, posted(2))],
        vec![promise(4, part, posted(3))],
        vec![promise(5, rest, posted(4))],
        vec![promise(6, accounts::reverse(all[1], posted(1).unwrap().transfer), posted(5))],
    ];
    let given = oracle::Shares::new();
    let bank = Bank::new(1, Calendar::USUAL);
    let effects = Effects::of(&promises, (&given, &bank), &all, shards).unwrap();
    let opening = i128::from(OPENING);
    assert_eq!(effects.balances[&all[0]], opening - 50);
    assert_eq!(effects.balances[&all[1]], opening + 50);
    let hold = effects.holds[&id];
    assert!(hold.has_ended() && hold.ends == 1 && hold.touched_at == Time(4));
    assert_eq!(hold.expires_at, Time(1_002));
    assert_eq!(effects.undone.values().copied().collect::<Vec<_>>(), [1]);
    let mut open = promises;
    open[0][0].outcome = None;
    assert!(Effects::of(&open, (&given, &bank), &all, shards).is_none());
    open[0][0].is_given_up = true;
    assert!(Effects::of(&open, (&given, &bank), &all, shards).is_some());
}
