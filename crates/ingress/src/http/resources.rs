//! The JSON of envelopes and accounts, written by hand because a batch reads thousands of them.
//!
//! It must equal the derived JSON. The test names every field, so a new one fails to compile there.

use std::collections::BTreeMap;

use prost_types::Timestamp;
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};
use wire::proto::v1;

/// A message as the HTTP API shows it.
pub(super) struct Shown<'a, T>(pub(super) &'a T);

/// Implements `Serialize` for a message from its members. One with a condition is otherwise left out.
macro_rules! object {
    ($it:ident: $type:ty { $($name:ident $(if ($shown:expr))?: $value:expr,)* }) => {
        impl Serialize for Shown<'_, $type> {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                let ($it, mut object) = (self.0, to.serialize_map(None)?);
                $($(if $shown)? {
                    object.serialize_entry(stringify!($name), &$value)?;
                })*
                object.end()
            }
        }
    };
}

object!(it: v1::Envelope {
    name: it.name,
    sender_account: it.sender_account,
    amount: it.amount.as_ref().map(Shown),
    share_count: it.share_count,
    split: word(it.split().as_str_name(), "ENVELOPE_SPLIT_"),
    state: word(it.state().as_str_name(), "ENVELOPE_STATE_"),
    remaining: it.remaining.as_ref().map(Shown),
    shares: Vec::from_iter(it.shares.iter().map(Shown)),
    expire_time: time(it.expire_time),
    position: it.position.as_ref().map(Shown),
    is_unfunded if (it.is_unfunded): it.is_unfunded,
    greeting if (!it.greeting.is_empty()): it.greeting,
    metadata if (!it.metadata.is_empty()): BTreeMap::from_iter(&it.metadata),
});

object!(it: v1::EnvelopeShare {
    account: it.account,
    amount: it.amount.as_ref().map(Shown),
    is_luckiest: it.is_luckiest,
});

object!(it: v1::Account {
    name: it.name,
    kind: word(it.kind().as_str_name(), "ACCOUNT_KIND_"),
    state: word(it.state().as_str_name(), "ACCOUNT_STATE_"),
    posted: it.posted.as_ref().map(Shown),
    held: it.held.as_ref().map(Shown),
    available: it.available.as_ref().map(Shown),
    version: it.version,
    create_time: time(it.create_time),
    freezes: Vec::from_iter(it.freezes.iter().map(Shown)),
    active_holds: it.active_holds,
    is_protected: it.is_protected,
    exact_kind if (!it.exact_kind.is_empty()): it.exact_kind,
    overdraft_limit if (it.overdraft_limit.is_some()): it.overdraft_limit.as_ref().map(Shown),
    wire_reference if (!it.wire_reference.is_empty()): it.wire_reference,
    position: it.position.as_ref().map(Shown),
    memo if (!it.memo.is_empty()): it.memo,
    metadata if (!it.metadata.is_empty()): BTreeMap::from_iter(&it.metadata),
});

object!(it: v1::Freeze {
    authority: word(it.authority().as_str_name(), "AUTHORITY_"),
    scope: word(it.scope().as_str_name(), "FREEZE_SCOPE_"),
});

object!(it: v1::Money {
    amount: it.units_minor,
    currency: it.currency_code,
});

object!(it: v1::Position {
    index: it.index,
    log_time: time(it.log_time),
});

fn word(value: &str, prefix: &str) -> String {
    value.strip_prefix(prefix).unwrap_or(value).to_ascii_lowercase()
}

fn time(time: Option<Timestamp>) -> String {
    transcode::time_text(time.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use serde_json::to_vec;
    use transcode::{AnyMessage, Audience, Json};
    use wire::convert::Metadata;

    use super::*;

    fn assert_redacts<T: prost::Name>(whole: &T, shown: &T) {
        let message = Audience::Customer.redact(AnyMessage::of(whole)).unwrap();
        assert_eq!(Json(message).to_vec(), Json::of(shown).to_vec());
    }

    #[test]
    fn it_equals_the_derived_json() {
        let money = |units_minor| Some(v1::Money { currency_code: "CNY".to_owned(), units_minor });
        let at = |nanos| Some(Timestamp { seconds: 1_800_000_000, nanos });
        let position = Some(v1::Position { index: u64::MAX, log_time: at(0) });
        for number in 0..20 {
            let is_full = number > 0;
            let text = |text: &str| text.repeat(is_full.into());
            let pairs = ["b", "a", "c"].map(|key| (text(key), text("\"福\"")));
            let metadata: Metadata = pairs.into_iter().filter(|_| is_full).collect();
            let share =
                v1::EnvelopeShare { account: text("r"), amount: money(1), is_luckiest: true };
            let envelope = v1::Envelope {
                name: text("n"),
                sender_account: text("s"),
                amount: money(2),
                share_count: 3,
                split: number,
                state: number / 2,
                remaining: money(0),
                shares: vec![share; is_full.into()],
                expire_time: at(5_000_000),
                position,
                is_unfunded: is_full,
                greeting: text("g"),
                metadata: metadata.clone(),
            };
            assert_eq!(to_vec(&Shown(&envelope)).unwrap(), Json::of(&envelope).to_vec().unwrap());
            let account = v1::Account {
                name: text("n"),
                kind: number,
                state: number,
                posted: money(-1),
                held: money(2),
                available: money(3),
                version: 4,
                create_time: at(5_000_000),
                freezes: vec![v1::Freeze { authority: number, scope: number }; is_full.into()],
                active_holds: 6,
                is_protected: is_full,
                exact_kind: text("k"),
                overdraft_limit: money(0).filter(|_| is_full),
                wire_reference: text("w"),
                position,
                memo: text("m"),
                metadata,
            };
            assert_eq!(to_vec(&Shown(&account)).unwrap(), Json::of(&account).to_vec().unwrap());
            // `reads.rs` hides these fields by hand.
            assert_redacts(
                &envelope,
                &v1::Envelope { metadata: Metadata::new(), ..envelope.clone() },
            );
            assert_redacts(&account, &v1::Account { metadata: Metadata::new(), ..account.clone() });
        }
    }
}
