//! Which records leave a node's disk once they are archived, and how apply does without them.
//!
//! Of those records, apply needs only the original of a reversal. Replicas drop them at different
//! times, so once the log has an [`ArchivedRange`], apply ignores every original in it, even one
//! that is at hand. It answers [`crate::RequestResult::NeedsOriginal`] and stores no outcome. The leader
//! looks the original up, and proposes the request again with the result attached.

pub use crate::protocol::archive::{ArchivedRange, Original, OriginalLookup};

use crate::codec;
use crate::feature::Feature;
use crate::history::cold::{ColdName, ColdValue, Corrupt, Incoming};
use crate::history::fetched::Fetched;
use crate::history::journal::Row;
use crate::ledger::Ledger;
use crate::model::amount::Amount;
use crate::model::id::{AccountId, TransferId};
use crate::model::posting::PostingKey;
use crate::protocol::batch::{Command, Leg, Request};
use crate::protocol::rejection::Rejection;

/// The key prefixes of events, arrivals, legs and postings, and of four families of children: the
/// journal, the two kinds of pointers into it, and the tenants' lists of events.
pub const ARCHIVABLE: &[&[u8]] =
    &[b"e", b"i", b"j", b"p", &[b'x', 70], &[b'x', 71], &[b'x', 72], &[b'x', 76]];

/// Whether a key has a prefix in [`ARCHIVABLE`].
#[inline]
#[must_use]
pub const fn is_archivable(key: &[u8]) -> bool {
    matches!(key, [b'e' | b'i' | b'j' | b'p', ..] | [b'x', 70..=72 | 76, ..])
}

impl ArchivedRange {
    pub fn read(value: &[u8]) -> Result<Self, Corrupt> {
        codec::get_cold(value).map_err(|error| Corrupt::new("archived range", error.to_string()))
    }
}

impl Original {
    /// The records that may describe a transfer on a shard. The first that exists does.
    #[must_use]
    pub fn names(shard: u16, credit: AccountId, transfer: TransferId) -> Vec<ColdName> {
        if transfer.shard != shard {
            return vec![ColdName::Incoming(transfer)];
        }
        let TransferId { index, position, .. } = transfer;
        let single_credit = PostingKey { account: credit, index, position, line: 1 };
        vec![ColdName::Legs(transfer), ColdName::Posting(single_credit)]
    }

    /// From the value of one of its [names](Self::names).
    #[must_use]
    pub fn of(value: &ColdValue) -> Option<Self> {
        match *value {
            ColdValue::Legs(ref legs, at, kind) => Some(Self { legs: legs.clone(), at, kind }),
            ColdValue::Incoming(Incoming { debit, credit, amount, kind, at }) => {
                Some(Self { legs: vec![Leg { debit, credit, amount }], at, kind })
            }
            ColdValue::Posting(ref posting) => {
                let amount = Amount::from_minor(posting.amount).ok()?;
                let leg = Leg { debit: posting.counter, credit: posting.key.account, amount };
                Some(Self { legs: vec![leg], at: posting.at, kind: posting.kind })
            }
            ColdValue::Outcome(_)
            | ColdValue::Hold(_)
            | ColdValue::Reversal(_)
            | ColdValue::Order(_)
            | ColdValue::Child(_)
            | ColdValue::Event(_)
            | ColdValue::Reference => None,
        }
    }
}

impl Ledger {
    /// Whether history may be archived now. The backfill and the sealing of days read it in bulk,
    /// so they go first.
    #[must_use]
    pub fn may_archive(&self) -> bool {
        self.has(Feature::Archive)
            && !self.is_backfilling()
            && self.chain.sealed.saturating_add(1) >= self.chain.open
    }

    /// A transfer's original, if it is in memory.
    #[must_use]
    pub fn recent_original(&self, transfer: TransferId) -> Option<Original> {
        if transfer.shard != self.books.shard {
            return Original::of(&ColdValue::Incoming(*self.recent.incoming(&transfer)?));
        }
        let rows = self.recent.legs(&transfer);
        let leg = |row: &Row| Leg { debit: row.debit, credit: row.credit, amount: row.amount };
        let Row { at, kind, .. } = *rows.first()?;
        Some(Original { legs: rows.iter().map(leg).collect(), at, kind })
    }

    /// A reversal's original. `None` if only the leader can tell, and has not done so.
    pub(crate) fn original(
        &self,
        request: &Request,
        credit: AccountId,
        transfer: TransferId,
        fetched: &Fetched,
    ) -> Option<OriginalLookup> {
        let local = self.recent_original(transfer).or_else(|| {
            let names = Original::names(self.books.shard, credit, transfer);
            Original::of(names.iter().find_map(|name| fetched.get(name))?)
        });
        let may_be_archived = self.last_archived(fetched).is_some_and(|range| {
            if transfer.shard == self.books.shard {
                transfer.index <= range.last
            } else {
                local.as_ref().is_none_or(|original| original.at <= range.until)
            }
        });
        if may_be_archived {
            request.command.attachments()?.original.as_deref().cloned()
        } else {
            Some(OriginalLookup(local))
        }
    }

    #[inline]
    pub(crate) fn needs_original(&self, request: &Request, fetched: &Fetched) -> bool {
        let Command::Reverse { credit, transfer } = *request.command.bare() else { return false };
        self.owned(&credit, request.tenant).is_ok()
            && self.original(request, credit, transfer, fetched).is_none()
    }

    /// Ranges follow each other without a gap. Of two leaders' ranges, the first counts.
    pub(crate) fn keep_range(
        &mut self,
        range: &ArchivedRange,
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        let follows = self.last_archived(fetched).map(|last| last.last) == range.after;
        let is_past = range.after < Some(range.last) && range.last < self.index;
        if !(self.has(Feature::Archive) && follows && is_past) {
            return Err(Rejection::InvalidCommand);
        }
        let mut bytes = Vec::new();
        codec::put_cold(range, &mut bytes);
        self.add_child(ArchivedRange::PARENT, &bytes);
        Ok(())
    }

    fn last_archived(&self, fetched: &Fetched) -> Option<ArchivedRange> {
        let value = self.newest_child(ArchivedRange::PARENT, fetched)?;
        Some(ArchivedRange::read(value).expect("the ledger wrote it"))
    }

    pub(crate) fn missing_range(&self, ask: &mut impl FnMut(ColdName)) {
        if self.has(Feature::Archive) {
            self.missing_newest(ArchivedRange::PARENT, ask);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_and_the_test_of_prefixes_agree() {
        assert!(ARCHIVABLE.is_sorted());
        for key in (0..=u16::MAX).map(u16::to_be_bytes) {
            assert_eq!(is_archivable(&key), ARCHIVABLE.iter().any(|it| key.starts_with(it)));
        }
    }
}
