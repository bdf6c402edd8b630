//! Converts the requests of the `Payments` service to ledger commands.

use ledger::batch::{HOLD_MS_MAX, LEGS_MAX};
use ledger::{
    AccountId, AccountKind, Authority, Buckets, Command, FREEZE_REFERENCE_BYTES_MAX, HoldId, Key,
    Leg, Request, TenantId,
};
use prost_types::Duration;

use super::answers::Made;
use super::context::TenantContext;
use super::derive::{derived_account, derived_hold};
use super::fields::Fields;
use super::invalid;
use super::names::key;
use super::refusal::Refusal;
use crate::limits::TEXT_BYTES_MAX;
use crate::proto::v1;
use crate::proto::v1::request::Command as Wanted;

/// A validated request, ready to be sent to a shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Intent {
    /// The request as it goes into the log.
    pub request: Request,
    /// The resource that it creates, if any.
    pub made: Option<Made>,
    /// The paying account, if the command names only that account's customer record.
    pub payer: Option<AccountId>,
}

impl From<Request> for Intent {
    #[inline]
    fn from(request: Request) -> Self {
        Self { request, made: None, payer: None }
    }
}

pub trait ToIntent {
    /// Validates the message, and converts it for a tenant.
    ///
    /// # Errors
    /// If a field is invalid, or the key or the operation is missing. No value is ever rounded.
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal>;
}

impl v1::Request {
    /// Its operation, if that is about a transaction.
    #[inline]
    #[must_use]
    pub fn transaction(&self) -> Option<&Wanted> {
        self.command.as_ref().filter(|command| {
            matches!(
                command,
                Wanted::CreateTransaction(_)
                    | Wanted::PostTransaction(_)
                    | Wanted::VoidTransaction(_)
                    | Wanted::ReverseTransaction(_)
            )
        })
    }
}

impl ToIntent for v1::Request {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        match &self.command {
            Some(Wanted::Transfer(wanted)) => wanted.to_intent(context),
            Some(Wanted::MultiTransfer(wanted)) => wanted.to_intent(context),
            Some(Wanted::ReverseTransfer(wanted)) => wanted.to_intent(context),
            Some(Wanted::PlaceHold(wanted)) => wanted.to_intent(context),
            Some(Wanted::PostHold(wanted)) => wanted.to_intent(context),
            Some(Wanted::VoidHold(wanted)) => wanted.to_intent(context),
            Some(Wanted::OpenAccount(wanted)) => wanted.to_intent(context),
            Some(Wanted::FreezeAccount(wanted)) => wanted.to_intent(context),
            Some(Wanted::UnfreezeAccount(wanted)) => wanted.to_intent(context),
            Some(Wanted::CloseAccount(wanted)) => wanted.to_intent(context),
            Some(Wanted::ClaimEnvelope(wanted)) => wanted.to_intent(context),
            Some(Wanted::AcceptOffer(wanted)) => wanted.to_intent(context),
            Some(Wanted::ReturnOffer(wanted)) => wanted.to_intent(context),
            // They may need reads, so the gateway converts them in a later step.
            Some(
                Wanted::CreateTransaction(_)
                | Wanted::PostTransaction(_)
                | Wanted::VoidTransaction(_)
                | Wanted::ReverseTransaction(_),
            ) => Err(Refusal::field("command", "is a transaction, which this call does not take")),
            Some(Wanted::CreateEnvelope(_) | Wanted::Signed(_) | Wanted::Call(_)) => Err(
                Refusal::field("command", "is a call of its own, which this call does not take"),
            ),
            None => {
                Err(Refusal::field("command", "must have exactly one operation, such as transfer"))
            }
        }
    }
}

/// A request that creates no resource.
pub(crate) fn intent(key: Key, tenant: TenantId, command: Command) -> Intent {
    Intent::from(Request { key, tenant, command })
}

impl ToIntent for v1::TransferRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let debit = fields.account("debit_account", &self.debit_account);
        let credit = fields.account("credit_account", &self.credit_account);
        let money = fields.money(self.amount.as_ref());
        let read = debit.zip(credit).zip(money);
        let ((debit, credit), (amount, currency)) = fields.done(read)?;
        intent(key, tenant, Command::Transfer { debit, credit, amount, currency })
            .annotated(&self.memo, &self.metadata)?
            .dated(&self.value_date)?
            .in_batch(&self.batch)
    }
}

