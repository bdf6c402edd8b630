//! The format of the log: commands, requests and batches. It is append-only, because every later
//! release must read old logs (A10).
//!
//! The gateway encodes a request once, as a *record*. A batch in the log is a header followed by
//! those records, unchanged. Every replica thus applies exactly the bytes that the gateway wrote.
//!
//! ```text
//! batch    version 1 · timestamp 8 · count 4 · then `count` records
//! record   length 2 · key 16 · tenant 4 · command number 4 · subject 16 · the command's other fields
//! ```
//!
//! The numbers are sizes in bytes, and integers are little-endian. Every command begins with its
//! *subject*: the account, hold or order that it acts on. So a shard can read the key, tenant and
//! subject at fixed offsets ([`Head::peek`]) without decoding the rest.
//!
//! From feature level 5, a [run](RunWriter) of payments may follow the record that delivers the first of them.

mod allowed;
mod attachments;
mod creation;
mod deferred;
mod delivery;
mod receipt;
mod run;
mod signature;
mod transfer;

use bincode::{Decode, Encode};

pub use self::allowed::Allowed;
pub use self::attachments::{Attached, Attachments, PairTag};
pub use self::creation::Creation;
pub use self::deferred::{Deferral, Deferred};
pub use self::receipt::KeyReceipt;
pub use self::run::RunWriter;
pub use self::signature::{DeviceKeyId, SIGNED_MS_MAX, Signature, Signed};
use crate::collections::prefetch::prefetch;
use crate::model::account_kind::AccountKind;
use crate::model::amount::{Amount, Currency};
use crate::model::freeze::{Authority, FreezeScope};
use crate::model::id::{AccountId, HoldId, OrderId, TenantId, Time, TransferId};
use crate::model::key::{Key, Operation, RETENTION_MS, ScopedKey};
use crate::protocol::audit::AuditEntry;
use crate::protocol::backfill::BackfillStep;
use crate::protocol::directory::{Name, Record};
use crate::protocol::message::Message;
use crate::protocol::outcome::Posted;
use crate::protocol::transaction::TransactionAction;
use crate::protocol::treasury::IncomePayout;
use crate::{codec, hash};

/// Large enough to amortize the cost of a log entry, and small enough to keep its latency low.
pub const BATCH_REQUESTS_MAX: usize = 2_048;

pub const LEGS_MAX: usize = 64;

/// The longest encoded request: 64 legs take about 2.7 kB, and so does a full annotation.
pub const RECORD_BYTES_MAX: usize = 8_192;

/// The longest encoded request without attachments. The first release reads nothing longer.
pub(crate) const PLAIN_RECORD_BYTES_MAX: usize = 4_096;

/// The length of an order's random seed, which is the last field of its record.
const SEED_BYTES: usize = 32;

/// The longest hold timeout. It equals the retention of keys.
pub const HOLD_MS_MAX: u64 = RETENTION_MS;

/// One debit and one credit of a transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub struct Leg {
    /// The payer.
    pub debit: AccountId,
    /// The payee.
    pub credit: AccountId,
    pub amount: Amount,
}

