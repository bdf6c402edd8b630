//! Each race is run with its second request at every point of the first one's messages.

use std::collections::BTreeSet;

use ledger::directory::LEVEL_3;
use ledger::{AccountKind, Rejection, ServiceOrderState};
use products::bank::Word;
use products::customer::{self, ServiceAction};
use products::service_order::{
    Action, PaidBy, RiskFundKind, Source, Terms, authorization, authorization_id,
};

use super::{CARD, Shop, TENANT, lines};
use crate::cluster::SHARDS;
use crate::scene::{BANK, LAYOUTS, OPENING};

type Outcome = Result<(), Rejection>;

impl Shop {
    /// Applies one entry of messages, and returns whether there was one.
    fn deliver_one(&mut self) -> bool {
        self.scene.deliver_to_orders()
            || (0..SHARDS).any(|from| (0..SHARDS).any(|to| self.scene.deliver(from, to)))
    }

    /// What the customer has paid from all sources. The merchant's charge must hold exactly that.
    fn collected(&self) -> i128 {
        let total = |kind| self.scene.total(kind).abs();
        let paid = i128::from(OPENING) - self.wallet()
            + total(AccountKind::BankIn(BANK))
            + total(AccountKind::PrincipalReceivable);
        assert_eq!((total(AccountKind::Charge), total(AccountKind::ServiceOrder)), (paid, 0));
        paid
    }

    fn open_orders(&self) -> usize {
        let record = self.read(authorization_id(TENANT, self.customer, self.service));
        record.map_or(0, |record| authorization::Body::read(&record).unwrap().open_orders.len())
    }
}

/// `prepare` gives the two requests. Returns the pairs of codes that they got.
fn race(
    prepare: impl Fn(&mut Shop) -> [Action; 2],
    check: impl Fn(&Shop, [Outcome; 2]),
) -> Vec<[&'static str; 2]> {
    let mut codes = BTreeSet::new();
    for layout in LAYOUTS {
        for lead in 0.. {
            let mut shop = Shop::new(layout);
            let [first, second] = prepare(&mut shop).map(|action| shop.command(&action));
            let first = shop.scene.submit(TENANT, first);
            let is_cut_short = (0..lead).all(|_| shop.deliver_one());
            let second = shop.scene.submit(TENANT, second);
            shop.scene.restart();
            shop.settle();
            shop.scene.bank_says(Word::Paid);
            shop.settle();
            let outcomes = [first, second].map(|key| shop.scene.outcome(key).unwrap().map(drop));
            check(&shop, outcomes);
            codes.insert(outcomes.map(|outcome| outcome.err().map_or("OK", |why| why.code())));
            if !is_cut_short {
                break;
            }
        }
    }
    codes.into_iter().collect()
}

#[test]
fn cancel_against_confirm_leaves_no_deposit_and_no_open_order() {
    for input in [0, 700] {
        let prepare = |shop: &mut Shop| {
            shop.open_score(input);
            shop.create(&shop.terms("R-1", 9_900)).unwrap();
            [Action::Confirm(shop.customer), Action::Cancel(String::new())]
        };
        let codes = race(prepare, |shop, _| {
            assert_eq!(
                (shop.state(), shop.collected(), shop.open_orders()),
                (ServiceOrderState::Revoked, 0, 0)
            );
        });
        assert_eq!(codes, [["OK", "OK"], ["SERVICE_ORDER_STATE", "OK"]]);
    }
}

#[test]
fn two_confirmations_pay_one_deposit() {
    let prepare = |shop: &mut Shop| {
        shop.create(&shop.terms("R-1", 9_900)).unwrap();
        [shop.customer; 2].map(Action::Confirm)
    };
    let codes =
        race(prepare, |shop, _| assert_eq!((shop.wallet(), shop.open_orders()), (90_100, 1)));
    assert_eq!(codes, [["OK", "CONFIRMATION_IN_PROGRESS"], ["OK", "SERVICE_ORDER_STATE"]]);
}

fn confirmed(shop: &mut Shop) {
    shop.open_score(700);
    shop.create(&Terms { kind: RiskFundKind::EstimatedCost, ..shop.terms("R-1", 9_900) }).unwrap();
    shop.act(&Action::Confirm(shop.customer)).unwrap();
}

#[test]
fn nothing_changes_an_order_while_a_source_pays_it() {
    let modify = Action::Modify { lines: lines(300), total: 300, reason: String::new() };
    for source in [Source::Wallet, Source::Card(CARD), Source::Credit] {
        for second in [&modify, &Action::Sync, &Action::Collect, &Action::Pay(Source::Wallet)] {
            let prepare = |shop: &mut Shop| {
                confirmed(shop);
                shop.bind_card();
                shop.open_line(5_000);
                shop.tell_customer(&customer::Action::Service(ServiceAction::Prefer(vec![source])))
                    .unwrap();
                [Action::Complete { lines: lines(450), total: 450 }, second.clone()]
            };
            let codes = race(prepare, |shop, [_, second]| {
                assert!(second.is_err());
                assert_eq!(shop.body().paid_by, Some(PaidBy::Source(source)));
                assert_eq!((shop.collected(), shop.open_orders()), (450, 0));
            });
            assert_eq!(codes[0], ["OK", "COLLECTION_IN_PROGRESS"]);
        }
    }
}

#[test]
fn paid_elsewhere_is_accepted_only_after_the_attempt_has_failed() {
    let prepare = |shop: &mut Shop| {
        confirmed(shop);
        [Action::Complete { lines: lines(OPENING + 1), total: OPENING + 1 }, Action::Sync]
    };
    let codes = race(prepare, |shop, [_, sync]| {
        assert_eq!(shop.body().paid_by, sync.ok().map(|()| PaidBy::Elsewhere));
        assert_eq!(shop.collected(), 0);
    });
    assert_eq!(codes, [["OK", "COLLECTION_IN_PROGRESS"], ["OK", "OK"]]);
}

#[test]
fn a_completed_order_is_cancelled_only_while_nothing_pays_it() {
    for (total, collected, late) in [(450, 450, "SERVICE_ORDER_STATE"), (OPENING + 1, 0, "OK")] {
        let prepare = |shop: &mut Shop| {
            confirmed(shop);
            shop.scene.raise_level_to(LEVEL_3);
            [Action::Complete { lines: lines(total), total }, Action::Cancel(String::new())]
        };
        let codes = race(prepare, |shop, [_, cancel]| {
            assert_eq!(shop.collected(), collected);
            assert_eq!(shop.state() == ServiceOrderState::Revoked, cancel.is_ok());
            assert!(cancel.is_err() || shop.open_orders() == 0);
        });
        assert_eq!(codes, [["OK", "COLLECTION_IN_PROGRESS"], ["OK", late]]);
    }
}
