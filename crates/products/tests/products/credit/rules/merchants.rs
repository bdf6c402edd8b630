//! Credit pays merchants only, because what a friend receives comes back as cash.

use ledger::directory::{Name, Record};
use ledger::feature::{LEVEL_5, LEVEL_6};
use ledger::{Buckets, Setting};
use products::credit::order::Action;
use products::customer::access::AccessAction;
use products::customer::wallet::WalletAction;
use products::customer::{self, Identity, Proof, ServiceAction};
use products::handle::Handle;
use products::service_order::{PaidBy, Source};

use super::super::purchase;
use super::person::Person;
use super::{Case, is_corrected_at_level_4};
use crate::cluster::person;
use crate::operations as op;
use crate::sample::Dice;
use crate::scene::Party;

/// Pays an account, its charge and its service order with credit. Returns the first two
/// rejections, and what paid the order.
fn pay_every_way(me: &mut Person, payee: Party) -> ([Option<&'static str>; 2], Option<PaidBy>) {
    let codes = [payee.account, me.charge(payee.account, 500).payee()]
        .map(|to| me.on(me.it.line, &Action::Pay(purchase(to, 500))).err().map(|why| why.code()));
    let order = me.use_service(payee, me.wallets[0], 500).unwrap();
    (codes, me.service_order(order).paid_by)
}

fn open(me: &mut Person, payee: Party, is_protected: bool) {
    me.it.scene.open(payee, 0);
    op::customer(&mut me.it.scene, payee);
    me.open_service(payee);
    if is_protected {
        me.tell(payee, &customer::Action::Wallet(WalletAction::Protect));
    } else {
        let identity = Identity { class: 3, is_name_checked: true, is_face_checked: true };
        me.tell(payee, &customer::Action::Identify(identity));
        me.open_score(payee, 500);
    }
}

#[test]
fn credit_pays_no_personal_wallet_on_any_shard() {
    is_corrected_at_level_4(|case| {
        let mut me = case.person();
        let (wallet, shop) = (me.wallets[0], me.shop);
        me.open_score(wallet, 500);
        me.tell(wallet, &customer::Action::Service(ServiceAction::Prefer(vec![Source::Credit])));
        let (near, far) = ("PAYEE_NOT_MERCHANT", "RETURNED");
        for (who, is_protected, code) in
            [(6, true, near), (7, true, far), (9, false, near), (10, false, far)]
        {
            let friend = Party { account: person(who), ..shop };
            open(&mut me, friend, is_protected);
            let ends = pay_every_way(&mut me, friend);
            ensure!(ends == ([Some(code); 2], Some(PaidBy::Source(Source::Wallet))), "{ends:?}");
        }
        assert_eq!((me.it.debt(), me.it.shown().held()), (0, 0));

        let on_credit = ([None; 2], Some(PaidBy::Source(Source::Credit)));
        let chain = Party { account: person(12).with_buckets(Buckets::new(4).unwrap()), ..shop };
        open(&mut me, chain, true);
        me.open_service(shop);
        assert_eq!([shop, chain].map(|it| pay_every_way(&mut me, it)), [on_credit; 2]);
        let setting = Name::Setting(shop.tenant, Setting::CreditSafeguards);
        me.it.scene.direct(setting, Record::Switch(false)).unwrap();
        assert_eq!(pay_every_way(&mut me, Party { account: person(7), ..shop }), on_credit);
        Ok(())
    });
}

#[test]
fn a_tenant_without_safeguards_gets_them_once_rules_are_uniform() {
    let mut me = Case { level: LEVEL_5, dice: Dice(1) }.person();
    let friend = Party { account: person(6), ..me.shop };
    open(&mut me, friend, true);
    let setting = Name::Setting(friend.tenant, Setting::CreditSafeguards);
    me.it.scene.direct(setting, Record::Switch(false)).unwrap();
    let pay = Action::Pay(purchase(friend.account, 500));
    me.on(me.it.line, &pay).unwrap();
    me.it.scene.raise_level_to(LEVEL_6);
    assert_eq!(me.on(me.it.line, &pay).unwrap_err().code(), "PAYEE_NOT_MERCHANT");
}

#[test]
fn an_ordinary_account_with_the_signs_of_a_person_is_no_shop() {
    let identity = Identity { class: 3, is_name_checked: true, is_face_checked: true };
    let signs = [
        customer::Action::Password { old: None, new: Some(Proof([1; 32])) },
        customer::Action::Access(AccessAction::SetHandle(Handle::parse("@friend"))),
        customer::Action::Identify(identity),
    ];
    for (level, code) in [(LEVEL_5, None), (LEVEL_6, Some("PAYEE_NOT_MERCHANT"))] {
        for sign in &signs {
            let mut me = Case { level, dice: Dice(1) }.person();
            let friend = Party { account: person(6), ..me.shop };
            me.it.scene.open(friend, 0);
            op::customer(&mut me.it.scene, friend);
            let pay = Action::Pay(purchase(friend.account, 500));
            me.on(me.it.line, &pay).expect("a shop has cards too");
            me.tell(friend, sign);
            assert_eq!(me.on(me.it.line, &pay).err().map(|why| why.code()), code, "{sign:?}");
        }
    }
}
