//! Usage counters for a customer's limits.
//!
//! An order counts from its creation, in the day, month or year in which it was created. It is
//! released if it ends without moving money (I8).

use bincode::{Decode, Encode};
use ledger::{Limit, codec};

use super::action::Portion;
use super::cards::EntryId;
use super::cycle::Attempt;
use crate::message::consent::AuthorizationId;
use crate::message::household::LinkId;
use crate::message::service_order::Ticket;
use crate::model::calendar::BusinessDate;
use crate::model::refused::Refused;
use crate::model::used::Used;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Count {
    /// All payments, repayments and withdrawals in a day.
    Out,
    /// Repayments and withdrawals in a day.
    Moved,
    /// Repayments funded by another card in a month. A quota of these is free of charge.
    ByCard,
    /// Repayments to other people's cards in a month.
    Others,
    /// Payments by static QR code in a day.
    StaticCodes,
    /// Payments by other codes in a day.
    Codes,
    /// Payments from the account's balance in a year.
    Year,
    /// Lifetime payments from the account's balance.
    Ever,
    /// Top-ups of a protected wallet in a year.
    TopUpsYear,
    /// All top-ups of a protected wallet.
    TopUpsEver,
    /// Payments verified by a one-time code in a day.
    OneTimeCode,
    /// Payments verified by face or fingerprint in a day.
    Biometric,
    /// Payments under a standing authorization in a day.
    Standing(AuthorizationId),
    /// Bills that a link's mandates have paid in a month.
    Bills(LinkId),
}

/// A counter, with the name and the size of its limit.
pub(super) type Cap = (Count, (Limit, u64));

/// Where a completed debit was counted.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Committed {
    on: BusinessDate,
    counts: Vec<Count>,
}

impl Count {
    /// Whether two dates fall in the same period of this counter.
    fn is_same(self, one: BusinessDate, other: BusinessDate) -> bool {
        if one == other {
            return true;
        }
        match self {
            Self::Out
            | Self::Moved
            | Self::StaticCodes
            | Self::Codes
            | Self::OneTimeCode
            | Self::Biometric
            | Self::Standing(_) => false,
            Self::ByCard | Self::Others | Self::Bills(_) => one.month() == other.month(),
            Self::Year | Self::TopUpsYear => one.year() == other.year(),
            Self::Ever | Self::TopUpsEver => true,
        }
    }
}

/// The usage in a counter's latest period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
struct Counter {
    count: Count,
    /// Any date in that period.
    on: BusinessDate,
    used: Used,
}

/// A customer's counters, at most one of each kind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Counters(Vec<Counter>);

/// The counters that an order reserved. The order stores this as a note, and returns it to the
/// customer record when it ends.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Counted {
    on: BusinessDate,
    pub(super) minor: u64,
    counts: Vec<Count>,
    pub(super) origin: Origin,
}

impl Counted {
    /// Whether it is money that the customer has spent or sent to a card, and so is in the wallet's profile.
    pub(super) fn is_spending(&self) -> bool {
        self.counts.contains(&Count::Out)
    }
}

/// What initiated an order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Origin {
    /// The autopay attempt that created it, if any.
    pub(super) attempt: Option<Attempt>,
    /// How the customer chose its amount.
    pub(super) portion: Option<Portion>,
    pub(super) requester: Option<Requester>,
}

/// The requester of an order, from feature level 2 on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) enum Requester {
    Plan(EntryId),
    ServiceOrder(Ticket),
}

impl Origin {
    pub(super) const fn requested(portion: Option<Portion>) -> Self {
        Self { attempt: None, portion, requester: None }
    }

    pub(super) fn autopay(attempt: Attempt) -> Self {
        Self { attempt: Some(attempt), ..Self::default() }
    }

    pub(super) const fn planned(entry: EntryId) -> Self {
        Self { attempt: None, portion: None, requester: Some(Requester::Plan(entry)) }
    }

    pub(super) const fn service_order(ticket: Ticket) -> Self {
        Self { attempt: None, portion: None, requester: Some(Requester::ServiceOrder(ticket)) }
    }

    pub(super) const fn entry(&self) -> Option<EntryId> {
        if let Some(Requester::Plan(entry)) = self.requester { Some(entry) } else { None }
    }

    pub(super) const fn ticket(&self) -> Option<Ticket> {
        if let Some(Requester::ServiceOrder(ticket)) = self.requester { Some(ticket) } else { None }
    }
}

impl Counters {
    /// The usage in the period that contains `date`.
    #[must_use]
    pub fn used(&self, count: Count, date: BusinessDate) -> Used {
        let mut same = self.0.iter().filter(|one| one.count == count);
        let same = same.find(|one| count.is_same(one.on, date));
        same.map_or(Used::NONE, |one| one.used)
    }

    /// Reserves an amount against every limit, or against none.
    ///
    /// # Errors
    /// [`Refused::LimitExceeded`] names the limit with the least room.
    pub(super) fn count(
        &mut self,
        today: BusinessDate,
        minor: u64,
        limits: &[(Count, (Limit, u64))],
    ) -> Result<Counted, Refused> {
        let left = |(count, (limit, most)): &(Count, (Limit, u64))| {
            (most.saturating_sub(self.used(*count, today).sum()), *limit)
        };
        let tightest = limits.iter().map(left).min_by_key(|(left, _)| *left);
        if let Some((left, limit)) = tightest.filter(|(left, _)| minor > *left) {
            return Err(Refused::LimitExceeded { limit, left, requested: minor });
        }
        for &(count, (limit, most)) in limits {
            let used = self.used(count, today).reserve(minor, limit, most)?;
            self.0.retain(|one| one.count != count);
            self.0.push(Counter { count, on: today, used });
        }
        let counts = limits.iter().map(|(count, _)| *count).collect();
        Ok(Counted { on: today, minor, counts, origin: Origin::default() })
    }

