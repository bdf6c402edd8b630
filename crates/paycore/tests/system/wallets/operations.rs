//! Every way to debit a wallet.

use std::time::Duration;

use client::{
    AccountId, AuthorizedPayment, CardId, ChargeId, ChargeRequest, Client, CustomerRequest, Error,
    Leg, Money, NewEnvelope, NewOffer, NewPayment, NewRepayment, NewReversal, NewTransaction,
    Payroll, Posted, Request, Split, TransferId, new_key,
};

use super::fen;

/// The accounts and the amount of one payment.
#[derive(Clone, Copy)]
pub(super) struct Scene<'a> {
    pub(super) client: &'a Client,
    pub(super) wallet: AccountId,
    pub(super) payee: AccountId,
    pub(super) cards: [CardId; 2],
    pub(super) money: Money,
}

/// A request that is ready to be sent. Sending it again is a retry.
#[allow(clippy::large_enum_variant, reason = "a test has only a few")]
pub(super) enum Call {
    One(Request),
    Batch(Request),
    Session(Request),
    Payroll(Payroll),
    Pay(NewPayment),
    Charge(ChargeRequest),
    Envelope(NewEnvelope),
    Offer(NewOffer),
    Repayment(NewRepayment),
    Customer(CustomerRequest),
    Suspense(AccountId, String),
    Transaction(NewTransaction, String),
    ReverseTransaction(TransferId),
    TransferReversal(TransferId),
}

impl Call {
    pub(super) async fn send(&self, client: &Client) -> Result<Posted, Error> {
        use std::slice::from_ref;
        match self {
            Self::One(request) => client.send(request).await,
            Self::Batch(request) => client.send_batch(from_ref(request)).await.remove(0),
            Self::Session(request) => {
                client.session().send(from_ref(request)).await?.await.remove(0)
            }
            Self::Payroll(payroll) => client.send_payroll(payroll).await.remove(0),
            Self::Pay(new) => client.pay(new).await,
            Self::Charge(request) => client.send_charge(request).await,
            Self::Envelope(new) => client.send_envelope(new).await,
            Self::Offer(new) => client.send_offer(new).await,
            Self::Repayment(new) => client.send_repayment(new).await,
            Self::Customer(request) => client.change_customer(request).await,
            Self::Transaction(new, key) => client.create_transaction(new, key).await,
            Self::ReverseTransaction(id) => {
                client.reverse_transaction(*id, &NewReversal::default(), "back").await
            }
            Self::TransferReversal(id) => {
                client.create_transfer_reversal(*id, &NewReversal::default(), "back").await
            }
            Self::Suspense(wallet, key) => {
                client.clear_suspense(("sim", key), (*wallet, true), key).await
            }
        }
    }
}

