//! One shard with a service, and a stand-in for its orders that sends whatever a test gives it.

use ledger::{
    AccountKind, Books, Command, Currency, Effect, EventPlace, EventRules, Input, LEVEL_MAX, Order,
    OrderId, OrderKind, Outcome, Present, Product, Products, Rejection, Shards, Slot, Step,
    SubKind, TenantId, Trigger,
};
use products::service::{Admission, Body, Mode, Policy, ServiceEvent, Terms, record_id};
use products::{Business, EventKind};

use crate::scene::minor;
use crate::world::{World, account, request};

/// The real products, with the stand-in in the place of bookmarks.
#[derive(Debug)]
struct StandIn;

impl EventRules for StandIn {}

impl Products for StandIn {
    fn product(&self, kind: OrderKind) -> Option<&dyn Product> {
        if kind == SubKind::Bookmark.into() { Some(self) } else { Business.product(kind) }
    }
}

/// Sends each action to the service, and keeps the reply as its body.
impl Product for StandIn {
    fn decide(&self, _: &Order, trigger: Trigger<'_>, _: Present<'_>) -> Result<Step, Rejection> {
        let mut step = Step::new(Vec::new(), None);
        if let Trigger::Asked(message) = trigger {
            step.effects.push(Effect::Send(service(), message.to_vec()));
        } else if let Trigger::Received { message, .. } = trigger {
            step.body = Some(message.to_vec());
        }
        Ok(step)
    }

    fn level(&self, _: Input<'_>) -> u32 {
        LEVEL_MAX
    }
}

pub(super) fn service() -> OrderId {
    record_id(TenantId(0), account(0), "bikes")
}

fn stand_in() -> OrderId {
    OrderId::of_kind(SubKind::Bookmark.into(), 0, Slot::of(0))
}

pub(super) fn terms(licence: String) -> Terms {
    let policy = Policy { mode: Mode::DepositFree, threshold: 550, risk_cap: minor(10_000) };
    Terms { merchant: account(0), code: "bikes".into(), title: String::new(), licence, policy }
}

pub(super) struct Shard {
    pub(super) world: World,
    seen: EventPlace,
}

impl Shard {
    pub(super) fn new() -> Self {
        let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
        let mut shard =
            Self { world: World::with_products(books, &StandIn), seen: EventPlace::default() };
        shard.world.ledger.start_at_level(LEVEL_MAX).unwrap();
        let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
        shard.ask(Command::Open { account: account(0), currency, kind, opening: None }).unwrap();
        shard.make(stand_in(), Vec::new()).unwrap();
        shard
    }

    pub(super) fn make(&mut self, order: OrderId, terms: Vec<u8>) -> Outcome {
        self.ask(Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] })
    }

    pub(super) fn act(&mut self, action: Vec<u8>) -> Outcome {
        self.ask(Command::Act { order: service(), action })
    }

    pub(super) fn send(&mut self, message: Vec<u8>) -> Option<Admission> {
        self.ask(Command::Act { order: stand_in(), action: message }).unwrap();
        Admission::read(&self.world.order(&stand_in()).unwrap().body)
    }

    pub(super) fn body(&self) -> Body {
        Body::read(&self.world.order(&service()).unwrap()).unwrap()
    }

    pub(super) fn new_events(&mut self) -> Vec<ServiceEvent> {
        let mut events = Vec::new();
        for (place, event) in self.world.events(account(0), self.seen) {
            self.seen = place;
            if let Some(EventKind::Service(event)) = EventKind::read(&event.what) {
                events.push(event);
            }
        }
        events
    }

    fn ask(&mut self, command: Command) -> Outcome {
        let outcome =
            self.world.apply(vec![request(self.world.ledger.index(), command)])[0].outcome;
        while self.world.ledger.next_timer().is_some_and(|due| due <= self.world.at) {
            self.world.apply(Vec::new());
        }
        outcome
    }
}
