//! The JSON bodies of the hand-written routes and of batch items, and their conversion to protobuf
//! messages.
//!
//! Required fields may be absent here. The shared conversion refuses them, so that gRPC and HTTP
//! report the same errors.

use std::collections::HashMap;

use serde::Deserialize;
use transcode::strict::{Bounded, minor, object, optional_minor};
use utoipa::ToSchema;
use wire::convert::ToIntent;
use wire::proto::v1;
use wire::proto::v1::request::Command;

use super::amounts::{AmountFields, Amounts, CurrencyOf};
use super::extract::Document;

const LEGS_MAX: usize = ledger::batch::LEGS_MAX;

/// The body of a write.
pub(super) trait Wanted: Sized {
    type Message: ToIntent;

    /// Builds the message from the body, the idempotency key, and the resource name from the path.
    /// `name` is empty if the route has none.
    fn message(self, key: String, name: String) -> Self::Message;
}

/// An amount with its currency.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an amount with its currency")]
pub(super) struct Money {
    /// The amount in minor units, such as fen, cents or yen: an integer from 1 to 10^15. A decimal point is refused,
    /// even in `1.0`.
    #[serde(default, deserialize_with = "minor")]
    #[schema(required = true, minimum = 1, maximum = 1_000_000_000_000_000_i64, example = 888)]
    pub(super) amount: i64,
    /// ISO 4217 currency code in upper case.
    #[serde(default)]
    #[schema(required = true, pattern = "^[A-Z]{3}(/[0-9])?$", example = "CNY")]
    pub(super) currency: String,
}

impl From<Money> for v1::Money {
    fn from(Money { amount, currency }: Money) -> Self {
        Self { currency_code: currency, units_minor: amount }
    }
}

/// The kinds of account that a caller can open.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum OpenKind {
    /// Customer funds. Credits increase the balance, which is never negative.
    Wallet,
    /// An account that may go below zero, as far as its limit.
    Overdraft,
    /// The same, for the mirror of money outside, such as a bank account or an asset's issuer.
    External,
}

/// What the freeze blocks.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Scope {
    /// Debits.
    Debit,
    /// Debits and credits.
    All,
}

/// The authority behind a freeze. Each can lift only its own freeze.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Power {
    /// The account holder.
    User,
    /// The risk department.
    Risk,
    /// A court. Also blocks posting existing holds.
    Judicial,
}

impl Power {
    const fn authority(self) -> v1::Authority {
        match self {
            Self::User => v1::Authority::User,
            Self::Risk => v1::Authority::Risk,
            Self::Judicial => v1::Authority::Judicial,
        }
    }
}

/// Opens an account.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct OpenAccount {
    /// The new account: `accounts/acc_…` or `acc_…`. If absent, the id is derived from the idempotency key, so a retry
    /// gets the same account. The response's `resource` has the name.
    #[serde(default)]
    #[schema(pattern = "^((accounts/)?acc_[0-9A-Za-z_.-]{1,64})?$")]
    account: String,
    /// The caller's identifier for the account holder, at most 255 bytes. It is not stored. Accounts with the same
    /// owner are co-located. Send the same value with every retry. Cannot be combined with `account`.
    #[serde(default)]
    owner: String,
    /// ISO 4217 currency code in upper case, or a tenant's own asset, such as `PTS/0`. Cannot be changed later.
    #[serde(default)]
    #[schema(required = true, pattern = "^[A-Z]{3}(/[0-9])?$", example = "CNY")]
    currency_code: String,
    /// Defaults to `wallet`.
    #[serde(default)]
    kind: Option<OpenKind>,
    /// Optional opening balance, in the account's currency. Requires an operator key.
    #[serde(default, deserialize_with = "object")]
    opening_balance: Option<Money>,
    /// For high-volume merchants: the number of buckets to spread charges over, 1 to 64. Defaults to 1 and cannot be
    /// changed later. With as many buckets as shards, every shard takes the merchant's payments. An account with
    /// several buckets cannot be closed. The count is part of the derived id, so send the same value with every retry.
    /// Cannot be combined with `account`.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 64)]
    buckets: Option<u32>,
    #[serde(default)]
    is_protected: Option<bool>,
    /// A text that describes the account, at most 256 bytes.
    #[serde(default)]
    memo: String,
    /// Up to 20 pairs for the caller's own use, with at most 2,048 bytes of keys and values. Other tenants never see them.
    #[serde(default, deserialize_with = "super::metadata::pairs")]
    metadata: HashMap<String, String>,
}

