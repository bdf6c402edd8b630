//! Customer payments: to an account, by a scanned code, by the payer's own code, and from a card.

use std::time::Duration;

use access::{MacKey, Secrets};
use ledger::directory::is_name;
use ledger::{AccountId, Feature, OrderId, Plant, Rejection, ScopedKey, TenantId, Time};
use products::merchant::{self, State};
use runtime::Instant;
use tonic::Status;
use wire::convert::{
    CODE, Intent, Made, NewOrder, NewPayment, Refusal, account_name, collected_charge, given_up,
    invalid, named_account, new_payment, timestamp,
};
use wire::proto::v1;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::{Caller, Sender, WriteError, WriteResult, Written};

/// The lifetime of a payment code.
const CODE_GOOD_MS: u64 = 60_000;

const PAYERS: &str = "payers/";

/// Separates a code's digits from its credit product. Each source of funds remembers only the codes
/// that it has paid, so the source is part of what is signed.
const PRODUCT: &str = ".";

/// Issues and verifies payment codes. They are not stored: a code contains its payer and expiry
/// time, authenticated by a MAC under the gateways' secret.
#[derive(Clone, Debug)]
pub(crate) struct PaymentCodes<'a>(pub(crate) &'a Secrets);

impl PaymentCodes<'_> {
    pub(crate) fn write(
        &self,
        tenant: TenantId,
        payer: AccountId,
        until: Time,
        product: &str,
    ) -> String {
        let seal = Self::seal(self.0.current(), tenant, payer, until, product);
        let dot = if product.is_empty() { "" } else { PRODUCT };
        format!("{CODE}{PAYERS}{:032x}{:012x}{seal:032x}{dot}{product}", payer.to_u128(), until.0)
    }

    fn read(&self, tenant: TenantId, code: &str) -> Option<(AccountId, Time)> {
        let digits = code.strip_prefix(CODE).unwrap_or(code).strip_prefix(PAYERS)?;
        let (digits, product) = digits.split_once(PRODUCT).unwrap_or((digits, ""));
        let is_one = digits.len() == 76 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
        let part = |from, to| u128::from_str_radix(digits.get(from..to)?, 16).ok();
        let (payer, until) = (part(0, 32)?, part(32, 44)?);
        let (payer, until) = (AccountId::from_u128(payer), Time(u64::try_from(until).ok()?));
        // Compare hashes of the MACs, so that timing reveals nothing about the correct one.
        let hashed =
            |seal: u128| self.0.current().derive(b"seen payment code", &seal.to_be_bytes());
        let shown = hashed(part(44, 76)?);
        let mut ours = self.0.all().map(|secret| Self::seal(secret, tenant, payer, until, product));
        let is_ours = ours.any(|seal| hashed(seal) == shown);
        (is_one && is_ours).then_some((payer, until))
    }

    fn seal(
        secret: &MacKey,
        TenantId(tenant): TenantId,
        payer: AccountId,
        until: Time,
        product: &str,
    ) -> u128 {
        let payer = payer.to_u128().to_be_bytes();
        let what = [&payer[..], &tenant.to_be_bytes(), &until.0.to_be_bytes(), product.as_bytes()]
            .concat();
        let mac = secret.derive(b"payment code", &what);
        let (first, _) = mac.split_first_chunk().expect("32 bytes have a first half");
        u128::from_be_bytes(*first)
    }
}

/// The charge of a printed code, after an earlier call under the same key has not paid it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LeftOver {
    /// Another caller's payment was rejected. This one takes the spare charge.
    Anothers,
    /// It is closed, so a card must not be debited for it.
    Closed,
}

impl Api {
    /// Makes a payment through the payer's customer record, which is created if needed.
    pub(crate) async fn pay(
        &self,
        grant: &Grant,
        asked: &v1::PayRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let new = new_payment(asked, grant.context(), self.tariff).map_err(refused)?;
        self.make_payment(grant, &asked.idempotency_key, new, caller).await
    }

    /// Makes a payment from a wallet, a card or a credit line.
    pub(super) async fn make_payment(
        &self,
        grant: &Grant,
        key: &str,
        new: NewPayment,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        self.ensure_customer(grant, key, new.payer, &caller).await?;
        let mut order = new.order;
        // The mark tells other callers whose charge it is, should the payment be rejected.
        if let Some(make) = &mut order.make
            && self.reads.is_proven(Feature::MarkedPayments)
        {
            self.writer.name_credential(make, grant.sender(), caller.deadline).await?;
        }
        let (paid, close) = self.charge_and_pay("payee", order, caller).await?;
        // With a reused key, the charge belongs to an earlier request. If closing fails, the charge
        // stays unpaid like any other.
        if paid.rejection().is_some_and(|why| why != Rejection::KeyReused) {
            drop(self.close_unpaid(close).await);
        }
        Ok(paid?)
    }

