//! The note that each bank payment carries. The adapter keeps it, so that a restored cluster can create the payment again.
//!
//! A note moves money, and names accounts. So it is sealed under a key of the cluster, which is in its backups and at no bank.

use bincode::{Decode, Encode};
use ledger::{Currency, Directory, KeyReceipt, Order, OrderId, TenantId, Time, codec};

use super::order::{BankCall, Body, Terms};
use crate::bank::Fate;

/// The first byte of a note. Adapters keep notes across releases, so a changed layout needs another.
const VERSION: u8 = 1;

/// A bank payment as it was created.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Note {
    pub order: OrderId,
    pub tenant: TenantId,
    pub currency: Currency,
    pub terms: Terms,
    pub made_at: Time,
    /// The request that created it, unless a deadline or a message did.
    pub receipt: Option<KeyReceipt>,
}

impl Note {
    /// `None` if it is not this cluster's, or was changed.
    #[must_use]
    pub fn open(sealed: &str, directory: &Directory) -> Option<Self> {
        let (version, note): (u8, Self) = codec::get_cold(&directory.open_note(sealed)?).ok()?;
        (version == VERSION).then_some(note)
    }

    fn seal(order: &Order, directory: &Directory) -> Option<String> {
        let Body { terms, course, receipt, .. } = Body::of(order);
        let Order { id: order, tenant, currency, .. } = *order;
        let (made_at, receipt) = (course?.made_at(), receipt.map(|receipt| *receipt));
        let mut bytes = Vec::with_capacity(384);
        codec::put_cold(
            &(VERSION, Self { order, tenant, currency, terms, made_at, receipt }),
            &mut bytes,
        );
        directory.seal_note(&bytes)
    }
}

/// What a request to a bank says about where it comes from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    /// The adapter refuses it once a later restore has taken a higher one.
    pub epoch: u64,
    /// A sealed [`Note`].
    pub note: Option<String>,
}

impl Origin {
    #[must_use]
    pub fn of(order: &Order, call: &BankCall, directory: &Directory) -> Self {
        let epoch = directory.card_gate(call.bank).map_or(0, |gate| gate.epoch);
        let is_submitted = call.payment.fate() == Fate::Open;
        Self { epoch, note: is_submitted.then(|| Note::seal(order, directory)).flatten() }
    }
}
