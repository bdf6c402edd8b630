//! The owner that an account was opened with, from feature level 3 on. It is a child record, so it costs no memory.

use bincode::{Decode, Encode};

use crate::codec;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::amount::Currency;
use crate::model::id::{AccountId, TenantId};
use crate::protocol::batch::Request;
use crate::protocol::child::{Family, Parent};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct OwnerRecord {
    /// The hash of the tenant's name for the owner.
    pub owner: u128,
    pub currency: Currency,
}

impl OwnerRecord {
    #[must_use]
    pub fn parent(tenant: TenantId, account: AccountId) -> Parent {
        Parent::named(Family(83), &(tenant, account))
    }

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
        if self.has(Feature::Owners) {
            let mut value = Vec::with_capacity(24);
            codec::put_cold(&OwnerRecord { owner, currency }, &mut value);
            self.add_child(OwnerRecord::parent(*tenant, account), &value);
        }
    }
}