/// An operation on the ledger. Every variant's first field is its subject.
///
/// A `books` field is not an account. It only routes a command that has no account or order to a
/// shard.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Command {
    /// Opens an account. An opening balance is debited to the shard's opening account.
    Open {
        account: AccountId,
        /// Cannot be changed later.
        currency: Currency,
        kind: AccountKind,
        opening: Option<Amount>,
    },
    /// Freezes an account. Each risk or judicial freeze is a [`crate::FreezeOrder`] of its own.
    Freeze { account: AccountId, scope: FreezeScope, authority: Authority },
    /// Lifts one freeze of an authority.
    Unfreeze { account: AccountId, authority: Authority },
    /// Closes an account that has no [blockers](crate::Blocker).
    Close { account: AccountId },
    Transfer {
        /// The payer.
        debit: AccountId,
        /// The payee.
        credit: AccountId,
        amount: Amount,
        /// Must be the currency of both accounts.
        currency: Currency,
    },
    /// Moves money by up to [`LEGS_MAX`] legs, all or nothing. All debits share a slot.
    MultiTransfer {
        /// One of the debited accounts.
        initiator: AccountId,
        /// Must be the currency of all accounts.
        currency: Currency,
        /// At least one.
        legs: Vec<Leg>,
    },
    /// Reserves money until the hold is posted, is voided or expires.
    Hold {
        /// The payer.
        debit: AccountId,
        /// The hold's id, in the debit account's slot.
        hold: HoldId,
        /// The payee.
        credit: AccountId,
        /// The most that can be posted.
        amount: Amount,
        /// Must be the currency of both accounts.
        currency: Currency,
        /// The lifetime in log time, 1 … [`HOLD_MS_MAX`].
        timeout_ms: u64,
    },
    /// Pays held money to the payee. A hold can be posted in several parts.
    Post {
        hold: HoldId,
        /// `None` posts the whole remainder.
        amount: Option<Amount>,
        /// Whether to release the remainder afterwards. Otherwise it stays held.
        release_rest: bool,
    },
    /// Releases the remainder of a hold.
    Void { hold: HoldId },
    /// Reverses a transfer in full, at most once. Runs on the shard of the credited account.
    Reverse {
        /// An account that the transfer credited.
        credit: AccountId,
        transfer: TransferId,
    },
    /// Advances the retention cut-off to the start of the day of `before`. It never moves back.
    /// Operator only.
    ForgetKeys {
        /// Any id in a slot of the shard.
        books: AccountId,
        /// The new cut-off: at least [`RETENTION_MS`] before log time.
        before: Time,
    },
    /// A message from another shard, proposed by the relay. It needs no key, because its number
    /// deduplicates it.
    Deliver {
        /// Any id in a slot of the receiving shard.
        books: AccountId,
        /// The sending shard.
        from: u16,
        /// The last of this shard's messages that the sender has applied.
        acked: u64,
        /// The message and its number. `None` is a bare acknowledgement.
        message: Option<(u64, Message)>,
    },
    /// Starts a consistent cut of all shards for the live audit. Operator only.
    Cut {
        /// Any id in a slot of the shard.
        books: AccountId,
        /// Must be greater than the number of any earlier cut.
        cut: u64,
    },
    /// Writes or deletes a directory record in the meta group. The operator may write any, and a
    /// tenant its own aliases, assets and settings.
    Direct {
        /// Ignored, because the meta group has no slot.
        books: AccountId,
        name: Name,
        record: Record,
    },
    /// A node's report to the meta group about itself or a group that it leads. It has no key,
    /// because repeating it is harmless.
    Report {
        /// Ignored, because the meta group has no slot.
        books: AccountId,
        name: Name,
        record: Record,
    },
    /// Starts a cut for which every shard also keeps its accounts and holds. Operator only.
    WholeCut {
        /// Any id in a slot of the shard.
        books: AccountId,
        /// Must be greater than the number of any earlier cut.
        cut: u64,
    },
    /// Starts a cut for a backup, for which every shard and the meta group keep all of their state.
    /// Operator only.
    StateCut {
        /// Any id in a slot of the shard.
        books: AccountId,
        /// Must be greater than the number of any earlier cut.
        cut: u64,
    },
    /// Creates an order.
    Make {
        order: OrderId,
        currency: Currency,
        /// In the product's encoding.
        terms: Vec<u8>,
        /// Random bytes from the operating system. They are not part of the fingerprint, so a retry
        /// may have others. The first request's are used.
        seed: [u8; SEED_BYTES],
    },
    /// Runs an action on an order.
    Act {
        order: OrderId,
        /// In the product's encoding.
        action: Vec<u8>,
    },
    /// Stores the risk engine's denial as a request's outcome. If the key already has an outcome,
    /// that one is replayed instead.
    Deny { subject: u128, operation: Operation, fingerprint: u128 },
    /// Runs a command that the risk engine allowed, and reports the verdict in the same entry.
    Allow(Box<Allowed>),
    /// Reports to a payer that the risk engine has deferred a payment. Moves no money.
    Defer(Box<Deferred>),
    /// Sets or lifts a risk freeze as the operator. A tenant cannot lift it. Needs feature level 2.
    OperatorFreeze {
        account: AccountId,
        /// `None` lifts the freeze.
        scope: Option<FreezeScope>,
    },
    /// Another command with [`Attachments`]. Needs feature level 2.
    Attached(Box<Attached>),
    /// Replaces an account's metadata with the attached one. Needs feature level 2.
    SetMetadata { account: AccountId },
    /// Indexes a part of the history of level 1. Only a shard's leader proposes it, without a key.
    Backfill {
        /// Ignored.
        books: AccountId,
        step: Box<BackfillStep>,
    },
    /// Writes an audit record or a seal, for the operator alone. Needs feature level 2.
    Audit {
        /// Ignored. Gateways send the command to the meta group, and nodes to any group.
        books: AccountId,
        entry: Box<AuditEntry>,
    },
    /// Sets how far an overdraft or external account may go below zero. Needs feature level 3.
    SetLimit {
        account: AccountId,
        /// The limit in minor units, up to [`crate::AMOUNT_MAX`].
        limit: u64,
    },
    /// Pays out income from fees and interest, for the operator alone. Needs feature level 3.
    PayIncome {
        /// Any id in a slot of the first shard.
        books: AccountId,
        payout: Box<IncomePayout>,
    },
    /// Creates, posts, voids or reverses a transaction. [`TransactionAction::command`] makes one. Needs feature level 3.
    Transaction {
        /// An id in a slot of the coordinator.
        subject: u128,
        action: Box<TransactionAction>,
    },
    /// Stores the outcome that the key had in the cluster that was lost, unless it has one. See [`KeyReceipt`]. Needs feature level 6.
    Remember { subject: u128, operation: Operation, fingerprint: u128, posted: Posted },
    /// Gives an active hold another deadline, counted from now.
    #[cfg(next_level)]
    Extend {
        hold: HoldId,
        /// The new lifetime in log time, 1 … [`crate::HOLD_MS_AT_ONCE_MAX`].
        timeout_ms: u64,
    },
}

