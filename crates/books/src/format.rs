//! The lines of an export.
//!
//! ```text
//! export = header day* end
//! day    = opening journal* audit* closing
//! ```

use bincode::{Decode, Encode};
use ledger::{AccountId, DayOffset, TransferId, ValueDate};
use products::BusinessDate;
use serde::{Deserialize, Serialize};

use crate::hash::Hash;
use crate::text::Text;

/// The format's name and version. It is also the first input of each day's hash.
pub(crate) const FORMAT: &str = "paycore-books/1";

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Line {
    pub(crate) n: u64,
    #[serde(flatten)]
    pub(crate) record: Record,
    pub(crate) check: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum Record {
    Header(Header),
    Opening(Opening),
    Journal(Journal),
    Audit(Audit),
    Closing(Closing),
    End {},
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Header {
    pub(crate) format: String,
    pub(crate) shards: u16,
    pub(crate) from: BusinessDate,
    pub(crate) to: BusinessDate,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) day_offset: Option<Text<DayOffset>>,
}

#[derive(Clone, Debug, Serialize, Deserialize, Encode)]
#[serde(deny_unknown_fields)]
pub(crate) struct Opening {
    pub(crate) shard: u16,
    pub(crate) date: BusinessDate,
    pub(crate) previous_hash: Text<Hash>,
    pub(crate) balances: Vec<Balance>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Closing {
    pub(crate) balances: Vec<Balance>,
    pub(crate) hash: Text<Hash>,
}

/// One line of a trial balance: a system account, or the sum of the customers' accounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Encode)]
#[serde(deny_unknown_fields)]
pub(crate) struct Balance {
    pub(crate) name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) account: Option<Text<AccountId>>,
    pub(crate) currency: String,
    pub(crate) side: Side,
    pub(crate) balance: Text<i128>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Encode)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Side {
    Debit,
    Credit,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Journal {
    pub(crate) id: Text<TransferId>,
    pub(crate) time_ms: u64,
    #[serde(with = "Kind")]
    pub(crate) kind: ledger::JournalKind,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reverses: Option<Text<TransferId>>,
    pub(crate) legs: Vec<Leg>,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "ledger::JournalKind", rename_all = "snake_case")]
enum Kind {
    Opening,
    Transfer,
    Post,
    Reversal,
    Return,
    Order,
    Refund,
    Transaction,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Leg {
    pub(crate) currency: String,
    pub(crate) debit: Posting,
    pub(crate) credit: Posting,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) counterparty: Option<Text<AccountId>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) part_of: Option<Text<TransferId>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) value_date: Option<Text<ValueDate>>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Posting {
    pub(crate) account: Text<AccountId>,
    pub(crate) tenant: u32,
    pub(crate) amount: Text<u64>,
    /// The account's balance afterwards, as the ledger stored it.
    pub(crate) balance: Text<i128>,
}

#[derive(Clone, Debug, Serialize, Deserialize, Encode)]
#[serde(deny_unknown_fields)]
pub(crate) struct Audit {
    pub(crate) index: Text<u64>,
    pub(crate) number: u32,
    pub(crate) time_ms: u64,
    pub(crate) action: String,
    pub(crate) tenant: u32,
    pub(crate) subject: String,
    pub(crate) detail: String,
    pub(crate) actor: String,
    pub(crate) reason: String,
}

/// Numbers the lines, and chains their checksums.
///
/// A day's hash can only say that the day differs; the checksums say at which line. Anyone can
/// recompute them, so they locate a change and prove nothing.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(crate) struct Numbering {
    count: u64,
    check: [u8; 8],
}

impl Numbering {
    pub(crate) fn line(&mut self, record: Record) -> Line {
        let mut bytes = self.check.to_vec();
        serde_json::to_writer(&mut bytes, &record).expect("a record is valid JSON");
        self.check = Hash::of(&bytes).prefix();
        self.count = self.count.saturating_add(1);
        Line { n: self.count, record, check: hex::encode(self.check) }
    }

    pub(crate) fn write(&mut self, record: Record) -> String {
        serde_json::to_string(&self.line(record)).expect("a line is valid JSON")
    }
}
