//! Fresh idempotency keys.

use std::sync::{LazyLock, Mutex};
use std::time::Duration;

use uuid::{ContextV7, Timestamp, Uuid};

/// Keeps the keys that this process makes within one millisecond in order.
static SEQUENCE: Mutex<ContextV7> = Mutex::new(ContextV7::new());

/// The last 32 bits of a key are random, and order nothing.
const MARK_FROM: usize = 28;

/// How this process ends the keys that it invents, which tells them from those that a caller has chosen.
static MARK: LazyLock<String> = LazyLock::new(|| new_key().split_off(MARK_FROM));

/// Generates an idempotency key: a UUIDv7 with the current time.
#[must_use]
pub fn new_key() -> String {
    let now = Duration::from_millis(runtime::wall_ms());
    Uuid::new_v7(Timestamp::from_unix(&SEQUENCE, now.as_secs(), now.subsec_nanos())).to_string()
}

/// The key of a payment whose caller gives none.
pub(crate) fn invented_key() -> String {
    let mut key = new_key();
    key.replace_range(MARK_FROM.., &MARK);
    key
}

pub(crate) fn is_invented(key: &str) -> bool {
    key.get(MARK_FROM..) == Some(MARK.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_distinct_ordered_and_carry_the_wall_clock() {
        let before = runtime::wall_ms();
        let keys: Vec<String> = (0..1_000).map(|_| new_key()).collect();
        assert!(keys.is_sorted_by(|one, next| one < next));
        let made = wire::convert::key(&keys[0]).unwrap().time().unwrap();
        assert!((before..=runtime::wall_ms()).contains(&made.0), "{made:?}");
    }
}
