//! The interface between a gateway and the banks that issue cards. The `bank` crate implements it,
//! so neither crate depends on the other.

use std::fmt::Debug;

use futures::future::BoxFuture;
use ledger::directory::Loss;
use ledger::{Currency, Key, OrderId, Time};
use products::BusinessDate;
use products::customer::{BankVerdict, Bill, CardFunding, CheckId};

use crate::convert::{CardNumber, HolderSecret, ListedPayment};

/// The payments in a page of a bank's list, which one call of a gateway books.
pub const LIST_PAGE_MAX: usize = 500;

/// Queries banks about their cards, and verifies their callbacks. A bank is identified by its
/// number in the ledger.
pub trait CardBanks: Debug + Send + Sync {
    /// The bank's token for a card number. The number goes nowhere else, and is not stored.
    fn token(&self, bank: u16, number: CardNumber) -> BoxFuture<'static, BankSaid<CardToken>>;

    /// Asks a bank to check a holder's name or code. [`BankSaid::NotKnown`] means that it offers no
    /// such checks.
    fn check_holder(
        &self,
        bank: u16,
        reference: CheckId,
        check: HolderCheck,
    ) -> BoxFuture<'static, BankSaid<BankVerdict>>;

    fn bill(&self, bank: u16, token: String) -> BoxFuture<'static, BankSaid<CardBill>>;

    /// Fences the clusters before a restore, and reads a page of what they have asked the bank to pay.
    fn list(&self, bank: u16, query: ListQuery) -> BoxFuture<'static, Result<ListPage, NoList>>;

    /// A page of a day's file, from the reference that follows `after`. `None` if the bank does not have the file yet.
    fn file(
        &self,
        bank: u16,
        date: BusinessDate,
        after: String,
    ) -> BoxFuture<'static, Option<FilePage>>;

    /// Reads a callback: [`BankSaid::NotKnown`] if it is not from the bank, and [`BankSaid::Nothing`] if it changes no order.
    fn hear(&self, bank: u16, news: News<'_>) -> BankSaid<BankNews>;
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CardToken {
    pub token: String,
    pub funding: Option<CardFunding>,
}

/// A check of a card's holder by the bank.
#[derive(Clone, Debug)]
pub enum HolderCheck {
    /// Whether this is the name of the card's holder. If so, the bank sends the holder a code.
    Name(CardNumber, HolderSecret),
    /// Whether this is the code that the bank sent.
    Code(HolderSecret),
}

/// An HTTP request that claims to come from a bank.
#[derive(Clone, Copy, Debug)]
pub struct News<'a> {
    /// Its `Authorization` header.
    pub authorization: &'a str,
    /// Its path and query.
    pub target: &'a str,
    pub body: &'a [u8],
}

/// A verified callback, as an action on an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BankNews {
    pub order: OrderId,
    pub action: Vec<u8>,
    /// The idempotency key, which is the same for a repeated callback.
    pub key: Key,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CardBill {
    pub bill: Bill,
    pub currency: Currency,
}

/// A bank's answer about a card.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BankSaid<T> {
    This(T),
    /// The bank has no such card.
    NotKnown,
    /// The bank did not answer, or its answer was unreadable.
    Nothing,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListQuery {
    /// See [`ledger::Directory::restore`].
    pub restore: u64,
    pub loss: Loss,
    /// The previous page's `next`.
    pub after: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListPage {
    /// The restored cluster's epoch.
    pub epoch: u64,
    /// The adapter may have lost the payments before this time.
    pub complete_since: Time,
    pub payments: Vec<ListedPayment>,
    pub next: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoList {
    /// The adapter lacks the request.
    Unsupported,
    /// A later restore has taken over.
    Fenced,
    /// There was no usable answer, for this reason.
    Silent(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilePage {
    /// The time up to which the file is complete.
    pub through: Time,
    /// Fewer than [`LIST_PAGE_MAX`] on the last page.
    pub payments: Vec<ListedPayment>,
}
