//! The `Cards` service.
//!
//! A check of a holder's name or code has three steps: the ledger counts it under a derived key, the
//! bank judges it, and the ledger records the verdict under the caller's key. Each step is idempotent,
//! so a retry continues wherever the first attempt stopped.

use access::MacKey;
use ledger::{AccountId, Key, Rejection, TenantId, codec};
use products::customer::{BankVerdict, Body, Card, CardAction, CardFunding, CheckId};
use runtime::Instant;
use tonic::{Request, Response, Status};
use wire::card_banks::{BankSaid, CardToken, HolderCheck};
use wire::convert::{self, CardCall, CardNumber, Refusal, invalid};
use wire::proto::v1;
use wire::proto::v1::cards_server::Cards;
use wire::{Failure, status};

use super::customers::{fingerprint, in_time, known_card};
use crate::api::{Api, refused, respond};
use crate::reads::ReadOptions;
use crate::write::{Caller, WriteResult, Written};

/// A MAC of a request. Without the gateways' secret, the log's readers cannot test guesses against it.
fn mac(secret: &MacKey, call: CardCall, purpose: &'static [u8], text: &str) -> [u8; 16] {
    let mut bytes = Vec::new();
    codec::put_hot(&(call.tenant, call.account, call.key, text), &mut bytes);
    *secret.derive(purpose, &bytes).first_chunk().expect("32 bytes have a first half")
}

impl Api {
    /// Whether a card that a session verifies is another person's. Only the tenant removes that mark.
    async fn is_others(
        &self,
        tenant: TenantId,
        account: AccountId,
        card: &Card,
        number: &CardNumber,
        deadline: Instant,
    ) -> Result<bool, Status> {
        let record = self.customer_record(tenant, account, deadline).await?;
        let record = record.unwrap_or_else(|| Body::new(account));
        let secrets = self.passwords()?.stored_secrets();
        let fingerprints: Vec<_> = secrets.map(|it| fingerprint(it, tenant, number)).collect();
        if record.is_marked(card.id, &fingerprints) {
            return Ok(true);
        }
        if card.is_others && !record.has_room_for_mark() {
            return Err(status::rejection(&Rejection::TooManyCards, false));
        }
        Ok(card.is_others)
    }

    /// This is a request of its own, so that a retried binding is the same request whatever the bank
    /// reports. The binding has succeeded by now, and a failure here only leaves the funding unknown.
    pub(super) async fn record_funding(
        &self,
        call: CardCall,
        funding: Option<CardFunding>,
        deadline: Instant,
    ) {
        let Some(funding) = funding else { return };
        let action = CardAction::SetFunding(call.card, funding);
        let key = convert::key(&format!("card funding {:x}", call.key.to_u128()));
        let intent = key.map(|key| CardCall { key, ..call }.intent(action));
        if let Err(why) = self.writer.write(intent, deadline).await.map_err(Status::from) {
            tracing::warn!(%why, "a card's funding could not be recorded");
        }
    }

    async fn check_holder(
        &self,
        call: CardCall,
        check: HolderCheck,
        count: impl FnOnce(CheckId) -> CardAction,
        caller: Caller,
    ) -> Written {
        let (secret, deadline) = (self.passwords()?.secrets().current(), caller.deadline);
        let (HolderCheck::Name(_, text) | HolderCheck::Code(text)) = &check;
        let id = CheckId(u128::from_be_bytes(mac(secret, call, b"holder check", text.reveal())));
        let key = Key::from_digest(mac(secret, call, b"holder check key", ""));
        self.writer.write(Ok(CardCall { key, ..call }.intent(count(id))), deadline).await?;

        let customer = convert::customer_of(call.tenant, call.account);
        let (order, now, _) =
            self.reads.order(call.tenant.into(), customer, ReadOptions::fresh(deadline)).await?;
        let checked = |verdict| call.intent(CardAction::Checked(id, verdict));
        let scoped = checked(BankVerdict::Match).request.scoped_key();
        // This read comes second, so it sees a duplicate request that has ended the verification.
        if self.reads.is_known(&scoped, deadline).await? {
            // The key already has an outcome, so these requests execute nothing. The one that
            // matches the original verdict replays it.
            let verdicts = [BankVerdict::Match, BankVerdict::Mismatch, BankVerdict::Expired];
            return self.writer.replay_one_of(verdicts.map(checked), deadline).await;
        }
        let body = Body::of(&order);
        let Some(pending) = body.verification(now).filter(|pending| pending.has_counted(id)) else {
            return self.writer.write(Ok(checked(BankVerdict::Expired)), caller).await;
        };
        let asked = self.card_banks()?.check_holder(pending.card.bank, pending.reference, check);
        match in_time(asked, deadline).await {
            BankSaid::This(verdict) => self.writer.write(Ok(checked(verdict)), caller).await,
            BankSaid::NotKnown => {
                let (bank, cause) = (self.banks.name(pending.card.bank), "cannot verify holders");
                let why = invalid::text(&bank, cause, "a card of another bank");
                Err(Refusal::field("bank", why).into())
            }
            BankSaid::Nothing => Err(Failure::BankSilent.into()),
        }
    }
}

