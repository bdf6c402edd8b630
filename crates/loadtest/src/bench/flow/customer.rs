//! A simulated customer, who makes checkouts, offers or card repayments, one at a time.

use std::rc::Rc;

use prost::Message;
use wire::Unary;
use wire::proto::v1;
use wire::session::batched;

use super::again::{Made, Maker};
use super::gathering::Gathering;
use super::{Flow, REFUNDED, card_name};
use crate::bench::answers::AttemptResult;
use crate::bench::gate::GatewayAddress;
use crate::bench::grpc::{MethodHead, encoded};
use crate::bench::intents::Intents;
use crate::bench::lane::Lane;
use crate::bench::template::{CURRENCY, Transfer};
use crate::bench::unary::Caller;

/// A checkout is refunded, or an offer returned, if its amount is a multiple of this.
const RETURNS: u64 = 10;

/// One of many customers who share a connection.
#[derive(Clone, Debug)]
pub(in crate::bench) struct Customer {
    lane: Rc<Lane>,
    methods: Rc<Methods>,
    /// Carries the calls instead of the lane, if set.
    session: Option<Gathering>,
    flow: Flow,
    intents: Intents,
}

#[derive(Debug)]
struct Methods {
    create: MethodHead,
    pay: MethodHead,
    refund: MethodHead,
    settle: MethodHead,
    offer: MethodHead,
    accept: MethodHead,
    give_back: MethodHead,
    repay: MethodHead,
}

impl Customer {
    pub(in crate::bench) fn at(
        lane: &Rc<Lane>,
        (flow, intents): (Flow, Intents),
    ) -> anyhow::Result<Self> {
        let methods = Methods {
            create: lane.method("/paycore.v1.Charges/CreateCharge")?,
            pay: lane.method("/paycore.v1.Charges/PayCharge")?,
            refund: lane.method("/paycore.v1.Charges/RefundCharge")?,
            settle: lane.method("/paycore.v1.Charges/SettleCharge")?,
            offer: lane.method("/paycore.v1.Offers/CreateOffer")?,
            accept: lane.method("/paycore.v1.Offers/AcceptOffer")?,
            give_back: lane.method("/paycore.v1.Offers/ReturnOffer")?,
            repay: lane.method("/paycore.v1.Repayments/CreateRepayment")?,
        };
        Ok(Self { lane: Rc::clone(lane), methods: Rc::new(methods), session: None, flow, intents })
    }

    /// Sends the calls of this customer and its clones through one session.
    pub(in crate::bench) fn in_session(self, gate: &GatewayAddress) -> anyhow::Result<Self> {
        Ok(Self { session: Some(Gathering::to(gate)?), ..self })
    }

    async fn check_out(&self, transfer: &Transfer) -> Result<Made, AttemptResult> {
        let key = key(transfer);
        let charge = v1::CreateChargeRequest {
            idempotency_key: key.clone(),
            merchant_account: transfer.credit.to_string(),
            amount: Some(money(transfer.amount)),
            is_shared: false,
            out_trade_no: String::new(),
            ..Default::default()
        };
        let name = self.ask(&self.methods.create, &charge).await?.resource;
        let pay = v1::PayChargeRequest {
            idempotency_key: key.clone(),
            name: name.clone(),
            payer_account: transfer.debit.to_string(),
            amount: Some(money(transfer.amount)),
        };
        let paid = self.ask(&self.methods.pay, &pay).await?;
        // Money has moved, so any later error leaves the request's outcome unknown.
        if transfer.amount.is_multiple_of(RETURNS) {
            let units_minor =
                i64::try_from(transfer.amount).map_err(|_| AttemptResult::nonsense())?;
            let refund = v1::RefundChargeRequest {
                idempotency_key: key,
                name: name.clone(),
                units_minor,
                ..Default::default()
            };
            self.ask(&self.methods.refund, &refund).await.map_err(as_unknown)?;
            let heard =
                AttemptResult::Rejected { code: REFUNDED.to_owned(), replayed: paid.replayed };
            return Ok(Made { heard, name });
        }
        let settle = v1::SettleChargeRequest { idempotency_key: key, name: name.clone() };
        match self.ask(&self.methods.settle, &settle).await {
            Ok(_) => {}
            // The charge was already settled automatically at the end of its day.
            Err(AttemptResult::Rejected { code, .. }) if code == "SHARING_FINISHED" => {}
            Err(heard) => return Err(as_unknown(heard)),
        }
        Ok(Made { heard: heard(&paid), name })
    }