impl Command {
    /// The command without its attachments and its risk verdict.
    #[must_use]
    pub const fn bare(&self) -> &Self {
        let command = self.detached();
        if let Self::Allow(allowed) = command { &allowed.command } else { command }
    }

    /// The plain freeze or unfreeze with which an [`Self::OperatorFreeze`] shares its fingerprint
    /// and its event. A retry is therefore recognised after the feature level was raised.
    #[must_use]
    pub const fn plain_freeze(&self) -> Option<Self> {
        let Self::OperatorFreeze { account, scope } = *self else { return None };
        let authority = Authority::Risk;
        Some(match scope {
            Some(scope) => Self::Freeze { account, scope, authority },
            None => Self::Unfreeze { account, authority },
        })
    }

    /// Whether the command may be logged when the disk is too full for payments. True for cuts,
    /// freezes, and the messages and records that those need.
    #[must_use]
    pub fn may_use_reserve(&self) -> bool {
        let bare = self.bare();
        matches!(bare, Self::Audit { .. })
            || matches!(
                bare.operation(),
                Operation::Cut | Operation::Freeze | Operation::Unfreeze | Operation::Deliver
            )
    }

    /// The operation that scopes its idempotency key.
    #[must_use]
    #[inline]
    pub const fn operation(&self) -> Operation {
        match self {
            Self::Open { .. } => Operation::Open,
            Self::Freeze { .. } | Self::OperatorFreeze { scope: Some(_), .. } => Operation::Freeze,
            Self::Unfreeze { .. } | Self::OperatorFreeze { scope: None, .. } => Operation::Unfreeze,
            Self::Close { .. } => Operation::Close,
            Self::Transfer { .. } | Self::MultiTransfer { .. } | Self::PayIncome { .. } => {
                Operation::Transfer
            }
            Self::Hold { .. } => Operation::Hold,
            Self::Post { .. } => Operation::Post,
            Self::Void { .. } => Operation::Void,
            Self::Reverse { .. } => Operation::Reverse,
            Self::ForgetKeys { .. } => Operation::ForgetKeys,
            Self::Deliver { .. } => Operation::Deliver,
            Self::Cut { .. } | Self::WholeCut { .. } | Self::StateCut { .. } => Operation::Cut,
            Self::Direct { .. } | Self::Audit { .. } => Operation::Direct,
            Self::Report { .. } | Self::Backfill { .. } => Operation::Report,
            Self::Make { .. } => Operation::Make,
            Self::Act { .. } | Self::SetMetadata { .. } | Self::SetLimit { .. } => Operation::Act,
            Self::Transaction { action, .. } => action.operation(),
            Self::Deny { operation, .. } | Self::Remember { operation, .. } => *operation,
            Self::Allow(allowed) => allowed.operation,
            Self::Attached(attached) => attached.operation,
            Self::Defer(deferred) => deferred.deferral.operation(),
            #[cfg(next_level)]
            Self::Extend { .. } => Operation::Extend,
        }
    }

