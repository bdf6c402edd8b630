//! A payment on its way to the payee's shard.

use bincode::{Decode, Encode};

use crate::model::amount::{Amount, Currency};
use crate::model::extended::extended;
use crate::model::id::{AccountId, OrderId, TenantId, Time, TransferId};
use crate::model::posting::JournalKind;
use crate::model::value_date::ValueDate;
use crate::protocol::rejection::Rejection;

/// Money for an account of the peer's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Payment {
    /// The transfer it belongs to, by its name at home.
    pub transfer: TransferId,
    /// Who paid, at home.
    pub debit: AccountId,
    /// Who is paid.
    pub credit: AccountId,
    /// How much.
    pub amount: Amount,
    /// In what.
    pub currency: Currency,
    /// Why money moves.
    pub kind: JournalKind,
    /// Which of the transfer's legs it is.
    pub leg: u8,
    /// Whether it is the only one: only then can the payee's side undo it.
    pub is_whole: bool,
    /// The transfer that it undoes, if it does, by its name on the payee's shard.
    pub reverses: Option<TransferId>,
    /// The paying side, if the payee's shard must check tenant isolation. Never set at level 1.
    pub origin: Option<Origin>,
    /// The borrower, if a credit line pays. Never set at level 1.
    pub financing: Option<Financing>,
    /// Its value date, which applies to the accounts of the origin's tenant. Never set below level 3.
    pub value_date: Option<ValueDate>,
}

extended!(Payment { transfer, debit, credit, amount, currency, kind, leg, is_whole; reverses + origin + financing + value_date });

impl Payment {
    /// Whether it is an order's payout: then no key waits for what becomes of it.
    pub(crate) fn is_from_order(&self) -> bool {
        OrderId::of_payee(self.debit).is_some() && self.financing.is_none()
    }
}

/// The paying side of a payment, as tenant isolation sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Origin {
    /// The paying tenant.
    pub tenant: TenantId,
    /// When the hold or order that pays was opened. The end of time for a new payment.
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

    pub(crate) const fn borrower(self) -> AccountId {
        AccountId::from_u128(u128::from_be_bytes(self.borrower))
    }
}
