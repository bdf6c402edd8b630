//! The rules of protected wallets. The system tests have the table of all operations.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

mod screening;

use ledger::directory::{LEVEL_2, LEVEL_3, LEVEL_FIRST, LEVEL_MAX, Name, Record};
use ledger::feature::LEVEL_5;
use ledger::{
    AccountId, AccountKind, Authority, Command, CredentialKind, Currency, EventPlace, FreezeScope,
    HoldId, Leg, Limit, OrderId, Rejection, TenantId,
};
use products::bank::Word;
use products::customer::wallet::{
    AUTHORIZED_MAX, AUTHORIZED_MS_MAX, AuthorizationId, Method, Payee, Scope, StandingTerms,
    Verification, WalletAction, WalletEvent, record_id,
};
use products::customer::{
    Action, Bill, Body, CardAction, CardId, Count, Identity, LOCKED_MS, NewPlan, Owner, Part,
    Payment, Portion, Proof, Schedule, Wanted, Way,
};
use products::repayment::Kind;
use products::{BusinessDate, EventKind, envelope, merchant};

use super::operations::{self as op, CARD, Step, UNITS};
use super::scene::{BANK, LAYOUTS, Layout, OPENING, Party, Scene, minor};
use crate::cluster::person;
use crate::world::start;

type Done = Result<(), Rejection>;

const CNY: Currency = Currency::CNY;
const RIGHT: Proof = Proof([1; 32]);
const WRONG: Proof = Proof([2; 32]);
const NEEDED: Done = Err(Rejection::AuthorizationNeeded);
const HOUR_MS: u64 = 3_600_000;

const fn over(left: u64, limit: Limit) -> Done {
    Err(Rejection::LimitExceeded { left, limit })
}

fn protected(layout: Layout) -> Scene {
    let mut scene = Scene::new(LEVEL_2, layout, 1);
    scene.protect();
    scene
}

fn bound(verification: Verification, payments: &[(Payee, u64)]) -> WalletAction {
    let payments = payments.iter().map(|(payee, units)| (*payee, minor(*units))).collect();
    WalletAction::Authorize {
        nonce: 7,
        verification,
        payments,
        currency: CNY,
        ttl_ms: AUTHORIZED_MS_MAX,
    }
}

fn standing(scope: Scope, each: u64) -> WalletAction {
    let terms = StandingTerms { scope, payment_max: minor(each), day_max: minor(each + 50) };
    WalletAction::AuthorizeStanding {
        nonce: 8,
        proof: RIGHT,
        terms,
        currency: CNY,
        ttl_ms: 48 * HOUR_MS,
    }
}

/// All of these act for the payer.
impl Scene {
    fn protect(&mut self) {
        op::customer(self, self.payer);
        self.act(&Action::Password { old: None, new: Some(RIGHT) }).unwrap();
        self.wallet(WalletAction::Protect).unwrap();
    }

    fn command(&mut self, command: Command) -> Done {
        self.ask(self.payer.tenant, command).map(drop)
    }

    fn record(&self) -> OrderId {
        record_id(self.payer.tenant, self.payer.account)
    }

    fn act(&mut self, action: &Action) -> Done {
        self.command(Command::Act { order: self.record(), action: action.encode() })
    }

    fn wallet(&mut self, action: WalletAction) -> Done {
        self.act(&Action::Wallet(action))
    }

    fn authorize(&mut self, payee: AccountId, units: u64) {
        self.wallet(bound(Verification::Password(RIGHT), &[(Payee::of(payee), units)])).unwrap();
    }

    fn send(&mut self, payee: AccountId, units: u64) -> Done {
        self.command(op::pays(self.payer, payee, units))
    }

    fn pay(&mut self, payee: AccountId, way: Way, from: Option<CardId>) -> Done {
        let (amount, is_confirmed, until) = (minor(UNITS), false, None);
        self.act(&Action::Pay(Payment {
            payee,
            amount,
            currency: CNY,
            way,
            is_confirmed,
            from,
            until,
        }))
    }

    fn send_legs(&mut self, legs: &[(AccountId, AccountId)]) -> Done {
        let legs = legs.iter().map(|&(debit, credit)| Leg { debit, credit, amount: minor(UNITS) });
        self.command(Command::MultiTransfer {
            initiator: self.payer.account,
            currency: CNY,
            legs: legs.collect(),
        })
    }

    fn body(&self) -> Body {
        Body::of(self.groups[0].ledger.order(&self.record()).unwrap())
    }