#[tonic::async_trait]
impl Cards for Api {
    async fn verify_card(
        &self,
        call: Request<v1::VerifyCardRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let (secret, asked) = (self.passwords()?.lasting_secret(), call.into_inner());
        let (new, name) = convert::card_to_verify(asked.clone(), grant.context(), &self.banks)
            .map_err(refused)?;
        self.make_customer(&grant, &asked.idempotency_key, &asked.account, &caller).await?;
        let (key, tenant, account, number) = (new.key, new.tenant, new.account, new.number.clone());
        let token = self.card_banks()?.token(new.bank.number, number.clone());
        let CardToken { token, funding } =
            known_card(in_time(token, caller.deadline).await, "number")?;
        let mut card = new.card(token, Some(fingerprint(secret, tenant, &number)));
        if grant.token_kind().is_some() {
            card.is_others =
                self.is_others(tenant, account, &card, &number, caller.deadline).await?;
        }
        let call = CardCall { key, tenant, account, card: card.id };
        let count = |id| CardAction::CheckName(card, id);
        let deadline = caller.deadline;
        let posted =
            self.check_holder(call, HolderCheck::Name(number, name), count, caller).await?;
        self.record_funding(call, funding, deadline).await;
        Ok(Response::new(posted))
    }

    async fn confirm_card(
        &self,
        call: Request<v1::ConfirmCardRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let (call, code) =
            convert::card_to_confirm(call.get_ref(), grant.context()).map_err(refused)?;
        let count = |id| CardAction::CheckCode(call.card, id);
        let posted = self.check_holder(call, HolderCheck::Code(code), count, caller).await;
        of_card(posted)
    }

    async fn set_repayment_plan(
        &self,
        call: Request<v1::SetRepaymentPlanRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let asked = call.get_ref();
        of_card(self.schedule_repayments(&call, &asked.name, &asked.password, asked.replace).await)
    }

    async fn cancel_repayment_plan(
        &self,
        call: Request<v1::CancelRepaymentPlanRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        of_card(self.write_one(call).await)
    }

    async fn share_card_reminder(
        &self,
        call: Request<v1::ShareCardReminderRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_write(&call)?;
        let asked = call.get_ref();
        let intent = grant.read(asked).map_err(refused)?;
        let (owner, _) =
            convert::named_card("name", &asked.name, grant.context()).map_err(refused)?;
        let currency = self.currency_of(&grant, &convert::account_name(owner), &caller).await?;
        // The ledger would drop the events of an account with another tenant or currency.
        for account in &asked.accounts {
            if self.currency_of(&grant, account, &caller).await? != currency {
                let expected = format!("an account in {currency}");
                let why = invalid::text(account, "has another currency", expected);
                return Err(refused(Refusal::field("accounts", why)));
            }
        }
        of_card(self.writer.write(Ok(intent), caller).await)
    }
}

/// An account without a customer record has no cards.
fn of_card(written: Written) -> Result<Response<v1::Posted>, Status> {
    respond(written.or_missing(Rejection::CardNotFound))
}