impl Scene<'_> {
    /// An operation, named by its RPC and perhaps a variant, with the bound authorization that it needs.
    pub(super) async fn prepare(self, operation: &str) -> (Option<AuthorizedPayment>, Call) {
        let Self { client, wallet, payee, money, .. } = self;
        let to_charge =
            |charge, call| (Some(AuthorizedPayment::to(charge, money)), Call::Charge(call));
        match operation {
            "ReverseTransfer" => {
                let received = client.send(&Request::transfer(payee, wallet, money)).await.unwrap();
                let reverse = Request::reverse_transfer(received.transfer, wallet);
                (Some(AuthorizedPayment::to(payee, money)), Call::One(reverse))
            }
            "ReverseTransaction" => {
                let new = NewTransaction::default().leg(payee, wallet, money);
                let received = client.create_transaction(&new, &new_key()).await.unwrap();
                (
                    Some(AuthorizedPayment::to(payee, money)),
                    Call::ReverseTransaction(received.transfer),
                )
            }
            "CreateTransferReversal" => {
                let received = client.send(&Request::transfer(payee, wallet, money)).await.unwrap();
                (
                    Some(AuthorizedPayment::to(payee, money)),
                    Call::TransferReversal(received.transfer),
                )
            }
            "PayCharge" => {
                let charge = self.charge(payee, money).await;
                to_charge(charge, ChargeRequest::pay(charge, wallet, money))
            }
            "Pay dynamic code" => {
                let code = format!("paycore:charges/{}", self.charge(payee, money).await);
                (
                    Some(AuthorizedPayment::to(&code, money)),
                    Call::Pay(NewPayment::new(wallet, code, money)),
                )
            }
            "CollectCharge" => {
                let code = client.payment_code(wallet).await.unwrap().code;
                (None, Call::Charge(ChargeRequest::collect(payee, money, code)))
            }
            "RefundCharge" => {
                let charge = self.paid_charge(wallet, payee).await;
                client.send_charge(&ChargeRequest::settle(charge)).await.unwrap();
                to_charge(charge, ChargeRequest::refund(charge, money.amount))
            }
            "ReturnShare" => {
                let charge = self.paid_charge(payee, wallet).await;
                client
                    .send_charge(&ChargeRequest::share(charge, &[(wallet, money.amount)]))
                    .await
                    .unwrap();
                to_charge(charge, ChargeRequest::return_share(charge, wallet, money))
            }
            "ClearSuspense" => {
                let key = new_key();
                let case = client.write_down_payment(("sim", &key), money, false).await.unwrap();
                (
                    Some(AuthorizedPayment::to(case.repayment.unwrap(), money)),
                    Call::Suspense(wallet, key),
                )
            }
            _ => {
                let (payment, call) = self.direct(operation);
                (Some(payment), call)
            }
        }
    }

    /// An operation that needs no preparation.
    pub(super) fn direct(self, operation: &str) -> (AuthorizedPayment, Call) {
        let Self { wallet, payee, cards: [card, funding], money, .. } = self;
        let key = &new_key();
        let (to_payee, to_card) =
            (AuthorizedPayment::to(payee, money), AuthorizedPayment::to(card, money));
        let keyed = |name: &str| AuthorizedPayment::to(name, money).with_order_key(key);
        let transfer = Request::transfer(wallet, payee, money);
        let legs = [Leg { debit: wallet, credit: payee, amount: money.amount }];
        let pay = |name: &str| NewPayment::new(wallet, name, money).with_key(key);
        let repay = |name: &str| NewRepayment::new(wallet, name, money).with_key(key);
        let envelope = NewEnvelope::new(wallet, money, Split::Lucky(2)).with_key(key);
        let to_envelope = |new| (AuthorizedPayment::envelope(money, key), Call::Envelope(new));
        let offer = NewOffer::new(wallet, payee, money).with_key(key);
        let to_offer = |new| (AuthorizedPayment::offer(payee, money, key), Call::Offer(new));
        let (code, token) = (&format!("paycore:accounts/{payee}"), "banks/sim/cards/tok_1");
        match operation {
            "Transfer" => (to_payee, Call::One(transfer)),
            "SubmitBatch" => (to_payee, Call::Batch(transfer)),
            "Session" => (to_payee, Call::Session(transfer)),
            "MultiTransfer" => {
                (to_payee, Call::One(Request::multi_transfer(wallet, money.currency, &legs)))
            }
            "CreateTransaction" => (
                to_payee,
                Call::Transaction(NewTransaction::default().leg(wallet, payee, money), key.clone()),
            ),
            "PlaceHold" => (
                to_payee,
                Call::One(Request::place_hold(wallet, payee, money, Duration::from_secs(3_600))),
            ),
            "SubmitPayroll" => (
                to_payee,
                Call::Payroll(
                    Payroll::new(wallet, key, money)
                        .with_row("1", payee, money.amount)
                        .allowing_repeats(),
                ),
            ),
            "Pay" => (to_payee, Call::Pay(pay(&payee.to_string()))),
            "Pay by card" => (to_payee, Call::Pay(pay(&payee.to_string()).from_card(funding))),
            "Pay printed code" => (keyed(code), Call::Pay(pay(code))),
            "CreateEnvelope" => to_envelope(envelope),
            "CreateEnvelope within limits" => to_envelope(envelope.within_limits()),
            "CreateEnvelope by card" => to_envelope(envelope.from_card(funding)),
            "CreateOffer" => to_offer(offer),
            "CreateOffer within limits" => to_offer(offer.within_limits()),
            "CreateRepayment" => (to_card, Call::Repayment(repay(&card.to_string()))),
            "CreateRepayment by card" => {
                (to_card, Call::Repayment(repay(&card.to_string()).from_card(funding)))
            }
            "CreateRepayment by token" => (keyed(token), Call::Repayment(repay(token))),
            "CreateWithdrawal" => {
                (to_card, Call::Customer(CustomerRequest::withdraw((wallet, card), money)))
            }
            other => panic!("{other} is not written yet"),
        }
    }

    async fn charge(self, merchant: AccountId, money: Money) -> ChargeId {
        let create = ChargeRequest::create(merchant, money, true);
        self.client.send_charge(&create).await.unwrap().charge.unwrap()
    }

    async fn paid_charge(self, merchant: AccountId, payer: AccountId) -> ChargeId {
        let charge = self.charge(merchant, fen(10_000)).await;
        self.client.send_charge(&ChargeRequest::pay(charge, payer, fen(10_000))).await.unwrap();
        charge
    }
}
