//! Creates an envelope at the position of the request that pays it.

use crate::apply::request::{Attempt, KeyUse};
use crate::feature::Feature;
use crate::history::cold::ColdName;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::key::ScopedKey;
use crate::orders::product::Input;
use crate::protocol::batch::{Creation, Request};
use crate::protocol::outcome::Answer;
use crate::protocol::rejection::Rejection;

impl Ledger {
    pub(super) fn missing_for_creation(
        &self,
        creation: &Creation,
        payment: &Request,
        may_be_cold: &impl Fn(&ScopedKey) -> bool,
        ask: &mut impl FnMut(ColdName),
    ) {
        self.missing_outcome(creation.scoped_key(payment), may_be_cold, ask);
        self.missing_order(creation.order, Input::Terms(&creation.terms), ask);
    }

    /// Applies a payment's creation. Returns the rejection, if the payment must not follow.
    #[inline(never)]
    pub(super) fn create_first(
        &mut self,
        payment: &Attempt<'_>,
        creation: &Creation,
        key_use: KeyUse,
    ) -> Option<Answer> {
        let refuse = |why| Some(Answer { outcome: Err(why), replayed: false });
        // Other orders can be dormant or answer later, which a shared position does not allow for.
        let is_envelope = creation.order.kind() == Some(AccountKind::Envelope);
        if !is_envelope || !self.has(Feature::LocalEnvelopes) {
            return refuse(Rejection::InvalidCommand);
        }
        // The key may have paid for an envelope on another shard, before the feature was in force.
        // Such a retry must not create a second one.
        if key_use == KeyUse::Taken {
            return refuse(Rejection::KeyReused);
        }
        // A denied send creates no envelope, and neither does its retry, whose terms would then be taken for the first attempt's.
        if key_use == KeyUse::Answered(Err(Rejection::RiskDenied)) && self.has(Feature::OtherScopes)
        {
            return None;
        }
        let (make, fingerprint) = creation.request(payment.request);
        let said = self.apply_once(payment.position, &make, fingerprint, payment.fetched, None);
        said.now().filter(|answer| answer.outcome.is_err())
    }
}
