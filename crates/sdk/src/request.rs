//! Ledger requests, each with its idempotency key.

use std::sync::Arc;
use std::time::Duration;

use ledger::{
    AccountId, Amount, Authority, Currency, FreezeScope, HoldId, Leg, TransferId, ValueDate,
};
use wire::convert::{
    EnvelopeId, Metadata, OfferId, account_name, envelope_name, hold_name, offer_name,
    transfer_name,
};
use wire::proto::v1;
use wire::proto::v1::request::Command;

use crate::call::Call;
use crate::device_keys::Device;
use crate::money::{Money, units};
use crate::unanswered::{Payment, Requests};

/// A ledger operation and its idempotency key, which is a fresh UUIDv7 unless set by [`Request::with_key`].
///
/// Resend the same value until its outcome is known. Until then, the client refuses an identical payment that has no key of the
/// caller's: see [`crate::Error::earlier_key`].
#[derive(Clone, Debug, PartialEq)]
pub struct Request {
    command: Command,
    /// It counts until the command changes.
    signed: Option<Box<v1::SignedRequest>>,
    is_changed: bool,
}

impl Request {
    /// Opens a wallet.
    #[must_use]
    pub fn open_account(currency: Currency) -> Self {
        Self::fresh(Command::OpenAccount(v1::OpenAccountRequest {
            currency_code: currency.code().to_owned(),
            kind: v1::AccountKind::Wallet.into(),
            ..Default::default()
        }))
    }

    /// Moves money from one account to another.
    #[must_use]
    pub fn transfer(debit: AccountId, credit: AccountId, money: Money) -> Self {
        Self::fresh(Command::Transfer(v1::TransferRequest {
            debit_account: account_name(debit),
            credit_account: account_name(credit),
            amount: Some(money.into()),
            ..Default::default()
        }))
    }

    /// A transfer of 1 to 64 legs, debited atomically. A leg that another shard cannot credit is refunded,
    /// and the others stay paid: see [`crate::Error::PartlyPaid`].
    /// `initiator` must be one of the debited accounts.
    #[must_use]
    pub fn multi_transfer(initiator: AccountId, currency: Currency, legs: &[Leg]) -> Self {
        let legs = legs.iter().map(|leg| v1::TransferLeg {
            debit_account: account_name(leg.debit),
            credit_account: account_name(leg.credit),
            units_minor: units(leg.amount),
        });
        Self::fresh(Command::MultiTransfer(v1::MultiTransferRequest {
            initiator_account: account_name(initiator),
            currency_code: currency.code().to_owned(),
            legs: legs.collect(),
            ..Default::default()
        }))
    }

    /// Reverses a transfer in full, at most once.
    #[must_use]
    pub fn reverse(transfer: TransferId) -> Self {
        let name = transfer_name(transfer);
        Self::fresh(Command::ReverseTransfer(v1::ReverseTransferRequest {
            name,
            ..Default::default()
        }))
    }

    /// As [`Self::reverse`], at any level and without a look-up. `credit` is an account that the transfer credited.
    #[must_use]
    pub fn reverse_transfer(transfer: TransferId, credit: AccountId) -> Self {
        Self::fresh(Command::ReverseTransfer(v1::ReverseTransferRequest {
            name: transfer_name(transfer),
            credit_account: account_name(credit),
            ..Default::default()
        }))
    }

    /// Reserves funds for `ttl`: 1 ms to 400 days, in whole milliseconds.
    #[must_use]
    pub fn place_hold(debit: AccountId, credit: AccountId, money: Money, ttl: Duration) -> Self {
        let ttl = prost_types::Duration {
            seconds: i64::try_from(ttl.as_secs()).unwrap_or(i64::MAX),
            nanos: i32::try_from(ttl.subsec_nanos()).expect("below 10^9"),
        };
        Self::fresh(Command::PlaceHold(v1::PlaceHoldRequest {
            debit_account: account_name(debit),
            credit_account: account_name(credit),
            amount: Some(money.into()),
            ttl: Some(ttl),
            ..Default::default()
        }))
    }

    /// Posts (captures) `amount` of a hold, or all that remains if `None`. The remainder stays held unless
    /// `release_rest` is set.
    #[must_use]
    pub fn post_hold(hold: HoldId, amount: Option<Amount>, release_rest: bool) -> Self {
        Self::fresh(Command::PostHold(v1::PostHoldRequest {
            name: hold_name(hold),
            units_minor: amount.map(units),
            release_rest,
            ..Default::default()
        }))
    }

