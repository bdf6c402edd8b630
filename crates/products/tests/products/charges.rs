//! Tests charges on the real ledger, under any sequence of refunds, shares, settlements and
//! deadlines. The payer gets every refund, no more goes out than came in, and the difference is the
//! operator's fee income.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

use crate::scene::{Layout, Scene};
use crate::world::{World, request};
use ledger::{
    AccountId, AccountKind, Amount, Blocker, Books, Command, Currency, EventPlace, Feature, HoldId,
    OrderId, Outcome, Rejection, Shards,
};
use products::merchant::{Action, Body, PAY_MS, SCAN_SEED, State, Terms};
use products::{Business, EventKind, Rate};
use proptest::collection::vec;
use proptest::prelude::*;

const CUSTOMERS: [u8; 2] = [0, 1];
const MERCHANTS: [u8; 2] = [2, 3];
const PARTNERS: [u8; 2] = [4, 5];
const PEOPLE: u8 = 6;
const OPENING: u64 = 100_000;
const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

#[derive(Clone, Debug)]
enum Step {
    /// A merchant creates a charge. The customer pays the exact amount if `pays` is set.
    Charge {
        merchant: usize,
        customer: usize,
        units: u64,
        is_shared: bool,
        pays: bool,
    },
    Refund(usize, u64),
    Share(usize, usize, u64),
    /// A partner returns this much of a share.
    Return(usize, usize, u64),
    Settle(usize),
    Close(usize),
    Pass(u64),
    Restart,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        5 => (0..2_usize, 0..2_usize, 1..3_000_u64, any::<bool>(), prop::bool::weighted(0.9)).prop_map(
            |(merchant, customer, units, is_shared, pays)| {
                Step::Charge { merchant, customer, units, is_shared, pays }
            }
        ),
        8 => (any::<usize>(), 1..2_000_u64).prop_map(|(which, units)| Step::Refund(which, units)),
        4 => (any::<usize>(), 0..2_usize, 1..800_u64)
            .prop_map(|(which, partner, units)| Step::Share(which, partner, units)),
        4 => (any::<usize>(), 0..2_usize, 1..800_u64)
            .prop_map(|(which, partner, units)| Step::Return(which, partner, units)),
        3 => any::<usize>().prop_map(Step::Settle),
        1 => any::<usize>().prop_map(Step::Close),
        4 => prop_oneof![Just(HOUR_MS), Just(DAY_MS), Just(30 * DAY_MS), Just(366 * DAY_MS)]
            .prop_map(Step::Pass),
        1 => Just(Step::Restart),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(256))]

    #[test]
    fn no_more_goes_out_than_came_in(steps in vec(step(), 1..80)) {
        let mut run = Run::new();
        for step in steps {
            run.step(&step);
            run.check();
        }
    }
}

#[test]
fn a_small_entry_does_little_of_what_falls_due_at_once() {
    let mut run = Run::new();
    for _ in 0..300 {
        run.make(&terms(MERCHANTS[0], 100, 0)).1.unwrap();
    }
    run.world.at = run.world.at.plus_ms(PAY_MS);
    let one = request(1_000, Command::Close { account: person(0) });
    let entries = [vec![one], Vec::new(), Vec::new()];
    assert_eq!(entries.map(|entry| run.world.decide(entry).settled), [10, 256, 34]);
}

