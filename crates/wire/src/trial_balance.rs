//! The reads from which a gateway builds a trial balance. Each is one short page, and a node keeps
//! nothing between them.

use bincode::{Decode, Encode};
use ledger::{AccountId, AccountKind, Currency, Sequence, TenantId, Time, ValueDate};

#[derive(Clone, Debug, Encode, Decode)]
pub enum TrialQuestion {
    /// The place of a cut in the shard's journal: an `Option<Sequence>`.
    Cut(u64),
    /// An [`AccountPage`].
    Accounts { tenant: TenantId, group_by: Option<String>, first_row: u32 },
    /// A [`PostingPage`], strictly between two places.
    Postings { tenant: TenantId, after: Sequence, before: Sequence },
    /// Like `Accounts`, by the metadata that they had at a time. From feature level 6 on.
    AccountsAt { tenant: TenantId, group_by: String, first_row: u32, at: Time },
}

#[derive(Clone, Debug, Encode, Decode)]
pub struct AccountPage {
    pub accounts: Vec<AccountRow>,
    /// The end of the step whose balances these are.
    pub read_at: Sequence,
    pub next_row: Option<u32>,
}

#[derive(Clone, Debug, Encode, Decode)]
pub struct AccountRow {
    pub id: AccountId,
    pub kind: AccountKind,
    pub currency: Currency,
    pub opened_at: Time,
    /// Credits less debits, in minor units.
    pub balance: i128,
    /// Its value of the metadata key.
    pub group: Option<String>,
}

#[derive(Clone, Debug, Encode, Decode)]
pub struct PostingPage {
    /// Oldest first.
    pub postings: Vec<PostingRow>,
    pub has_more: bool,
}

#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct PostingRow {
    pub sequence: Sequence,
    pub account: AccountId,
    /// The other side, as a statement names it.
    pub counter: AccountId,
    pub currency: Currency,
    /// In minor units. A debit is negative.
    pub amount: i128,
    /// The day on which it counts.
    pub date: ValueDate,
}
