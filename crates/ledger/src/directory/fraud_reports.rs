//! Each tenant's lists of reported payments. Every shard has the tenant's own, so a payment finds its payee there without a message.
//!
//! A list is a row of numbered places, each a record of the directory. A new report takes the place of one that has expired or was
//! withdrawn, so tombstones do not pile up.

use std::collections::BTreeSet;

use crate::directory::Directory;
use crate::ledger::Ledger;
use crate::model::id::{AccountId, TenantId, Time, TransferId};
use crate::protocol::directory::{Name, Record};
use crate::protocol::rejection::Rejection;
use crate::protocol::risk::{FraudReport, Reporter};

/// The places of one list: about 2.5 MB on each shard.
pub const REPORTS_MAX: usize = 5_000;

/// The places of all lists together. Beyond that a list gets only its first ones, so that no tenant is left without.
pub(super) const ALL_REPORTS_MAX: usize = 50_000;
pub(super) const FIRST_PLACES: u16 = 200;

/// The expired reports that one heartbeat deletes.
const DELETED_MAX: usize = 256;

/// The most reports against one payee. Each payment to it reads them all.
const PAYEE_REPORTS_MAX: usize = 64;

/// The most reports of one customer that wait for the tenant.
const WAITING_MAX: usize = 8;

/// A bounded list of reports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FraudReports {
    places: Vec<Option<FraudReport>>,
    /// Each report's payee, payer and place.
    by_payee: BTreeSet<(AccountId, AccountId, u16)>,
    /// The same with the payer first.
    by_payer: BTreeSet<(AccountId, AccountId, u16)>,
}

impl FraudReports {
    /// The reports that have not expired, with their places.
    pub fn live(&self, now: Time) -> impl Iterator<Item = (u16, &FraudReport)> {
        let places = (0..=u16::MAX).zip(&self.places);
        places
            .filter_map(move |(place, it)| Some((place, it.as_ref().filter(|it| it.is_live(now))?)))
    }

    /// The live reports against a payee. Those of one payer come together.
    pub fn against(&self, payee: AccountId, now: Time) -> impl Iterator<Item = &FraudReport> {
        self.listed_under(&self.by_payee, payee, now)
    }

    /// The live reports of a payer's payments. Those against one payee come together.
    pub fn paid_by(&self, payer: AccountId, now: Time) -> impl Iterator<Item = &FraudReport> {
        self.listed_under(&self.by_payer, payer, now)
    }

    fn listed_under<'a>(
        &'a self,
        index: &'a BTreeSet<(AccountId, AccountId, u16)>,
        account: AccountId,
        now: Time,
    ) -> impl Iterator<Item = &'a FraudReport> {
        let first = (account, AccountId::from_u128(0), 0);
        let places = index.range(first..).take_while(move |(it, ..)| *it == account);
        places
            .filter_map(|(.., place)| self.places.get(usize::from(*place))?.as_ref())
            .filter(move |report| report.is_live(now))
    }

    /// Whether it has no report. An expired one stays until a heartbeat deletes it.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_payee.is_empty()
    }

    /// Adds a tenant's report as the meta group would: not if it repeats one, or if the list is full.
    pub fn add(&mut self, report: FraudReport) {
        if let Some(place) = self.place_for(&report).filter(|_| !self.has(&report)) {
            self.put(place, Some(report));
        }
    }

    pub(super) fn put(&mut self, place: u16, report: Option<FraudReport>) {
        let count = self.places.len().max(usize::from(place).saturating_add(1));
        self.places.resize(count, None);
        let Some(stored) = self.places.get_mut(usize::from(place)) else { return };
        if let Some(old) = std::mem::replace(stored, report) {
            self.by_payee.remove(&(old.payee, old.payer, place));
            self.by_payer.remove(&(old.payer, old.payee, place));
        }
        self.by_payee.extend(report.map(|new| (new.payee, new.payer, place)));
        self.by_payer.extend(report.map(|new| (new.payer, new.payee, place)));
    }

    pub(super) const fn place_count(&self) -> usize {
        self.places.len()
    }

    fn has(&self, new: &FraudReport) -> bool {
        self.against(new.payee, new.reported_at).any(|old| old.is_of_same_payment(new))
    }

    fn free_place(&self, now: Time) -> Option<u16> {
        let unused = self.places.iter().position(|it| it.is_none_or(|it| !it.is_live(now)));
        let place = unused.unwrap_or(self.places.len());
        u16::try_from(place).ok().filter(|_| place < REPORTS_MAX)
    }

    /// `None` if the list is full. At a payee's bound its oldest report gives way, and the payee stays listed. The payer's own goes
    /// first, so that one payer cannot push out the others.
    fn place_for(&self, new: &FraudReport) -> Option<u16> {
        let now = new.reported_at;
        if self.against(new.payee, now).count() < PAYEE_REPORTS_MAX {
            return self.free_place(now);
        }
        let rivals = self.live(now).filter(|(_, old)| old.payee == new.payee);
        rivals.min_by_key(|(_, old)| (old.payer != new.payer, old.reported_at)).map(|it| it.0)
    }
}