impl Wanted for OpenAccount {
    type Message = v1::OpenAccountRequest;

    fn message(self, key: String, _: String) -> Self::Message {
        let kind = match self.kind {
            Some(OpenKind::Wallet) => v1::AccountKind::Wallet,
            Some(OpenKind::Overdraft) => v1::AccountKind::Overdraft,
            Some(OpenKind::External) => v1::AccountKind::External,
            None => v1::AccountKind::Unspecified,
        };
        v1::OpenAccountRequest {
            idempotency_key: key,
            account: self.account,
            owner: self.owner,
            buckets: self.buckets,
            is_protected: self.is_protected,
            currency_code: self.currency_code,
            kind: kind.into(),
            opening_balance: self.opening_balance.map(v1::Money::from),
            memo: self.memo,
            metadata: self.metadata,
        }
    }
}

/// Freezes an account for an authority. Each risk or judicial freeze stands until it is lifted itself.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct FreezeAccount {
    /// What the freeze blocks.
    scope: Scope,
    /// The authority that orders the freeze.
    authority: Power,
    /// The court order or risk case, at most 64 bytes. Defaults to a new one, such as `unnamed-1`.
    #[serde(default)]
    reference: String,
}

impl Wanted for FreezeAccount {
    type Message = v1::FreezeAccountRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let scope = match self.scope {
            Scope::Debit => v1::FreezeScope::Debit,
            Scope::All => v1::FreezeScope::All,
        };
        let authority = self.authority.authority();
        v1::FreezeAccountRequest {
            idempotency_key: key,
            name,
            scope: scope.into(),
            authority: authority.into(),
            reference: self.reference,
        }
    }
}

/// Lifts the freeze of one authority.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct UnfreezeAccount {
    /// The authority whose freeze is lifted.
    authority: Power,
    /// The freeze to lift. Required while the authority has several.
    #[serde(default)]
    reference: String,
}

impl Wanted for UnfreezeAccount {
    type Message = v1::UnfreezeAccountRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let authority = self.authority.authority().into();
        v1::UnfreezeAccountRequest {
            idempotency_key: key,
            name,
            authority,
            reference: self.reference,
        }
    }
}

/// Permanently closes an account with no balance and no holds. Has no fields.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct CloseAccount {}

impl Wanted for CloseAccount {
    type Message = v1::CloseAccountRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        v1::CloseAccountRequest { idempotency_key: key, name }
    }
}

/// Moves money from one account to another.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct Transfer {
    /// The payer: `accounts/acc_…` or `acc_…`.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    debit_account: String,
    /// The payee.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    credit_account: String,
    /// The amount. Both accounts must have this currency.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// A text for payer and payee, at most 256 bytes.
    #[serde(default)]
    memo: String,
    /// Up to 20 pairs for the caller's own use, with at most 2,048 bytes of keys and values. Other tenants never see them.
    #[serde(default, deserialize_with = "super::metadata::pairs")]
    metadata: HashMap<String, String>,
    /// The payroll or import that the transfer belongs to, at most 255 bytes. It is stored as the metadata pair `batch`.
    /// Unlike `metadata`, it may differ in a retry.
    #[serde(default)]
    batch: String,
    /// The business day on which it counts, as `YYYY-MM-DD`: today or earlier.
    #[serde(default)]
    value_date: String,
}

impl Wanted for Transfer {
    type Message = v1::TransferRequest;

    fn message(self, key: String, _: String) -> Self::Message {
        v1::TransferRequest {
            idempotency_key: key,
            debit_account: self.debit_account,
            credit_account: self.credit_account,
            amount: self.amount.map(v1::Money::from),
            memo: self.memo,
            metadata: self.metadata,
            batch: self.batch,
            value_date: self.value_date,
        }
    }
}

/// One debit and one credit.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "a leg")]
pub(super) struct TransferLeg {
    /// The payer.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    debit_account: String,
    /// The payee.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    credit_account: String,
    /// 1 to 10^15 whole minor units of the request's currency.
    #[serde(default, deserialize_with = "optional_minor")]
    #[schema(minimum = 1, maximum = 1_000_000_000_000_000_i64)]
    units_minor: Option<i64>,
    /// The amount with its currency, which must match. Send exactly one of `amount` and `units_minor`.
    #[serde(default, deserialize_with = "object")]
    amount: Option<Money>,
}

