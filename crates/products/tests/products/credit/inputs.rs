//! Bad input gets its code, and no input stops a replica or strands money.

use ledger::directory::LEVEL_FIRST;
use ledger::{AccountKind, Command, Currency, OrderId, Rejection, Time};
use products::bank::Word;
use products::credit::Model;
use products::credit::line::{Autopay, Prepayment, Pricing};
use products::credit::order::{Action, ActivityId, Instalments, PENDING_MAX, Purchase, Terms};
use products::customer::CardId;
use products::tables::{CASH_LOAN, PAY_LATER};
use products::{Rate, tables};

use super::{Borrower, LIMIT, THREE_PERIODS, draw, loan, purchase, repay};
use crate::mutants::Mutants;
use crate::operations::{CARD, pays};
use crate::scene::{Layout, OPENING, Scene, minor};

#[test]
fn each_refusal_has_its_code() {
    let mut it = Borrower::with_cards();
    let (payer, shop) = (it.scene.payer, it.scene.payee.account);
    let dear = Pricing::Agreed(Model::FlatFee(Rate::from_ppm(200_000).unwrap()));
    let envelope = OrderId::new(AccountKind::Envelope, 1, shop.slot()).payee();
    for (action, code) in [
        (draw(LIMIT + 1, None), "CREDIT_LIMIT_EXCEEDED"),
        (draw(1, Some(CardId(9))), "CARD_NOT_FOUND"),
        (loan(900, Instalments { periods: 4, ..THREE_PERIODS }), "CREDIT_NOT_OFFERED"),
        (loan(900, Instalments { periods: 361, ..THREE_PERIODS }), "CREDIT_NOT_OFFERED"),
        (loan(900, Instalments { periods: 3, pricing: dear }), "COST_CAP_EXCEEDED"),
        (Action::Pay(purchase(payer.account, 1)), "SAME_ACCOUNT"),
        (Action::Pay(purchase(envelope, 1)), "ORDER_NOT_PAYABLE"),
        (Action::Pay(Purchase { until: Some(Time(1)), ..purchase(shop, 1) }), "CODE_EXPIRED"),
        (repay(OPENING + 1, None), "INSUFFICIENT"),
        (Action::CancelDraw(minor(1)), "NOT_CANCELLABLE"),
        (Action::CancelLoan(1), "PLAN_NOT_FOUND"),
        (Action::ConvertBill(THREE_PERIODS), "NO_ELIGIBLE_DEBT"),
        (Action::WriteOff, "NOT_OVERDUE"),
        (Action::SetLimit { account: shop, decision: "D".into(), limit: 1 }, "INVALID_COMMAND"),
    ] {
        assert_eq!(it.refused(&action), code, "{action:?}");
    }
    let direct = it.scene.ask(payer.tenant, pays(payer, it.line.payee(), 1));
    assert_eq!(direct, Err(Rejection::OrderNotPayable));
    assert_eq!(it.apply_for(payer, PAY_LATER, 1), Err(Rejection::OrderExists));
    for (action, times, code) in [
        (
            Action::Draw { amount: minor(900), card: CARD, plan: Some(THREE_PERIODS) },
            12,
            "TOO_MANY_PLANS",
        ),
        (repay(1, CARD), PENDING_MAX - 12, "TOO_MANY_PENDING"),
    ] {
        assert!((0..times).all(|_| it.ask(&action).is_ok()));
        assert_eq!(it.refused(&action), code);
    }
    for (action, code) in
        [(Action::SetFrozen(true), "CREDIT_FROZEN"), (Action::Close, "CREDIT_CLOSED")]
    {
        it.ask(&action).unwrap();
        assert_eq!(it.refused(&draw(1, None)), code);
    }
}

#[test]
fn a_cash_loan_pays_no_merchant_and_level_1_has_no_credit() {
    let mut it = Borrower::new(Layout::CrossShard);
    let payer = it.scene.payer;
    it.apply_for(payer, CASH_LOAN, LIMIT).unwrap();
    it.line = super::line_id(payer.tenant, payer.account, CASH_LOAN);
    assert_eq!(it.refused(&Action::Pay(purchase(it.scene.payee.account, 1))), "CREDIT_NOT_OFFERED");
    it.scene = Scene::new(LEVEL_FIRST, Layout::SameShard, 1);
    assert_eq!(it.apply_for(payer, PAY_LATER, LIMIT), Err(Rejection::InvalidCommand));
}

