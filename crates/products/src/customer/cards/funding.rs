//! Whether a card is a credit card or a debit card.

use bincode::{Decode, Encode};
use ledger::Time;

use crate::customer::body::Body;
use crate::model::card::CardId;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum CardFunding {
    Credit,
    Debit,
}

impl CardFunding {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Credit => "credit",
            Self::Debit => "debit",
        }
    }

    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Credit, Self::Debit].into_iter().find(|funding| funding.name() == name)
    }
}

impl Body {
    /// `None` if the card's bank has not reported it.
    #[must_use]
    pub fn card_funding(&self, card: CardId) -> Option<CardFunding> {
        self.card_funding.get(&card).copied()
    }

    /// Keeps only the cards that are bound or being verified, which bounds the map.
    pub(super) fn set_card_funding(&mut self, card: CardId, funding: CardFunding, now: Time) {
        let pending = self.verification(now).map(|pending| pending.card.id);
        self.card_funding.insert(card, funding);
        self.card_funding
            .retain(|id, _| pending == Some(*id) || self.cards.iter().any(|card| card.id == *id));
    }
}
