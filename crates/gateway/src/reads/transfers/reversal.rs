//! Completes reversals that give only a transfer's name.
//!
//! The ledger reverses a transfer on the shard of a payee, and that payee is part of the key's scope.
//! The gateway looks the payee up and sends the same command as if the caller had named it. Both
//! forms therefore share one outcome.

use futures::{StreamExt, stream};
use ledger::{AccountId, Rejection, ScopedKey, TransferId};
use runtime::Instant;
use wire::Failure;
use wire::convert::Intent;
use wire::transfers::LegState;

use super::TransferReader;
use crate::reads::Reads;
use crate::write::Halt;

/// Reversals of one batch that are looked up at once.
const LOOK_UPS_MAX: usize = 32;

impl Reads {
    /// Fills in the payee of each reversal that lacks one.
    pub(crate) async fn resolve_reversals(
        &self,
        intents: &mut [Result<Intent, Halt>],
        deadline: Instant,
    ) {
        let mut unresolved = Vec::new();
        for (place, intent) in intents.iter().enumerate() {
            let Ok(intent) = intent else { continue };
            unresolved.extend(
                intent.unresolved_reversal().map(|id| (place, intent.request.scoped_key(), id)),
            );
        }
        let look_ups = stream::iter(unresolved).map(|(place, key, id)| async move {
            (place, self.transfers(key.tenant, deadline).payee(key, id).await)
        });
        let mut payees = look_ups.buffer_unordered(LOOK_UPS_MAX);
        while let Some((place, payee)) = payees.next().await {
            match (intents.get_mut(place), payee) {
                (Some(Ok(intent)), Ok(payee)) => intent.resolve_reversal(payee),
                (Some(intent), Err(halt)) => *intent = Err(halt),
                (Some(Err(_)) | None, _) => {}
            }
        }
    }
}

impl TransferReader<'_> {
    /// The account to name in the reversal of a transfer under this key.
    pub(crate) async fn payee(self, key: ScopedKey, id: TransferId) -> Result<AccountId, Halt> {
        let view = self.views(&[id]).await.map_err(|status| Halt::unread(&status))?.pop();
        let view = view.ok_or(Halt::Rejected(Rejection::TransferNotFound))?;
        let own: Vec<_> =
            view.legs.iter().filter(|leg| leg.is_payee_own).map(|leg| leg.payee).collect();
        // An earlier attempt may have named any of them.
        for &payee in &own {
            let scoped = ScopedKey { subject: payee.to_u128(), ..key };
            if self
                .reads
                .is_known(&scoped, self.deadline)
                .await
                .map_err(|status| Halt::unread(&status))?
            {
                return Ok(payee);
            }
        }
        let is_remote = |payee: &AccountId| self.shard_of(*payee) != id.shard;
        let rejection = match (own.first(), view.state()) {
            _ if !view.journal.kind.is_reversible() => Rejection::NotReversible,
            _ if view.journal.legs.len() > 1 && own.iter().any(is_remote) => Rejection::LegsTooFar,
            // The payee's shard would not find it yet, and that outcome would be final.
            (_, LegState::Pending) => return Err(Halt::Failed(Failure::PeerBehind)),
            (None, _) | (_, LegState::Returned) => Rejection::NotReversible,
            (Some(payee), LegState::Posted) => return Ok(*payee),
        };
        Err(Halt::Rejected(rejection))
    }
}