    /// Whether only the cluster itself may propose it. No API accepts it from a caller.
    #[must_use]
    pub const fn is_internal(&self) -> bool {
        match self {
            Self::ForgetKeys { .. }
            | Self::Deliver { .. }
            | Self::Report { .. }
            | Self::Backfill { .. } => true,
            Self::Audit { entry, .. } => !matches!(
                **entry,
                AuditEntry::Action(..) | AuditEntry::OperatorWrite(_) | AuditEntry::Subject(..)
            ),
            Self::Open { .. }
            | Self::Freeze { .. }
            | Self::Unfreeze { .. }
            | Self::Close { .. }
            | Self::Transfer { .. }
            | Self::MultiTransfer { .. }
            | Self::Hold { .. }
            | Self::Post { .. }
            | Self::Void { .. }
            | Self::Reverse { .. }
            | Self::Cut { .. }
            | Self::Direct { .. }
            | Self::WholeCut { .. }
            | Self::StateCut { .. }
            | Self::Make { .. }
            | Self::Act { .. }
            | Self::Allow(_)
            | Self::Defer(_)
            | Self::SetMetadata { .. }
            | Self::SetLimit { .. }
            | Self::PayIncome { .. }
            | Self::Transaction { .. }
            | Self::OperatorFreeze { .. } => false,
            Self::Attached(attached) => {
                attached.attachments.original.is_some() || attached.command.is_internal()
            }
            Self::Remember { operation, .. } => {
                !matches!(operation, Operation::Transfer | Operation::Make | Operation::Act)
            }
            // The risk engine judges only these operations.
            Self::Deny { operation, .. } => {
                !matches!(operation, Operation::Transfer | Operation::Hold | Operation::Act)
            }
            #[cfg(next_level)]
            Self::Extend { .. } => false,
        }
    }

    /// Whether it runs in the meta group instead of a shard.
    #[must_use]
    pub const fn is_for_meta(&self) -> bool {
        matches!(self.detached(), Self::Direct { .. } | Self::Report { .. } | Self::Audit { .. })
    }

    /// Whether its result depends on the directory's tables of fees and limits.
    #[must_use]
    pub fn asks_tables(&self) -> bool {
        match self {
            Self::Open { .. }
            | Self::Freeze { .. }
            | Self::Unfreeze { .. }
            | Self::Close { .. }
            | Self::Transfer { .. }
            | Self::MultiTransfer { .. }
            | Self::Hold { .. }
            | Self::Post { .. }
            | Self::Void { .. }
            | Self::Reverse { .. }
            | Self::ForgetKeys { .. }
            | Self::Deliver { .. }
            | Self::Cut { .. }
            | Self::Direct { .. }
            | Self::Report { .. }
            | Self::Backfill { .. }
            | Self::Audit { .. }
            | Self::WholeCut { .. }
            | Self::StateCut { .. }
            | Self::Deny { .. }
            | Self::Remember { .. }
            | Self::Defer(_)
            | Self::SetMetadata { .. }
            | Self::SetLimit { .. }
            | Self::PayIncome { .. }
            | Self::Transaction { .. }
            | Self::OperatorFreeze { .. } => false,
            Self::Allow(allowed) => allowed.command.asks_tables(),
            Self::Attached(attached) => attached.command.asks_tables(),
            Self::Make { order, .. } | Self::Act { order, .. } => {
                let kinds = [AccountKind::Charge, AccountKind::Customer, AccountKind::Repayment];
                order.kind().is_some_and(|kind| kinds.contains(&kind))
            }
            #[cfg(next_level)]
            Self::Extend { .. } => false,
        }
    }

