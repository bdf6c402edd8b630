//! A payment on its way to the payee's shard.

use bincode::{Decode, Encode};

use crate::model::amount::{Amount, Currency};
use crate::model::extended::extended;
use crate::model::id::{AccountId, OrderId, TenantId, Time, TransferId};
use crate::model::posting::JournalKind;
use crate::model::value_date::ValueDate;
use crate::protocol::rejection::Rejection;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Payment {
    /// The transfer's id on the payer's shard.
    pub transfer: TransferId,
    pub debit: AccountId,
    pub credit: AccountId,
    pub amount: Amount,
    pub currency: Currency,
    pub kind: JournalKind,
    /// The index of this leg in the transfer.
    pub leg: u8,
    /// Whether this is the transfer's only leg. Only then can the payee's shard reverse it.
    pub is_whole: bool,
    /// The transfer that this reverses, by its id on the payee's shard.
    pub reverses: Option<TransferId>,
    /// The paying side, if the payee's shard must check tenant isolation. Never set at level 1.
    pub origin: Option<Origin>,
    /// The borrower, if a credit line pays. Never set at level 1.
    pub financing: Option<Financing>,
    /// Its value date, which applies to the accounts of the origin's tenant. Never set below level 3.
    pub value_date: Option<ValueDate>,
    /// The day on which the payer's shard booked it. Never set below level 4.
    pub sent_on: Option<ValueDate>,
}

extended!(Payment { transfer, debit, credit, amount, currency, kind, leg, is_whole; reverses + origin + financing + value_date + sent_on });

impl Payment {
    /// Whether this is an order's payout. No key waits for a payout's result.
    pub(crate) fn is_from_order(&self) -> bool {
        OrderId::of_payee(self.debit).is_some() && self.financing.is_none()
    }
}

/// The payer's side of a payment, for the isolation check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Origin {
    pub tenant: TenantId,
    /// When the paying hold or order was opened. The maximum time for a new payment.
    pub agreed_at: Time,
}

/// What a payment with credit carries to its payee. The fields are bytes, because padding would enlarge every command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Financing {
    borrower: [u8; 16],
    tenant: [u8; 4],
    fee: [u8; 8],
}

impl Financing {
    pub(crate) const fn new(borrower: AccountId, TenantId(tenant): TenantId, fee: u64) -> Self {
        let borrower = borrower.to_u128().to_be_bytes();
        Self { borrower, tenant: tenant.to_be_bytes(), fee: fee.to_be_bytes() }
    }

    /// The fee that a tenant's order bears. A line cannot charge another tenant.
    pub(crate) fn fee_for(self, TenantId(payee): TenantId) -> Result<u64, Rejection> {
        let fee = u64::from_be_bytes(self.fee);
        (fee == 0 || self.tenant == payee.to_be_bytes())
            .then_some(fee)
            .ok_or(Rejection::OrderNotPayable)
    }

    pub(crate) const fn tenant(self) -> TenantId {
        TenantId(u32::from_be_bytes(self.tenant))
    }

    pub(crate) const fn borrower(self) -> AccountId {
        AccountId::from_u128(u128::from_be_bytes(self.borrower))
    }
}
