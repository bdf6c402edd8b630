//! A card's mark as another person's outlives its binding.
//!
//! The record only remembers the mark. The gateway puts it back on a card that a session verifies,
//! because only a gateway has the number, and so its fingerprint under each secret.

use bincode::{Decode, Encode};
use ledger::{Feature, Present, Rejection};

use crate::customer::body::{Body, CARDS_MAX, Card};
use crate::model::card::CardId;

/// Maximum marks of unbound cards in a record. They take 1.6 KB.
const UNBOUND_MARKS_MAX: usize = 64;

/// A card that was marked as another person's. Its fingerprint finds it under another token or at
/// another bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::customer) struct Mark {
    card: CardId,
    fingerprint: Option<u128>,
}

impl Mark {
    fn of(card: &Card) -> Option<Self> {
        card.is_others.then_some(Self { card: card.id, fingerprint: card.fingerprint })
    }

    fn is_on(self, card: CardId, fingerprints: &[u128]) -> bool {
        self.card == card || self.fingerprint.is_some_and(|own| fingerprints.contains(&own))
    }
}

impl Body {
    /// Whether a card is marked as another person's, or was when it was unbound. `fingerprints` are
    /// those of its number under each secret.
    #[must_use]
    pub fn is_marked(&self, card: CardId, fingerprints: &[u128]) -> bool {
        self.marks().any(|mark| mark.is_on(card, fingerprints))
    }

    /// Whether a session may mark one more card. It leaves room for the tenant's marks.
    #[must_use]
    pub fn has_room_for_mark(&self) -> bool {
        self.marks().count() < UNBOUND_MARKS_MAX - CARDS_MAX
    }

    /// Refuses a new mark that could not outlive its binding.
    pub(in crate::customer) fn check_room_for_mark(
        &self,
        card: &Card,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let is_new = card.is_others && !self.is_marked(card.id, card.fingerprint.as_slice());
        let is_full = self.marks().count() >= UNBOUND_MARKS_MAX;
        if is_new && is_full && present.has(Feature::BoundedMemories) {
            return Err(Rejection::TooManyCards);
        }
        Ok(())
    }

    fn marks(&self) -> impl Iterator<Item = Mark> {
        self.cards.iter().filter_map(Mark::of).chain(self.unbound_marks.iter().copied())
    }

    /// Remembers the mark of a card that is about to be unbound.
    pub(in crate::customer) fn keep_mark(&mut self, card: CardId, present: Present<'_>) {
        let mark = self.card(card).and_then(Mark::of);
        self.unbound_marks.extend(mark.filter(|_| present.has(Feature::LastingCardMarks)));
        if self.unbound_marks.len() > UNBOUND_MARKS_MAX && !present.has(Feature::BoundedMemories) {
            self.unbound_marks.remove(0);
        }
    }

    /// A card that is bound again carries its own mark, or none.
    pub(in crate::customer) fn drop_mark(&mut self, card: &Card) {
        self.unbound_marks.retain(|mark| !mark.is_on(card.id, card.fingerprint.as_slice()));
    }
}