    fn used(&self, count: Count) -> u64 {
        self.body().counters.used(count, BusinessDate::at(self.groups[0].at)).sum()
    }
}

#[test]
fn an_authorization_pays_its_payee_and_amount_once_and_only_for_a_while() {
    for layout in LAYOUTS {
        let mut scene = protected(layout);
        let payee = scene.payee.account;
        scene.authorize(payee, 100);
        scene.restart();
        assert_eq!(
            [scene.send(person(2), 100), scene.send(payee, 99), scene.send(payee, 101)],
            [NEEDED; 3]
        );
        assert_eq!([scene.send(payee, 100), scene.send(payee, 100)], [Ok(()), NEEDED]);
        scene.authorize(payee, 100);
        scene.pass(AUTHORIZED_MS_MAX - 1);
        assert_eq!(scene.send(payee, 100), NEEDED);
        scene.authorize(payee, 100);
        scene.act(&Action::Password { old: Some(RIGHT), new: Some(WRONG) }).unwrap();
        assert_eq!(scene.send(payee, 100), NEEDED, "a new password revokes it");
        assert_eq!(scene.used(Count::Out), 100);
    }
}

#[test]
fn a_rejected_transfer_uses_nothing_and_a_returned_leg_is_not_counted() {
    let mut scene = protected(Layout::CrossShard);
    let (payer, payee, absent) = (scene.payer.account, scene.payee.account, person(2));
    scene.authorize(payee, UNITS);
    scene.authorize(payee, OPENING + 1);
    let before = scene.body();
    assert!(matches!(scene.send(payee, OPENING + 1), Err(Rejection::Insufficient { .. })));
    assert_eq!(scene.send_legs(&[(payer, payee); 2]), NEEDED);
    assert_eq!(scene.body(), before);

    scene.authorize(absent, UNITS);
    let outcome = scene.send_legs(&[(payer, payee), (payer, absent)]);
    assert!(matches!(outcome, Err(Rejection::Returned { legs: 0b10, .. })));
    scene.authorize(absent, UNITS);
    assert!(matches!(scene.pay(absent, Way::Online, None), Err(Rejection::Returned { .. })));
    assert_eq!([scene.used(Count::Out), scene.used(Count::Ever)], [UNITS; 2]);
}

#[test]
fn the_wallets_of_one_owner_share_a_limit_within_one_transfer() {
    let mut scene = Scene::new(LEVEL_2, Layout::CrossShard, 1);
    let (first, payee) = (scene.payer, scene.payee.account);
    let second = Party { account: person(3), ..first };
    scene.open(second, OPENING);
    for payer in [second, first] {
        scene.payer = payer;
        scene.protect();
        scene.act(&Action::IdentifyAs(Identity::UNKNOWN, Owner(1))).unwrap();
        scene.act(&Action::Limit(Some(150))).unwrap();
        scene.authorize(payee, UNITS);
    }
    assert_eq!(
        scene.send_legs(&[(first.account, payee), (second.account, payee)]),
        over(50, Limit::User)
    );
    assert_eq!(scene.send(payee, UNITS), Ok(()));
}

#[test]
fn a_returned_post_of_a_hold_does_not_count() {
    for (level, used) in [(LEVEL_3, 100), (LEVEL_MAX, 0)] {
        let mut scene = Scene::new(level, Layout::CrossShard, 1);
        scene.protect();
        scene.act(&Action::Limit(Some(300))).unwrap();
        let (debit, credit) = (scene.payer.account, scene.payee.account);
        let (hold, amount) = (HoldId::in_slot(1 << 64, debit.slot()), minor(100));
        let (scope, authority) = (FreezeScope::All, Authority::User);
        scene.command(Command::Freeze { account: credit, scope, authority }).unwrap();
        scene.authorize(credit, 100);
        scene
            .command(Command::Hold {
                debit,
                hold,
                credit,
                amount,
                currency: CNY,
                timeout_ms: 1_000,
            })
            .unwrap();
        scene.command(Command::Post { hold, amount: None, release_rest: false }).unwrap_err();
        // Money that is held again counts until its hold ends.
        scene.pass(1_000);
        assert_eq!(scene.used(Count::Out), used, "level {level}");
    }
}

