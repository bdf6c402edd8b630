//! Streaming a consistent snapshot of all shards.

use std::collections::BTreeMap;

use futures::{Stream, StreamExt, TryStreamExt, stream};
use ledger::{AccountId, Currency, TenantId};
use tonic::Streaming;
use wire::proto::v1;

use crate::audit::Audit;
use crate::client::Client;
use crate::error::Error;
use crate::treasury::Overdraft;
use crate::views::{Account, Hold};

/// A record with its shard and tenant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found<T> {
    /// The shard.
    pub shard: u16,
    /// The tenant.
    pub tenant: TenantId,
    /// The record at the snapshot's position.
    pub record: T,
}

/// Money in transit from one shard to another, in minor units of one currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChannelMoney {
    /// The payers' shard.
    pub from: u16,
    /// The payees' shard.
    pub to: u16,
    /// The currency.
    pub currency: Currency,
    /// Sent but not yet credited.
    pub arriving: i64,
    /// Rejected by the destination but not yet returned.
    pub returning: i64,
}

/// The totals at the end of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// The number of accounts.
    pub accounts: u64,
    /// The number of active holds.
    pub holds: u64,
    /// The audit of the same snapshot, in all currencies.
    pub audit: Audit,
}

/// One chunk of the snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Piece {
    /// Accounts from one shard, including system accounts, ordered by id. All accounts come before any hold.
    Accounts(Vec<Found<Account>>),
    /// Active holds from one shard, ordered by id.
    Holds(Vec<Found<Hold>>),
    /// Every cross-shard channel with money in transit.
    Channels(Vec<ChannelMoney>),
    /// The last piece. A stream without it is incomplete.
    Summary(Summary),
}

/// A piece, with the kind and limit of each of its accounts that may go below zero.
type WithOverdrafts = (Piece, BTreeMap<AccountId, Overdraft>);

impl Client {
    /// Streams all accounts, holds and money in transit from one consistent snapshot, optionally in one currency.
    /// Operators only. The client's timeout covers the whole stream and is capped at one minute.
    ///
    /// The stream ends with [`Piece::Summary`] or an error. After `CUT_GONE` or another retryable error, start again.
    ///
    /// # Errors
    /// An [`Error`] if the stream cannot be started. An imbalance is not an error; the summary reports it.
    pub async fn read_all(
        &self,
        currency: Option<Currency>,
    ) -> Result<impl Stream<Item = Result<Piece, Error>> + Send + use<>, Error> {
        Ok(self.read_all_with_overdrafts(currency).await?.map_ok(|(piece, _)| piece))
    }

    /// Like [`Self::read_all`], in which overdraft and external accounts have the `kind` of a wallet. Each piece comes
    /// with the true kind and the limit of those among its accounts.
    ///
    /// # Errors
    /// As [`Self::read_all`].
    pub async fn read_all_with_overdrafts(
        &self,
        currency: Option<Currency>,
    ) -> Result<impl Stream<Item = Result<WithOverdrafts, Error>> + Send + use<>, Error> {
        let currency_code =
            currency.map_or_else(String::new, |currency| currency.code().to_owned());
        let open = |request| self.stream(request);
        let pieces = self.read_at_length(v1::ReadAllRequest { currency_code }, open).await?;
        Ok(stream::unfold(Some(pieces), next))
    }
}

/// The next piece, and the rest of the stream. The stream ends after the summary or an error.
async fn next(
    pieces: Option<Streaming<v1::ReadAllResponse>>,
) -> Option<(Result<WithOverdrafts, Error>, Option<Streaming<v1::ReadAllResponse>>)> {
    let mut pieces = pieces?;
    let piece = match pieces.next().await {
        Some(Ok(piece)) => Piece::read(&piece)
            .map(|read| (read, overdrafts(&piece)))
            .ok_or(Error::Unreadable("piece")),
        Some(Err(status)) => Err(Error::of_status(&status)),
        None => Err(Error::Unreadable("end")),
    };
    let rest = match &piece {
        Ok((Piece::Summary(_), _)) | Err(_) => None,
        Ok((Piece::Accounts(_) | Piece::Holds(_) | Piece::Channels(_), _)) => Some(pieces),
    };
    Some((piece, rest))
}

fn overdrafts(message: &v1::ReadAllResponse) -> BTreeMap<AccountId, Overdraft> {
    let Some(v1::read_all_response::Piece::Accounts(page)) = &message.piece else {
        return BTreeMap::new();
    };
    let read = |found: &v1::TenantAccount| {
        let account = found.account.as_ref()?;
        let overdraft = Overdraft::read(account)?;
        Some((Account::read(account)?.id, overdraft))
    };
    page.accounts.iter().filter_map(read).collect()
}

impl Piece {
    fn read(message: &v1::ReadAllResponse) -> Option<Self> {
        use v1::read_all_response::Piece as WirePiece;
        match message.piece.as_ref()? {
            WirePiece::Accounts(v1::ReadAllAccounts { shard, accounts }) => {
                let read = |found: &v1::TenantAccount| {
                    Found::of(*shard, found.tenant, Account::read(found.account.as_ref()?)?)
                };
                accounts.iter().map(read).collect::<Option<_>>().map(Self::Accounts)
            }
            WirePiece::Holds(v1::ReadAllHolds { shard, holds }) => {
                let read = |found: &v1::TenantHold| {
                    Found::of(*shard, found.tenant, Hold::read(found.hold.as_ref()?)?)
                };
                holds.iter().map(read).collect::<Option<_>>().map(Self::Holds)
            }
            WirePiece::Channels(v1::ReadAllChannels { channels }) => {
                channels.iter().map(ChannelMoney::read).collect::<Option<_>>().map(Self::Channels)
            }
            WirePiece::Summary(v1::ReadAllSummary { accounts, holds, audit }) => {
                let audit = Audit::read(audit.as_ref()?)?;
                Some(Self::Summary(Summary { accounts: *accounts, holds: *holds, audit }))
            }
        }
    }
}

impl<T> Found<T> {
    fn of(shard: u32, tenant: u32, record: T) -> Option<Self> {
        Some(Self { shard: u16::try_from(shard).ok()?, tenant: TenantId(tenant), record })
    }
}

impl ChannelMoney {
    fn read(channel: &v1::ChannelMoney) -> Option<Self> {
        Some(Self {
            from: u16::try_from(channel.from_shard).ok()?,
            to: u16::try_from(channel.to_shard).ok()?,
            currency: Currency::from_code(&channel.currency_code).ok()?,
            arriving: channel.arriving_minor,
            returning: channel.returning_minor,
        })
    }
}
