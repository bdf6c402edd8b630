//! References: records with a key and no value, where the value would repeat another record.
//!
//! | Reference | Its content is in |
//! | --- | --- |
//! | A posting on the envelopes' control account, or on a due account | The journal that its key names |
//! | The event of an envelope's share | The receiver's posting just before it |
//! | That event's entry in its tenant's index | The journal that its key names |
//!
//! The key stays, and takes two or three bytes in a run. Without it, a page of a rarely used due
//! account would search the whole journal, and a page of events a merchant's whole statement. With
//! it, scans and cursors work as for whole records, and each row costs at most one more read.
//!
//! **Invariant:** a reference is in the same volume as its content. Apply never follows one.

use crate::feature::Feature;
use crate::history::cold::Corrupt;
use crate::history::journal::{BlockMode, Posting};
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::amount::Amount;
use crate::model::event::{Event, EventKey, EventPlace};
use crate::model::id::{AccountId, OrderId, Time};
use crate::model::posting::PostingKey;
use crate::orders::movement::Payout;
use crate::query::lists::event_index;

/// Whether an account's postings are stored as references, once the feature is on. Nearly every
/// payment passes through these accounts, and hardly anyone reads their statements.
#[inline(always)]
pub(crate) fn is_pass_through(account: AccountId) -> bool {
    AccountKind::reserves(account)
        && (AccountKind::DueTo(0).has_system_id(account)
            || AccountKind::DueFrom(0).has_system_id(account)
            || AccountKind::Envelope.has_system_id(account))
}

impl EventKey {
    /// The line of its journal that a reference names: the credit of the only leg.
    pub const PAYOUT_LINE: u8 = 1;

    /// The posting that has this event's content, if the event is stored as a reference.
    #[must_use]
    pub const fn posting(self) -> PostingKey {
        let (index, position) = self.place.position(Time(0)).journal();
        PostingKey { account: self.account, index, position, line: Self::PAYOUT_LINE }
    }
}

impl Corrupt {
    /// A reference has no content.
    #[must_use]
    pub fn dangling(key: &impl std::fmt::Debug) -> Self {
        Self::new("reference", format!("the content of {key:?} is missing"))
    }
}

impl Ledger {
    /// Whether a feature's references are written. An entry that began at level 1 has no journal
    /// for them to name, whatever level it raises.
    #[inline]
    pub(crate) fn writes_references(&self, feature: Feature) -> bool {
        self.has(feature) && !matches!(self.blocks.mode, BlockMode::Off)
    }

    /// The event of a reference, from [its posting](EventKey::posting).
    #[must_use]
    pub fn payout_event(&self, credit: &Posting) -> Option<Event> {
        let order = OrderId::from_u128(credit.counter.to_u128());
        let amount = Amount::checked(credit.amount)?;
        let report =
            self.products.received(order, Payout { receiver: credit.key.account, amount })?;
        Some(Event { order, at: credit.at, what: report.what.into() })
    }

    /// An event in memory. `stored` is `None` for a reference.
    pub(crate) fn recent_event(&self, key: EventKey, stored: Option<&Event>) -> Event {
        let derive = || {
            let PostingKey { index, position, .. } = key.posting();
            let (row, links) = self.recent.rows_from((index, position)).next()?;
            self.payout_event(&row.credit_posting(links))
        };
        stored.cloned().or_else(derive).expect("a reference leaves memory with its posting")
    }

    /// Stores a payout's event as a reference, if the journal that was just written has that payout
    /// as its only leg. Returns whether it did.
    pub(crate) fn refer_to_payout(&mut self, order: OrderId, payout: Payout) -> bool {
        let is_allowed = self.writes_references(Feature::DerivedEvents)
            && self.is_indexing()
            && self.products.derives_received(order);
        let Some((row, links)) = self.recent.last_row().filter(|_| is_allowed) else {
            return false;
        };
        let (credit, mut numbering) = (row.credit_posting(links), self.output.numbering);
        let place = EventPlace { index: self.index, number: numbering.take() };
        let key = EventKey { account: payout.receiver, place };
        let expected = (key.posting(), order.payee(), payout.amount.minor());
        if (credit.key, credit.counter, credit.amount) != expected {
            return false;
        }
        let Ok(tenant) = self.payee(&key.account).map(|it| it.tenant) else { return false };
        self.output.numbering = numbering;
        self.recent.keep_event_reference(self.now, key);
        self.recent.keep_child(self.now, (event_index(tenant), place.position(self.now)), &[]);
        self.output.reported.push((tenant, key.account));
        true
    }
}