#[test]
fn a_hold_counts_when_placed_and_its_released_part_does_not() {
    let mut scene = protected(Layout::SameShard);
    let (debit, credit) = (scene.payer.account, scene.payee.account);
    let holds = [1, 2, 3].map(|number| HoldId::in_slot(number << 64, debit.slot()));
    scene.act(&Action::Limit(Some(300))).unwrap();
    for hold in holds {
        scene.authorize(credit, 100);
        let (amount, timeout_ms) = (minor(100), 1_000);
        scene
            .command(Command::Hold { debit, hold, credit, amount, currency: CNY, timeout_ms })
            .unwrap();
    }
    assert_eq!(scene.used(Count::Out), 300);
    scene
        .command(Command::Post { hold: holds[0], amount: Some(minor(30)), release_rest: true })
        .unwrap();
    scene.command(Command::Void { hold: holds[1] }).unwrap();
    assert_eq!(scene.used(Count::Out), 130);
    scene.authorize(credit, UNITS);
    // The last hold expires in the entry of the payment, before any timer.
    scene.groups[0].at = scene.groups[0].at.plus_ms(1_000);
    scene.pay(credit, Way::Online, None).unwrap();
    assert_eq!(scene.used(Count::Out), 130);
}

#[test]
fn loosening_needs_the_password_and_tightening_does_not() {
    let mut scene = protected(Layout::SameShard);
    scene.act(&Action::Limit(Some(100))).unwrap();
    let class = |class| Identity { class, is_name_checked: true, is_face_checked: true };
    scene.act(&Action::Identify(class(1))).unwrap();
    for loosen in [
        Action::Limit(Some(101)),
        Action::Limit(None),
        autopay(),
        Action::Trust(2),
        Action::Identify(class(2)),
        Action::IdentifyAs(class(3), Owner(1)),
    ] {
        assert_eq!(scene.act(&loosen), Err(Rejection::PasswordNeeded), "{loosen:?}");
        scene.act(&Action::Prove(RIGHT)).unwrap();
        scene.act(&loosen).unwrap();
    }
    assert_eq!(
        scene.act(&Action::Bind(scene.body().cards.remove(0))),
        Err(Rejection::CardVerificationNeeded)
    );
    let payment = [(Payee::of(scene.payee.account), 1)];
    assert_eq!(
        scene.wallet(WalletAction::Unprotect(WRONG)),
        Err(Rejection::PasswordWrong { left: 4 })
    );
    assert_eq!(
        scene.wallet(bound(Verification::Password(WRONG), &payment)),
        Err(Rejection::PasswordWrong { left: 3 })
    );
    assert_eq!(scene.send(scene.payee.account, 1), NEEDED);
    scene.wallet(WalletAction::Unprotect(RIGHT)).unwrap();
    assert_eq!(scene.send(scene.payee.account, 1), Ok(()));
}

#[test]
fn the_method_is_recorded_and_has_its_own_limit() {
    let mut scene = protected(Layout::SameShard);
    let payee = scene.payee.account;
    scene.ask(scene.payee.tenant, op::pays(scene.payee, scene.payer.account, OPENING)).unwrap();
    scene.act(&Action::Prove(RIGHT)).unwrap();
    scene
        .act(&Action::Identify(Identity {
            class: 2,
            is_name_checked: true,
            is_face_checked: false,
        }))
        .unwrap();
    let by = |method| bound(Verification::Attested(method), &[(Payee::of(payee), 100_001)]);
    assert_eq!(scene.wallet(by(Method::Password)), Err(Rejection::InvalidCommand));
    scene.wallet(by(Method::OneTimeCode)).unwrap();
    assert_eq!(scene.send(payee, 100_001), over(100_000, Limit::Day));
    scene.wallet(by(Method::Face)).unwrap();
    assert_eq!(scene.send(payee, 100_001), Ok(()));
    let events = scene.groups[0].events(scene.payer.account, EventPlace::default());
    let last = EventKind::read(&events.last().unwrap().1.what).unwrap();
    assert!(matches!(
        last,
        EventKind::Wallet(WalletEvent::Used { method: Some(Method::Face), .. })
    ));
}

#[test]
fn an_earlier_wallet_has_the_methods_that_the_operator_has_kept() {
    let mut scene = Scene::new(LEVEL_5, Layout::SameShard, 1);
    scene.protect();
    let (kept, payments) = (Name::KeptMethods(scene.payer.tenant), [(Payee::of(person(2)), 1)]);
    let attest = |scene: &mut Scene| {
        [Method::Face, Method::OneTimeCode]
            .map(|method| scene.wallet(bound(Verification::Attested(method), &payments)))
    };
    let refused = Err(Rejection::MethodNotEnabled);
    assert_eq!(attest(&mut scene), [Ok(()); 2]);
    scene.raise_level_to(ledger::feature::LEVEL_6);
    assert_eq!(attest(&mut scene), [refused; 2]);
    scene.direct(kept, Record::Allowed).unwrap();
    assert_eq!(attest(&mut scene), [Ok(()); 2]);
    scene.wallet(WalletAction::DisableMethod(Method::Face)).unwrap();
    scene.restart();
    assert_eq!(attest(&mut scene), [refused, Ok(())]);
    scene.act(&Action::Password { old: Some(RIGHT), new: Some(WRONG) }).unwrap();
    assert_eq!(attest(&mut scene), [refused; 2]);
}