    async fn offer(&self, transfer: &Transfer) -> Result<Made, AttemptResult> {
        let (idempotency_key, receiver_account) = (key(transfer), transfer.credit.to_string());
        let offer = v1::CreateOfferRequest {
            idempotency_key: idempotency_key.clone(),
            sender_account: transfer.debit.to_string(),
            receiver_account: receiver_account.clone(),
            amount: Some(money(transfer.amount)),
            is_within_limits: false,
        };
        let paid = self.ask(&self.methods.offer, &offer).await?;
        let name = paid.resource.clone();
        let heard = if transfer.amount.is_multiple_of(RETURNS) {
            let give_back = v1::ReturnOfferRequest { idempotency_key, name };
            self.ask(&self.methods.give_back, &give_back).await.map_err(as_unknown)?;
            AttemptResult::Rejected { code: REFUNDED.to_owned(), replayed: paid.replayed }
        } else {
            let accept = v1::AcceptOfferRequest { idempotency_key, name, receiver_account };
            self.ask(&self.methods.accept, &accept).await.map_err(as_unknown)?;
            heard(&paid)
        };
        Ok(Made { heard, name: paid.resource })
    }

    async fn repay(&self, transfer: &Transfer) -> Result<Made, AttemptResult> {
        let card = self.intents.number(transfer.credit).map(card_name).unwrap_or_default();
        let repayment = v1::CreateRepaymentRequest {
            from_card: String::new(),
            idempotency_key: key(transfer),
            payer_account: transfer.debit.to_string(),
            card,
            portion: v1::RepaymentPortion::Unspecified.into(),
            no_wait: false,
            amount: Some(money(transfer.amount)),
        };
        let paid = self.ask(&self.methods.repay, &repayment).await?;
        Ok(Made { heard: heard(&paid), name: paid.resource })
    }

    async fn ask(
        &self,
        method: &MethodHead,
        message: &impl Unary,
    ) -> Result<v1::Posted, AttemptResult> {
        if let Some(session) = &self.session {
            // Boxed, so that single calls do not carry its state.
            return Box::pin(session.call(batched(message))).await;
        }
        match self.lane.call(method, encoded(message)).await {
            Ok(answer) => v1::Posted::decode(answer).map_err(|_| AttemptResult::nonsense()),
            Err(why) => Err(AttemptResult::no_answer(&why)),
        }
    }
}

impl Maker for Customer {
    async fn make(&self, transfer: &Transfer) -> Made {
        let made = match self.flow {
            Flow::Checkout => self.check_out(transfer).await,
            Flow::Offer => self.offer(transfer).await,
            Flow::Repayment => self.repay(transfer).await,
        };
        made.unwrap_or_else(|heard| Made { heard, name: String::new() })
    }
}

impl Caller for Customer {
    async fn call(&mut self, transfer: &Transfer) -> AttemptResult {
        self.make(transfer).await.heard
    }
}

pub(super) fn heard(posted: &v1::Posted) -> AttemptResult {
    AttemptResult::posted(&posted.transfer, posted.replayed, 0)
}

/// Turns an error after a completed step into an unknown outcome of the whole request.
pub(super) fn as_unknown(heard: AttemptResult) -> AttemptResult {
    match heard {
        AttemptResult::Failed { code, .. } | AttemptResult::Rejected { code, .. } => {
            AttemptResult::Failed { code, unknown: true, retryable: true }
        }
        AttemptResult::Posted { .. } => AttemptResult::nonsense(),
    }
}

pub(super) fn key(transfer: &Transfer) -> String {
    String::from_utf8_lossy(&transfer.key).into_owned()
}

pub(in crate::bench) fn money(minor: u64) -> v1::Money {
    let units_minor = i64::try_from(minor).expect("a run's amounts are small");
    v1::Money { currency_code: CURRENCY.to_owned(), units_minor }
}