    /// Releases the remaining amount of a hold.
    #[must_use]
    pub fn void_hold(hold: HoldId) -> Self {
        let name = hold_name(hold);
        Self::fresh(Command::VoidHold(v1::VoidHoldRequest { name, ..Default::default() }))
    }

    /// Freezes an account for an authority.
    #[must_use]
    pub fn freeze_account(account: AccountId, scope: FreezeScope, authority: Authority) -> Self {
        let scope = match scope {
            FreezeScope::Debit => v1::FreezeScope::Debit,
            FreezeScope::All => v1::FreezeScope::All,
        };
        Self::fresh(Command::FreezeAccount(v1::FreezeAccountRequest {
            name: account_name(account),
            scope: scope.into(),
            authority: by(authority).into(),
            ..Default::default()
        }))
    }

    /// Lifts the freeze of one authority.
    #[must_use]
    pub fn unfreeze_account(account: AccountId, authority: Authority) -> Self {
        Self::fresh(Command::UnfreezeAccount(v1::UnfreezeAccountRequest {
            name: account_name(account),
            authority: by(authority).into(),
            ..Default::default()
        }))
    }

    /// Closes an account permanently. It must have no balance, holds or open orders;
    /// [`crate::Rejection::AccountInUse`] lists the blockers.
    #[must_use]
    pub fn close_account(account: AccountId) -> Self {
        let name = account_name(account);
        Self::fresh(Command::CloseAccount(v1::CloseAccountRequest { name, ..Default::default() }))
    }

    /// Claims a share of an envelope. The amount is in [`crate::Posted::share`]. A receiver who already has a share
    /// gets the same result.
    #[must_use]
    pub fn claim_envelope(envelope: EnvelopeId, receiver: AccountId) -> Self {
        Self::fresh(Command::ClaimEnvelope(v1::ClaimEnvelopeRequest {
            name: envelope_name(envelope),
            receiver_account: account_name(receiver),
            ..Default::default()
        }))
    }

    /// Accepts an offer.
    #[must_use]
    pub fn accept_offer(offer: OfferId, receiver: AccountId) -> Self {
        Self::fresh(Command::AcceptOffer(v1::AcceptOfferRequest {
            name: offer_name(offer),
            receiver_account: account_name(receiver),
            ..Default::default()
        }))
    }

    /// Returns an offer to its sender.
    #[must_use]
    pub fn return_offer(offer: OfferId) -> Self {
        let name = offer_name(offer);
        Self::fresh(Command::ReturnOffer(v1::ReturnOfferRequest { name, ..Default::default() }))
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        *self.key_mut() = key.into();
        self
    }

    /// Names the court order or risk case that a freeze places, or an unfreeze lifts. Has no effect on other requests.
    #[must_use]
    pub fn with_freeze_reference(mut self, reference: impl Into<String>) -> Self {
        if let Command::FreezeAccount(v1::FreezeAccountRequest { reference: field, .. })
        | Command::UnfreezeAccount(v1::UnfreezeAccountRequest { reference: field, .. }) =
            self.command_mut()
        {
            *field = reference.into();
        }
        self
    }

    /// Sets a new account's opening balance, in its currency. Has no effect on other requests.
    #[must_use]
    pub fn with_opening(mut self, amount: Amount) -> Self {
        if let Command::OpenAccount(open) = self.command_mut() {
            let currency_code = open.currency_code.clone();
            open.opening_balance = Some(v1::Money { currency_code, units_minor: units(amount) });
        }
        self
    }

    /// Opens an account that may go below zero, in place of a wallet. Has no effect on other requests.
    #[must_use]
    pub fn with_overdraft(mut self, kind: crate::OverdraftKind) -> Self {
        if let Command::OpenAccount(open) = self.command_mut() {
            open.set_kind(match kind {
                crate::OverdraftKind::Overdraft => v1::AccountKind::Overdraft,
                crate::OverdraftKind::External => v1::AccountKind::External,
            });
        }
        self
    }

    /// Sets whether a new account is a protected wallet, in place of the tenant's default. Has no
    /// effect on other requests.
    #[must_use]
    pub const fn with_protection(mut self, is_protected: bool) -> Self {
        if let Command::OpenAccount(open) = self.command_mut() {
            open.is_protected = Some(is_protected);
        }
        self
    }

