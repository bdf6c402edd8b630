//! Workloads for customer identities and risk decisions.

use futures::future::join;
use ledger::{
    AccountId, Amount, Command, Currency, Deferral, Deferred, Limit, Rejection, Request, TenantId,
};
use products::customer::{self, Action, Identity, Owner, Payment, Way};
use wire::convert::customer_of;

use super::Client;
use crate::accounts;
use crate::work::Work;

/// In minor units: the balance of each of an owner's accounts, the owner's daily limit, and each
/// payment.
const GIVEN: u64 = 100;
const DAY_MAX: u64 = 50;
const PAID: u64 = 10;

/// Payments per account. One account's stay within the limit, but both together exceed it.
const TRIES: usize = 4;

impl Client {
    /// Two accounts of one owner pay at once, against a shared limit.
    pub(super) async fn pay_as_one_owner(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let (slot, owner) = (self.account().slot(), Owner(self.fresh_number().into()));
        let mut payments = Vec::new();
        for _ in 0..2 {
            let Some((account, other)) = self.open_spare(slot, GIVEN).await else { return };
            let order = customer_of(TenantId(0), account);
            self.make(order, customer::Terms { account }.encode()).await;
            let identity = Identity { class: 2, is_name_checked: true, is_face_checked: false };
            self.ask_customer(account, Action::IdentifyAs(identity, owner)).await;
            self.ask_customer(account, Action::Limit(Some(DAY_MAX))).await;
            let action = pay(other, PAID).encode();
            payments.extend(vec![Command::Act { order, action }; TRIES]);
        }
        let payments = payments.into_iter().map(|command| self.request(command)).collect();
        let told = self.all_at_once(payments).await;
        let exceeded = Err(Rejection::LimitExceeded { left: 0, limit: Limit::User });
        let paid = told.iter().flatten().fold(0, |sum: u64, _| sum.saturating_add(PAID));
        let fits = paid == DAY_MAX && told.iter().all(|told| told.is_ok() || *told == exceeded);
        self.expect(fits, || format!("I8: {owner:?} may pay {DAY_MAX}, but got {told:?}"));
        self.oracle().ended(Work::Owner, "over-limit");
    }

    /// Two gateways defer a transfer at once for a risk decision. It is then allowed under the same
    /// key.
    pub(super) async fn wait_for_verdict(&mut self) {
        if self.session.is_sdk() {
            return;
        }
        let leg = self.leg();
        let transfer = self.request(accounts::transfer(leg));
        let deferral = self.session.rng.pick(&[Deferral::Challenge, Deferral::Review]);
        let (payer, deferral, key) = (leg.debit, deferral.expect("there are two"), transfer.key);
        let deferred = Deferred { payer, deferral, key, order: None, amount: Some(leg.amount) };
        let defer = Request { command: Command::Defer(Box::new(deferred)), ..transfer.clone() };
        let mut other = self.session.clone();
        let _same = join(self.session.ask(defer.clone()), other.ask(defer)).await;
        let allowed = transfer.allowed(self.session.rng.happens(200));
        if self.all_at_once(vec![allowed; 2]).await.iter().all(Result::is_ok) {
            self.oracle().ended(Work::Risk, "allowed");
        }
    }
}

/// A customer payment of `minor` minor units.
pub(super) fn pay(payee: AccountId, minor: u64) -> Action {
    let (amount, currency) =
        (Amount::from_minor(minor).expect("the amount is positive"), Currency::CNY);
    let (way, is_confirmed, from, until) = (Way::Online, false, None, None);
    Action::Pay(Payment { payee, amount, currency, way, is_confirmed, from, until })
}
