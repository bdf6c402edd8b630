//! The `Customers` service: payments, cards, limits and passwords.

use std::sync::Arc;

use access::MacKey;
use ledger::{Currency, Rejection, TenantId};
use products::BusinessDate;
use products::score::BirthDate;
use runtime::{Instant, timeout_at};
use tonic::{Request, Response, Status};
use wire::card_banks::{BankSaid, CardBanks, CardBill, CardToken};
use wire::convert::{
    self, BoundCard, CardNumber, Refusal, ToIntent, customer_intent, named_account, named_card,
    new_card,
};
use wire::proto::v1;
use wire::proto::v1::customers_server::Customers;
use wire::{Failure, status};

use crate::api::{Api, refused, respond};
use crate::auth::Grant;
use crate::write::{Caller, WriteResult, Written};

/// The bank's answer about the card in `field`, or the error for the caller.
pub(super) fn known_card<T>(answer: BankSaid<T>, field: &'static str) -> Result<T, Status> {
    match answer {
        BankSaid::This(answer) => Ok(answer),
        BankSaid::NotKnown => Err(refused(Refusal::field(
            field,
            "the bank does not recognize this card; check the card and the bank",
        ))),
        BankSaid::Nothing => Err(status::failure(Failure::BankSilent, None)),
    }
}

/// Waits for a bank's answer until the deadline.
pub(super) async fn in_time<T>(
    asked: impl Future<Output = BankSaid<T>> + Send,
    deadline: Instant,
) -> BankSaid<T> {
    timeout_at(deadline, asked).await.unwrap_or(BankSaid::Nothing)
}

/// A keyed hash of a card number. Card numbers are few enough to brute-force, so the key is a
/// secret that only gateways have, and neither the log nor a bank.
pub(super) fn fingerprint(
    secret: &MacKey,
    TenantId(tenant): TenantId,
    number: &CardNumber,
) -> u128 {
    let what = [&tenant.to_be_bytes(), number.reveal().as_bytes()].concat();
    let mac = secret.derive(b"card fingerprint", &what);
    u128::from_be_bytes(*mac.first_chunk().expect("32 bytes have a first half"))
}

impl Api {
    /// Binds a card: the bank exchanges its number for a token, and the ledger stores the token.
    pub(crate) async fn bind_card(
        &self,
        grant: &Grant,
        asked: &v1::BindCardRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let new = new_card(asked, grant.context(), &self.banks).map_err(refused)?;
        let currency = self.currency_of(grant, &asked.account, &caller).await?;
        let account = named_account("account", &asked.account, grant.context()).map_err(refused)?;
        let asked = self.card_banks()?.token(new.bank.number, new.number.clone());
        let deadline = caller.deadline;
        let CardToken { token, funding } = known_card(in_time(asked, deadline).await, "number")?;
        let secret = self.passwords.as_ref().map(super::passwords::Passwords::lasting_secret);
        let fingerprint = secret.map(|secret| fingerprint(secret, new.tenant, &new.number));
        let BoundCard { make, bind, call } = new.bound(token, fingerprint, currency);
        self.writer.write(Ok(make), caller.deadline).await.or_ignore(Rejection::OrderExists)?;
        self.link_new_customer(grant, account, deadline).await?;
        let posted = self.writer.write(Ok(bind), caller).await?;
        self.record_funding(call, funding, deadline).await;
        Ok(posted)
    }

    /// Changes a customer record, and creates it first if needed.
    pub(crate) async fn change_customer(
        &self,
        grant: &Grant,
        asked: &impl ToIntent,
        key: &str,
        account: &str,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        // Validate the request before the record is created.
        let intent = grant.read(asked).map_err(refused)?;
        self.make_customer(grant, key, account, &caller).await?;
        Ok(self.writer.write(Ok(intent), caller).await?)
    }