#[test]
fn a_merchant_learns_of_a_scan_only_when_it_is_paid() {
    let level = Feature::UnannouncedScans.level();
    for (level, is_announced) in [(level - 1, true), (level, false)] {
        let mut scene = Scene::new(level, Layout::CrossShard, 1);
        let (tenant, merchant) = (scene.payer.tenant, scene.payee.account);
        let (amount, currency) = (Amount::from_minor(100).unwrap(), Currency::CNY);
        let terms = Terms { merchant, amount, fee: Rate::ZERO, share_cap: Rate::ZERO };
        let ids = [1, 2, 3].map(|id| OrderId::new(AccountKind::Charge, id << 100, merchant.slot()));
        for order in ids {
            let make = Command::Make { order, currency, terms: terms.encode(), seed: SCAN_SEED };
            scene.ask(tenant, make).unwrap();
        }
        let [paid, refused, _expires] = ids;
        let (debit, credit) = (scene.payer.account, paid.payee());
        scene.ask(tenant, Command::Transfer { debit, credit, amount, currency }).unwrap();
        scene.ask(tenant, Command::Act { order: refused, action: Action::Close.encode() }).unwrap();
        scene.restart();
        scene.pass(PAY_MS);

        let home = scene.home(merchant);
        let seen = ids.map(|id| {
            let events = home.events(merchant, EventPlace::default());
            let events = events.iter().filter(|(_, event)| event.order == id);
            let first = events.filter_map(|(_, event)| EventKind::read(&event.what)).take(2);
            let is_listed = home.ledger.order_listing(&home.order(&id).unwrap()).is_some();
            (first.collect::<Vec<_>>(), is_listed)
        });
        let created = EventKind::ChargeCreated { amount };
        let unpaid = if is_announced { vec![created, EventKind::ChargeClosed] } else { Vec::new() };
        assert_eq!(seen[0], (vec![created, EventKind::ChargePaid { payer: debit, amount }], true));
        assert_eq!(seen[1], (unpaid, is_announced));
        assert_eq!(seen[2], seen[1]);
    }
}

/// A charge, and its expected totals.
struct Made {
    id: OrderId,
    customer: u8,
    paid: u64,
    refunded: u64,
}

struct Run {
    world: World,
    charges: Vec<Made>,
    /// The expected shares of each partner.
    shared: [u64; 2],
    asked: u64,
}

const fn person(who: u8) -> AccountId {
    AccountId::from_u128(0x0192_0000_0000_7000_8000_0000_0000_0000 | (who as u128) << 12)
}

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn rate(ppm: u32) -> Rate {
    Rate::from_ppm(ppm).unwrap()
}

fn terms(merchant: u8, units: u64, share_cap: u32) -> Terms {
    let (merchant, amount) = (person(merchant), minor(units));
    Terms { merchant, amount, fee: rate(6_000), share_cap: rate(share_cap) }
}

impl Run {
    fn new() -> Self {
        let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
        let world = World::with_products(books, &Business);
        let mut run = Self { world, charges: Vec::new(), shared: [0; 2], asked: 0 };
        for who in 0..PEOPLE {
            let (account, currency) = (person(who), Currency::CNY);
            let opening = Some(minor(OPENING));
            run.ask(Command::Open { account, currency, kind: AccountKind::Wallet, opening })
                .unwrap();
        }
        run
    }

    fn ask(&mut self, command: Command) -> Outcome {
        self.asked += 1;
        let decided = self.world.decide(vec![request(self.asked, command)]);
        decided.answers[0].now().unwrap().outcome
    }

    fn make(&mut self, terms: &Terms) -> (OrderId, Outcome) {
        let bits = u128::from(self.asked) << 16;
        let order = OrderId::new(AccountKind::Charge, bits, terms.merchant.slot());
        let (currency, terms) = (Currency::CNY, terms.encode());
        (order, self.ask(Command::Make { order, currency, terms, seed: [0; 32] }))
    }

    fn pay(&mut self, who: u8, order: OrderId, units: u64) -> Outcome {
        let (debit, credit, amount) = (person(who), order.payee(), minor(units));
        self.ask(Command::Transfer { debit, credit, amount, currency: Currency::CNY })
    }

    fn give_back(&mut self, who: u8, order: OrderId, units: u64) -> Outcome {
        let (debit, credit, amount) = (person(who), order.return_payee(), minor(units));
        self.ask(Command::Transfer { debit, credit, amount, currency: Currency::CNY })
    }

    fn act(&mut self, order: OrderId, action: &Action) -> Outcome {
        self.ask(Command::Act { order, action: action.encode() })
    }

    fn paid(&mut self, units: u64, share_cap: u32) -> OrderId {
        let (id, made) = self.make(&terms(2, units, share_cap));
        made.unwrap();
        self.pay(0, id, units).unwrap();
        id
    }

    fn has(&self, who: u8) -> i128 {
        self.world.ledger.account(&person(who)).unwrap().posted - i128::from(OPENING)
    }

    fn total(&self, kind: AccountKind) -> i128 {
        self.world.ledger.totals().get(&(Currency::CNY, kind)).copied().unwrap_or(0)
    }

