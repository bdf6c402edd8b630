//! A call that creates an order and pays it.

use ledger::{AccountId, Amount, Command, HoldId, Operation, OrderId, Request, ScopedKey, codec};
use products::credit::order as credit;
use products::customer;

use super::answers::Made;
use super::payments::derived;
use super::requests::{Intent, intent};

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

/// Asks for a turn of the call that `pay` belongs to, on behalf of `key`: its own, that of the other scope, or a spare of either.
///
/// It posts a hold that cannot exist, so it changes nothing, at any feature level. But the ledger stores the rejection, and answers
/// `KEY_REUSED` when another key asks for the same turn.
#[must_use]
pub fn turn(pay: &Request, payer: AccountId, number: usize, key: &ScopedKey) -> Intent {
    let turn = derived(b"paycore/turn", &[pay.key.to_u128(), payer.to_u128(), number as u128]);
    let command = Command::Post {
        hold: HoldId::in_slot(turn.to_u128(), payer.slot()),
        amount: Amount::from_minor(1).ok().filter(|_| key.key == pay.key),
        release_rest: key.operation == Operation::Transfer,
    };
    intent(turn, pay.tenant, command)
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
