//! Why the ledger says no. A rejection is deterministic, replicated, remembered under the key, and final.

use std::fmt;

use bincode::{Decode, Encode};

use crate::cross_shard::channels::Refusal;
use crate::model::blockers::Blockers;
use crate::model::id::Time;
use crate::model::released::growing_enum;
use crate::model::service_stage::ServiceStage;

growing_enum! {
    /// A deterministic "no". Each variant says what its reader can do about it.
    ///
    /// Encoded in the log's outcomes: variants are only ever added at the end (A10).
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, thiserror::Error, Hash)]
    pub enum Rejection, released as ReleasedRejection {
        /// Send an amount of 1 … 10^15 minor units.
        #[error("the amount must be 1 to 10^15 whole minor units")]
        InvalidAmount,
        /// Use a code of ISO 4217 that has a minor unit.
        #[error("no such currency")]
        UnknownCurrency,
        /// Check the account's id; it may belong to another tenant.
        #[error("no such account")]
        AccountNotFound,
        /// Use another id, or go on with the account that is there if you can read it: it may be another tenant's.
        #[error("the account exists already")]
        AccountExists,
        /// A closed account stays closed.
        #[error("the account is closed")]
        AccountClosed,
        /// Have the freeze lifted, then retry with a new key.
        #[error("the account is frozen")]
        AccountFrozen,
        /// Name two different accounts.
        #[error("debit and credit are the same account")]
        SameAccount,
        /// Use the accounts' own currency.
        #[error("the accounts and the amount differ in currency")]
        CurrencyMismatch,
        /// Top up, or ask for less, with a new key.
        #[error("{available} available, {requested} requested")]
        Insufficient {
            /// What the account could have paid, in minor units.
            available: u64,
            /// What was asked of it, in minor units.
            requested: u64,
        },
        /// The account would hold more than 10^18 minor units.
        #[error("the account would hold more than 10^18 minor units")]
        BalanceLimit,
        /// Split the request: its debits must share a slot, its number of legs has a bound, a reversal must find every
        /// leg on one shard.
        #[error("the legs are on several slots or shards")]
        LegsTooFar,
        /// Check the hold's id; it may belong to another tenant.
        #[error("no such hold")]
        HoldNotFound,
        /// Use another id for the hold.
        #[error("the hold exists already")]
        HoldExists,
        /// The hold was posted whole, voided, or expired before.
        #[error("the hold has ended")]
        HoldEnded,
        /// Post at most what is left of the hold.
        #[error("{remaining} left of the hold, {requested} requested")]
        HoldExceeded {
            /// What is left of the hold, in minor units.
            remaining: u64,
            /// What was asked of it, in minor units.
            requested: u64,
        },
        /// End some of the account's holds first.
        #[error("the account has the maximum number of open holds")]
        TooManyHolds,
        /// Check the transfer's id, and that the account named is one it credited.
        #[error("no such transfer for this tenant or account")]
        TransferNotFound,
        /// It has been undone once.
        #[error("the transfer was reversed before")]
        AlreadyReversed,
        /// A reversal, or an opening balance, cannot be reversed.
        #[error("this kind of journal cannot be reversed")]
        NotReversible,
        /// Settle it by a new transfer: the ledger keeps what a reversal needs for 400 days.
        #[error("the transfer is past retention")]
        TransferTooOld,
        /// Use a new key for a new intent.
        #[error("the key was used for another request")]
        KeyReused,
        /// Ask by account and key what became of it; do not send it anew before that. Keys made before the time given
        /// may have been forgotten.
        #[error("keys made before {} ms may have been forgotten", .cut_off.0)]
        KeyTooOld {
            /// Keys made before this are no longer known.
            cut_off: Time,
        },
        /// As [`Self::AccountInUse`]. Only outcomes of older logs say so.
        #[error("the account still has a balance, holds, or transfers under way")]
        CloseBlocked,
        /// Name a freeze that is there.
        #[error("the account has no such freeze")]
        NotFrozen,
        /// Send a command whose fields are within their documented ranges.
        #[error("a field is out of its range")]
        InvalidCommand,
        /// The payee's shard refused the money, and it is back with its payer: see why. Of a transfer of several legs only
        /// those named came back; the others were posted.
        #[error("refused by the payee's shard, and returned: {}", .why.rejection())]
        Returned {
            /// Why the first of them was refused.
            why: Refusal,
            /// The legs that came back, a bit for each, the lowest for the first.
            legs: u64,
        },
        /// Let the table take effect later: shards must have heard of it before.
        #[error("a table must be published or withdrawn at least an hour ahead; the earliest effective time is {} (Unix ms)", .earliest.0)]
        TableTooSoon {
            /// When it may take effect.
            earliest: Time,
        },
        /// Use another name, or remove the existing record first.
        #[error("the name is already in use")]
        NameTaken,
        /// Check the name.
        #[error("no record has this name")]
        RecordNotFound,
        /// Remove unused records, or reuse existing ones.
        #[error("the directory has the maximum number of records")]
        DirectoryFull,
        /// Upgrade the node, or remove it from the cluster, then try with a new key.
        #[error("node {node} does not know feature level {level}")]
        LevelNotReady {
            /// The level that was asked for.
            level: u64,
            /// The first node whose release does not know it; 0 when no node has reported itself yet.
            node: u64,
        },
        /// Check the order's id; it may belong to another tenant.
        #[error("no such order")]
        OrderNotFound,
        /// Use another id for the order.
        #[error("the order exists already")]
        OrderExists,
        /// Pay what the order asks for, once, and while it waits for it.
        #[error("the order does not accept this payment")]
        OrderNotPayable,
        /// Every share was opened by somebody else.
        #[error("the envelope is empty")]
        EnvelopeEmpty,
        /// What is left goes back to the sender.
        #[error("the envelope has expired")]
        EnvelopeExpired,
        /// The sender has named who may open it.
        #[error("the envelope is addressed to other accounts")]
        EnvelopeForOthers,
        /// Use fewer or more shares, or another total: every share must be at least one minor unit and at most the cap.
        #[error("the total cannot be divided into so many shares")]
        EnvelopeIndivisible,
        /// It was accepted or returned before, or its time is over.
        #[error("the offer has ended")]
        OfferEnded,
        /// It is meant for somebody else.
        #[error("the offer is addressed to another account")]
        OfferForAnother,
        /// Ask for less.
        #[error("{left} left of what may be moved {limit}")]
        LimitExceeded {
            /// What would have been allowed, in minor units.
            left: u64,
            /// By which limit.
            limit: Limit,
        },
        /// Refund at most what has not gone back yet.
        #[error("{left} of the payment can still be refunded, {requested} requested")]
        RefundExceeded {
            /// What has not gone back yet, in minor units.
            left: u64,
            /// What was asked for, in minor units.
            requested: u64,
        },
        /// Settle it by a transfer: a payment is refunded in 50 parts at the most.
        #[error("the payment already has the maximum of 50 refunds")]
        TooManyRefunds,
        /// Settle it by a transfer: a payment is refunded within 365 days.
        #[error("the payment is too old to be refunded")]
        RefundTooLate,
        /// Share at most what is left of the part that may be shared.
        #[error("{left} of the payment can still be shared, {requested} requested")]
        ShareCapExceeded {
            /// What may still be shared, in minor units.
            left: u64,
            /// What was asked for, in minor units.
            requested: u64,
        },
        /// Use fewer receivers or fewer requests.
        #[error(
            "profit sharing is limited to 50 receivers a request, 50 requests and 300 receivers in all"
        )]
        TooManyShares,
        /// Use a transfer from the merchant's account, which has the money now.
        #[error("the charge is already settled")]
        SharingFinished,
        /// Wait until the charge is paid.
        #[error("the charge is not paid")]
        ChargeUnpaid,
        /// Refund it instead.
        #[error("the charge is paid")]
        ChargePaid,
        /// Check the card's name: its customer has bound no such card, or unbound it.
        #[error("no such card on this account")]
        CardNotFound,
        /// Unbind one of the others first.
        #[error("the account has the maximum number of cards")]
        TooManyCards,
        /// The denial is final for this key. A later attempt needs a new one.
        #[error("the risk engine denied the request")]
        RiskDenied,
        /// Ask for the password again, with a new key.
        #[error("the password is wrong; {left} more may be tried")]
        PasswordWrong {
            /// How many more wrong ones lock it.
            left: u64,
        },
        /// Wait, or have an operator set another one.
        #[error("the password is locked after too many wrong attempts, until {} (Unix ms)", .until.0)]
        PasswordLocked {
            /// Until when, in log time.
            until: Time,
        },
        /// Set one first.
        #[error("the account's customer has no payment password")]
        PasswordNotSet,
        /// Have the customer show another one.
        #[error("the payment code is used, or older than a minute")]
        CodeExpired,
        /// Clear the blockers, then close the account with a new key.
        #[error("the account still has {blockers}")]
        AccountInUse {
            /// The blockers that the account's shard knows of.
            blockers: Blockers,
        },
        /// Wait for the cut-off, ask the bank again, and resolve the repayment with a new key.
        #[error("the bank may still pay until {} ms", .until.0)]
        BankMayStillPay {
            /// The bank's cut-off, in log time.
            until: Time,
        },
        /// Unfreeze the receiver's account or lower its balance. The credit is retried daily.
        #[error("the money still waits for its receiver")]
        UnclaimedStillOwed,
        /// Repeat the first request unchanged, or use another order number.
        #[error("the merchant has a different charge or service order under this order number")]
        TradeNoConflict,
        /// Use another order number.
        #[error("the charge with this order number is closed")]
        ChargeClosed,
        /// Name the account's current owner, or use one of this owner's accounts.
        #[error("the account has another owner, or this one has too many accounts")]
        OwnerConflict,
        /// Check the customer's payment password, then send the payment under a new key.
        #[error("this request needs the customer's payment password")]
        PasswordNeeded,
    }
    added {
        /// Authorize this payee and amount, then send the payment with a new key.
        #[error("the wallet is protected, and has no authorization for this payee and amount")]
        AuthorizationNeeded,
        /// Check the name. It may have been used, revoked or expired.
        #[error("no such authorization")]
        AuthorizationNotFound,
        /// Revoke some, or wait until they are used or expire.
        #[error("a wallet has at most 64 authorized payments and 16 standing authorizations")]
        TooManyAuthorizations,
        /// Check the refund's id, or its merchant and number.
        #[error("no such refund")]
        RefundNotFound,
        /// Repeat the first request unchanged, or use another refund number.
        #[error("the merchant has used this refund number for another charge or amount")]
        RefundNoConflict,
        /// Treat it as done. A gateway answers with the first refund instead.
        #[error("the refund with this number was made already")]
        RefundExists {
            /// The log index of the first refund, on the charge's shard.
            index: u64,
            /// Its position in that entry.
            position: u64,
        },
        /// Deposit the missing amount and ask again. A gateway does both.
        #[error("the charge lacks {missing} minor units for the refund")]
        RefundUnfunded {
            /// What the merchant must deposit, in minor units.
            missing: u64,
        },
        /// Bind the card with `VerifyCard` and `ConfirmCard` (`paycore card verify`).
        #[error("a protected wallet binds a card only after its holder is verified")]
        CardVerificationNeeded,
        /// Check the holder's name and the card number, then start again with a new idempotency key.
        #[error("the bank has another holder's name for this card")]
        HolderNameMismatch,
        /// Ask for the code again, and send it with a new idempotency key. If no attempt is left, start a new verification.
        #[error("the code is wrong; {left} more may be tried")]
        VerificationCodeWrong {
            /// How many more codes may be tried.
            left: u64,
        },
        /// Start a new verification. One ends after five minutes or three codes, or when the account starts another.
        #[error("this card has no verification in progress")]
        VerificationExpired,
        /// Start the verification after midnight (UTC+8), with a new idempotency key.
        #[error("the account has started 10 card verifications today")]
        TooManyVerifications {
            /// When the next business day begins.
            until: Time,
        },
        /// Give every entry a time within the next 400 days, and use a new idempotency key.
        #[error("a planned repayment is in the past, or more than 400 days ahead")]
        PlanTimeOutOfRange {
            /// The earliest time allowed.
            earliest: Time,
            /// The latest time allowed.
            latest: Time,
        },
        /// Read the wallet's closure. Its notice may have been cancelled.
        #[error("the wallet has no notice of a forced close")]
        NoClosureNotice,
        /// Object to the notice, or have the operator cancel it first.
        #[error("the wallet already has a notice of a forced close")]
        ClosureUnderWay,
        /// Read the wallet's closure for the decision. A notice takes one objection.
        #[error("the owner has already objected to this notice")]
        AlreadyObjected,
        /// Read the wallet's closure. The objection may have been decided.
        #[error("no objection to this notice waits for a decision")]
        NoObjection,
        /// Check the account, or open its score first.
        #[error("the account has no Pay Score")]
        ScoreNotOpened,
        /// Read the score instead of opening it.
        #[error("the account has a Pay Score already")]
        ScoreExists,
        /// Record the name check in the customer's identity, then use a new idempotency key.
        #[error("a Pay Score needs a verified real name")]
        ScoreNameNeeded,
        /// Record the face check in the customer's identity, then use a new idempotency key.
        #[error("a Pay Score needs a face check")]
        ScoreFaceNeeded,
        /// Bind a card, then use a new idempotency key.
        #[error("a Pay Score needs a bound card of the customer's own")]
        ScoreCardNeeded,
        /// Send the id of a guardian's consent, with a new idempotency key.
        #[error("at the age of {age}, a Pay Score needs a guardian's consent")]
        GuardianConsentNeeded {
            /// The customer's age in years.
            age: u64,
        },
        /// Treat it as done.
        #[error("the customer is on the blacklist already")]
        AlreadyBlacklisted,
        /// Take the number from the score's report. An incident is kept for six months.
        #[error("the score has no incident {incident}")]
        IncidentNotFound {
            /// The incident's number.
            incident: u64,
        },
        /// Wait for the decision.
        #[error("the appeal against incident {incident} is in progress already")]
        AppealOpen {
            /// The incident's number.
            incident: u64,
        },
        /// Read the appeal's state in the score's report.
        #[error("incident {incident} has no open appeal")]
        AppealNotOpen {
            /// The incident's number.
            incident: u64,
        },
        /// Accept the decision. It is final.
        #[error("the appeal against incident {incident} was upheld, or rejected three times")]
        AppealFinal {
            /// The incident's number.
            incident: u64,
        },
        /// Wait until one is decided, then use a new idempotency key.
        #[error("a customer has at most 8 open appeals")]
        TooManyAppeals,
        /// Check the service's name and its merchant. It may belong to another tenant.
        #[error("no such service")]
        ServiceNotFound,
        /// Use the existing service, or apply with another code.
        #[error("the merchant already has a service with this code")]
        ServiceExists,
        /// Order when the service is in the sandbox, gray or live stage, with a new idempotency key.
        #[error("the service takes no orders in stage {stage}")]
        ServiceUnavailable {
            /// The service's stage.
            stage: ServiceStage,
        },
        /// Read the service, and take the step that its stage allows.
        #[error("the service is in stage {stage}, which does not allow this step")]
        ServiceStageConflict {
            /// The service's stage.
            stage: ServiceStage,
        },
        /// Offer the customer another way to pay until the service is live.
        #[error("the service is not released to this customer yet")]
        CustomerNotInRelease,
        /// Order after the time given, with a new idempotency key.
        #[error("the service's circuit breaker admits no order until {} (Unix ms)", .until.0)]
        ServiceBreakerOpen {
            /// When it admits probes.
            until: Time,
        },
        /// Lower the risk fund, or ask the operator to raise the service's risk cap.
        #[error("the risk fund of {requested} is above the service's cap of {cap}")]
        RiskCapExceeded {
            /// The cap, in minor units.
            cap: u64,
            /// The risk fund, in minor units.
            requested: u64,
        },
        /// Apply again with the merchant's ICP licence number and another code.
        #[error("the application has no ICP licence")]
        LicenceMissing,
        /// Record a sandbox run in which all 30 scenarios pass and fewer than 0.01% of the calls fail.
        #[error("the sandbox gate is not met: {passed} of 30 scenarios passed, and {failures} calls failed")]
        SandboxGateNotMet {
            /// The scenarios that passed in the recorded run.
            passed: u64,
            /// Its failed calls.
            failures: u64,
        },
        /// Wait until the gray release has enough users, and 15% of them have paid for an order.
        #[error("the conversion gate is not met: {conversions} of {users} users have paid")]
        GrayGateNotMet {
            /// The users of the gray release.
            users: u64,
            /// Those who have paid.
            conversions: u64,
        },
        /// Configure a circuit breaker, then promote the service with a new idempotency key.
        #[error("the service has no circuit breaker")]
        BreakerNotConfigured,
        /// Read the order. Confirm a created order, complete a confirmed one, and cancel only before completion.
        #[error("the service order is {}, which does not allow this", state.name())]
        ServiceOrderState {
            /// The order's state.
            state: crate::ServiceOrderState,
        },
        /// Read the order in a moment. If it is still created, try again with a new idempotency key.
        #[error("another request is confirming the service order")]
        ConfirmationInProgress,
        /// Send a total that equals the items less the discounts.
        #[error("the total is not the items ({items}) less the discounts ({discounts}), in minor units")]
        TotalMismatch {
            /// The sum of the items, in minor units.
            items: u64,
            /// The sum of the discounts, in minor units.
            discounts: u64,
        },
        /// Keep the total within the deposit, or within the service's risk cap if the order has no deposit.
        #[error("the total of {requested} is above the order's cap of {cap}, in minor units")]
        RiskFundExceeded {
            /// The largest total, in minor units.
            cap: u64,
            /// The total sent, in minor units.
            requested: u64,
        },
        /// Create another order for the difference.
        #[error("the total can only go down: {requested} is above {total}, in minor units")]
        TotalIncreased {
            /// The order's total, in minor units.
            total: u64,
            /// The total sent, in minor units.
            requested: u64,
        },
        /// Wait for the attempt's result. If the order is still unpaid, try again with a new idempotency key.
        #[error("an attempt to collect the service order is open")]
        CollectionInProgress,
        /// Wait until the order is due. Only the customer can pay earlier.
        #[error("the pay-later order is still in its return period")]
        CollectionNotDue {
            /// When the order is due.
            until: Time,
        },
        /// Lower the total if the order is unpaid, or refund its charge.
        #[error("the service order has no open return period")]
        ReturnPeriodOver {
            /// When the order became due.
            until: Time,
        },
        /// Return no more than the order's total.
        #[error("the return of {requested} is above the total of {total}, in minor units")]
        ReturnExceeded {
            /// The order's total, in minor units.
            total: u64,
            /// The value returned, in minor units.
            requested: u64,
        },
        /// Have the customer authorize the service, or create an order that the customer confirms.
        #[error("the customer has not authorized this service")]
        ServiceNotAuthorized,
        /// Read the order for the reason class, and offer another way to pay.
        #[error("Pay Score does not grant this benefit to the customer")]
        ScoreRefused,
        /// Finish or cancel one of the customer's orders first.
        #[error("the customer has 64 open orders for this service")]
        TooManyServiceOrders,
        /// Pay from another source, with a new idempotency key.
        #[error("the payment of the service order was declined")]
        PaymentDeclined,
        /// Use pay-later or cash-loan, or publish the table credit.NAME and wait until it takes effect.
        #[error("no such credit product is in force")]
        CreditProductNotFound,
        /// Ask for less, or repay first, and use a new idempotency key.
        #[error("only {available} of the credit limit is available")]
        CreditLimitExceeded {
            /// The available limit, in minor units.
            available: u64,
        },
        /// Repay what is past due, then use a new idempotency key.
        #[error("the credit line is suspended, because a bill is overdue")]
        CreditSuspended,
        /// Ask the lender to unfreeze the line. It still accepts repayments.
        #[error("the lender has frozen the credit line")]
        CreditFrozen,
        /// Pay in another way. A closed line still accepts repayments.
        #[error("the credit line is closed")]
        CreditClosed,
        /// Grant a lower limit, or lower one of the person's other lines.
        #[error("the cap on a person's credit allows a limit of at most {max}")]
        ExposureCapExceeded {
            /// The highest limit allowed, in minor units.
            max: u64,
        },
        /// Lower the plan's fee or rate.
        #[error("the plan's annual rate is above the product's cap")]
        CostCapExceeded,
        /// Check the product's table. Merchant-paid instalments need a new purchase of a charge.
        #[error("the product does not offer this use, billing day or number of periods")]
        CreditNotOffered,
        /// Send a value within the range, with a new idempotency key.
        #[error("amount: {requested} minor units is out of range; use 1 to {max}")]
        CreditOutOfRange {
            /// The amount of the operation, or of the limit.
            requested: u64,
            /// The highest amount allowed.
            max: u64,
        },
        /// Check the plan's number. The plan may have ended.
        #[error("the credit line has no such open plan")]
        PlanNotFound,
        /// Restructure, accelerate or write off only a line that is in arrears.
        #[error("the credit line has no overdue bill")]
        NotOverdue,
        /// Repay the draw or settle the loan instead.
        #[error("the credit line has no such unpaid draw or loan from today")]
        NotCancellable,
        /// Check that the line has a current bill, an unbilled purchase or an unbilled instalment.
        #[error("the credit line has no debt that this applies to")]
        NoEligibleDebt,
        /// Settle a plan first.
        #[error("a credit line has at most 12 open plans")]
        TooManyPlans,
        /// Wait until one of them ends, then use a new idempotency key.
        #[error("a credit line has at most 16 pending payments")]
        TooManyPending,
        /// Get a new quote, and settle with a new idempotency key.
        #[error("the settlement costs {price}, and {quoted} was quoted")]
        QuoteExpired {
            /// The quoted price, in minor units.
            quoted: u64,
            /// Today's price, in minor units.
            price: u64,
        },
        /// Check the repayment's id. Only a repayment from a card can bounce.
        #[error("the credit line has no such completed card repayment")]
        CardRepaymentNotFound,
        /// Treat it as done.
        #[error("the repayment has bounced already")]
        AlreadyBounced,
    }
}