/// Posts a multi-leg transfer. All legs are debited atomically. A leg that another shard cannot credit is refunded.
/// If others stay paid, the error is `PARTLY_PAID`, and lists `paid_legs` and `returned_legs`.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct MultiTransfer {
    /// The initiating account. Must be one of the debited accounts.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    initiator_account: String,
    /// ISO 4217 currency code. All accounts must have this currency.
    #[serde(default)]
    #[schema(required = true, pattern = "^[A-Z]{3}(/[0-9])?$", example = "CNY")]
    currency_code: String,
    /// 1 to 64 legs. All debited accounts must be co-located (opened with the same `owner`).
    #[serde(default)]
    #[schema(required = true, value_type = Vec<TransferLeg>, min_items = 1, max_items = 64)]
    legs: Bounded<TransferLeg, LEGS_MAX>,
    /// A text for every payer and payee, at most 256 bytes.
    #[serde(default)]
    memo: String,
    /// Up to 20 pairs for the caller's own use, with at most 2,048 bytes of keys and values. Other tenants never see them.
    #[serde(default, deserialize_with = "super::metadata::pairs")]
    metadata: HashMap<String, String>,
    /// The business day on which it counts, as `YYYY-MM-DD`: today or earlier.
    #[serde(default)]
    value_date: String,
}

impl Amounts for MultiTransfer {
    const LIST: Option<&'static str> = Some("legs");

    fn currency(&self) -> CurrencyOf {
        CurrencyOf::Request(self.currency_code.clone())
    }

    fn fields(&mut self) -> impl Iterator<Item = AmountFields<'_>> {
        self.legs.kept.iter_mut().map(|leg| (&mut leg.units_minor, &mut leg.amount))
    }
}

impl Wanted for MultiTransfer {
    type Message = v1::MultiTransferRequest;

    fn message(self, key: String, _: String) -> Self::Message {
        let legs = self.legs.kept.into_iter().map(|leg| v1::TransferLeg {
            debit_account: leg.debit_account,
            credit_account: leg.credit_account,
            units_minor: leg.units_minor.unwrap_or_default(),
        });
        v1::MultiTransferRequest {
            idempotency_key: key,
            initiator_account: self.initiator_account,
            currency_code: self.currency_code,
            legs: legs.collect(),
            value_date: self.value_date,
            memo: self.memo,
            metadata: self.metadata,
        }
    }
}

/// Reverses a transfer in full. A transfer can be reversed only once, regardless of idempotency key.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ReverseTransfer {
    /// An account that the transfer credited. Optional.
    #[serde(default)]
    #[schema(pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    credit_account: String,
    /// The business day on which it counts, as `YYYY-MM-DD`: today or earlier.
    #[serde(default)]
    value_date: String,
}

impl Wanted for ReverseTransfer {
    type Message = v1::ReverseTransferRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let Self { credit_account, value_date } = self;
        v1::ReverseTransferRequest { idempotency_key: key, name, credit_account, value_date }
    }
}

/// Reserves funds until the hold is posted, is voided or expires.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct PlaceHold {
    /// The new hold: `holds/hold_…` or `hold_…`. Its last three digits must match those of the debit account. If
    /// absent, the id is derived from the debit account and the idempotency key. The response's `resource` has the
    /// name.
    #[serde(default)]
    #[schema(pattern = "^((holds/)?hold_[0-9a-fA-F]{32})?$")]
    hold: String,
    /// The payer.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    debit_account: String,
    /// The payee.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    credit_account: String,
    /// The amount to reserve. Both accounts must have this currency.
    #[serde(default, deserialize_with = "object")]
    #[schema(required = true, nullable = false)]
    amount: Option<Money>,
    /// The hold's lifetime in milliseconds of log time: 1 ms to 400 days.
    #[serde(default)]
    #[schema(
        required = true,
        nullable = false,
        minimum = 1,
        maximum = 34_560_000_000_i64,
        example = 3_600_000
    )]
    ttl_ms: Option<u64>,
    /// A text for the hold and the transfers that it posts, at most 256 bytes.
    #[serde(default)]
    memo: String,
    /// Up to 20 pairs for the caller's own use, with at most 2,048 bytes of keys and values. Other tenants never see them.
    #[serde(default, deserialize_with = "super::metadata::pairs")]
    metadata: HashMap<String, String>,
}

