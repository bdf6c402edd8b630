//! Feature level 2: refund records, refund numbers, deposits, and a charge's times.

use ledger::directory::{LEVEL_2, LEVEL_3};
use ledger::{ChildScan, Direction, EventPlace, Order};
use products::merchant::{
    DEPOSIT_MS, PAY_MS, Refund, RefundNumber, RefundRequest, TRANSFERS_MAX, TTL_MS_MAX, refunds_of,
};
use products::{EventKind, WholeEvent};

use super::*;

impl Run {
    /// A charge that was paid at level 1, on shards that are now at level 2.
    fn raised(bucket: u128) -> Self {
        Self::raised_to(LEVEL_2, bucket)
    }

    fn raised_to(level: u32, bucket: u128) -> Self {
        let mut run = Self::new(bucket);
        for world in &mut run.cluster.shards {
            world.ledger.start_at_level(level).unwrap();
        }
        run
    }

    fn order(&mut self) -> Order {
        self.cluster.at(self.charge.to_u128()).order(&self.charge).unwrap()
    }

    fn wish(&mut self, wish: Wish) -> Outcome {
        self.ask(self.command(wish))
    }

    fn refund(&mut self, number: &str, units: u64) -> Outcome {
        let number = Some(RefundNumber { merchant: shop(), out_refund_no: number.to_owned() });
        let request = RefundRequest { amount: minor(units), number, reason: "r".repeat(80) };
        self.ask(Command::Act { order: self.charge, action: Action::from(request).encode() })
    }

    fn refunds(&mut self) -> Vec<Refund> {
        let scan = ChildScan::new(refunds_of(self.charge), Direction::OldestFirst, 100);
        let children = self.cluster.at(self.charge.to_u128()).children(&scan);
        children.iter().map(|child| Refund::read(&child.value).unwrap()).collect()
    }

    /// Continues with a second charge in the same bucket, which has the longest order number.
    fn second_charge(&mut self, ttl_ms: u64) -> Outcome {
        let order = OrderId::new(AccountKind::Charge, 2 << 16, self.charge.slot());
        let (fee, share_cap) = (Rate::ZERO, Rate::ZERO);
        let terms = Terms { merchant: shop(), amount: minor(PAID), fee, share_cap };
        let terms = terms.encode_lasting(&"T".repeat(32), Some(ttl_ms));
        self.charge = order;
        self.ask(Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] })
    }

    /// The account's gain according to the merchant's events.
    fn reported(&mut self) -> i128 {
        let events = self.cluster.at(shop().to_u128()).events(shop(), EventPlace::default());
        let net = |(_, event): (_, ledger::Event)| match EventKind::read_whole(&event.what).unwrap()
        {
            WholeEvent { kind: EventKind::ChargeSettled { net, .. }, .. } => i128::from(net),
            WholeEvent { details, .. } => details.map_or(0, |details| details.net.into()),
        };
        events.into_iter().map(net).sum()
    }
}

#[test]
fn each_refund_is_a_record_with_its_part_of_the_fee() {
    let mut run = Run::raised(0);
    let before = run.wish(Wish::Refund(3_333)).unwrap().transfer;
    run.wish(Wish::Settle).unwrap();
    let size = run.order().body.len();
    let after = [("R-1", 3_333), ("R-2", 3_334)].map(|(no, units)| run.refund(no, units).unwrap());
    let refunds = run.refunds();
    let seen = refunds.iter().map(|it| (it.transfer, &*it.out_refund_no, it.returned_fee));
    let expected =
        [(before, "", 0), (after[0].transfer, "R-1", 20), (after[1].transfer, "R-2", 20)];
    assert_eq!(seen.collect::<Vec<_>>(), expected);
    assert_eq!((run.gained(shop()), run.gained(PAYER), run.order().body.len()), (0, 0, size));
}

#[test]
fn a_number_refunds_once_from_memory_and_from_disk() {
    let mut run = Run::raised(0);
    assert!(matches!(run.refund("R", PAID + 1), Err(Rejection::RefundExceeded { .. })));
    let first = run.refund("R", 100).unwrap().transfer;
    for days in [0, 40, 340] {
        run.pass(days * DAY_MS);
        let exists = Rejection::RefundExists { index: first.index, position: 0 };
        assert_eq!(run.refund("R", 100), Err(exists));
        assert_eq!(run.refund("R", 101), Err(Rejection::RefundNoConflict));
        let home = run.cluster.at(run.charge.to_u128());
        home.checkpoint();
        home.restart(0);
    }
    assert_eq!(run.gained(PAYER), -9_900);

    run.second_charge(DAY_MS).unwrap();
    run.ask(transfer(PAYER, run.charge.payee(), PAID)).unwrap();
    assert_eq!(run.refund("R", 100), Err(Rejection::RefundNoConflict));
    for bad in ["", "a,b", &"R".repeat(65)] {
        assert_eq!(run.refund(bad, 100), Err(Rejection::InvalidCommand));
    }
    run.refund(&"R".repeat(64), 100).expect("the longest event fits");
}

#[test]
fn a_merchant_with_only_the_settlement_refunds_all_of_it() {
    for bucket in [1, 3] {
        let mut run = Run::raised(bucket);
        run.ask(transfer(shop(), PARTNER, OPENING)).unwrap();
        run.wish(Wish::Settle).unwrap();
        run.cluster.at(run.charge.to_u128()).checkpoint();
        assert_eq!(run.refund("R", PAID), Err(Rejection::RefundUnfunded { missing: 9_940 }));
        run.wish(Wish::Deposit(9_940)).unwrap();
        run.refund("R", PAID).unwrap();
        assert_eq!((run.gained(shop()), run.gained(PAYER)), (-i128::from(OPENING), 0));
        assert_eq!(run.refunds()[0].returned_fee, 60);
    }
}