    pub(crate) async fn create_payment_code(
        &self,
        grant: &Grant,
        asked: &v1::CreatePaymentCodeRequest,
        deadline: Instant,
    ) -> Result<v1::PaymentCode, Status> {
        let context = grant.context();
        let payer = named_account("account", &asked.account, context).map_err(refused)?;
        let until = self.now(deadline).await?.plus_ms(CODE_GOOD_MS);
        let product = &asked.credit_product;
        if !product.is_empty() && !is_name(product) {
            let why = invalid::text(product, "is malformed", "a product such as pay-later");
            return Err(refused(Refusal::field("credit_product", why)));
        }
        let code = self.payment_codes()?.write(context.tenant, payer, until, product);
        if let Some(operator) = grant.operator_write("CreatePaymentCodeRequest") {
            Box::pin(operator.record_alone(self, payer, deadline)).await?;
        }
        Ok(v1::PaymentCode { code, expire_time: Some(timestamp(until)) })
    }

    /// Charges the payer of a payment code.
    pub(crate) async fn collect_charge(
        &self,
        grant: &Grant,
        asked: &v1::CollectChargeRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let context = grant.context();
        let read = self.payment_codes()?.read(context.tenant, &asked.payment_code);
        let wrong = || {
            Refusal::field(
                "payment_code",
                "is not a payment code issued for this tenant; scan a new one",
            )
        };
        let shown = read.ok_or_else(|| refused(wrong()))?;
        let mut new = collected_charge(asked, context, self.tariff, shown).map_err(refused)?;
        if let Some((_, product)) = asked.payment_code.split_once(PRODUCT)
            && !product.is_empty()
        {
            new = new.with_credit(product, None);
            let make = new.order.make.as_ref();
            self.link_payee(grant, new.payer, new.payee(), make, caller.deadline).await?;
        }
        self.ensure_customer(grant, &asked.idempotency_key, new.payer, &caller).await?;
        // The code is the payment's idempotency key, and has one attempt for all callers.
        let caller = caller.without_spare_key();
        let (paid, close) = self.charge_and_pay("merchant_account", new.order, caller).await?;
        if paid.rejection().is_some() && !Plant::LeaveChargeOpen.is_on() {
            self.close_unpaid(close).await?;
        }
        if paid.is_rejected(Rejection::KeyReused) {
            return Err(status::rejection(&Rejection::CodeExpired, false));
        }
        Ok(paid?)
    }

