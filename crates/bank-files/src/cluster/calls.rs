//! The calls, all on behalf of one mirror. Amounts are minor units, and positive for money that came into the bank account.

use std::collections::BTreeMap;

use app::exit::Failure;
use client::{AccountId, HoldState, Time};

use crate::day::Day;

#[async_trait::async_trait(?Send)]
pub trait Cluster {
    async fn bookmark(&self, name: &str) -> Result<Option<String>, Failure>;

    /// Returns whether the name now has this content.
    async fn create_bookmark(&self, name: &str, content: &str) -> Result<bool, Failure>;

    /// A key that was used before gives its first outcome, even if the command's text or date differs.
    async fn send(&self, key: &str, command: Command) -> Result<Outcome, Failure>;

    async fn hold(&self, id: &str) -> Result<Hold, Failure>;

    /// The mirror's balance before a day, and its postings from that day on, oldest first.
    async fn postings(&self, from: Day) -> Result<(i128, Vec<Posting>), Failure>;

    /// The accounts in the mirror's currency that were opened in this millisecond, and have a wire reference.
    async fn accounts_opened_at(&self, time: Time) -> Result<Vec<AccountId>, Failure>;

    /// Fails unless money can move between this account and the mirror.
    async fn check_account(&self, id: AccountId) -> Result<(), Failure>;
}

#[derive(Clone, Debug)]
pub enum Command {
    /// From the mirror to the account, or back if the amount is negative.
    Transfer {
        account: AccountId,
        amount: i128,
        date: Option<Day>,
        text: Text,
    },
    Hold {
        payer: AccountId,
        amount: i128,
        text: Text,
    },
    Post {
        hold: String,
        date: Option<Day>,
    },
    Void {
        hold: String,
    },
}

/// It belongs to the customer's wallet, so it is empty once that is erased.
#[derive(Clone, Debug, Default)]
pub struct Text {
    pub memo: String,
    pub metadata: BTreeMap<String, String>,
}

#[derive(Clone, Debug)]
pub enum Outcome {
    /// `id` is that of the hold that was placed, or else of the transfer.
    Posted { id: String, is_replayed: bool },
    /// The key has moved no money, and never will.
    Rejected { why: String, is_replayed: bool },
    /// The key is still unused.
    Refused { why: String },
}

#[derive(Clone, Debug)]
pub struct Hold {
    pub state: HoldState,
    pub posted: i128,
    pub remaining: i128,
    pub text: Text,
}

#[derive(Clone, Debug)]
pub struct Posting {
    pub transfer: String,
    pub leg: u32,
    pub date: Day,
    pub amount: i128,
    pub account: AccountId,
    /// The transfer that it reverses, or its own if another shard returned it.
    pub undoes: Option<String>,
    pub text: Text,
}

impl Posting {
    pub(crate) fn name(&self) -> String {
        format!("{}/{}", self.transfer, self.leg)
    }
}