#[test]
fn a_session_that_guesses_a_removed_password_sets_no_new_one() {
    let mut scene = Scene::new(LEVEL_MAX, Layout::SameShard, 1);
    scene.protect();
    scene.act(&Action::Password { old: None, new: None }).unwrap();
    let mut change = |old| {
        let action = Action::Password { old: Some(old), new: Some(RIGHT) }.encode();
        let mut request = crate::world::request(0, Command::Act { order: scene.record(), action });
        request.attach(|it| it.credential = Some(CredentialKind::Session));
        scene.command(request.command)
    };
    assert_eq!([change(WRONG), change(Proof::NONE)], [Err(Rejection::PasswordNotSet), Ok(())]);
}

#[test]
fn a_standing_authorization_keeps_to_its_scope_and_bounds() {
    let mut scene = protected(Layout::SameShard);
    let payee = scene.payee.account;
    assert_eq!(scene.wallet(standing(Scope::PaymentCode, 100_001)), over(100_000, Limit::Single));
    scene.wallet(standing(Scope::PaymentCode, UNITS)).unwrap();
    assert_eq!([scene.send(payee, UNITS), scene.pay(payee, Way::Online, None)], [NEEDED; 2]);
    assert_eq!(scene.pay(payee, Way::PaymentCode, None), Ok(()));
    let id = scene.body().standing(scene.groups[0].at).next().unwrap().id;
    scene.wallet(WalletAction::Revoke(id)).unwrap();
    assert_eq!(scene.wallet(WalletAction::Revoke(id)), Err(Rejection::AuthorizationNotFound));
    assert_eq!(scene.pay(payee, Way::PaymentCode, None), NEEDED);

    scene.wallet(standing(Scope::Account(payee), 100)).unwrap();
    assert_eq!([scene.send(payee, 101), scene.send(person(2), 1)], [NEEDED; 2]);
    for _day in 0..2 {
        assert_eq!([scene.send(payee, 100), scene.send(payee, 51)], [Ok(()), over(50, Limit::Day)]);
        scene.pass(24 * HOUR_MS);
    }
    assert_eq!(scene.send(payee, 1), NEEDED);
}

#[test]
fn a_wallet_holds_a_bounded_number_of_authorizations() {
    let mut scene = protected(Layout::CrossShard);
    let (payer, payee) = (scene.payer.account, scene.payee.account);
    let many =
        |count| bound(Verification::Password(RIGHT), &vec![(Payee::of(payee), UNITS); count]);
    assert_eq!(scene.wallet(many(0)), Err(Rejection::InvalidCommand));
    for _ in 0..3 {
        scene.wallet(many(AUTHORIZED_MAX)).unwrap();
        assert_eq!(scene.wallet(many(1)), Err(Rejection::TooManyAuthorizations));
        assert!(scene.groups[0].ledger.order(&scene.record()).unwrap().body.len() < 6 << 10);
        scene.send_legs(&[(payer, payee); AUTHORIZED_MAX]).unwrap();
    }
    let results: Vec<_> =
        (0..17).map(|who| scene.wallet(standing(Scope::Account(person(who)), 1))).collect();
    assert_eq!(results[15..], [Ok(()), Err(Rejection::TooManyAuthorizations)]);
}

#[test]
fn top_ups_count_against_the_class_unless_the_bank_declines() {
    let mut scene = protected(Layout::SameShard);
    let card = CardId(1);
    let top_up = Action::Move(Wanted {
        kind: Kind::TopUp,
        card,
        from: None,
        amount: minor(60_000),
        currency: CNY,
    });
    scene.wallet(bound(Verification::Password(RIGHT), &[(Payee::Card(card), 60_000)])).unwrap();
    assert_eq!(scene.act(&top_up), NEEDED);
    scene.wallet(bound(Verification::Password(RIGHT), &[(Payee::TopUp(card), 60_000); 3])).unwrap();
    for word in [Word::Declined, Word::Paid] {
        scene.act(&top_up).unwrap();
        scene.bank_says(word);
    }
    assert_eq!(scene.act(&top_up), over(40_000, Limit::Ever));
    assert_eq!(scene.used(Count::Ever), 0, "the money can still be spent");
}

