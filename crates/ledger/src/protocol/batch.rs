//! The log's vocabulary: request, command, batch. Append-only: an old log must load for ever (A10).
//!
//! A request is encoded once, by the gateway, into a *record*; a batch in the log is a head and the records as they
//! came. Nobody encodes them again: the bytes that a client's gateway wrote are the bytes that every replica applies.
//!
//! ```text
//! batch    version 1 · stamp 8 · count 4 · then `count` records
//! record   length 2 · key 16 · tenant 4 · command's number 4 · subject 16 · the command's other fields
//! ```
//!
//! Integers are little-endian. Because every command begins with its subject (the account or hold that it is about),
//! a shard reads key, tenant, operation and subject at fixed places ([`Head::peek`]) and leaves the rest alone.

mod allowed;
mod attachments;
mod deferred;
mod transfer;

use bincode::{Decode, Encode};

pub use self::allowed::Allowed;
pub use self::attachments::{Attached, Attachments};
pub use self::deferred::{Deferral, Deferred};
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
use crate::protocol::transaction::TransactionAction;
use crate::protocol::treasury::IncomePayout;
use crate::{codec, hash};

/// Requests in one batch at the most: where the price of a log entry has become small, and its delay has not yet.
pub const BATCH_REQUESTS_MAX: usize = 2_048;

/// Legs of one transfer at the most.
pub const LEGS_MAX: usize = 64;

/// The longest encoded request: 64 legs take about 2.7 kB, and so does a full annotation.
pub const RECORD_BYTES_MAX: usize = 8_192;

/// The longest encoded request without attachments. The first release reads nothing longer.
pub(crate) const PLAIN_RECORD_BYTES_MAX: usize = 4_096;

/// Bytes of chance that an order is made with. They are the last of its record.
const SEED_BYTES: usize = 32;

/// How long a hold may last at the most: as long as keys are remembered.
pub const HOLD_MS_MAX: u64 = RETENTION_MS;

/// One debit and one credit of a transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, Hash)]
pub struct Leg {
    /// Who pays.
    pub debit: AccountId,
    /// Who is paid.
    pub credit: AccountId,
    /// How much.
    pub amount: Amount,
}

