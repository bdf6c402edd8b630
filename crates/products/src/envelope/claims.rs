//! Decides claims on an envelope's stored body, without decoding its shares.

use ledger::{AccountId, AccountKind, NewShare, Order, OrderId, Payout, Rejection, Time};

use super::stored::InPlace;
use super::{Opening, Share};
use crate::event::EventKind;

/// Reserved ids and order ids are not accounts on any shard.
#[inline]
#[must_use]
pub fn can_receive(receiver: AccountId) -> bool {
    !AccountKind::reserves(receiver) && OrderId::of_payee(receiver).is_none()
}

/// An envelope, as claims see it.
#[derive(Debug)]
pub struct Claims<'a>(InPlace<'a>);

impl<'a> Claims<'a> {
    /// # Panics
    /// If the order is not an envelope.
    #[must_use]
    pub fn of(order: &'a Order) -> Self {
        Self(InPlace::read(&order.body).expect("a stored envelope body decodes"))
    }

    /// `None` if the envelope is not paid.
    #[must_use]
    pub fn shares_left(&self) -> Option<usize> {
        let InPlace { head, opened, .. } = &self.0;
        head.is_paid.then(|| head.envelope.shares.saturating_sub(opened.len()))
    }

    /// The accounts that have a share.
    pub fn receivers(&self) -> impl Iterator<Item = AccountId> {
        self.0.opened.iter().map(|share| share.receiver)
    }

    pub(super) fn open(&self, receiver: AccountId, now: Time) -> Result<Opening, Rejection> {
        let InPlace { head, opened, .. } = &self.0;
        if !can_receive(receiver) {
            return Err(Rejection::AccountNotFound);
        }
        if !head.is_paid {
            return Err(Rejection::OrderNotFound);
        }
        head.envelope.open_after(opened, receiver, now)
    }

    /// Commits the share that [`Self::open`] has just returned.
    pub(super) fn take(&self, share @ Share { receiver, amount }: Share) -> NewShare {
        let head = &self.0.head;
        let left = head.envelope.left.checked_sub(amount.minor());
        let left = left.expect("I5: an envelope has no more than its total");
        let emptied = || EventKind::EnvelopeEmptied { total: head.envelope.total }.to(head.sender);
        NewShare {
            payout: Payout { receiver, amount },
            agreed_at: head.envelope.expires_at.minus_ms(head.open_ms()),
            body: self.0.with_share(share, left),
            last: (left == 0).then(emptied).flatten(),
        }
    }
}
