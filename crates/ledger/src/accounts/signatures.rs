//! Requests that a wallet's device has signed.
//!
//! A signature covers a whole call, so it stands for the owner's authorization of whatever its request takes from that wallet.
//! Nothing is used up: the call has its idempotency key, and that pays once.
//!
//! Invariant: a signature that does not hold leaves its key free, and one that holds counts only while its own request runs.

use std::sync::Arc;

use crate::accounts::protection::DecodedRecord;
use crate::ledger::Ledger;
use crate::model::id::{AccountId, OrderId, TenantId};
use crate::orders::order::Order;
use crate::orders::product::Present;
use crate::plant::Plant;
use crate::protocol::batch::{Request, SIGNED_MS_MAX, Signature, Signed};
use crate::protocol::rejection::Rejection;

/// A wallet's record as the check of a signature has found it, so that the debit need not derive its id or decode it again.
#[derive(Debug)]
pub(crate) struct Signer {
    wallet: (TenantId, AccountId),
    record: OrderId,
    body: Arc<[u8]>,
    decoded: DecodedRecord,
}

impl Request {
    #[inline]
    pub(crate) fn signature(&self) -> Option<&Signature> {
        self.command.attachments()?.signature.as_ref()
    }
}

impl Ledger {
    /// Checks a new request's signature. That of another shard's wallet allows nothing here, so its key need not be known.
    #[inline(never)]
    pub(crate) fn check_signature(
        &mut self,
        request: &Request,
        signature: &Signature,
    ) -> Result<(), Rejection> {
        let signed = signature.verified().ok_or(Rejection::SignatureInvalid)?;
        let is_timely = self.now < signed.expires || Plant::LateSignature.is_on();
        if !is_timely || self.now.plus_ms(SIGNED_MS_MAX) < signed.expires {
            return Err(Rejection::SignatureExpired { now: self.now });
        }
        self.output.signer = self.products.guard().and_then(|guard| {
            let record = self.orders.get(&guard.record(request.tenant, signed.wallet))?;
            Some(Signer {
                wallet: (request.tenant, signed.wallet),
                record: record.id,
                body: Arc::clone(&record.body),
                decoded: guard.with_device_key(record, signed, &request.command)?,
            })
        });
        if self.output.signer.is_some() || !self.is_here(&signed.wallet) {
            Ok(())
        } else {
            Err(Rejection::DeviceKeyNotFound)
        }
    }

    /// What the last check of a signature has decoded, if that is this record and it has not changed since.
    pub(crate) fn take_signer(&mut self, record: &Order) -> Option<DecodedRecord> {
        let signer = self.output.signer.take_if(|it| Arc::ptr_eq(&it.body, &record.body));
        signer.map(|it| it.decoded)
    }

    /// The id of a wallet's record, if the last check of a signature has derived it.
    pub(crate) fn signer_record(&self, tenant: TenantId, wallet: AccountId) -> Option<OrderId> {
        self.output.signer.as_ref().filter(|it| it.wallet == (tenant, wallet)).map(|it| it.record)
    }

    /// Lets the rules see the request's signature. [`Self::end_signed`] must follow its execution.
    pub(crate) fn begin_signed(&mut self, request: &Request) {
        self.output.signed = request.signature().and_then(Signature::verified).copied();
    }

    pub(crate) fn end_signed(&mut self) {
        if !Plant::LastingSignature.is_on() {
            self.output.signed = None;
        }
    }
}

impl Present<'_> {
    /// The signature of the request that is running, if it names this wallet. A request that has waited may have outlasted the key.
    #[must_use]
    pub fn signed_by(self, wallet: AccountId) -> Option<Signed> {
        self.ledger.output.signed.filter(|signed| signed.wallet == wallet)
    }
}