    /// Reserves what the lost cluster had, whatever the limits, unless a counter has reached a later period.
    pub(super) fn count_again(&mut self, Counted { on, minor, counts, .. }: &Counted) {
        for &count in counts {
            let is_later =
                |one: &Counter| one.count == count && one.on > *on && !count.is_same(one.on, *on);
            if !self.0.iter().any(is_later) {
                _ = self.count(*on, *minor, &[(count, (Limit::Day, u64::MAX))]);
            }
        }
    }

    /// Completes a debit at once.
    pub(super) fn commit(&mut self, counted: Counted) -> Committed {
        self.end(&counted, true);
        Committed { on: counted.on, counts: counted.counts }
    }

    /// Subtracts part of a completed debit from the periods in which it was counted.
    pub(super) fn give_back(&mut self, Committed { on, counts }: &Committed, minor: u64) {
        for one in &mut self.0 {
            if counts.contains(&one.count) && one.count.is_same(one.on, *on) {
                one.used = one.used.give_back(minor);
            }
        }
    }

    pub(super) fn remove(&mut self, count: Count) {
        self.0.retain(|one| one.count != count);
    }

    /// Commits an ended order's reservation if its money moved, and releases it otherwise. Only the
    /// periods in which the order was created change.
    pub(super) fn end(&mut self, Counted { on, minor, counts, .. }: &Counted, has_moved: bool) {
        for one in &mut self.0 {
            // The note comes back in a repayment's terms, which may claim more than was reserved.
            let is_reserved = one.used.reserved() >= *minor;
            if counts.contains(&one.count) && one.count.is_same(one.on, *on) && is_reserved {
                let Counter { used, .. } = *one;
                one.used = if has_moved { used.commit(*minor) } else { used.release(*minor) };
            }
        }
    }
}

impl Counted {
    /// Splits off the counters of the account class's limits.
    pub(super) fn split_off_class(&mut self) -> Self {
        let class = self.counts.extract_if(.., |count| matches!(count, Count::Ever | Count::Year));
        Self { counts: class.collect(), origin: Origin::default(), ..*self }
    }

    /// Encodes the note that the order stores.
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(48);
        codec::put_hot(self, &mut bytes);
        bytes
    }

    pub(super) fn read(note: &[u8]) -> Option<Self> {
        codec::get_hot(note).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NO_LIMIT: (Limit, u64) = (Limit::Day, u64::MAX);

    #[test]
    fn each_period_is_counted_by_itself() {
        let mut counters = Counters::default();
        let limits = [(Count::Moved, NO_LIMIT), (Count::Year, (Limit::Year, 1_000))];
        // 1970-12-31 and the first day of the next year.
        let (last, first) =
            (BusinessDate::default().plus_days(364), BusinessDate::default().plus_days(365));
        let counted = counters.count(last, 600, &limits).unwrap();
        let refused = Refused::LimitExceeded { limit: Limit::Year, left: 400, requested: 401 };
        assert_eq!(counters.count(last, 401, &limits), Err(refused));
        assert_eq!(counters.used(Count::Moved, last).sum(), 600, "a refusal is not counted");
        let later = counters.count(first, 1_000, &limits).unwrap();
        // Its day and year have passed, so releasing it frees nothing.
        counters.end(&counted, false);
        assert_eq!(counters.used(Count::Year, first).sum(), 1_000);
        counters.end(&later, false);
        assert_eq!(counters.used(Count::Year, first).sum(), 0);
    }

    #[test]
    fn the_limit_that_leaves_the_least_is_named() {
        let mut counters = Counters::default();
        let limits = [(Count::Out, (Limit::User, 500)), (Count::Moved, (Limit::Day, 300))];
        let refused = Refused::LimitExceeded { limit: Limit::Day, left: 300, requested: 700 };
        assert_eq!(counters.count(BusinessDate::default(), 700, &limits), Err(refused));
    }

    /// A repayment stores this note in its terms, so these bytes of feature level 1 never change.
    #[test]
    fn a_stored_note_keeps_its_bytes() {
        let stored = [
            &20_401_u32.to_le_bytes()[..],
            &5_002_u64.to_le_bytes(),
            &[2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1],
            &0x138b_u64.to_le_bytes(),
            &5_004_u64.to_le_bytes(),
            &[6, 1, 1, 2, 0, 0, 0],
        ]
        .concat();
        let note = Counted::read(&stored).unwrap();
        assert_eq!(note.encode(), stored);
        let shown = format!("{note:?}");
        for part in [
            "on: 2025-11-09, minor: 5002, counts: [Out, Moved]",
            "card: card_000000000000138b, began: Time(5004), tries: 6, is_by_card: true",
            "Some(Partial)",
        ] {
            assert!(shown.contains(part), "{shown}");
        }
    }
}
