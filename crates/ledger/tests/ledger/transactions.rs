//! Tests atomic transactions: an example for each rule, and races against a model.

mod flexible;
mod other_payers;
mod races;

use ledger::batch::LEGS_MAX;
use ledger::directory::LEVEL_3;
use ledger::{
    AMOUNT_MAX, Amount, Authority, Blocker, Command, Currency, FreezeScope, Outcome,
    PREPARE_MS_MAX, Portion, Rejection, Request, Reversal, TenantId, TransactionAction,
    TransactionLeg, TransactionMode, TransactionState, TransferId, apportion,
};

use crate::net::{Net, TENANT, account, shards};
use crate::world::{START, request};

const HOLD: TransactionMode = TransactionMode::Hold { timeout_ms: 60_000 };

fn usd() -> Currency {
    Currency::from_code("USD").unwrap()
}

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn legs(all: &[(u16, u16, u64)]) -> Vec<TransactionLeg> {
    let leg = |&(debit, credit, units): &(u16, u16, u64)| TransactionLeg {
        debit: account(debit),
        credit: account(credit),
        amount: minor(units),
        currency: Currency::CNY,
    };
    all.iter().map(leg).collect()
}

fn create(legs: Vec<TransactionLeg>, mode: TransactionMode) -> Command {
    TransactionAction::Create { legs, mode }.command(shards())
}

fn post(id: TransferId) -> Command {
    TransactionAction::Post(id).command(shards())
}

fn reverse(original: TransferId, legs: &[TransactionLeg], portion: Portion) -> Command {
    let reversal =
        Reversal { original, posted_at: START, legs: legs.to_vec(), returned: 0, portion };
    TransactionAction::Reverse(reversal).command(shards())
}

/// Accounts 0 and 1 have 100 fen, 2 and 3 have nothing, and 5 has dollars.
fn net() -> Net {
    net_at(LEVEL_3)
}

fn net_at(level: u32) -> Net {
    let mut net = Net::new(level);
    for (number, units) in [(0, 100), (1, 100), (2, 0), (3, 0)] {
        net.open(number, Currency::CNY, units);
    }
    net.open(5, usd(), 100);
    net
}

fn balances(net: &Net) -> [(i128, u64); 4] {
    [0, 1, 2, 3].map(|number| net.balance(account(number)))
}

fn cause(outcome: Outcome) -> (u64, &'static str, &'static str) {
    let Err(Rejection::LegRejected { leg, cause }) = outcome else { panic!("{outcome:?}") };
    (leg, cause.side(), cause.code())
}

fn freeze(number: u16, authority: Authority) -> Command {
    Command::Freeze { account: account(number), scope: FreezeScope::All, authority }
}

#[test]
fn a_rejection_names_its_leg_and_moves_nothing() {
    let mut net = net();
    net.run(freeze(3, Authority::User)).unwrap();
    let before = balances(&net);
    for (bad, expected) in [
        ((1, 2, 101), (1, "debit", "INSUFFICIENT")),
        ((2, 1, 11), (1, "debit", "INSUFFICIENT")),
        ((1, 3, 1), (1, "credit", "ACCOUNT_FROZEN")),
        ((1, 5, 1), (1, "credit", "CURRENCY_MISMATCH")),
        ((1, 6, 1), (1, "credit", "ACCOUNT_NOT_FOUND")),
        ((1, 1, 1), (1, "credit", "SAME_ACCOUNT")),
    ] {
        let outcome = net.run(create(legs(&[(0, 2, 10), bad]), TransactionMode::Post));
        assert_eq!((cause(outcome), balances(&net)), (expected, before));
    }
    for count in [0, LEGS_MAX + 1] {
        let outcome = net.run(create(legs(&vec![(0, 2, 1); count]), TransactionMode::Post));
        assert_eq!(outcome, Err(Rejection::InvalidCommand));
    }
    net.run(create(legs(&[(0, 2, 1); LEGS_MAX]), TransactionMode::Post)).unwrap();
}

