//! A stand-in for a debt that is 30 days old, since a run lasts seconds.
//!
//! It is an order that reports one default to a score, with the message that a service order sends.
//! It takes the kind of bookmarks, which no workload uses. All other rules are the production ones.

use ledger::Feature;
use ledger::{
    Amount, Command, Currency, Effect, EventRules, Guard, Hold, HoldChange, Input, Order, OrderId,
    OrderKind, Payout, Posted, Posting, Present, Product, Products, Rejection, Report, Slot, Step,
    SubKind, TransferId, Trigger, codec,
};
use products::{Business, score};

const KIND: OrderKind = OrderKind::Sub(SubKind::Bookmark);

/// The command that makes a debt of `minor` minor units default. `number` must be unique in the
/// run.
pub(crate) fn default(record: OrderId, minor: u64, number: u64, slot: Slot) -> Command {
    let mut terms = Vec::new();
    codec::put_hot(&(record, minor), &mut terms);
    let order = OrderId::of_kind(KIND, u128::from(number) << 80, slot);
    Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] }
}

struct Debts;

impl Product for Debts {
    fn decide(
        &self,
        _: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let Trigger::Made { terms, .. } = trigger else { return Err(Rejection::InvalidCommand) };
        let (record, amount) = codec::get_hot(terms).expect("a client encoded it");
        let message = score::Message::Defaulted { at: present.now, amount };
        Ok(Step::END.with(Effect::Send(record, message.encode())))
    }

    fn level(&self, _: Input<'_>) -> u32 {
        Feature::PayScore.level()
    }
}

/// The product registry of a simulated node.
#[derive(Debug)]
pub(crate) struct WithDebts;

impl Products for WithDebts {
    fn product(&self, kind: OrderKind) -> Option<&dyn Product> {
        if kind == KIND { Some(&Debts) } else { Business.product(kind) }
    }

    fn guard(&self) -> Option<&dyn Guard> {
        Business.guard()
    }
}

#[deny(clippy::missing_trait_methods, reason = "a default would replace a production rule")]
impl EventRules for WithDebts {
    fn event_level(&self, event: &[u8]) -> u32 {
        Business.event_level(event)
    }

    fn is_last(&self, event: &[u8]) -> bool {
        Business.is_last(event)
    }

    fn done(&self, command: &Command, posted: Posted, order: Option<&Order>) -> Vec<Report> {
        Business.done(command, posted, order)
    }

    fn received(&self, order: OrderId, payout: Payout) -> Option<Report> {
        Business.received(order, payout)
    }

    fn derives_received(&self, order: OrderId) -> bool {
        Business.derives_received(order)
    }

    fn not_received(&self, order: OrderId, payout: Payout) -> Option<Report> {
        Business.not_received(order, payout)
    }

    fn fraud_requested(&self, request: &ledger::directory::FraudReport) -> Option<Report> {
        Business.fraud_requested(request)
    }

    fn held(&self, hold: &Hold, change: HoldChange, amount: Amount) -> Option<Report> {
        Business.held(hold, change, amount)
    }

    fn transaction(
        &self,
        id: TransferId,
        state: ledger::TransactionState,
        payer: ledger::AccountId,
    ) -> Option<Report> {
        Business.transaction(id, state, payer)
    }

    fn posted(&self, posting: &Posting, transfer: TransferId) -> Vec<u8> {
        Business.posted(posting, transfer)
    }
}
