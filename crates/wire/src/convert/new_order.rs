//! A call that creates an order and pays it.

use ledger::{Command, OrderId, codec};
use products::credit::order as credit;
use products::customer;

use super::answers::Made;
use super::requests::Intent;

/// The two requests that create an order and then pay it, in this order and under the same key.
/// Each is safe to repeat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewOrder {
    /// Creates the order. `None` if `pay` does both.
    pub make: Option<Intent>,
    /// Pays the order. Its outcome is the outcome of the whole call.
    pub pay: Intent,
}

impl NewOrder {
    /// The id that `make` creates.
    #[must_use]
    pub fn id(&self) -> Option<OrderId> {
        Some(OrderId::from_u128(self.make.as_ref()?.request.command.subject()))
    }

    /// The same call, for an order with the [spare id](OrderId::spare).
    #[must_use]
    pub fn into_spare(mut self) -> Self {
        let Some(spare) = self.id().map(OrderId::spare) else { return self };
        for intent in self.make.iter_mut().chain([&mut self.pay]) {
            intent.redirect(spare);
        }
        self
    }
}

impl Intent {
    /// Makes the request create or pay `to`, in place of its own order.
    pub(super) fn redirect(&mut self, to: OrderId) {
        match self.request.command.bare_mut() {
            Command::Make { order, .. } => *order = to,
            Command::Transfer { credit, .. } => *credit = to.payee(),
            Command::Act { order, action } if credit::is_line(*order) => {
                if let Some((credit::Action::Pay(mut purchase), unit)) =
                    credit::Action::read(action)
                {
                    purchase.payee = to.payee();
                    *action = credit::Action::Pay(purchase).encode_in(unit);
                }
            }
            Command::Act { action, .. } => {
                if let Ok(customer::Action::Pay(mut payment)) = codec::get_hot(action) {
                    payment.payee = to.payee();
                    *action = customer::Action::Pay(payment).encode();
                }
            }
            _ => {}
        }
        self.made = self.made.map(|made| match made {
            Made::Envelope(_) => Made::Envelope(to.into()),
            Made::Offer(_) => Made::Offer(to.into()),
            Made::Charge(_) => Made::Charge(to.into()),
            other => other,
        });
    }
}
