//! The simulated card bills. A card's bill is the same on every request, for every customer.

use ledger::Order;
use products::BusinessDate;
use products::ExternalResult;
use products::customer::{self, Action, Bill, CardId};
use runtime::simulated;

use super::{ANSWER_MS, BY_ITSELF, Bank, UNTOLD};

/// How many days before the due date customers want a reminder.
pub(crate) const NOTICE_DAYS: u8 = 3;

/// The card whose bill is due on the last day of that notice.
pub(crate) const NEAR: CardId = CardId(6);

/// The cards and their tokens: [`NEAR`], one whose bill is due a day later, and one that is already
/// repaid.
pub(crate) const CARDS: [(CardId, &str); 3] =
    [(NEAR, "bill_near"), (CardId(7), "bill_later"), (CardId(8), "bill_repaid")];

/// The full and the minimum amount of an autopay card's bill, in minor units.
pub(crate) const AUTOPAID: (u64, u64) = (90, 20);

impl Bank {
    /// The bill of the card with this token. A run stays within one day.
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

    /// Performs a leader's external call for a customer's card bills. Some replies are lost.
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
