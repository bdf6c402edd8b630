//! The external account, and the write-once records that belong to it.

use app::exit::{self, Failure};
use client::{AccountId, Client, Currency, Freshness, OverdraftKind, Time, ValueDate};
use futures::{StreamExt, TryStreamExt, stream};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::cluster::{Cluster, Command, Outcome, Sdk};
use crate::day::Day;
use crate::profile::{Profile, Resolve};
use crate::text::{clip, digest, squeeze};

/// Enough to fill log entries, and far below the limit of one account.
const CALLS_IN_FLIGHT: usize = 64;
const BOOKMARK_BYTES_MAX: usize = 3_072;
/// A mistyped year would make every later run read the register from that record on.
const DAYS_AHEAD_MAX: i16 = 60;
/// A rejection is final for its key, so each run that tries again takes the next key. This allows a year of hourly runs.
pub(crate) const ATTEMPTS_MAX: u32 = 10_000;

pub struct Mirror {
    pub cluster: Box<dyn Cluster>,
    pub id: AccountId,
    pub currency: Currency,
    /// The cluster's time at the start of the run.
    pub now: Time,
    pub closed_through: Option<Day>,
    /// The index of the mirror's log at the start of the run.
    pub log_index: u64,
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
        let mirror = Self {
            id,
            currency: account.currency,
            log_index: account.position.index,
            now: client.clock().await?.time,
            closed_through: client.closed_through().await?.map(Day::from),
            cluster: Box::new(Sdk { client, mirror: id, currency: account.currency }),
        };
        mirror.claim_numbers(profile, resolve).await?;
        Ok(mirror)
    }

    /// Another mirror for the same bank account would know none of its bookings and payouts, and would repeat them all.
    async fn claim_numbers(&self, profile: &Profile, resolve: Resolve<'_>) -> Result<(), Failure> {
        let former = profile.former_mirror.as_deref().map(resolve).transpose()?;
        for number in profile.numbers() {
            let name = format!("bank/number/{}/{}", self.currency, digest(&squeeze(number)));
            if self.cluster.create_bookmark(&name, &self.id.to_string()).await? {
                continue;
            }
            let first = self.cluster.bookmark(&name).await?.ok_or_else(|| damaged(&name))?;
            if former.is_none_or(|former| former.to_string() != first) {
                let cause = format!(
                    "mirror: the bank account {number} has its records under {first}; `{}` would book its files and pay its payouts again",
                    profile.mirror
                );
                return Err(Failure::config(cause).with_hint(format!(
                    "set mirror = \"{first}\"; to start afresh with later files only, add former_mirror = \"{first}\""
                )));
            }
        }
        Ok(())
    }

    pub(crate) fn today(&self) -> Day {
        ValueDate::at(self.now).into()
    }

    /// The bank's day as a value date, unless it is closed or in the future.
    pub(crate) fn value_date(&self, day: Day) -> Option<Day> {
        (self.closed_through.unwrap_or_default() < day && day <= self.today()).then_some(day)
    }

    pub(crate) fn check_date(&self, source: &str, date: Day) -> Result<(), Failure> {
        if date > self.today().plus(DAYS_AHEAD_MAX) {
            let cause = format!("{source}: {date} is more than {DAYS_AHEAD_MAX} days ahead");
            return Err(Failure::coded("INVALID_FIELD", cause));
        }
        Ok(())
    }

    /// The full name of a bookmark or idempotency key.
    pub(crate) fn key(&self, name: &str) -> String {
        format!("bank/{}/{name}", self.id)
    }

    pub(crate) async fn send(&self, name: &str, command: Command) -> Result<Outcome, Failure> {
        self.cluster.send(&self.key(name), command).await
    }

    /// Has the command posted at most once over all runs, although earlier runs' attempts were rejected.
    pub(crate) async fn retry(&self, name: &str, command: &Command) -> Result<Outcome, Failure> {
        for attempt in 0..ATTEMPTS_MAX {
            let outcome = self.send(&format!("{name}/{attempt}"), command.clone()).await?;
            if !matches!(outcome, Outcome::Rejected { is_replayed: true, .. }) {
                return Ok(outcome);
            }
        }
        Ok(Outcome::Refused { why: format!("rejected {ATTEMPTS_MAX} times") })
    }

    pub(crate) async fn get<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, Failure> {
        let content = self.cluster.bookmark(&self.key(name)).await?;
        content.map(|json| serde_json::from_str(&json).map_err(|_| damaged(name))).transpose()
    }

    pub(crate) async fn has(&self, name: &str) -> Result<bool, Failure> {
        Ok(self.cluster.bookmark(&self.key(name)).await?.is_some())
    }

    pub(crate) async fn need<T: DeserializeOwned>(&self, name: &str) -> Result<T, Failure> {
        self.get(name).await?.ok_or_else(|| damaged(name))
    }

    /// Returns whether the name now has this value.
    pub(crate) async fn put(&self, name: &str, value: &impl Serialize) -> Result<bool, Failure> {
        let json = serde_json::to_string(value).map_err(|_| damaged(name))?;
        self.cluster.create_bookmark(&self.key(name), &json).await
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
        each(&chunks, async |(name, chunk)| self.cluster.create_bookmark(name, chunk).await)
            .await?;
        Ok(Blob { digest, chunks: chunks.len() })
    }

    pub(crate) async fn blob<T: DeserializeOwned>(&self, blob: &Blob) -> Result<T, Failure> {
        let chunks = each(0..blob.chunks, async |number| {
            let name = format!("blob/{}/{number}", blob.digest);
            self.cluster.bookmark(&self.key(&name)).await?.ok_or_else(|| damaged(&name))
        });
        serde_json::from_str(&chunks.await?.concat()).map_err(|_| damaged(&blob.digest))
    }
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
