//! Keeps a key that an earlier release has stored from paying twice.
//!
//! Most requests have had one fingerprint in all their forms, so the ledger replays them. These have not:
//!
//! | Request | What an earlier release did | What a retry does |
//! | --- | --- | --- |
//! | An envelope | Created it on the shard that its key selects, and paid it in a second request | Pays or replays that envelope |
//! | A transaction of several payers | Did not record the order of its legs | Looks for it under each of the other payers |
//! | A payment after a credential took its key | Gave each kind of caller its own spare key | Finds that spare |

use std::collections::BTreeSet;

use futures::future::try_join_all;
use ledger::{AccountId, Key, Operation, Rejection, ScopedKey, TransactionLeg};
use runtime::Instant;
use tonic::Status;
use wire::convert::{Intent, NewOrder};

use super::call::Sender;
use super::error::Written;
use super::pipeline::Writer;
use crate::reads::Reads;

impl Writer {
    /// Replays a call that took this form, or else answers `KEY_REUSED`. Only requests whose keys are
    /// already used are sent, so nothing changes.
    pub(super) async fn replay(
        &self,
        NewOrder { make, pay }: NewOrder,
        deadline: Instant,
    ) -> Written {
        if !self.is_sent(Some(&pay), deadline).await? {
            return Err(Rejection::KeyReused.into());
        }
        // Only the creation's fingerprint covers the terms. A denied payment has no creation.
        if self.is_sent(make.as_ref(), deadline).await?
            && let Some(make) = make
        {
            self.send(make, deadline).await?;
        }
        self.send(pay, deadline).await
    }

    pub(super) async fn is_sent(
        &self,
        intent: Option<&Intent>,
        deadline: Instant,
    ) -> Result<bool, Status> {
        let Some(intent) = intent else { return Ok(false) };
        self.reads.is_known(&intent.request.scoped_key(), deadline).await
    }
}

impl Reads {
    /// The legs of each transaction that `key` has made under another payer of the `listed` ones.
    pub(super) async fn made_under_other_payers(
        &self,
        key: ScopedKey,
        listed: &[TransactionLeg],
        deadline: Instant,
    ) -> Result<Vec<Vec<TransactionLeg>>, Status> {
        let payers: BTreeSet<AccountId> = listed.iter().map(|leg| leg.debit).collect();
        let reader = self.transfers(key.tenant, deadline);
        let others = payers.into_iter().map(AccountId::to_u128).filter(|it| *it != key.subject);
        let asks: Vec<_> =
            others.map(|subject| reader.made_legs(ScopedKey { subject, ..key })).collect();
        Ok(try_join_all(asks).await?.into_iter().flatten().collect())
    }

    /// The sender's own spare of a key, if it is in use. An action that now counts as a payment may have taken it.
    pub(super) async fn used_spare(
        &self,
        key: ScopedKey,
        sender: Sender,
        deadline: Instant,
    ) -> Result<Option<Key>, Status> {
        let own = key.spare(sender.credential);
        let is_used = key.operation != Operation::Transfer && self.is_known(&own, deadline).await?;
        Ok(is_used.then_some(own.key))
    }
}
