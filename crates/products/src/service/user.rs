//! One customer's use of one service.
//!
//! The conversion gate counts distinct customers, and 50,000 of them do not fit into one body. So
//! each has a small dormant order beside the service, which notifies the service of anything new
//! about that customer.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, Effect, Feature, Input, Order, OrderId, Present, Product, Rejection, Step, SubKind,
    Trigger, codec,
};

use super::monitor::Burst;
use super::terms::{decode, encode, hash};
use crate::event::service::AbnormalOrder;
use crate::stored::Version2;

/// A message from a service to a user's record.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub(super) enum Use {
    /// An order was admitted. `is_sampled` is set if the gray release counts it.
    Ordered { order: OrderId, customer: AccountId, risk_fund: u64, is_sampled: bool },
    /// An order was paid during the gray release.
    Paid,
}

impl Use {
    pub(super) fn send(self, service: OrderId, customer: AccountId) -> Effect {
        let bits = hash(&(b"paycore/user", service, customer));
        let record = OrderId::of_kind(SubKind::ServiceUser.into(), bits, service.slot());
        Effect::Send(record, encode(&self))
    }
}

/// A message from a user's record to its service.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub(super) enum Notice {
    NewUser,
    Conversion,
    Flag(AbnormalOrder),
}

#[derive(Clone, Copy, Debug, Default, Encode, Decode)]
struct User {
    version: Version2,
    is_sampled: bool,
    has_converted: bool,
    burst: Burst,
}

pub(crate) struct ServiceUsers;

impl Product for ServiceUsers {
    fn decide(
        &self,
        record: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let Trigger::Received { from, message } = trigger else {
            return Err(Rejection::InvalidCommand);
        };
        if from.product() != Some(SubKind::Service.into()) {
            return Err(Rejection::InvalidCommand);
        }
        // A new record has an empty body.
        let mut user: User = codec::get_hot(&record.body).unwrap_or_default();
        let mut notices = Vec::new();
        match decode(message)? {
            Use::Ordered { order, customer, risk_fund: amount, is_sampled } => {
                if is_sampled && !user.is_sampled {
                    user.is_sampled = true;
                    notices.push(Notice::NewUser);
                }
                if let Some(anomaly) = user.burst.add_order(present.now) {
                    notices.push(Notice::Flag(AbnormalOrder { order, customer, amount, anomaly }));
                }
            }
            Use::Paid if user.is_sampled && !user.has_converted => {
                user.has_converted = true;
                notices.push(Notice::Conversion);
            }
            Use::Paid => {}
        }
        let effects = notices.iter().map(|notice| Effect::Send(from, encode(notice))).collect();
        Ok(Step { effects, ..Step::new(encode(&user), None) })
    }

    fn level(&self, _: Input<'_>) -> u32 {
        Feature::Onboarding.level()
    }

    fn is_made_by_message(&self) -> bool {
        true
    }

    fn may_sleep(&self, _: &Order) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Messages wait in checkpoints. A tuple has the bytes of its fields, in their order.
    #[test]
    fn messages_keep_their_bytes() {
        let (order, customer) = (OrderId::from_u128(11), AccountId::from_u128(12));
        let ordered = Use::Ordered { order, customer, risk_fund: 13, is_sampled: true };
        let finding =
            AbnormalOrder { order, customer, amount: 13, anomaly: crate::service::Anomaly::Burst };
        assert_eq!(encode(&ordered), encode(&(0_u32, 11_u128, 12_u128, 13_u64, true)));
        assert_eq!(encode(&Use::Paid), encode(&1_u32));
        assert_eq!(encode(&Notice::NewUser), encode(&0_u32));
        assert_eq!(encode(&Notice::Conversion), encode(&1_u32));
        assert_eq!(encode(&Notice::Flag(finding)), encode(&(2_u32, finding)));
    }
}
