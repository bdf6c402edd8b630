//! An index of risk decisions by payer, so that the latest can be read without a scan of all events.
//!
//! It is written from feature level 2 on, and only for requests that a risk engine has judged, or a rule has stopped.

use bincode::{Decode, Encode};

use crate::codec;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::id::{AccountId, OrderId, TenantId};
use crate::model::key::Key;
use crate::orders::step::Report;
use crate::protocol::child::{Family, Parent};

const RISK_DECISIONS: Family = Family(55);

/// One risk decision, stored as a child record.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum RiskRecord {
    /// The request was allowed or deferred, and the payer got this encoded event.
    Event(Vec<u8>),
    /// The request with this key was denied.
    Denied(Key),
}

impl RiskRecord {
    /// The parent of an account's decisions. A denied action is filed under its order instead,
    /// because a denial names only its subject.
    #[must_use]
    pub const fn parent(subject: u128) -> Parent {
        Parent { family: RISK_DECISIONS, owner: subject }
    }

    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(64);
        codec::put_cold(self, &mut bytes);
        bytes
    }

    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        codec::get_cold(bytes).ok()
    }
}

impl Ledger {
    /// Indexes the event of a verdict, if its payer is on this shard.
    pub(crate) fn index_verdict(&mut self, Report { to, what, .. }: &Report) {
        if self.is_here(to) {
            self.add_risk_record(to.to_u128(), &RiskRecord::Event(what.clone()));
        }
    }

    /// Indexes a denial, unless its subject is unknown or another tenant's.
    #[cold]
    pub(crate) fn index_denial(&mut self, tenant: TenantId, subject: u128, key: Key) {
        let order = self.orders.get(&OrderId::from_u128(subject));
        if order.is_some_and(|order| order.tenant == tenant)
            || self.owned(&AccountId::from_u128(subject), tenant).is_ok()
        {
            self.add_risk_record(subject, &RiskRecord::Denied(key));
        }
    }

    fn add_risk_record(&mut self, subject: u128, record: &RiskRecord) {
        if self.has(Feature::SecurityStatus) {
            self.add_child(RiskRecord::parent(subject), &record.to_bytes());
        }
    }
}