impl Directory {
    /// `None` if the list has never had a report.
    #[inline]
    #[must_use]
    pub fn fraud_reports(&self, tenant: TenantId, by: Reporter) -> Option<&FraudReports> {
        self.reports.get(&(tenant, by))
    }

    /// Whether a tenant has a live report against an account.
    #[must_use]
    pub fn is_reported(&self, tenant: TenantId, payee: AccountId, now: Time) -> bool {
        self.fraud_reports(tenant, Reporter::Tenant)
            .is_some_and(|it| it.against(payee, now).next().is_some())
    }

    /// Whether any tenant has a report.
    #[inline]
    #[must_use]
    pub fn has_fraud_reports(&self) -> bool {
        self.reports.iter().any(|((_, by), list)| *by == Reporter::Tenant && !list.is_empty())
    }
}

impl Ledger {
    /// A tenant's report also settles the customer's. Repeating a report changes nothing.
    pub(super) fn add_fraud_report(
        &mut self,
        tenant: TenantId,
        by: Reporter,
        report: &FraudReport,
    ) -> Result<(), Rejection> {
        let (new, empty) =
            (FraudReport { reported_at: self.now, ..*report }, FraudReports::default());
        let list = |by| self.directory.fraud_reports(tenant, by).unwrap_or(&empty);
        if list(by).has(&new) || list(Reporter::Tenant).has(&new) {
            return Ok(());
        }
        let place = match by {
            Reporter::Tenant => list(by).place_for(&new),
            Reporter::Customer => {
                let waiting = list(by).paid_by(new.payer, self.now).count();
                list(by).free_place(self.now).filter(|_| waiting < WAITING_MAX)
            }
        };
        let name = Name::FraudReport(tenant, by, place.ok_or(Rejection::TooManyFraudReports)?);
        self.write_if_room(&name, &Record::FraudReport(Box::new(new)))?;
        if by == Reporter::Tenant {
            self.remove_fraud_reports(tenant, Reporter::Customer, |old| {
                old.is_of_same_payment(&new)
            });
        } else {
            self.report_fraud_request(tenant, &new);
        }
        Ok(())
    }

    pub(super) fn delete_expired_reports(&mut self) {
        let mut expired = Vec::new();
        for (&(tenant, by), list) in &self.directory.reports {
            let places = (0..=u16::MAX).zip(&list.places);
            let places = places.filter(|(_, it)| it.is_some_and(|it| !it.is_live(self.now)));
            expired.extend(places.map(|(place, _)| Name::FraudReport(tenant, by, place)));
        }
        for name in expired.iter().take(DELETED_MAX) {
            self.write_record(name, &Record::Gone);
        }
    }

    pub(super) fn withdraw_fraud_reports(
        &mut self,
        tenant: TenantId,
        transfer: TransferId,
    ) -> Result<(), Rejection> {
        let removed = [Reporter::Tenant, Reporter::Customer]
            .map(|by| self.remove_fraud_reports(tenant, by, |old| old.transfer == transfer));
        if removed.contains(&true) { Ok(()) } else { Err(Rejection::RecordNotFound) }
    }

    fn remove_fraud_reports(
        &mut self,
        tenant: TenantId,
        by: Reporter,
        is_removed: impl Fn(&FraudReport) -> bool,
    ) -> bool {
        let reports = self.directory.fraud_reports(tenant, by).into_iter();
        let removed = reports.flat_map(|it| it.live(self.now)).filter(|(_, it)| is_removed(it));
        let places: Vec<_> = removed.map(|(place, _)| place).collect();
        for place in &places {
            self.write_record(&Name::FraudReport(tenant, by, *place), &Record::Gone);
        }
        !places.is_empty()
    }
}