    fn pass(&mut self, ms: u64) {
        self.world.at = self.world.at.plus_ms(ms);
        self.world.decide(Vec::new());
    }

    fn step(&mut self, step: &Step) {
        let which = |of: usize, charges: &[Made]| of.checked_rem(charges.len());
        match *step {
            Step::Charge { merchant, customer, units, is_shared, pays } => {
                let terms = terms(MERCHANTS[merchant], units, if is_shared { 300_000 } else { 0 });
                let (id, made) = self.make(&terms);
                made.unwrap();
                let customer = CUSTOMERS[customer];
                let paid = self.pay(customer, id, units + u64::from(!pays));
                assert!(pays || paid == Err(Rejection::OrderNotPayable));
                let paid = if paid.is_ok() { units } else { 0 };
                self.charges.push(Made { id, customer, paid, refunded: 0 });
            }
            Step::Refund(of, units) => {
                let Some(of) = which(of, &self.charges) else { return };
                let told = self.act(self.charges[of].id, &Action::Refund(minor(units)));
                self.charges[of].refunded += if told.is_ok() { units } else { 0 };
            }
            Step::Share(of, partner, units) => {
                let Some(of) = which(of, &self.charges) else { return };
                let share = (person(PARTNERS[partner]), minor(units));
                let told = self.act(self.charges[of].id, &Action::Share(vec![share]));
                self.shared[partner] += if told.is_ok() { units } else { 0 };
            }
            Step::Return(of, partner, units) => {
                let Some(of) = which(of, &self.charges) else { return };
                let told = self.give_back(PARTNERS[partner], self.charges[of].id, units);
                self.shared[partner] -= if told.is_ok() { units } else { 0 };
            }
            Step::Settle(of) | Step::Close(of) => {
                let Some(of) = which(of, &self.charges) else { return };
                let is_close = matches!(step, Step::Close(_));
                let action = if is_close { Action::Close } else { Action::Settle };
                let told = self.act(self.charges[of].id, &action);
                assert!(!is_close || told.is_ok() == (self.charges[of].paid == 0));
            }
            Step::Pass(ms) => self.pass(ms),
            Step::Restart => self.world.restart(0),
        }
    }

    fn check(&self) {
        for customer in CUSTOMERS {
            let its = self.charges.iter().filter(|charge| charge.customer == customer);
            let spent: u64 = its.map(|charge| charge.paid - charge.refunded).sum();
            assert_eq!(self.has(customer), -i128::from(spent));
        }
        for (partner, shared) in PARTNERS.into_iter().zip(self.shared) {
            assert_eq!(self.has(partner), i128::from(shared));
        }
        // Fee income covers the fees of the charges that are still in memory.
        let open = self.charges.iter().filter_map(|charge| self.world.ledger.order(&charge.id));
        let fees: u64 = open.map(|order| Body::of(order).fee_taken).sum();
        let fee_income = self.total(AccountKind::Fees);
        assert!(fee_income >= i128::from(fees), "{fee_income} earned, {fees} taken");
        let people: i128 = (0..PEOPLE).map(|who| self.has(who)).sum();
        assert_eq!(people + fee_income + self.total(AccountKind::Charge), 0);
    }
}

/// 100 yuan, with a fee of 0.6 %.
#[test]
fn a_charge_is_settled_on_the_next_day() {
    let mut run = Run::new();
    let id = run.paid(10_000, 0);
    assert_eq!((run.has(0), run.has(2), run.total(AccountKind::Charge)), (-10_000, 0, 10_000));
    run.pass(DAY_MS);
    assert_eq!((run.has(2), run.total(AccountKind::Fees)), (9_940, 60));
    // The fee is refunded in proportion, and the merchant pays the rest of each refund.
    for (refund, merchant, fees) in [(3_333, 6_627, 40), (3_333, 3_314, 20), (3_334, 0, 0)] {
        run.act(id, &Action::Refund(minor(refund))).unwrap();
        assert_eq!((run.has(2), run.total(AccountKind::Fees)), (merchant, fees));
    }
    assert_eq!(run.has(0), 0);
    let refused = Err(Rejection::RefundExceeded { left: 0, requested: 1 });
    assert_eq!(run.act(id, &Action::Refund(minor(1))), refused);
}

