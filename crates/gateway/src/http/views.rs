//! What a reader sees: the protobuf's answers as JSON, field by field.

use serde::Serialize;
use utoipa::ToSchema;
use wire::proto::v1;

use super::aliases::Alias;
use super::charges::Charge;
use super::customers::Card;
use super::envelopes::Envelope;
use super::offers::Offer;
use super::repayments::{Repayment, RepaymentKind};

/// An amount or a balance. Balances can be 0, and those of system accounts can be negative.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Balance {
    /// The amount in minor units, such as fen, cents or yen.
    amount: i64,
    /// ISO 4217 currency code.
    currency: String,
}

impl From<Option<v1::Money>> for Balance {
    fn from(money: Option<v1::Money>) -> Self {
        let v1::Money { currency_code, units_minor } = money.unwrap_or_default();
        Self { amount: units_minor, currency: currency_code }
    }
}

/// The outcome of a request that the ledger applied.
///
/// A call that creates a resource also returns its current state, in the field named after its type. That field is
/// absent in batches and outcome lookups, and if the resource could not be read in time.
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
pub(super) struct Posted {
    /// The request's position in the log, which is also the transfer's name if it moved money: `transfers/tr_…`.
    transfer: String,
    /// When it was posted, in log time.
    #[schema(format = DateTime)]
    post_time: String,
    /// Whether this is the stored outcome of an earlier request with the same key. If so, this attempt changed nothing.
    pub(super) replayed: bool,
    /// The created resource, if any: `accounts/acc_…`, `holds/hold_…`, `envelopes/env_…`, `offers/off_…`,
    /// `repayments/rep_…`, `charges/chg_…`, `aliases/acc_…` or `accounts/acc_…/cards/card_…`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) resource: Option<String>,
    /// The claimed envelope share, in minor units of the envelope's currency. Absent for other operations.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, minimum = 1)]
    share_minor: Option<i64>,
    /// The created account.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) account: Option<Box<Account>>,
    /// The created alias.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) alias: Option<Box<Alias>>,
    /// The created card.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) card: Option<Box<Card>>,
    /// The created charge.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) charge: Option<Box<Charge>>,
    /// The created envelope.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) envelope: Option<Box<Envelope>>,
    /// The created hold.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) hold: Option<Box<Hold>>,
    /// The created offer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) offer: Option<Box<Offer>>,
    /// The created repayment, top-up, withdrawal or other bank payment.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) repayment: Option<Box<Repayment>>,
}

impl From<v1::Posted> for Posted {
    fn from(posted: v1::Posted) -> Self {
        let v1::Posted { transfer, post_time, replayed, resource, share_minor } = posted;
        let resource = Some(resource).filter(|resource| !resource.is_empty());
        let share_minor = Some(share_minor).filter(|share| *share > 0);
        Self {
            transfer,
            post_time: time(post_time),
            replayed,
            resource,
            share_minor,
            ..Self::default()
        }
    }
}

/// Log time as RFC 3339 writes it.
pub(super) fn time(time: Option<impl ToString>) -> String {
    time.map(|time| time.to_string()).unwrap_or_default()
}

/// The point in a shard's log that a response reflects.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Position {
    /// The log index of the shard that answered.
    index: u64,
    /// Log time at that index.
    #[schema(format = DateTime)]
    log_time: String,
}

impl From<Option<v1::Position>> for Position {
    fn from(position: Option<v1::Position>) -> Self {
        let v1::Position { index, log_time } = position.unwrap_or_default();
        Self { index, log_time: time(log_time) }
    }
}