    /// The id of the account, hold or order that it acts on. It scopes the key and determines the
    /// shard.
    #[must_use]
    #[inline]
    pub const fn subject(&self) -> u128 {
        match self {
            Self::Open { account, .. }
            | Self::Freeze { account, .. }
            | Self::Unfreeze { account, .. }
            | Self::OperatorFreeze { account, .. }
            | Self::SetMetadata { account }
            | Self::SetLimit { account, .. }
            | Self::Close { account } => account.to_u128(),
            Self::Transfer { debit, .. } | Self::Hold { debit, .. } => debit.to_u128(),
            Self::MultiTransfer { initiator, .. } => initiator.to_u128(),
            Self::Deny { subject, .. }
            | Self::Remember { subject, .. }
            | Self::Transaction { subject, .. } => *subject,
            Self::Allow(allowed) => allowed.subject,
            Self::Attached(attached) => attached.subject,
            Self::Defer(deferred) => deferred.payer.to_u128(),
            Self::Post { hold, .. } | Self::Void { hold } => hold.to_u128(),
            Self::Make { order, .. } | Self::Act { order, .. } => order.to_u128(),
            #[cfg(next_level)]
            Self::Extend { hold, .. } => hold.to_u128(),
            Self::Reverse { credit, .. } => credit.to_u128(),
            Self::ForgetKeys { books, .. }
            | Self::Deliver { books, .. }
            | Self::Cut { books, .. }
            | Self::Direct { books, .. }
            | Self::Report { books, .. }
            | Self::Backfill { books, .. }
            | Self::Audit { books, .. }
            | Self::PayIncome { books, .. }
            | Self::WholeCut { books, .. }
            | Self::StateCut { books, .. } => books.to_u128(),
        }
    }
}

/// A tenant's command with its idempotency key.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Request {
    pub key: Key,
    pub tenant: TenantId,
    pub command: Command,
}

impl Request {
    #[must_use]
    #[inline]
    pub const fn scoped_key(&self) -> ScopedKey {
        ScopedKey {
            key: self.key,
            subject: self.command.subject(),
            tenant: self.tenant,
            operation: self.command.operation(),
        }
    }

    /// The payers of a multi-leg transfer or a new transaction other than its subject, with repetitions.
    pub fn other_payers(&self) -> impl Iterator<Item = AccountId> {
        let command = self.command.bare();
        let transfer =
            if let Command::MultiTransfer { legs, .. } = command { legs.as_slice() } else { &[] };
        let transaction = if let Command::Transaction { action, .. } = command
            && action.creates()
            && action.target().is_none()
        {
            action.legs()
        } else {
            &[]
        };
        let payers = transfer.iter().map(|leg| leg.debit);
        let payers = payers.chain(transaction.iter().map(|leg| leg.debit)).take(LEGS_MAX);
        let subject = command.subject();
        payers.filter(move |payer| payer.to_u128() != subject)
    }

    /// The [`Command::Deny`] for this request, under the same key. Fails with
    /// [`BatchError::TooLarge`] if this request does not fit a record.
    pub fn denied(&self) -> Result<Self, BatchError> {
        let mut record = Vec::with_capacity(96);
        put_record(self, &mut record)?;
        let fingerprint = fingerprint(self, record.get(2..).unwrap_or(&[]));
        let (subject, operation) = (self.command.subject(), self.command.operation());
        let command = Command::Deny { subject, operation, fingerprint };
        Ok(Self { command, ..self.clone() })
    }
}

/// Why bytes are not a valid batch or record. In the log this means corruption, and at an API a
/// faulty caller.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    /// Written by a newer release, or not a batch at all.
    #[error("batch of format {0}, this release reads up to {format}", format = codec::FORMAT)]
    Format(u8),
    #[error("the bytes end in the middle of a record")]
    Short,
    #[error(
        "a batch carries at most {BATCH_REQUESTS_MAX} requests of at most {RECORD_BYTES_MAX} bytes"
    )]
    TooLarge,
    #[error("record {position} is not a valid request: {why}")]
    Record {
        /// The record's index, from 0.
        position: usize,
        why: String,
    },
}

