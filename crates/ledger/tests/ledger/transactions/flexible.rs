//! Legs that take what there is, posts in part, and forced reversals.

use ledger::{
    AccountKind, Authority, Command, Currency, LEVEL_MAX, PREPARE_MS_MAX, Portion, Rejection,
    Request, Reversal, TenantId, TransactionAction, TransactionLeg, TransactionMode, TransferId,
};

use super::{HOLD, balances, cause, create, freeze, legs, minor, net_at, post, reverse};
use crate::net::{Net, account, shards};
use crate::world::{START, request};

const POST: TransactionMode = TransactionMode::Post;
const UNTOUCHED: [(i128, u64); 4] = [(100, 0), (100, 0), (0, 0), (0, 0)];

/// An overdraft on shard 1, with a limit of 50.
const DEBT: u16 = 9;

/// A cluster that uses its channels, and one that takes joint steps.
fn nets() -> [Net; 2] {
    [false, true].map(|is_joint| {
        let mut net = net_at(LEVEL_MAX);
        net.open_overdraft(DEBT, 50);
        net.is_joint = is_joint;
        net
    })
}

fn up_to(all: &[(u16, u16, u64)], up_to: u64, mode: TransactionMode) -> Command {
    TransactionAction::create(legs(all), mode, up_to).command(shards())
}

fn post_legs(id: TransferId, amounts: &[(u8, u64)]) -> Command {
    let amounts = amounts.iter().map(|&(leg, units)| (leg, minor(units)));
    TransactionAction::PostPart(id, Portion::Legs(amounts.collect())).command(shards())
}

fn force(original: TransferId, legs: &[TransactionLeg], debt: u16) -> Command {
    let (legs, portion) = (legs.to_vec(), Portion::Rest);
    let reversal = Reversal { original, posted_at: START, legs, returned: 0, portion };
    TransactionAction::Force(reversal, account(debt)).command(shards())
}

fn pay(net: &mut Net, all: &[(u16, u16, u64)]) -> TransferId {
    net.run(create(legs(all), POST)).unwrap().transfer
}

#[test]
fn a_leg_takes_what_its_payer_has_at_that_point() {
    for mut net in nets() {
        net.run(create(legs(&[(1, 3, 30)]), HOLD)).unwrap();
        let all = [(2, 0, 9), (0, 1, 5), (1, 2, 500), (2, 0, 60), (DEBT, 0, 9)];
        net.run(up_to(&all, 0b11101, TransactionMode::DryRun)).unwrap();
        let id = net.run(up_to(&all, 0b11101, POST)).unwrap().transfer;
        assert_eq!(net.record(id).legs, legs(&[(0, 1, 5), (1, 2, 75), (2, 0, 60)]));
        assert_eq!(balances(&net), [(155, 0), (30, 30), (15, 0), (0, 0)]);
        assert_eq!(cause(net.run(up_to(&[(1, 0, 9)], 1, POST))), (0, "debit", "INSUFFICIENT"));
    }
}

#[test]
fn a_held_leg_keeps_the_index_of_its_request() {
    for mut net in nets() {
        let (first, empty, last) = ((0, 3, 10), (2, 0, 9), (1, 3, 20));
        let outcome = net.run(up_to(&[first, empty, last], 0b110, HOLD));
        assert_eq!((cause(outcome), balances(&net)), ((1, "debit", "INSUFFICIENT"), UNTOUCHED));

        let id = net.run(up_to(&[first, last, empty], 0b110, HOLD)).unwrap().transfer;
        assert_eq!(net.run(post_legs(id, &[(2, 5)])), Err(Rejection::InvalidCommand));
        net.run(post_legs(id, &[(1, 5)])).unwrap();
        assert_eq!(balances(&net), [(100, 0), (95, 0), (0, 0), (5, 0)]);
    }
}

#[test]
fn a_reservation_keeps_the_money_until_the_transaction_ends() {
    let [mut net, _] = nets();
    let sweep = up_to(&[(0, 2, 1), (1, 2, 500)], 0b10, POST);
    let key = net.send(sweep.clone()).scoped_key();
    net.carry(0, 1, 0, 9);
    (0..2).for_each(|shard| net.restart(shard));
    assert_eq!(net.balance(account(1)), (100, 100));
    net.wait(PREPARE_MS_MAX);
    net.drain();
    assert_eq!(
        (net.outcomes[&key], balances(&net)),
        (Err(Rejection::TransactionTimedOut), UNTOUCHED)
    );

    for frozen in [0, 1] {
        let key = net.send(sweep.clone()).scoped_key();
        net.carry(0, 1, 0, 9);
        net.run(freeze(frozen, Authority::Risk)).unwrap();
        assert_eq!(cause(net.outcomes[&key]), (frozen.into(), "debit", "ACCOUNT_FROZEN"));
        assert_eq!(balances(&net), UNTOUCHED);
        net.run(Command::Unfreeze { account: account(frozen), authority: Authority::Risk })
            .unwrap();
    }
}