#[test]
fn within_a_group_it_takes_one_step_and_no_message() {
    let mut net = net();
    net.is_joint = true;
    let request =
        net.send(create(legs(&[(0, 2, 30), (2, 1, 20), (1, 0, 5)]), TransactionMode::Post));
    assert!(net.outcomes[&request.scoped_key()].is_ok());
    assert_eq!(balances(&net), [(75, 0), (115, 0), (10, 0), (0, 0)]);
    assert!(net.ledgers.iter().all(|ledger| ledger.unread().is_empty()));
}

#[test]
fn a_held_transaction_keeps_its_funds_and_its_accounts() {
    let mut net = net();
    let id = net.run(create(legs(&[(0, 2, 30), (2, 3, 20), (1, 3, 5)]), HOLD)).unwrap().transfer;
    assert_eq!(balances(&net), [(100, 30), (100, 5), (0, 0), (0, 0)]);
    let blockers = [Blocker::Payments].into_iter().collect();
    let closed = net.run(Command::Close { account: account(3) });
    assert_eq!(closed, Err(Rejection::AccountInUse { blockers }));
    let foreign = Request { tenant: TenantId(6), ..request(999, post(id)) };
    net.submit(&foreign);
    assert_eq!(net.outcomes[&foreign.scoped_key()], Err(Rejection::TransactionNotFound));

    net.run(freeze(1, Authority::Judicial)).unwrap();
    assert_eq!(cause(net.run(post(id))), (2, "debit", "ACCOUNT_FROZEN"));
    net.run(Command::Unfreeze { account: account(1), authority: Authority::Judicial }).unwrap();
    net.run(freeze(1, Authority::Risk)).unwrap();
    net.run(freeze(3, Authority::Risk)).unwrap();
    let first = net.send(post(id)).scoped_key();
    assert_eq!(net.run(post(id)), Err(Rejection::TransactionBusy));
    assert!(net.outcomes[&first].is_ok());
    assert_eq!(balances(&net), [(70, 0), (95, 0), (10, 0), (25, 0)]);
    assert_eq!(
        net.run(post(id)),
        Err(Rejection::TransactionEnded { state: TransactionState::Posted })
    );
}

#[test]
fn only_the_coordinator_times_out() {
    let mut net = net();
    let key = net.send(create(legs(&[(0, 2, 30), (1, 3, 5)]), TransactionMode::Post)).scoped_key();
    net.carry(0, 1, 0, 9);
    net.wait(PREPARE_MS_MAX);
    assert_eq!(net.outcomes[&key], Err(Rejection::TransactionTimedOut));
    assert_eq!(balances(&net)[..2], [(100, 0), (100, 5)]);
    net.drain();
    assert_eq!(balances(&net), [(100, 0), (100, 0), (0, 0), (0, 0)]);

    let id = net.run(create(legs(&[(0, 2, 30)]), HOLD)).unwrap().transfer;
    net.at = net.at.plus_ms(60_000);
    assert_eq!(
        net.run(post(id)),
        Err(Rejection::TransactionEnded { state: TransactionState::Expired })
    );
}

#[test]
fn a_reserved_credit_is_posted_into_a_full_account() {
    let mut net = net();
    let id = net.run(create(legs(&[(0, 2, 30)]), HOLD)).unwrap().transfer;
    let (credit, amount, currency) = (account(2), minor(AMOUNT_MAX), Currency::CNY);
    let payers = (0..1_000).map(|number| 10 + 4 * number);
    let fill = payers.flat_map(|number| {
        let (debit, kind) = (account(number), ledger::AccountKind::Wallet);
        let open = Command::Open { account: debit, currency, kind, opening: Some(amount) };
        [open, Command::Transfer { debit, credit, amount, currency }]
    });
    let fill = fill.zip(1_000..).map(|(it, key)| Request { tenant: TENANT, ..request(key, it) });
    let (batch, ledger) = (ledger::Batch::new(START, fill.collect()).unwrap(), &mut net.ledgers[2]);
    ledger.apply(ledger.index() + 1, &batch, &ledger.begin_fetch());
    net.run(post(id)).unwrap();
    assert_eq!(net.balance(credit), (ledger::BALANCE_MAX + 30, 0));
    net.run(Command::Transfer { debit: credit, credit: account(3), amount: minor(1), currency })
        .unwrap();
}

