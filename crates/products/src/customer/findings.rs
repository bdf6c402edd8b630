//! What the tenant has attested and the lender has answered about a person.
//!
//! It is kept in the customer records, because they outlive every wallet, line and application.
//! A change is written to all of the owner's records, and a read combines them, so it also holds for
//! a wallet that is opened or linked later.

use bincode::{Decode, Encode};
use ledger::{AccountId, Effect, Order, Present, Rejection, TenantId};

use super::body::{Body, encode};
use super::owner::records;
use super::wallets_of_owner;
use crate::feature::has_safeguards;
use crate::model::birth_date::BirthDate;
use crate::model::calendar::BusinessDate;
use crate::model::ids::record_id;
use crate::tables::policy::AGE_MIN;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Findings {
    pub(crate) born: Option<BirthDate>,
    /// Whether the lender's latest answer to an application did not follow the policy's proposal.
    pub(crate) is_held_back: bool,
}

fn records_of(
    tenant: TenantId,
    wallet: AccountId,
    present: Present<'_>,
) -> impl Iterator<Item = &Order> {
    let wallets = wallets_of_owner(tenant, wallet, present).into_iter();
    wallets.filter_map(move |it| present.open_order(record_id(tenant, it)))
}

fn rewrite(record: &Order, change: impl Fn(&mut Findings)) -> Option<Effect> {
    let mut body = Body::of(record);
    let before = body.findings;
    change(&mut body.findings);
    (body.findings != before).then(|| Effect::Rewrite(record.id, encode(&body)))
}

impl Findings {
    /// Where the records differ, the later date of birth holds.
    pub(crate) fn of(tenant: TenantId, wallet: AccountId, present: Present<'_>) -> Self {
        let all = records_of(tenant, wallet, present).map(|it| Body::of(it).findings);
        all.fold(Self::default(), |sum, it| Self {
            born: sum.born.max(it.born),
            is_held_back: sum.is_held_back || it.is_held_back,
        })
    }

    /// Adds the date of birth in a request for a score or credit. A session's date proves nothing.
    /// An API key may only be passing on what the customer typed, so its date never makes anybody older.
    pub(crate) fn with_stated(self, born: BirthDate, present: Present<'_>) -> Self {
        Self { born: self.born.max(present.credential.is_none().then_some(born)), ..self }
    }

    pub(crate) fn age(self, present: Present<'_>) -> Option<u64> {
        self.born.map(|it| it.age(BusinessDate::at(present.now)).unwrap_or(0))
    }

    /// What outlasts an erasure. Of a child's date of birth that is the year, so that a new wallet cannot make the child older.
    pub(super) fn erased(self, present: Present<'_>) -> Self {
        let is_child = self.age(present).is_some_and(|age| age < AGE_MIN);
        Self { born: self.born.filter(|_| is_child).map(BirthDate::end_of_year), ..self }
    }

    /// A lender may lend to a person of unknown age, but not to a known child.
    pub(crate) fn check_age(self, tenant: TenantId, present: Present<'_>) -> Result<(), Rejection> {
        let is_child = self.age(present).is_some_and(|age| age < AGE_MIN);
        if is_child && has_safeguards(tenant, present) {
            Err(Rejection::BorrowerUnderAge)
        } else {
            Ok(())
        }
    }

    pub(crate) fn keep(
        self,
        tenant: TenantId,
        wallet: AccountId,
        present: Present<'_>,
    ) -> Vec<Effect> {
        records_of(tenant, wallet, present)
            .filter_map(|it| rewrite(it, |old| *old = self))
            .collect()
    }
}

impl Body {
    #[must_use]
    pub fn birth_date(&self) -> Option<BirthDate> {
        self.findings.born
    }

    /// Sets or corrects the date of birth. The effects do so in the owner's other records.
    pub(super) fn attest(
        &mut self,
        born: BirthDate,
        record: &Order,
        present: Present<'_>,
    ) -> Vec<Effect> {
        self.findings.born = Some(born);
        let others = records(self.owner, record.tenant, present).filter(|it| it.id != record.id);
        others.filter_map(|it| rewrite(it, |old| old.born = Some(born))).collect()
    }
}