/// Appends a request as a length-prefixed record.
///
/// # Errors
/// [`BatchError::TooLarge`] if it does not fit a record. Nothing is appended then.
pub fn put_record(request: &Request, to: &mut Vec<u8>) -> Result<(), BatchError> {
    let start = to.len();
    to.extend_from_slice(&[0, 0]);
    transfer::put(request, to).unwrap_or_else(|| codec::put_hot(request, to));
    let length = to.len().saturating_sub(start).saturating_sub(2);
    let fits = fits(length, to.get(start.saturating_add(2)..).unwrap_or(&[]));
    let header = to.get_mut(start..).and_then(|record| record.first_chunk_mut::<2>());
    match (u16::try_from(length), header) {
        (Ok(short), Some(header)) if fits => *header = short.to_le_bytes(),
        _ => {
            to.truncate(start);
            return Err(BatchError::TooLarge);
        }
    }
    Ok(())
}

/// Whether the record at the start of `bytes` may have this length.
#[inline]
fn fits(length: usize, bytes: &[u8]) -> bool {
    let is_attached = |command: &[u8]| command.starts_with(&attachments::ATTACHED);
    length <= PLAIN_RECORD_BYTES_MAX
        || (length <= RECORD_BYTES_MAX && bytes.get(NAME_BYTES..).is_some_and(is_attached))
}

/// Splits bytes into records, without their length prefixes. An error ends the iteration.
pub fn records(mut bytes: &[u8]) -> impl Iterator<Item = Result<&[u8], BatchError>> {
    std::iter::from_fn(move || {
        if bytes.is_empty() {
            return None;
        }
        let record = split_record(bytes);
        bytes = record.as_ref().map_or(&[], |(_, rest)| *rest);
        Some(record.map(|(record, _)| record))
    })
}

fn split_record(bytes: &[u8]) -> Result<(&[u8], &[u8]), BatchError> {
    let (length, rest) = bytes.split_first_chunk::<2>().ok_or(BatchError::Short)?;
    let length = usize::from(u16::from_le_bytes(*length));
    if !fits(length, rest) {
        return Err(BatchError::TooLarge);
    }
    rest.split_at_checked(length).ok_or(BatchError::Short)
}

/// Decodes one record. `position` is used only in the error.
#[inline]
pub fn get_record(record: &[u8], position: usize) -> Result<Request, BatchError> {
    if let Some(request) = transfer::get(record) {
        return Ok(request);
    }
    if let Some(request) = delivery::get(record) {
        return Ok(request);
    }
    codec::get_hot(record).map_err(|error| BatchError::Record { position, why: error.to_string() })
}

/// The fields at fixed offsets in every record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    pub key: Key,
    pub tenant: TenantId,
    pub subject: u128,
}

impl Head {
    /// Reads them without decoding the rest of the record.
    #[must_use]
    pub fn peek(record: &[u8]) -> Option<Self> {
        let (key, rest) = record.split_first_chunk::<16>()?;
        let (tenant, rest) = rest.split_first_chunk::<4>()?;
        let (_command, rest) = rest.split_first_chunk::<4>()?;
        let subject = rest.first_chunk::<16>()?;
        Some(Self {
            key: Key::from_u128(u128::from_le_bytes(*key)),
            tenant: TenantId(u32::from_le_bytes(*tenant)),
            subject: u128::from_le_bytes(*subject),
        })
    }
}

/// The content of one log entry: a timestamp, and requests in execution order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    at: Time,
    requests: Vec<Request>,
    fingerprints: Vec<u128>,
    role: Role,
    /// The keys that transactions of the group's other shards fence on this one. They are not encoded.
    pub(crate) fenced: Vec<ScopedKey>,
}

/// Which part of its log entry a batch is. That bounds the timers of its step, and is not encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Whole,
    /// One shard's part of an entry without requests.
    Idle {
        due_shards: usize,
    },
    /// One shard's part of `all` requests for a group of `shards`.
    Requests {
        all: usize,
        shards: usize,
    },
    /// Messages from the group's other shards, which follow the requests.
    Round,
}

pub const BATCH_HEAD_BYTES: usize = 13;

impl Batch {
    /// Encodes the header for `count` records, which follow it unchanged.
    #[must_use]
    pub fn head(at: Time, count: u32) -> [u8; BATCH_HEAD_BYTES] {
        let mut head = [0; BATCH_HEAD_BYTES];
        let (version, rest) = head.split_at_mut(1);
        let (stamp, number) = rest.split_at_mut(8);
        version.copy_from_slice(&[codec::FORMAT]);
        stamp.copy_from_slice(&at.0.to_le_bytes());
        number.copy_from_slice(&count.to_le_bytes());
        head
    }

