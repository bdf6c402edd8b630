//! The limits of a wallet, and what is left of them.

use ledger::{Currency, Directory, Limit, Order, Present, Rejection, Time};

use crate::customer::Count;
use crate::customer::body::Body;
use crate::customer::counters::{Cap, Counted};
use crate::customer::owner::Others;
use crate::message::consent::Method;
use crate::model::calendar::BusinessDate;
use crate::tables::{Authorizations, Cards, Payments, has_limits};

/// One limit in its current period, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Allowance {
    pub count: Count,
    pub max: u64,
    /// What this account has used.
    pub used: u64,
}

/// The daily limit of a method that the tenant attests.
pub(super) fn attested_limit(
    method: Method,
    directory: &Directory,
    currency: Currency,
    now: Time,
) -> Option<Cap> {
    let table = || Authorizations::at(directory, currency, now);
    let (count, max) = match method {
        Method::Password | Method::DeviceKey => return None,
        Method::OneTimeCode => (Count::OneTimeCode, table().one_time_code_day_max_minor),
        Method::Face | Method::Fingerprint => (Count::Biometric, table().biometric_day_max_minor),
    };
    Some((count, (Limit::Day, max)))
}

impl Body {
    /// Refuses a payment in a currency without limits.
    pub(in crate::customer) fn check_currency(
        record: &Order,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let has_limits = has_limits(present.directory, record.currency, present.now);
        if has_limits { Ok(()) } else { Err(Rejection::CurrencyWithoutLimits) }
    }

    /// The owner's daily limit.
    pub(in crate::customer) fn own_limit(&self) -> Cap {
        (Count::Out, (Limit::User, self.day_max.unwrap_or(u64::MAX)))
    }

    /// What the account's class may spend.
    pub(in crate::customer) fn class_limits(&self, table: &Payments) -> [Cap; 2] {
        let (ever, year) = table.balance_max(self.identity.class);
        [(Count::Ever, (Limit::Ever, ever)), (Count::Year, (Limit::Year, year))]
    }

    /// Top-ups have the same limits as spending but separate counters, so that money that comes in
    /// can still be spent.
    pub(in crate::customer) fn top_up_limits(&self, table: &Payments) -> [Cap; 2] {
        let [(_, ever), (_, year)] = self.class_limits(table);
        [(Count::TopUpsEver, ever), (Count::TopUpsYear, year)]
    }

    /// Ends a payment that was under way. One that has moved no money leaves the counters and the profile.
    pub(in crate::customer) fn end_counted(&mut self, counted: &Counted, has_moved: bool) {
        self.counters.end(counted, has_moved);
        if !has_moved && counted.is_spending() {
            self.profile.retract(counted.minor);
        }
    }

    /// Counts card money that a failed payment left in a protected wallet: as a top-up if possible,
    /// and otherwise as spent. Returns the payment's note without the class limits, which are
    /// settled here.
    pub(in crate::customer) fn count_kept(
        &mut self,
        note: &[u8],
        record: &Order,
        present: Present<'_>,
    ) -> Option<Vec<u8>> {
        let mut payment = Counted::read(note).filter(|_| present.is_protected(self.account))?;
        let limits =
            self.top_up_limits(&Payments::at(present.directory, record.currency, present.now));
        let others = Others::of(self.owner, record, present);
        let top_up = self.count(BusinessDate::at(present.now), payment.minor, &limits, &others);
        if let Ok(top_up) = &top_up {
            self.counters.end(top_up, true);
        }
        self.counters.end(&payment.split_off_class(), top_up.is_err());
        Some(payment.encode())
    }

    /// The level's daily limit for money to cards.
    pub(in crate::customer) fn card_limit(
        &self,
        directory: &Directory,
        currency: Currency,
        now: Time,
    ) -> Cap {
        let by_level = Cards::at(directory, currency, now).day_max_minor;
        let max = by_level.get(usize::from(self.level).saturating_sub(1)).copied().unwrap_or(0);
        (Count::Moved, (Limit::Day, max))
    }

    #[must_use]
    pub fn allowances(
        &self,
        is_protected: bool,
        directory: &Directory,
        currency: Currency,
        now: Time,
    ) -> Vec<Allowance> {
        let table = Payments::at(directory, currency, now);
        let mut limits = vec![self.own_limit()];
        limits.extend(self.class_limits(&table));
        if is_protected {
            limits.extend(self.top_up_limits(&table));
        }
        limits.extend([
            self.card_limit(directory, currency, now),
            (
                Count::Others,
                (Limit::Month, Cards::at(directory, currency, now).others_month_max_minor),
            ),
            (Count::StaticCodes, (Limit::StaticQr, table.static_code_day_max_minor)),
            (Count::Codes, (Limit::Code, table.code_day_max(self.password.is_some()))),
        ]);
        limits.extend(attested_limit(Method::OneTimeCode, directory, currency, now));
        limits.extend(attested_limit(Method::Face, directory, currency, now));
        let used = |count| self.counters.used(count, BusinessDate::at(now)).sum();
        let finite = limits.into_iter().filter(|(_, (_, max))| *max < u64::MAX);
        finite.map(|(count, (_, max))| Allowance { count, max, used: used(count) }).collect()
    }
}
