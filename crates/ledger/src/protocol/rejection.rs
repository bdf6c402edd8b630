//! The catalogue of rejections. A rejection is deterministic, replicated, remembered under the key, and final.
//!
//! Each is written here once. The enum, the reply encoding and the error reference all come from this list.
//!
//! | Part | Meaning |
//! | --- | --- |
//! | position | Its number in stored outcomes. A new rejection goes last |
//! | `code` | The public code, any unused number for a shard's replies, and a status class of `wire::catalogue`. None ever changes |
//! | `error` | The message |
//! | `action` | What the caller should do |
//! | fields | At most two. Their names are public, as the keys of the error's metadata |

mod amounts;
pub(crate) mod cause;
mod generate;

use bincode::{Decode, Encode};

use crate::model::blockers::Blockers;
use crate::model::id::Time;
use crate::model::limit::Limit;
use crate::model::service_order_state::ServiceOrderState;
use crate::model::service_stage::ServiceStage;
use crate::model::transaction_state::TransactionState;
use crate::model::value_date::ValueDate;
use crate::protocol::batch::Deferral;
use crate::protocol::rejection::cause::{LegCause, Refusal};

generate::rejections! {
    /// The ledger's deterministic refusal of a request. Each variant documents what the caller can
    /// do.
    ///
    /// Outcomes store this enum, so new variants go at the end (A10).
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, thiserror::Error, Hash)]
    #[non_exhaustive]
    pub enum Rejection {
        #[code("INVALID_AMOUNT", 0, INVALID)]
        #[error("the amount must be 1 to 10^15 whole minor units")]
        #[action("Send a whole number of minor units from 1 to 10^15.")]
        InvalidAmount,
        #[code("UNKNOWN_CURRENCY", 1, INVALID)]
        #[error("no such currency")]
        #[action("Use an ISO 4217 currency code that has a defined minor unit, such as CNY.")]
        UnknownCurrency,
        #[code("ACCOUNT_NOT_FOUND", 2, NOT_FOUND)]
        #[error("no such account")]
        #[action("Check the account id. Another tenant's accounts are also reported as not found. If it is the payee of a claim or a hold, the key may stay free.")]
        AccountNotFound,
        #[code("ACCOUNT_EXISTS", 3, PRECONDITION)]
        #[error("the account exists already")]
        #[action("Use a different account id, or use the existing account. If you cannot read it, it belongs to another tenant.")]
        AccountExists,
        #[code("ACCOUNT_CLOSED", 4, PRECONDITION)]
        #[error("the account is closed")]
        #[action("Use a different account. A closed account cannot be reopened. If it is the payee of a claim or a hold, the key may stay free.")]
        AccountClosed,
        #[code("ACCOUNT_FROZEN", 5, PRECONDITION)]
        #[error("the account is frozen")]
        #[action("Ask the authority that froze the account to lift the freeze, then retry with a new idempotency key.")]
        AccountFrozen,
        #[code("SAME_ACCOUNT", 6, PRECONDITION)]
        #[error("debit and credit are the same account")]
        #[action("Use different accounts for the payer and the payee.")]
        SameAccount,
        #[code("CURRENCY_MISMATCH", 7, PRECONDITION)]
        #[error("the accounts and the amount differ in currency")]
        #[action("Send the amount in the currency of the accounts. All of them must have the same currency.")]
        CurrencyMismatch,
        #[code("INSUFFICIENT", 8, PRECONDITION)]
        #[error("{available} available, {requested} requested")]
        #[action("Top up the account or lower the amount, then retry with a new idempotency key.")]
        Insufficient {
            /// The available balance, in minor units.
            available: u64,
            /// The requested amount, in minor units.
            requested: u64,
        },
        #[code("BALANCE_LIMIT", 9, PRECONDITION)]
        #[error("the account would hold more than 10^18 minor units")]
        #[action("Use a different account. This account's balance would exceed 10^18 minor units.")]
        BalanceLimit,
        #[code("LEGS_TOO_FAR", 10, PRECONDITION)]
        #[error("the legs are on several slots or shards")]
        #[action("Use a transaction, or `CreateTransferReversal` for a reversal. In a multi-leg transfer, all debited accounts must be co-located (opened with the same `owner`), and `ReverseTransfer` needs every leg on one shard.")]
        LegsTooFar,
        #[code("HOLD_NOT_FOUND", 11, NOT_FOUND)]
        #[error("no such hold")]
        #[action("Check the hold id. Another tenant's holds are also reported as not found.")]
        HoldNotFound,
        #[code("HOLD_EXISTS", 12, PRECONDITION)]
        #[error("the hold exists already")]
        #[action("Use a different hold id, or omit it to have one generated.")]
        HoldExists,
        #[code("HOLD_ENDED", 13, PRECONDITION)]
        #[error("the hold has ended")]
        #[action("Do not retry. The hold was fully posted, was voided or has expired.")]
        HoldEnded,
        #[code("HOLD_EXCEEDED", 14, PRECONDITION)]
        #[error("{remaining} left of the hold, {requested} requested")]
        #[action("Post no more than the hold's remaining amount, with a new idempotency key.")]
        HoldExceeded {
            /// The hold's remainder, in minor units.
            remaining: u64,
            /// The requested amount, in minor units.
            requested: u64,
        },
        #[code("TOO_MANY_HOLDS", 15, PRECONDITION)]
        #[error("the account has the maximum number of open holds")]
        #[action("Post or void some of the account's holds, then retry with a new idempotency key.")]
        TooManyHolds,
        #[code("TRANSFER_NOT_FOUND", 16, NOT_FOUND)]
        #[error("no such transfer for this tenant or account")]
        #[action("Check the transfer id and the tenant. If the request names an account, the transfer must have credited it. A reversal that names none has not used its key.")]
        TransferNotFound,
        #[code("ALREADY_REVERSED", 17, PRECONDITION)]
        #[error("the transfer was reversed before")]
        #[action("Read the transfer or transaction. If only a part was reversed, reverse the rest with `ReverseTransaction`.")]
        AlreadyReversed,
        #[code("NOT_REVERSIBLE", 18, PRECONDITION)]
        #[error("this kind of journal cannot be reversed")]
        #[action("Reverse a posted transaction with `ReverseTransaction`, and void a held one. Otherwise make a new transfer: only a transfer or posted hold that reached an account of your tenant can be reversed.")]
        NotReversible,
        #[code("TRANSFER_TOO_OLD", 19, PRECONDITION)]
        #[error("the transfer is past retention")]
        #[action("Make a new transfer instead. A transfer can be reversed for 400 days.")]
        TransferTooOld,
        #[code("KEY_REUSED", 20, KEY_CONFLICT)]
        #[error("the key was used for another request")]
        #[action("Another request has this key, and may have paid. Find that out before you use a new key.")]
        KeyReused,
        #[code("KEY_TOO_OLD", 21, PRECONDITION)]
        #[error("an earlier use of the key may have been forgotten, since it is not a UUIDv7 from after {} ms", .cut_off.0)]
        #[action("An earlier request with this key may have moved money. Check the account's statement, and also the card's if the cluster was restored from a backup. If it was not paid, send it with a new UUIDv7 from a correct clock. After a restore, a request that names a card may need such a key even if it is new.")]
        KeyTooOld {
            /// Keys created before this time are forgotten, or were lost by a restore.
            cut_off: Time,
        },
        // Only old logs have this outcome. Newer ones have `AccountInUse`.
        #[code("CLOSE_BLOCKED", 22, PRECONDITION)]
        #[error("the account still has a balance, holds, or transfers under way")]
        #[action("Clear what blocks closing the account, then retry with a new idempotency key. Only replays of old outcomes have this code; new requests get ACCOUNT_IN_USE.")]
        CloseBlocked,
        #[code("NOT_FROZEN", 23, PRECONDITION)]
        #[error("the account has no such freeze")]
        #[action("Read the account to see its freezes, and specify one of those.")]
        NotFrozen,
        #[code("INVALID_COMMAND", 24, INVALID)]
        #[error("a field is out of its range")]
        #[action("Check that every field is within its documented range.")]
        InvalidCommand,
        #[code("RETURNED", 25, PRECONDITION)]
        #[error("refused by the payee's shard, and returned: {}", .why.rejection())]
        #[action("The payee could not be credited, so the money was returned to the payer. Fix the cause, then retry with a new idempotency key.")]
        Returned {
            /// Why the first returned leg was refused.
            why: Refusal,
            /// A bitmask of the returned legs. Bit 0 is the first leg.
            legs: u64,
        },
        #[code("TABLE_TOO_SOON", 26, PRECONDITION)]
        #[error("a table must be published or withdrawn at least an hour ahead; the earliest effective time is {} (Unix ms)", .earliest.0)]
        #[action("Use a later effective time and a new idempotency key. A table must be published or withdrawn at least one hour before it takes effect.")]
        TableTooSoon {
            /// The earliest effective time.
            earliest: Time,
        },
        #[code("NAME_TAKEN", 27, PRECONDITION)]
        #[error("the name is already in use")]
        #[action("Use a different name, or first delete the entry that has this name.")]
        NameTaken,
        #[code("RECORD_NOT_FOUND", 28, NOT_FOUND)]
        #[error("no record has this name")]
        #[action("Check the name. The cluster directory has no such key, alias, table or report of fraud.")]
        RecordNotFound,
        #[code("DIRECTORY_FULL", 29, PRECONDITION)]
        #[error("the directory has the maximum number of records")]
        #[action("Reuse existing names. The cluster directory has reached its entry limit.")]
        DirectoryFull,
        #[code("LEVEL_NOT_READY", 30, PRECONDITION)]
        #[error("node {node} does not know feature level {level}")]
        #[action("Upgrade the node named in the error or remove it from the cluster, then retry with a new idempotency key.")]
        LevelNotReady {
            /// The requested level.
            level: u64,
            /// The first node whose release does not know the level, or 0 if no node has reported
            /// yet.
            node: u64,
        },
        #[code("ORDER_NOT_FOUND", 31, NOT_FOUND)]
        #[error("no such order")]
        #[action("Check the id, or create the object that the message names. It may belong to another tenant, or may never have been paid.")]
        OrderNotFound,
        #[code("ORDER_EXISTS", 32, PRECONDITION)]
        #[error("the order exists already")]
        #[action("Use a different id. An order with this id already exists.")]
        OrderExists,
        #[code("ORDER_NOT_PAYABLE", 33, PRECONDITION)]
        #[error("the order does not accept this payment")]
        #[action("Read the order to check its state. It accepts one payment, of the exact amount, from the expected payer, before it expires.")]
        OrderNotPayable,
        #[code("ENVELOPE_EMPTY", 34, PRECONDITION)]
        #[error("the envelope is empty")]
        #[action("Do not retry. All shares have been claimed. The key may stay free.")]
        EnvelopeEmpty,
        #[code("ENVELOPE_EXPIRED", 35, PRECONDITION)]
        #[error("the envelope has expired")]
        #[action("Do not retry. The unclaimed amount was refunded to the sender.")]
        EnvelopeExpired,
        #[code("ENVELOPE_FOR_OTHERS", 36, PRECONDITION)]
        #[error("the envelope is addressed to other accounts")]
        #[action("Do not retry. Only the receivers chosen by the sender can claim a share.")]
        EnvelopeForOthers,
        #[code("ENVELOPE_INDIVISIBLE", 37, PRECONDITION)]
        #[error("each share must be 1 to 20000 minor units (200.00 CNY), and the shares must add up to the total")]
        #[action("Change the total or the number of shares. Each share must be 1 to 20,000 minor units (0.01 to 200.00 CNY).")]
        EnvelopeIndivisible,
        #[code("OFFER_ENDED", 38, PRECONDITION)]
        #[error("the offer has ended")]
        #[action("Do not retry. The offer was accepted, was returned, or expired after 24 hours. Read the offer to see its state.")]
        OfferEnded,
        #[code("OFFER_FOR_ANOTHER", 39, PRECONDITION)]
        #[error("the offer is addressed to another account")]
        #[action("Accept the offer with the receiver account that the sender specified.")]
        OfferForAnother,
        #[code("LIMIT_EXCEEDED", 40, PRECONDITION)]
        #[error("{left} left of what may be moved {limit}")]
        #[action("Lower the amount to fit the limit named in the error, and use a new idempotency key.")]
        LimitExceeded {
            /// The amount still allowed, in minor units.
            left: u64,
            /// The limit that was reached.
            limit: Limit,
        },
        #[code("REFUND_EXCEEDED", 41, PRECONDITION)]
        #[error("{left} of the payment can still be refunded, {requested} requested")]
        #[action("Refund no more than the amount that has not been refunded yet.")]
        RefundExceeded {
            /// The amount not yet refunded, in minor units.
            left: u64,
            /// The requested amount, in minor units.
            requested: u64,
        },
        #[code("TOO_MANY_REFUNDS", 42, PRECONDITION)]
        #[error("the payment already has the maximum of 50 refunds")]
        #[action("Return the rest with a transfer. A charge allows at most 50 refunds.")]
        TooManyRefunds,
        #[code("REFUND_TOO_LATE", 43, PRECONDITION)]
        #[error("the payment is too old to be refunded")]
        #[action("Return the money with a transfer. A charge can be refunded for 365 days.")]
        RefundTooLate,
        #[code("SHARE_CAP_EXCEEDED", 44, PRECONDITION)]
        #[error("{left} of the payment can still be shared, {requested} requested")]
        #[action("Share no more than what remains under the charge's profit-sharing cap.")]
        ShareCapExceeded {
            /// The amount that can still be shared, in minor units.
            left: u64,
            /// The requested amount, in minor units.
            requested: u64,
        },
        #[code("TOO_MANY_SHARES", 45, PRECONDITION)]
        #[error("profit sharing is limited to 50 receivers a request, 50 requests and 300 receivers in all")]
        #[action("Stay within the profit-sharing limits: 50 receivers per request, and 50 requests and 300 receivers per charge.")]
        TooManyShares,
        #[code("SHARING_FINISHED", 46, PRECONDITION)]
        #[error("the charge is already settled")]
        #[action("Pay the receivers with transfers from the merchant's account. The charge is already settled.")]
        SharingFinished,
        #[code("CHARGE_UNPAID", 47, PRECONDITION)]
        #[error("the charge is not paid")]
        #[action("Wait until the charge is paid, then retry with a new idempotency key.")]
        ChargeUnpaid,
        #[code("CHARGE_PAID", 48, PRECONDITION)]
        #[error("the charge is paid")]
        #[action("The charge is already paid. To cancel it, refund it.")]
        ChargePaid,
        #[code("CARD_NOT_FOUND", 49, NOT_FOUND)]
        #[error("no such card on this account")]
        #[action("Check the card id with `paycore card list ACCOUNT`. The card may have been unbound.")]
        CardNotFound,
        #[code("TOO_MANY_CARDS", 50, PRECONDITION)]
        #[error("the account has the maximum number of cards")]
        #[action("Unbind a card first. An account can have at most 16 cards, and remembers at most 64 as another person's.")]
        TooManyCards,
        #[code("RISK_DENIED", 51, PRECONDITION)]
        #[error("the risk engine denied the request")]
        #[action("Ask your risk team for the reason. The denial is final for this idempotency key; use a new key if the payment is approved later.")]
        RiskDenied,
        #[code("PASSWORD_WRONG", 52, PRECONDITION)]
        #[error("the password is wrong; {left} more may be tried")]
        #[action("Ask the customer to re-enter the payment password, and send it with a new idempotency key. Five wrong attempts in a row lock the password for three hours.")]
        PasswordWrong {
            /// The attempts left before the password is locked.
            left: u64,
        },
        #[code("PASSWORD_LOCKED", 53, PRECONDITION)]
        #[error("the password is locked after too many wrong attempts, until {} (Unix ms)", .until.0)]
        #[action("Wait until the time given in the error, or ask an operator to reset the payment password.")]
        PasswordLocked {
            /// The end of the lock, in log time.
            until: Time,
        },
        #[code("PASSWORD_NOT_SET", 54, PRECONDITION)]
        #[error("the account's customer has no payment password")]
        #[action("Ask the customer to set a payment password first.")]
        PasswordNotSet,
        #[code("CODE_EXPIRED", 55, PRECONDITION)]
        #[error("the payment code is used, or older than a minute")]
        #[action("Ask the customer for a new payment code, and collect with a new idempotency key. A code is valid for one payment and one minute.")]
        CodeExpired,
        #[code("ACCOUNT_IN_USE", 56, PRECONDITION)]
        #[error("the account still has {blockers}")]
        #[action("Clear every blocker that the error lists, then retry with a new idempotency key. SweepWallet closes a wallet that has only a balance. ListTransactions finds the held transactions of an account. Envelopes and offers sent from the account end within 24 hours. An account with buckets cannot be closed; freeze it instead.")]
        AccountInUse {
            /// The blockers that the account's shard knows of.
            blockers: Blockers,
        },
        #[code("BANK_MAY_STILL_PAY", 57, PRECONDITION)]
        #[error("the bank may still pay until {} ms", .until.0)]
        #[action("Wait for the bank's cut-off, confirm the result with the bank, then resolve the repayment with a new idempotency key.")]
        BankMayStillPay {
            /// The bank's cut-off, in log time.
            until: Time,
        },
        #[code("UNCLAIMED_STILL_OWED", 58, PRECONDITION)]
        #[error("the money still waits for its receiver")]
        #[action("Unfreeze the receiver's account or lower its balance. The credit is retried daily.")]
        UnclaimedStillOwed,
        #[code("TRADE_NO_CONFLICT", 59, PRECONDITION)]
        #[error("the merchant has a different charge or service order under this order number")]
        #[action("Repeat the original request unchanged, or use a different out_trade_no or out_order_no.")]
        TradeNoConflict,
        #[code("CHARGE_CLOSED", 60, PRECONDITION)]
        #[error("the charge with this order number is closed")]
        #[action("Create a new charge with a different out_trade_no.")]
        ChargeClosed,
        #[code("OWNER_CONFLICT", 61, PRECONDITION)]
        #[error("the account has another owner, or this one has too many accounts")]
        #[action("Send the owner that the account was opened with. If the owner already has the maximum of 16 accounts in this currency, use one of those.")]
        OwnerConflict,
        #[code("PASSWORD_NEEDED", 62, PRECONDITION)]
        #[error("this request needs the payment password, in its own `password` field if it has one")]
        #[action("Send it again with a new idempotency key, and with the password in its password field (--password). If it has no such field, check the password first: a check is good for one request within five minutes. Close a protected wallet with SweepWallet (paycore closure sweep).")]
        PasswordNeeded,
        #[code("AUTHORIZATION_NEEDED", 145, PRECONDITION)]
        #[error("the wallet is protected, and has no authorization for this payee, amount and any credit terms")]
        #[action("Authorize this payee and amount (CreateAuthorization, or paycore wallet authorize), then send the payment with a new idempotency key. For a payment with credit, also name the line and the instalments.")]
        AuthorizationNeeded,
        #[code("AUTHORIZATION_NOT_FOUND", 146, NOT_FOUND)]
        #[error("no such authorization")]
        #[action("Check the name. The authorization may have been used, revoked or expired.")]
        AuthorizationNotFound,
        #[code("TOO_MANY_AUTHORIZATIONS", 147, PRECONDITION)]
        #[error("a wallet has at most 64 authorized payments and 16 standing authorizations")]
        #[action("Revoke an authorization of this wallet, or wait until one is used or expires.")]
        TooManyAuthorizations,
        #[code("REFUND_NOT_FOUND", 135, NOT_FOUND)]
        #[error("no such refund")]
        #[action("Check the refund's id, or its merchant and number. Refunds made at feature level 1 have no id.")]
        RefundNotFound,
        #[code("REFUND_NO_CONFLICT", 136, PRECONDITION)]
        #[error("the merchant has used this refund number for another charge or amount")]
        #[action("Repeat the original refund unchanged, or use a different out_refund_no.")]
        RefundNoConflict,
        // A gateway answers with the first refund instead.
        #[code("REFUND_EXISTS", 137, PRECONDITION)]
        #[error("the refund with this number was made already")]
        #[action("Treat the refund as done. This code stays inside the cluster: a gateway replays the first refund instead.")]
        RefundExists {
            /// The log index of the first refund, on the charge's shard.
            index: u64,
            /// Its position in that entry.
            position: u64,
        },
        // A gateway deposits the missing amount and retries.
        #[code("REFUND_UNFUNDED", 138, PRECONDITION)]
        #[error("the charge lacks {missing} minor units for the refund")]
        #[action("The merchant's deposits for the refund kept expiring. Check the cluster's health, then send the refund under a new key.")]
        RefundUnfunded {
            /// What the merchant must deposit, in minor units.
            missing: u64,
        },
        #[code("CARD_VERIFICATION_NEEDED", 155, PRECONDITION)]
        #[error("a protected wallet binds a card only after its holder is verified")]
        #[action("Bind the card with `VerifyCard` and `ConfirmCard` (`paycore card verify`).")]
        CardVerificationNeeded,
        #[code("HOLDER_NAME_MISMATCH", 156, PRECONDITION)]
        #[error("the bank has another holder's name for this card")]
        #[action("Check the holder's name and the card number, then start again with a new idempotency key.")]
        HolderNameMismatch,
        #[code("VERIFICATION_CODE_WRONG", 157, PRECONDITION)]
        #[error("the code is wrong; {left} more may be tried")]
        #[action("Ask for the code again, and send it with a new idempotency key. If no attempt is left, start a new verification.")]
        VerificationCodeWrong {
            /// How many more codes may be tried.
            left: u64,
        },
        #[code("VERIFICATION_EXPIRED", 158, PRECONDITION)]
        #[error("this card has no verification in progress")]
        #[action("Start a new verification. One ends after five minutes or three codes, or when the account starts another.")]
        VerificationExpired,
        #[code("TOO_MANY_VERIFICATIONS", 159, PRECONDITION)]
        #[error("the account has started 10 card verifications today")]
        #[action("Start the verification on the next business day, with a new idempotency key.")]
        TooManyVerifications {
            /// When the next business day begins.
            until: Time,
        },
        #[code("PLAN_TIME_OUT_OF_RANGE", 160, PRECONDITION)]
        #[error("a planned repayment is in the past, or more than 400 days ahead")]
        #[action("Give every entry a time within the next 400 days, and use a new idempotency key.")]
        PlanTimeOutOfRange {
            /// The earliest time allowed.
            earliest: Time,
            /// The latest time allowed.
            latest: Time,
        },
        #[code("NO_CLOSURE_NOTICE", 180, PRECONDITION)]
        #[error("the wallet has no notice of a forced close")]
        #[action("Read the wallet's closure. Its notice may have been cancelled.")]
        NoClosureNotice,
        #[code("CLOSURE_UNDER_WAY", 181, PRECONDITION)]
        #[error("the wallet already has a notice of a forced close")]
        #[action("Object to the notice, or have the operator cancel it first.")]
        ClosureUnderWay,
        #[code("ALREADY_OBJECTED", 182, PRECONDITION)]
        #[error("the owner has already objected to this notice")]
        #[action("Read the wallet's closure for the decision. A notice takes one objection.")]
        AlreadyObjected,
        #[code("NO_OBJECTION", 183, PRECONDITION)]
        #[error("no objection to this notice waits for a decision")]
        #[action("Read the wallet's closure. The objection may have been decided.")]
        NoObjection,
        #[code("SCORE_NOT_OPENED", 250, NOT_FOUND)]
        #[error("the account has no Pay Score")]
        #[action("Check the account, or open its score first.")]
        ScoreNotOpened,
        #[code("SCORE_EXISTS", 251, PRECONDITION)]
        #[error("the account has a Pay Score already")]
        #[action("Read the score instead of opening it.")]
        ScoreExists,
        #[code("SCORE_NAME_NEEDED", 252, PRECONDITION)]
        #[error("a Pay Score needs a verified real name")]
        #[action("Record the name check in the customer's identity, then use a new idempotency key.")]
        ScoreNameNeeded,
        #[code("SCORE_FACE_NEEDED", 253, PRECONDITION)]
        #[error("a Pay Score needs a face check")]
        #[action("Record the face check in the customer's identity, then use a new idempotency key.")]
        ScoreFaceNeeded,
        #[code("SCORE_CARD_NEEDED", 254, PRECONDITION)]
        #[error("a Pay Score needs a bound card of the customer's own")]
        #[action("Bind a card, then use a new idempotency key.")]
        ScoreCardNeeded,
        #[code("GUARDIAN_CONSENT_NEEDED", 255, PRECONDITION)]
        #[error("at the age of {age}, a Pay Score needs a guardian's consent")]
        #[action("Send the id of a guardian's consent, with a new idempotency key.")]
        GuardianConsentNeeded {
            /// The customer's age in years.
            age: u64,
        },
        #[code("ALREADY_BLACKLISTED", 256, PRECONDITION)]
        #[error("the customer is on the blacklist already")]
        #[action("Treat it as done.")]
        AlreadyBlacklisted,
        #[code("INCIDENT_NOT_FOUND", 257, NOT_FOUND)]
        #[error("the score has no incident {incident}")]
        #[action("Take the number from the score's report. An incident is kept for six months.")]
        IncidentNotFound {
            /// The incident's number.
            incident: u64,
        },
        #[code("APPEAL_OPEN", 258, PRECONDITION)]
        #[error("the appeal against incident {incident} is in progress already")]
        #[action("Wait for the decision.")]
        AppealOpen {
            /// The incident's number.
            incident: u64,
        },
        #[code("APPEAL_NOT_OPEN", 259, PRECONDITION)]
        #[error("incident {incident} has no open appeal")]
        #[action("Read the appeal's state in the score's report.")]
        AppealNotOpen {
            /// The incident's number.
            incident: u64,
        },
        #[code("APPEAL_FINAL", 260, PRECONDITION)]
        #[error("the appeal against incident {incident} was upheld, or rejected three times")]
        #[action("Accept the decision. It is final.")]
        AppealFinal {
            /// The incident's number.
            incident: u64,
        },
        #[code("TOO_MANY_APPEALS", 261, PRECONDITION)]
        #[error("a customer has at most 8 open appeals")]
        #[action("Wait until one is decided, then use a new idempotency key.")]
        TooManyAppeals,
        #[code("SERVICE_NOT_FOUND", 310, NOT_FOUND)]
        #[error("no such service")]
        #[action("Check the service's name and its merchant. It may belong to another tenant.")]
        ServiceNotFound,
        #[code("SERVICE_EXISTS", 311, PRECONDITION)]
        #[error("the merchant already has a service with this code")]
        #[action("Use the existing service, or apply with another code.")]
        ServiceExists,
        #[code("SERVICE_UNAVAILABLE", 312, PRECONDITION)]
        #[error("the service takes no orders in stage {stage}")]
        #[action("Order when the service is in the sandbox, gray or live stage, with a new idempotency key.")]
        ServiceUnavailable {
            /// The service's stage.
            stage: ServiceStage,
        },
        #[code("SERVICE_STAGE_CONFLICT", 313, PRECONDITION)]
        #[error("the service is in stage {stage}, which does not allow this step")]
        #[action("Read the service, and take the step that its stage allows.")]
        ServiceStageConflict {
            /// The service's stage.
            stage: ServiceStage,
        },
        #[code("CUSTOMER_NOT_IN_RELEASE", 314, PRECONDITION)]
        #[error("the service is not released to this customer yet")]
        #[action("Offer the customer another way to pay until the service is live.")]
        CustomerNotInRelease,
        #[code("SERVICE_BREAKER_OPEN", 315, PRECONDITION)]
        #[error("the service's circuit breaker admits no order until {} (Unix ms)", .until.0)]
        #[action("Order after the time given, with a new idempotency key.")]
        ServiceBreakerOpen {
            /// When it admits probes.
            until: Time,
        },
        #[code("RISK_CAP_EXCEEDED", 316, PRECONDITION)]
        #[error("the risk fund of {requested} is above the service's cap of {cap}")]
        #[action("Lower the risk fund, or ask the operator to raise the service's risk cap.")]
        RiskCapExceeded {
            /// The cap, in minor units.
            cap: u64,
            /// The risk fund, in minor units.
            requested: u64,
        },
        #[code("LICENCE_MISSING", 317, PRECONDITION)]
        #[error("the application has no ICP licence")]
        #[action("Apply again with the merchant's ICP licence number and another code.")]
        LicenceMissing,
        #[code("SANDBOX_GATE_NOT_MET", 318, PRECONDITION)]
        #[error("the sandbox gate is not met: {passed} of 30 scenarios passed, and {failures} calls failed")]
        #[action("Record a sandbox run in which all 30 scenarios pass and fewer than 0.01% of the calls fail.")]
        SandboxGateNotMet {
            /// The scenarios that passed in the recorded run.
            passed: u64,
            /// Its failed calls.
            failures: u64,
        },
        #[code("GRAY_GATE_NOT_MET", 319, PRECONDITION)]
        #[error("the conversion gate is not met: {conversions} of {users} users have paid")]
        #[action("Wait until the gray release has enough users, and 15% of them have an order that is done.")]
        GrayGateNotMet {
            /// The users of the gray release.
            users: u64,
            /// Those who have paid.
            conversions: u64,
        },
        #[code("BREAKER_NOT_CONFIGURED", 320, PRECONDITION)]
        #[error("the service has no circuit breaker")]
        #[action("Configure a circuit breaker, then promote the service with a new idempotency key.")]
        BreakerNotConfigured,
        #[code("SERVICE_ORDER_STATE", 280, PRECONDITION)]
        #[error("the service order is {}, which does not allow this", state.name())]
        #[action("Read the order. Confirm a created order, complete a confirmed one, and cancel only before it is paid.")]
        ServiceOrderState {
            /// The order's state.
            state: ServiceOrderState,
        },
        #[code("CONFIRMATION_IN_PROGRESS", 281, PRECONDITION)]
        #[error("another request is confirming the service order")]
        #[action("Read the order in a moment. If it is still created, try again with a new idempotency key.")]
        ConfirmationInProgress,
        #[code("TOTAL_MISMATCH", 282, PRECONDITION)]
        #[error("the total is not the items ({items}) less the discounts ({discounts}), in minor units")]
        #[action("Send a total that equals the items less the discounts.")]
        TotalMismatch {
            /// The sum of the items, in minor units.
            items: u64,
            /// The sum of the discounts, in minor units.
            discounts: u64,
        },
        #[code("RISK_FUND_EXCEEDED", 283, PRECONDITION)]
        #[error("the total of {requested} is above the order's cap of {cap}, in minor units")]
        #[action("Keep the total within the deposit, or within the service's risk cap if the order has no deposit. A pay-later order, or one under a daily total, may also be capped at its risk fund.")]
        RiskFundExceeded {
            /// The largest total, in minor units.
            cap: u64,
            /// The total sent, in minor units.
            requested: u64,
        },
        #[code("TOTAL_INCREASED", 284, PRECONDITION)]
        #[error("the total can only go down: {requested} is above {total}, in minor units")]
        #[action("Create another order for the difference.")]
        TotalIncreased {
            /// The order's total, in minor units.
            total: u64,
            /// The total sent, in minor units.
            requested: u64,
        },
        #[code("COLLECTION_IN_PROGRESS", 285, PRECONDITION)]
        #[error("an attempt to collect the service order is open")]
        #[action("Wait for the attempt's result. If the order is still unpaid, try again with a new idempotency key.")]
        CollectionInProgress,
        #[code("COLLECTION_NOT_DUE", 286, PRECONDITION)]
        #[error("the pay-later order is still in its return period")]
        #[action("Wait until the order is due. Only the customer can pay earlier.")]
        CollectionNotDue {
            /// When the order is due.
            until: Time,
        },
        #[code("RETURN_PERIOD_OVER", 287, PRECONDITION)]
        #[error("the service order has no open return period")]
        #[action("Lower the total if the order is unpaid, or refund its charge.")]
        ReturnPeriodOver {
            /// When the order became due.
            until: Time,
        },
        #[code("RETURN_EXCEEDED", 288, PRECONDITION)]
        #[error("the return of {requested} is above the total of {total}, in minor units")]
        #[action("Return no more than the order's total.")]
        ReturnExceeded {
            /// The order's total, in minor units.
            total: u64,
            /// The value returned, in minor units.
            requested: u64,
        },
        #[code("SERVICE_NOT_AUTHORIZED", 289, PRECONDITION)]
        #[error("the customer has not authorized this service")]
        #[action("Have the customer authorize the service, or create an order that the customer confirms.")]
        ServiceNotAuthorized,
        #[code("SCORE_REFUSED", 290, PRECONDITION)]
        #[error("Pay Score does not grant this benefit to the customer")]
        #[action("Read the order for the reason class, and offer another way to pay.")]
        ScoreRefused,
        #[code("TOO_MANY_SERVICE_ORDERS", 291, PRECONDITION)]
        #[error("the customer has 64 open orders for this service")]
        #[action("Finish or cancel one of the customer's orders first.")]
        TooManyServiceOrders,
        #[code("PAYMENT_DECLINED", 292, PRECONDITION)]
        #[error("the payment was declined")]
        #[action("Pay from another source, with a new idempotency key.")]
        PaymentDeclined,
        #[code("CREDIT_PRODUCT_NOT_FOUND", 200, NOT_FOUND)]
        #[error("no such credit product is in force")]
        #[action("Use pay-later or cash-loan, or publish the table credit.NAME and wait until it takes effect.")]
        CreditProductNotFound,
        #[code("CREDIT_LIMIT_EXCEEDED", 201, PRECONDITION)]
        #[error("only {available} of the credit limit is available")]
        #[action("Ask for less, or repay first, and use a new idempotency key.")]
        CreditLimitExceeded {
            /// The available limit, in minor units.
            available: u64,
        },
        #[code("CREDIT_SUSPENDED", 202, PRECONDITION)]
        #[error("the credit line is suspended, because a bill is overdue")]
        #[action("Repay what is past due, then use a new idempotency key.")]
        CreditSuspended,
        #[code("CREDIT_FROZEN", 203, PRECONDITION)]
        #[error("the lender has frozen the credit line")]
        #[action("Ask the lender to unfreeze the line. It still accepts repayments.")]
        CreditFrozen,
        #[code("CREDIT_CLOSED", 204, PRECONDITION)]
        #[error("the credit line is closed")]
        #[action("Pay in another way. A closed line still accepts repayments.")]
        CreditClosed,
        #[code("EXPOSURE_CAP_EXCEEDED", 205, PRECONDITION)]
        #[error("the cap on a person's credit allows a limit of at most {max}")]
        #[action("Grant a lower limit, or lower one of the person's other lines.")]
        ExposureCapExceeded {
            /// The highest limit allowed, in minor units.
            max: u64,
        },
        #[code("COST_CAP_EXCEEDED", 206, PRECONDITION)]
        #[error("the plan's annual rate is above the product's cap")]
        #[action("Lower the plan's fee or rate.")]
        CostCapExceeded,
        #[code("CREDIT_NOT_OFFERED", 207, PRECONDITION)]
        #[error("the product does not offer this use, billing day or number of periods")]
        #[action("Check the product's table. Merchant-paid instalments need a new purchase of a charge.")]
        CreditNotOffered,
        #[code("CREDIT_OUT_OF_RANGE", 208, PRECONDITION)]
        #[error("amount: {requested} minor units is out of range; use 1 to {max}")]
        #[action("Send a value within the range, with a new idempotency key.")]
        CreditOutOfRange {
            /// The amount of the operation, or of the limit.
            requested: u64,
            /// The highest amount allowed.
            max: u64,
        },
        #[code("PLAN_NOT_FOUND", 209, NOT_FOUND)]
        #[error("the credit line has no such open plan")]
        #[action("Check the plan's number. The plan may have ended.")]
        PlanNotFound,
        #[code("NOT_OVERDUE", 210, PRECONDITION)]
        #[error("the credit line has no overdue bill")]
        #[action("Restructure, accelerate or write off only a line that is in arrears.")]
        NotOverdue,
        #[code("NOT_CANCELLABLE", 211, PRECONDITION)]
        #[error("the credit line has no such unpaid draw or loan from today")]
        #[action("Repay the draw or settle the loan instead.")]
        NotCancellable,
        #[code("NO_ELIGIBLE_DEBT", 212, PRECONDITION)]
        #[error("the credit line has no debt that this applies to")]
        #[action("Check that the line has a current bill, an unbilled purchase or an unbilled instalment.")]
        NoEligibleDebt,
        #[code("TOO_MANY_PLANS", 213, PRECONDITION)]
        #[error("a credit line has at most 12 open plans")]
        #[action("Settle a plan first.")]
        TooManyPlans,
        #[code("TOO_MANY_PENDING", 214, PRECONDITION)]
        #[error("a credit line has at most 16 pending payments")]
        #[action("Wait until one of them ends, then use a new idempotency key.")]
        TooManyPending,
        #[code("QUOTE_EXPIRED", 215, PRECONDITION)]
        #[error("the settlement costs {price}, and {quoted} was quoted")]
        #[action("Get a new quote, and settle with a new idempotency key.")]
        QuoteExpired {
            /// The quoted price, in minor units.
            quoted: u64,
            /// Today's price, in minor units.
            price: u64,
        },
        #[code("CARD_REPAYMENT_NOT_FOUND", 216, NOT_FOUND)]
        #[error("the credit line has no such completed card repayment")]
        #[action("Check the repayment's id. Only a repayment from a card can bounce.")]
        CardRepaymentNotFound,
        #[code("ALREADY_BOUNCED", 217, PRECONDITION)]
        #[error("the repayment has bounced already")]
        #[action("Treat it as done.")]
        AlreadyBounced,
        #[code("OPERATOR_DECIDES", 262, PRECONDITION)]
        #[error("the operator blacklisted this customer, so only the operator decides the appeal")]
        #[action("Ask the operator to decide the appeal, with a new idempotency key.")]
        OperatorDecides,
        #[code("NOT_A_WALLET", 420, PRECONDITION)]
        #[error("only a wallet in a real currency can be protected or have cards, credit, a score or a sweep")]
        #[action("Use a wallet instead of an overdraft account, an external account or an account in an asset.")]
        NotAWallet,
        #[code("LIMIT_NOT_ALLOWED", 421, PRECONDITION)]
        #[error("a wallet cannot go below zero")]
        #[action("Open an account of the kind overdraft or external, and set its limit.")]
        LimitNotAllowed,
        #[code("LIMIT_IN_USE", 422, PRECONDITION)]
        #[error("{used} minor units of the limit or cap are in use")]
        #[action("Ask for at least that much. Or first repay the overdraft, or lower the limits under the cap.")]
        LimitInUse {
            /// The amount in use, in minor units.
            used: u64,
        },
        #[code("OVERDRAFT_CAP_EXCEEDED", 423, PRECONDITION)]
        #[error("the limit would rise by {requested}, and {available} of the tenant's overdraft cap is left, in minor units")]
        #[action("Lower another account's limit, or ask the operator for a higher cap. Then use a new idempotency key.")]
        OverdraftCapExceeded {
            /// What is left of the cap, in minor units.
            available: u64,
            /// By how much the limit would rise, in minor units.
            requested: u64,
        },
        #[code("ASSET_NOT_FOUND", 424, NOT_FOUND)]
        #[error("the tenant has no asset with this code and scale")]
        #[action("Create the asset first, then use a new idempotency key.")]
        AssetNotFound,
        #[code("ASSET_NOT_SUPPORTED", 425, PRECONDITION)]
        #[error("an asset cannot be used in a product or as an opening balance")]
        #[action("Use transfers, holds or transactions. Issue the asset from an external account.")]
        AssetNotSupported,
        #[code("TOO_MANY_ASSETS", 426, PRECONDITION)]
        #[error("a tenant has at most 16 assets, and a cluster 1,024")]
        #[action("Use one of the existing assets.")]
        TooManyAssets,
        #[code("INCOME_EXCEEDED", 427, PRECONDITION)]
        #[error("the payout of {requested} is above the collected income of {available} that is left, in minor units")]
        #[action("Pay out less, with a new idempotency key.")]
        IncomeExceeded {
            /// The income that has not been paid out, in minor units.
            available: u64,
            /// The payout, in minor units.
            requested: u64,
        },
        #[code("VALUE_DATE_IN_FUTURE", 470, PRECONDITION)]
        #[error("value_date: {date} is after today, which is {today} at the cluster's day offset")]
        #[action("Use today or an earlier date, with a new idempotency key.")]
        ValueDateInFuture {
            /// The date that was sent.
            date: ValueDate,
            /// Today's business date.
            today: ValueDate,
        },
        #[code("PERIOD_CLOSED", 471, PRECONDITION)]
        #[error("value_date: {date} is in a closed period; the books are closed through {closed_through}")]
        #[action("Use a later value date, or reopen the period. Then use a new idempotency key.")]
        PeriodClosed {
            /// The date that was sent.
            date: ValueDate,
            /// The last closed day.
            closed_through: ValueDate,
        },
        #[code("VALUE_DATE_TOO_EARLY", 472, PRECONDITION)]
        #[error("value_date: {date} is before {original}, the value date of what it reverses")]
        #[action("Use the original's value date or a later one, with a new idempotency key.")]
        ValueDateTooEarly {
            /// The date that was sent.
            date: ValueDate,
            /// The original's value date.
            original: ValueDate,
        },
        #[code("PERIOD_NOT_OVER", 473, PRECONDITION)]
        #[error("closed_through: {date} has not ended; today is {today} at the cluster's day offset")]
        #[action("Close the books through yesterday or an earlier date, with a new idempotency key.")]
        PeriodNotOver {
            /// The date that was sent.
            date: ValueDate,
            /// Today's business date.
            today: ValueDate,
        },
        #[code("LEG_REJECTED", 560, PRECONDITION)]
        #[error("leg {leg} was rejected with {cause}, so no leg was posted")]
        #[action("Look up the code in `cause`, correct the leg or its account, and retry with a new idempotency key. Legs count from 0.")]
        LegRejected {
            /// The leg's index, from 0. In a reversal, that of the original's leg.
            leg: u64,
            /// The code that a transfer would have got.
            cause: LegCause,
        },
        #[code("TRANSACTION_NOT_FOUND", 561, NOT_FOUND)]
        #[error("no such transaction")]
        #[action("Check the name. Rejected transactions and those of other tenants are also reported as not found.")]
        TransactionNotFound,
        #[code("TRANSACTION_ENDED", 562, PRECONDITION)]
        #[error("the transaction is {state}, and only a held one can be posted or voided")]
        #[action("Do not retry. To undo a posted transaction, reverse it.")]
        TransactionEnded {
            /// The transaction's state.
            state: TransactionState,
        },
        #[code("TRANSACTION_BUSY", 563, PRECONDITION)]
        #[error("another request is posting the transaction")]
        #[action("Read the transaction in a moment. If it is still held, retry with a new idempotency key.")]
        TransactionBusy,
        #[code("TRANSACTION_TIMED_OUT", 564, PRECONDITION)]
        #[error("a shard did not answer within 30 seconds, so no leg was posted")]
        #[action("Retry with a new idempotency key once all shards have a leader.")]
        TransactionTimedOut,
        #[code("REVERSAL_EXCEEDED", 565, PRECONDITION)]
        #[error("{left} minor units are left to reverse, {requested} requested")]
        #[action("Read what has been reversed of each leg, and ask for no more than the rest, with a new idempotency key.")]
        ReversalExceeded {
            /// What has not been reversed, in minor units.
            left: u64,
            /// The requested amount, in minor units.
            requested: u64,
        },
        #[code("BORROWER_IN_ARREARS", 230, PRECONDITION)]
        #[error("the borrower has overdue, restructured or written-off debt on another credit line, or an overdue service order")]
        #[action("Repay that debt, on every wallet of the same owner, then use a new idempotency key.")]
        BorrowerInArrears,
        #[code("BORROWER_SANCTIONED", 231, PRECONDITION)]
        #[error("a Pay Score of the borrower is frozen or blacklisted")]
        #[action("Wait until the freeze ends, or appeal against the incident. Check every wallet of the same owner.")]
        BorrowerSanctioned,
        #[code("PURCHASE_FROM_SELF", 232, PRECONDITION)]
        #[error("the payee belongs to the borrower, so the purchase would be cash")]
        #[action("Draw the amount instead, or pay from the wallet.")]
        PurchaseFromSelf,
        #[code("APPLICATIONS_NOT_OFFERED", 233, PRECONDITION)]
        #[error("the credit product takes no applications")]
        #[action("Ask the lender to open the line, or to publish the product's table with an `application` policy.")]
        ApplicationsNotOffered,
        #[code("APPLICATION_NOT_REFERRED", 234, PRECONDITION)]
        #[error("the application does not wait for the lender")]
        #[action("Read the application. One that was granted or refused is final.")]
        ApplicationNotReferred,
        #[code("MARK_NOT_FOUND", 235, NOT_FOUND)]
        #[error("the credit record has no such mark that can be amended")]
        #[action("Take the id from the line's marks. Only a mark against the borrower can be amended.")]
        MarkNotFound,
        #[code("NOT_DISPUTABLE", 220, PRECONDITION)]
        #[error("the credit line has no such purchase that can be disputed")]
        #[action("Check the activity's id. Only a completed purchase of the last 180 days that was not refunded in full can be disputed, and none from before the line's last 32 refunded purchases. The lender can still give a credit.")]
        NotDisputable,
        #[code("ALREADY_DISPUTED", 221, PRECONDITION)]
        #[error("the purchase has been disputed already")]
        #[action("Read the line's cases. A purchase can be disputed once.")]
        AlreadyDisputed,
        #[code("TOO_MANY_DISPUTES", 222, PRECONDITION)]
        #[error("a credit line has at most 8 open disputes")]
        #[action("Wait until the lender decides one, then use a new idempotency key.")]
        TooManyDisputes,
        #[code("DISPUTE_NOT_FOUND", 223, NOT_FOUND)]
        #[error("the purchase has no open dispute")]
        #[action("Check the activity's id. The dispute may have ended.")]
        DisputeNotFound,
        #[code("RESTRUCTURING_REQUESTED", 224, PRECONDITION)]
        #[error("the credit line has an open request for restructuring already")]
        #[action("Wait for the lender's answer.")]
        RestructuringRequested,
        #[code("NO_RESTRUCTURING_REQUEST", 225, PRECONDITION)]
        #[error("the credit line has no open request for restructuring")]
        #[action("Read the line's cases. The request may have been answered, or the debt repaid.")]
        NoRestructuringRequest,
        #[code("RATE_ABOVE_CAP", 226, PRECONDITION)]
        #[error("daily interest: {requested} ppm is above the product's cap; use at most {max}")]
        #[action("Send a lower rate, with a new idempotency key.")]
        RateAboveCap {
            /// The daily rate that was sent, in parts per million.
            requested: u64,
            /// The highest daily rate allowed, in parts per million.
            max: u64,
        },
        #[code("BILL_NOT_FOUND", 227, NOT_FOUND)]
        #[error("the credit line has no such bill")]
        #[action("Check the number in the line's list of bills.")]
        BillNotFound,
        #[code("WALLET_NOT_PROTECTED", 570, PRECONDITION)]
        #[error("only a protected wallet can have a customer session")]
        #[action("Protect the wallet first, so that a session cannot pay without the customer's password.")]
        WalletNotProtected,
        #[code("TOO_MANY_MERCHANT_KEYS", 571, PRECONDITION)]
        #[error("a merchant has at most 16 keys")]
        #[action("Revoke a key of this merchant, and use a new idempotency key.")]
        TooManyMerchantKeys,
        #[code("CREDENTIAL_NOT_FOUND", 572, NOT_FOUND)]
        #[error("no such session or merchant key")]
        #[action("Check the name in the account's list of credentials. It may have expired or been revoked.")]
        CredentialNotFound,
        #[code("TERMS_NOT_AGREED", 228, PRECONDITION)]
        #[error("the borrower has not agreed to a plan of this length and price")]
        #[action("Grant a request with its periods, at the listed or daily price or less, and within its cost_max. Without a request, stay within the rate that the arrears bear.")]
        TermsNotAgreed,
        #[code("LENDING_CAP_EXCEEDED", 600, PRECONDITION)]
        #[error("the tenant's lending cap has no room for {requested}")]
        #[action("Ask the operator for a higher lending cap, or wait for repayments. Then use a new idempotency key.")]
        LendingCapExceeded {
            /// What the request would lend or pay out, in minor units.
            requested: u64,
        },
        #[code("LENDING_CAP_BUSY", 601, PRECONDITION)]
        #[error("8,192 requests on this shard are waiting for a part of a lending cap")]
        #[action("Wait a moment, then use a new idempotency key. If it lasts, the meta group or a shard is down.")]
        LendingCapBusy,
        #[code("BIRTH_DATE_NEEDED", 605, PRECONDITION)]
        #[error("the customer's date of birth has not been verified")]
        #[action("Record birth_date in the customer's identity with an API key, then use a new idempotency key.")]
        BirthDateNeeded,
        #[code("BORROWER_UNDER_AGE", 606, PRECONDITION)]
        #[error("the customer's verified age is under 18")]
        #[action("If the date of birth is wrong, correct birth_date in the customer's identity.")]
        BorrowerUnderAge,
        #[code("PAYEE_NOT_MERCHANT", 610, PRECONDITION)]
        #[error("credit pays only merchants, and the payee is not marked as one, or is a personal wallet: it is protected, or has a Pay Score, a password, a handle or a checked face")]
        #[action("Pay from the wallet, or draw the amount first. A shop needs an account with none of these and the metadata `merchant=true`, or one with buckets.")]
        PayeeNotMerchant,
        #[code("RETURN_ALREADY_REQUESTED", 650, PRECONDITION)]
        #[error("the customer has already requested a return of this service order")]
        #[action("Agree any further return with the merchant.")]
        ReturnAlreadyRequested,
        #[code("ACCOUNT_NOT_CLOSED", 630, PRECONDITION)]
        #[error("only a closed wallet can be erased")]
        #[action("Close the wallet first, then use a new idempotency key.")]
        AccountNotClosed,
        #[code("ERASURE_BLOCKED", 631, PRECONDITION)]
        #[error("the wallet cannot be erased while it has {blockers}")]
        #[action("Have the debt repaid, the payout ended, unclaimed money claimed or released, or the judicial freeze lifted. Then use a new idempotency key.")]
        ErasureBlocked {
            /// What must end first.
            blockers: Blockers,
        },
        #[code("ACCOUNT_ERASED", 632, PRECONDITION)]
        #[error("the wallet's personal data was erased, and it takes no more")]
        #[action("Open a new wallet for a customer who returns.")]
        AccountErased,
        #[code("HANDLE_TAKEN", 633, PRECONDITION)]
        #[error("another wallet has this phone number or handle")]
        #[action("To move it, find that wallet and remove its handle. Then use a new idempotency key.")]
        HandleTaken,
        #[code("HANDLE_BUSY", 634, PRECONDITION)]
        #[error("another request is changing the wallet's handle")]
        #[action("Wait for the outcome of that request, then use a new idempotency key.")]
        HandleBusy,
        #[code("HANDLE_NOT_FOUND", 635, NOT_FOUND)]
        #[error("no wallet has this phone number or handle")]
        #[action("Check it with the payee. A phone number starts with its country code, such as +86.")]
        HandleNotFound,
        #[code("TOO_MANY_LOOKUPS", 636, PRECONDITION)]
        #[error("the wallet has looked up 20 phone numbers or handles today")]
        #[action("Pay by account id or code, or wait for the next business day.")]
        TooManyLookups {
            /// When the next business day begins.
            until: Time,
        },
        #[code("NOT_A_BILLER", 640, PRECONDITION)]
        #[error("the account is not one of the tenant's billers")]
        #[action("Register it with `paycore household biller`, then use a new idempotency key.")]
        NotABiller,
        #[code("TOO_MANY_BILLERS", 641, PRECONDITION)]
        #[error("the tenant has registered 100 billers, counting those that it has removed")]
        #[action("Use an account that was registered before.")]
        TooManyBillers,
        #[code("BILL_LINK_NOT_FOUND", 642, NOT_FOUND)]
        #[error("no such bill link")]
        #[action("Check the name. A link that was removed, is to another biller or belongs to a closed wallet is also reported as not found.")]
        BillLinkNotFound,
        #[code("BILL_LINK_EXISTS", 643, PRECONDITION)]
        #[error("the wallet has already linked this customer number at this biller")]
        #[action("Use the existing link, which `paycore household show` lists.")]
        BillLinkExists,
        #[code("TOO_MANY_BILL_LINKS", 644, PRECONDITION)]
        #[error("the wallet already has 8 bill links")]
        #[action("Remove one, then use a new idempotency key.")]
        TooManyBillLinks,
        #[code("TOO_MANY_OPEN_BILLS", 645, PRECONDITION)]
        #[error("the link already has 4 unpaid bills")]
        #[action("Close one, then send the bill with a new idempotency key and order number.")]
        TooManyOpenBills,
        #[code("DUE_DATE_OUT_OF_RANGE", 646, PRECONDITION)]
        #[error("due_date is in the past, or more than 60 days ahead")]
        #[action("Send a date from today to 60 days ahead, with a new idempotency key.")]
        DueDateOutOfRange,
        #[code("SIGNATURE_INVALID", 660, PRECONDITION)]
        #[error("the device signature is not one of this call")]
        #[action("Sign the published message with the exact bytes that are sent. A passkey must verify its user, at an origin that the gateway allows. The idempotency key stays free.")]
        SignatureInvalid,
        #[code("SIGNATURE_EXPIRED", 661, PRECONDITION)]
        #[error("the device signature has expired, or expires more than five minutes ahead")]
        #[action("Sign the call again, with the same idempotency key and an expiry about two minutes after `now`.")]
        SignatureExpired {
            /// The log time.
            now: Time,
        },
        #[code("DEVICE_KEY_NOT_FOUND", 662, NOT_FOUND)]
        #[error("the wallet has no such device key, or the key needs confirming after a restore")]
        #[action("Pay by password, with the same idempotency key. If the key is listed with `needs_confirmation`, have the device sign a call that carries the password. Otherwise it was removed or the password has changed, so enrol the device again.")]
        DeviceKeyNotFound,
        #[code("TOO_MANY_DEVICE_KEYS", 663, PRECONDITION)]
        #[error("a wallet has at most 5 device keys")]
        #[action("Remove one, then use a new idempotency key.")]
        TooManyDeviceKeys,
        #[code("METHOD_NOT_ENABLED", 664, PRECONDITION)]
        #[error("the wallet has not enabled this verification method")]
        #[action("Authorize with the payment password, or let the customer enable the method with it. The idempotency key stays free.")]
        MethodNotEnabled,
        #[code("PAYMENT_IN_PROGRESS", 730, PRECONDITION)]
        #[error("the payer's card is already paying this order, and its bank has not answered")]
        #[action("Wait until that card payment has ended. If its bank declines, pay again with a new idempotency key.")]
        PaymentInProgress,
        #[code("SCHEDULE_CONFLICT", 731, PRECONDITION)]
        #[error("a card cannot have both a repayment plan and an autopay of a fixed amount, because both would be paid")]
        #[action("Cancel the plan or stop the autopay, or use an autopay of the bill or its minimum. Then use a new idempotency key.")]
        ScheduleConflict,
        #[code("CORRECTION_REPEATED", 732, PRECONDITION)]
        #[error("amount: the line has had the same correction of {requested} minor units in the last day")]
        #[action("Read the line's cases. If a second one is meant, send another amount or wait until `until`, with a new idempotency key.")]
        CorrectionRepeated {
            /// The amount that was sent, in minor units.
            requested: u64,
            /// When the earlier correction is 24 hours old.
            until: Time,
        },
        #[code("DISPUTE_OPEN", 770, PRECONDITION)]
        #[error("the line has an open dispute, whose outcome changes what there is to forgive")]
        #[action("Uphold or reject the line's disputes, then use a new idempotency key.")]
        DisputeOpen,
        #[code("ROTATION_IN_PROGRESS", 771, PRECONDITION)]
        #[error("the endpoint's keys were rotated in the last day, and its receiver may still use the previous ones")]
        #[action("Wait until `until`. If a key has leaked, send `revoke_old_keys`. Use a new idempotency key.")]
        RotationInProgress {
            /// When the previous keys retire.
            until: Time,
        },
        #[code("HEADER_OMITTED", 772, PRECONDITION)]
        #[error("header: missing; the endpoint has one, which is never sent to another URL")]
        #[action("Send the header for the new URL, or `clear_header`, with a new idempotency key.")]
        HeaderOmitted,
        #[code("REPAYMENT_IN_PROGRESS", 750, PRECONDITION)]
        #[error("portion: another repayment of this card is under way, so its bill may not show what is left to pay")]
        #[action("Wait until that repayment has ended, read the bill again, and use a new idempotency key.")]
        RepaymentInProgress,
        #[code("CURRENCY_WITHOUT_LIMITS", 751, PRECONDITION)]
        #[error("no table converts customers' limits to the account's currency")]
        #[action("Have the operator name the currency in the table `limit_currencies`. Then use a new idempotency key.")]
        CurrencyWithoutLimits,
        #[code("UNVERIFIED_CARDS", 752, PRECONDITION)]
        #[error("account: it has cards whose holder is not verified, and the protected wallet could debit them")]
        #[action("Verify or unbind them (`paycore card verify`). If you have verified the holder yourself, set `keep_unverified_cards`. The idempotency key stays free.")]
        UnverifiedCards,
        #[code("TABLE_CHANGED", 760, PRECONDITION)]
        #[error("another version of the table was published or withdrawn at the same time")]
        #[action("Read the table again, and send a request that is based on it. The idempotency key stays free.")]
        TableChanged,
        #[code("SEVERAL_FREEZES", 861, PRECONDITION)]
        #[error("reference: missing; the account has several freezes by this authority")]
        #[action("Send the `reference` of the freeze to lift, with a new idempotency key. `paycore wallet security` lists them.")]
        SeveralFreezes,
        #[code("TOO_MANY_FREEZES", 862, PRECONDITION)]
        #[error("the account already has 32 freezes by this authority")]
        #[action("Lift one, or send the `reference` of one to change its scope. Use a new idempotency key.")]
        TooManyFreezes,
        #[code("TOO_MANY_CORRECTIONS", 733, PRECONDITION)]
        #[error("the line has had 16 waivers or credits in the last day, and could not recognise the repeat of another")]
        #[action("Wait until `until`, then use a new idempotency key.")]
        TooManyCorrections {
            /// When the oldest of them is 24 hours old.
            until: Time,
        },
        #[code("TOO_MANY_FRAUD_REPORTS", 880, PRECONDITION)]
        #[error("a list of reports is full: a tenant can have 5,000 in force and 5,000 waiting, and a customer 8 waiting")]
        #[action("The tenant withdraws some reports, or decides on those that wait. Then report again, under a new idempotency key.")]
        TooManyFraudReports,
        #[code("RISK_CHALLENGED", 881, DEFERRAL)]
        #[error("a risk rule asks for the payment password")]
        #[action("Authorize the payment with the password, and send it again. The idempotency key stays free.")]
        RiskChallenged,
        #[code("RISK_HELD", 882, DEFERRAL)]
        #[error("a risk rule holds the payment back")]
        #[action("Send it again later. The idempotency key stays free.")]
        RiskHeld,
        #[code("POSSIBLE_REPEAT", 870, PRECONDITION)]
        #[error("the card's bank has made a payment of this amount that a restore has lost, and this may be its retry")]
        #[action("Check the card's statement and the wallet, which gets a lost debit. For a new payment, use another amount, the wallet or another card, or wait until `until`, with a new idempotency key.")]
        PossibleRepeat {
            /// When the card takes this amount again.
            until: Time,
        },
        #[code("KEPT_IN_WALLET", 871, PRECONDITION)]
        #[error("the card was debited, but a restore has lost the payment and its payee has not taken it since; the money is in the wallet")]
        #[action("Do not use the card again. Pay from the wallet, with a new idempotency key.")]
        KeptInWallet,
    }
}

impl Rejection {
    /// What a payment waits for, if a risk rule has put it off. That is no outcome, and callers see it as a failure.
    #[must_use]
    pub const fn deferral(&self) -> Option<Deferral> {
        let number =
            if let Self::LegRejected { cause, .. } = self { cause.number } else { self.number() };
        if number == Self::RiskChallenged.number() {
            Some(Deferral::Challenge)
        } else if number == Self::RiskHeld.number() {
            Some(Deferral::Review)
        } else {
            None
        }
    }

    /// Whether it refuses a request's signature. It is then not the outcome of the request's key.
    #[must_use]
    pub const fn is_of_signature(&self) -> bool {
        matches!(
            self,
            Self::SignatureInvalid | Self::SignatureExpired { .. } | Self::DeviceKeyNotFound
        )
    }
}
