//! Bounds, damaged requests and unrequested payments.

use ledger::{AccountKind, Command, Currency, Rejection, TenantId};
use products::service_order::authorization::OPEN_ORDERS_MAX;
use products::service_order::{Action, Item, Lines, Source, order_id};

use super::{Shop, TENANT, lines, make};
use crate::mutants::Mutants;
use crate::scene::{Layout, OPENING, minor};

#[test]
fn damaged_terms_and_actions_lose_no_money() {
    let mut shop = Shop::new(Layout::CrossShard);
    let actions = [
        Action::Confirm(shop.customer),
        Action::Complete { lines: lines(45), total: 45 },
        Action::Modify { lines: lines(30), total: 30, reason: "Late".into() },
        Action::Return(Some(minor(5))),
        Action::Pay(Source::Wallet),
        Action::Cancel("Broken".into()),
    ];
    let mut damaged = Mutants::of(actions.iter().map(Action::encode).collect::<Vec<_>>());
    for number in 0..40 {
        if number == 20 {
            shop.open_score(700);
        }
        let terms = shop.terms(&number.to_string(), 99);
        let order = order_id(TENANT, shop.merchant, &terms.out_order_no);
        let mut mutants = Mutants::of(vec![terms.encode()]);
        assert!((0..1_000).any(|_| shop.ask(make(order, mutants.next())).is_ok()));
        for action in actions.iter().flat_map(|it| [damaged.next(), damaged.next(), it.encode()]) {
            let _any_outcome = shop.ask(Command::Act { order, action });
        }
    }
    let [pending, deposits] =
        [AccountKind::Charge, AccountKind::ServiceOrder].map(|kind| shop.scene.total(kind));
    assert!(pending > 0);
    assert_eq!(shop.wallet() + pending + deposits, OPENING.into());
}

#[test]
fn an_order_takes_no_stray_money_and_no_other_tenants_call() {
    let mut shop = Shop::new(Layout::SameShard);
    shop.create(&shop.terms("R-1", 99)).unwrap();
    shop.act(&Action::Confirm(shop.customer)).unwrap();
    let (debit, credit) = (shop.customer, shop.order.payee());
    let transfer = Command::Transfer { debit, credit, amount: minor(99), currency: Currency::CNY };
    assert_eq!(shop.ask(transfer), Err(Rejection::OrderNotPayable));
    let cancel = shop.command(&Action::Cancel(String::new()));
    assert_eq!(shop.scene.ask(TenantId(2), cancel), Err(Rejection::OrderNotFound));
}

#[test]
fn lines_and_open_orders_are_bounded() {
    let mut shop = Shop::new(Layout::SameShard);
    let mut start = |number: usize| {
        shop.create(&shop.terms(&number.to_string(), 99)).unwrap();
        shop.act(&Action::Confirm(shop.customer))
    };
    (0..OPEN_ORDERS_MAX).try_for_each(&mut start).unwrap();
    assert_eq!(start(OPEN_ORDERS_MAX), Err(Rejection::TooManyServiceOrders));

    shop.order = order_id(TENANT, shop.merchant, "0");
    let mut complete = |items: usize, discounts: usize| {
        let total = u64::try_from(items - discounts).unwrap();
        let [items, discounts] =
            [items, discounts].map(|count| vec![Item::new("A name of twenty-two b", 1); count]);
        shop.act(&Action::Complete { lines: Lines { items, discounts }, total })
    };
    assert_eq!(complete(101, 30), Err(Rejection::InvalidCommand));
    assert_eq!(complete(100, 31), Err(Rejection::InvalidCommand));
    assert_eq!(complete(100, 30), Ok(()));
}