/// Which limit was reached: of all that apply, the one that leaves least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum Limit {
    /// The limit for one order.
    Single,
    /// The daily limit.
    Day,
    /// The monthly limit.
    Month,
    /// The yearly limit.
    Year,
    /// The customer's own daily limit.
    User,
    /// What may be paid by a merchant's printed code in a day.
    StaticQr,
    /// What may be paid by other codes in a day.
    Code,
    /// The lifetime limit.
    Ever,
}

impl Limit {
    /// All of them.
    pub const ALL: [Self; 8] = [
        Self::Single,
        Self::Day,
        Self::Month,
        Self::Year,
        Self::User,
        Self::StaticQr,
        Self::Code,
        Self::Ever,
    ];

    /// What programs call it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Single => "single",
            Self::Day => "day",
            Self::Month => "month",
            Self::Year => "year",
            Self::User => "user",
            Self::StaticQr => "static_qr",
            Self::Code => "code",
            Self::Ever => "ever",
        }
    }
}

/// For a person: when, or how.
impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Single => "at once",
            Self::Day => "in a day",
            Self::Month => "in a month",
            Self::Year => "in a year",
            Self::User => "in a day, by the customer's own limit",
            Self::StaticQr => "in a day by printed codes",
            Self::Code => "in a day by codes",
            Self::Ever => "in total, until the customer is verified",
        })
    }
}

