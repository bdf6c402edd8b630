//! Distinguishes top-ups, withdrawals and repayments in a statement. A posting only names its
//! repayment, so the kind takes one read per repayment, always from the account's own shard.
//!
//! Every repayment between an account and a card is in the account's slot. The one exception is the
//! clearing of a payment in suspense, which is in the slot that booked the payment.

use std::collections::BTreeMap;

use ledger::{AccountKind, Order, OrderId, Posting};
use products::repayment::Body;

use super::posting_kind::PostingKind;
use super::repayments::repayment_kind;
use crate::proto::v1;

/// The kinds of the repayments that have been read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RepaymentKinds(BTreeMap<OrderId, v1::RepaymentKind>);

impl RepaymentKinds {
    /// The repayment that must be read to tell a posting's kind.
    #[must_use]
    pub fn needed_by(posting: &Posting) -> Option<OrderId> {
        repayment_of(posting).filter(|id| id.slot() == posting.key.account.slot())
    }

    /// The repayments that some postings need, each once.
    #[must_use]
    pub fn needed(postings: &[Posting]) -> Vec<OrderId> {
        let mut ids: Vec<_> = postings.iter().filter_map(Self::needed_by).collect();
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    pub fn add(&mut self, repayment: &Order) {
        self.0.insert(repayment.id, repayment_kind(Body::of(repayment).terms.kind));
    }

    #[must_use]
    pub fn of(&self, posting: &Posting) -> v1::RepaymentKind {
        match repayment_of(posting) {
            Some(id) if id.slot() != posting.key.account.slot() => v1::RepaymentKind::Clearing,
            Some(id) => self.0.get(&id).copied().unwrap_or_default(),
            None => v1::RepaymentKind::Unspecified,
        }
    }
}

/// System accounts are skipped: they have every customer's repayments, and reconciliation reads all their postings.
fn repayment_of(posting: &Posting) -> Option<OrderId> {
    let id = OrderId::credited_by(posting.counter)?;
    if id.kind() != Some(AccountKind::Repayment) || AccountKind::reserves(posting.key.account) {
        return None;
    }
    let kind = PostingKind::of_posting(posting).listed;
    matches!(kind, v1::JournalKind::Repayment | v1::JournalKind::Refund).then_some(id)
}
