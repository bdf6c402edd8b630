//! The preconditions for opening a score.

use bincode::{Decode, Encode};
use jiff::civil::Date;
use ledger::{AccountId, Order, Present, Rejection};

use super::action::{ID_BYTES_MAX, Inputs};
use super::message::record_id;
use super::stored::encoded;
use crate::calendar::BusinessDate;
use crate::customer::{self, wallet};
use crate::tables::ScoreTable;

/// An earlier year of birth is assumed to be a typo.
const BIRTH_YEAR_MIN: i16 = 1900;

/// A date of birth. Unlike a business date, it can be before 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct BirthDate {
    year: i16,
    month: i8,
    day: i8,
}

impl BirthDate {
    /// Reads `YYYY-MM-DD`, from 1900 on.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let date: Date = text.parse().ok()?;
        let born = Self { year: date.year(), month: date.month(), day: date.day() };
        (born.year >= BIRTH_YEAR_MIN && date.to_string() == text).then_some(born)
    }

    /// Completed years. `None` if the date is in the future.
    #[must_use]
    pub fn age(self, today: BusinessDate) -> Option<u64> {
        let today = today.civil();
        let is_before_birthday = (today.month(), today.day()) < (self.month, self.day);
        today.year().checked_sub(self.year)?.checked_sub(is_before_birthday.into())?.try_into().ok()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    pub account: AccountId,
    /// It is checked, and not kept in the record.
    pub born: BirthDate,
    /// The id of a guardian's consent, or empty.
    pub guardian_consent: String,
    pub inputs: Inputs,
}

encoded!(Terms);

impl Terms {
    pub(super) fn check(&self, order: &Order, present: Present<'_>) -> Result<(), Rejection> {
        let is_valid = order.id == record_id(order.tenant, self.account)
            && self.guardian_consent.len() <= ID_BYTES_MAX
            && self.inputs.is_valid();
        let age = self.born.age(BusinessDate::at(present.now));
        let age = age.filter(|_| is_valid).ok_or(Rejection::InvalidCommand)?;
        if present.account(self.account).is_none_or(|account| account.tenant != order.tenant) {
            return Err(Rejection::AccountNotFound);
        }
        let table = ScoreTable::at(present.directory, present.now);
        if table.requires_verification {
            let record = present.open_order(wallet::record_id(order.tenant, self.account));
            check_verified(&customer::Body::of(record.ok_or(Rejection::ScoreNameNeeded)?))?;
        }
        let is_of_age = (table.age_min.into()..=table.age_max.into()).contains(&age);
        if !is_of_age && self.guardian_consent.is_empty() {
            return Err(Rejection::GuardianConsentNeeded { age });
        }
        Ok(())
    }
}

fn check_verified(customer: &customer::Body) -> Result<(), Rejection> {
    if !customer.identity.is_name_checked {
        Err(Rejection::ScoreNameNeeded)
    } else if !customer.identity.is_face_checked {
        Err(Rejection::ScoreFaceNeeded)
    } else if customer.cards.iter().all(|card| card.is_others) {
        Err(Rejection::ScoreCardNeeded)
    } else {
        Ok(())
    }
}
