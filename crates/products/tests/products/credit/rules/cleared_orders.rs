//! A service order counts against its customer only for what was owed and late.

use ledger::{ChildScan, Command, Direction, OrderId, Outcome};
use products::score;
use products::service_order::{Action, Item, Lines};

use super::super::draw;
use super::person::Person;
use super::{Case, Verdict, is_corrected_at_level_4};

/// An order whose default is large enough to freeze the score.
fn defaulted(case: &mut Case) -> (Person, OrderId) {
    let mut me = case.person();
    let wallet = me.wallets[0];
    me.open_score(wallet, 500);
    me.open_service(me.shop);
    me.unbind_cards(wallet);
    let order = me.use_service(me.shop, wallet, 200_000).unwrap();
    me.wait(31);
    assert_eq!(me.score(wallet).evidence.defaults, 1);
    (me, order)
}

fn act(me: &mut Person, order: OrderId, action: &Action) -> Outcome {
    me.ask(Command::Act { order, action: action.encode() })
}

fn lower(total: u64) -> Action {
    let lines = Lines { items: vec![Item::new("Rental", total)], discounts: Vec::new() };
    Action::Modify { lines, total, reason: String::new() }
}

fn is_clear(me: &mut Person, order: OrderId) -> Verdict {
    ensure!(me.score(me.wallets[0]).evidence.defaults == 0, "the default stands");
    ensure!(me.it.ask(&draw(1, None)).is_ok(), "credit is refused");
    ensure!(me.use_service(me.shop, me.wallets[0], 1).is_some(), "a benefit is refused");
    ensure!(!me.service_order(order).collection.unwrap().is_defaulted, "the order shows it");
    Ok(())
}

#[test]
fn an_order_that_is_cancelled_or_lowered_to_nothing_leaves_no_default() {
    for action in [Action::Cancel(String::new()), lower(0)] {
        is_corrected_at_level_4(|case| {
            let (mut me, order) = defaulted(case);
            act(&mut me, order, &action).unwrap();
            let history =
                score::history(score::record_id(me.wallets[0].tenant, me.wallets[0].account));
            let scan = ChildScan::new(history, Direction::NewestFirst, 1);
            let row = me.it.scene.groups.iter().find_map(|group| group.children(&scan).pop());
            let reason = score::Change::read(&row.unwrap().value).unwrap().reason;
            ensure!(reason == score::Reason::Withdrawn(1), "the history shows no withdrawal");
            is_clear(&mut me, order)
        });
    }
}

#[test]
fn a_lowered_order_keeps_its_default_but_not_the_freeze_for_its_amount() {
    is_corrected_at_level_4(|case| {
        let (mut me, order) = defaulted(case);
        act(&mut me, order, &lower(2_000)).unwrap();
        act(&mut me, order, &Action::Sync).unwrap();
        assert_eq!(me.score(me.wallets[0]).evidence.defaults, 1);
        ensure!(me.it.ask(&draw(1, None)).is_ok(), "credit is refused");
        Ok(())
    });
}

#[test]
fn a_payment_elsewhere_counts_on_the_day_that_it_was_made() {
    for (day, counts) in [(0, (1, 0)), (29, (0, 0)), (30, (0, 1)), (9_000, (0, 1))] {
        is_corrected_at_level_4(|case| {
            let (mut me, order) = defaulted(case);
            let at = me.service_order(order).collection.unwrap().due_at.plus_ms(day * 86_400_000);
            ensure!(act(&mut me, order, &Action::SyncPaidAt(at)).is_ok(), "the time is refused");
            me.wait(2);
            let score::Evidence { on_time, defaults, .. } = me.score(me.wallets[0]).evidence;
            assert_eq!((on_time, defaults), counts);
            if defaults == 0 { is_clear(&mut me, order) } else { Ok(()) }
        });
    }
}

#[test]
fn an_upheld_appeal_clears_the_customer_and_the_order_is_still_collected() {
    is_corrected_at_level_4(|case| {
        let (mut me, order) = defaulted(case);
        let (wallet, incident) = (me.wallets[0], 1);
        me.tell_score(wallet, &score::Action::Appeal { incident, statement: "Ill".into() });
        me.tell_score(
            wallet,
            &score::Action::Decide { incident, is_upheld: true, decision: "D-1".into() },
        );
        is_clear(&mut me, order)?;
        me.wait(8);
        is_clear(&mut me, order)?;
        me.pay(me.shop, wallet, 200_000);
        me.wait(8);
        assert!(me.service_order(order).paid_by.is_some());
        Ok(())
    });
}