/// What is asked of the ledger. Every variant's first field is its subject.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Command {
    /// Opens an account; an opening balance comes from the shard's opening account.
    Open {
        /// The new account.
        account: AccountId,
        /// Its currency, for ever.
        currency: Currency,
        /// What kind of account.
        kind: AccountKind,
        /// Its opening balance, if any.
        opening: Option<Amount>,
    },
    /// Freezes an account on somebody's authority. Freezing again replaces that authority's freeze.
    Freeze {
        /// The account.
        account: AccountId,
        /// What it may no longer do.
        scope: FreezeScope,
        /// Who says so.
        authority: Authority,
    },
    /// Lifts the freeze of one authority.
    Unfreeze {
        /// The account.
        account: AccountId,
        /// Whose freeze.
        authority: Authority,
    },
    /// Closes an account with no balance and no holds.
    Close {
        /// The account.
        account: AccountId,
    },
    /// Moves money from one account to another.
    Transfer {
        /// Who pays.
        debit: AccountId,
        /// Who is paid.
        credit: AccountId,
        /// How much.
        amount: Amount,
        /// In what; both accounts must have it.
        currency: Currency,
    },
    /// Moves money by up to [`LEGS_MAX`] legs, all or nothing. All debits share a slot.
    MultiTransfer {
        /// The account on whose behalf: one of those that are debited.
        initiator: AccountId,
        /// In what; all accounts must have it.
        currency: Currency,
        /// The legs, at least one.
        legs: Vec<Leg>,
    },
    /// Sets money aside until it is posted, voided, or the hold expires.
    Hold {
        /// Who will pay.
        debit: AccountId,
        /// The hold's id, in the debit account's slot.
        hold: HoldId,
        /// Who will be paid.
        credit: AccountId,
        /// How much at the most.
        amount: Amount,
        /// In what; both accounts must have it.
        currency: Currency,
        /// How long it lasts in log time, 1 … [`HOLD_MS_MAX`].
        timeout_ms: u64,
    },
    /// Moves held money. May be done several times while something is left.
    Post {
        /// The hold.
        hold: HoldId,
        /// How much; all that is left when absent.
        amount: Option<Amount>,
        /// Whether what is then left is released at once. Otherwise it stays held.
        release_rest: bool,
    },
    /// Releases what is left of a hold.
    Void {
        /// The hold.
        hold: HoldId,
    },
    /// Undoes a transfer, whole, once. Runs on the shard of the account that was credited.
    Reverse {
        /// An account that the transfer credited.
        credit: AccountId,
        /// The transfer.
        transfer: TransferId,
    },
    /// Housekeeping, by the operator alone: what was decided before a time decides nothing any more. The time is cut to
    /// the beginning of its day, and one that lies before the present cut-off changes nothing.
    ForgetKeys {
        /// Any id in a slot of the shard: it says whose books are meant, and is no account.
        books: AccountId,
        /// The new cut-off: at least [`RETENTION_MS`] before log time.
        before: Time,
    },
    /// A message from another shard, carried by its relay: no client's. It has no key, for its number is its name.
    Deliver {
        /// Any id in a slot of this shard, and no account.
        books: AccountId,
        /// From which shard.
        from: u16,
        /// The last message of this shard's that the other one has applied.
        acked: u64,
        /// The message's number, and what it says; without one it only acknowledges.
        message: Option<(u64, Message)>,
    },
    /// Begins a consistent cut of all shards for the live audit, by the operator alone.
    Cut {
        /// Any id in a slot of the shard: it says whose books are meant, and is no account.
        books: AccountId,
        /// Its number: greater than that of any cut before it.
        cut: u64,
    },
    /// Writes into the directory, or takes out of it: the operator's, and a tenant's for its own aliases. Only the meta
    /// group does it.
    Direct {
        /// Any id, and no account: the meta group has no slot.
        books: AccountId,
        /// Under which name.
        name: Name,
        /// What is known from now on.
        record: Record,
    },
    /// What a node says of itself, or of a shard that it leads, to the meta group: no client's. It has no key, because it
    /// may be said any number of times.
    Report {
        /// Any id, and no account: the meta group has no slot.
        books: AccountId,
        /// Under which name.
        name: Name,
        /// What is so.
        record: Record,
    },
    /// Begins a cut of which every shard keeps its accounts and holds too, by the operator alone.
    WholeCut {
        /// Any id in a slot of the shard: it says whose books are meant, and is no account.
        books: AccountId,
        /// Its number: greater than that of any cut before it.
        cut: u64,
    },
    /// Begins a cut at which every shard, and the meta group, keeps all of its state for a backup; by the operator alone.
    StateCut {
        /// Any id in a slot of the shard: it says whose books are meant, and is no account.
        books: AccountId,
        /// Its number: greater than that of any cut before it.
        cut: u64,
    },
    /// Makes an order, which then waits to be paid or asked.
    Make {
        /// The order's id.
        order: OrderId,
        /// In what.
        currency: Currency,
        /// On which terms, as the product writes them.
        terms: Vec<u8>,
        /// 32 bytes of an operating system's chance. A retry may draw anew: the first one's count.
        seed: [u8; SEED_BYTES],
    },
    /// Asks something of an order.
    Act {
        /// The order.
        order: OrderId,
        /// What, as its product writes it.
        action: Vec<u8>,
    },
    /// Refuses a request on the word of the risk department: if its key has no outcome yet, this is the one. Whoever repeats a request that
    /// was done hears of that.
    Deny {
        /// What the request is about, as its 16 bytes.
        subject: u128,
        /// What it would do, as far as keys are concerned.
        operation: Operation,
        /// What its business fields hash to.
        fingerprint: u128,
    },
    /// Does what the risk department has allowed, and reports the verdict in the same entry.
    Allow(Box<Allowed>),
    /// Reports to a payer that the risk department lets his payment wait. Moves nothing.
    Defer(Box<Deferred>),
    /// Sets or lifts a risk freeze as the operator. A tenant cannot lift it. Needs feature level 2.
    OperatorFreeze {
        /// The account.
        account: AccountId,
        /// What it may no longer do; `None` lifts the freeze.
        scope: Option<FreezeScope>,
    },
    /// Another command with [`Attachments`]. Needs feature level 2.
    Attached(Box<Attached>),
    /// Replaces an account's metadata with the attached one. Needs feature level 2.
    SetMetadata {
        /// The account.
        account: AccountId,
    },
    /// Indexes a part of the history of level 1. Only a shard's leader proposes it, without a key.
    Backfill {
        /// Any id, and no account.
        books: AccountId,
        /// The records to add.
        step: Box<BackfillStep>,
    },
    /// Writes an audit record or a seal, for the operator alone. Needs feature level 2.
    Audit {
        /// Any id, and no account. Gateways send it to the meta group, and nodes to any group.
        books: AccountId,
        /// What to write.
        entry: Box<AuditEntry>,
    },
    /// Sets how far an overdraft or external account may go below zero. Needs feature level 3.
    SetLimit {
        /// The account.
        account: AccountId,
        /// The limit in minor units, up to [`crate::AMOUNT_MAX`].
        limit: u64,
    },
    /// Pays out income from fees and interest, for the operator alone. Needs feature level 3.
    PayIncome {
        /// Any id in a slot of the first shard, and no account.
        books: AccountId,
        /// What to pay.
        payout: Box<IncomePayout>,
    },
    /// Creates, posts, voids or reverses a transaction. [`TransactionAction::command`] makes one. Needs feature level 3.
    Transaction {
        /// An id in a slot of the coordinator.
        subject: u128,
        /// What to do.
        action: Box<TransactionAction>,
    },
    /// Gives an active hold another deadline, counted from now.
    #[cfg(next_level)]
    Extend {
        /// The hold.
        hold: HoldId,
        /// How long it lasts from now on in log time, 1 … [`crate::HOLD_MS_AT_ONCE_MAX`].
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

    /// Whether it may be logged on a disk that is too full for payments: cuts, freezes, and the messages and records that they need.
    #[must_use]
    pub fn may_use_reserve(&self) -> bool {
        let bare = self.bare();
        matches!(bare, Self::Audit { .. })
            || matches!(
                bare.operation(),
                Operation::Cut | Operation::Freeze | Operation::Unfreeze | Operation::Deliver
            )
    }

    /// What it does, as far as keys are concerned.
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
            Self::Deny { operation, .. } => *operation,
            Self::Allow(allowed) => allowed.operation,
            Self::Attached(attached) => attached.operation,
            Self::Defer(deferred) => deferred.deferral.operation(),
            #[cfg(next_level)]
            Self::Extend { .. } => Operation::Extend,
        }
    }

    /// Whether only the cluster itself asks for it: at no door is it anybody's request.
    #[must_use]
    pub const fn is_internal(&self) -> bool {
        match self {
            Self::ForgetKeys { .. }
            | Self::Deliver { .. }
            | Self::Report { .. }
            | Self::Backfill { .. } => true,
            Self::Audit { entry, .. } => {
                !matches!(**entry, AuditEntry::Action(..) | AuditEntry::OperatorWrite(_))
            }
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
            Self::Attached(attached) => attached.command.is_internal(),
            // Nobody is asked about anything else.
            Self::Deny { operation, .. } => {
                !matches!(operation, Operation::Transfer | Operation::Hold | Operation::Act)
            }
            #[cfg(next_level)]
            Self::Extend { .. } => false,
        }
    }

    /// Whether the meta group does it, and no shard.
    #[must_use]
    pub const fn is_for_meta(&self) -> bool {
        matches!(self.detached(), Self::Direct { .. } | Self::Report { .. } | Self::Audit { .. })
    }

    /// Whether what it does depends on tables: what charges and money between accounts and cards cost, and how much of it may move.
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

    /// The account, hold or order that it is about, as its 16 bytes: part of the key's scope, and what routing reads.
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
            Self::Deny { subject, .. } | Self::Transaction { subject, .. } => *subject,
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

