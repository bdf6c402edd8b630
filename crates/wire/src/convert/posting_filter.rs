//! The filter of a statement. The node applies it while it scans, and the gateway to whatever a node has sent.

use ledger::{Posting, Time};
use prost_types::Timestamp;

use super::directory::{TIME, read_bound};
use super::posting_kind::PostingKind;
use super::refusal::Refusal;
use super::repayment_kinds::RepaymentKinds;
use crate::proto::cluster::StatementQuestion;
use crate::proto::v1;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WantedPostings {
    pub since: Option<Time>,
    /// The exclusive end of the time range. The shard applies it when it finds the first page.
    pub until: Option<Time>,
    pub kind: Option<v1::JournalKind>,
    pub repayment_kind: Option<v1::RepaymentKind>,
}

impl WantedPostings {
    pub fn read(asked: &v1::ListPostingsRequest) -> Result<Self, Refusal> {
        let time = |field, at: &Option<Timestamp>| match at {
            None => Ok(None),
            Some(at) => match read_bound(at) {
                Some(at) => Ok(Some(at)),
                None => Err(Refusal::field(field, TIME)),
            },
        };
        Ok(Self {
            since: time("since_time", &asked.since_time)?,
            until: time("until_time", &asked.until_time)?,
            kind: specified(asked.kind),
            repayment_kind: specified(asked.repayment_kind),
        })
    }

    /// The filter that a node is asked to apply.
    #[must_use]
    pub fn of(question: &StatementQuestion) -> Self {
        let time = |ms: u64| (ms > 0).then_some(Time(ms));
        Self {
            since: time(question.since_ms),
            until: time(question.until_ms),
            kind: specified(question.kind),
            repayment_kind: specified(question.repayment_kind),
        }
    }

    /// A question with this filter, and nothing else.
    #[must_use]
    pub fn question(&self) -> StatementQuestion {
        StatementQuestion {
            since_ms: self.since.map_or(0, |since| since.0),
            until_ms: self.until.map_or(0, |until| until.0.max(1)),
            kind: self.kind.map_or(0, Into::into),
            repayment_kind: self.repayment_kind.map_or(0, Into::into),
            ..StatementQuestion::default()
        }
    }

    #[must_use]
    pub const fn has_kinds(&self) -> bool {
        self.kind.is_some() || self.repayment_kind.is_some()
    }

    /// Filters postings, newest first, by time and kind. Returns whether all later ones would be too old.
    #[must_use]
    pub fn retain(&self, postings: &mut Vec<Posting>) -> bool {
        let is_too_old = |posting: &Posting| self.since.is_some_and(|since| posting.at < since);
        let is_over = postings.last().is_some_and(is_too_old);
        postings.retain(|posting| {
            !is_too_old(posting)
                && self.kind.is_none_or(|kind| kind == PostingKind::of_posting(posting).listed)
        });
        is_over
    }

    /// Filters postings by their kind of repayment. It follows [`Self::retain`], so that fewer repayments are read.
    pub fn retain_repayments(&self, postings: &mut Vec<Posting>, kinds: &RepaymentKinds) {
        if let Some(wanted) = self.repayment_kind {
            postings.retain(|posting| kinds.of(posting) == wanted);
        }
    }
}

/// An enum's value, unless it is unspecified or unknown.
fn specified<T: TryFrom<i32>>(number: i32) -> Option<T> {
    T::try_from(number).ok().filter(|_| number != 0)
}
