//! The credit rules that level 5 changed, each beside its result at level 4. Their logs are [pinned](crate::replay::level_5).

use ledger::feature::{LEVEL_4, LEVEL_5};
use ledger::{Command, Currency};
use products::bank::Word;
use products::closure::{self, Wallet};
use products::credit::line::{Decision, Pricing};
use products::credit::order::{Action, ActivityId, Instalments};
use products::customer::wallet::record_id;
use products::customer::{self, CardId, Identity, Owner};

use super::servicing::{decide, dispute, request};
use super::{Borrower, THREE_PERIODS, loan, repay};
use crate::operations as op;
use crate::replay::level_5::record;
use crate::scene::{Layout, OPENING, Party, Scene};
use crate::scores::open_verified;

const CARD: Option<CardId> = Some(CardId(1));

fn at_levels_4_and_5<T>(scene: &str, play: impl Fn(&mut Borrower) -> T) -> [T; 2] {
    [LEVEL_4, LEVEL_5].map(|level| {
        let mut it = Borrower::of(Scene::new(level, Layout::SameShard, 1));
        open_verified(&mut it.scene);
        let result = play(&mut it);
        if level == LEVEL_5 {
            record(scene, level, it.scene.groups.first());
        }
        result
    })
}

#[test]
fn a_rejected_dispute_defers_its_bill_for_as_long_as_it_lasted() {
    let due = at_levels_4_and_5("timely-rejection", |it| {
        let bought = it.shop(50_000, None, false).unwrap();
        it.reach("02-07");
        it.ask(&dispute(bought, None)).unwrap();
        it.reach("02-17");
        it.ask(&decide(Decision::Reject(bought.id))).unwrap();
        it.reach("03-02");
        it.settled().bills().next().unwrap().due.to_string()
    });
    assert_eq!(due, ["2026-03-09", "2026-02-19"]);
}

#[test]
fn a_restructuring_charges_the_open_period_of_the_plan_that_it_absorbs() {
    let [before, since] = at_levels_4_and_5("priced-restructuring", |it| {
        let plan = Instalments { periods: 6, pricing: Pricing::Listed };
        it.ask(&loan(300_000, THREE_PERIODS)).unwrap();
        it.reach("02-28");
        it.ask(&request()).unwrap();
        it.ask(&Action::Restructure { waiver: 0, plan }).unwrap();
        it.debt()
    });
    assert!(before < since, "{before}, {since}");
}

#[test]
fn a_refund_leaves_a_credit_to_a_borrower_who_keeps_other_goods() {
    let spent = at_levels_4_and_5("kept-credit", |it| {
        it.buy(30_000);
        let returned = it.shop(20_000, None, false).unwrap();
        it.ask(&decide(Decision::Credit(5_000))).unwrap();
        it.ask(&repay(45_000, None)).unwrap();
        it.refund(returned, returned.price).unwrap();
        i128::from(it.owes()) - it.gained()
    });
    assert_eq!(spent, [30_000, 25_000]);
}

#[test]
fn a_victim_of_fraud_does_not_owe_a_repayment_that_bounces() {
    let ends = at_levels_4_and_5("fraud-bounce", |it| {
        it.buy(50_000);
        let repaid = it.ask(&repay(20_000, CARD)).unwrap().transfer;
        it.scene.bank_says(Word::Paid);
        it.ask(&decide(Decision::Fraud)).unwrap();
        it.ask(&Action::Bounce(ActivityId::Request(repaid))).unwrap();
        (it.gained(), it.settled().settlement().map(|it| it.unpaid))
    });
    assert_eq!(ends, [(20_000, Some(20_000)), (0, None)]);
}

#[test]
fn an_erased_wallet_keeps_its_owner_for_a_repayment_that_bounces() {
    let owners = at_levels_4_and_5("erased-debtor", |it| {
        let payer @ Party { account, tenant } = it.scene.payer;
        let (customer, order) = (record_id(tenant, account), Wallet { tenant, account }.closure());
        let identity = Identity { class: 3, is_name_checked: true, is_face_checked: true };
        let action = customer::Action::IdentifyAs(identity, Owner(7)).encode();
        it.scene.ask(tenant, Command::Act { order: customer, action }).unwrap();
        it.buy(500);
        let repaid = it.ask(&repay(500, CARD)).unwrap().transfer;
        it.scene.bank_says(Word::Paid);
        let terms = closure::Terms { account }.encode();
        for command in [
            op::pays(payer, it.scene.payee.account, OPENING),
            Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] },
            Command::Close { account },
            Command::Act { order, action: closure::Action::Erase(account).encode() },
        ] {
            it.scene.ask(tenant, command).unwrap();
        }
        it.ask(&Action::Bounce(ActivityId::Request(repaid))).unwrap();
        assert_eq!(it.owes(), 500);
        customer::Body::of(&it.scene.home(account).order(&customer).unwrap()).owner
    });
    assert_eq!(owners, [None, Some(Owner(7))]);
}
