//! Red envelopes 红包: one sender, up to a hundred shares, and a rush of people who each open one at the most.
//!
//! The money left the sender when the envelope was made. Opening it is a decision at one place in the log: whoever's request
//! stands there first gets the next share, and its amount is fixed then and there. In a lucky envelope the amount is drawn
//! from a secret that came with the envelope, so nobody can tell it beforehand, and every replica draws the same.
//!
//! Invariants (I5): the total is what was opened and what is left; each receiver has one share, and asking again shows him
//! the same; a share has at least one minor unit and at most [`SHARE_MAX`]; at the very millisecond of its deadline an envelope
//! has expired, and what is left goes back to the sender.

mod draw;
mod opened;
mod order;
mod stored;

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Plant, Rejection, Time};

pub use draw::{Secret, lucky_share};
pub(crate) use order::Envelopes;
pub use order::{Action, Body, NewEnvelope, PAY_MS, Split, Terms, receiver};

use crate::division;
use opened::Opened;

/// The most that one share may have, in minor units: 200 yuan.
pub const SHARE_MAX: u64 = 20_000;

/// Shares of one envelope at the most.
pub const SHARES_MAX: usize = 100;

/// How long an envelope may be opened, unless its sender says less: 24 hours in log time.
pub const OPEN_MS: u64 = 24 * 60 * 60 * 1_000;

/// How an envelope is divided.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Division {
    /// Into equal shares 普通红包; the last one has what cannot be divided.
    Even,
    /// By chance 拼手气红包.
    Lucky(Secret),
    /// Among people who are named, each with his amount 专属红包.
    Directed(Vec<Share>),
}

/// What somebody has of an envelope.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Share {
    /// Who.
    pub receiver: AccountId,
    /// How much.
    pub amount: Amount,
}

/// What opening an envelope comes to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Opening {
    /// A share for somebody who had none: [`Envelope::keep`] takes it out.
    New(Share),
    /// The share that he has opened before.
    Again(Share),
}

/// An envelope that was paid for.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Envelope {
    total: Amount,
    shares: usize,
    division: Division,
    expires_at: Time,
    left: u64,
    opened: Opened,
}

impl Envelope {
    /// An envelope of a number of shares, 1 … [`SHARES_MAX`]. A directed one has as many as it names receivers.
    ///
    /// # Errors
    /// [`Rejection::EnvelopeIndivisible`] when a share could not have at least one minor unit and at most [`SHARE_MAX`], or the
    /// receivers who are named do not have the total between them, once each.
    pub fn new(
        total: Amount,
        shares: usize,
        division: Division,
        now: Time,
    ) -> Result<Self, Rejection> {
        let count = u64::try_from(shares).unwrap_or(u64::MAX);
        let is_divisible = (1..=SHARES_MAX).contains(&shares)
            && total.minor() >= count
            && match &division {
                Division::Even => {
                    division::part(total.minor(), count, count.saturating_sub(1)) <= SHARE_MAX
                }
                Division::Lucky(_) => total.minor() <= count.saturating_mul(SHARE_MAX),
                Division::Directed(named) => named.len() == shares && is_whole(total, named),
            };
        if !is_divisible {
            return Err(Rejection::EnvelopeIndivisible);
        }
        let (expires_at, left) = (now.plus_ms(OPEN_MS), total.minor());
        Ok(Self { total, shares, division, expires_at, left, opened: Opened::default() })
    }

    /// What somebody gets who opens it now. Nothing has changed yet.
    ///
    /// # Errors
    /// [`Rejection::EnvelopeEmpty`], also when it has expired as well; [`Rejection::EnvelopeExpired`];
    /// [`Rejection::EnvelopeForOthers`].
    ///
    /// # Panics
    /// When what is left cannot be divided (I5).
    pub fn open(&self, receiver: AccountId, now: Time) -> Result<Opening, Rejection> {
        let own = self.opened.of(receiver);
        if let Some(share) = own.filter(|_| !Plant::SecondShare.is_on()) {
            return Ok(Opening::Again(share));
        }
        if self.opened.len() == self.shares {
            return Err(Rejection::EnvelopeEmpty);
        }
        if self.expires_at <= now {
            return Err(Rejection::EnvelopeExpired);
        }
        let index = self.opened.len();
        let count = |len: usize| u64::try_from(len).expect("at most a hundred");
        let minor = match &self.division {
            Division::Even => division::part(self.total.minor(), count(self.shares), count(index)),
            Division::Lucky(secret) => {
                let shares_left = count(self.shares.saturating_sub(index));
                lucky_share(self.left, shares_left, SHARE_MAX, secret.draw(count(index)))
            }
            Division::Directed(named) => {
                let own = named.iter().find(|share| share.receiver == receiver);
                own.ok_or(Rejection::EnvelopeForOthers)?.amount.minor()
            }
        };
        let amount = Amount::from_minor(minor).expect("I5: no share is empty");
        Ok(Opening::New(Share { receiver, amount }))
    }

    /// Takes out the share that [`Self::open`] has just named.
    ///
    /// # Panics
    /// When there is not so much left, or no share (I5).
    pub fn keep(&mut self, share: Share) {
        assert!(self.opened.len() < self.shares, "I5: an envelope has no more shares than it had");
        let left = self.left.checked_sub(share.amount.minor());
        self.left = left.expect("I5: an envelope has no more than its total");
        self.opened.push(share);
    }

    /// What its sender gets back at a log time: what is left when it has expired, and before that nothing.
    #[must_use]
    pub fn refund(&self, now: Time) -> Option<Amount> {
        (self.expires_at <= now).then(|| Amount::from_minor(self.left).ok()).flatten()
    }

    /// What it was made with.
    #[must_use]
    pub const fn total(&self) -> Amount {
        self.total
    }

    /// How many shares it was made with.
    #[must_use]
    pub const fn shares(&self) -> usize {
        self.shares
    }

    /// How it is divided.
    #[must_use]
    pub const fn division(&self) -> &Division {
        &self.division
    }

    /// What nobody has opened yet, in minor units.
    #[must_use]
    pub const fn left(&self) -> u64 {
        self.left
    }

    /// When it expires: at this very millisecond it has.
    #[must_use]
    pub const fn expires_at(&self) -> Time {
        self.expires_at
    }

    /// The shares that were opened, in that order.
    pub fn opened(&self) -> impl Iterator<Item = Share> {
        self.opened.iter()
    }

    /// The greatest share so far 手气最佳; of equal ones the one that was opened first.
    #[must_use]
    pub fn luckiest(&self) -> Option<Share> {
        let mut shares = self.opened.iter();
        let first = shares.next()?;
        Some(
            shares.fold(first, |best, share| if share.amount > best.amount { share } else { best }),
        )
    }
}

/// Whether these have the total between them, each of them once, and none of them too much.
fn is_whole(total: Amount, named: &[Share]) -> bool {
    let sum = named.iter().map(|share| u128::from(share.amount.minor())).sum::<u128>();
    let mut receivers: Vec<AccountId> = named.iter().map(|share| share.receiver).collect();
    receivers.sort_unstable();
    receivers.dedup();
    sum == u128::from(total.minor())
        && receivers.len() == named.len()
        && named.iter().all(|share| share.amount.minor() <= SHARE_MAX)
}

#[cfg(test)]
#[allow(clippy::arithmetic_side_effects, reason = "tests count small things")]
mod tests;