    /// Co-locates a new account with this owner's other accounts. Has no effect on other requests.
    #[must_use]
    pub fn with_owner(mut self, owner: impl Into<String>) -> Self {
        if let Command::OpenAccount(open) = self.command_mut() {
            open.owner = owner.into();
        }
        self
    }

    /// Spreads a new account's charges over 1 to 64 buckets, permanently. With as many buckets as shards, every shard
    /// takes the merchant's payments. An account with several buckets cannot be closed. Has no effect on other
    /// requests.
    #[must_use]
    pub const fn with_buckets(mut self, buckets: u32) -> Self {
        if let Command::OpenAccount(open) = self.command_mut() {
            open.buckets = Some(buckets);
        }
        self
    }

    /// Sets a new account's id, which is otherwise derived from the idempotency key. Has no effect on other requests.
    #[must_use]
    pub fn with_account(mut self, account: AccountId) -> Self {
        if let Command::OpenAccount(open) = self.command_mut() {
            open.account = account_name(account);
        }
        self
    }

    /// Sets a new hold's id, which is otherwise derived from the idempotency key. Its last three digits must match
    /// those of the debit account. Has no effect on other requests.
    #[must_use]
    pub fn with_hold(mut self, hold: HoldId) -> Self {
        if let Command::PlaceHold(place) = self.command_mut() {
            place.hold = hold_name(hold);
        }
        self
    }

    /// Sets the memo of a transfer, a transaction, a hold or a new account: at most 256 bytes. Has no effect on other requests.
    #[must_use]
    pub fn with_memo(mut self, memo: impl Into<String>) -> Self {
        if let Some((field, _)) = self.annotation_mut() {
            *field = memo.into();
        }
        self
    }

    /// Adds metadata to a transfer, a transaction, a hold or a new account: at most 20 pairs and 2,048 bytes. Has no effect on other
    /// requests.
    #[must_use]
    pub fn with_metadata(
        mut self,
        pairs: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>,
    ) -> Self {
        if let Some((_, field)) = self.annotation_mut() {
            field.extend(crate::annotated::metadata(pairs));
        }
        self
    }

    /// Names the payroll or import of a single-leg transfer. The name is stored as the metadata pair `batch`, but may
    /// differ in a retry. Has no effect on other requests.
    #[must_use]
    pub fn with_batch(mut self, batch: impl Into<String>) -> Self {
        if let Command::Transfer(transfer) = self.command_mut() {
            transfer.batch = batch.into();
        }
        self
    }

    /// Sets the day on which a transfer, a reversal or the post of a hold counts: today or earlier.
    /// Has no effect on other requests.
    #[must_use]
    pub fn with_value_date(mut self, date: ValueDate) -> Self {
        let field = match self.command_mut() {
            Command::Transfer(it) => &mut it.value_date,
            Command::MultiTransfer(it) => &mut it.value_date,
            Command::ReverseTransfer(it) => &mut it.value_date,
            Command::PostHold(it) => &mut it.value_date,
            Command::CreateTransaction(it) => &mut it.value_date,
            Command::ReverseTransaction(it) => &mut it.value_date,
            _ => return self,
        };
        *field = date.to_string();
        self
    }

    fn annotation_mut(&mut self) -> Option<(&mut String, &mut Metadata)> {
        Some(match self.command_mut() {
            Command::Transfer(it) => (&mut it.memo, &mut it.metadata),
            Command::MultiTransfer(it) => (&mut it.memo, &mut it.metadata),
            Command::PlaceHold(it) => (&mut it.memo, &mut it.metadata),
            Command::OpenAccount(it) => (&mut it.memo, &mut it.metadata),
            Command::CreateTransaction(it) => (&mut it.memo, &mut it.metadata),
            Command::ReverseTransaction(it) => (&mut it.memo, &mut it.metadata),
            Command::CreateEnvelope(it) => (&mut it.greeting, &mut it.metadata),
            _ => return None,
        })
    }