/// 100 yuan, with a sharing cap of 30 %.
#[test]
fn a_shared_charge_waits_until_its_merchant_is_done() {
    let mut run = Run::new();
    let id = run.paid(10_000, 300_000);
    run.pass(2 * DAY_MS);
    let shares = [(4, 1_800), (5, 1_200)].map(|(who, units)| (person(who), minor(units)));
    run.act(id, &Action::Share(shares.to_vec())).unwrap();
    let more = Action::Share(vec![(person(4), minor(1))]);
    let refused = Err(Rejection::ShareCapExceeded { left: 0, requested: 1 });
    assert_eq!(run.act(id, &more), refused);
    run.act(id, &Action::Settle).unwrap();
    assert_eq!([2, 4, 5].map(|who| run.has(who)), [6_940, 1_800, 1_200]);
    assert_eq!(run.total(AccountKind::Fees), 60);
    assert_eq!(run.act(id, &more), Err(Rejection::SharingFinished));

    // Without a request, it is settled after 30 days.
    run.paid(1_000, 300_000);
    run.pass(29 * DAY_MS);
    assert_eq!(run.has(2), 6_940);
    run.pass(DAY_MS);
    assert_eq!(run.has(2), 6_940 + 994);
}

/// The merchant lacks the money for a refund until a partner returns a share.
#[test]
fn shares_come_back() {
    let mut run = Run::new();
    let id = run.paid(10_000, 300_000);
    let shares = [(4, 1_800), (5, 1_200)].map(|(who, units)| (person(who), minor(units)));
    run.act(id, &Action::Share(shares.to_vec())).unwrap();
    for (who, units) in [(4, 1_801), (3, 1), (0, 10_000)] {
        assert_eq!(run.give_back(who, id, units), Err(Rejection::OrderNotPayable), "no share");
    }
    run.act(id, &Action::Settle).unwrap();
    let (debit, credit, amount) = (person(2), person(3), minor(OPENING));
    run.ask(Command::Transfer { debit, credit, amount, currency: Currency::CNY }).unwrap();

    let refund = Action::Refund(minor(8_000));
    let refused = Err(Rejection::Insufficient { available: 6_940, requested: 7_952 });
    assert_eq!(run.act(id, &refund), refused);
    run.give_back(4, id, 1_800).unwrap();
    assert_eq!((run.has(2), run.has(4)), (8_740 - i128::from(OPENING), 0));
    run.act(id, &refund).unwrap();
    assert_eq!(run.has(2), 788 - i128::from(OPENING));
    assert_eq!((run.has(0), run.total(AccountKind::Fees)), (-2_000, 12));
    assert_eq!(run.give_back(4, id, 1), Err(Rejection::OrderNotPayable), "the share is used up");
}

/// Before settlement: the merchant covers the shared part of a refund, and recovers it at
/// settlement.
#[test]
fn a_share_that_comes_back_is_settled_with_the_rest() {
    let mut run = Run::new();
    let id = run.paid(10_000, 300_000);
    run.act(id, &Action::Share(vec![(person(4), minor(3_000))])).unwrap();
    run.act(id, &Action::Refund(minor(9_000))).unwrap();
    assert_eq!((run.has(2), run.total(AccountKind::Charge)), (-2_000, 0));
    run.give_back(4, id, 3_000).unwrap();
    run.act(id, &Action::Settle).unwrap();
    assert_eq!((run.has(2), run.total(AccountKind::Fees)), (994, 6));
}

#[test]
fn a_share_stays_where_it_is_when_its_merchant_is_gone() {
    let mut run = Run::new();
    let id = run.paid(10_000, 300_000);
    run.act(id, &Action::Share(vec![(person(4), minor(3_000))])).unwrap();
    run.act(id, &Action::Settle).unwrap();
    let (debit, credit, amount) = (person(2), person(3), minor(OPENING + 6_940));
    run.ask(Command::Transfer { debit, credit, amount, currency: Currency::CNY }).unwrap();
    run.ask(Command::Close { account: person(2) }).unwrap();
    assert_eq!(run.give_back(4, id, 3_000), Err(Rejection::OrderNotPayable));
    assert_eq!((run.has(4), run.total(AccountKind::Unclaimed)), (3_000, 0));
}