impl Rejection {
    /// The public error code. It never changes.
    #[must_use]
    #[expect(clippy::too_many_lines, reason = "a table: one arm for each rejection")]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::InvalidAmount => "INVALID_AMOUNT",
            Self::UnknownCurrency => "UNKNOWN_CURRENCY",
            Self::AccountNotFound => "ACCOUNT_NOT_FOUND",
            Self::AccountExists => "ACCOUNT_EXISTS",
            Self::AccountClosed => "ACCOUNT_CLOSED",
            Self::AccountFrozen => "ACCOUNT_FROZEN",
            Self::SameAccount => "SAME_ACCOUNT",
            Self::CurrencyMismatch => "CURRENCY_MISMATCH",
            Self::Insufficient { .. } => "INSUFFICIENT",
            Self::BalanceLimit => "BALANCE_LIMIT",
            Self::LegsTooFar => "LEGS_TOO_FAR",
            Self::HoldNotFound => "HOLD_NOT_FOUND",
            Self::HoldExists => "HOLD_EXISTS",
            Self::HoldEnded => "HOLD_ENDED",
            Self::HoldExceeded { .. } => "HOLD_EXCEEDED",
            Self::TooManyHolds => "TOO_MANY_HOLDS",
            Self::TransferNotFound => "TRANSFER_NOT_FOUND",
            Self::AlreadyReversed => "ALREADY_REVERSED",
            Self::NotReversible => "NOT_REVERSIBLE",
            Self::TransferTooOld => "TRANSFER_TOO_OLD",
            Self::KeyReused => "KEY_REUSED",
            Self::KeyTooOld { .. } => "KEY_TOO_OLD",
            Self::CloseBlocked => "CLOSE_BLOCKED",
            Self::NotFrozen => "NOT_FROZEN",
            Self::InvalidCommand => "INVALID_COMMAND",
            Self::Returned { .. } => "RETURNED",
            Self::TableTooSoon { .. } => "TABLE_TOO_SOON",
            Self::NameTaken => "NAME_TAKEN",
            Self::RecordNotFound => "RECORD_NOT_FOUND",
            Self::DirectoryFull => "DIRECTORY_FULL",
            Self::LevelNotReady { .. } => "LEVEL_NOT_READY",
            Self::OrderNotFound => "ORDER_NOT_FOUND",
            Self::OrderExists => "ORDER_EXISTS",
            Self::OrderNotPayable => "ORDER_NOT_PAYABLE",
            Self::EnvelopeEmpty => "ENVELOPE_EMPTY",
            Self::EnvelopeExpired => "ENVELOPE_EXPIRED",
            Self::EnvelopeForOthers => "ENVELOPE_FOR_OTHERS",
            Self::EnvelopeIndivisible => "ENVELOPE_INDIVISIBLE",
            Self::OfferEnded => "OFFER_ENDED",
            Self::OfferForAnother => "OFFER_FOR_ANOTHER",
            Self::LimitExceeded { .. } => "LIMIT_EXCEEDED",
            Self::RefundExceeded { .. } => "REFUND_EXCEEDED",
            Self::TooManyRefunds => "TOO_MANY_REFUNDS",
            Self::RefundTooLate => "REFUND_TOO_LATE",
            Self::ShareCapExceeded { .. } => "SHARE_CAP_EXCEEDED",
            Self::TooManyShares => "TOO_MANY_SHARES",
            Self::SharingFinished => "SHARING_FINISHED",
            Self::ChargeUnpaid => "CHARGE_UNPAID",
            Self::ChargePaid => "CHARGE_PAID",
            Self::CardNotFound => "CARD_NOT_FOUND",
            Self::TooManyCards => "TOO_MANY_CARDS",
            Self::RiskDenied => "RISK_DENIED",
            Self::PasswordWrong { .. } => "PASSWORD_WRONG",
            Self::PasswordLocked { .. } => "PASSWORD_LOCKED",
            Self::PasswordNotSet => "PASSWORD_NOT_SET",
            Self::CodeExpired => "CODE_EXPIRED",
            Self::AccountInUse { .. } => "ACCOUNT_IN_USE",
            Self::BankMayStillPay { .. } => "BANK_MAY_STILL_PAY",
            Self::UnclaimedStillOwed => "UNCLAIMED_STILL_OWED",
            Self::TradeNoConflict => "TRADE_NO_CONFLICT",
            Self::ChargeClosed => "CHARGE_CLOSED",
            Self::OwnerConflict => "OWNER_CONFLICT",
            Self::PasswordNeeded => "PASSWORD_NEEDED",
            Self::RefundNotFound => "REFUND_NOT_FOUND",
            Self::RefundNoConflict => "REFUND_NO_CONFLICT",
            Self::RefundExists { .. } => "REFUND_EXISTS",
            Self::RefundUnfunded { .. } => "REFUND_UNFUNDED",
            Self::AuthorizationNeeded => "AUTHORIZATION_NEEDED",
            Self::AuthorizationNotFound => "AUTHORIZATION_NOT_FOUND",
            Self::TooManyAuthorizations => "TOO_MANY_AUTHORIZATIONS",
            Self::ServiceOrderState { .. } => "SERVICE_ORDER_STATE",
            Self::ConfirmationInProgress => "CONFIRMATION_IN_PROGRESS",
            Self::TotalMismatch { .. } => "TOTAL_MISMATCH",
            Self::RiskFundExceeded { .. } => "RISK_FUND_EXCEEDED",
            Self::TotalIncreased { .. } => "TOTAL_INCREASED",
            Self::CollectionInProgress => "COLLECTION_IN_PROGRESS",
            Self::CollectionNotDue { .. } => "COLLECTION_NOT_DUE",
            Self::ReturnPeriodOver { .. } => "RETURN_PERIOD_OVER",
            Self::ReturnExceeded { .. } => "RETURN_EXCEEDED",
            Self::ServiceNotAuthorized => "SERVICE_NOT_AUTHORIZED",
            Self::ScoreRefused => "SCORE_REFUSED",
            Self::TooManyServiceOrders => "TOO_MANY_SERVICE_ORDERS",
            Self::PaymentDeclined => "PAYMENT_DECLINED",
            Self::ServiceNotFound => "SERVICE_NOT_FOUND",
            Self::ServiceExists => "SERVICE_EXISTS",
            Self::ServiceUnavailable { .. } => "SERVICE_UNAVAILABLE",
            Self::ServiceStageConflict { .. } => "SERVICE_STAGE_CONFLICT",
            Self::CustomerNotInRelease => "CUSTOMER_NOT_IN_RELEASE",
            Self::ServiceBreakerOpen { .. } => "SERVICE_BREAKER_OPEN",
            Self::RiskCapExceeded { .. } => "RISK_CAP_EXCEEDED",
            Self::LicenceMissing => "LICENCE_MISSING",
            Self::SandboxGateNotMet { .. } => "SANDBOX_GATE_NOT_MET",
            Self::GrayGateNotMet { .. } => "GRAY_GATE_NOT_MET",
            Self::BreakerNotConfigured => "BREAKER_NOT_CONFIGURED",
            Self::CardVerificationNeeded => "CARD_VERIFICATION_NEEDED",
            Self::HolderNameMismatch => "HOLDER_NAME_MISMATCH",
            Self::VerificationCodeWrong { .. } => "VERIFICATION_CODE_WRONG",
            Self::VerificationExpired => "VERIFICATION_EXPIRED",
            Self::TooManyVerifications { .. } => "TOO_MANY_VERIFICATIONS",
            Self::PlanTimeOutOfRange { .. } => "PLAN_TIME_OUT_OF_RANGE",
            Self::NoClosureNotice => "NO_CLOSURE_NOTICE",
            Self::ClosureUnderWay => "CLOSURE_UNDER_WAY",
            Self::AlreadyObjected => "ALREADY_OBJECTED",
            Self::NoObjection => "NO_OBJECTION",
            Self::CreditProductNotFound => "CREDIT_PRODUCT_NOT_FOUND",
            Self::CreditLimitExceeded { .. } => "CREDIT_LIMIT_EXCEEDED",
            Self::CreditSuspended => "CREDIT_SUSPENDED",
            Self::CreditFrozen => "CREDIT_FROZEN",
            Self::CreditClosed => "CREDIT_CLOSED",
            Self::ExposureCapExceeded { .. } => "EXPOSURE_CAP_EXCEEDED",
            Self::CostCapExceeded => "COST_CAP_EXCEEDED",
            Self::CreditNotOffered => "CREDIT_NOT_OFFERED",
            Self::CreditOutOfRange { .. } => "CREDIT_OUT_OF_RANGE",
            Self::PlanNotFound => "PLAN_NOT_FOUND",
            Self::NotOverdue => "NOT_OVERDUE",
            Self::NotCancellable => "NOT_CANCELLABLE",
            Self::NoEligibleDebt => "NO_ELIGIBLE_DEBT",
            Self::TooManyPlans => "TOO_MANY_PLANS",
            Self::TooManyPending => "TOO_MANY_PENDING",
            Self::QuoteExpired { .. } => "QUOTE_EXPIRED",
            Self::CardRepaymentNotFound => "CARD_REPAYMENT_NOT_FOUND",
            Self::AlreadyBounced => "ALREADY_BOUNCED",
            Self::ScoreNotOpened => "SCORE_NOT_OPENED",
            Self::ScoreExists => "SCORE_EXISTS",
            Self::ScoreNameNeeded => "SCORE_NAME_NEEDED",
            Self::ScoreFaceNeeded => "SCORE_FACE_NEEDED",
            Self::ScoreCardNeeded => "SCORE_CARD_NEEDED",
            Self::GuardianConsentNeeded { .. } => "GUARDIAN_CONSENT_NEEDED",
            Self::AlreadyBlacklisted => "ALREADY_BLACKLISTED",
            Self::IncidentNotFound { .. } => "INCIDENT_NOT_FOUND",
            Self::AppealOpen { .. } => "APPEAL_OPEN",
            Self::AppealNotOpen { .. } => "APPEAL_NOT_OPEN",
            Self::AppealFinal { .. } => "APPEAL_FINAL",
            Self::TooManyAppeals => "TOO_MANY_APPEALS",
        }
    }
}
