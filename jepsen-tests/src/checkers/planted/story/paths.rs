//! Builds histories of envelope views, of the device key of `a`, and of the feed.

use super::Story;
use crate::history::{Answer, Call, DEVICE_KEY_NOT_FOUND, Done, EnvelopeSeen, Event, FeedLine};

impl Story {
    /// A view that shows the envelope after `change`.
    pub(in super::super) fn view(&mut self, env: &str, change: fn(&mut EnvelopeSeen)) {
        let Some(mut seen) = self.envelopes.get(env).cloned() else { return };
        change(&mut seen);
        let process = self.begin(Call::ViewEnvelope { env: env.to_owned() });
        self.ok(process, Answer::ViewEnvelope(seen));
    }

    pub(in super::super) fn signed(&mut self, id: &str, is_paid: bool) {
        if let Some(Event::Meta(meta)) = self.events.first_mut() {
            meta.signers.insert("a".to_owned());
        }
        let (id, from, to) = (id.to_owned(), "a".to_owned(), "b".to_owned());
        let process = self.begin(Call::Spend { id, from, to, amount: 1, is_scanned: false });
        if is_paid {
            let transfer = self.move_money("a", "b", 1);
            self.ok(process, Answer::Spend(Done { transfer, replayed: false }));
        } else {
            self.fail(process, true, DEVICE_KEY_NOT_FOUND);
        }
    }

    pub(in super::super) fn revoke(&mut self) {
        let (id, account) = ("revoke".to_owned(), "a".to_owned());
        let process = self.begin(Call::RevokeDevice { id, account, by_password: false });
        let done = Done { transfer: self.name(), replayed: false };
        self.ok(process, Answer::RevokeDevice(done));
    }

    /// Delivers the lines at these places of both statements.
    pub(in super::super) fn feed(&mut self, places: &[usize]) {
        let mut delivered = Vec::new();
        for (account, lines) in &self.books {
            delivered.extend(places.iter().filter_map(|place| lines.get(*place)).map(|line| {
                let (account, transfer) = (account.clone(), line.transfer.clone());
                FeedLine { account, transfer, balance: line.balance }
            }));
        }
        let process = self.begin(Call::ReadFeed { part: 0, parts: 1 });
        self.ok(process, Answer::ReadFeed(delivered));
    }
}