    /// Sets the autopay or the plan of the card with this name. The password may be empty.
    pub(super) async fn schedule_repayments(
        &self,
        call: &Request<impl ToIntent>,
        name: &str,
        password: &str,
        replaces: bool,
    ) -> Written {
        let (grant, caller) = self.authorize_write(call)?;
        let intent = grant.read(call.get_ref()).map_err(refused)?;
        let (account, _) = named_card("name", name, grant.context()).map_err(refused)?;
        if !replaces {
            self.check_nothing_omitted(&grant, &intent, caller.deadline).await?;
        }
        self.write_with_consent(&grant, intent, account, password, caller).await
    }

    /// Creates an account's customer record unless it exists, and links it to the account's owner.
    pub(crate) async fn make_customer(
        &self,
        grant: &Grant,
        key: &str,
        account: &str,
        caller: &Caller,
    ) -> Result<(), Status> {
        self.make_record(grant, key, account, caller).await?;
        let id = named_account("account", account, grant.context()).map_err(refused)?;
        self.link_new_customer(grant, id, caller.deadline).await.map(drop)
    }

    pub(super) async fn make_record(
        &self,
        grant: &Grant,
        key: &str,
        account: &str,
        caller: &Caller,
    ) -> Result<(), Status> {
        let currency = self.currency_of(grant, account, caller).await?;
        let key = convert::key(key).map_err(refused)?;
        let id = named_account("account", account, grant.context()).map_err(refused)?;
        let make = customer_intent(key, grant.context().tenant, id, currency);
        Ok(self.writer.write(Ok(make), caller.deadline).await.or_ignore(Rejection::OrderExists)?)
    }

    pub(super) async fn currency_of(
        &self,
        grant: &Grant,
        account: &str,
        caller: &Caller,
    ) -> Result<Currency, Status> {
        let asked = v1::GetAccountRequest { name: account.to_owned(), stale_ok: false };
        let account = self.reads.account(grant.context(), &asked, caller.deadline).await?;
        let code = account.posted.map(|money| money.currency_code).unwrap_or_default();
        Currency::from_code(&code).map_err(|why| status::rejection(&why, false))
    }

    pub(super) fn card_banks(&self) -> Result<Arc<dyn CardBanks>, Status> {
        let banks = self.card_banks.clone().filter(|_| !self.findings.is_drill());
        banks.ok_or_else(|| status::failure(Failure::BankSilent, None))
    }

    /// Asks a card's bank for its bill.
    pub(crate) async fn card_bill(
        &self,
        grant: &Grant,
        asked: &v1::GetCardBillRequest,
        caller: Caller,
    ) -> Result<v1::CardBill, Status> {
        let (account, id) = named_card("name", &asked.name, grant.context()).map_err(refused)?;
        let card = self.reads.card(grant.context(), account, id, caller.deadline).await?;
        let asked = self.card_banks()?.bill(card.bank, card.token);
        let said = in_time(asked, caller.deadline).await;
        let CardBill { bill, currency } = known_card(said, "name")?;
        let now = self.now(caller.deadline).await?;
        Ok(convert::bill(account, id, bill, currency, &*self.reads.known(grant.context())?, now))
    }
}

#[tonic::async_trait]
impl Customers for Api {
    async fn pay(&self, call: Request<v1::PayRequest>) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.pay(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn create_payment_code(
        &self,
        call: Request<v1::CreatePaymentCodeRequest>,
    ) -> Result<Response<v1::PaymentCode>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.create_payment_code(&grant, call.get_ref(), caller.deadline).await.map(Response::new)
    }