#[test]
fn a_bad_table_says_what_is_wrong() {
    for (table, part) in [
        (r#"{"grace": 1}"#, "unknown field `grace`"),
        (r#"{"minimum_ppm": 1000001}"#, "minimum_ppm: 1000001"),
        (r#"{"instalment_fees_ppm": {"0": 1}}"#, "0 periods"),
        (r#"{"due": {"after_days": 24}}"#, "27 is out of range"),
    ] {
        let error = tables::check("credit.x", table).unwrap_err();
        assert!(error.contains(part), "{error}");
    }
    let shown = |name| tables::applied(name, None, Time(0), Rate::ZERO, Rate::ZERO);
    assert_eq!(tables::check("credit.x", &shown("credit.cash-loan").unwrap()), Ok(()));
    assert_eq!(shown("credit.x"), None);
}

fn samples(it: &Borrower) -> Vec<Vec<u8>> {
    let (amount, plan) = (minor(3_000), THREE_PERIODS);
    let pay = purchase(it.scene.payee.account, 9_000);
    let by_funds = [None, CARD].into_iter().flat_map(|card| {
        [
            draw(7_000, card),
            Action::Draw { amount: minor(8_000), card, plan: Some(plan) },
            repay(11_000, card),
            Action::SetAutopay { autopay: Autopay::Minimum, card },
            Action::Settle { plan: 2, card, quoted: None },
            Action::Prepay { plan: 1, amount, card, how: Prepayment::LowerPayment },
        ]
    });
    let others = [
        Action::Pay(pay),
        Action::Pay(Purchase { plan: Some(plan), ..pay }),
        Action::CancelDraw(amount),
        Action::CancelLoan(1),
        Action::ConvertPurchase { amount, payee: None, plan },
        Action::ConvertBill(plan),
        Action::SetLimit { account: it.scene.payer.account, decision: "D".into(), limit: LIMIT },
        Action::Bounce(ActivityId::Autopay(1)),
        Action::Restructure { waiver: 50, plan },
        Action::Accelerate,
        Action::WriteOff,
    ];
    by_funds.chain(others).map(|action| action.encode()).collect()
}

#[test]
fn sound_and_damaged_requests_at_any_time_leave_the_books_reconciled() {
    let first = Borrower::with_cards();
    let (sound, payer) = (samples(&first), first.scene.payer);
    let (account, product, decision) = (payer.account, CASH_LOAN.into(), "D".into());
    let mut terms =
        Mutants::of([Terms { account, product, bill_day: 31, decision, limit: 9 }.encode()]);
    let mut mutants = Mutants::of(sound.clone());
    let mut accepted = 0;
    for _ in 0..20 {
        let mut it = Borrower::with_cards();
        for _ in 0..100 {
            let (order, currency) =
                (super::line_id(payer.tenant, account, CASH_LOAN), Currency::CNY);
            let make = Command::Make { order, currency, terms: terms.next(), seed: [0; 32] };
            it.scene.submit(payer.tenant, make);
            let hours = [0, 0, 7, 20, 300][mutants.below(5)];
            it.jump(it.scene.groups[0].at.plus_ms(hours * 3_600_000));
            let action = sound.get(mutants.below(sound.len() * 3 / 2)).cloned();
            let act =
                Command::Act { order: it.line, action: action.unwrap_or_else(|| mutants.next()) };
            accepted += usize::from(it.scene.ask(payer.tenant, act).is_ok());
            if let Some(word) = [Word::Paid, Word::Declined].get(mutants.below(8)) {
                it.bank_says(*word);
            }
        }
        (0..3).for_each(|_| it.bank_says(Word::Paid));
        assert_eq!(it.settled().held(), 0);
    }
    assert!(accepted > 500, "{accepted}");
}

#[test]
fn an_amount_out_of_range_is_named() {
    let mut it = Borrower::with_cards();
    it.ask(&draw(500, None)).unwrap();
    let why = it.ask(&Action::CancelDraw(minor(501))).unwrap_err();
    assert_eq!(why.to_string(), "amount: 501 minor units is out of range; use 1 to 500");
}
