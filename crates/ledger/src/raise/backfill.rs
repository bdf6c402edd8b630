//! The backfill indexes the history of level 1, after the level is raised.
//!
//! Apply cannot scan volumes, and replicas have different files. So the leader reads the old records
//! in key order, derives their child records, and proposes them in *steps*. The state has a cursor,
//! and a step counts only if it begins there. Each record is therefore indexed once, however many
//! leaders work on it and whatever they repeat.

use std::collections::BTreeSet;

use bincode::{Decode, Encode};

use crate::history::cold::{ColdName, ColdValue, Corrupt};
use crate::ledger::Ledger;
use crate::model::id::{AccountId, TenantId, Time};
use crate::model::key::Key;
use crate::protocol::backfill::{BackfillStep, NewChild};
use crate::protocol::batch::{Command, PLAIN_RECORD_BYTES_MAX, Request};
use crate::protocol::child::{Parent, Sequence};
use crate::protocol::outcome::{Answer, Posted};
use crate::protocol::rejection::Rejection;

/// The key ranges that are indexed: events, ended holds, postings and ended orders.
const RANGES: [(&[u8], &[u8]); 4] = [(b"e", b"f"), (b"h", b"i"), (b"p", b"q"), (b"s", b"t")];

/// The room for children in a record, beside its head and two cursors.
const STEP_BYTES_MAX: usize = PLAIN_RECORD_BYTES_MAX - 256;

/// The encoded size of a child without its value.
const CHILD_HEAD_BYTES: usize = 45;

/// Where level 1 ended on a shard, and how much of its history is indexed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Backfill {
    /// The entry that raised the level. The journal has blocks from the next one on.
    pub index: u64,
    /// That entry's log time.
    pub at: Time,
    /// The first key that is not indexed yet. `None` once all are.
    pub cursor: Option<Vec<u8>>,
}

impl Backfill {
    /// The remaining key ranges, each half-open.
    pub fn ranges(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        RANGES.into_iter().filter_map(|(lower, upper)| {
            let cursor = self.cursor.as_deref()?;
            (cursor < upper).then(|| (cursor.max(lower), upper))
        })
    }
}

impl BackfillStep {
    /// The internal request that applies it.
    #[must_use]
    pub fn request(self) -> Request {
        let command = Command::Backfill { books: AccountId::from_u128(0), step: Box::new(self) };
        Request { key: Key::from_u128(0), tenant: TenantId(0), command }
    }

    /// The children that an earlier entry may have written. The proposer must remove those that exist.
    pub fn shared_children(&self) -> impl Iterator<Item = (Parent, Sequence)> {
        let keys = self.children.iter().map(|(parent, sequence, _)| (*parent, *sequence));
        keys.filter(|(parent, _)| is_shared(*parent))
    }
}

/// Whether several old records can give the same child of this parent.
fn is_shared(parent: Parent) -> bool {
    parent.family == Parent::returned_to(TenantId(0)).family
}

fn size(children: &[NewChild]) -> usize {
    children.iter().map(|(.., value)| value.len().saturating_add(CHILD_HEAD_BYTES)).sum()
}

impl Ledger {
    /// `None` unless the shard began at level 1 and has since been raised.
    #[must_use]
    pub const fn backfill(&self) -> Option<&Backfill> {
        self.backfill.as_ref()
    }

    #[must_use]
    pub fn is_backfilling(&self) -> bool {
        self.backfill().is_some_and(|backfill| backfill.cursor.is_some())
    }

    /// Whether memory holds history of this log time, or older.
    #[must_use]
    pub fn has_history_until(&self, at: Time) -> bool {
        self.recent.oldest().is_some_and(|oldest| oldest <= at)
    }

    /// Plans the steps that index `records`, which are the next keys and values of
    /// [`Backfill::ranges`] in key order. If there are no records, returns one step that ends the
    /// backfill.
    pub fn plan_backfill(
        &self,
        backfill: &Backfill,
        records: &[(Vec<u8>, Vec<u8>)],
    ) -> Result<Vec<BackfillStep>, Corrupt> {
        let begin = |from| BackfillStep { from, ..BackfillStep::default() };
        let Some(mut step) = backfill.cursor.clone().map(begin) else { return Ok(Vec::new()) };
        let (mut steps, mut shared) = (Vec::new(), BTreeSet::new());
        for (key, value) in records {
            let name = ColdName::parse(key)?;
            let mut children = self.old_children(backfill, &name, &ColdValue::read(&name, value)?);
            children
                .retain(|&(parent, place, _)| !is_shared(parent) || shared.insert((parent, place)));
            if size(&step.children).saturating_add(size(&children)) > STEP_BYTES_MAX
                && let Some(next) = step.to.clone()
            {
                steps.push(std::mem::replace(&mut step, begin(next)));
            }
            step.children.extend(children);
            step.to = Some([key.as_slice(), &[0]].concat());
        }
        steps.push(step);
        Ok(steps)
    }

    fn old_children(
        &self,
        backfill: &Backfill,
        name: &ColdName,
        value: &ColdValue,
    ) -> Vec<NewChild> {
        let ColdValue::Posting(posting) = value else { return self.list_children(name, value) };
        let old = Some(posting).filter(|posting| posting.key.index <= backfill.index);
        old.and_then(|posting| self.posting_children(posting)).unwrap_or_default()
    }

    pub(crate) fn begin_backfill(&mut self) {
        self.backfill =
            Some(Backfill { index: self.index, at: self.now, cursor: Some(Vec::new()) });
    }

    pub(crate) fn apply_backfill(&mut self, position: u16, step: &BackfillStep) -> Answer {
        let advances = step.to.as_ref().is_none_or(|to| *to > step.from);
        let outcome = match &mut self.backfill {
            Some(Backfill { cursor, .. }) if advances && cursor.as_ref() == Some(&step.from) => {
                cursor.clone_from(&step.to);
                for (parent, sequence, value) in &step.children {
                    self.put_child(*parent, *sequence, value);
                }
                Ok(Posted { transfer: self.transfer_at(position), at: self.now })
            }
            Some(_) | None => Err(Rejection::InvalidCommand),
        };
        Answer { outcome, replayed: false }
    }
}
