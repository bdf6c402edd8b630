//! What the ledger collects while it applies one log entry.

use crate::accounts::signatures::Signer;
use crate::model::event::Numbering;
use crate::model::id::{AccountId, OrderId, TenantId};
use crate::model::key::{Key, ScopedKey};
use crate::model::peer_set::PeerSet;
use crate::privacy::Author;
use crate::protocol::batch::{KeyReceipt, Signed};
use crate::protocol::message::two_phase::TransactionMessage;
use crate::protocol::outcome::{Decided, Outcome, Revocation};
use crate::protocol::rejection::Rejection;
use crate::protocol::rejection::cause::Refusal;
use crate::protocol::risk::ReportedPayee;

/// Empty between entries, and therefore in neither the digest nor an image.
#[derive(Debug, Default)]
pub(crate) struct EntryOutput {
    /// See [`Decided::finals`].
    pub(crate) finals: Vec<(ScopedKey, Outcome)>,
    /// See [`Decided::shares`].
    pub(crate) shares: Vec<(u16, u32)>,
    pub(crate) ended_envelopes: Vec<OrderId>,
    pub(crate) revoked: Vec<Revocation>,
    /// The orders whose external calls the leader must make.
    pub(crate) external_calls: Vec<OrderId>,
    /// See [`Decided::reported`].
    pub(crate) reported: Vec<(TenantId, AccountId)>,
    /// See [`Decided::child_bytes`].
    pub(crate) child_bytes: usize,
    /// See [`Decided::failed_step`].
    pub(crate) failed_step: Option<(OrderId, Rejection)>,
    /// The messages to answer at the end of the entry: peer, number, and the reason if it was refused.
    pub(crate) unanswered: Vec<(u16, u64, Option<Refusal>)>,
    /// While a transaction runs within a joint step: its messages, which skip the channels.
    pub(crate) direct: Option<Vec<(u16, TransactionMessage)>>,
    /// The key of the transaction that is beginning, if other shards must fence it for their payers.
    pub(crate) fence: Option<ScopedKey>,
    /// While a request is executed: how its text is stored.
    pub(crate) author: Author,
    /// While a request is executed: its device signature.
    pub(crate) signed: Option<Signed>,
    /// The record in which a signature's key was last found.
    pub(crate) signer: Option<Signer>,
    /// While a request is executed: its [`crate::Attachments::owner`].
    pub(crate) owner: Option<u128>,
    /// While a command runs: its request's idempotency key.
    pub(crate) key: Option<Key>,
    /// While a request is executed: its [`crate::Attachments::reported_payees`].
    pub(crate) reported_payees: Option<Vec<ReportedPayee>>,
    /// While a request creates a bank payment: its key and outcome.
    pub(crate) receipt: Option<Box<KeyReceipt>>,
    /// Whether the meta group is owed an acknowledgement.
    pub(crate) owes_meta_ack: bool,
    /// Numbers the entry's events.
    pub(crate) numbering: Numbering,
    /// Numbers the entry's child records.
    pub(crate) children_written: u32,
}

impl EntryOutput {
    pub(crate) fn into_decided(self, sent_to: PeerSet, can_wait: PeerSet, settled: u16) -> Decided {
        Decided {
            answers: Vec::new(),
            finals: self.finals,
            sent_to,
            can_wait,
            shares: self.shares,
            ended_envelopes: self.ended_envelopes,
            revoked: self.revoked,
            settled,
            child_bytes: self.child_bytes,
            external_calls: self.external_calls,
            reported: self.reported,
            failed_step: self.failed_step,
        }
    }
}
