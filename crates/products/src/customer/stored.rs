//! The bytes of a customer's record, and of the notes that its orders keep for it.

use super::body::Body;
use super::counters::Origin;
use crate::stored::{Version2, layout};

layout! {
    Body { owner, account, level, day_max, cards, autopays, counters, password, identity }
    then { cycles, reminders }
    then { shown_until }
    then Version2 { wallet, card_state }
    then { preferred_sources }
    then { consents }
    then { access }
    numbered { 1: unbound_marks, 3: findings, 10: handles, 15: household, 20: card_funding, 21: ended_mandates, 22: device_keys, 23: payout_lost_at, 24: debit_lost_at, 30: methods, 31: return_url_set_at, 32: unconfirmed, 40: password_replaced_at, 45: prepaid, 50: profile, 51: stops }
}

layout! {
    Origin {}
    then { attempt }
    then { portion }
    then { requester }
}