    /// Its idempotency key.
    #[must_use]
    pub fn key(&self) -> &str {
        match &self.command {
            Command::Transfer(message) => &message.idempotency_key,
            Command::MultiTransfer(message) => &message.idempotency_key,
            Command::ReverseTransfer(message) => &message.idempotency_key,
            Command::PlaceHold(message) => &message.idempotency_key,
            Command::PostHold(message) => &message.idempotency_key,
            Command::VoidHold(message) => &message.idempotency_key,
            Command::OpenAccount(message) => &message.idempotency_key,
            Command::FreezeAccount(message) => &message.idempotency_key,
            Command::UnfreezeAccount(message) => &message.idempotency_key,
            Command::CloseAccount(message) => &message.idempotency_key,
            Command::ClaimEnvelope(message) => &message.idempotency_key,
            Command::AcceptOffer(message) => &message.idempotency_key,
            Command::ReturnOffer(message) => &message.idempotency_key,
            Command::CreateTransaction(message) => &message.idempotency_key,
            Command::PostTransaction(message) => &message.idempotency_key,
            Command::VoidTransaction(message) => &message.idempotency_key,
            Command::ReverseTransaction(message) => &message.idempotency_key,
            Command::CreateEnvelope(message) => &message.idempotency_key,
            Command::Signed(_) | Command::Call(_) => unreachable!("no constructor makes these"),
        }
    }

    fn key_mut(&mut self) -> &mut String {
        match self.command_mut() {
            Command::Transfer(message) => &mut message.idempotency_key,
            Command::MultiTransfer(message) => &mut message.idempotency_key,
            Command::ReverseTransfer(message) => &mut message.idempotency_key,
            Command::PlaceHold(message) => &mut message.idempotency_key,
            Command::PostHold(message) => &mut message.idempotency_key,
            Command::VoidHold(message) => &mut message.idempotency_key,
            Command::OpenAccount(message) => &mut message.idempotency_key,
            Command::FreezeAccount(message) => &mut message.idempotency_key,
            Command::UnfreezeAccount(message) => &mut message.idempotency_key,
            Command::CloseAccount(message) => &mut message.idempotency_key,
            Command::ClaimEnvelope(message) => &mut message.idempotency_key,
            Command::AcceptOffer(message) => &mut message.idempotency_key,
            Command::ReturnOffer(message) => &mut message.idempotency_key,
            Command::CreateTransaction(message) => &mut message.idempotency_key,
            Command::PostTransaction(message) => &mut message.idempotency_key,
            Command::VoidTransaction(message) => &mut message.idempotency_key,
            Command::ReverseTransaction(message) => &mut message.idempotency_key,
            Command::CreateEnvelope(message) => &mut message.idempotency_key,
            Command::Signed(_) | Command::Call(_) => unreachable!("no constructor makes these"),
        }
    }

    /// Has a device sign it, so that it needs no authorization. Do this last, because a later change drops the signature. In a batch or
    /// a session, only transfers, holds and envelopes can be signed.
    #[must_use]
    pub fn signed(self, device: &Device) -> Self {
        Self { signed: Some(Box::new(self.call().signed(device))), is_changed: false, ..self }
    }

    pub(crate) fn fresh(command: Command) -> Self {
        Self::of(command).with_key(crate::key::invented_key())
    }

    /// A command that has its key.
    pub(crate) const fn of(command: Command) -> Self {
        Self { command, signed: None, is_changed: true }
    }

    const fn command_mut(&mut self) -> &mut Command {
        self.is_changed = true;
        &mut self.command
    }

    pub(crate) fn signature(&self) -> Option<&v1::SignedRequest> {
        self.signed.as_deref().filter(|_| !self.is_changed)
    }

    /// The single call, without a signature.
    pub(crate) fn call(&self) -> Call {
        match &self.command {
            Command::Transfer(message) => Call::of(message),
            Command::MultiTransfer(message) => Call::of(message),
            Command::ReverseTransfer(message) => Call::of(message),
            Command::PlaceHold(message) => Call::of(message),
            Command::PostHold(message) => Call::of(message),
            Command::VoidHold(message) => Call::of(message),
            Command::OpenAccount(message) => Call::of(message),
            Command::FreezeAccount(message) => Call::of(message),
            Command::UnfreezeAccount(message) => Call::of(message),
            Command::CloseAccount(message) => Call::of(message),
            Command::ClaimEnvelope(message) => Call::of(message),
            Command::AcceptOffer(message) => Call::of(message),
            Command::ReturnOffer(message) => Call::of(message),
            Command::CreateTransaction(message) => Call::of(&**message),
            Command::PostTransaction(message) => Call::of(message),
            Command::VoidTransaction(message) => Call::of(message),
            Command::ReverseTransaction(message) => Call::of(&**message),
            Command::CreateEnvelope(message) => Call::of(&**message),
            Command::Signed(_) | Command::Call(_) => unreachable!("no constructor makes these"),
        }
    }

    /// The message for a batch or a session frame.
    pub(crate) fn message(&self) -> v1::Request {
        let signed = self.signature().cloned().map(Box::new).map(Command::Signed);
        v1::Request { command: Some(signed.unwrap_or_else(|| self.command.clone())) }
    }
}