    /// # Errors
    /// [`BatchError::TooLarge`] with more than [`BATCH_REQUESTS_MAX`] requests, or one that does
    /// not fit a record.
    pub fn new(at: Time, requests: Vec<Request>) -> Result<Self, BatchError> {
        if requests.len() > BATCH_REQUESTS_MAX {
            return Err(BatchError::TooLarge);
        }
        let mut fingerprints = Vec::with_capacity(requests.len());
        for request in &requests {
            let mut record = Vec::with_capacity(96);
            put_record(request, &mut record)?;
            fingerprints.push(fingerprint(request, record.get(2..).unwrap_or(&[])));
        }
        Ok(Self { at, requests, fingerprints, role: Role::Whole, fenced: Vec::new() })
    }

    /// A batch that only advances log time.
    #[must_use]
    pub const fn empty(at: Time) -> Self {
        Self {
            at,
            requests: Vec::new(),
            fingerprints: Vec::new(),
            role: Role::Whole,
            fenced: Vec::new(),
        }
    }

    /// An empty batch for the messages that a group's shards send each other within an entry.
    #[must_use]
    pub const fn round(at: Time) -> Self {
        Self {
            at,
            requests: Vec::new(),
            fingerprints: Vec::new(),
            role: Role::Round,
            fenced: Vec::new(),
        }
    }

    pub(crate) const fn role(&self) -> Role {
        self.role
    }

    pub(crate) const fn set_role(&mut self, role: Role) {
        self.role = role;
    }

    /// Clears the batch for a new timestamp, and keeps its allocations.
    pub fn reset(&mut self, at: Time) {
        self.at = at;
        self.requests.clear();
        self.fingerprints.clear();
        self.fenced.clear();
    }

    #[inline]
    pub(crate) fn push(&mut self, request: Request, fingerprint: u128) {
        self.requests.push(request);
        prefetch(self.requests.as_ptr_range().end.wrapping_add(1));
        self.fingerprints.push(fingerprint);
    }

    /// One of [`Self::items`].
    pub(crate) fn item(&self, place: usize) -> Option<(&Request, u128)> {
        self.requests.get(place).zip(self.fingerprints.get(place).copied())
    }

    /// Appends as many deliveries as fit, and returns whether all did. They have no key, and so
    /// need no fingerprint.
    pub fn add_deliveries(&mut self, mut deliveries: impl Iterator<Item = Request>) -> bool {
        let room = BATCH_REQUESTS_MAX.saturating_sub(self.requests.len());
        self.requests.extend(deliveries.by_ref().take(room));
        self.fingerprints.resize(self.requests.len(), 0);
        deliveries.next().is_none()
    }

    /// The leader's timestamp. Apply takes the maximum of this and the current log time.
    #[must_use]
    pub const fn at(&self) -> Time {
        self.at
    }

    #[must_use]
    pub fn requests(&self) -> &[Request] {
        &self.requests
    }

    /// The requests, each with the fingerprint of its business fields.
    pub(crate) fn items(&self) -> impl Iterator<Item = (&Request, u128)> {
        self.requests.iter().zip(self.fingerprints.iter().copied())
    }

    /// Encodes the batch. The hot path instead puts [`Self::head`] before records that are already
    /// encoded.
    pub fn encode(&self) -> Result<Vec<u8>, BatchError> {
        let count = u32::try_from(self.requests.len()).map_err(|_| BatchError::TooLarge)?;
        let mut bytes = Self::head(self.at, count).to_vec();
        for request in &self.requests {
            put_record(request, &mut bytes)?;
        }
        Ok(bytes)
    }

    /// Decodes a batch, which must span all of `bytes`.
    pub fn decode(bytes: &[u8]) -> Result<Self, BatchError> {
        let (at, count, records) = Self::decode_head(bytes)?;
        let mut batch = Self {
            at,
            requests: Vec::with_capacity(count),
            fingerprints: Vec::with_capacity(count),
            role: Role::Whole,
            fenced: Vec::new(),
        };
        Self::decode_records(records, count, |request, fingerprint| {
            batch.push(request, fingerprint);
        })?;
        Ok(batch)
    }

