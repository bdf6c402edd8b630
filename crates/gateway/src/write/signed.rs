//! Hands a call's device signature to the ledger, which checks that the wallet has the key.

use ledger::{Command, Feature, Request, Signature, Slot, TransactionAction};
use runtime::Instant;
use wire::Failure;
use wire::convert::{Intent, Refusal};

use super::error::Halt;
use super::pipeline::Writer;

impl Writer {
    pub(super) async fn attach_signature(
        &self,
        requests: &mut [Result<Intent, Halt>],
        signature: &Signature,
        deadline: Instant,
    ) {
        for request in requests {
            if let Ok(intent) = request
                && let Err(halt) = self.sign(&mut intent.request, signature, deadline).await
            {
                *request = Err(halt);
            }
        }
    }

    async fn sign(
        &self,
        request: &mut Request,
        signature: &Signature,
        deadline: Instant,
    ) -> Result<(), Halt> {
        if !self.reads.is_proven(Feature::DeviceKeys) {
            let slots = [Slot::of(request.command.subject())];
            let has = Box::pin(self.reads.has(Feature::DeviceKeys, &slots, deadline)).await;
            if !has.map_err(|why| Halt::unread(&why))? {
                return Err(Halt::Failed(Failure::LevelTooLow));
            }
        }
        // Only the shard that runs a transaction sees its signature, and only until it waits for others, as a leg with `up_to` may.
        if let (Command::Transaction { action, .. }, Some(signed)) =
            (request.command.bare(), signature.verified())
        {
            let is_first = request.command.subject() == signed.wallet.to_u128();
            let is_only = action.legs().iter().all(|leg| leg.debit == signed.wallet);
            if !(is_first && (is_only || matches!(**action, TransactionAction::Create { .. }))) {
                let why = "covers a transaction only if it is new and its wallet is the first payer, or with `up_to` the only one; sign an authorization instead";
                return Err(Refusal::field("signature", why).into());
            }
        }
        request.attach(|it| it.signature = Some(*signature));
        Ok(())
    }
}