impl ToIntent for v1::MultiTransferRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let initiator = fields.account("initiator_account", &self.initiator_account);
        let currency = fields.currency("currency_code", &self.currency_code);
        if !(1..=LEGS_MAX).contains(&self.legs.len()) {
            fields.wrong("legs", invalid::list(self.legs.len(), LEGS_MAX));
        }
        // Stop at the limit, so that the list of violations is bounded too.
        let mut legs = Vec::with_capacity(self.legs.len().min(LEGS_MAX));
        for (place, leg) in self.legs.iter().take(LEGS_MAX).enumerate() {
            legs.extend(read_leg(&mut fields, place, leg));
        }
        let (initiator, currency) = fields.done(initiator.zip(currency))?;
        intent(key, tenant, Command::MultiTransfer { initiator, currency, legs })
            .dated(&self.value_date)?
            .annotated(&self.memo, &self.metadata)
    }
}

fn read_leg(fields: &mut Fields<'_>, place: usize, leg: &v1::TransferLeg) -> Option<Leg> {
    let path = |field| format!("legs[{place}].{field}");
    let debit = fields.account(path("debit_account"), &leg.debit_account);
    let credit = fields.account(path("credit_account"), &leg.credit_account);
    let amount = fields.amount(path("units_minor"), leg.units_minor);
    let ((debit, credit), amount) = debit.zip(credit).zip(amount)?;
    Some(Leg { debit, credit, amount })
}

impl ToIntent for v1::ReverseTransferRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let transfer = fields.transfer("name", &self.name);
        let credit = match self.credit_account.as_str() {
            "" => Some(super::transfers::unresolved_payee()),
            name => fields.account("credit_account", name),
        };
        let (transfer, credit) = fields.done(transfer.zip(credit))?;
        intent(key, tenant, Command::Reverse { credit, transfer }).dated(&self.value_date)
    }
}

impl ToIntent for v1::PlaceHoldRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let debit = fields.account("debit_account", &self.debit_account);
        let credit = fields.account("credit_account", &self.credit_account);
        let money = fields.money(self.amount.as_ref());
        let timeout_ms = read_ttl(&mut fields, self.ttl.as_ref());
        let hold = match (self.hold.as_str(), debit) {
            ("", debit) => debit.map(|debit| derived_hold(tenant, key, debit)),
            (name, debit) => named_hold(&mut fields, name, debit),
        };
        let read = debit.zip(credit).zip(money).zip(timeout_ms.zip(hold));
        let (((debit, credit), (amount, currency)), (timeout_ms, hold)) = fields.done(read)?;
        let command = Command::Hold { debit, hold, credit, amount, currency, timeout_ms };
        Intent { made: Some(Made::Hold(hold)), ..intent(key, tenant, command) }
            .annotated(&self.memo, &self.metadata)
    }
}

/// A caller's own hold id must be in the debit account's slot, because later requests are routed by
/// the hold id alone.
fn named_hold(fields: &mut Fields<'_>, name: &str, debit: Option<AccountId>) -> Option<HoldId> {
    let hold = fields.hold("hold", name)?;
    if debit.is_some_and(|debit| debit.slot() != hold.slot()) {
        let expected = "an id with the same last three digits, or omit it";
        fields.wrong("hold", invalid::text(name, "does not match the debit account", expected));
        return None;
    }
    Some(hold)
}

pub(super) fn read_ttl(fields: &mut Fields<'_>, ttl: Option<&Duration>) -> Option<u64> {
    let read = ttl.and_then(whole_ms);
    read.filter(|ms| (1..=HOLD_MS_MAX).contains(ms)).or_else(|| {
        fields.wrong("ttl", invalid::ttl(ttl, "400 days"));
        None
    })
}

/// A duration in milliseconds, if it is a whole number of them.
pub(super) fn whole_ms(Duration { seconds, nanos }: &Duration) -> Option<u64> {
    let nanos = u64::try_from(*nanos).ok().filter(|nanos| *nanos < 1_000_000_000)?;
    let whole = u64::try_from(*seconds).ok()?.checked_mul(1_000)?;
    nanos.is_multiple_of(1_000_000).then_some(())?;
    whole.checked_add(nanos.checked_div(1_000_000)?)
}

impl ToIntent for v1::PostHoldRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let hold = fields.hold("name", &self.name);
        let amount = self.units_minor.and_then(|minor| fields.amount("units_minor", minor));
        let hold = fields.done(hold)?;
        let release_rest = self.release_rest;
        intent(key, tenant, Command::Post { hold, amount, release_rest }).dated(&self.value_date)
    }
}

impl ToIntent for v1::VoidHoldRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let hold = fields.hold("name", &self.name);
        Ok(intent(key, tenant, Command::Void { hold: fields.done(hold)? }))
    }
}