#[test]
fn card_money_and_its_refund_pass_through_the_wallet_on_one_authorization() {
    for layout in LAYOUTS {
        let mut scene = protected(layout);
        let merchant = scene.payee;
        let order = op::charge(&mut scene, merchant, UNITS);
        scene.authorize(order.payee(), UNITS);
        scene.pay(order.payee(), Way::Online, CARD).unwrap();
        scene.bank_says(Word::Paid);
        let action = merchant::Action::Refund(minor(UNITS)).encode();
        scene.command(Command::Act { order, action }).unwrap();
        scene.pass(1);
        scene.bank_says(Word::Paid);
        assert_eq!(scene.total(AccountKind::BankOut(BANK)), UNITS.into());
        assert_eq!((scene.balance(scene.payer), scene.used(Count::Ever)), (OPENING.into(), UNITS));
    }
}

#[test]
fn a_protected_merchant_authorizes_the_refund_of_a_settled_charge() {
    for layout in LAYOUTS {
        let mut scene = protected(layout);
        let Step::Ask(_, refund) = op::refund(&mut scene, true) else { unreachable!() };
        assert_eq!(scene.command(refund.clone()), NEEDED);
        let bucket = scene.payer.account.bucket(2);
        let charge = OrderId::new(AccountKind::Charge, bucket.to_u128(), bucket.slot());
        scene.authorize(charge.payee(), UNITS);
        assert_eq!(scene.command(refund), Ok(()));
        if layout == Layout::Buckets {
            scene.authorize(charge.payee(), UNITS);
            let deposits =
                [UNITS + 1, UNITS - 1, 1].map(|units| scene.send(charge.deposit_payee(), units));
            assert_eq!(deposits, [NEEDED, Ok(()), NEEDED]);
        }
    }
}

/// Due an hour after the scene starts.
fn autopay() -> Action {
    let schedule =
        Schedule { day: 1, minute: 9 * 60, part: Part::Fixed(minor(UNITS)), or_card: CARD };
    Action::Autopay(CardId(1), Some(schedule))
}

#[test]
fn scheduled_repayments_meet_every_protection() {
    let entries = vec![(start().plus_ms(HOUR_MS), minor(UNITS))];
    let plan = NewPlan { card: CardId(1), from: None, currency: Currency::CNY, entries };
    for schedule in [autopay(), Action::Card(CardAction::SetPlan(plan))] {
        for case in ["authorized", "revoked", "locked", "own limit", "class limit"] {
            let mut scene = protected(Layout::SameShard);
            let payee = scene.payee.account;
            scene
                .ask(scene.payee.tenant, op::pays(scene.payee, scene.payer.account, OPENING))
                .unwrap();
            assert_eq!(scene.act(&schedule), Err(Rejection::PasswordNeeded));
            scene.act(&Action::Prove(RIGHT)).unwrap();
            scene.act(&schedule).unwrap();
            let ledger = &scene.groups[0].ledger;
            let id: AuthorizationId =
                scene.body().scheduled(ledger.directory(), CNY, ledger.now())[0].id();
            match case {
                "revoked" => scene.wallet(WalletAction::Revoke(id)).unwrap(),
                "locked" => (0..5).for_each(|_| _ = scene.act(&Action::Prove(WRONG))),
                "own limit" => scene.act(&Action::Limit(Some(UNITS - 1))).unwrap(),
                "class limit" => {
                    scene.authorize(payee, OPENING);
                    scene.send(payee, OPENING).unwrap();
                }
                _ => {}
            }
            let mut is_repaid_after = |ms| {
                [ms, 1, 1].into_iter().for_each(|ms| scene.pass(ms));
                scene.used(Count::Moved) == UNITS
            };
            assert_eq!(is_repaid_after(HOUR_MS), case == "authorized", "{case}");
            assert_eq!(
                is_repaid_after(LOCKED_MS),
                matches!(case, "authorized" | "locked"),
                "{case}"
            );
        }
    }
}