    /// A batch's timestamp, count and encoded records.
    pub(crate) fn decode_head(bytes: &[u8]) -> Result<(Time, usize, &[u8]), BatchError> {
        let (version, rest) = bytes.split_first().ok_or(BatchError::Short)?;
        if *version != codec::FORMAT {
            return Err(BatchError::Format(*version));
        }
        let (stamp, rest) = rest.split_first_chunk::<8>().ok_or(BatchError::Short)?;
        let (count, rest) = rest.split_first_chunk::<4>().ok_or(BatchError::Short)?;
        let count =
            usize::try_from(u32::from_le_bytes(*count)).map_err(|_| BatchError::TooLarge)?;
        if count > BATCH_REQUESTS_MAX {
            return Err(BatchError::TooLarge);
        }
        Ok((Time(u64::from_le_bytes(*stamp)), count, rest))
    }

    /// Reads exactly `count` requests, each with its fingerprint.
    #[inline]
    pub(crate) fn decode_records(
        bytes: &[u8],
        count: usize,
        take: impl FnMut(Request, u128),
    ) -> Result<(), BatchError> {
        let read = read_requests(bytes, count, take)?;
        if read == count { Ok(()) } else { Err(BatchError::Short) }
    }
}

/// Reads the records and runs of a log entry, and returns how many requests they hold. Each comes with its fingerprint.
///
/// # Errors
/// If they do not decode, or hold more than `max` requests.
#[inline]
pub fn read_requests(
    mut bytes: &[u8],
    max: usize,
    mut take: impl FnMut(Request, u128),
) -> Result<usize, BatchError> {
    let mut read = 0_usize;
    while !bytes.is_empty() {
        let record;
        (record, bytes) = split_record(bytes)?;
        let position = read;
        read = read.wrapping_add(1);
        if read > max {
            return Err(BatchError::TooLarge);
        }
        // Unlike `get_record`, this builds the request where it is needed.
        if let Some(request) = transfer::get(record) {
            take(request, hash::fingerprint(record.get(NAME_BYTES..).unwrap_or(&[])));
            continue;
        }
        let request = get_record(record, position)?;
        let Some((mut delivery, items)) = run::split(&request, &mut bytes)? else {
            let fingerprint = fingerprint(&request, record);
            take(request, fingerprint);
            continue;
        };
        read = read.saturating_add(items.len());
        if read > max {
            return Err(BatchError::TooLarge);
        }
        take(request, 0);
        for item in items {
            let malformed = || BatchError::Record { position, why: "its run is malformed".into() };
            delivery.advance(item).ok_or_else(malformed)?;
            take(delivery.request(), 0);
        }
    }
    Ok(read)
}

/// The length of a record's key and tenant, which the fingerprint excludes.
const NAME_BYTES: usize = 20;

/// The hash of a request's business fields, which a retry must repeat exactly.
fn fingerprint(request: &Request, record: &[u8]) -> u128 {
    command_fingerprint(&request.command, record.get(NAME_BYTES..).unwrap_or(&[]))
}

fn command_fingerprint(command: &Command, encoded: &[u8]) -> u128 {
    // A delivery has no key, so its fingerprint is never compared.
    if let Command::Deliver { .. } = command {
        return 0;
    }
    if let Command::Attached(attached) = command {
        return attached.fingerprint();
    }
    if let Command::Deny { fingerprint, .. } | Command::Remember { fingerprint, .. } = *command {
        return fingerprint;
    }
    if let Command::Allow(_) = command {
        return hash::fingerprint(encoded.get(allowed::HEAD_BYTES..).unwrap_or(&[]));
    }
    if let Command::PayIncome { payout, .. } = command {
        let mut bytes = Vec::new();
        codec::put_hot(&(payout.payee, payout.amount, payout.currency), &mut bytes);
        return hash::fingerprint(&bytes);
    }
    if let Some(plain) = command.plain_freeze() {
        let mut bytes = Vec::new();
        codec::put_hot(&plain, &mut bytes);
        return hash::fingerprint(&bytes);
    }
    let drawn = if matches!(command, Command::Make { .. }) { SEED_BYTES } else { 0 };
    let end = encoded.len().saturating_sub(drawn);
    hash::fingerprint(encoded.get(..end).unwrap_or(&[]))
}