/// A key and a command: what a client wants done, once.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Request {
    /// The client's name for it.
    pub key: Key,
    /// Whose request it is.
    pub tenant: TenantId,
    /// What to do.
    pub command: Command,
}

impl Request {
    /// The key within its scope.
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

    /// The request that refuses this one, under its own key ([`Command::Deny`]).
    ///
    /// # Errors
    /// [`BatchError::TooLarge`] when this one is too long for a record.
    pub fn denied(&self) -> Result<Self, BatchError> {
        let mut record = Vec::with_capacity(96);
        put_record(self, &mut record)?;
        let fingerprint = fingerprint(self, record.get(2..).unwrap_or(&[]));
        let (subject, operation) = (self.command.subject(), self.command.operation());
        let command = Command::Deny { subject, operation, fingerprint };
        Ok(Self { command, ..self.clone() })
    }
}

/// Why bytes are no batch or no record. In the log this means corruption, at a door it means a bad caller.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    /// Written by a newer release, or not a batch at all.
    #[error("batch of format {0}, this release reads up to {format}", format = codec::FORMAT)]
    Format(u8),
    /// The bytes end in the middle of something.
    #[error("the bytes end in the middle of a record")]
    Short,
    /// More requests than a batch may carry, or a longer record than a request may have.
    #[error(
        "a batch carries at most {BATCH_REQUESTS_MAX} requests of at most {RECORD_BYTES_MAX} bytes"
    )]
    TooLarge,
    /// A record that is no request.
    #[error("record {position} is no request: {why}")]
    Record {
        /// Which one, counted from 0.
        position: usize,
        /// What the codec said.
        why: String,
    },
}

/// Appends a request to a run of records.
///
/// # Errors
/// [`BatchError::TooLarge`] when the request has too many legs for a record; nothing was appended.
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

/// The records in a run, each without its length; an error ends the run.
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