/// A refund in the same batch uses the returned share before the merchant gets it, and still
/// refunds its part of the fee.
#[test]
fn a_share_comes_back_just_before_a_refund() {
    let mut run = Run::new();
    let id = run.paid(10_000, 300_000);
    run.act(id, &Action::Share(vec![(person(4), minor(3_000))])).unwrap();
    run.act(id, &Action::Settle).unwrap();
    let (credit, amount, currency) = (id.return_payee(), minor(3_000), Currency::CNY);
    let back = Command::Transfer { debit: person(4), credit, amount, currency };
    let refund = Command::Act { order: id, action: Action::Refund(minor(2_500)).encode() };
    let decided = run.world.decide(vec![request(900, back), request(901, refund)]);
    assert!(decided.answers.iter().all(|answer| answer.now().unwrap().outcome.is_ok()));
    assert_eq!((run.has(2), run.total(AccountKind::Fees)), (6_940 + 515, 45));
    assert_eq!(run.total(AccountKind::Charge), 0);
    // The charge can still be refunded.
    run.act(id, &Action::Refund(minor(7_500))).unwrap();
    assert_eq!((run.has(0), run.has(2)), (0, 0));
}

#[test]
fn a_refund_needs_money() {
    let mut run = Run::new();
    let id = run.paid(10_000, 0);
    run.pass(DAY_MS);
    let (debit, credit, amount) = (person(2), person(3), minor(OPENING + 9_900));
    run.ask(Command::Transfer { debit, credit, amount, currency: Currency::CNY }).unwrap();
    let refused = Err(Rejection::Insufficient { available: 40, requested: 4_970 });
    assert_eq!(run.act(id, &Action::Refund(minor(5_000))), refused);
    assert_eq!((run.has(0), run.total(AccountKind::Fees)), (-10_000, 60));
    run.act(id, &Action::Refund(minor(40))).unwrap();
    assert_eq!(run.has(0), -9_960);
}

/// Settlement waits for a frozen merchant. Refunds still work in the meantime.
#[test]
fn money_waits_for_its_merchant() {
    let mut run = Run::new();
    let id = run.paid(10_000, 0);
    let (account, authority) = (person(2), ledger::Authority::Risk);
    run.ask(Command::Freeze { account, scope: ledger::FreezeScope::All, authority }).unwrap();
    run.pass(2 * DAY_MS);
    assert_eq!(run.act(id, &Action::Settle), Err(Rejection::AccountFrozen));
    run.pass(400 * DAY_MS);
    run.act(id, &Action::Refund(minor(5_000))).unwrap();
    assert_eq!((run.has(0), run.has(2)), (-5_000, 0));
    run.ask(Command::Unfreeze { account, authority }).unwrap();
    run.pass(DAY_MS);
    assert_eq!((run.has(2), run.total(AccountKind::Fees)), (4_970, 30));
}

/// A refund is credited to a frozen payer, and is frozen with the rest of the balance.
#[test]
fn a_refund_reaches_a_frozen_payer() {
    let mut run = Run::new();
    let id = run.paid(10_000, 0);
    let (account, authority) = (person(0), ledger::Authority::Judicial);
    run.ask(Command::Freeze { account, scope: ledger::FreezeScope::All, authority }).unwrap();
    run.act(id, &Action::Refund(minor(4_000))).unwrap();
    assert_eq!((run.has(0), run.total(AccountKind::Unclaimed)), (-6_000, 0));
    let (other, made) = run.make(&terms(2, 500, 0));
    made.unwrap();
    assert_eq!(run.pay(0, other, 500), Err(Rejection::AccountFrozen));
}

#[test]
fn a_share_needs_a_receiver() {
    let mut run = Run::new();
    let id = run.paid(10_000, 300_000);
    let other = run.paid(500, 0);
    for nobody in [person(PEOPLE), other.payee()] {
        let shares = vec![(person(4), minor(1)), (nobody, minor(1))];
        assert_eq!(run.act(id, &Action::Share(shares)), Err(Rejection::AccountNotFound));
    }
    assert_eq!(run.has(4), 0);
}

