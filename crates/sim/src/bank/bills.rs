//! What cards owe. A card's bill is the same whenever it is asked for, and whoever has bound it.

use ledger::Order;
use products::BusinessDate;
use products::ExternalResult;
use products::customer::{self, Action, Bill, CardId};
use runtime::simulated;

use super::{ANSWER_MS, BY_ITSELF, Bank, UNTOLD};

/// How many days before a bill is due customers want to be reminded.
pub(crate) const NOTICE_DAYS: u8 = 3;

/// The card whose bill is due on the last day of that notice.
pub(crate) const NEAR: CardId = CardId(6);

/// That, one whose bill is due a day later, and one that is repaid: each with what the bank calls it.
pub(crate) const CARDS: [(CardId, &str); 3] =
    [(NEAR, "bill_near"), (CardId(7), "bill_later"), (CardId(8), "bill_repaid")];

/// All that a card asks for which is repaid by itself, and the least, in minor units.
pub(crate) const AUTOPAID: (u64, u64) = (90, 20);

impl Bank {
    /// What it asks for a card, by what it calls that. A run lies within one day.
    pub(crate) fn bill(&self, token: &str) -> Bill {
        let today = BusinessDate::at(self.due());
        let days = u32::from(NOTICE_DAYS).saturating_add((token == "bill_later").into());
        let (full, minimum) = if token == "bill_repaid" {
            (0, 0)
        } else if token.starts_with(BY_ITSELF) {
            AUTOPAID
        } else {
            (120_000, 12_000)
        };
        Bill { full, minimum, due: today.plus_days(days) }
    }

    /// Runs a leader's errand for a customer: the bank is asked for his cards' bills, and sends most of them.
    pub(crate) async fn send_bills(self, record: &Order) -> Vec<ExternalResult> {
        let mut heard = Vec::new();
        for (card, asked_at) in customer::bills(record) {
            let (pause, is_untold) = {
                let rng = &mut self.lock().rng;
                (rng.time(0, ANSWER_MS), rng.happens(UNTOLD))
            };
            simulated::sleep(pause).await;
            let name = format!("bill {} {} {}", record.id, card.id, asked_at.0);
            let action = Action::Owes(card.id, self.bill(&card.token)).encode();
            let key = wire::convert::key(&name).ok().filter(|_| !is_untold);
            heard.extend(key.map(|key| ExternalResult { action, key }));
        }
        heard
    }
}