#[test]
fn reversals_never_pay_back_more_than_was_paid() {
    let (mut net, split) = (net(), legs(&[(0, 2, 85), (0, 3, 10), (0, 1, 5)]));
    let id = net.run(create(split.clone(), TransactionMode::Post)).unwrap().transfer;
    net.run(reverse(id, &split, Portion::Amount(minor(33)))).unwrap();
    assert_eq!(balances(&net).map(|it| it.0), [33, 103, 57, 7]);
    net.restart(0);
    let too_much = net.run(reverse(id, &split, Portion::Legs(vec![(1, minor(8))])));
    assert_eq!(too_much, Err(Rejection::ReversalExceeded { left: 7, requested: 8 }));
    net.run(reverse(id, &split, Portion::Rest)).unwrap();
    assert_eq!(balances(&net).map(|it| it.0), [100, 100, 0, 0]);
    assert_eq!(net.run(reverse(id, &split, Portion::Rest)), Err(Rejection::AlreadyReversed));

    let chain = legs(&[(0, 2, 50), (2, 3, 50)]);
    let id = net.run(create(chain.clone(), TransactionMode::Post)).unwrap().transfer;
    assert_eq!(
        net.run(reverse(id, &chain, Portion::Amount(minor(1)))),
        Err(Rejection::InvalidCommand)
    );
    let first_only = net.run(reverse(id, &chain, Portion::Legs(vec![(0, minor(1))])));
    assert_eq!(cause(first_only), (0, "debit", "INSUFFICIENT"));
    net.run(reverse(id, &chain, Portion::Rest)).unwrap();
}

#[test]
fn the_two_kinds_of_reversal_exclude_each_other() {
    for (payee, is_whole_first) in [(2, true), (2, false), (4, true), (4, false)] {
        let (mut net, paid) = (net(), legs(&[(0, payee, 40)]));
        net.open(4, Currency::CNY, 0);
        let TransactionLeg { debit, credit, amount, currency } = paid[0];
        net.run(Command::Transfer { debit: account(1), credit, amount, currency }).unwrap();
        let transfer =
            net.run(Command::Transfer { debit, credit, amount, currency }).unwrap().transfer;
        let mut both = [
            reverse(transfer, &paid, Portion::Amount(minor(1))),
            Command::Reverse { credit, transfer },
        ];
        both.rotate_left(is_whole_first.into());
        let [first, second] = both;
        net.send(first);
        assert_eq!(net.run(second.clone()), Err(Rejection::AlreadyReversed));
        net.restart(payee % 4);
        assert_eq!(net.run(second), Err(Rejection::AlreadyReversed));
        assert_eq!(net.balance(debit).0, if is_whole_first { 100 } else { 61 });
    }
}

#[test]
fn shares_add_up_and_are_within_one_unit_of_exact() {
    assert_eq!(apportion(100, &[1, 1, 1]), [34, 33, 33]);
    assert_eq!(apportion(1, &[0, 10, 90]), [0, 0, 1]);
    for total in (0..300).chain([AMOUNT_MAX]) {
        let weights = [3, 0, 17, 7, 70];
        let shares = apportion(total, &weights);
        assert_eq!(shares.iter().sum::<u64>(), total);
        assert!(
            shares.iter().zip(weights).all(|(it, weight)| (it * 97).abs_diff(total * weight) < 97)
        );
    }
}
