//! Paying off, disputes, corrections, changed terms, and refunds without a charge.

use ledger::directory::{LEVEL_2, LEVEL_3};
use ledger::{
    AccountKind, AuditAction, AuditRecord, ChildScan, Command, Currency, Direction, OrderId,
    Outcome, Rejection, Time, TransferId, codec,
};
use products::bank::Word;
use products::credit::line::{
    BillPart, CaseKind, DISPUTES_MAX, Decision, Grant, PartKind, Record, Status,
};
use products::credit::order::{
    Action, ActivityId, CreditEvent, History, Instalments, Purchase, Servicing,
};
use products::credit::refund;
use products::{Rate, merchant};

use super::{Borrower, THREE_PERIODS, draw, purchase, repay};
use crate::cluster::person;
use crate::operations::{self as op, CARD};
use crate::scene::{LAYOUTS, Layout, OPENING, Party, Scene, minor};

pub(super) const PAY_OFF: Action = Action::Service(Servicing::PayOff { card: None, quoted: None });

#[derive(Clone, Copy, Debug)]
pub(super) struct Bought {
    pub(super) id: TransferId,
    pub(super) price: u64,
    pub(super) charge: Option<OrderId>,
    at: Time,
}

pub(super) fn decide(decision: Decision) -> Action {
    Action::Service(Servicing::Decide(decision, "agreed by phone".into()))
}

pub(super) fn dispute(bought: Bought, amount: Option<u64>) -> Action {
    let (purchase, amount, reason) = (bought.id, amount.map(minor), "never came".into());
    Action::Service(Servicing::Dispute { purchase, amount, reason })
}

pub(super) fn request() -> Action {
    Action::Service(Servicing::RequestRestructuring { periods: 6, reason: "ill".into() })
}

impl Borrower {
    /// Buys from the payee, through a charge or directly.
    pub(super) fn shop(
        &mut self,
        price: u64,
        plan: Option<Instalments>,
        has_charge: bool,
    ) -> Option<Bought> {
        let charge = has_charge.then(|| self.new_charge(price));
        let payee = charge.map_or(self.scene.payee.account, OrderId::payee);
        let paid = self.ask(&Action::Pay(Purchase { plan, ..purchase(payee, price) })).ok()?;
        Some(Bought { id: paid.transfer, price, charge, at: paid.at })
    }

    fn new_charge(&mut self, price: u64) -> OrderId {
        let Party { account: merchant, tenant } = self.scene.payee;
        let (amount, fee, share_cap) = (minor(price), Rate::ZERO, Rate::ZERO);
        let terms = merchant::Terms { merchant, amount, fee, share_cap }.encode();
        let bits = u128::try_from(self.scene.outcomes.len()).unwrap() << 96;
        let order = OrderId::new(AccountKind::Charge, bits, merchant.slot());
        let make = Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] };
        self.scene.ask(tenant, make).unwrap();
        order
    }

    /// Does what a gateway does for the merchant.
    pub(super) fn refund(&mut self, bought: Bought, units: u64) -> Outcome {
        if let Some(charge) = bought.charge {
            return self.merchant(charge, &merchant::Action::Refund(minor(units)));
        }
        let (Party { account: merchant, tenant }, currency) = (self.scene.payee, Currency::CNY);
        let (purchase, paid_at, amount) = (bought.id, bought.at, minor(bought.price));
        let terms = refund::Terms { purchase, paid_at, line: self.line, merchant, amount }.encode();
        let order = refund::order_id(purchase, merchant);
        self.scene.ask(tenant, Command::Make { order, currency, terms, seed: [0; 32] })?;
        let action = refund::Action::Refund(Some((minor(units), currency))).encode();
        self.scene.ask(tenant, Command::Act { order, action })
    }

    pub(super) fn reverse(&mut self, bought: Bought) -> Outcome {
        let Party { account: credit, tenant } = self.scene.payee;
        self.scene.ask(tenant, Command::Reverse { credit, transfer: bought.id })
    }

    /// Gives the wallet enough for any debt.
    pub(super) fn fund(&mut self) {
        let rich = Party { account: person(9), ..self.scene.payer };
        self.scene.open(rich, 20_000_000);
        self.scene.ask(rich.tenant, op::pays(rich, self.scene.payer.account, 20_000_000)).unwrap();
    }

    /// The price of paying off, as a read shows it now.
    pub(super) fn owes(&self) -> u64 {
        let world = &self.scene.groups[0];
        let (order, level) = (world.order(&self.line).unwrap(), world.ledger.directory().level());
        let body = products::credit::order::Body::as_of(
            &order,
            world.at,
            0,
            level,
            products::LastRestore::default(),
        )
        .unwrap();
        body.line.owed().iter().map(|debt| debt.amount).sum()
    }

    fn cases(&self) -> Vec<(CaseKind, u64)> {
        let case =
            |record| if let Record::Case(it) = record { Some((it.kind, it.amount)) } else { None };
        self.records(History::Cases).into_iter().filter_map(|it| case(it.record)).collect()
    }
}

