//! Calls that a customer's device has signed.
//!
//! A listener has the bytes of a call, so it has the signature verified. The finding then travels with the call's grant. One that
//! failed goes on too, because only the ledger knows whether the call's key has an outcome to replay.

use std::sync::Arc;

use ledger::Signature;
use wire::convert::Refusal;
use wire::proto::v1;

use super::Grant;
use crate::api::Api;

/// A request extension: what was found of this call's signature. No remote caller can set it.
#[derive(Clone, Debug)]
pub struct SignedCall(pub(crate) Arc<Signature>);

impl Api {
    /// Verifies the signature of a call. See [`wire::signature::message`].
    ///
    /// # Errors
    /// If the signature names no device key.
    pub fn verify_signature(
        &self,
        signature: &v1::DeviceSignature,
        call: &str,
        idempotency_key: &str,
        body: &[u8],
    ) -> Result<SignedCall, Refusal> {
        let message = wire::signature::message(
            &signature.key,
            signature.expire_ms,
            call,
            idempotency_key,
            body,
        );
        self.origins.verify(signature, &message).map(Arc::new).map(SignedCall)
    }
}

impl Grant {
    #[must_use]
    pub fn with_signature(self, signature: SignedCall) -> Self {
        Self { signature: Some(signature), ..self }
    }

    #[must_use]
    pub const fn signature(&self) -> Option<&SignedCall> {
        self.signature.as_ref()
    }
}