    fn payment_codes(&self) -> Result<PaymentCodes<'_>, Status> {
        let passwords = self.passwords.as_ref();
        let passwords = passwords.ok_or_else(|| refused(Refusal::NotConfigured("passwords")))?;
        Ok(PaymentCodes(passwords.secrets()))
    }

    /// Creates the payer's customer record, unless it exists.
    pub(crate) async fn ensure_customer(
        &self,
        grant: &Grant,
        key: &str,
        payer: AccountId,
        caller: &Caller,
    ) -> Result<(), Status> {
        if self.reads.has_customer(grant.context(), payer, caller.deadline).await? {
            return Ok(());
        }
        self.make_customer(grant, key, &account_name(payer), caller).await
    }

    /// Creates a charge if needed, and pays it. Returns the payment's result and the request that
    /// closes the charge. The outer error concerns the charge.
    async fn charge_and_pay(
        &self,
        merchant_field: &'static str,
        order: NewOrder,
        caller: Caller,
    ) -> Result<(Written, Option<Intent>), Status> {
        let (close, NewOrder { make, pay }) = (given_up(&order), order.clone());
        // The charge is created and closed even for a denied payment. Another code may have paid it
        // already, and the caller must learn that.
        let pay = self.writer.judge(pay, &caller).await?;
        let mut is_reused = false;
        if let Some(make) = make.filter(|_| !caller.can_only_replay()) {
            self.check_merchant(merchant_field, &make, caller.deadline).await?;
            let creation = make.request.scoped_key();
            let made = self.writer.send(make, caller.deadline).await;
            is_reused = made.is_rejected(Rejection::KeyReused);
            let key = pay.request.scoped_key();
            let existed = is_reused || made.as_ref().is_ok_and(|it| it.replayed);
            let left = if existed { self.left_over(&creation, &pay, &caller).await? } else { None };
            if left == Some(LeftOver::Closed) {
                return Err(status::rejection(&Rejection::OrderNotPayable, false));
            }
            if left == Some(LeftOver::Anothers) {
                // The same request has the other caller's outcome.
                if self.reads.is_known(&key, caller.deadline).await? {
                    let paid = self.writer.send(pay, caller.clone().without_spare_key()).await;
                    if !paid.is_rejected(Rejection::KeyReused) {
                        return Ok((paid, close));
                    }
                }
                let spare = order.into_spare();
                return Box::pin(self.charge_and_pay(merchant_field, spare, caller)).await;
            }
            // The tariff may have changed since the first attempt, so the creation no longer
            // matches its key. A retry must still replay the payment's outcome.
            if !is_reused || !self.reads.is_known(&key, caller.deadline).await? {
                made?;
            }
        }
        let caller = if is_reused { caller.without_spare_key() } else { caller };
        let paid = self.writer.send(pay, caller).await;
        // This is not a retry. The charge belongs to another request, and must not be closed.
        if is_reused && paid.is_rejected(Rejection::KeyReused) {
            return Err(status::rejection(&Rejection::KeyReused, false));
        }
        Ok((paid, close))
    }

    /// What an earlier call under the key has left of the charge, if that changes how `pay` goes on.
    async fn left_over(
        &self,
        creation: &ScopedKey,
        pay: &Intent,
        caller: &Caller,
    ) -> Result<Option<LeftOver>, Status> {
        let (reads, deadline, key) = (&self.reads, caller.deadline, pay.request.scoped_key());
        let sender = caller.sender.unwrap_or(Sender::API_KEY);
        let is_anothers = reads.is_taken_by_another(creation, sender, deadline).await?;
        if !is_anothers && !matches!(pay.made, Some(Made::RepaymentIn(_))) {
            return Ok(None);
        }
        let (id, fresh) = (OrderId::from_u128(creation.subject), ReadOptions::fresh(deadline));
        let (charge, now, _) = reads.order(creation.tenant.into(), id, fresh).await?;
        let own = reads.payment_key(key, sender, deadline).await?;
        Ok(match merchant::Body::of(&charge).state(&charge, now) {
            State::Closed if is_anothers => Some(LeftOver::Anothers),
            State::Unpaid if is_anothers && own != key => Some(LeftOver::Anothers),
            State::Closed if !reads.is_known(&own, deadline).await? => Some(LeftOver::Closed),
            State::Closed | State::Unpaid | State::Paid | State::Settled => None,
        })
    }

    /// Closes a charge whose payment was rejected. Fails with `CHARGE_PAID` if it was paid, for
    /// example by another code under the same key, and with `OUTCOME_UNKNOWN` if the close has no
    /// outcome.
    async fn close_unpaid(&self, close: Option<Intent>) -> Result<(), Status> {
        let soon = Instant::now().checked_add(Duration::from_secs(1));
        let Some((close, soon)) = close.zip(soon) else { return Ok(()) };
        let closed = self.writer.send(close, soon).await;
        match closed {
            Err(paid @ WriteError::Rejected { why: Rejection::ChargePaid, .. }) => Err(paid.into()),
            Ok(_) | Err(WriteError::Rejected { .. }) => Ok(()),
            Err(_) => Err(status::failure(Failure::OutcomeUnknown, None)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payment_code_is_read_by_its_tenant_alone() {
        let secrets = [(); 2].map(|()| Secrets::from(MacKey::random().unwrap()));
        let codes = PaymentCodes(&secrets[0]);
        let shown = (AccountId::from_u128(0x0192_0000_0000_7000_8000_0000_0000_0000), Time(77));
        let code = codes.write(TenantId(1), shown.0, shown.1, "");
        assert_eq!(codes.read(TenantId(1), &format!("{code}.pay-later")), None);
        assert_eq!(codes.read(TenantId(1), &code), Some(shown));
        assert_eq!(codes.read(TenantId(2), &code), None);
        assert_eq!(PaymentCodes(&secrets[1]).read(TenantId(1), &code), None);
        let [old, new] = secrets.each_ref().map(|secret| secret.current().clone());
        let rotated = Secrets::new(new, vec![old]).unwrap();
        assert_eq!(PaymentCodes(&rotated).read(TenantId(1), &code), Some(shown));
        for place in [code.len() - 1, code.len() - 34, code.len() - 60] {
            let mut bytes = code.clone().into_bytes();
            bytes[place] = if bytes[place] == b'0' { b'1' } else { b'0' };
            let changed = String::from_utf8(bytes).unwrap();
            assert_eq!(codes.read(TenantId(1), &changed), None, "{changed}");
        }
        for bad in ["", "paycore:payers/", "paycore:payers/zz", &code[..code.len() - 1]] {
            assert_eq!(codes.read(TenantId(1), bad), None, "{bad}");
        }
    }
}