fn borrower() -> Borrower {
    Borrower::of(Scene::new(LEVEL_3, Layout::SameShard, 1))
}

#[test]
fn a_merchant_of_any_shard_and_tenant_refunds_a_direct_purchase() {
    for (layout, tenant) in LAYOUTS.into_iter().zip([1, 2, 1]) {
        let mut it = Borrower::of(Scene::new(LEVEL_3, layout, tenant));
        if tenant == 2 {
            it.scene.set_pair(ledger::directory::Record::Allowed);
        }
        let bought = it.shop(30_000, Some(THREE_PERIODS), false).unwrap();
        it.refund(bought, 10_000).unwrap();
        assert_eq!((it.debt(), it.gained(), it.settled().schedule(1).len()), (20_000, 0, 2));
        it.scene.restart();
        let too_much = Rejection::RefundExceeded { left: 20_000, requested: 20_001 };
        assert_eq!(it.refund(bought, 20_001), Err(too_much));
        it.refund(bought, 15_000).unwrap();
        assert_eq!(it.scene.balance(it.scene.payee), i128::from(OPENING + 5_000));
        it.ask(&PAY_OFF).unwrap();
        it.reach("2027-01-02");
        assert_eq!(it.refund(bought, 1), Err(Rejection::RefundTooLate));
    }
}

#[test]
fn accepted_terms_bind_a_lender_without_safeguards() {
    use ledger::directory::{Name, Record};
    let mut it =
        Borrower::of(Scene::new(ledger::Feature::AcceptedCosts.level(), Layout::SameShard, 1));
    let setting = Name::Setting(it.scene.payer.tenant, ledger::Setting::CreditSafeguards);
    it.scene.direct(setting, Record::Switch(false)).unwrap();
    let grant =
        |periods| Action::Restructure { waiver: 0, plan: Instalments { periods, ..THREE_PERIODS } };
    let accept = |cost_max| {
        Action::Service(Servicing::RequestRestructuringWithin {
            periods: 6,
            cost_max,
            reason: "ill".into(),
        })
    };
    it.shop(100_000, None, false).unwrap();
    it.ask(&accept(4_499)).unwrap();
    it.scene.restart();
    assert_eq!(it.ask(&grant(6)), Err(Rejection::TermsNotAgreed), "one minor unit too much");
    assert_eq!(it.ask(&grant(3)), Err(Rejection::TermsNotAgreed), "cheaper, but shorter");
    it.ask(&decide(Decision::RefuseRestructuring)).unwrap();
    it.ask(&accept(4_500)).unwrap();
    it.ask(&grant(6)).unwrap();
    it.ask(&request()).unwrap();
    it.ask(&grant(12)).expect("a request without a cost binds nobody");
}

#[test]
fn a_pay_off_by_card_is_one_repayment_that_can_bounce() {
    let mut it = borrower();
    let payer = it.scene.payer;
    op::customer(&mut it.scene, payer);
    it.shop(30_000, Some(THREE_PERIODS), true).unwrap();
    it.ask(&draw(10_000, None)).unwrap();
    it.reach("02-05");
    let price = it.owes();
    let quoted =
        |units| Action::Service(Servicing::PayOff { card: CARD, quoted: Some(minor(units)) });
    assert_eq!(it.refused(&quoted(price - 1)), "QUOTE_EXPIRED");
    let paid = it.ask(&quoted(price)).unwrap();
    it.scene.bank_says(Word::Paid);
    assert_eq!((it.owes(), it.gained(), it.settled().plans().count()), (0, 10_000, 0));
    assert_eq!(it.activities().last().unwrap().receipt.unwrap().paid.total(), price);
    assert_eq!(it.refused(&PAY_OFF), "NO_ELIGIBLE_DEBT");
    it.ask(&decide(Decision::SetRate(650))).unwrap();
    it.ask(&Action::Bounce(ActivityId::Request(paid.transfer))).unwrap();
    assert_eq!(it.owes(), price);
    assert!(it.settled().owed().iter().all(|debt| debt.annual_ppm != 650 * 365));
}