#[test]
fn a_post_in_part_releases_the_rest_and_bounds_the_reversals() {
    for mut net in nets() {
        let held = legs(&[(0, 3, 5), (1, 2, 50), (2, 3, 40)]);
        let id = net.run(create(held.clone(), HOLD)).unwrap().transfer;
        let too_much = net.run(post_legs(id, &[(1, 51)]));
        assert_eq!(too_much, Err(Rejection::HoldExceeded { remaining: 50, requested: 51 }));
        let uncovered = net.run(post_legs(id, &[(1, 20), (2, 21)]));
        assert_eq!(cause(uncovered), (2, "debit", "INSUFFICIENT"));

        net.run(post_legs(id, &[(1, 20), (2, 15)])).unwrap();
        assert_eq!(balances(&net), [(100, 0), (80, 0), (5, 0), (15, 0)]);
        let (record, posted) = (net.record(id), legs(&[(1, 2, 20), (2, 3, 15)]));
        assert_eq!((&record.legs, record.held_legs), (&posted, Some(held)));
        net.run(reverse(id, &posted, Portion::Rest)).unwrap();
        assert_eq!(balances(&net), UNTOUCHED);
    }
}

#[test]
fn a_vetoed_post_in_part_leaves_all_of_it_held() {
    let [mut net, _] = nets();
    let id = net.run(create(legs(&[(0, 2, 10), (1, 2, 50)]), HOLD)).unwrap().transfer;
    net.run(freeze(1, Authority::Judicial)).unwrap();
    assert_eq!(cause(net.run(post_legs(id, &[(1, 1)]))), (1, "debit", "ACCOUNT_FROZEN"));
    net.run(Command::Unfreeze { account: account(1), authority: Authority::Judicial }).unwrap();
    net.run(post(id)).unwrap();
    assert_eq!(net.balance(account(2)), (60, 0));
}

#[test]
fn a_forced_reversal_books_each_shortfall_as_a_debt() {
    for mut net in nets() {
        let sale = [(0, 2, 80), (2, 3, 30)];
        let id = pay(&mut net, &sale);
        pay(&mut net, &[(2, 1, 25), (3, 1, 20)]);
        let first = net.send(force(id, &legs(&sale), DEBT)).scoped_key();
        assert_eq!(net.run(force(id, &legs(&sale), DEBT)), Err(Rejection::AlreadyReversed));
        let record = net.record(net.outcomes[&first].unwrap().transfer);
        assert_eq!(record.legs, legs(&[(3, 2, 10), (DEBT, 2, 20), (2, 0, 55), (DEBT, 0, 25)]));
        assert_eq!(record.debtors, Some(vec![(1, account(3)), (3, account(2))]));
        assert_eq!(balances(&net), [(100, 0), (145, 0), (0, 0), (0, 0)]);
        assert_eq!(net.balance(account(DEBT)), (-45, 0));
        assert_eq!(net.run(force(id, &legs(&sale), DEBT)), Err(Rejection::AlreadyReversed));
    }
}

#[test]
fn a_forced_reversal_passes_no_freeze_limit_or_tenant() {
    for mut net in nets() {
        let sale = [(0, 2, 30)];
        let [first, second] = [(); 2].map(|()| pay(&mut net, &sale));
        net.run(freeze(2, Authority::Judicial)).unwrap();
        net.run(force(first, &legs(&sale), DEBT)).unwrap();

        let (currency, kind) = (Currency::CNY, AccountKind::Overdraft);
        let open = Command::Open { account: account(6), currency, kind, opening: None };
        net.submit(&Request { tenant: TenantId(6), ..request(999, open) });
        for (payee, debt, code) in [
            (2, DEBT, "INSUFFICIENT"),
            (2, 1, "LIMIT_NOT_ALLOWED"),
            (2, 6, "ACCOUNT_NOT_FOUND"),
            (6, DEBT, "ACCOUNT_NOT_FOUND"),
        ] {
            let outcome = net.run(force(second, &legs(&[(0, payee, 30)]), debt));
            assert_eq!(cause(outcome), (0, "debit", code));
        }
        assert_eq!(balances(&net), [(70, 0), (100, 0), (60, 0), (0, 0)]);
    }
}

#[test]
fn the_largest_requests_fit_their_messages() {
    let [mut net, _] = nets();
    let mut all = [(1, 2, 1); 64];
    all[0].0 = 0;
    let id = net.run(up_to(&all, u64::MAX, HOLD)).unwrap().transfer;
    net.run(post_legs(id, &(0..64).map(|leg| (leg, 1)).collect::<Vec<_>>())).unwrap();
    assert_eq!(net.run(force(id, &legs(&all), DEBT)), Err(Rejection::InvalidCommand));
}

#[test]
fn level_3_has_none_of_them() {
    let (mut net, sale) = (super::net(), [(0, 2, 30)]);
    let id = net.run(create(legs(&sale), HOLD)).unwrap().transfer;
    for command in [up_to(&sale, 1, POST), post_legs(id, &[(0, 1)]), force(id, &legs(&sale), 1)] {
        assert_eq!(net.run(command), Err(Rejection::InvalidCommand));
    }
}
