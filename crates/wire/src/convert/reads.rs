//! Reads: parses their requests, and converts the ledger's accounts, holds and postings to API
//! responses.

use ledger::{
    Account, AccountId, AccountKind, Authority, Currency, FreezeScope, Hold, HoldId, HoldState,
    LimitedAccount, Operation, OrderId, Posting, ScopedKey, TenantId, Time,
};

use super::answers::timestamp;
use super::context::TenantContext;
use super::derive::{customer_of, endpoint_of};
use super::fields::Fields;
use super::invalid;
use super::names::{
    ChargeId, EnvelopeId, OfferId, account_name, counter_name, hold_name, key, transfer_name,
};
use super::posting_kind::PostingKind;
use super::refusal::Refusal;
use super::wire_reference::WireReference;
use crate::limits::{PAGE_SIZE_DEFAULT, PAGE_SIZE_MAX};
use crate::proto::v1;

/// Parses an account's resource name, without resolving aliases.
pub fn account_id(field: &'static str, name: &str) -> Result<AccountId, Refusal> {
    named_account(field, name, TenantId(0))
}

/// Parses an account's resource name, or resolves one of the tenant's aliases.
pub fn named_account<'a>(
    field: &'static str,
    name: &str,
    context: impl Into<TenantContext<'a>>,
) -> Result<AccountId, Refusal> {
    let mut fields = Fields::of(context);
    let id = fields.account(field, name);
    fields.done(id)
}

pub fn hold_id(field: &'static str, name: &str) -> Result<HoldId, Refusal> {
    let mut fields = Fields::of(TenantId(0));
    let id = fields.hold(field, name);
    fields.done(id)
}

/// Parses a page size. 0 means the default, a size above the maximum is capped, and a negative one
/// is refused.
pub fn page_size(asked: i32) -> Result<u32, Refusal> {
    match u32::try_from(asked) {
        Ok(0) => Ok(PAGE_SIZE_DEFAULT),
        Ok(asked) => Ok(asked.min(PAGE_SIZE_MAX)),
        Err(_) => {
            Err(Refusal::field("page_size", invalid::number(asked, "1 to 1000, or 0 for 100")))
        }
    }
}

/// Parses the scoped key of a `LookupOutcome` request.
pub fn scoped_key<'a>(
    asked: &v1::LookupOutcomeRequest,
    context: impl Into<TenantContext<'a>>,
) -> Result<ScopedKey, Refusal> {
    let context = context.into();
    let tenant = context.tenant;
    let key = key(&asked.idempotency_key)?;
    let mut fields = Fields::of(context);
    let operation = read_operation(asked.operation);
    if operation.is_none() {
        fields.wrong(
            "operation",
            invalid::choice(asked.operation, "the request's operation, such as transfer"),
        );
    }
    let subject = match operation {
        Some(Operation::Act) if asked.operation() == v1::Operation::SetAccountMetadata => {
            fields.account("subject", &asked.subject).map(AccountId::to_u128)
        }
        Some(Operation::Act) => {
            let subject = asked.subject.as_str();
            let order = if asked.operation() == v1::Operation::AnswerOffer {
                fields.offer("subject", subject).map(OfferId::order)
            } else if asked.operation() == v1::Operation::ChangeCustomer {
                fields.account("subject", subject).map(|account| customer_of(tenant, account))
            } else if asked.operation() == v1::Operation::ChangeEndpoint {
                fields.account("subject", subject).map(|account| endpoint_of(tenant, account))
            } else if asked.operation() == v1::Operation::ChangeCharge {
                fields.charge("subject", subject).map(ChargeId::order)
            } else {
                fields.envelope("subject", subject).map(EnvelopeId::order)
            };
            order.map(OrderId::to_u128)
        }
        Some(Operation::Post | Operation::Void) => {
            fields.hold("subject", &asked.subject).map(HoldId::to_u128)
        }
        #[cfg(next_level)]
        Some(Operation::Extend) => fields.hold("subject", &asked.subject).map(HoldId::to_u128),
        Some(
            Operation::Open
            | Operation::Freeze
            | Operation::Unfreeze
            | Operation::Close
            | Operation::Transfer
            | Operation::Hold
            | Operation::Reverse
            | Operation::ForgetKeys
            | Operation::Deliver
            | Operation::Cut
            | Operation::Direct
            | Operation::Report
            | Operation::Make
            | Operation::Challenge
            | Operation::Review,
        ) => fields.account("subject", &asked.subject).map(AccountId::to_u128),
        None => None,
    };
    let (operation, subject) = fields.done(operation.zip(subject))?;
    Ok(ScopedKey { key, subject, tenant, operation })
}

