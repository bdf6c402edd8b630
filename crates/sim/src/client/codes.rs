//! Payments by a merchant's printed code and by a payer's own, through the gateway's real services.
//!
//! The gateway creates a charge, pays it, and closes it if the payment is rejected. The clients check what a merchant relies on:
//! the charge's state agrees with the answer, and a payer's code pays once, and only while it is valid.

use futures::future::join_all;
use gateway::simulated::payment_code;
use ledger::{AccountId, AccountKind, Command, Currency, OrderId, Rejection, TenantId, Time};
use products::customer::{self, Payment, Way};
use runtime::simulated;
use wire::convert::{CODE, account_name, charge_name, collected_charge, customer_of, timestamp};
use wire::proto::v1;
use wire::proto::v1::ChargeState;
use wire::proto::v1::charges_server::Charges;
use wire::proto::v1::customers_server::Customers;

use super::Client;
use crate::gateways::{TARIFF, secret};
use crate::session::Session;
use crate::work::Work;

/// The largest payment, in minor units: half of the daily limit.
const PAYMENT_MAX: u64 = 25_000;

/// The shortest and longest validity of a payer's code, in milliseconds: about as long as merchants take.
const VALID_MS: (u64, u64) = (300, 4_000);

impl Client {
    /// A customer pays several merchants at once, often beyond the limit.
    pub(super) async fn pay_by_static_code(&mut self) {
        if !self.session.has_gateways() {
            return;
        }
        let payer = self.account();
        let payments = (0..self.session.rng.between(1, 4)).map(|_| {
            let request = v1::PayRequest {
                idempotency_key: format!("scan {}", self.fresh_number()),
                payer_account: account_name(payer),
                payee: format!("{CODE}{}", account_name(self.other_than(payer))),
                amount: Some(self.money(PAYMENT_MAX)),
                ..v1::PayRequest::default()
            };
            let mut session = self.session.clone();
            async move {
                if let Ok(posted) =
                    session.call(request, |api, call| Customers::pay(api, call)).await
                {
                    check_charge(&mut session, posted.resource, true).await;
                }
            }
        });
        join_all(payments.collect::<Vec<_>>()).await;
        if !self.session.is_sdk() && self.session.rng.happens(250) {
            self.pay_missing_charge(payer).await;
        }
    }

    /// Pays a charge that does not exist, so the money comes back and must not count against the limit.
    async fn pay_missing_charge(&mut self, payer: AccountId) {
        let slot = self.other_than(payer).slot();
        let payment = Payment {
            payee: self.order(AccountKind::Charge, slot).payee(),
            amount: self.amount(PAYMENT_MAX),
            currency: Currency::CNY,
            way: Way::StaticCode,
            is_confirmed: false,
            from: None,
            until: None,
        };
        let action = customer::Action::Pay(payment).encode();
        let request = self.request(Command::Act { order: customer_of(TenantId(0), payer), action });
        self.session.ask_or_give_up(vec![request]).await;
    }

    /// Several merchants scan one payer's code. It pays one of them, unless it has expired by then.
    pub(super) async fn collect_by_code(&mut self) {
        if !self.session.has_gateways() {
            return;
        }
        let payer = self.account();
        let shards = self.session.cluster.plan.shards;
        let shard = shards.shard(payer.slot());
        let valid_ms = self.session.rng.between(VALID_MS.0, VALID_MS.1);
        let until = self.oracle().floor(shard).time.plus_ms(valid_ms);
        simulated::sleep(self.session.rng.time(0, 1_000)).await;

        let scans = (0..self.session.rng.between(2, 4)).map(|_| {
            let (request, charge) = self.scan(payer, until);
            let mut session = self.session.clone();
            async move {
                let answer =
                    session.call(request, |api, call| Charges::collect_charge(api, call)).await;
                check_charge(&mut session, charge_name(charge.into()), answer.is_ok()).await;
                (charge, answer)
            }
        });
        let answers = join_all(scans.collect::<Vec<_>>()).await;
        let paid = answers.iter().filter(|(_, answer)| answer.is_ok()).count();
        self.expect(paid <= 1, || format!("I6: one code of {payer:?} paid {paid} merchants"));
        for (charge, answer) in answers {
            let how = match answer {
                Ok(posted) => {
                    // A cross-shard payment is posted later than its debit.
                    let is_local = shards.shard(charge.slot()) == shard;
                    let (at, end) = (posted.post_time.unwrap_or_default(), timestamp(until));
                    self.expect(
                        !is_local || (at.seconds, at.nanos) < (end.seconds, end.nanos),
                        || format!("I12: a code of {payer:?} expired at {end}, and paid at {at}"),
                    );
                    "paid"
                }
                Err(code) if code != Rejection::CodeExpired.code() => "refused",
                Err(_) if paid > 0 => "used",
                Err(_) => "expired",
            };
            self.oracle().ended(Work::PaymentCode, how);
        }
    }

    /// A merchant's request for a scanned code, and the charge that it will create.
    fn scan(&mut self, payer: AccountId, until: Time) -> (v1::CollectChargeRequest, OrderId) {
        let request = v1::CollectChargeRequest {
            idempotency_key: format!("till {}", self.fresh_number()),
            merchant_account: account_name(self.other_than(payer)),
            amount: Some(self.money(PAYMENT_MAX / 5)),
            payment_code: payment_code(&secret(), payer, until),
            ..v1::CollectChargeRequest::default()
        };
        let payment = collected_charge(&request, TenantId(0), TARIFF, (payer, until));
        let create = payment.ok().and_then(|payment| payment.order.make).expect("a valid request");
        (request, OrderId::from_u128(create.request.command.subject()))
    }

    fn money(&mut self, most: u64) -> v1::Money {
        let units_minor = i64::try_from(self.amount(most).minor()).expect("a small amount");
        v1::Money { currency_code: "CNY".to_owned(), units_minor }
    }
}

/// After a final answer, a charge is paid if the answer said so, and otherwise cannot be paid any more.
async fn check_charge(session: &mut Session, name: String, is_paid: bool) {
    let request = v1::GetChargeRequest { name: name.clone(), stale_ok: false };
    let charge = session.call(request, |api, call| Charges::get_charge(api, call)).await;
    match (is_paid, charge.map(|charge| charge.state())) {
        (true, Ok(ChargeState::Paid | ChargeState::Settled))
        | (false, Ok(ChargeState::Closed) | Err(_)) => {}
        (_, state) => {
            let answer = if is_paid { "posted" } else { "rejected" };
            session.oracle.report_violation(format!(
                "I12: the payment was {answer}, but {name} is {state:?}"
            ));
        }
    }
}
