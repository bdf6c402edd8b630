//! Makes a transaction pay once, in whichever order a retry lists its legs.
//!
//! The ledger scopes a key by the first payer, and fingerprints the legs in order, because a leg may spend what an earlier one
//! brought. It refuses the key to the other payers. So the gateway sends every attempt in the order of the first one, and the ledger
//! replays it.
//!
//! | Can another order have another first payer? | The first order is |
//! | --- | --- |
//! | No | read from the transaction, after the ledger has answered `KEY_REUSED`. A batch keeps that answer. |
//! | Yes | written to a bookmark before the request is sent. Of two callers at once, only one can write it. |

use std::pin::pin;

use futures::future::{Either, select};
use ledger::{Rejection, ScopedKey, TransactionLeg};
use tonic::Status;
use wire::convert::{self, Intent, LegSet};

use super::Resolver;
use super::leg_indexes::note_renumbering;
use crate::reads::{ReadOptions, is_fence, read};
use crate::write::WriteError;

/// Whether the first payer depends on the order of the `listed` legs. Those of a split or an exchange always follow them.
pub(super) fn has_several_payers(intent: &Intent, listed: usize) -> bool {
    let first = intent.request.command.subject();
    intent.legs().iter().take(listed).any(|leg| leg.debit.to_u128() != first)
}

impl Resolver<'_> {
    /// The request with its `listed` legs in the order in which they were first sent under its key.
    pub(super) async fn in_first_order(
        &self,
        intent: Intent,
        listed: usize,
    ) -> Result<Intent, WriteError> {
        let key = intent.request.scoped_key();
        let (own, derived) = read(intent.legs().split_at_checked(listed))?;
        let mut legs = self.first_order(key, own, derived.len()).await?;
        legs.extend_from_slice(derived);
        let first = read(legs.first())?.debit;
        if first.to_u128() != key.subject {
            // A key keeps the outcome that it has (A4).
            if self.has_outcome(key).await? {
                return Ok(intent);
            }
            // The caller will look the key up under its own first payer.
            self.writer.write_once(convert::forward(&key, first), self.deadline).await?;
        }
        Ok(self.with_legs(intent, legs))
    }

    /// The request in the order of the transaction that `key` has made, if that has the same legs.
    pub(in crate::write) async fn as_made(
        &self,
        key: ScopedKey,
        mut intent: Intent,
    ) -> Result<Option<Intent>, Status> {
        let key = self.payment_key(key).await?;
        intent.request.key = key.key;
        let made = self.reads.transfers(key.tenant, self.deadline).made_legs(key).await?;
        let made = made.filter(|legs| LegSet::of(legs) == LegSet::of(intent.legs()));
        Ok(made.map(|legs| self.with_legs(intent, legs)))
    }

    /// A caller whose legs are put in another order must not name them by index later.
    fn with_legs(&self, intent: Intent, legs: Vec<TransactionLeg>) -> Intent {
        let first = (legs != intent.legs()).then_some(0);
        let intent = intent.with_legs(legs, self.router.shards());
        note_renumbering(first, intent)
    }

    async fn payment_key(&self, key: ScopedKey) -> Result<ScopedKey, Status> {
        self.reads.payment_key(key, self.grant.sender(), self.deadline).await
    }

    /// The read and the write share a round trip. What the read finds takes precedence, also in every retry, so a bookmark with
    /// another order does no harm.
    async fn first_order(
        &self,
        key: ScopedKey,
        listed: &[TransactionLeg],
        derived: usize,
    ) -> Result<Vec<TransactionLeg>, WriteError> {
        let reading = pin!(self.made_order(key, listed, derived));
        match select(reading, pin!(self.recorded_order(key, listed))).await {
            Either::Left((found, recording)) => match found? {
                Some(legs) => Ok(legs),
                None => recording.await,
            },
            Either::Right((recorded, reading)) => reading.await?.map_or(recorded, Ok),
        }
    }

    /// The order in which `key` has paid these legs under another of their payers. If it has paid other legs there, it is in use.
    async fn made_order(
        &self,
        key: ScopedKey,
        listed: &[TransactionLeg],
        derived: usize,
    ) -> Result<Option<Vec<TransactionLeg>>, WriteError> {
        let made = self.reads.made_under_other_payers(key, listed, self.deadline).await?;
        let (is_used, set) = (!made.is_empty(), LegSet::of(listed));
        for mut legs in made {
            legs.truncate(legs.len().saturating_sub(derived));
            if LegSet::of(&legs) == set {
                return Ok(Some(legs));
            }
        }
        // A key keeps the outcome that it has (A4).
        if !is_used || self.has_outcome(key).await? {
            return Ok(None);
        }
        // Legs that were cut to a balance differ from those that were sent. The ledger compares the requests, if their order leads to the key.
        let legs = self.recorded_order(key, listed).await?;
        let subject = read(legs.first())?.debit.to_u128();
        if self.has_outcome(ScopedKey { subject, ..key }).await? {
            Ok(Some(legs))
        } else {
            Err(Rejection::KeyReused.into())
        }
    }

    /// A fence is no outcome: the first attempt leaves one for each of its other payers.
    async fn has_outcome(&self, key: ScopedKey) -> Result<bool, Status> {
        let reply = self.reads.find_reply(&self.payment_key(key).await?, self.deadline).await?;
        Ok(reply.is_some_and(|it| !is_fence(it)))
    }

    /// Records this order of the legs, or returns the one that was recorded first.
    async fn recorded_order(
        &self,
        key: ScopedKey,
        legs: &[TransactionLeg],
    ) -> Result<Vec<TransactionLeg>, WriteError> {
        let set = LegSet::of(legs);
        if self.writer.write_once(set.record(&key, legs), self.deadline).await?.is_some() {
            return Ok(legs.to_vec());
        }
        let (id, options) = (set.bookmark(&key), ReadOptions::fresh(self.deadline));
        let (recorded, ..) = self.reads.order(key.tenant.into(), id, options).await?;
        Ok(read(set.arrange(&recorded))?)
    }
}
