//! The statement pages that a node sends to a gateway.

use ledger::{AccountId, Currency, JournalKind, Posting, PostingKey, Time, TransferId};

use crate::proto::cluster;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// Newest first.
    pub postings: Vec<Posting>,
    /// Whether older ones may follow: the next page begins below the last posting.
    pub more: bool,
    /// The shard whose log has them.
    pub shard: u16,
    /// The account's currency.
    pub currency: Currency,
}

impl From<&Page> for cluster::StatementPage {
    fn from(page: &Page) -> Self {
        let last = page.postings.last().filter(|_| page.more);
        Self {
            postings: page.postings.iter().map(cluster::Posting::from).collect(),
            next: last.map(|last| put_cursor(&last.key).into()).unwrap_or_default(),
            shard: page.shard.into(),
            currency: page.currency.number().into(),
            day_balances: Vec::new(),
        }
    }
}

impl Page {
    /// Decodes a shard's page. `None` if it is malformed.
    #[must_use]
    pub fn read(page: &cluster::StatementPage, account: AccountId) -> Option<Self> {
        let postings = page.postings.iter().map(|posting| get_posting(posting, account));
        Some(Self {
            postings: postings.collect::<Option<_>>()?,
            more: !page.next.is_empty(),
            shard: u16::try_from(page.shard).ok()?,
            currency: Currency::from_number(u16::try_from(page.currency).ok()?).ok()?,
        })
    }
}

impl From<&Posting> for cluster::Posting {
    fn from(posting: &Posting) -> Self {
        let kind = match posting.kind {
            JournalKind::Opening => cluster::JournalKind::Opening,
            JournalKind::Transfer => cluster::JournalKind::Transfer,
            JournalKind::Post => cluster::JournalKind::Post,
            JournalKind::Reversal => cluster::JournalKind::Reversal,
            JournalKind::Return => cluster::JournalKind::Return,
            JournalKind::Order => cluster::JournalKind::Order,
            JournalKind::Refund => cluster::JournalKind::Refund,
            JournalKind::Transaction => cluster::JournalKind::Transaction,
        };
        Self {
            index: posting.key.index,
            position: posting.key.position.into(),
            line: posting.key.line.into(),
            time_ms: posting.at.0,
            amount: posting.amount,
            balance: posting.balance.to_be_bytes().to_vec().into(),
            counter: posting.counter.to_u128().to_be_bytes().to_vec().into(),
            kind: kind.into(),
            reverses: posting.reverses.map(put_transfer),
            part_of: posting.part_of.map(put_transfer),
            ..Self::default()
        }
    }
}

fn get_posting(posting: &cluster::Posting, account: AccountId) -> Option<Posting> {
    let kind = match cluster::JournalKind::try_from(posting.kind).ok()? {
        cluster::JournalKind::Unspecified => return None,
        cluster::JournalKind::Opening => JournalKind::Opening,
        cluster::JournalKind::Transfer => JournalKind::Transfer,
        cluster::JournalKind::Post => JournalKind::Post,
        cluster::JournalKind::Reversal => JournalKind::Reversal,
        cluster::JournalKind::Return => JournalKind::Return,
        cluster::JournalKind::Order => JournalKind::Order,
        cluster::JournalKind::Refund => JournalKind::Refund,
        cluster::JournalKind::Transaction => JournalKind::Transaction,
    };
    Some(Posting {
        key: PostingKey {
            account,
            index: posting.index,
            position: u16::try_from(posting.position).ok()?,
            line: u8::try_from(posting.line).ok()?,
        },
        counter: AccountId::from_u128(sixteen(&posting.counter)?),
        amount: posting.amount,
        balance: i128::from_be_bytes(posting.balance.as_ref().try_into().ok()?),
        at: Time(posting.time_ms),
        kind,
        reverses: get_transfer(posting.reverses)?,
        part_of: get_transfer(posting.part_of)?,
    })
}

fn put_transfer(transfer: TransferId) -> cluster::TransferRef {
    let TransferId { shard, index, position } = transfer;
    cluster::TransferRef { shard: shard.into(), index, position: position.into() }
}

/// Decodes an optional transfer id. The outer `None` means that it is malformed.
fn get_transfer(name: Option<cluster::TransferRef>) -> Option<Option<TransferId>> {
    let Some(cluster::TransferRef { shard, index, position }) = name else { return Some(None) };
    let (shard, position) = (u16::try_from(shard).ok()?, u16::try_from(position).ok()?);
    Some(Some(TransferId { shard, index, position }))
}

/// Decodes an id in the cluster's wire form: exactly 16 big-endian bytes.
#[must_use]
pub fn sixteen(bytes: &[u8]) -> Option<u128> {
    Some(u128::from_be_bytes(bytes.try_into().ok()?))
}

/// Encodes a posting's key as a cursor.
#[must_use]
pub fn put_cursor(key: &PostingKey) -> Vec<u8> {
    let mut cursor = key.index.to_be_bytes().to_vec();
    cursor.extend_from_slice(&key.position.to_be_bytes());
    cursor.push(key.line);
    cursor
}

/// Decodes a cursor. `None` if it is malformed or empty, so the caller must first check for the
/// empty cursor of the newest page.
#[must_use]
pub fn get_cursor(account: AccountId, cursor: &[u8]) -> Option<PostingKey> {
    let (index, rest) = cursor.split_first_chunk::<8>()?;
    let [high, low, line] = *rest else { return None };
    let (index, position) = (u64::from_be_bytes(*index), u16::from_be_bytes([high, low]));
    Some(PostingKey { account, index, position, line })
}