impl Requests for &[Request] {
    fn payments(&self) -> Vec<Option<Payment>> {
        self.iter().map(|request| request.call().payment()).collect()
    }
}

impl Requests for Arc<v1::SessionRequest> {
    fn payments(&self) -> Vec<Option<Payment>> {
        let payment = |request: &v1::Request| match request.command.clone()? {
            Command::Signed(signed) => Payment::read(&signed.method, &signed.request),
            command => Request::of(command).call().payment(),
        };
        self.requests.iter().map(payment).collect()
    }
}

const fn by(authority: Authority) -> v1::Authority {
    match authority {
        Authority::User => v1::Authority::User,
        Authority::Risk => v1::Authority::Risk,
        Authority::Judicial => v1::Authority::Judicial,
    }
}

#[cfg(test)]
mod tests {
    use ledger::{Command as Asked, OrderId, Slot, TenantId};
    use wire::convert::ToIntent;

    use super::*;

    fn read(request: &Request) -> ledger::Request {
        request.message().to_intent(TenantId(0)).unwrap().request
    }

    #[test]
    fn a_key_is_made_once() {
        let money = Money::minor(1, Currency::CNY).unwrap();
        let (lin, wang) = (AccountId::from_u128(1), AccountId::from_u128(2));
        let request = Request::transfer(lin, wang, money);
        assert_eq!(request.key(), request.clone().key());
        assert!(read(&request).key.time().is_some(), "a UUIDv7 has a time");
        assert_ne!(Request::transfer(lin, wang, money).key(), request.key());
        assert_eq!(request.with_key("order 17").key(), "order 17");
    }

    #[test]
    fn every_request_is_read_as_it_was_meant() {
        let (lin, wang) = (AccountId::from_u128(0x1000), AccountId::from_u128(0x2000));
        let hold = HoldId::from_u128(0x3000);
        let money = Money::minor(7, Currency::CNY).unwrap();
        let Money { amount, currency } = money;
        let (debit, credit) = (lin, wang);
        let leg = Leg { debit, credit, amount };
        let transfer = TransferId { shard: 1, index: 2, position: 3 };
        let (scope, authority) = (FreezeScope::All, Authority::Judicial);
        let ttl = Duration::from_millis(1_001);
        let kind = ledger::AccountKind::Wallet;
        let opening = Some(amount);
        let open = Request::open_account(currency).with_account(lin).with_opening(amount);
        let cases = [
            (open, Asked::Open { account: lin, currency, kind, opening }),
            (
                Request::transfer(lin, wang, money),
                Asked::Transfer { debit, credit, amount, currency },
            ),
            (
                Request::multi_transfer(lin, currency, &[leg]),
                Asked::MultiTransfer { initiator: lin, currency, legs: vec![leg] },
            ),
            (Request::reverse_transfer(transfer, wang), Asked::Reverse { credit, transfer }),
            (
                Request::place_hold(lin, wang, money, ttl).with_hold(hold),
                Asked::Hold { debit, hold, credit, amount, currency, timeout_ms: 1_001 },
            ),
            (
                Request::post_hold(hold, Some(amount), true),
                Asked::Post { hold, amount: Some(amount), release_rest: true },
            ),
            (Request::void_hold(hold), Asked::Void { hold }),
            (
                Request::freeze_account(lin, scope, authority),
                Asked::Freeze { account: lin, scope, authority },
            ),
            (
                Request::unfreeze_account(lin, authority),
                Asked::Unfreeze { account: lin, authority },
            ),
            (Request::close_account(lin), Asked::Close { account: lin }),
        ];
        for (request, asked) in cases {
            let key = request.key().to_owned();
            let read = read(&request);
            assert_eq!(read.command, asked);
            assert_eq!(Ok(read.key), wire::convert::key(&key));
        }
        let envelope = OrderId::new(ledger::AccountKind::Envelope, 7, Slot::of(3));
        let claim = read(&Request::claim_envelope(envelope.into(), lin)).command;
        assert!(matches!(claim, Asked::Act { order, .. } if order == envelope));
        let offer = OrderId::new(ledger::AccountKind::Offer, 7, Slot::of(3));
        for answer in
            [Request::accept_offer(offer.into(), lin), Request::return_offer(offer.into())]
        {
            assert!(matches!(read(&answer).command, Asked::Act { order, .. } if order == offer));
        }
    }
}