impl ToIntent for v1::OpenAccountRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        if self.owner.len() > TEXT_BYTES_MAX {
            fields.wrong("owner", invalid::length(&self.owner, "at most 255"));
        }
        let account = if self.account.is_empty() {
            let buckets = Buckets::new(self.buckets.unwrap_or(1));
            if buckets.is_none() {
                fields.wrong("buckets", invalid::number(self.buckets.unwrap_or(1), "1 to 64"));
            }
            buckets.map(|buckets| derived_account(tenant, key, &self.owner).with_buckets(buckets))
        } else {
            if self.buckets.is_some() {
                fields.wrong("buckets", "cannot be combined with an account id; omit one of them");
            }
            if !self.owner.is_empty() {
                fields.wrong("owner", "cannot be combined with an account id; omit one of them");
            }
            fields.account("account", &self.account)
        };
        let currency = fields.currency("currency_code", &self.currency_code);
        let kind = read_kind(&mut fields, self.kind);
        let opening = self.opening_balance.as_ref().and_then(|money| {
            if money.currency_code != self.currency_code {
                let why = invalid::text(
                    &money.currency_code,
                    "differs from currency_code",
                    "the account's currency",
                );
                fields.wrong("opening_balance.currency_code", why);
            }
            fields.amount("opening_balance.units_minor", money.units_minor)
        });
        let ((account, currency), kind) = fields.done(account.zip(currency).zip(kind))?;
        let command = Command::Open { account, currency, kind, opening };
        let mut open = intent(key, tenant, command);
        if self.is_protected.is_some() {
            open.request.attach(|it| it.protected = self.is_protected);
        }
        if !self.owner.is_empty() {
            let owner = super::derive::derived_owner(tenant, &self.owner);
            open.request.attach(|it| it.owner = Some(owner.0));
        }
        Intent { made: Some(Made::Account(account)), ..open }.annotated(&self.memo, &self.metadata)
    }
}

fn read_kind(fields: &mut Fields<'_>, kind: i32) -> Option<AccountKind> {
    match v1::AccountKind::try_from(kind) {
        Ok(v1::AccountKind::Unspecified | v1::AccountKind::Wallet) => Some(AccountKind::Wallet),
        Ok(v1::AccountKind::Overdraft) => Some(AccountKind::Overdraft),
        Ok(v1::AccountKind::External) => Some(AccountKind::External),
        Ok(
            v1::AccountKind::Opening
            | v1::AccountKind::DueTo
            | v1::AccountKind::DueFrom
            | v1::AccountKind::Suspense
            | v1::AccountKind::Envelope
            | v1::AccountKind::Unclaimed
            | v1::AccountKind::Offer
            | v1::AccountKind::Repayment
            | v1::AccountKind::BankOut
            | v1::AccountKind::Late
            | v1::AccountKind::Charge
            | v1::AccountKind::Fees
            | v1::AccountKind::Customer
            | v1::AccountKind::BankIn
            | v1::AccountKind::Endpoint
            | v1::AccountKind::Reserve,
        )
        | Err(_) => {
            fields.wrong(
                "kind",
                invalid::choice(
                    kind,
                    "wallet, overdraft or external; the others are system accounts",
                ),
            );
            None
        }
    }
}

impl ToIntent for v1::FreezeAccountRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let account = fields.account("name", &self.name);
        let scope = fields.scope(self.scope);
        let authority = fields.authority(self.authority);
        let reference = read_reference(&mut fields, &self.reference, authority);
        let ((account, scope), authority) = fields.done(account.zip(scope).zip(authority))?;
        let mut freeze = intent(key, tenant, Command::Freeze { account, scope, authority });
        freeze.request.attach(|it| it.freeze_reference = reference);
        Ok(freeze)
    }
}

impl ToIntent for v1::UnfreezeAccountRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let account = fields.account("name", &self.name);
        let authority = fields.authority(self.authority);
        let reference = read_reference(&mut fields, &self.reference, authority);
        let (account, authority) = fields.done(account.zip(authority))?;
        let mut unfreeze = intent(key, tenant, Command::Unfreeze { account, authority });
        unfreeze.request.attach(|it| it.freeze_reference = reference);
        Ok(unfreeze)
    }
}

fn read_reference(
    fields: &mut Fields<'_>,
    reference: &str,
    authority: Option<Authority>,
) -> Option<String> {
    if reference.is_empty() {
        return None;
    }
    if authority == Some(Authority::User) {
        fields.wrong("reference", "is only for risk and judicial freezes; omit it");
    } else if reference.len() > FREEZE_REFERENCE_BYTES_MAX {
        fields.wrong("reference", invalid::length(reference, "at most 64"));
    } else if reference.contains(char::is_control) {
        fields.wrong(
            "reference",
            invalid::text(reference, "has a control character", "one line of text"),
        );
    }
    Some(reference.to_owned())
}

impl ToIntent for v1::CloseAccountRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let tenant = context.tenant;
        let key = key(&self.idempotency_key)?;
        let mut fields = Fields::of(context);
        let account = fields.account("name", &self.name);
        Ok(intent(key, tenant, Command::Close { account: fields.done(account)? }))
    }
}
