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
        // Other shards debit their payers later, and a leg that takes what there is makes the first payer wait for them.
        if let (Command::Transaction { action, .. }, Some(signed)) =
            (request.command.bare(), signature.verified())
        {
            let is_first = request.command.subject() == signed.wallet.to_u128();
            let is_only = action.legs().iter().all(|leg| leg.debit == signed.wallet);
            if !(is_only || (is_first && matches!(**action, TransactionAction::Create { .. }))) {
                let why = "must begin with the wallet that signs, and have no other payer beside `up_to`; sign an authorization instead";
                return Err(Refusal::field("legs", why).into());
            }
        }
        request.attach(|it| it.signature = Some(*signature));
        Ok(())
    }
}