/// Writes an enum of the protobuf as JSON does, in small letters; `unspecified` is never sent.
macro_rules! shown {
    ($(#[$doc:meta] $name:ident { $($(#[$what:meta])* $variant:ident,)* })*) => {$(
        #[$doc]
        #[derive(Clone, Copy, Debug, Serialize, ToSchema)]
        #[serde(rename_all = "snake_case")]
        pub(super) enum $name {
            /// Not set.
            Unspecified,
            $($(#[$what])* $variant,)*
        }

        impl From<i32> for $name {
            fn from(number: i32) -> Self {
                match v1::$name::try_from(number) {
                    Ok(v1::$name::Unspecified) | Err(_) => Self::Unspecified,
                    $(Ok(v1::$name::$variant) => Self::$variant,)*
                }
            }
        }
    )*};
}

shown! {
    /// The kind of account. Callers can open only wallets; all other kinds are system accounts.
    AccountKind {
        /// Customer funds.
        Wallet,
        /// The contra account for opening balances.
        Opening,
        /// What the shard owes another shard.
        DueTo,
        /// What another shard owes the shard.
        DueFrom,
        /// Funds without an owner to credit, such as money returned to a closed account.
        Suspense,
        /// Funds in red envelopes.
        Envelope,
        /// Payouts that could not be credited to their receivers. The credit is retried daily.
        Unclaimed,
        /// Funds in offers awaiting acceptance.
        Offer,
        /// Card repayments in transit to banks.
        Repayment,
        /// Payable to a bank for its payouts.
        BankOut,
        /// Receivable for bank payouts made after the payer was refunded.
        Late,
        /// Paid charges not yet settled to merchants.
        Charge,
        /// Fee income.
        Fees,
        /// The control account for customer profiles. Always zero.
        Customer,
        /// Receivable from a bank for its collections.
        BankIn,
        /// The control account for webhook endpoints. Always zero.
        Endpoint,
        /// A bank's net settlements: inflows less outflows.
        Reserve,
    }
    /// The state of an account.
    AccountState {
        /// Open, and possibly frozen.
        Open,
        /// Permanently closed.
        Closed,
    }
    /// What a freeze blocks.
    FreezeScope {
        /// Debits.
        Debit,
        /// Debits and credits.
        All,
    }
    /// The authority behind a freeze.
    Authority {
        /// The account holder.
        User,
        /// The risk department.
        Risk,
        /// A court.
        Judicial,
    }
    /// The state of a hold.
    HoldState {
        /// Funds are reserved.
        Active,
        /// Posted, with nothing left reserved.
        Posted,
        /// Released by request.
        Voided,
        /// Released on expiry.
        Expired,
    }
    /// Whether a posting is a debit or a credit.
    Side {
        /// The account was debited.
        Debit,
        /// The account was credited.
        Credit,
    }
    /// The kind of posting.
    JournalKind {
        /// An opening balance.
        Opening,
        /// A single-leg or multi-leg transfer.
        Transfer,
        /// A posted (captured) hold.
        Post,
        /// A reversal of a transfer.
        Reversal,
        /// A transfer returned to the payer because the payee's shard rejected it.
        Return,
        /// A payment into or out of a red envelope.
        Envelope,
        /// An offer that was sent or accepted.
        Offer,
        /// A payment to or from a card.
        Repayment,
        /// A payment into or out of a charge.
        Charge,
        /// Money back to the payer of an envelope, offer, repayment or charge, after a refund, expiry, return or failed
        /// payout.
        Refund,
        /// Unclaimed funds that could not be credited earlier.
        Unclaimed,
    }
}

pub(super) use shown;

/// One freeze of an account.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Freeze {
    /// The authority that ordered the freeze.
    authority: Authority,
    /// What a freeze blocks.
    scope: FreezeScope,
}

/// An account.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Account {
    /// The account: `accounts/acc_…`.
    name: String,
    /// The kind of account.
    kind: AccountKind,
    /// The current state.
    state: AccountState,
    /// The posted balance, on the account's normal side.
    posted: Balance,
    /// The amount reserved by active holds.
    held: Balance,
    /// The available balance: posted less held.
    available: Balance,
    /// Starts at 1 and increases with each change.
    version: u64,
    /// When it was opened, in log time.
    #[schema(format = DateTime)]
    create_time: String,
    /// The active freezes.
    freezes: Vec<Freeze>,
    /// The number of active holds.
    active_holds: u32,
    /// The log position that this response reflects.
    position: Position,
}

