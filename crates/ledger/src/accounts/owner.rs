//! The owner that an account was opened with, from feature level 3 on.
//!
//! An owner's hash can confirm a guess, so it must not outlive an erasure. From [`Feature::KeyedOwners`] on, a wallet's
//! [`OwnerRecord`] is encrypted like its text. What products keep for good is a MAC of the hash, whose secret only gateways have.

use bincode::{Decode, Encode};

use crate::codec;
use crate::feature::Feature;
use crate::history::children::Child;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::amount::Currency;
use crate::model::id::{AccountId, TenantId};
use crate::orders::product::Present;
use crate::privacy::Author;
use crate::protocol::batch::Request;
use crate::protocol::child::{Family, Parent};

const OWNERS: Family = Family(83);

/// A child record, which is only on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct OwnerRecord {
    /// The hash of the tenant's name for the owner.
    pub owner: u128,
    pub currency: Currency,
}

impl OwnerRecord {
    #[must_use]
    pub fn parent(tenant: TenantId, account: AccountId) -> Parent {
        Parent::named(OWNERS, &(tenant, account))
    }

    /// `None` if the wallet is erased: a ciphertext is longer than any record.
    #[must_use]
    pub fn read(value: &[u8]) -> Option<Self> {
        codec::get_cold(value).ok()
    }
}

impl Ledger {
    #[cold]
    pub(crate) fn record_owner(
        &mut self,
        Request { tenant, command, .. }: &Request,
        account: AccountId,
        currency: Currency,
    ) {
        let Some(owner) = command.attachments().and_then(|it| it.owner) else { return };
        if !self.has(Feature::Owners) {
            return;
        }
        let mut value = Vec::with_capacity(24);
        codec::put_cold(&OwnerRecord { owner, currency }, &mut value);
        if self.has(Feature::KeyedOwners)
            && let Some(wallet) = self.personal(account)
            && let Some(key) = Author::new(self.kept_cipher(wallet)).key
        {
            key.encrypt(&std::mem::take(&mut value), &mut value);
        }
        self.add_child(OwnerRecord::parent(*tenant, account), &value);
    }

    /// The hash of an account's owner. The entry must have fetched its record.
    pub(crate) fn opened_with(
        &self,
        tenant: TenantId,
        account: AccountId,
        fetched: &Fetched,
    ) -> Option<u128> {
        let stored = self.newest_child(OwnerRecord::parent(tenant, account), fetched)?;
        let plain = self.keys.decrypt(stored);
        Some(OwnerRecord::read(plain.as_deref().unwrap_or(stored))?.owner)
    }

    /// Decrypts the [`OwnerRecord`]s among a parent's children, for a read.
    pub fn reveal_owners(&self, parent: Parent, children: &mut [Child]) {
        for child in children.iter_mut().filter(|_| parent.family == OWNERS) {
            if let Some(plain) = self.keys.decrypt(&child.value) {
                child.value = plain.into();
            }
        }
    }
}

impl Present<'_> {
    /// The gateway's MAC of the owner that the running action names.
    #[must_use]
    pub fn keyed_owner(self) -> Option<u128> {
        self.ledger.output.owner.filter(|_| self.has(Feature::KeyedOwners))
    }
}