#[test]
fn a_tenant_sets_its_own_default_from_level_2() {
    let mut scene = Scene::new(LEVEL_FIRST, Layout::SameShard, 1);
    let (old, books) = (scene.payer, AccountId::from_u128(0));
    let set = |tenant| Command::Direct {
        books,
        name: Name::ProtectedByDefault(TenantId(tenant)),
        record: Record::Switch(true),
    };
    op::customer(&mut scene, old);
    assert_eq!(
        [scene.command(set(1)), scene.wallet(WalletAction::Protect)],
        [Err(Rejection::InvalidCommand); 2]
    );
    scene.raise_level();
    assert_eq!(
        [scene.command(set(2)), scene.command(set(1))],
        [Err(Rejection::InvalidCommand), Ok(())]
    );
    assert_eq!(scene.send(scene.payee.account, 1), Ok(()));
    for (who, expected) in [(1, Err(Rejection::PasswordNotSet)), (2, Ok(()))] {
        scene.payer = Party { account: person(who), tenant: TenantId(who.into()) };
        scene.open(scene.payer, OPENING);
        assert_eq!(scene.send(old.account, 1), expected);
    }
}

#[test]
fn card_money_that_stays_in_the_wallet_counts_against_the_class() {
    let (amount, currency, from) = (minor(60_000), CNY, CARD);
    let (absent, card) = (person(2), CardId(1));
    let (way, is_confirmed, until) = (Way::Online, false, None);
    let pay = Payment { payee: absent, amount, currency, way, is_confirmed, from, until };
    let repay = Wanted { kind: Kind::Repayment, card, from, amount, currency };
    let cases = [(Action::Pay(pay), Payee::of(absent)), (Action::Move(repay), Payee::Card(card))];
    for (action, payee) in cases {
        let mut scene = protected(Layout::CrossShard);
        scene.wallet(bound(Verification::Password(RIGHT), &[(payee, 60_000); 4])).unwrap();
        let rounds =
            [(Word::Declined, 0, 0), (Word::Paid, 60_000, 0), (Word::Paid, 60_000, 60_000)];
        for (funding, topped_up, spent) in rounds {
            scene.act(&action).unwrap();
            for word in [funding, Word::Declined] {
                scene.bank_says(word);
                scene.pass(1);
            }
            let used = [Count::TopUpsEver, Count::Ever, Count::Out].map(|count| scene.used(count));
            assert_eq!(used, [topped_up, spent, 0], "{action:?}");
        }
        assert_eq!(scene.act(&action), over(40_000, Limit::Ever));
    }
}

#[test]
fn an_authorization_from_before_the_raise_pays_one_envelope_on_its_senders_shard() {
    use products::envelope::{Split, Terms, on_shard_of};

    let mut scene = Scene::new(LEVEL_3, LAYOUTS[0], 1);
    scene.protect();
    let sender = scene.payer.account;
    let id = |number: u128| OrderId::new(AccountKind::Envelope, number << 16, person(1).slot());
    scene.authorize(id(1).payee(), 100);
    scene.raise_level_to(LEVEL_3 + 1);
    let mut send = |number| {
        let order = on_shard_of(sender, id(number));
        let terms = Terms { sender, total: minor(100), shares: 2, split: Split::Even }.encode();
        let mut pay = crate::world::request(0, op::pays(scene.payer, order.payee(), 100));
        pay.create_first(&Command::Make { order, currency: CNY, terms, seed: [0; 32] });
        scene.command(pay.command)
    };
    assert_eq!([send(2), send(1)], [NEEDED, Ok(())]);
    assert_eq!(scene.send(id(1).payee(), 100), NEEDED);

    let is_moved =
        |it: &Scene| it.groups.last().unwrap().ledger.directory().has_only_local_envelopes();
    scene.pass(23 * HOUR_MS);
    assert!(!is_moved(&scene), "gateways look for earlier envelopes for a day");
    scene.pass(2 * HOUR_MS);
    assert!(is_moved(&scene));
}

