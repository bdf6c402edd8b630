//! The messages that take a lost bank payment through its recovery.

use bincode::{Decode, Encode};
use ledger::{Amount, Effect, OrderId, Rejection, codec};

/// A message to a bank payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum ToPayment {
    /// Runs the next step. A payment sends it to itself, and a credit line once it has the payment's activity.
    Continue,
    /// The sender is a refund of this payment, which the lost cluster has sent to the card.
    LostRefund(Amount),
    /// Answers [`Self::LostRefund`] with the part that the wallet has received, in minor units.
    RefundInWallet(u64),
    /// As [`Self::LostRefund`], of a payment that its payee had refused.
    LostReturn(Amount),
}

impl ToPayment {
    pub(crate) fn to(self, order: OrderId) -> Effect {
        let mut bytes = Vec::with_capacity(12);
        codec::put_hot(&self, &mut bytes);
        Effect::Send(order, bytes)
    }

    pub(crate) fn read(bytes: &[u8]) -> Result<Self, Rejection> {
        codec::get_hot(bytes).map_err(|_| Rejection::InvalidCommand)
    }
}

/// Asks a closure to cover a case of its wallet. A payment's other message to a closure begins with an amount, which is never zero.
pub(crate) fn pay_case(closure: OrderId, case: OrderId) -> Effect {
    let mut bytes = Vec::with_capacity(24);
    codec::put_hot(&(0_u64, case), &mut bytes);
    Effect::Send(closure, bytes)
}

/// The case that [`pay_case`] has named.
pub(crate) fn case_to_pay(bytes: &[u8]) -> Option<OrderId> {
    let (zero, case): (u64, OrderId) = codec::get_hot(bytes).ok()?;
    (zero == 0).then_some(case)
}
