//! The ledger: accounts, journals, holds and outcomes, as a deterministic state machine. It does no
//! IO, reads no clock, draws no random number and awaits nothing (A1).
//!
//! Exactly-once is a property of the ledger, not of the network. The ledger is a plain value that
//! changes only when it applies a log entry, and it stores each idempotency key's outcome together
//! with the postings. The layers around it may lose or repeat a request.
//!
//! A transfer passes through the ledger as follows:
//!
//! 1. A client sends a [`Request`]: an idempotency [`Key`] and a [`Command`]. The leader appends it
//!    to the Raft log in a [`Batch`] with a timestamp. The log alone determines the order of
//!    requests.
//! 2. [`Ledger::missing`] lists the records that the batch needs and that are not in memory, such
//!    as an old key's outcome or an ended hold. The caller reads them from the history files,
//!    called *volumes*, into a [`Fetched`].
//! 3. [`GroupEntry::apply`] applies it to the shards of a group, or [`Ledger::try_apply`] to one.
//!    *Log time*, the ledger's only clock, advances to the batch's timestamp and never goes back.
//! 4. Each request's key is looked up. If it has an outcome, that outcome is returned as
//!    `replayed`. If it was used with different fields, the answer is [`Rejection::KeyReused`].
//!    Neither changes anything.
//! 5. For a new key, the overdue holds of the accounts that the command names expire first.
//! 6. The command checks everything, then changes everything. A transfer computes the new state of
//!    both accounts, and writes them as one balanced journal only when nothing can fail any more.
//! 7. The [`Outcome`], posted or rejected, is stored under the key and never changes. If the payee
//!    is on another shard, the key is *pending* until that shard answers ([`Decided::finals`]).
//! 8. After the requests, a bounded number of due timers run.
//!
//! Periodically, [`Ledger::freeze`] takes an [`Image`], which is written to a checkpoint while the
//! ledger keeps applying. [`Ledger::evict`] then drops the written history from memory, and
//! [`Restore`] rebuilds a ledger from a checkpoint. Between checkpoints, [`Ledger::freeze_history`]
//! takes only the history.
//!
//! A replica's state is a function of the log, so all replicas agree. Comparing [`Ledger::digest`]
//! verifies that.
//!
//! | Module | Subject |
//! | --- | --- |
//! | `ledger`, `apply`, `audit` | The state, the function that changes it, and its invariants |
//! | `model` | Ids, amounts, keys and time |
//! | `protocol` | Commands, messages between shards, outcomes and rejections |
//! | [`feature`] | What each feature level brings |
//! | `accounts` | Balances, transfers, holds and freezes |
//! | `orders` | Money that a product keeps for a while |
//! | `treasury` | Overdrafts, tenants' own assets, and payouts of income |
//! | `cross_shard` | Channels to other shards |
//! | `transactions` | Legs on several shards, posted whole or not at all |
//! | `history` | Immutable records, from memory to the volumes |
//! | [`privacy`] | Wallets' keys, which make their text in history erasable |
//! | `snapshot` | Images of one shard, and consistent cuts of all |
//! | [`directory`] | Cluster metadata and the feature level |
//! | `raise` | The work that a raise of the level starts, once |
//! | [`value_dates`] | Back-dated postings, closed periods, and balances by value date |
//! | `query` | Reads, and the indexes behind lists |

#![warn(
    clippy::wildcard_enum_match_arm,
    reason = "a new variant must be decided wherever money is"
)]

mod accounts;
mod apply;
mod audit;
pub mod codec;
mod collections;
mod cross_shard;
pub mod directory;
mod entry_output;
pub mod feature;
mod hash;
mod history;
mod ledger;
mod model;
mod orders;
pub mod plant;
pub mod privacy;
mod protocol;
mod query;
mod raise;
mod snapshot;
mod transactions;
mod treasury;
pub mod value_dates;

pub use history::{archive, days, runs};
pub use orders::unclaimed;
pub use protocol::batch;
pub use query::lists;

