//! No autopay goes on naming a card that was unbound, or marked as another person's.

use ledger::{Effect, Order, Step, codec};

use crate::customer::Autopay;
use crate::customer::body::{Body, encode};
use crate::model::card::CardId;

impl Body {
    pub(in crate::customer) fn owns_card(&self, card: CardId) -> bool {
        self.card(card).is_some_and(|card| !card.is_others)
    }
}

/// Completes a step of a record that may have lost a card.
pub(in crate::customer) fn release_lost_cards(step: Step, record: &Order) -> Step {
    let Some(Ok(mut after)) = step.body.as_deref().map(codec::get_hot::<Body>) else { return step };
    let mut before = Body::of(record).cards.into_iter();
    let Some(lost) = before.find(|card| !card.is_others && !after.owns_card(card.id)) else {
        return step;
    };
    for Autopay { schedule, .. } in &mut after.autopays {
        schedule.or_card = schedule.or_card.filter(|card| *card != lost.id);
    }
    Step { body: Some(encode(&after)), ..step }.with(Effect::TellLines(after.account))
}
