//! What money does: accounts, journals, holds, outcomes. No IO, no clock, no randomness, no await (A1).
//!
//! Exactly-once is a property of the ledger, not of the network. The ledger is a plain value with one function that
//! changes it; everything around it only decides *when* that function is called and *who hears* the outcome.
//!
//! The story of a transfer, as the ledger sees it:
//!
//! 1. Somebody, somewhere, wrote a [`Request`]: an idempotency [`Key`] and a [`Command`]. It reached the log in a
//!    [`Batch`], with a stamp. The log is the order; nothing here asks what was first.
//! 2. [`Ledger::missing`] names the records that the batch needs and memory lacks: the outcome of an old key, an ended
//!    hold, last year's transfer. Whoever drives the ledger reads them from the volumes into a [`Fetched`].
//! 3. [`Ledger::apply`] takes the batch. Log time becomes the greater of what it was and the stamp.
//! 4. Each request is asked for its key first. A key with an outcome is answered with it, `replayed`; with another
//!    fingerprint, by [`Rejection::KeyReused`]. Nothing else happens.
//! 5. A new key's command touches the records that it names: holds whose deadline has come expire now, before anything
//!    is decided.
//! 6. Everything is checked, then everything is changed. A transfer computes both accounts as they will be, and only
//!    when nothing can fail any more writes them as one balanced journal.
//! 7. Posted or rejected, the [`Outcome`] is kept under the key, and is the only one that it will ever have.
//!    A payee on another shard makes it *pending* first: the money waits in a channel, and the outcome comes with that
//!    shard's answer ([`Decided::finals`]).
//! 8. After the requests, a bounded number of records that fell due without being asked for are brought up to date.
//! 9. From time to time [`Ledger::freeze`] takes an [`Image`], which somebody writes to disk while the ledger goes on;
//!    then [`Ledger::evict`] lets what can no longer change leave memory. [`Restore`] is the way back. Between two images
//!    [`Ledger::freeze_history`] takes that part alone.
//!
//! Every state a replica can be in is a function of the log's entries, so all replicas agree, and [`Ledger::digest`]
//! says whether they do.

mod account;
mod amount;
mod annotated;
mod annotation;
mod apply;
mod audit;
mod audit_log;
mod backfill;
pub mod batch;
mod blockers;
mod bucket_freezes;
mod buckets;
mod channels;
mod children;
mod closing;
pub mod codec;
mod cold;
mod commands;
mod currencies;
mod cut_image;
mod cuts;
pub mod days;
pub mod directory;
mod dormancy;
mod event;
mod events;
mod extended;
mod fetched;
mod funding;
mod hash;
mod history;
mod hold;
mod holds;
mod id;
mod image;
mod index;
mod isolation;
mod journal;
mod key;
mod ledger;
mod list;
pub mod lists;
mod mailbox;
mod movement;
mod order;
mod order_kind;
mod orders;
mod outcome;
mod payment_meter;
pub mod plant;
mod product;
mod protection;
mod receivables;
mod recent;
mod rejection;
mod released;
mod retention;
mod risk_history;
mod sent;
mod service_order_state;
mod service_stage;
mod slots;
mod standing;
mod step;
mod table;
pub mod unclaimed;
mod waiting;

pub use account::{
    Account, AccountKind, Authority, BALANCE_MAX, FreezeScope, Freezes, ReleasedAccountKind, Side,
};
pub use amount::{AMOUNT_MAX, Amount, Currency};
pub use annotated::{Annotated, IndexEntry, ObjectType, StoredAnnotation, metadata_index};
pub use annotation::{
    Annotation, AnnotationError, BATCH_KEY, MEMO_BYTES_MAX, METADATA_BYTES_MAX, METADATA_PAIRS_MAX,
};
pub use apply::TIMERS_PER_BATCH_MAX;
pub use audit::Violation;
pub use audit_log::{Attribution, AuditAction, AuditEntry, AuditRecord, Privileged};
pub use backfill::{Backfill, BackfillStep, NewChild};
pub use batch::{Attachments, Batch, BatchError, Command, Deferral, Deferred, Head, Leg, Request};
pub use blockers::{Blocker, Blockers};
pub use bucket_freezes::BucketFreeze;
pub use buckets::{Buckets, Unsettled};
pub use channels::{Message, Numbered, Payment, PeerSet, Refusal, UNSETTLED_MAX};
pub use children::{CHILD_BYTES_MAX, Child, ChildScan, Direction, Family, Parent, Sequence};
pub use closing::Closing;
pub use cold::{
    ColdName, ColdRecord, ColdValue, Corrupt, Incoming, KeptOutcome, cold_digest, event_ranges,
    made_at, parent_key, posting_filter, posting_range,
};
pub use commands::{FinancedPayment, Financing};
#[cfg(next_level)]
pub use commands::{HOLD_MS_AT_ONCE_MAX, LEVEL_EXTEND};
pub use cut_image::{CUT_IMAGE_MS_MAX, CutImage, Recount};
pub use cuts::{CUT_MS_MAX, CUTS_MAX, Cut, Discrepancy, compare};
pub use directory::{Directory, LEVEL_MAX, LevelUnknown};
pub use event::{Event, EventFilter, EventId, EventKey, EventPlace, Notice, REPORT_BYTES_MAX};
pub use fetched::Fetched;
pub use funding::{Funding, credit_net};
pub use history::History;
pub use hold::{HOLDS_PER_ACCOUNT_MAX, Hold, HoldChange, HoldState};
pub use id::{AccountId, HoldId, IdError, OrderId, TenantId, Time, TransferId};
pub use image::{Image, ImagePage, Restore};
pub use isolation::Origin;
pub use journal::{
    BookedJournal, BookedLeg, BookedSide, JournalBlock, JournalKind, Posting, PostingKey,
    ReturnedLeg,
};
pub use key::{KEY_SKEW_MS, Key, Operation, ReleasedOperation, ScopedKey};
pub use ledger::{Books, Ledger, Totals};
pub use mailbox::{MESSAGE_BYTES_MAX, MESSAGES_MAX, OrderMessage};
pub use movement::{Clearing, Draw, Movement, Payout};
pub use order::{BODY_BYTES_MAX, Order};
pub use order_kind::{OrderKind, SubKind};
pub use outcome::{Answer, Decided, Outcome, Posted, Said};
pub use payment_meter::MeterReading;
pub use plant::Plant;
pub use product::{
    EventRules, Input, Links, NoProducts, OrdersOfAccount, Present, Product, Products, Purpose,
    RefundWatch, Successor, Trigger,
};
pub use protection::{Debit, DebitId, Guard};
pub use receivables::Receivables;
pub use rejection::{Limit, Rejection, ReleasedRejection};
pub use retention::RETENTION_MS;
pub use risk_history::RiskRecord;
pub use service_order_state::ServiceOrderState;
pub use service_stage::ServiceStage;
pub use slots::{SHARDS_MAX, SLOTS, Shards, Slot};
pub use standing::{Disagreement, Standing, disagreements, parts};
pub use step::{Effect, Making, NOTE_BYTES_MAX, Next, Report, Spending, Step};