#[test]
fn a_bill_has_its_parts_and_an_overdue_notice_its_amount() {
    let mut it = borrower();
    it.buy(50_000);
    it.shop(30_000, Some(THREE_PERIODS), true).unwrap();
    it.ask(&draw(10_000, None)).unwrap();
    it.reach("02-13");
    let part = |kind, plan, amount| BillPart { kind, plan, amount };
    let parts = vec![
        part(PartKind::Purchases, None, 50_000),
        part(PartKind::Cash, None, 10_000),
        part(PartKind::Instalment, Some(1), 10_000),
        part(PartKind::Interest, None, 155),
        part(PartKind::Fee, Some(1), 230),
    ];
    assert_eq!(it.records(History::BillParts(1))[0].record, Record::BillParts(1, parts));
    let notice =
        |event| if let CreditEvent::PastDue { amount, .. } = event { Some(amount) } else { None };
    it.ask(&repay(it.events().into_iter().find_map(notice).unwrap(), None)).unwrap();
    assert_eq!(it.settled().status(), Status::Active);
}

#[test]
fn a_dispute_withholds_its_own_purchase_and_cures_its_arrears() {
    let mut it = borrower();
    let early = it.shop(40_000, None, true).unwrap();
    it.reach("02-05");
    let late = it.shop(10_000, None, false).unwrap();
    it.ask(&dispute(late, None)).unwrap();
    assert_eq!(it.settled().bills().next().unwrap().unpaid, 40_000, "an earlier bill stays due");
    it.reach("02-20");
    it.ask(&dispute(early, None)).unwrap();
    assert_eq!((it.settled().status(), it.settled().disputed()), (Status::Active, 50_220));
    assert_eq!(it.refused(&dispute(early, None)), "ALREADY_DISPUTED");

    it.refund(early, 40_000).unwrap();
    it.ask(&decide(Decision::Reject(late.id))).unwrap();
    assert_eq!(it.refused(&decide(Decision::Uphold(late.id))), "DISPUTE_NOT_FOUND");
    it.reach("03-01");
    assert_eq!((it.settled().bills().next().unwrap().unpaid, it.owes()), (10_000, 10_000));
    assert_eq!(it.scene.total(AccountKind::PenaltyIncome), 0);
    let ends = [(CaseKind::Refunded(early.id), 40_000), (CaseKind::Rejected(late.id), 10_000)];
    assert_eq!(it.cases()[2..], ends);
}

#[test]
fn a_paid_purchase_comes_back_once_from_the_lender_and_the_merchant_together() {
    let mut it = borrower();
    let bought = it.shop(40_000, None, true).unwrap();
    it.ask(&repay(40_000, None)).unwrap();
    it.refund(bought, 10_000).unwrap();
    assert_eq!(it.refused(&dispute(bought, Some(30_001))), "CREDIT_OUT_OF_RANGE");
    it.ask(&dispute(bought, None)).unwrap();
    it.ask(&decide(Decision::Uphold(bought.id))).unwrap();
    assert_eq!((it.gained(), it.scene.total(AccountKind::Expense)), (0, 30_000));
    it.buy(5_000);
    it.refund(bought, 30_000).unwrap();
    assert_eq!((it.gained(), it.debt(), it.scene.total(AccountKind::Expense)), (0, 5_000, 0));
}

#[test]
fn the_refund_of_a_forgiven_purchase_pays_no_other_debt() {
    let mut it = borrower();
    let forgiven = it.shop(40_000, None, true).unwrap();
    assert_eq!(it.refused(&decide(Decision::Credit(40_001))), "CREDIT_OUT_OF_RANGE");
    it.ask(&decide(Decision::Credit(40_000))).unwrap();
    it.ask(&draw(7_000, None)).unwrap();
    let later = it.shop(9_000, None, false).unwrap();
    it.refund(later, 4_000).unwrap();
    it.refund(forgiven, 40_000).unwrap();
    assert_eq!((it.debt(), it.gained(), it.scene.total(AccountKind::Expense)), (12_000, 7_000, 0));
    assert_eq!(it.cases().last(), Some(&(CaseKind::Reclaimed, 40_000)));
}

#[test]
fn a_settlement_gives_back_no_fee_that_was_never_paid() {
    for decision in [Decision::Waive(None), Decision::Credit(750)] {
        let mut it = borrower();
        it.reach("01-28");
        it.shop(120_000, Some(Instalments { periods: 12, ..THREE_PERIODS }), true).unwrap();
        it.reach("02-01");
        it.ask(&decide(decision)).unwrap();
        it.fund();
        let before = it.gained();
        it.ask(&PAY_OFF).unwrap();
        assert_eq!(before - it.gained(), 120_000);
    }
}

