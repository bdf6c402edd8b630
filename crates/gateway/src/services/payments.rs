//! Customer payments: to an account, by a scanned code, by the payer's own code, and from a card.

use access::{MacKey, Secrets};
use ledger::directory::is_name;
use ledger::{AccountId, AccountKind, OrderId, Rejection, TenantId, Time};
use products::merchant;
use runtime::Instant;
use tonic::Status;
use wire::convert::{
    CODE, NewPayment, Refusal, account_name, collected_charge, invalid, named_account, new_payment,
    timestamp,
};
use wire::proto::v1;
use wire::status;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::Caller;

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

impl Api {
    /// Makes a payment through the payer's customer record, which is created if needed.
    pub(crate) async fn pay(
        &self,
        grant: &Grant,
        asked: &v1::PayRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let new = new_payment(asked, grant.context(), self.tariff).map_err(refused)?;
        let (payer, deadline) = (new.payer, caller.deadline);
        let posted = self.make_payment(grant, &asked.idempotency_key, new, caller).await?;
        if asked.from_card.is_empty() {
            return Ok(posted);
        }
        self.await_card(grant.tenant, payer, posted, asked.no_wait, deadline).await
    }

    /// Makes a payment from a wallet, a card or a credit line.
    pub(super) async fn make_payment(
        &self,
        grant: &Grant,
        key: &str,
        mut new: NewPayment,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        self.ensure_customer(grant, key, new.payer, &caller).await?;
        self.check_card_can_pay(grant, &new, &caller).await?;
        self.writer.guard_sources(&mut new.order.pay, &caller).await?;
        self.pay_charge(new.order, grant.sender(), caller).await
    }

    /// Refuses to debit a card for a charge that will not take the money. The payer's shard cannot see the charge. If this
    /// read cannot either, as with another tenant's, the ledger sends refused money back to the card.
    async fn check_card_can_pay(
        &self,
        grant: &Grant,
        NewPayment { payment, order, .. }: &NewPayment,
        caller: &Caller,
    ) -> Result<(), Status> {
        let is_new_debit =
            payment.from.is_some() && order.make.is_none() && !caller.can_only_replay();
        let charge = OrderId::of_payee(payment.payee)
            .filter(|id| is_new_debit && id.kind() == Some(AccountKind::Charge));
        let Some(charge) = charge else { return Ok(()) };
        let (reads, deadline) = (&self.reads, caller.deadline);
        let found = reads.order(grant.context(), charge, ReadOptions::fresh(deadline)).await;
        let Ok((charge, now, _)) = found else { return Ok(()) };
        let body = merchant::Body::of(&charge);
        if body.state(&charge, now) == merchant::State::Unpaid
            && body.terms.amount == payment.amount
        {
            return Ok(());
        }
        // A retry gets the outcome of its key.
        let key = order.pay.request.scoped_key();
        if reads.is_known(&key, deadline).await? {
            return Ok(());
        }
        Err(status::rejection(&Rejection::OrderNotPayable, false))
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
        if caller.names_moved_alias() {
            let make = |merchant_account| {
                let asked = v1::CollectChargeRequest { merchant_account, ..asked.clone() };
                collected_charge(&asked, context, self.tariff, shown).map(|it| it.order.make)
            };
            let merchant = &asked.merchant_account;
            Box::pin(self.writer.check_former_merchants(merchant, context, make, &caller)).await?;
        }
        if let Some((_, product)) = asked.payment_code.split_once(PRODUCT)
            && !product.is_empty()
        {
            new = new.with_credit(product, None);
            let make = new.order.make.as_ref();
            self.link_payee(grant, new.payer, new.payee(), make, caller.deadline).await?;
        }
        self.ensure_customer(grant, &asked.idempotency_key, new.payer, &caller).await?;
        self.collect_by_code(new.order, caller).await
    }

    fn payment_codes(&self) -> Result<PaymentCodes<'_>, Status> {
        let passwords = self.passwords.as_ref();
        let passwords = passwords.ok_or_else(|| refused(Refusal::NotConfigured("passwords")))?;
        Ok(PaymentCodes(passwords.secrets()))
    }

    /// Like [`Self::make_customer`], without a write if the record exists.
    pub(crate) async fn ensure_customer(
        &self,
        grant: &Grant,
        key: &str,
        payer: AccountId,
        caller: &Caller,
    ) -> Result<(), Status> {
        if self.link_new_customer(grant, payer, caller.deadline).await? {
            return Ok(());
        }
        self.make_record(grant, key, &account_name(payer), caller).await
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