#[test]
fn a_new_password_ends_and_reports_the_cards_schedules() {
    let entries = vec![(start().plus_ms(HOUR_MS), minor(UNITS))];
    let plan = NewPlan { card: CardId(2), from: None, currency: CNY, entries };
    for (level, old, new, ended) in [
        (LEVEL_5, None, WRONG, 0),
        (LEVEL_5, Some(RIGHT), WRONG, 0),
        (LEVEL_MAX, Some(RIGHT), RIGHT, 0),
        (LEVEL_MAX, Some(RIGHT), WRONG, 2),
        (LEVEL_MAX, None, RIGHT, 0),
        (LEVEL_MAX, None, WRONG, 2),
    ] {
        let mut scene = Scene::new(level, Layout::SameShard, 1);
        let payer = scene.payer;
        op::customer(&mut scene, payer);
        scene.act(&autopay()).unwrap();
        scene.act(&Action::Card(CardAction::SetPlan(plan.clone()))).unwrap();
        scene.act(&Action::Card(CardAction::ShareReminder(CardId(2), vec![person(2)]))).unwrap();
        scene.act(&Action::Password { old: None, new: Some(RIGHT) }).unwrap();
        scene.act(&Action::Password { old, new: Some(new) }).unwrap();
        assert_eq!(scene.body().shared_with(CardId(2)).count(), usize::from(ended == 0));

        let ledger = &scene.groups[0].ledger;
        let left = scene.body().scheduled(ledger.directory(), CNY, ledger.now()).len();
        let events = scene.groups[0].events(scene.payer.account, EventPlace::default());
        let kinds = events.iter().filter_map(|(_, event)| EventKind::read(&event.what));
        let reported =
            kinds.filter(|it| matches!(it, EventKind::Wallet(WalletEvent::Revoked(_)))).count();
        assert_eq!((left, reported), (2 - ended, ended), "{level} {old:?}");
    }
}

#[test]
fn an_envelope_for_named_receivers_needs_an_authorization_of_those() {
    let shares = |who| vec![envelope::Share { receiver: person(who), amount: minor(UNITS) }];
    let unpaid = |level| {
        let mut scene = Scene::new(level, Layout::SameShard, 1);
        scene.protect();
        let (sender, split) = (scene.payer.account, envelope::Split::Directed(shares(3)));
        let terms = envelope::Terms { sender, total: minor(UNITS), shares: 1, split }.encode();
        let order = OrderId::new(AccountKind::Envelope, 9 << 64, sender.slot());
        scene.command(Command::Make { order, currency: CNY, terms, seed: [0; 32] }).unwrap();
        scene.authorize(order.payee(), UNITS);
        (scene, order)
    };
    let (mut scene, order) = unpaid(LEVEL_5);
    assert_eq!(scene.send(order.payee(), UNITS), Ok(()));

    let (mut scene, order) = unpaid(LEVEL_MAX);
    for (who, result) in [(2, NEEDED), (3, Ok(()))] {
        let payee = Payee::DirectedEnvelope(order, envelope::digest_of(&shares(who)));
        scene.wallet(bound(Verification::Password(RIGHT), &[(payee, UNITS)])).unwrap();
        scene.restart();
        assert_eq!(scene.send(order.payee(), UNITS), result);
    }
}

