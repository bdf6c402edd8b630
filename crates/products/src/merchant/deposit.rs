//! Deposits for refunds. A charge in a remote bucket cannot draw on its merchant's account.
//!
//! The charge rejects a refund that it cannot cover, and names the missing amount. The merchant
//! deposits that, and retries. The refund itself thus stays one decision in one entry. A deposit
//! belongs to the merchant until a refund uses it, and is returned if none does.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Movement, Order, Payout, Present, Rejection, Step, Time};

use super::body::Body;

/// How long a deposit waits for its refund: longer than an election. A later refund deposits again.
pub const DEPOSIT_MS: u64 = 5_000;

/// The merchant's money that a charge holds for refunds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Deposit {
    /// The amount, in minor units.
    pub(super) minor: u64,
    /// When the deposit is returned.
    pub(super) until: Time,
}

/// Takes a deposit, unless the charge would then hold more than can still be refunded.
pub(super) fn take(
    order: &Order,
    from: AccountId,
    amount: Amount,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    let mut body = Body::upgraded(order, present);
    let (_, payment) = body.paid.ok_or(Rejection::OrderNotPayable)?;
    let refundable = body.terms.amount.minor().saturating_sub(payment.refunded());
    let minor = body.deposit.map_or(0, |held| held.minor).saturating_add(amount.minor());
    if from != body.terms.merchant || minor > refundable || !body.has_details {
        return Err(Rejection::OrderNotPayable);
    }
    let until = present.now.plus_ms(DEPOSIT_MS);
    body.deposit = Some(Deposit { minor, until });
    Ok(body.step(order.due))
}

pub(super) fn give_back(mut body: Body, due: Time) -> Step {
    let receiver = body.terms.merchant;
    let unused = Amount::from_minor(body.take_deposit(u64::MAX)).ok();
    body.step(due).post(Movement::refund(unused.map(|amount| Payout { receiver, amount })))
}