#[test]
fn an_unused_deposit_goes_back_and_settles_nothing() {
    let mut run = Run::raised(3);
    let due = run.order().due;
    let stranger = transfer(PARTNER, run.charge.deposit_payee(), 1);
    assert_eq!(run.ask(stranger), Err(Rejection::OrderNotPayable));
    assert!(matches!(run.wish(Wish::Deposit(PAID + 1)), Err(Rejection::Returned { .. })));
    run.wish(Wish::Deposit(500)).unwrap();
    assert_eq!(run.gained(shop()), -500);
    run.pass(DEPOSIT_MS);
    assert_eq!((run.gained(shop()), run.order().due), (0, due));

    run.wish(Wish::Share(3_000)).unwrap();
    run.wish(Wish::Deposit(1_000)).unwrap();
    run.wish(Wish::Refund(8_000)).unwrap();
    run.pass(DEPOSIT_MS);
    assert_eq!((run.gained(shop()), run.order().due), (-1_000, due));
}

#[test]
fn level_1_has_no_records_numbers_deposits_or_lifetimes() {
    let mut run = Run::new(3);
    run.wish(Wish::Refund(1)).unwrap();
    assert_eq!(run.refunds(), []);
    assert_eq!(run.refund("R", 1), Err(Rejection::InvalidCommand));
    assert!(matches!(run.wish(Wish::Deposit(1)), Err(Rejection::Returned { .. })));
    let body = Body::of(&run.order());
    assert_eq!((body.paid_at(), body.ttl_ms()), (None, PAY_MS));
    assert_eq!(run.second_charge(DAY_MS), Err(Rejection::InvalidCommand));
}

#[test]
fn a_charge_has_its_times_and_expires_after_its_own_lifetime() {
    for is_late in [false, true] {
        let mut run = Run::raised(3);
        for bad in [0, TTL_MS_MAX + 1] {
            assert_eq!(run.second_charge(bad), Err(Rejection::InvalidCommand));
        }
        let created = run.second_charge(60_000).unwrap().at;
        run.second_charge(60_000).unwrap();
        assert_eq!(run.second_charge(60_001), Err(Rejection::TradeNoConflict));
        run.cluster.at(run.charge.to_u128()).at = created.plus_ms(59_999 + u64::from(is_late));
        let paid_at = run.ask(transfer(PARTNER, run.charge.payee(), PAID)).ok().map(|it| it.at);
        let body = Body::of(&run.order());
        assert_eq!((body.created_at(), body.paid_at()), (created, paid_at));
        assert_eq!(paid_at.is_none(), is_late);
    }
}

#[test]
fn a_charge_that_is_paid_at_level_3_names_its_transfers() {
    for (level, bucket) in [(LEVEL_2, 0), (LEVEL_3, 0), (LEVEL_3, 1), (LEVEL_3, 2)] {
        let mut run = Run::raised_to(level, bucket);
        run.wish(Wish::Refund(1)).unwrap();
        assert_eq!(Body::of(&run.order()).transfers(), [], "it was paid at level 1");

        run.second_charge(DAY_MS).unwrap();
        let paid = run.ask(transfer(PAYER, run.charge.payee(), PAID));
        run.wish(Wish::Refund(PAID + 1)).unwrap_err();
        let moved = [paid, run.wish(Wish::Refund(1)), run.wish(Wish::Settle)];
        let names = moved.map(|outcome| outcome.unwrap().transfer);
        let expected: &[_] = if level == LEVEL_3 { &names } else { &[] };
        assert_eq!(Body::of(&run.order()).transfers(), expected);
    }
}

#[test]
fn a_full_list_of_transfers_keeps_the_payment_and_the_newest() {
    let mut run = Run::raised_to(LEVEL_3, 3);
    run.second_charge(DAY_MS).unwrap();
    let paid = run.ask(transfer(PAYER, run.charge.payee(), PAID)).unwrap().transfer;
    let deposits = (0..TRANSFERS_MAX).map(|_| run.wish(Wish::Deposit(1)).unwrap().transfer);
    let expected: Vec<_> = std::iter::once(paid).chain(deposits.skip(1)).collect();
    assert_eq!(Body::of(&run.order()).transfers(), expected);
}

proptest! {
    #![proptest_config(crate::properties::sampled(128))]

    #[test]
    fn events_and_records_add_up_to_the_accounts(
        bucket in 0..6_u128,
        rounds in vec((
            vec(prop_oneof![3 => wish(), 1 => (1..4_000_u64).prop_map(Wish::Deposit)], 1..6),
            proptest::sample::select(&[0, 1, DEPOSIT_MS, 16 * DAY_MS][..]),
        ), 1..8),
    ) {
        let (mut run, mut wished) = (Run::raised(bucket), Vec::new());
        for (wishes, ms) in rounds {
            wished.extend(run.all_at_once(&wishes));
            if ms > 0 {
                run.pass(ms);
            }
        }
        run.pass(1);
        run.pass(31 * DAY_MS);
        let funded = wished.iter().map(|(wish, key)| match (wish, run.cluster.outcomes[key]) {
            (Wish::Fund(units), Ok(_)) => *units,
            _ => 0,
        });
        let funded: u64 = funded.sum();
        let recorded: u64 = run.refunds().iter().map(|refund| refund.amount.minor()).sum();
        prop_assert_eq!(-run.gained(PAYER), i128::from(PAID - funded - recorded));
        prop_assert_eq!(run.reported(), run.gained(shop()));
        let fee = i128::from(Body::of(&run.order()).fee_taken);
        prop_assert_eq!(run.gained(shop()) + run.gained(PAYER) + run.gained(PARTNER), -fee);
    }
}