#[test]
fn limits_in_another_currency_are_converted_or_its_first_payment_is_refused() {
    let currency = Currency::from_code("USD").unwrap();
    let dollars = |level| {
        let mut scene = Scene::new(level, Layout::SameShard, 1);
        (scene.payer.account, scene.payee.account) = (person(6), person(9));
        for account in [person(6), person(9)] {
            let (kind, opening) = (AccountKind::Wallet, Some(minor(OPENING)));
            scene.command(Command::Open { account, currency, kind, opening }).unwrap();
        }
        let (order, terms) = (scene.record(), products::customer::Terms { account: person(6) });
        let make = Command::Make { order, currency, terms: terms.encode(), seed: [0; 32] };
        scene.command(make).unwrap();
        scene
    };
    let pay = |scene: &mut Scene, units| {
        let (payee, amount, way) = (scene.payee.account, minor(units), Way::Online);
        let (is_confirmed, from, until) = (false, None, None);
        scene.act(&Action::Pay(Payment { payee, amount, currency, way, is_confirmed, from, until }))
    };
    let mut scene = dollars(LEVEL_5);
    assert_eq!(pay(&mut scene, 20_000), Ok(()));
    scene.raise_level_to(ledger::feature::LEVEL_6);
    assert_eq!(pay(&mut scene, 20_000), Err(Rejection::CurrencyWithoutLimits));

    let mut scene = dollars(LEVEL_MAX);
    assert_eq!(pay(&mut scene, 1), Err(Rejection::CurrencyWithoutLimits));
    let (name, content) = ("limit_currencies", r#"{"scale_ppm": {"USD": 140000}}"#);
    assert_eq!(products::tables::check(name, content), Ok(()));
    assert!(products::tables::check(name, &content.replace("USD", "CNY")).is_err());
    let table = Name::Table(name.to_owned(), start().plus_ms(2 * HOUR_MS));
    scene.direct(table, Record::Table(content.to_owned())).unwrap();
    scene.pass(2 * HOUR_MS);
    assert_eq!(pay(&mut scene, 20_000), over(14_000, Limit::Ever));
    assert_eq!(pay(&mut scene, 14_000), Ok(()));
}

#[test]
fn an_ordinary_accounts_password_and_limit_cover_its_gifts_and_purchases() {
    let payments: [fn(&mut Scene) -> Step; 3] = [op::pay_charge, op::send_envelope, op::send_offer];
    for (prepare, layout) in payments.into_iter().flat_map(|it| LAYOUTS.map(|layout| (it, layout)))
    {
        let mut scene = Scene::new(LEVEL_MAX, layout, 1);
        let payer = scene.payer;
        op::customer(&mut scene, payer);
        let Step::Ask(_, pay) = prepare(&mut scene) else { panic!("not a request") };
        scene.act(&Action::Limit(Some(UNITS - 1))).unwrap();
        assert_eq!(scene.command(pay.clone()), over(UNITS - 1, Limit::User));
        assert_eq!(scene.send(scene.payee.account, UNITS), Ok(()), "the tenant's own instruction");

        scene.act(&Action::Limit(None)).unwrap();
        scene.act(&Action::Password { old: None, new: Some(RIGHT) }).unwrap();
        scene.restart();
        assert_eq!(scene.command(pay.clone()), Err(Rejection::PasswordNeeded));
        scene.act(&Action::Prove(RIGHT)).unwrap();
        assert_eq!(scene.command(pay.clone()), Ok(()));
        scene.act(&Action::Prove(RIGHT)).unwrap();
        scene.command(pay).unwrap_err();
        assert_eq!(scene.used(Count::Ever), UNITS, "a payment that came back does not count");
    }
}

#[test]
fn an_unverified_owners_offer_counts_against_the_class_limit() {
    let mut scene = Scene::new(LEVEL_MAX, Layout::CrossShard, 1);
    let payer = scene.payer;
    op::customer(&mut scene, payer);
    scene.act(&Action::Own(Owner(7))).unwrap();
    let Step::Ask(_, pay) = op::send_offer(&mut scene) else { panic!("not a request") };
    assert_eq!((scene.command(pay), scene.used(Count::Ever)), (Ok(()), UNITS));
}

#[test]
fn a_bill_is_not_repaid_while_another_repayment_of_its_card_is_under_way() {
    let repay = |card, portion| {
        let (kind, amount) = (Kind::Repayment, minor(UNITS));
        Action::Repay(
            Wanted { kind, card: CardId(card), from: None, amount, currency: CNY },
            portion,
        )
    };
    for (level, second) in [(LEVEL_5, Ok(())), (LEVEL_MAX, Err(Rejection::RepaymentInProgress))] {
        let mut scene = Scene::new(level, Layout::SameShard, 1);
        let payer = scene.payer;
        op::customer(&mut scene, payer);
        scene.act(&repay(1, Portion::Free)).unwrap();
        scene.restart();
        assert_eq!(scene.act(&repay(1, Portion::Full)), second);
        assert_eq!(scene.act(&repay(1, Portion::Minimum)), second);
        scene.act(&repay(1, Portion::Free)).unwrap();
        scene.act(&repay(2, Portion::Full)).unwrap();
        scene.bank_says(Word::Paid);
        scene.act(&repay(1, Portion::Full)).unwrap();
    }
}

#[test]
fn autopay_of_the_bill_waits_for_a_repayment_that_is_under_way() {
    for (level, repaid) in [(LEVEL_5, 2 * UNITS), (LEVEL_MAX, UNITS)] {
        let mut scene = Scene::new(level, Layout::SameShard, 1);
        let payer = scene.payer;
        op::customer(&mut scene, payer);
        let (card, amount) = (CardId(1), minor(UNITS));
        let schedule = Schedule { day: 1, minute: 9 * 60, part: Part::Full, or_card: None };
        scene.act(&Action::Autopay(card, Some(schedule))).unwrap();
        scene.pass(HOUR_MS);
        let wanted = Wanted { kind: Kind::Repayment, card, from: None, amount, currency: CNY };
        scene.act(&Action::Move(wanted)).unwrap();
        let due = BusinessDate::at(start()).plus_days(10);
        scene.act(&Action::Owes(card, Bill { full: UNITS, minimum: 1, due })).unwrap();
        scene.pass(1);
        assert_eq!(scene.balance(scene.payer), i128::from(OPENING - repaid), "{level}");
    }
}
