//! A transaction within one group: the joint step hands its messages over at once, so all shards
//! book it at its request's position.
//!
//! The shards run the same steps as for messages from a channel. As for a [direct
//! payment](crate::cross_shard), no message may be in flight between the coordinator and the
//! others, so that all of them are on the same side of every cut.

use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::protocol::batch::Request;
use crate::protocol::message::Annotated;
use crate::protocol::message::two_phase::Kind;
use crate::protocol::outcome::{Answer, RequestResult};

/// The ledgers of a joint step.
pub(super) trait Neighbours {
    fn with_fetched(&mut self, shard: u16) -> (&mut Ledger, &Fetched);

    fn ledger(&mut self, shard: u16) -> &mut Ledger {
        self.with_fetched(shard).0
    }
}

/// Applies a transaction's request on its coordinator, and runs the protocol to its end.
pub(super) fn apply(
    shards: &mut impl Neighbours,
    coordinator: u16,
    position: u16,
    request: &Request,
    fingerprint: u128,
    fetched: &Fetched,
) -> RequestResult {
    let own = shards.ledger(coordinator);
    own.output.direct = Some(Vec::new());
    let said = own.apply_once(position, request, fingerprint, fetched, None);
    let object = Annotated::Transfer(own.transfer_at(position));
    let stored =
        request.command.attachments().and_then(|_| own.recent.newest_child(object.parent()));
    let key = stored.and_then(|value| own.key_of_annotation(value));
    let mut annotation = stored.map(<[u8]>::to_vec);
    loop {
        let messages = shards.ledger(coordinator).output.direct.replace(Vec::new());
        let Some(messages) = messages.filter(|all| !all.is_empty()) else { break };
        let annotation = annotation.take();
        for (peer, message) in messages {
            let (other, its_records) = shards.with_fetched(peer);
            if let Some(annotation) = &annotation
                && !matches!(message.kind, Kind::Fence(..))
            {
                key.into_iter().for_each(|key| other.keys.keep(key));
                other.store_annotation(object, annotation);
            }
            if let Some(answer) =
                other.take_transaction(position, coordinator, message, its_records)
            {
                shards.ledger(coordinator).take_transaction(position, peer, answer, fetched);
            }
        }
    }
    let output = &mut shards.ledger(coordinator).output;
    output.direct = None;
    if said == (RequestResult::Later { replayed: false })
        && let Some((_, outcome)) = output.finals.pop_if(|(key, _)| *key == request.scoped_key())
    {
        return RequestResult::Now(Answer { outcome, replayed: false });
    }
    said
}