    async fn bind_card(
        &self,
        call: Request<v1::BindCardRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.bind_card(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn label_card(
        &self,
        call: Request<v1::LabelCardRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn unbind_card(
        &self,
        call: Request<v1::UnbindCardRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn set_autopay(
        &self,
        call: Request<v1::SetAutopayRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let asked = call.get_ref();
        respond(self.schedule_repayments(&call, &asked.name, &asked.password, asked.replace).await)
    }

    async fn stop_autopay(
        &self,
        call: Request<v1::StopAutopayRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn set_card_reminder(
        &self,
        call: Request<v1::SetCardReminderRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn set_customer_level(
        &self,
        call: Request<v1::SetCustomerLevelRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let asked = call.get_ref();
        self.change_customer(&grant, asked, &asked.idempotency_key, &asked.account, caller)
            .await
            .map(Response::new)
    }

    async fn set_customer_identity(
        &self,
        call: Request<v1::SetCustomerIdentityRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let asked = call.get_ref();
        if let Some(born) = BirthDate::parse(&asked.birth_date) {
            let today = BusinessDate::at(self.now(caller.deadline).await?);
            if born.age(today).is_none() {
                let why = convert::invalid::text(
                    &asked.birth_date,
                    "is in the future",
                    format!("{today} or earlier"),
                );
                return Err(refused(Refusal::field("birth_date", why)));
            }
        }
        let mut intent = grant.read(asked).map_err(refused)?;
        if !asked.replace {
            self.check_nothing_omitted(&grant, &intent, caller.deadline).await?;
        }
        if asked.owner.is_empty() || !asked.birth_date.is_empty() {
            self.link_named_owners(&grant, [&asked.account], caller.deadline).await?;
        }
        if !asked.owner.is_empty() {
            let owner = convert::derived_owner(grant.tenant, &asked.owner);
            self.key_owner(&mut intent, owner.0, caller.deadline).await?;
        }
        self.make_record(&grant, &asked.idempotency_key, &asked.account, &caller).await?;
        Ok(Response::new(self.writer.write(Ok(intent), caller).await?))
    }

    async fn set_customer_limit(
        &self,
        call: Request<v1::SetCustomerLimitRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let asked = call.get_ref();
        self.change_customer(&grant, asked, &asked.idempotency_key, &asked.account, caller)
            .await
            .map(Response::new)
    }

    async fn set_password(
        &self,
        call: Request<v1::SetPasswordRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.set_password(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn check_password(
        &self,
        call: Request<v1::CheckPasswordRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        self.check_password(&grant, call.get_ref(), caller).await.map(Response::new)
    }

    async fn get_customer(
        &self,
        call: Request<v1::GetCustomerRequest>,
    ) -> Result<Response<v1::Customer>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let asked = call.into_inner();
        let found = self.reads.customer(grant.context(), &asked, &self.banks, deadline).await?;
        Ok(Response::new(found))
    }

    async fn get_card(
        &self,
        call: Request<v1::GetCardRequest>,
    ) -> Result<Response<v1::Card>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let context = grant.context();
        let (account, card) = named_card("name", &call.get_ref().name, context).map_err(refused)?;
        let owner =
            v1::GetCustomerRequest { account: convert::account_name(account), stale_ok: false };
        let owner = self.reads.customer(context, &owner, &self.banks, caller.deadline).await?;
        let name = convert::card_name(account, card);
        let card = owner.cards.into_iter().find(|card| card.name == name);
        card.map(Response::new).ok_or_else(|| status::rejection(&Rejection::CardNotFound, false))
    }

    async fn get_card_bill(
        &self,
        call: Request<v1::GetCardBillRequest>,
    ) -> Result<Response<v1::CardBill>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        self.card_bill(&grant, call.get_ref(), caller).await.map(Response::new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fingerprint_follows_from_secret_tenant_and_number() {
        let of = |secret: &str, tenant, number| {
            let secret = MacKey::read(&secret.repeat(4)).unwrap();
            fingerprint(&secret, TenantId(tenant), &CardNumber::read(number).unwrap())
        };
        let (secret, number) = ("0123456789abcdef", "4111 1111 1111 1111");
        let known = of(secret, 0, number);
        assert_eq!(format!("{known:032x}"), "d6d901ded3bd01deed999dc0356356f9", "HMAC-SHA-256");
        assert_ne!(of("fedcba9876543210", 0, number), known);
        assert_ne!(of(secret, 1, number), known);
        assert_ne!(of(secret, 0, "5555555555554444"), known);
    }
}
