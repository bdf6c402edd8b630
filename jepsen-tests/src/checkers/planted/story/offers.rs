//! Builds histories of offers.

use super::Story;
use crate::history::{Answer, Call, Done, LineKind, OfferSeen, OfferStage};

impl Story {
    /// The total of the open offers.
    pub(super) fn offered(&self) -> i64 {
        let open = self.offers.values().filter(|seen| seen.stage == OfferStage::Open);
        open.map(|seen| seen.amount).fold(0, i64::saturating_add)
    }

    pub(in super::super) fn offer(&mut self, id: &str, from: &str, to: &str, amount: i64) {
        let (offer, from, to) = (id.to_owned(), from.to_owned(), to.to_owned());
        let name = self.name();
        self.line((&from, "offers"), &name, amount.saturating_neg(), LineKind::Order);
        let call = Call::Offer { id: offer.clone(), from: from.clone(), to: to.clone(), amount };
        self.done_of_offers(call, Answer::Offer);
        let seen = OfferSeen { offer, from, to, amount, stage: OfferStage::Open };
        self.offers.insert(id.to_owned(), seen);
    }

    pub(in super::super) fn accept(&mut self, id: &str, offer: &str) {
        let Some(OfferSeen { to, amount, .. }) = self.offers.get(offer).cloned() else { return };
        let name = self.name();
        self.line((&to, "offers"), &name, amount, LineKind::Order);
        self.offer_is(offer, OfferStage::Accepted);
        let (id, offer) = (id.to_owned(), offer.to_owned());
        self.done_of_offers(Call::Accept { id, offer, user: to }, Answer::Accept);
    }

    pub(in super::super) fn return_offer(&mut self, id: &str, offer: &str) {
        let Some(OfferSeen { from, amount, .. }) = self.offers.get(offer).cloned() else { return };
        let name = self.name();
        self.line((&from, "offers"), &name, amount, LineKind::Order);
        self.offer_is(offer, OfferStage::Returned);
        let (id, offer) = (id.to_owned(), offer.to_owned());
        self.done_of_offers(Call::ReturnOffer { id, offer }, Answer::ReturnOffer);
    }

    pub(in super::super) fn not_accepted(&mut self, id: &str, offer: &str, user: &str, code: &str) {
        let (id, offer, user) = (id.to_owned(), offer.to_owned(), user.to_owned());
        let process = self.begin(Call::Accept { id, offer, user });
        self.fail(process, true, code);
    }

    /// Changes an offer's state without a call.
    pub(in super::super) fn offer_is(&mut self, offer: &str, stage: OfferStage) {
        if let Some(seen) = self.offers.get_mut(offer) {
            seen.stage = stage;
        }
    }

    pub(in super::super) fn read_offer(&mut self, offer: &str) {
        let Some(seen) = self.offers.get(offer).cloned() else { return };
        let process = self.begin(Call::ReadOffer { offer: offer.to_owned() });
        self.ok(process, Answer::ReadOffer(seen));
    }

    fn done_of_offers(&mut self, call: Call, answer: fn(Done) -> Answer) {
        let process = self.begin(call);
        let done = Done { transfer: self.name(), replayed: false };
        self.ok(process, answer(done));
    }
}