#[test]
fn a_dispute_follows_its_purchase_into_a_converted_or_restructured_plan() {
    for is_restructured in [false, true] {
        let mut it = borrower();
        let bought = it.shop(120_000, None, false).unwrap();
        if is_restructured {
            it.reach("02-19");
            it.ask(&Action::Restructure { waiver: 10_000, plan: THREE_PERIODS }).unwrap();
        } else {
            it.reach("02-02");
            it.ask(&Action::ConvertBill(THREE_PERIODS)).unwrap();
        }
        it.ask(&dispute(bought, None)).unwrap();
        it.reach("04-15");
        it.ask(&decide(Decision::Uphold(bought.id))).unwrap();
        assert_eq!((it.owes(), it.gained()), (0, 0));
    }
}

#[test]
fn a_dispute_does_not_move_forgiveness_to_a_later_purchase() {
    let mut it = borrower();
    let forgiven = it.shop(40_000, None, true).unwrap();
    it.ask(&decide(Decision::Credit(40_000))).unwrap();
    let later = it.shop(9_000, None, true).unwrap();
    it.ask(&dispute(forgiven, None)).unwrap();
    it.ask(&decide(Decision::Uphold(forgiven.id))).unwrap();
    it.refund(later, 9_000).unwrap();
    assert_eq!((it.owes(), it.gained()), (0, 0));
}

#[test]
fn an_upheld_dispute_takes_its_written_off_charges_with_it() {
    let mut it = borrower();
    let bought = it.shop(120_000, Some(THREE_PERIODS), true).unwrap();
    it.reach("02-19");
    it.ask(&Action::WriteOff).unwrap();
    it.ask(&dispute(bought, None)).unwrap();
    it.ask(&decide(Decision::Uphold(bought.id))).unwrap();
    assert_eq!((it.owes(), it.gained()), (0, 0));
}

#[test]
fn a_bounce_after_fraud_is_no_claim_on_the_victim() {
    let mut it = borrower();
    let payer = it.scene.payer;
    op::customer(&mut it.scene, payer);
    it.buy(100_000);
    let paid = it.ask(&repay(60_000, CARD)).unwrap();
    it.scene.bank_says(Word::Paid);
    it.ask(&decide(Decision::Fraud)).unwrap();
    it.reach("04-01");
    it.ask(&Action::Bounce(ActivityId::Request(paid.transfer))).unwrap();
    assert_eq!((it.owes(), it.debt(), it.settled().status()), (0, 0, Status::Closed));
    assert!(!it.events().iter().any(|event| matches!(event, CreditEvent::PastDue { .. })));
}

#[test]
fn corrections_are_booked_and_audited() {
    let mut it = borrower();
    let bought = it.shop(50_000, None, true).unwrap();
    it.reach("02-19");
    assert_eq!(it.refused(&decide(Decision::Waive(Some(251)))), "CREDIT_OUT_OF_RANGE");
    it.ask(&decide(Decision::Waive(Some(50)))).unwrap();
    assert_eq!((it.owes(), it.scene.total(AccountKind::PenaltyIncome).abs()), (50_200, 200));
    it.ask(&decide(Decision::SettleForLess(30_000))).unwrap();
    it.reach("06-01");
    assert_eq!((it.owes(), it.debt()), (30_000, 0));
    it.ask(&repay(10_000, None)).unwrap();
    it.ask(&decide(Decision::Fraud)).unwrap();
    assert_eq!((it.owes(), it.settled().status()), (0, Status::Closed));
    let (closed, grant) = (it.settled(), Grant { limit: 1, exposure_elsewhere: 0 });
    let reopened = closed.reopen(closed.options().clone(), 1, grant, closed.today()).unwrap().line;
    let refunded = reopened.take_refund(0, 50_000, None).unwrap();
    assert_eq!(refunded.entries.last().map(|entry| entry.amount), Some(9_800), "to the wallet");
    it.refund(bought, 50_000).unwrap();
    assert_eq!((it.gained(), it.scene.total(AccountKind::Expense)), (-200, 0));
    let scan = ChildScan::new(AuditAction::Credit.parent(), Direction::NewestFirst, 1);
    let record: AuditRecord =
        codec::get_cold(&it.scene.groups[0].children(&scan)[0].value).unwrap();
    assert!(format!("{record:?}").contains("as fraud: agreed by phone"), "{record:?}");
}

