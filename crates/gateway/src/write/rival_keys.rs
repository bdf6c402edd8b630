//! Keeps a request from running if the same key has run in a scope that the ledger cannot check with it.
//!
//! Reading such a *rival* key shows an earlier attempt, but not one that is still on its way. So the gateway *fences* the key: it
//! sends a request under it that the ledger always rejects. Either that gets `KEY_REUSED`, or the other attempt does.

use std::iter::once;

use futures::future::try_join_all;
use ledger::{
    AccountId, Amount, Command, Currency, Operation, OrderId, Rejection, Request, ScopedKey,
};
use runtime::Instant;
use wire::convert::Intent;

use super::error::WriteError;
use super::pipeline::Writer;

/// Requests of one batch that are checked at once, so that it cannot fill a shard's queue of reads.
pub(super) const AT_ONCE: usize = 64;

/// Why a key is fenced. A fence for one reason counts as a use of the key for the other. The requests are stored, and must never change.
#[derive(Clone, Copy, Debug)]
pub(super) enum Fence {
    MovedAlias = 1,
    OtherSource = 2,
}

/// A key under which the same call may have run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rival {
    pub(super) key: ScopedKey,
    /// `None` if the key is only read.
    pub(super) fence: Option<Fence>,
}

impl Fence {
    /// A payment to oneself, or an action that no product can decode. `None` for an operation that pays nobody.
    fn request(self, scoped: ScopedKey) -> Option<Intent> {
        let ScopedKey { key, subject, tenant, operation } = scoped;
        let (debit, number) = (AccountId::from_u128(subject), self as u8);
        let (amount, currency) = (Amount::from_minor(number.into()).ok()?, Currency::CNY);
        let command = if operation == Operation::Transfer {
            Command::Transfer { debit, credit: debit, amount, currency }
        } else if operation == Operation::Hold {
            let hold = wire::convert::derived_hold(tenant, key, debit);
            Command::Hold { debit, hold, credit: debit, amount, currency, timeout_ms: 1 }
        } else if operation == Operation::Act {
            Command::Act { order: OrderId::from_u128(subject), action: vec![u8::MAX, number] }
        } else {
            return None;
        };
        Some(Intent::from(Request { key, tenant, command }))
    }
}

impl Writer {
    /// The first rival that is in use, unless `own` is in use too: a key keeps the outcome that it has (A4).
    pub(super) async fn used_rival(
        &self,
        own: ScopedKey,
        rivals: &[Rival],
        deadline: Instant,
    ) -> Result<Option<ScopedKey>, WriteError> {
        let asks: Vec<_> = rivals.iter().map(|rival| self.is_used(*rival, deadline)).collect();
        let are_used = try_join_all(asks).await?;
        let used = rivals.iter().zip(are_used).find_map(|(it, is_used)| is_used.then_some(it.key));
        if used.is_some() && self.reads.is_known(&own, deadline).await? {
            return Ok(None);
        }
        Ok(used)
    }

    pub(super) async fn is_used(
        &self,
        rival: Rival,
        deadline: Instant,
    ) -> Result<bool, WriteError> {
        let Some(fence) = rival.fence.and_then(|it| it.request(rival.key)) else {
            return Ok(self.reads.is_known(&rival.key, deadline).await?);
        };
        let finished = self.router.send(deadline, once(Ok(fence))).await;
        let answer = finished.map_err(|_| wire::Failure::OutcomeUnknown)?.only_answer()?;
        Ok(answer.outcome == Err(Rejection::KeyReused))
    }
}
