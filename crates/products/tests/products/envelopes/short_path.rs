//! The short path of a claim leaves the same state as the general one.

use ledger::lists::Listing;
use ledger::{
    AccountId, AccountKind, Command, EventRules, Guard, Input, Order, OrderId, OrderKind, Payout,
    Posted, Present, Product, Products, Rejection, Report, Step, Trigger,
};
use products::Business;

use crate::world::World;

/// Envelopes without [`Product::new_share`].
#[derive(Debug)]
pub(crate) struct General;

fn envelopes() -> &'static dyn Product {
    Business.product(AccountKind::Envelope.into()).unwrap()
}

impl Product for General {
    fn decide(&self, order: &Order, on: Trigger<'_>, at: Present<'_>) -> Result<Step, Rejection> {
        envelopes().decide(order, on, at)
    }

    fn person(&self, order: Option<&Order>, input: Input<'_>) -> Option<AccountId> {
        envelopes().person(order, input)
    }

    fn level(&self, input: Input<'_>) -> u32 {
        envelopes().level(input)
    }

    fn recipients(&self, input: Input<'_>, each: &mut dyn FnMut(AccountId)) {
        envelopes().recipients(input, each);
    }

    fn listing(&self, order: &Order) -> Option<Listing> {
        envelopes().listing(order)
    }

    fn keeps_payer(&self) -> bool {
        true
    }
}

impl Products for General {
    fn product(&self, kind: OrderKind) -> Option<&dyn Product> {
        if kind == AccountKind::Envelope.into() { Some(self) } else { Business.product(kind) }
    }

    fn guard(&self) -> Option<&dyn Guard> {
        Business.guard()
    }
}

impl EventRules for General {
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
}

/// Replays a shard's log on both paths, at the first and the newest feature level.
pub(super) fn assert_is_the_general_one(shard: &World) {
    for level in [ledger::directory::LEVEL_FIRST, ledger::LEVEL_MAX] {
        let [mut short, mut general] = [&Business as &dyn Products, &General].map(|products| {
            let mut world = World::with_products(shard.ledger.books(), products);
            world.ledger.start_at_level(level).unwrap();
            world
        });
        for entry in shard.entries() {
            assert_eq!(short.append(entry.clone()), general.append(entry));
            assert_eq!(short.ledger.digest(), general.ledger.digest());
        }
    }
}
