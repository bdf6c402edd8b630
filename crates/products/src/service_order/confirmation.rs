//! A service order from its creation to its confirmation or cancellation.
//!
//! A confirmation obtains in turn the customer's consent, a place among the customer's open orders,
//! the service's admission, the score's decision, and the deposit if that is not waived. The caller
//! waits for the last answer. A cancellation in the meantime wins, and a deposit in transit is
//! returned.

use ledger::{
    AccountId, AccountKind, Effect, Feature, FreezeScope, OrderId, Rejection, ServiceOrderState,
    SubKind,
};

use super::body::Stage;
use super::terms::{Action, Terms};
use super::transition::{Ruling, Transition};
use crate::event::service_order::Change;
use crate::feature::has_safeguards;
use crate::message::score::{Benefit, Decision, Gate};
use crate::message::service_order::{Parties, ToAuthorization};
use crate::model::ids::order_id;
use crate::score;
use crate::service::{self, Admit, Policy};

impl Transition<'_> {
    pub(super) fn create(&mut self) -> Ruling {
        let Terms { service, merchant, customer, ref out_order_no, .. } = self.body.terms;
        check_account(merchant)?;
        if self.order.id != order_id(self.order.tenant, merchant, out_order_no) {
            return Err(Rejection::InvalidCommand);
        }
        if service.product() != Some(SubKind::Service.into()) {
            return Err(Rejection::ServiceNotFound);
        }
        self.check_merchant()?;
        if merchant.slot() == self.order.id.slot() {
            self.effects.push(Effect::RequireOwner(merchant));
        }
        self.report(Change::Created);
        let Some(customer) = customer else { return Ok(()) };
        self.start_confirming(customer)?;
        self.join()
    }

    pub(super) fn confirm(&mut self, customer: AccountId) -> Ruling {
        if self.body.state(self.present.now) != ServiceOrderState::Created {
            return Err(self.wrong_state());
        }
        if self.body.stage != Stage::Created {
            return Err(Rejection::ConfirmationInProgress);
        }
        self.check_merchant()?;
        self.start_confirming(customer)?;
        self.ask_for_consent(&Action::Confirm(customer))
    }

    /// A merchant that cannot be paid starts no order. The customer's money would wait in the order,
    /// where no refund reaches it.
    fn check_merchant(&self) -> Ruling {
        let freeze = self.present.freeze(self.body.terms.merchant, self.order.tenant);
        if freeze == Some(FreezeScope::All) && self.present.has(Feature::FrozenServices) {
            return Err(Rejection::AccountFrozen);
        }
        Ok(())
    }

    fn start_confirming(&mut self, customer: AccountId) -> Ruling {
        check_account(customer)?;
        if customer == self.body.terms.merchant {
            return Err(Rejection::SameAccount);
        }
        let request = self.answer_later();
        self.body.stage = Stage::Confirming { customer, request, awaits_deposit: false };
        Ok(())
    }

    pub(super) fn join(&mut self) -> Ruling {
        let Terms { service, merchant, customer: named, risk_fund, .. } = self.body.terms;
        let parties = Parties { customer: self.customer()?, service, merchant };
        let join = if named.is_some() && self.present.has(Feature::ServiceOrderControls) {
            ToAuthorization::JoinUnconfirmed { parties, risk_fund }
        } else {
            ToAuthorization::Join { parties, needs_grant: named.is_some() }
        };
        self.tell_authorization(&join);
        Ok(())
    }

    pub(super) fn ask_service(&mut self) -> Ruling {
        let Terms { service, merchant, risk_fund, .. } = self.body.terms;
        let (currency, customer) = (self.order.currency, Some(self.customer()?));
        let admit = service::Message::Admit(Admit { merchant, currency, customer, risk_fund });
        self.effects.push(Effect::Send(service, admit.encode()));
        Ok(())
    }

    pub(super) fn ask_score(&mut self, policy: Policy) {
        let benefit = if self.body.terms.has_deposit() {
            Benefit::DepositWaiver
        } else {
            // Goods have a price, which the customer has confirmed. Only a service has an estimate.
            let has_price =
                self.body.terms.is_pay_later && has_safeguards(self.order.tenant, self.present);
            if !self.body.is_counted && !has_price {
                self.body.cap = policy.risk_cap.minor();
            }
            Benefit::PayLater
        };
        let gate = Gate { benefit, threshold: policy.threshold, amount: self.amount() };
        self.tell_score(score::Message::Gate(gate));
    }

    /// Only a customer who confirms in person pays a deposit.
    pub(super) fn scored(&mut self, decision: Decision) -> Ruling {
        let Stage::Confirming { awaits_deposit, .. } = &mut self.body.stage else {
            return Err(Rejection::InvalidCommand);
        };
        self.body.decision = Some(decision);
        if decision.refused.is_none() {
            return self.start_service(false);
        }
        if self.body.terms.has_deposit() && self.body.terms.customer.is_none() {
            *awaits_deposit = true;
            return self.ask_for_money(None);
        }
        self.refuse(Rejection::ScoreRefused);
        Ok(())
    }

    pub(super) fn start_service(&mut self, is_deposit_paid: bool) -> Ruling {
        self.answer(Ok(()));
        self.body.confirmed = Some((self.customer()?, self.present.now));
        (self.body.stage, self.body.is_deposit_paid) = (Stage::Confirmed, is_deposit_paid);
        self.report(Change::Confirmed { is_deposit_paid });
        Ok(())
    }

    /// Refuses a confirmation. The order can be confirmed again, unless it was created for a
    /// specific customer.
    pub(super) fn refuse(&mut self, why: Rejection) {
        self.answer(Err(why));
        if self.body.terms.customer.is_some() {
            return self.end(Stage::Revoked(Some(why)), Change::Revoked);
        }
        self.tell_authorization(&ToAuthorization::Leave);
        self.body.stage = Stage::Created;
    }

    pub(super) fn cancel(&mut self, reason: String) -> Ruling {
        use ServiceOrderState::{Completed, Confirmed, Created, Revoked};
        let state = self.body.state(self.present.now);
        if state == Completed && self.present.has(Feature::ServiceOrderControls) {
            self.check_unpaid()?;
        } else if !matches!(state, Created | Confirmed) {
            return Err(self.wrong_state());
        }
        self.answer(Err(Rejection::ServiceOrderState { state: Revoked }));
        self.return_deposit(0);
        self.lower_default(0);
        self.body.reason = reason;
        self.end(Stage::Revoked(None), Change::Revoked);
        Ok(())
    }
}

fn check_account(id: AccountId) -> Ruling {
    if AccountKind::reserves(id) || OrderId::of_payee(id).is_some() {
        return Err(Rejection::AccountNotFound);
    }
    Ok(())
}
