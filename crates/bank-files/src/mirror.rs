//! The external account, and the write-once records that belong to it.

use app::exit::{self, Failure};
use client::{
    AccountId, Client, Currency, Error, Freshness, Money, OverdraftKind, Time, ValueDate,
};
use futures::{StreamExt, TryStreamExt, stream};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::day::Day;
use crate::profile::{Profile, Resolve};
use crate::text::{clip, digest};

/// Enough to fill log entries, and far below the limit of one account.
const CALLS_IN_FLIGHT: usize = 64;
const BOOKMARK_BYTES_MAX: usize = 3_072;
/// A mistyped year would make every later run read the register from that record on.
const DAYS_AHEAD_MAX: i16 = 60;

pub struct Mirror {
    pub(crate) client: Client,
    pub(crate) id: AccountId,
    pub currency: Currency,
    /// The cluster's time at the start of the run.
    pub(crate) now: Time,
}

/// A value that is stored in several bookmarks, under its hash.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Blob {
    digest: String,
    chunks: usize,
}

impl Mirror {
    pub async fn open(
        client: Client,
        profile: &Profile,
        resolve: Resolve<'_>,
    ) -> Result<Self, Failure> {
        client.day_offset().await?.adopt();
        let id = resolve(&profile.mirror)?;
        let account = client.annotated_account(id, Freshness::Linearizable).await?;
        let is_external = account.overdraft().is_some_and(|it| it.kind == OverdraftKind::External);
        if !is_external || account.currency.is_asset() {
            let cause = format!(
                "mirror: `{}` is not an external account in a real currency",
                profile.mirror
            );
            return Err(Failure::config(cause)
                .with_hint("open one with `paycore account open --kind external`"));
        }
        Ok(Self { id, currency: account.currency, now: client.clock().await?.time, client })
    }

    pub(crate) fn today(&self) -> Day {
        ValueDate::at(self.now).into()
    }

    pub(crate) fn check_date(&self, source: &str, date: Day) -> Result<(), Failure> {
        if date > self.today().plus(DAYS_AHEAD_MAX) {
            let cause = format!("{source}: {date} is more than {DAYS_AHEAD_MAX} days ahead");
            return Err(Failure::coded("INVALID_FIELD", cause));
        }
        Ok(())
    }

    /// Fails unless money can move between this account and the mirror.
    pub(crate) async fn check_account(&self, id: AccountId) -> Result<(), Failure> {
        if id == self.id
            || self.client.account(id, Freshness::Linearizable).await?.currency != self.currency
        {
            let cause =
                format!("{id} must be an account in {} other than the mirror", self.currency);
            return Err(Failure::coded("INVALID_FIELD", cause));
        }
        Ok(())
    }

    /// The amount without its sign.
    pub(crate) fn money(&self, amount: i128) -> Result<Money, Failure> {
        let money =
            u64::try_from(amount.abs()).ok().and_then(|it| Money::minor(it, self.currency).ok());
        money.ok_or_else(|| damaged("an amount"))
    }

    /// The full name of a bookmark or idempotency key.
    pub(crate) fn key(&self, name: &str) -> String {
        format!("bank/{}/{name}", self.id)
    }

    pub(crate) async fn get<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, Failure> {
        let content = self.client.bookmark(&self.key(name)).await?.content;
        content.map(|json| serde_json::from_str(&json).map_err(|_| damaged(name))).transpose()
    }

    pub(crate) async fn need<T: DeserializeOwned>(&self, name: &str) -> Result<T, Failure> {
        self.get(name).await?.ok_or_else(|| damaged(name))
    }

    /// Returns whether the name now has this value.
    pub(crate) async fn put(&self, name: &str, value: &impl Serialize) -> Result<bool, Failure> {
        let json = serde_json::to_string(value).map_err(|_| damaged(name))?;
        match self.client.create_bookmark(&self.key(name), &json).await {
            Ok(_) => Ok(true),
            Err(why) if why.code() == Some("KEY_REUSED") => Ok(false),
            Err(why) => Err(why.into()),
        }
    }

    /// Returns the first value that any run gave the name.
    pub(crate) async fn agree<T: Serialize + DeserializeOwned>(
        &self,
        name: &str,
        value: T,
    ) -> Result<T, Failure> {
        if self.put(name, &value).await? { Ok(value) } else { self.need(name).await }
    }

    pub(crate) async fn put_blob(&self, value: &impl Serialize) -> Result<Blob, Failure> {
        let json = serde_json::to_string(value).map_err(|_| damaged("a list"))?;
        let (digest, mut rest, mut chunks) = (digest(&json), json.as_str(), Vec::new());
        while !rest.is_empty() {
            let chunk = clip(rest, BOOKMARK_BYTES_MAX);
            rest = rest.split_at(chunk.len()).1;
            chunks.push((self.key(&format!("blob/{digest}/{}", chunks.len())), chunk));
        }
        each(&chunks, async |(name, chunk)| Ok(self.client.create_bookmark(name, chunk).await?))
            .await?;
        Ok(Blob { digest, chunks: chunks.len() })
    }

    pub(crate) async fn blob<T: DeserializeOwned>(&self, blob: &Blob) -> Result<T, Failure> {
        let chunks = each(0..blob.chunks, async |number| {
            let name = format!("blob/{}/{number}", blob.digest);
            self.client.bookmark(&self.key(&name)).await?.content.ok_or_else(|| damaged(&name))
        });
        serde_json::from_str(&chunks.await?.concat()).map_err(|_| damaged(&blob.digest))
    }

    /// Describes an error that concerns one payment. Any other ends the run.
    pub(crate) fn explain(&self, error: Error) -> Result<String, Failure> {
        let is_local = matches!(error, Error::Rejected { .. } | Error::Refused { .. });
        let failure = Failure::from(error).in_currency(self.currency);
        match failure.code() {
            Some(code) if is_local => Ok(format!("{code}: {}", failure.message())),
            _ => Err(failure),
        }
    }
}

/// Whether the key has moved no money, and never will.
pub(crate) fn is_final(error: &Error) -> bool {
    matches!(error, Error::Rejected { code, .. } if code != "KEY_REUSED")
}

pub(crate) fn damaged(what: &str) -> Failure {
    Failure::new(exit::INTERNAL, format!("the bank account's records cannot be read: {what}"))
        .with_hint("use the newest release of the CLI that has worked on this account")
}

/// Makes a call for each item, several at a time. The results are in order.
pub(crate) async fn each<I, T>(
    items: impl IntoIterator<Item = I>,
    call: impl AsyncFn(I) -> Result<T, Failure>,
) -> Result<Vec<T>, Failure> {
    stream::iter(items).map(|item| call(item)).buffered(CALLS_IN_FLIGHT).try_collect().await
}