#[test]
fn a_new_rate_applies_to_new_borrowing_only() {
    let mut it = borrower();
    it.ask(&draw(100_000, None)).unwrap();
    it.buy(100_000);
    let too_high = Rejection::RateAboveCap { requested: 658, max: 657 };
    assert_eq!(it.ask(&decide(Decision::SetRate(658))), Err(too_high));
    it.ask(&decide(Decision::SetRate(650))).unwrap();
    it.ask(&draw(100_000, None)).unwrap();
    it.reach("01-11");
    assert_eq!(it.owes(), 300_000 + 500 + 650);
    // The old purchase revolves at the old rate too, from its due date.
    it.reach("02-01");
    it.ask(&repay(31 * 115 + 100_000, None)).unwrap();
    it.reach("02-19");
    assert_eq!(it.owes(), 200_000 + 18 * 50 + 10 * 50);
}

#[test]
fn a_new_billing_day_waits_for_plans_and_brings_no_bill_forward() {
    let mut it = borrower();
    it.shop(30_000, Some(THREE_PERIODS), true).unwrap();
    it.ask(&decide(Decision::SetBillDay(20))).unwrap();
    for month in ["02", "03", "04"] {
        it.reach(&format!("{month}-02"));
        it.ask(&repay(10_230, None)).unwrap();
        it.buy(2_000);
        it.ask(&repay(2_000, None)).unwrap();
    }
    it.buy(5_000);
    it.reach("04-21");
    it.ask(&repay(5_000, None)).unwrap();
    it.buy(5_000);
    it.ask(&decide(Decision::SetBillDay(25))).unwrap();
    assert_eq!(it.settled().next_bill_date().to_string(), "2026-05-25");
    it.reach("05-26");
    let bills =
        it.records(History::Bills).into_iter().filter(|it| matches!(it.record, Record::Bill(_)));
    let dates: Vec<_> = bills.map(|it| it.date.to_string()[5..].to_owned()).collect();
    assert_eq!(dates, ["02-01", "03-01", "04-01", "04-20", "05-25"]);
}

#[test]
fn each_refusal_has_its_code() {
    let mut it = borrower();
    for (action, code) in [
        (request(), "NO_ELIGIBLE_DEBT"),
        (decide(Decision::Waive(None)), "NO_ELIGIBLE_DEBT"),
        (decide(Decision::Fraud), "NO_ELIGIBLE_DEBT"),
        (decide(Decision::RefuseRestructuring), "NO_RESTRUCTURING_REQUEST"),
        (decide(Decision::SetBillDay(32)), "CREDIT_NOT_OFFERED"),
        (
            Action::Service(Servicing::Decide(Decision::SetRate(1), String::new())),
            "INVALID_COMMAND",
        ),
    ] {
        assert_eq!(it.refused(&action), code, "{action:?}");
    }
    let all: Vec<_> = (0..=DISPUTES_MAX).map(|_| it.shop(2_000, None, false).unwrap()).collect();
    let drawn = Bought { id: it.ask(&draw(1, None)).unwrap().transfer, ..all[0] };
    assert_eq!(it.refused(&dispute(drawn, None)), "NOT_DISPUTABLE");
    assert!(all[1..].iter().all(|bought| it.ask(&dispute(*bought, None)).is_ok()));
    assert_eq!(it.refused(&dispute(all[0], None)), "TOO_MANY_DISPUTES");
    it.ask(&request()).unwrap();
    assert_eq!(it.refused(&request()), "RESTRUCTURING_REQUESTED");
    it.ask(&decide(Decision::RefuseRestructuring)).unwrap();
    it.ask(&decide(Decision::Reject(all[1].id))).unwrap();
    it.reach("07-01");
    assert_eq!(it.refused(&dispute(all[0], None)), "NOT_DISPUTABLE");
}

#[test]
fn a_purchase_of_level_2_is_disputed_only_as_far_as_it_is_owed() {
    let mut it = Borrower::of(Scene::new(LEVEL_2, Layout::SameShard, 1));
    let bought = it.shop(40_000, None, true).unwrap();
    it.refund(bought, 15_000).unwrap();
    assert_eq!(it.refused(&dispute(bought, None)), "INVALID_COMMAND");
    it.scene.raise_level_to(LEVEL_3);
    it.ask(&dispute(bought, None)).unwrap();
    it.ask(&decide(Decision::Uphold(bought.id))).unwrap();
    assert_eq!((it.debt(), it.gained()), (0, 0));
}
