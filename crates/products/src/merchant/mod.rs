//! Merchant payments 商户收款, with their refunds 退款 and profit sharing 分账.
//!
//! A payment is held until it is settled to its merchant. Parts of it may be refunded to the payer,
//! or shared with partners, who may return them 分账回退. All such requests are applied in turn to one
//! value, so even concurrent requests cannot pay out more than came in.
//!
//! The fee is refunded in proportion. The refunded fee is computed from the total of all refunds,
//! not summed from rounded parts, so a full refund returns the whole fee.
//!
//! Invariants (I9):
//! - Refunds total at most the payment, and number at most [`REFUNDS_MAX`].
//! - Shares total at most the cap. Together with the fee, they fit into what is left of the
//!   payment.

mod bill;
mod body;
mod deposit;
mod funded;
mod level;
mod order;
mod refund;
mod stored;
mod terms;

use bincode::{Decode, Encode};
use ledger::{Amount, Plant};

use crate::model::calendar::BusinessDate;
use crate::model::rate::{Rate, half_up};
use crate::model::refused::Refused;

pub use body::{Body, State};
pub use deposit::DEPOSIT_MS;
pub(crate) use order::Charges;
pub use order::SHARE_DAYS;
pub use refund::{
    NumberedRefund, REASON_BYTES_MAX, REFUND_NO_BYTES_MAX, REFUNDS, Refund, RefundNumber,
    RefundRequest, is_refund_no, refunds_of,
};
pub use terms::{Action, NewCharge, PAY_MS, SCAN_SEED, TTL_MS_MAX, Terms, merchant_of};

pub use crate::event::charge::EventDetails;
pub use crate::model::charge::{
    PARTNERS_MAX, RECEIVERS_MAX, REFUND_DAYS, REFUNDS_MAX, SHARINGS_MAX,
};
pub use crate::model::trade_no::is_trade_no;

/// Maximum transfers that a charge lists: room for the payment, every refund with its deposit,
/// every sharing request and the settlement. Only returned shares and unused deposits have no limit
/// of their own.
pub const TRANSFERS_MAX: usize = 200;

/// A payment to a merchant, with its refunded and shared totals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Payment {
    paid: Amount,
    paid_on: BusinessDate,
    fee: u64,
    share_cap: Rate,
    refunded: u64,
    refunds: u32,
    fee_back: u64,
    shared: u64,
    sharings: u32,
    is_finished: bool,
}

impl Payment {
    /// A new payment, with the merchant's fee and the cap on profit sharing.
    ///
    /// # Panics
    /// If the fee exceeds the payment.
    #[must_use]
    pub fn new(paid: Amount, paid_on: BusinessDate, fee: u64, share_cap: Rate) -> Self {
        assert!(fee <= paid.minor(), "a fee of {fee} on {}", paid.minor());
        Self {
            paid,
            paid_on,
            fee,
            share_cap,
            refunded: 0,
            refunds: 0,
            fee_back: 0,
            shared: 0,
            sharings: 0,
            is_finished: false,
        }
    }

    /// Adds a refund.
    ///
    /// # Errors
    /// [`Refused::RefundTooLate`], [`Refused::TooManyRefunds`], [`Refused::RefundExceeded`].
    pub fn refund(self, amount: Amount, today: BusinessDate) -> Result<Self, Refused> {
        let before = if Plant::EndlessRefunds.is_on() { 0 } else { self.refunded };
        let (left, requested) = (self.paid.minor().saturating_sub(before), amount.minor());
        if today.days_since(self.paid_on) > REFUND_DAYS {
            return Err(Refused::RefundTooLate);
        }
        if self.refunds >= REFUNDS_MAX {
            return Err(Refused::TooManyRefunds);
        }
        if requested > left {
            return Err(Refused::RefundExceeded { left, requested });
        }
        let refunded = before.saturating_add(requested);
        let fee_back = half_up(self.fee, refunded, self.paid.minor());
        Ok(Self { refunded, refunds: self.refunds.saturating_add(1), fee_back, ..self })
    }

    /// Adds the shares of one profit-sharing request.
    ///
    /// # Errors
    /// [`Refused::SharingFinished`], [`Refused::TooManyShares`], [`Refused::ShareCapExceeded`].
    pub fn share(self, shares: &[Amount]) -> Result<Self, Refused> {
        if self.is_finished {
            return Err(Refused::SharingFinished);
        }
        if self.sharings >= SHARINGS_MAX || !(1..=RECEIVERS_MAX).contains(&shares.len()) {
            return Err(Refused::TooManyShares);
        }
        let requested = shares.iter().map(|share| share.minor()).fold(0, u64::saturating_add);
        let cap = self.share_cap.floor_of(self.paid.minor()).saturating_sub(self.shared);
        // The shares must total less than the whole payment.
        let whole = self.paid.minor().saturating_sub(1).saturating_sub(self.shared);
        let left = cap.min(whole).min(self.rest().saturating_sub(self.fee_left()));
        if requested > left {
            return Err(Refused::ShareCapExceeded { left, requested });
        }
        let shared = self.shared.saturating_add(requested);
        Ok(Self { shared, sharings: self.sharings.saturating_add(1), ..self })
    }

    /// Takes back a shared amount, which can then be shared again or refunded.
    ///
    /// # Panics
    /// If the amount exceeds what was shared.
    #[must_use]
    pub fn take_back(self, amount: Amount) -> Self {
        let shared = self.shared.checked_sub(amount.minor());
        Self { shared: shared.expect("a returned share is at most what was shared"), ..self }
    }

    /// Releases the rest to the merchant. Also returns the fee to take, in minor units.
    ///
    /// # Errors
    /// [`Refused::SharingFinished`].
    pub fn finish(self) -> Result<(Self, u64), Refused> {
        if self.is_finished {
            return Err(Refused::SharingFinished);
        }
        Ok((Self { is_finished: true, ..self }, self.fee_left().min(self.rest())))
    }

