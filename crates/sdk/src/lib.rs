//! The Rust SDK for paycore, with automatic idempotency keys and safe retries.
//!
//! A [`Request`] gets an idempotency key when it is built, and takes effect at most once however often you pass it to
//! [`Client::send`]. The client retries retryable failures until its timeout. After [`Error::Unknown`], send the same
//! request again to learn its outcome. Building a new one could pay twice.
//!
//! ```no_run
//! # async fn example() -> Result<(), paycore_client::Error> {
//! use paycore_client::{Client, Currency, Money, Request};
//!
//! let client = Client::connect("http://127.0.0.1:7100").await?;
//! let opening = Money::parse("100.00", Currency::CNY).expect("a hundred yuan");
//! let lin = client.send(&Request::open_account(Currency::CNY).with_opening(opening.amount)).await?;
//! let wang = client.send(&Request::open_account(Currency::CNY)).await?;
//! let (lin, wang) = (lin.account.expect("it opened one"), wang.account.expect("it opened one"));
//!
//! let request = Request::transfer(lin, wang, Money::parse("8.88", Currency::CNY).expect("8.88 yuan"));
//! let posted = client.send(&request).await?;
//! assert_eq!(client.send(&request).await?.transfer, posted.transfer);
//! # Ok(())
//! # }
//! ```
//!
//! If the gateway requires an API key, set it with [`Client::with_api_key`].
//!
//! Use [`Client::send_batch`] for many requests at once, and [`Client::session`] for a continuous stream.
//! [`Client::read_batch`] and [`Session::read`] do the same for reads of envelopes and accounts. Concurrent repayments, top-ups,
//! charges, payments and refunds share a session by themselves.
//!
//! A request is never sent to a gateway that would drop one of its fields. It gets `GATEWAY_TOO_OLD` if no gateway knows them all.
//!
//! Times are in *log time*: the cluster clock as recorded in a shard's log. Balances are in minor units, such as fen.

#![warn(missing_docs)]

mod annotated;
mod audit;
mod audit_log;
mod bills;
mod bookmarks;
mod buckets;
mod call;
mod card_fees;
mod cards;
mod charges;
mod checkouts;
mod client;
mod clock;
mod closures;
mod compatibility;
mod connections;
mod credentials;
pub mod credit;
mod customers;
mod device_keys;
mod dial;
mod directory;
mod endpoint_details;
mod envelopes;
mod error;
mod events;
pub mod feed;
mod gateways;
mod gathering;
pub mod households;
mod key;
pub mod lending;
mod list_query;
mod lists;
mod money;
mod offers;
mod onboarding;
mod passwords;
mod payments;
mod payroll;
mod personal_data;
mod posted;
mod read_all;
mod read_batch;
mod reads;
mod reflection;
mod refunds;
mod repayments;
pub mod reports;
mod request;
mod resolved_aliases;
mod restricted;
mod retry;
pub mod risk;
pub mod scores;
mod security;
pub mod service_orders;
mod session;
mod suspense;
mod tls;
mod transactions;
mod transfers;
mod treasury;
mod unanswered;
mod unclaimed;
mod value_dates;
mod views;
mod wallets;

pub use annotated::{Annotated, MetadataUpdate};
pub use audit::{Audit, AuditSum};
pub use audit_log::{AuditFilter, BooksExport};
pub use bills::{BillKind, BillPart, Summary as StatementSummary, SummaryLine};
pub use buckets::{Bucket, PendingBalance};
pub use card_fees::CardFee;
pub use cards::{CardDetails, CardRequest, CardVerification, Cards, PlanEntry, PlanEntryState};
pub use charges::{Charge, ChargeDetails, ChargeRequest, ChargeState};
pub use checkouts::{Checkout, Payee, SetPayeeRequest};
pub use client::Client;
pub use clock::ClockReading;
pub use closures::{Closure, ClosureCause, ClosureNotice, ClosureRequest, ClosureState};
pub use customers::{
    Autopay, AutopayEnd, Card, CardBill, Customer, CustomerRequest, Identity, NewCard, Part,
    Schedule,
};
pub use device_keys::{Device, DeviceKey, NewDeviceKey, Signer};
pub use dial::Dial;
pub use directory::AliasState;
pub use endpoint_details::{DeliveryFailure, EndpointDetails};
pub use envelopes::{Envelope, EnvelopeShare, EnvelopeState, NewEnvelope, Split};
pub use error::Error;
pub use events::{
    Delivery, Endpoint, EndpointRequest, EndpointSecret, EndpointState, Event, Retry,
};
pub use gateways::is_exposed;
pub use key::new_key;
pub use ledger::{
    AccountId, AccountKind, Amount, Authority, Blocker, Blockers, Currency, DayOffset, EventFilter,
    EventId, FreezeScope, HoldId, HoldState, IdError, Leg, Operation, Rejection, Side, TenantId,
    Time, TransferId, ValueDate, ValueDateError,
};
pub use list_query::{ListPage, ListQuery};
pub use lists::ListFilter;
pub use money::Money;
pub use offers::{NewOffer, Offer, OfferState};
pub use onboarding::{
    AbnormalOrder, Anomaly, BreakerSettings, BreakerState, NewService, Service, ServiceChange,
    ServiceId, ServiceMode, ServiceSettings, ServiceStage,
};
pub use passwords::PasswordRequest;
pub use payments::{NewPayment, PaymentCode};
pub use payroll::{CheckedPayrollRow, Payroll};
pub use posted::Posted;
pub use read_all::{ChannelMoney, Found, Piece, Summary};
pub use read_batch::{ReadRequest, ReadResult};
pub use reads::{Freshness, Subject};
pub use refunds::{Refund, RefundSummary};
pub use repayments::{
    NewRepayment, Repayment, RepaymentKind, RepaymentPage, RepaymentStage, RepaymentState,
};
pub use request::Request;
pub use restricted::{
    ConfirmMerchantKeyRequest, CreateCustomerSessionRequest, CreateMerchantKeyRequest, Credential,
    CredentialKind, IssuedCredential, RevokeCredentialRequest,
};
pub use security::{CreditAutopayStatus, PasswordStatus, RiskDecision, SecurityStatus};
pub use session::{Pending, PendingReads, Session};
pub use suspense::{RecoveryPage, StrandedPayment, SuspenseCase};
pub use tls::Tls;
pub use transactions::{
    Exchange, NewPost, NewReversal, NewTransaction, Transaction, TransactionFilter,
    TransactionLegDetails, TransactionState,
};
pub use transfers::{Transfer, TransferFilter, TransferLeg, TransferState};
pub use treasury::{LendingCap, Overdraft, OverdraftCap, OverdraftKind};
pub use unclaimed::Unclaimed;
pub use value_dates::{DayBalances, ValuePosting};
pub use views::{Account, Freeze, Hold, JournalKind, Position, Posting};
pub use wallets::{
    AttestedMethod, Authorization, AuthorizedPayment, NewAuthorization, NewStandingAuthorization,
    Protection, StandingAuthorization, Verification,
};
pub use wire::convert::{
    CardId, ChargeId, EnvelopeId, FieldViolation, OfferId, Portion, RefundId, RefundIdError,
    RepaymentId, ServiceOrderId, UnclaimedId, WireReference,
};
pub use wire::proto::v1::{AuditAction, AuditRecord, DaySeal};
pub use wire::split::{ReturnedLeg, ReturnedSplit};