fn read_operation(operation: i32) -> Option<Operation> {
    match v1::Operation::try_from(operation).ok()? {
        v1::Operation::Unspecified => None,
        v1::Operation::OpenAccount => Some(Operation::Open),
        v1::Operation::FreezeAccount => Some(Operation::Freeze),
        v1::Operation::UnfreezeAccount => Some(Operation::Unfreeze),
        v1::Operation::CloseAccount => Some(Operation::Close),
        v1::Operation::Transfer => Some(Operation::Transfer),
        v1::Operation::PlaceHold => Some(Operation::Hold),
        v1::Operation::PostHold => Some(Operation::Post),
        v1::Operation::VoidHold => Some(Operation::Void),
        v1::Operation::ReverseTransfer => Some(Operation::Reverse),
        v1::Operation::ClaimEnvelope
        | v1::Operation::AnswerOffer
        | v1::Operation::ChangeCharge
        | v1::Operation::ChangeCustomer
        | v1::Operation::SetAccountMetadata
        | v1::Operation::ChangeEndpoint => Some(Operation::Act),
    }
}

/// The log position that a response reflects.
#[must_use]
pub fn position(index: u64, time: Time) -> v1::Position {
    v1::Position { index, log_time: Some(timestamp(time)) }
}

pub(super) fn freeze(authority: Authority, scope: FreezeScope) -> v1::Freeze {
    let authority = match authority {
        Authority::User => v1::Authority::User,
        Authority::Risk => v1::Authority::Risk,
        Authority::Judicial => v1::Authority::Judicial,
    };
    let scope = match scope {
        FreezeScope::Debit => v1::FreezeScope::Debit,
        FreezeScope::All => v1::FreezeScope::All,
    };
    v1::Freeze { authority: authority.into(), scope: scope.into() }
}

pub fn account(account: &Account, position: v1::Position) -> Result<v1::Account, Refusal> {
    let currency = account.currency;
    let freezes = [Authority::User, Authority::Risk, Authority::Judicial]
        .into_iter()
        .filter_map(|authority| Some(freeze(authority, account.freezes.of(authority)?)));
    let (listed, is_exact) = listed_kind(account.kind);
    let exact_kind = if is_exact { "" } else { account.kind.name() };
    let state = if account.closed { v1::AccountState::Closed } else { v1::AccountState::Open };
    let reference = WireReference::is_given_to(account.kind)
        .then(|| WireReference::new(account.id, account.opened_at).to_string());
    Ok(v1::Account {
        wire_reference: reference.unwrap_or_default(),
        is_protected: account.protected,
        name: account_name(account.id),
        kind: listed.into(),
        exact_kind: exact_kind.to_owned(),
        state: state.into(),
        posted: Some(money(currency, account.posted)?),
        held: Some(money(currency, account.held.into())?),
        available: Some(money(currency, account.available().into())?),
        version: account.version,
        create_time: Some(timestamp(account.opened_at)),
        freezes: freezes.collect(),
        active_holds: account.holds,
        position: Some(position),
        ..Default::default()
    })
}

/// [`account`] with its overdraft limit, if it can have one.
pub fn limited_account(
    limited: &LimitedAccount,
    position: v1::Position,
) -> Result<v1::Account, Refusal> {
    let mut shown = account(&limited.account, position)?;
    if limited.account.kind.has_limit() {
        shown.available = Some(money(limited.account.currency, limited.spendable().into())?);
        shown.overdraft_limit = Some(money(limited.account.currency, limited.limit.into())?);
    }
    Ok(shown)
}