    /// The total refunded to the payer, in minor units.
    #[must_use]
    pub const fn refunded(&self) -> u64 {
        self.refunded
    }

    /// The refunded part of the fee, in minor units.
    #[must_use]
    pub const fn fee_back(&self) -> u64 {
        self.fee_back
    }

    /// The total that partners hold, in minor units.
    #[must_use]
    pub const fn shared(&self) -> u64 {
        self.shared
    }

    #[must_use]
    pub const fn paid_on(&self) -> BusinessDate {
        self.paid_on
    }

    /// Whether the rest was released to the merchant.
    #[must_use]
    pub const fn is_finished(&self) -> bool {
        self.is_finished
    }

    /// The part that is neither refunded nor shared.
    const fn rest(&self) -> u64 {
        self.paid.minor().saturating_sub(self.refunded).saturating_sub(self.shared)
    }

    const fn fee_left(&self) -> u64 {
        self.fee.saturating_sub(self.fee_back)
    }
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn amount(minor: u64) -> Amount {
        Amount::from_minor(minor).unwrap()
    }

    /// 100 yuan, with a fee of 0.6 % and a sharing cap of 30 %.
    fn payment() -> Payment {
        let day = BusinessDate::default();
        Payment::new(amount(10_000), day, 60, Rate::from_ppm(300_000).unwrap())
    }

    fn refund(payment: Payment, minor: u64) -> Result<Payment, Refused> {
        payment.refund(amount(minor), BusinessDate::default())
    }

    fn share(payment: Payment, shares: &[u64]) -> Result<Payment, Refused> {
        payment.share(&shares.iter().copied().map(amount).collect::<Vec<_>>())
    }

    #[test]
    fn the_fee_goes_back_with_the_refunds() {
        let mut fees = vec![0];
        let mut now = payment();
        for part in [3_333, 3_333, 3_334] {
            now = refund(now, part).unwrap();
            fees.push(now.fee_back());
        }
        assert_eq!(fees, [0, 20, 40, 60]);
        let refused = Refused::RefundExceeded { left: 0, requested: 1 };
        assert_eq!(refund(now, 1), Err(refused));
    }

    #[test]
    fn of_two_refunds_that_are_too_much_together_one_succeeds() {
        let after = refund(payment(), 6_000).unwrap();
        let refused = Refused::RefundExceeded { left: 4_000, requested: 6_000 };
        assert_eq!(refund(after, 6_000), Err(refused));
    }

    #[test]
    fn refunds_are_limited_in_number_and_time() {
        let many = (0..REFUNDS_MAX).try_fold(payment(), |now, _| refund(now, 1)).unwrap();
        assert_eq!(refund(many, 1), Err(Refused::TooManyRefunds));
        let on = |day| payment().refund(amount(1), BusinessDate::default().plus_days(day));
        assert!(on(365).is_ok());
        assert_eq!(on(366), Err(Refused::RefundTooLate));
    }

    #[test]
    fn sharing_leaves_the_rest_to_the_merchant() {
        let shared = share(payment(), &[1_800, 1_200]).unwrap();
        let refused = Refused::ShareCapExceeded { left: 0, requested: 1 };
        assert_eq!(share(shared, &[1]), Err(refused));
        let (finished, fee) = shared.finish().unwrap();
        assert_eq!((finished.rest(), fee), (7_000, 60));
        assert_eq!(share(finished, &[1]), Err(Refused::SharingFinished));
        assert_eq!(finished.finish(), Err(Refused::SharingFinished));
    }

    #[test]
    fn the_whole_payment_cannot_be_shared() {
        let (all, day) = (Rate::from_ppm(1_000_000).unwrap(), BusinessDate::default());
        let free = Payment::new(amount(100), day, 0, all);
        let refused = Refused::ShareCapExceeded { left: 99, requested: 100 };
        assert_eq!(share(free, &[100]), Err(refused));
        let refused = Refused::ShareCapExceeded { left: 0, requested: 1 };
        assert_eq!(share(share(free, &[99]).unwrap(), &[1]), Err(refused));
    }

    #[derive(Clone, Copy, Debug)]
    enum Step {
        Refund(u64),
        Share(u64),
        TakeBack(u64),
    }

    fn step() -> impl Strategy<Value = Step> {
        prop_oneof![
            (1..4_000_u64).prop_map(Step::Refund),
            (1..4_000_u64).prop_map(Step::Share),
            (1..4_000_u64).prop_map(Step::TakeBack),
        ]
    }

    proptest! {
        /// I9 holds for any sequence of requests.
        #[test]
        fn no_more_goes_out_than_came_in(steps in proptest::collection::vec(step(), 0..80)) {
            let (mut now, mut out, mut shared) = (payment(), 0, 0);
            for step in steps {
                let (next, minor) = match step {
                    Step::Refund(minor) => (refund(now, minor), minor),
                    Step::Share(minor) => (share(now, &[minor]), minor),
                    Step::TakeBack(minor) => {
                        let minor = minor.min(shared);
                        if minor > 0 {
                            now = now.take_back(amount(minor));
                            (shared, out) = (shared - minor, out - minor);
                        }
                        continue;
                    }
                };
                let Ok(next) = next else { continue };
                if matches!(step, Step::Share(_)) {
                    shared += minor;
                }
                (now, out) = (next, out + minor);
            }
            prop_assert!(now.refunded() <= 10_000 && shared <= 3_000);
            prop_assert_eq!(now.rest(), 10_000_u64.saturating_sub(out));
            prop_assert!(now.finish().unwrap().1 <= now.rest());
        }
    }
}
