//! An order's product, as encoded in its id.
//!
//! Four bits of the id hold the number of a control account, which also identifies the product.
//! That leaves room for few products, so one number means that the next eight bits hold a
//! *sub-kind*.

use strum::EnumIter;

use crate::model::account_kind::AccountKind;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderKind {
    /// The product that a control account is named after.
    Main(AccountKind),
    /// Any other product. Needs feature level 2.
    Sub(SubKind),
}

/// A product that may share its control account with others. The numbers are stored in ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumIter)]
#[repr(u8)]
pub enum SubKind {
    /// A write-once text.
    Bookmark = 1,
    /// The closing of a wallet, with its unclaimed balance.
    Closure = 10,
    /// The wallet that has a phone number or handle. Needs feature level 4.
    Handle = 11,
    CreditLine = 20,
    /// An application for a credit line. Needs feature level 3.
    CreditApplication = 21,
    /// The refunds of a credit purchase that has no charge.
    PurchaseRefund = 25,
    /// A customer's Pay Score.
    Score = 30,
    /// An order that is used first and paid afterwards.
    ServiceOrder = 40,
    /// A customer's authorization of a service.
    ServiceAuthorization = 41,
    /// A merchant's pay-later service.
    Service = 50,
    /// One customer's use of a service.
    ServiceUser = 51,
}

impl OrderKind {
    /// The control account that holds the money of such orders.
    #[must_use]
    pub const fn control(self) -> AccountKind {
        match self {
            Self::Main(control) => control,
            Self::Sub(SubKind::Closure) => AccountKind::Unclaimed,
            Self::Sub(SubKind::ServiceOrder | SubKind::ServiceAuthorization) => {
                AccountKind::ServiceOrder
            }
            Self::Sub(SubKind::CreditLine | SubKind::PurchaseRefund) => AccountKind::CreditLine,
            // None of these holds money.
            Self::Sub(
                SubKind::Bookmark
                | SubKind::Handle
                | SubKind::Service
                | SubKind::ServiceUser
                | SubKind::Score
                | SubKind::CreditApplication,
            ) => AccountKind::Endpoint,
        }
    }
}

impl From<AccountKind> for OrderKind {
    fn from(control: AccountKind) -> Self {
        Self::Main(control)
    }
}

impl From<SubKind> for OrderKind {
    fn from(sub: SubKind) -> Self {
        Self::Sub(sub)
    }
}

#[cfg(test)]
mod tests {
    use strum::IntoEnumIterator as _;

    use super::*;
    use crate::{OrderId, Slot};

    #[test]
    fn an_id_keeps_its_sub_kind_and_is_never_taken_for_a_main_kind() {
        for (sub, bits) in SubKind::iter().flat_map(|sub| [(sub, 0), (sub, u128::MAX)]) {
            let id = OrderId::of_kind(sub.into(), bits, Slot::of(5));
            assert_eq!((id.product(), id.kind(), id.slot()), (Some(sub.into()), None, Slot::of(5)));
            assert_eq!(OrderId::of_payee(id.payee()), Some(id));
            assert_eq!(OrderId::from_u128(id.to_u128() | 0xff << 64).product(), None);
        }
    }
}
