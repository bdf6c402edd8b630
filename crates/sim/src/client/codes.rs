//! Paying by merchants' printed codes and by payers' own, as a gateway does it: a charge is made for each payment, and the payer's record pays that.

use futures::future::join_all;
use ledger::{AccountId, AccountKind, Command, Currency, Outcome, Rejection, TenantId, Time};
use products::customer::{self, Payment, Way};
use products::{Rate, merchant};
use runtime::simulated;
use wire::convert::{
    ChargeTariff, NewOrder, account_name, collected_charge, customer_of, given_up,
};
use wire::proto::v1;

use super::Client;
use crate::session::Session;
use crate::work::Work;

/// One payment at the most, in minor units: half of what a day allows.
const PAYMENT_MAX: u64 = 25_000;

/// For how long a payer's code is good at the least and at the most, in milliseconds: about as long as merchants take.
const GOOD_MS: (u64, u64) = (300, 4_000);

impl Client {
    /// Somebody pays several merchants at once, and often more than he may. One charge in ten is not there, and the money comes back.
    pub(super) async fn pay_by_static_code(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let payer = self.account();
        let order = customer_of(TenantId(0), payer);
        let _known = self.make(order, customer::Terms { account: payer }.encode()).await;
        let mut requests = Vec::new();
        for _ in 0..self.session.chance.between(1, 4) {
            let (merchant, amount) = (self.other_than(payer), self.amount(PAYMENT_MAX));
            let charge = self.order(AccountKind::Charge, merchant.bucket(self.asked.into()).slot());
            if !self.session.chance.happens(100) {
                let (fee, share_cap) = (Rate::ZERO, Rate::ZERO);
                let terms = merchant::Terms { merchant, amount, fee, share_cap }.encode();
                let _remembered = self.make(charge, terms).await;
            }
            let (payee, currency) = (charge.payee(), Currency::CNY);
            let (way, is_confirmed, from, until) = (Way::StaticCode, false, None, None);
            let payment = Payment { payee, amount, currency, way, is_confirmed, from, until };
            let action = customer::Action::Pay(payment).encode();
            requests.push(self.request(Command::Act { order, action }));
        }
        self.session.ask_or_give_up(requests).await;
    }

    /// Somebody shows his code, and several merchants read it. It pays one of them, unless it is too old by then.
    pub(super) async fn collect_by_code(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let payer = self.account();
        let order = customer_of(TenantId(0), payer);
        let _known = self.make(order, customer::Terms { account: payer }.encode()).await;
        let shards = self.session.cluster.plan.shards;
        let shard = shards.shard(payer.slot());
        let good_ms = self.session.chance.between(GOOD_MS.0, GOOD_MS.1);
        let until = self.oracle().floor(shard).time.plus_ms(good_ms);
        simulated::sleep(self.session.chance.time(0, 1_000)).await;

        let merchants = self.session.chance.between(2, 4);
        let orders: Vec<NewOrder> = (0..merchants).map(|_| self.read_code(payer, until)).collect();
        let collecting = orders.iter().map(|order| collect(self.session.clone(), order));
        for (order, outcome) in orders.iter().zip(join_all(collecting).await) {
            let how = match outcome {
                Ok(posted) => {
                    // What another shard has a part in has its outcome later than its effect.
                    let charge = order.make.as_ref().map(|make| make.request.command.subject());
                    let is_at_home =
                        charge.map(|id| shards.shard(ledger::Slot::of(id))) == Some(shard);
                    self.expect(!is_at_home || posted.at < until, || {
                        format!("I12: a code of {payer:?} was good until {until:?}, and {posted:?}")
                    });
                    "paid"
                }
                Err(Rejection::KeyReused) => "used",
                Err(Rejection::CodeExpired) => "expired",
                Err(_) => "refused",
            };
            self.oracle().ended(Work::PaymentCode, how);
        }
    }

    /// What a gateway makes of it when some merchant has read a code.
    fn read_code(&mut self, payer: AccountId, until: Time) -> NewOrder {
        let minor = self.amount(PAYMENT_MAX / 5).minor();
        let units_minor = i64::try_from(minor).expect("it is little");
        let asked = v1::CollectChargeRequest {
            idempotency_key: format!("till {}", self.fresh_number()),
            merchant_account: account_name(self.other_than(payer)),
            amount: Some(v1::Money { currency_code: "CNY".to_owned(), units_minor }),
            ..v1::CollectChargeRequest::default()
        };
        let tariff = ChargeTariff { fee: Rate::ZERO, share_cap: Rate::ZERO };
        let new = collected_charge(&asked, TenantId(0), tariff, (payer, until));
        new.expect("nothing is wrong with it").order
    }
}

/// Makes a charge, pays it, and closes it if that is refused.
async fn collect(mut session: Session, order: &NewOrder) -> Outcome {
    if let Some(make) = &order.make {
        session.ask(make.request.clone()).await?;
    }
    let paid = session.ask(order.pay.request.clone()).await;
    if let Some(close) = given_up(order).filter(|_| paid.is_err())
        && let Err(why) = session.ask(close.request).await
    {
        session.oracle.accuses(format!("I12: a code was told {paid:?}, and its charge {why:?}"));
    }
    paid
}
