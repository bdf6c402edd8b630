//! Within a group, a transfer's memo is handed over with the money.

use std::collections::BTreeMap;

use ledger::feature::{LEVEL_4, LEVEL_5};
use ledger::{Amount, Annotated, Annotation, Command, Currency, LEVEL_MAX, Rejection};

use crate::net::{Net, account};
use crate::world::request;

fn net(level: u32, is_joint: bool) -> Net {
    let mut net = Net::new(level);
    (0..2).for_each(|number| net.open(number, Currency::CNY, 100));
    net.is_joint = is_joint;
    net
}

fn rent(payee: u16) -> Command {
    let (amount, currency) = (Amount::from_minor(30).unwrap(), Currency::CNY);
    let transfer =
        Command::Transfer { debit: account(0), credit: account(payee), amount, currency };
    let mut request = request(0, transfer);
    request.attach(|it| it.annotation = Annotation::new("rent".into(), BTreeMap::new()).unwrap());
    request.command
}

#[test]
fn the_payee_gets_the_same_money_and_memo_on_every_path() {
    for (level, is_joint, is_direct) in
        [(LEVEL_MAX, true, true), (LEVEL_MAX, false, false), (LEVEL_4, true, false)]
    {
        let mut net = net(level, is_joint);
        let key = net.send(rent(1)).scoped_key();
        assert_eq!(net.outcomes.contains_key(&key), is_direct, "level {level}");
        assert_eq!(net.ledgers[0].unread().is_empty(), is_direct, "level {level}");
        net.check_standing();
        net.drain();
        assert_eq!([0, 1].map(|it| net.balance(account(it)).0), [70, 130]);
        let scan = Annotated::Transfer(net.outcomes[&key].unwrap().transfer).scan();
        let copy = net.ledgers[1].recent_children(&scan).pop().unwrap();
        assert_eq!(net.ledgers[1].read_annotation(&copy.value).unwrap().annotation.memo(), "rent");
    }
}

#[test]
fn a_refused_payment_returns_after_its_memo_was_handed_over() {
    let mut net = net(LEVEL_MAX, true);
    let [refused, behind] = [5, 1].map(|payee| net.send(rent(payee)).scoped_key());
    net.check_standing();
    (0..2).for_each(|shard| net.restart(shard));
    net.drain();
    assert!(matches!(net.outcomes[&refused], Err(Rejection::Returned { .. })));
    net.outcomes[&behind].unwrap();
    assert_eq!([0, 1].map(|it| net.balance(account(it)).0), [70, 130]);
}

#[test]
fn a_card_number_in_a_memo_is_paid_and_masked() {
    let memo = "card 4111111111111111";
    for (level, stored) in [(LEVEL_5, memo), (LEVEL_MAX, "card ************1111")] {
        let (mut net, mut request) = (net(level, true), request(0, rent(1)));
        request.attach(|it| it.annotation = Annotation::new(memo.into(), BTreeMap::new()).unwrap());
        let key = net.send(request.command).scoped_key();
        net.drain();
        let scan = Annotated::Transfer(net.outcomes[&key].unwrap().transfer).scan();
        for ledger in &net.ledgers[..2] {
            let copy = ledger.recent_children(&scan).pop().unwrap();
            assert_eq!(ledger.read_annotation(&copy.value).unwrap().annotation.memo(), stored);
        }
    }
}