/// Reads one record.
///
/// # Errors
/// [`BatchError::Record`] when it is no request, or a request whose fields are out of their ranges.
#[inline]
pub fn get_record(record: &[u8], position: usize) -> Result<Request, BatchError> {
    let read = transfer::get(record).map_or_else(|| codec::get_hot(record), Ok);
    read.map_err(|error| BatchError::Record { position, why: error.to_string() })
}

/// What stands at fixed places in every record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    /// The client's key.
    pub key: Key,
    /// Whose request it is.
    pub tenant: TenantId,
    /// The account or hold that it is about, as its 16 bytes.
    pub subject: u128,
}

impl Head {
    /// Reads the head of a record without reading the record.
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

/// What one flush carries: a stamp and requests, in the order in which they are decided.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    at: Time,
    requests: Vec<Request>,
    fingerprints: Vec<u128>,
}

/// Bytes in front of a batch's records.
pub const BATCH_HEAD_BYTES: usize = 13;

impl Batch {
    /// The head of a batch of `count` records; the records follow it as they are.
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

    /// A batch of requests, stamped. A batch without any only lets time pass.
    ///
    /// # Errors
    /// [`BatchError::TooLarge`] with more than [`BATCH_REQUESTS_MAX`] requests, or too long a request.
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
        Ok(Self { at, requests, fingerprints })
    }

    /// A batch that only lets time pass.
    #[must_use]
    pub const fn empty(at: Time) -> Self {
        Self { at, requests: Vec::new(), fingerprints: Vec::new() }
    }

    /// Empties it for another stamp, and keeps its memory.
    pub fn reset(&mut self, at: Time) {
        self.at = at;
        self.requests.clear();
        self.fingerprints.clear();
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

    /// Appends as many deliveries as fit, and says whether all did. They have no key, and so need no fingerprint.
    pub fn add_deliveries(&mut self, mut deliveries: impl Iterator<Item = Request>) -> bool {
        let room = BATCH_REQUESTS_MAX.saturating_sub(self.requests.len());
        self.requests.extend(deliveries.by_ref().take(room));
        self.fingerprints.resize(self.requests.len(), 0);
        deliveries.next().is_none()
    }

    /// The leader's proposal for log time; apply takes the maximum of it and what it had.
    #[must_use]
    pub const fn at(&self) -> Time {
        self.at
    }

    /// The requests.
    #[must_use]
    pub fn requests(&self) -> &[Request] {
        &self.requests
    }

    /// The requests, each with the fingerprint of its business fields.
    pub(crate) fn items(&self) -> impl Iterator<Item = (&Request, u128)> {
        self.requests.iter().zip(self.fingerprints.iter().copied())
    }

    /// Encodes the whole. The hot path does not: it puts a head before records that are there already.
    ///
    /// # Errors
    /// [`BatchError::TooLarge`].
    pub fn encode(&self) -> Result<Vec<u8>, BatchError> {
        let count = u32::try_from(self.requests.len()).map_err(|_| BatchError::TooLarge)?;
        let mut bytes = Self::head(self.at, count).to_vec();
        for request in &self.requests {
            put_record(request, &mut bytes)?;
        }
        Ok(bytes)
    }

    /// Reads a batch, head and records.
    ///
    /// # Errors
    /// When the bytes are no batch, to the last one.
    pub fn decode(bytes: &[u8]) -> Result<Self, BatchError> {
        let (at, count, records) = Self::decode_head(bytes)?;
        let mut batch = Self {
            at,
            requests: Vec::with_capacity(count),
            fingerprints: Vec::with_capacity(count),
        };
        Self::decode_records(records, count, |request, fingerprint| {
            batch.push(request, fingerprint);
        })?;
        Ok(batch)
    }

    /// A batch's stamp, its count, and its records.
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
        mut take: impl FnMut(Request, u128),
    ) -> Result<(), BatchError> {
        let mut records = records(bytes);
        for position in 0..count {
            let record = records.next().ok_or(BatchError::Short)??;
            let request = get_record(record, position)?;
            let fingerprint = fingerprint(&request, record);
            take(request, fingerprint);
        }
        records.next().transpose()?.map_or(Ok(()), |_| Err(BatchError::TooLarge))
    }
}

/// Bytes of a record that are its name, not its business: key and tenant.
const NAME_BYTES: usize = 20;

/// What a request's business fields hash to: those that whoever repeats it repeats.
fn fingerprint(request: &Request, record: &[u8]) -> u128 {
    command_fingerprint(&request.command, record.get(NAME_BYTES..).unwrap_or(&[]))
}

fn command_fingerprint(command: &Command, encoded: &[u8]) -> u128 {
    // A message has no key, so nothing is compared with it.
    if let Command::Deliver { .. } = command {
        return 0;
    }
    if let Command::Attached(attached) = command {
        return attached.fingerprint();
    }
    if let Command::Deny { fingerprint, .. } = *command {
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
