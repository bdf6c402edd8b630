//! A lost card payment that its payee had refused, and whose money had gone back to the card.
//!
//! Its payer was told that it had failed, and may have paid in another way. But the restored payee may well take it. So a
//! [recovery](super::recovery) first *announces* every such return under the return's own id, where the payment looks before it goes on
//! to its payee. The return then replaces its announcement.

use ledger::{Order, OrderId, Present, RETENTION_MS, Rejection, Step};

use super::note::Note;
use super::order::{Body, Terms};
use super::unnoted;
use crate::bank::Word;
use crate::event::repayment::Kind;

impl Terms {
    /// The refused payment whose money these terms send back.
    #[must_use]
    pub fn returned_payment(&self) -> Option<OrderId> {
        let (payment, note) = self.counted.as_ref().filter(|_| self.kind == Kind::Refund)?;
        (!note.is_empty() && self.customer().is_none()).then_some(*payment)
    }
}

impl Body {
    pub(super) fn announces_return(&self) -> bool {
        self.recovery.is_returned && self.terms.kind == Kind::Refund
    }
}

/// # Errors
/// [`Rejection::OrderExists`] if the cluster has the return or its announcement.
pub(super) fn announce(
    order: &Order,
    note: Note,
    word: Word,
    present: Present<'_>,
) -> Result<Step, Rejection> {
    if !order.body.is_empty() {
        return Err(Rejection::OrderExists);
    }
    if note.terms.returned_payment().is_none() || note.terms.account.slot() != order.id.slot() {
        return Err(Rejection::InvalidCommand);
    }
    let mut body = Body::new(note.terms, None, present.now);
    body.recovery.is_returned = true;
    body.recovery.returned = if word == Word::Declined { 0 } else { body.terms.amount.minor() };
    // Nothing replaces it if the bank has declined the return, and a payment may wait this long for its wallet.
    Ok(body.step(present.now.plus_ms(RETENTION_MS)))
}

/// The step in place of paying the payee, if the lost cluster has returned the payment.
pub(super) fn refuse_again(order: &Order, body: &Body, present: Present<'_>) -> Option<Step> {
    let is_recovered = body.recovery.must_keep_money() && order.balance == 0;
    let course = body.course.filter(|_| is_recovered)?.paying()?.paid(false);
    let mut body = Body { course: Some(course), ..body.clone() };
    if !body.recovery.is_returned {
        let mut others = unnoted::waiting(body.terms.account, present).map(Body::of);
        let announced = others.find(|it| it.terms.returned_payment() == Some(order.id))?;
        body.recovery.returned = announced.recovery.returned;
    }
    (body.recovery.is_returned, body.recovery.keeps_money) = (true, true);
    Some(body.step(present.now.plus_ms(1)))
}
