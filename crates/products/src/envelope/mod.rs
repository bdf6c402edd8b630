//! Red envelopes 红包: one sender, up to a hundred shares, and many receivers who each claim at most
//! one.
//!
//! The sender pays the whole amount in advance. Claims are ordered by the log: the first request
//! gets the next share, and its amount is fixed in that entry. A lucky envelope draws the amount
//! from a secret stored with the envelope, so it is unpredictable, yet the same on every replica.
//!
//! Invariants (I5):
//! - The total equals what was claimed plus what is left.
//! - Each receiver has one share, and a repeated claim returns the same share.
//! - A share is at least one minor unit and at most [`SHARE_MAX`].
//! - An envelope is expired from the millisecond of its deadline, and what is left returns to the
//!   sender.

mod claims;
mod draw;
mod level;
mod opened;
mod order;
mod stored;

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Plant, Rejection, Time};

pub use claims::{Claims, can_receive};
pub use draw::{Secret, lucky_share};
pub(crate) use order::Envelopes;
pub use order::{Action, Body, NewEnvelope, PAY_MS, Split, Terms, receiver};

pub use crate::model::ids::on_shard_of;

use crate::division;
use crate::model::ids::digest;
use opened::Opened;

/// The largest share, in minor units: 200 yuan.
pub const SHARE_MAX: u64 = 20_000;

pub const SHARES_MAX: usize = 100;

/// The default and maximum lifetime of a paid envelope: 24 hours of log time.
pub const OPEN_MS: u64 = 24 * 60 * 60 * 1_000;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Division {
    /// Equal shares 普通红包. The last one also gets the remainder.
    Even,
    /// Random shares 拼手气红包.
    Lucky(Secret),
    /// A fixed amount for each named receiver 专属红包.
    Directed(Vec<Share>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Share {
    pub receiver: AccountId,
    pub amount: Amount,
}

/// Identifies named shares, in whatever order they are listed.
#[must_use]
pub fn digest_of(named: &[Share]) -> u128 {
    let mut shares: Vec<_> =
        named.iter().map(|share| (share.receiver.to_u128(), share.amount.minor())).collect();
    shares.sort_unstable();
    digest(&("paycore/envelope-receivers", shares))
}

/// The result of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Opening {
    /// The receiver's first claim. [`Envelope::keep`] commits it.
    New(Share),
    /// The share that the receiver has already claimed.
    Again(Share),
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Envelope {
    total: Amount,
    shares: usize,
    division: Division,
    expires_at: Time,
    left: u64,
    opened: Opened<Vec<u8>>,
}

impl Envelope {
    /// Creates an envelope of 1 to [`SHARES_MAX`] shares. A directed one has one share for each
    /// named receiver.
    ///
    /// # Errors
    /// [`Rejection::EnvelopeIndivisible`] if a share would be below one minor unit or above
    /// [`SHARE_MAX`], or if named shares repeat a receiver or do not add up to the total.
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

    /// Computes the result of a claim, without changing the envelope.
    ///
    /// # Errors
    /// [`Rejection::EnvelopeEmpty`], [`Rejection::EnvelopeExpired`] or
    /// [`Rejection::EnvelopeForOthers`], checked in that order.
    ///
    /// # Panics
    /// If what is left cannot be divided (I5).
    pub fn open(&self, receiver: AccountId, now: Time) -> Result<Opening, Rejection> {
        self.open_after(&self.opened, receiver, now)
    }

    /// [`Self::open`], with the claimed shares taken from elsewhere.
    fn open_after(
        &self,
        opened: &Opened<impl AsRef<[u8]>>,
        receiver: AccountId,
        now: Time,
    ) -> Result<Opening, Rejection> {
        let own = opened.of(receiver);
        if let Some(share) = own.filter(|_| !Plant::SecondShare.is_on()) {
            return Ok(Opening::Again(share));
        }
        if opened.len() == self.shares {
            return Err(Rejection::EnvelopeEmpty);
        }
        if self.expires_at <= now {
            return Err(Rejection::EnvelopeExpired);
        }
        let index = opened.len();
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

    /// Commits the share that [`Self::open`] has just returned.
    ///
    /// # Panics
    /// If too little money or no share is left (I5).
    pub fn keep(&mut self, share: Share) {
        assert!(self.opened.len() < self.shares, "I5: an envelope has no more shares than it had");
        let left = self.left.checked_sub(share.amount.minor());
        self.left = left.expect("I5: an envelope has no more than its total");
        self.opened.0.extend(opened::bytes(share));
    }

    /// The refund due to the sender: what is left once the envelope has expired.
    #[must_use]
    pub fn refund(&self, now: Time) -> Option<Amount> {
        (self.expires_at <= now).then(|| Amount::from_minor(self.left).ok()).flatten()
    }

    #[must_use]
    pub const fn total(&self) -> Amount {
        self.total
    }

    #[must_use]
    pub const fn shares(&self) -> usize {
        self.shares
    }

    #[must_use]
    pub const fn division(&self) -> &Division {
        &self.division
    }

    /// The unclaimed amount, in minor units.
    #[must_use]
    pub const fn left(&self) -> u64 {
        self.left
    }

    /// The first millisecond at which the envelope is expired.
    #[must_use]
    pub const fn expires_at(&self) -> Time {
        self.expires_at
    }

    /// The claimed shares, oldest first.
    pub fn opened(&self) -> impl Iterator<Item = Share> {
        self.opened.iter()
    }

    /// The largest share so far 手气最佳. The earlier claim wins a tie.
    #[must_use]
    pub fn luckiest(&self) -> Option<Share> {
        let mut shares = self.opened.iter();
        let first = shares.next()?;
        Some(
            shares.fold(first, |best, share| if share.amount > best.amount { share } else { best }),
        )
    }
}

/// Whether the named shares add up to the total, have distinct receivers, and are within the cap.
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
