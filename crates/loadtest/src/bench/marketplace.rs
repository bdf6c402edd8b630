//! `marketplace`: each call is a transaction in which a buyer pays a seller, a courier and the one fee account.

use std::rc::Rc;

use prost::Message;
use wire::proto::v1;

use super::answers::{AttemptResult, PostedAnswer};
use super::grpc::{MethodHead, encoded};
use super::intents::{Intents, MERCHANT};
use super::lane::Lane;
use super::template::{CURRENCY, Transfer};
use super::unary::Caller;
use crate::verify::Wanted;

pub(super) const PATH: &str = "/paycore.v1.Transactions/CreateTransaction";

/// A purchase has four different accounts.
pub(super) const ACCOUNTS_MIN: u32 = 4;

impl Intents {
    /// The legs of a purchase, from its first one. Their payees differ.
    pub(crate) fn purchase(&self, sale: Wanted) -> [Wanted; 3] {
        let Wanted { debit, credit, amount } = sale;
        let random = self.mark(u64::from(debit) << 32 | u64::from(credit)).wrapping_add(amount);
        let first = random.checked_rem(self.accounts.into()).and_then(|it| u32::try_from(it).ok());
        let mut accounts = (first.unwrap_or(0)..self.accounts).chain(0..self.accounts);
        let courier = accounts.find(|it| ![MERCHANT, debit, credit].contains(it));
        [
            sale,
            Wanted { debit, credit: courier.unwrap_or(MERCHANT), amount: amount.div_ceil(10) },
            Wanted { debit, credit: MERCHANT, amount: amount.div_ceil(50) },
        ]
    }
}

/// A caller that makes each transfer the first leg of a purchase.
#[derive(Clone)]
pub(super) struct Buyer {
    lane: Rc<Lane>,
    method: Rc<MethodHead>,
    intents: Intents,
}

impl Buyer {
    pub(super) fn at(lane: &Rc<Lane>, intents: Intents) -> anyhow::Result<Self> {
        Ok(Self { lane: Rc::clone(lane), method: Rc::new(lane.method(PATH)?), intents })
    }
}

impl Caller for Buyer {
    async fn call(&mut self, transfer: &Transfer) -> AttemptResult {
        buy(&self.lane, &self.method, self.intents, transfer).await
    }
}

/// Sends the purchase that begins with a transfer, under that transfer's key.
pub(super) async fn buy(
    lane: &Lane,
    method: &MethodHead,
    intents: Intents,
    transfer: &Transfer,
) -> AttemptResult {
    let [debit, credit] = [transfer.debit, transfer.credit]
        .map(|id| intents.number(id).expect("it is an account of the run"));
    let buyer = transfer.debit.to_string();
    let legs = intents.purchase(Wanted { debit, credit, amount: transfer.amount }).map(|leg| {
        let units_minor = i64::try_from(leg.amount).expect("a small number");
        v1::TransactionLeg {
            debit_account: buyer.clone(),
            credit_account: intents.account(leg.credit).to_string(),
            amount: Some(v1::Money { currency_code: CURRENCY.to_owned(), units_minor }),
            up_to: false,
        }
    });
    let request = v1::CreateTransactionRequest {
        idempotency_key: String::from_utf8_lossy(&transfer.key).into_owned(),
        legs: legs.into(),
        ..Default::default()
    };
    match lane.call(method, encoded(&request)).await {
        Ok(answer) => PostedAnswer::decode(answer)
            .map_or_else(|_| AttemptResult::nothing(), AttemptResult::from),
        Err(why) => AttemptResult::no_answer(&why),
    }
}
