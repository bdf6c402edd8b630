//! Hands a call's device signature to the ledger, which checks that the wallet has the key.

use ledger::{Command, Request, Signature, TransactionAction};
use wire::convert::{Intent, Refusal};

use super::error::Halt;

pub(super) fn attach(requests: &mut [Result<Intent, Halt>], signature: &Signature) {
    for request in requests {
        if let Ok(intent) = request
            && let Err(refusal) = sign(&mut intent.request, signature)
        {
            *request = Err(refusal.into());
        }
    }
}

fn sign(request: &mut Request, signature: &Signature) -> Result<(), Refusal> {
    // Only the shard that runs a transaction sees its signature, and only until it waits for others, as a leg with `up_to` may.
    if let (Command::Transaction { action, .. }, Some(signed)) =
        (request.command.bare(), signature.verified())
    {
        let is_first = request.command.subject() == signed.wallet.to_u128();
        let is_only = action.legs().iter().all(|leg| leg.debit == signed.wallet);
        if !(is_first && (is_only || matches!(**action, TransactionAction::Create { .. }))) {
            let why = "covers a transaction only if it is new and its wallet is the first payer, or with `up_to` the only one; sign an authorization instead";
            return Err(Refusal::field("signature", why));
        }
    }
    request.attach(|it| it.signature = Some(*signature));
    Ok(())
}