impl Wanted for PlaceHold {
    type Message = v1::PlaceHoldRequest;

    fn message(self, key: String, _: String) -> Self::Message {
        let ttl = self.ttl_ms.map(|ms| std::time::Duration::from_millis(ms).try_into());
        v1::PlaceHoldRequest {
            idempotency_key: key,
            hold: self.hold,
            debit_account: self.debit_account,
            credit_account: self.credit_account,
            amount: self.amount.map(v1::Money::from),
            // Any number of milliseconds converts. The shared conversion checks the bounds.
            ttl: ttl.and_then(Result::ok),
            memo: self.memo,
            metadata: self.metadata,
        }
    }
}

/// Posts (captures) held funds. A hold can be posted in several parts.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct PostHold {
    /// The amount, 1 to 10^15 minor units of the hold's currency. Defaults to the remaining amount.
    #[serde(default, deserialize_with = "optional_minor")]
    #[schema(minimum = 1, maximum = 1_000_000_000_000_000_i64)]
    units_minor: Option<i64>,
    /// The amount with its currency, which must match. Cannot be combined with `units_minor`.
    #[serde(default, deserialize_with = "object")]
    amount: Option<Money>,
    /// Release the remainder after posting. By default it stays held.
    #[serde(default)]
    release_rest: bool,
    /// The business day on which it counts, as `YYYY-MM-DD`: today or earlier.
    #[serde(default)]
    value_date: String,
}

impl Amounts for PostHold {
    fn currency(&self) -> CurrencyOf {
        CurrencyOf::Hold
    }

    fn fields(&mut self) -> impl Iterator<Item = AmountFields<'_>> {
        std::iter::once((&mut self.units_minor, &mut self.amount))
    }
}

impl Wanted for PostHold {
    type Message = v1::PostHoldRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let Self { units_minor, release_rest, value_date, amount: _ } = self;
        v1::PostHoldRequest { idempotency_key: key, name, units_minor, release_rest, value_date }
    }
}

/// Releases the remaining amount of a hold. Has no fields.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct VoidHold {}

impl Wanted for VoidHold {
    type Message = v1::VoidHoldRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        v1::VoidHoldRequest { idempotency_key: key, name }
    }
}

/// Claims a share of an envelope.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ClaimEnvelope {
    /// The receiver.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    receiver_account: String,
}

impl Wanted for ClaimEnvelope {
    type Message = v1::ClaimEnvelopeRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let receiver_account = self.receiver_account;
        v1::ClaimEnvelopeRequest { idempotency_key: key, name, receiver_account }
    }
}

/// Accepts an offer.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct AcceptOffer {
    /// The accepting account. Must be the offer's receiver.
    #[serde(default)]
    #[schema(required = true, pattern = "^(accounts/)?acc_[0-9A-Za-z_.-]{1,64}$")]
    receiver_account: String,
}

impl Wanted for AcceptOffer {
    type Message = v1::AcceptOfferRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        let receiver_account = self.receiver_account;
        v1::AcceptOfferRequest { idempotency_key: key, name, receiver_account }
    }
}

/// Returns an offer to its sender. Has no fields.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, expecting = "an object")]
pub(super) struct ReturnOffer {}

impl Wanted for ReturnOffer {
    type Message = v1::ReturnOfferRequest;

    fn message(self, key: String, name: String) -> Self::Message {
        v1::ReturnOfferRequest { idempotency_key: key, name }
    }
}

/// A body that can be a batch item.
pub(super) trait Member {
    /// The message that a batch carries.
    fn command(self, key: String, name: String) -> Command;
}

macro_rules! bodies {
    ($($name:ident)*) => {$(
        impl Document for $name {}

        impl Member for $name {
            fn command(self, key: String, name: String) -> Command {
                Command::$name(self.message(key, name))
            }
        }
    )*};
}

bodies! {
    OpenAccount FreezeAccount UnfreezeAccount CloseAccount Transfer MultiTransfer ReverseTransfer PlaceHold PostHold
    VoidHold ClaimEnvelope AcceptOffer ReturnOffer
}