/// The API's kind, and whether `exact_kind` stays empty. A kind that the API does not list is sent as the nearest one on the same side.
const fn listed_kind(kind: AccountKind) -> (v1::AccountKind, bool) {
    match kind {
        AccountKind::Wallet => (v1::AccountKind::Wallet, true),
        AccountKind::Opening => (v1::AccountKind::Opening, true),
        AccountKind::DueTo(_) => (v1::AccountKind::DueTo, true),
        AccountKind::DueFrom(_) => (v1::AccountKind::DueFrom, true),
        AccountKind::Suspense => (v1::AccountKind::Suspense, true),
        AccountKind::Envelope => (v1::AccountKind::Envelope, true),
        AccountKind::Unclaimed => (v1::AccountKind::Unclaimed, true),
        AccountKind::Offer => (v1::AccountKind::Offer, true),
        AccountKind::Repayment => (v1::AccountKind::Repayment, true),
        AccountKind::BankOut(_) => (v1::AccountKind::BankOut, true),
        AccountKind::Late => (v1::AccountKind::Late, true),
        AccountKind::Charge => (v1::AccountKind::Charge, true),
        AccountKind::Fees => (v1::AccountKind::Fees, true),
        AccountKind::Customer => (v1::AccountKind::Customer, true),
        AccountKind::BankIn(_) => (v1::AccountKind::BankIn, true),
        AccountKind::Endpoint => (v1::AccountKind::Endpoint, true),
        AccountKind::Reserve(_) => (v1::AccountKind::Reserve, true),
        // Programs that were written for older gateways read these two from `exact_kind`.
        AccountKind::Overdraft => (v1::AccountKind::Overdraft, false),
        AccountKind::External => (v1::AccountKind::External, false),
        AccountKind::LenderFunding
        | AccountKind::OwnFunds
        | AccountKind::IncomePayable
        | AccountKind::CreditClearing => (v1::AccountKind::Suspense, false),
        AccountKind::PrincipalReceivable
        | AccountKind::InterestReceivable
        | AccountKind::FeeReceivable
        | AccountKind::Overdrawn
        | AccountKind::DistributedIncome
        | AccountKind::IncomePaid
        | AccountKind::Expense => (v1::AccountKind::Late, false),
        AccountKind::CreditLine | AccountKind::ServiceOrder => (v1::AccountKind::Charge, false),
        AccountKind::InterestIncome | AccountKind::PenaltyIncome => (v1::AccountKind::Fees, false),
        AccountKind::FundingReserve => (v1::AccountKind::Reserve, false),
    }
}

/// Never fails in practice, because a hold's amounts are within a request's bounds.
pub fn hold(hold: &Hold, position: v1::Position) -> Result<v1::Hold, Refusal> {
    let state = match hold.state {
        HoldState::Active => v1::HoldState::Active,
        HoldState::Posted => v1::HoldState::Posted,
        HoldState::Voided => v1::HoldState::Voided,
        HoldState::Expired => v1::HoldState::Expired,
    };
    Ok(v1::Hold {
        name: hold_name(hold.id),
        debit_account: account_name(hold.debit),
        credit_account: account_name(hold.credit),
        amount: Some(money(hold.currency, hold.amount.minor().into())?),
        posted: Some(money(hold.currency, hold.posted.into())?),
        remaining: Some(money(hold.currency, hold.remaining.into())?),
        state: state.into(),
        expire_time: Some(timestamp(hold.expires_at)),
        position: Some(position),
        ..Default::default()
    })
}

pub fn posting(posting: &Posting, shard: u16, currency: Currency) -> Result<v1::Posting, Refusal> {
    let key = posting.key;
    let side = if key.is_credit() { v1::Side::Credit } else { v1::Side::Debit };
    let kind = PostingKind::of_posting(posting);
    // Released clients fail a whole statement if it names a collection that they do not know.
    let is_service_order = ledger::OrderId::of_payee(posting.counter)
        .is_some_and(products::service_order::is_service_order);
    let name = if is_service_order { account_name } else { counter_name };
    Ok(v1::Posting {
        transfer: transfer_name(posting.transfer(shard)),
        leg: u32::from(key.line >> 1),
        side: side.into(),
        amount: Some(money(currency, posting.amount.into())?),
        balance: Some(money(currency, posting.balance)?),
        counter_account: name(posting.counter),
        post_time: Some(timestamp(posting.at)),
        kind: kind.listed.into(),
        exact_kind: kind.exact.to_owned(),
        reverses: posting.reverses.map(transfer_name).unwrap_or_default(),
        repayment_kind: v1::RepaymentKind::Unspecified.into(),
        ..Default::default()
    })
}

pub fn money(currency: Currency, minor: i128) -> Result<v1::Money, Refusal> {
    let units_minor = i64::try_from(minor).map_err(|_| Refusal::BalanceUnrepresentable)?;
    Ok(v1::Money { currency_code: currency.code().to_owned(), units_minor })
}