impl From<v1::Account> for Account {
    fn from(account: v1::Account) -> Self {
        let freezes = account.freezes.iter().map(|freeze| Freeze {
            authority: freeze.authority.into(),
            scope: freeze.scope.into(),
        });
        Self {
            freezes: freezes.collect(),
            name: account.name,
            kind: account.kind.into(),
            state: account.state.into(),
            posted: account.posted.into(),
            held: account.held.into(),
            available: account.available.into(),
            version: account.version,
            create_time: time(account.create_time),
            active_holds: account.active_holds,
            position: account.position.into(),
        }
    }
}

/// A reservation of funds.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Hold {
    /// The hold: `holds/hold_…`.
    name: String,
    /// The payer.
    debit_account: String,
    /// The payee.
    credit_account: String,
    /// The amount originally reserved.
    amount: Balance,
    /// The amount posted to the credit account.
    posted: Balance,
    /// The amount still reserved.
    remaining: Balance,
    /// The current state.
    state: HoldState,
    /// The first instant at which it is expired, in log time.
    #[schema(format = DateTime)]
    expire_time: String,
    /// The log position that this response reflects.
    position: Position,
}

impl From<v1::Hold> for Hold {
    fn from(hold: v1::Hold) -> Self {
        Self {
            name: hold.name,
            debit_account: hold.debit_account,
            credit_account: hold.credit_account,
            amount: hold.amount.into(),
            posted: hold.posted.into(),
            remaining: hold.remaining.into(),
            state: hold.state.into(),
            expire_time: time(hold.expire_time),
            position: hold.position.into(),
        }
    }
}

/// One line of a statement.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Posting {
    /// The transfer that it belongs to: `transfers/tr_…`.
    transfer: String,
    /// The zero-based index of the leg within the transfer.
    leg: u32,
    /// Whether a posting is a debit or a credit.
    side: Side,
    /// The amount.
    amount: Balance,
    /// The account's balance after this posting.
    balance: Balance,
    /// The counterparty: `accounts/acc_…`, `envelopes/env_…`, `offers/off_…`, `repayments/rep_…` or `charges/chg_…`.
    counter_account: String,
    /// When it was posted, in log time.
    #[schema(format = DateTime)]
    post_time: String,
    /// The kind of posting.
    kind: JournalKind,
    /// The kind's name if `kind` has no value for it, otherwise absent. `kind` is then the closest listed value.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    exact_kind: Option<String>,
    /// If the counterparty is a repayment, its kind. Absent if the repayment is no longer retained or belongs to
    /// another tenant, for system accounts, and in `POST /v1/postings:batch-list`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    repayment_kind: Option<RepaymentKind>,
    /// The transfer that this posting reverses, if any: `transfers/tr_…`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    reverses: Option<String>,
}

impl From<v1::Posting> for Posting {
    fn from(posting: v1::Posting) -> Self {
        Self {
            transfer: posting.transfer,
            leg: posting.leg,
            side: posting.side.into(),
            amount: posting.amount.into(),
            balance: posting.balance.into(),
            counter_account: posting.counter_account,
            post_time: time(posting.post_time),
            kind: posting.kind.into(),
            exact_kind: Some(posting.exact_kind).filter(|kind| !kind.is_empty()),
            repayment_kind: RepaymentKind::said(posting.repayment_kind),
            reverses: Some(posting.reverses).filter(|reverses| !reverses.is_empty()),
        }
    }
}

/// A page of a statement.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Statement {
    /// Newest first.
    data: Vec<Posting>,
    /// Pass this as `cursor` to get the next page. Null on the last page.
    #[schema(required = true)]
    pub(super) next_cursor: Option<String>,
    /// Whether there is a next page.
    has_more: bool,
    /// The log position that this response reflects.
    position: Position,
}

impl From<v1::ListPostingsResponse> for Statement {
    fn from(page: v1::ListPostingsResponse) -> Self {
        let next = Some(page.next_page_token).filter(|token| !token.is_empty());
        Self {
            data: page.postings.into_iter().map(Posting::from).collect(),
            has_more: next.is_some(),
            next_cursor: next,
            position: page.position.into(),
        }
    }
}