/// A hold frees its money at its deadline, even if the timer has not run.
#[test]
fn an_expired_hold_stops_no_refund() {
    let mut run = Run::new();
    let id = run.paid(10_000, 0);
    run.pass(DAY_MS);
    let (debit, credit, amount) = (person(2), person(3), minor(OPENING + 9_940));
    let hold = HoldId::in_slot(0x0192_1111_2222_7333_8444_0000_0000_0000, debit.slot());
    let (currency, timeout_ms) = (Currency::CNY, HOUR_MS);
    run.ask(Command::Hold { debit, hold, credit, amount, currency, timeout_ms }).unwrap();
    assert!(run.act(id, &Action::Refund(minor(500))).is_err());
    run.world.at = run.world.at.plus_ms(HOUR_MS);
    run.act(id, &Action::Refund(minor(500))).unwrap();
}

#[test]
fn a_charge_is_payable_until_its_deadline() {
    let mut run = Run::new();
    let (id, made) = run.make(&terms(2, 500, 0));
    made.unwrap();
    assert_eq!(run.act(id, &Action::Settle), Err(Rejection::ChargeUnpaid));
    assert_eq!(run.pay(2, id, 500), Err(Rejection::OrderNotPayable), "its own merchant");
    run.pass(PAY_MS);
    assert_eq!(run.pay(0, id, 500), Err(Rejection::OrderNotPayable), "too late");
    let order = run.world.ledger.order(&id).unwrap();
    assert_eq!(Body::of(order).state(order, run.world.at), State::Closed);
    run.act(id, &Action::Close).unwrap();

    let id = run.paid(500, 0);
    assert_eq!(run.act(id, &Action::Close), Err(Rejection::ChargePaid));
    run.pass(365 * DAY_MS);
    run.act(id, &Action::Refund(minor(1))).unwrap();
    run.pass(DAY_MS);
    assert_eq!(run.act(id, &Action::Refund(minor(1))), Err(Rejection::RefundTooLate));
    assert!(run.world.ledger.order(&id).is_none_or(|order| order.ended_at.is_some()));
}

#[test]
fn an_invalid_charge_is_refused() {
    let mut run = Run::new();
    let good = terms(2, 500, 0);
    let nobody = AccountKind::Suspense.system_id(Currency::CNY, good.merchant.slot());
    for merchant in [nobody, person(PEOPLE)] {
        assert_eq!(run.make(&Terms { merchant, ..good }).1, Err(Rejection::AccountNotFound));
    }
    // The charge's slot is not one of the merchant's.
    let order = OrderId::new(AccountKind::Charge, 7 << 16, ledger::Slot::of(4_000));
    let (currency, terms) = (Currency::CNY, good.encode());
    let asked = Command::Make { order, currency, terms, seed: [0; 32] };
    assert_eq!(run.ask(asked), Err(Rejection::InvalidCommand));
}

/// An unsettled charge could not pay a closed account.
#[test]
fn a_merchant_can_close_once_all_charges_are_settled() {
    let mut run = Run::new();
    let merchant = person(2);
    let close = |run: &mut Run| {
        // Empty the account first.
        let posted = run.world.ledger.account(&merchant).unwrap().posted;
        if let Ok(amount) = Amount::from_minor(u64::try_from(posted).unwrap()) {
            let (credit, currency) = (person(3), Currency::CNY);
            run.ask(Command::Transfer { debit: merchant, credit, amount, currency }).unwrap();
        }
        run.ask(Command::Close { account: merchant })
    };
    let blockers = [Blocker::Charges].into_iter().collect();
    let in_use = Err(Rejection::AccountInUse { blockers });
    let (unpaid, made) = run.make(&terms(2, 500, 0));
    made.unwrap();
    assert_eq!(close(&mut run), in_use);
    run.act(unpaid, &Action::Close).unwrap();
    let [first, second] = [0, 1].map(|_| run.paid(1_000, 0));
    run.act(first, &Action::Settle).unwrap();
    assert_eq!(close(&mut run), in_use, "one is left");
    run.world.checkpoint();
    assert_eq!(close(&mut run), in_use, "also after a restart");
    run.act(second, &Action::Settle).unwrap();
    assert!(close(&mut run).is_ok(), "the refund period does not block it");
}