pub use accounts::account::{Account, BALANCE_MAX, Freezes};
pub use accounts::buckets::{Buckets, Unsettled};
pub use accounts::closing::Closing;
#[cfg(next_level)]
pub use accounts::extend::HOLD_TIMEOUT_MS_MAX;
pub use accounts::freeze_orders::{FREEZE_REFERENCE_BYTES_MAX, FreezeOrder};
pub use accounts::funding::{Funding, collected_income, credit_net};
pub use accounts::hold::{HOLDS_PER_ACCOUNT_MAX, Hold, HoldChange, HoldState};
pub use accounts::owner::OwnerRecord;
pub use accounts::payment_meter::MeterReading;
pub use accounts::protection::{
    ApprovedDebit, Debit, DebitId, DecodedRecord, Guard, NoteStop, RefusedDebit,
};
pub use apply::joint_step::{GroupEntry, Participant};
pub use audit::Violation;
pub use cross_shard::channels::UNSETTLED_MAX;
pub use directory::{Directory, LEVEL_MAX, LevelUnknown};
pub use feature::Feature;
pub use history::annotated::{IndexEntry, ObjectType, metadata_index};
pub use history::children::{CHILD_BYTES_MAX, Child, ChildScan, Direction};
pub use history::cold::{
    ColdName, ColdRecord, ColdValue, Corrupt, Incoming, KeptOutcome, cold_digest, event_ranges,
    made_at, parent_key, posting_filter, posting_range,
};
pub use history::fetched::Fetched;
pub use history::frozen::{History, HistoryBytes};
pub use history::journal::{
    BookedJournal, BookedLeg, BookedSide, JournalBlock, Posting, RefusedLeg, ReturnedLeg,
};
pub use ledger::{Books, Ledger, TIMERS_PER_BATCH_MAX, Totals};
pub use model::account_kind::{AccountKind, Side};
pub use model::amount::{AMOUNT_MAX, Amount, Currency};
pub use model::annotation::{
    Annotation, AnnotationError, BATCH_KEY, MEMO_BYTES_MAX, METADATA_BYTES_MAX, METADATA_PAIRS_MAX,
};
pub use model::blockers::{Blocker, Blockers};
pub use model::credential::CredentialKind;
pub use model::day_offset::{DayOffset, DayOffsetError};
pub use model::event::{
    Event, EventFilter, EventId, EventKey, EventPlace, Notice, REPORT_BYTES_MAX,
};
pub use model::freeze::{Authority, FreezeScope, Placer};
pub use model::groups::GroupId;
pub use model::id::{AccountId, HoldId, IdError, OrderId, TenantId, Time, TransferId};
pub use model::key::{KEY_SKEW_MS, Key, Operation, RETENTION_MS, ScopedKey};
pub use model::limit::Limit;
pub use model::order_kind::{OrderKind, SubKind};
pub use model::peer_set::PeerSet;
pub use model::posting::{JournalKind, PostingKey};
pub use model::service_order_state::ServiceOrderState;
pub use model::service_stage::ServiceStage;
pub use model::slots::{SHARDS_MAX, SLOTS, Shards, Slot};
pub use model::transaction_state::TransactionState;
pub use model::value_date::{ValueDate, ValueDateError};
pub use orders::execution::FinancedPayment;
pub use orders::mailbox::{MESSAGE_BYTES_MAX, MESSAGES_MAX};
pub use orders::movement::{Clearing, Draw, Movement, Payout};
pub use orders::new_share::NewShare;
pub use orders::order::{BODY_BYTES_MAX, Order};
pub use orders::product::{
    EventRules, FundedPayment, Input, Links, NoProducts, OrdersOfAccount, Present, Product,
    Products, Purpose, RefundWatch, Successor, Trigger,
};
pub use orders::receivables::Receivables;
pub use orders::step::{Effect, Making, NOTE_BYTES_MAX, Next, Report, Spending, Step};
pub use plant::Plant;
pub use protocol::audit::{Attribution, AuditAction, AuditEntry, AuditRecord, Privileged};
pub use protocol::backfill::{BackfillStep, NewChild};
pub use protocol::batch::{
    Attachments, Batch, BatchError, Command, Deferral, Deferred, DeviceKeyId, Head, KeyReceipt,
    Leg, PairTag, Request, SIGNED_MS_MAX, Signature, Signed,
};
pub use protocol::child::{Family, Parent, Sequence};
pub use protocol::message::payment::{Financing, Origin, Payment};
pub use protocol::message::two_phase::TransactionMessage;
pub use protocol::message::{
    Annotated, BucketFreeze, Message, Numbered, OrderMessage, StoredAnnotation,
};
pub use protocol::outcome::{Answer, Decided, Outcome, Posted, RequestResult, Revocation};
pub use protocol::rejection::Rejection;
pub use protocol::rejection::cause::{LegCause, Refusal};
pub use protocol::setting::Setting;
pub use protocol::transaction::{
    FORCED_LEGS_MAX, Portion, Reversal, TransactionAction, TransactionLeg, TransactionMode,
};
pub use protocol::treasury::{
    CapUsage, IncomePayout, LendingMessage, LimitRaise, LoanBook, TreasuryMessage,
};
pub use query::risk_history::RiskRecord;
pub use raise::backfill::Backfill;
pub use snapshot::consistency::{Disagreement, Standing, disagreements, parts};
pub use snapshot::cut_image::{CUT_IMAGE_MS_MAX, CutImage, Recount};
pub use snapshot::cuts::{CUT_MS_MAX, CUTS_MAX, Cut, Discrepancy, compare};
pub use snapshot::image::{Image, ImagePage, Restore};
pub use transactions::open::PREPARE_MS_MAX;
pub use transactions::portion::apportion;
pub use transactions::record::TransactionRecord;
pub use transactions::reversal::Reversed;
pub use treasury::overdraft::LimitedAccount;
