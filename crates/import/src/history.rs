//! What the cluster knows about earlier runs of an import or a payroll. Neither command keeps state on its own disk.

use std::collections::BTreeSet;
use std::time::Duration;

use app::context::{Aliases, Meaning};
use app::exit::Failure;
use client::{AccountId, Client, Error, Posted, Time, TransferId};
use futures::{StreamExt, TryStreamExt, stream};
use ledger::Annotation;
use sha2::{Digest, Sha256};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};
use wire::convert::repeats::{PastPayment, PaymentScan};
use wire::limits::{BATCH_ACCOUNTS_MAX, PROGRESS_LOOKUPS_MAX};
use wire::proto::v1;

use crate::annotation::REFERENCE_KEY;
use crate::gatherer::Gatherer;

/// Calls in flight at once: enough to hide the round trips, and within a gateway's streams per connection.
const CALLS_MAX: usize = 64;

/// How long a call is retried. It covers an election, and a transfer that is pending between shards.
const RETRY_MAX: Duration = Duration::from_secs(30);
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The outcome of a transfer's idempotency key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The ledger has no outcome for it.
    Unused,
    Rejected,
    /// The transfer was posted at this time.
    Paid(TransferId, Time),
}

/// A record that is written once.
#[derive(Clone, Debug)]
pub struct Bookmark {
    pub content: String,
    pub at: Time,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Written {
    /// The bookmark has this content, whether it is new or not.
    Stored,
    /// The bookmark already has other content.
    Conflict,
}

/// From a time on, and before another.
#[derive(Clone, Copy, Debug)]
pub struct Period {
    pub since: Option<Time>,
    pub until: Option<Time>,
}

/// How far a statement has been read, from its newest posting on.
#[derive(Debug, Default)]
pub struct Cursor {
    token: String,
    scan: PaymentScan,
    pub(crate) is_at_end: bool,
}

/// The calling tenant's view of the cluster.
#[allow(async_fn_in_trait, reason = "callers await in place and need no `Send` bound")]
pub trait History {
    /// The outcome of the payer's transfer with this key.
    async fn outcome(&self, payer: AccountId, key: &str) -> Result<Outcome, Failure>;

    /// The memo and the reference that an import gave a transfer.
    async fn annotation(&self, transfer: TransferId) -> Result<Annotation, Failure>;

    /// Filters the accounts down to those that exist and belong to the tenant.
    async fn owned(&self, accounts: &[AccountId]) -> Result<BTreeSet<AccountId>, Failure>;

    /// The debits or the credits in the next page of an account's statement.
    async fn payments(
        &self,
        account: AccountId,
        side: v1::Side,
        period: Period,
        cursor: &mut Cursor,
    ) -> Result<Vec<PastPayment>, Failure>;

    /// Resolves an id or an alias.
    async fn meaning(&self, aliases: &Aliases, name: &str) -> Result<Meaning, Failure>;

    async fn bookmark(&self, name: &str) -> Result<Option<Bookmark>, Failure>;

    /// Writes a bookmark, unless it exists.
    async fn write(&self, name: &str, content: &str) -> Result<Written, Failure>;

    /// The tenant's secret for the hashes of new namespaces.
    async fn secret(&self) -> Result<v1::GetImportSecretResponse, Failure>;

    /// The tenant's number.
    async fn tenant(&self) -> Result<u32, Failure>;

    /// The cluster's time.
    async fn now(&self) -> Result<Time, Failure>;
}

pub struct ClusterHistory<'a> {
    client: &'a Client,
    calls: Semaphore,
    outcomes: Gatherer<(AccountId, String), Option<Result<Posted, Error>>>,
    bookmarks: Gatherer<String, v1::GetBookmarkResponse>,
}

impl<'a> ClusterHistory<'a> {
    pub fn new(client: &'a Client) -> Self {
        let (outcomes, bookmarks) = (Gatherer::new(), Gatherer::new());
        Self { client, calls: Semaphore::new(CALLS_MAX), outcomes, bookmarks }
    }

    async fn retry<T, F>(&self, call: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let _permit = self.calls.acquire().await;
        let began = Instant::now();
        loop {
            match Box::pin(call()).await {
                Err(why) if why.is_retryable() && began.elapsed() < RETRY_MAX => {
                    sleep(RETRY_PAUSE).await;
                }
                result => return result,
            }
        }
    }
}

impl History for ClusterHistory<'_> {
    async fn outcome(&self, payer: AccountId, key: &str) -> Result<Outcome, Failure> {
        let send = async |keys: Vec<(AccountId, String)>| {
            self.retry(|| self.client.transfer_outcomes(&keys)).await.map_err(Failure::from)
        };
        match self.outcomes.ask((payer, key.to_owned()), send).await? {
            None => Ok(Outcome::Unused),
            Some(Ok(posted)) => Ok(Outcome::Paid(posted.transfer, posted.at)),
            Some(Err(Error::Rejected { .. } | Error::KeyInUse { .. })) => Ok(Outcome::Rejected),
            Some(Err(why)) => Err(why.into()),
        }
    }

    async fn annotation(&self, transfer: TransferId) -> Result<Annotation, Failure> {
        match self.retry(|| self.client.get_transfer(transfer)).await {
            Ok(mut paid) => {
                paid.metadata.retain(|key, _| key == REFERENCE_KEY);
                Ok(Annotation::new(paid.memo, paid.metadata)
                    .map_err(|_| Error::Unreadable("memo"))?)
            }
            Err(why) if why.is_retryable() => Err(why.into()),
            // A transfer of feature level 1 has neither, and may not be readable by its id.
            Err(_) => Ok(Annotation::default()),
        }
    }

    async fn owned(&self, mut accounts: &[AccountId]) -> Result<BTreeSet<AccountId>, Failure> {
        let mut owned = BTreeSet::new();
        while !accounts.is_empty() {
            let parents =
                accounts.iter().take(BATCH_ACCOUNTS_MAX).map(ToString::to_string).collect();
            let request = v1::BatchListPostingsRequest { parents, page_size: 1, stale_ok: false };
            let pages = self.retry(|| self.client.newest_pages(request.clone())).await?.statements;
            let found = accounts.iter().zip(&pages).filter(|(_, answer)| answer.page.is_some());
            owned.extend(found.map(|(account, _)| *account));
            let rest = accounts.get(pages.len()..).filter(|_| !pages.is_empty());
            accounts = rest.ok_or(Error::Unreadable("list of statements"))?;
        }
        Ok(owned)
    }

    async fn payments(
        &self,
        account: AccountId,
        side: v1::Side,
        Period { since, until }: Period,
        cursor: &mut Cursor,
    ) -> Result<Vec<PastPayment>, Failure> {
        let request = v1::ListPostingsRequest {
            parent: account.to_string(),
            page_size: i32::MAX,
            page_token: std::mem::take(&mut cursor.token),
            since_time: since.map(wire::convert::timestamp),
            until_time: until.map(wire::convert::timestamp),
            ..Default::default()
        };
        let page = match self.retry(|| self.client.page(request.clone())).await {
            // An unknown or inaccessible account is reported later, with its payments.
            Err(Error::Rejected { .. } | Error::Refused { .. })
                if request.page_token.is_empty() =>
            {
                v1::ListPostingsResponse::default()
            }
            page => page?,
        };
        cursor.is_at_end = page.next_page_token.is_empty();
        cursor.token = page.next_page_token;
        Ok(cursor.scan.payments(page.postings, side))
    }

    async fn meaning(&self, aliases: &Aliases, name: &str) -> Result<Meaning, Failure> {
        Ok(self.retry(|| aliases.meaning(self.client, name)).await?)
    }

    async fn bookmark(&self, name: &str) -> Result<Option<Bookmark>, Failure> {
        let send = async |names: Vec<String>| {
            self.retry(|| self.client.bookmarks(&names)).await.map_err(Failure::from)
        };
        let found = self.bookmarks.ask(name.to_owned(), send).await?;
        let at = found.create_time.as_ref().and_then(wire::convert::read_time);
        Ok(found.content.zip(at).map(|(content, at)| Bookmark { content, at }))
    }

    async fn write(&self, name: &str, content: &str) -> Result<Written, Failure> {
        match self.retry(|| self.client.create_bookmark(name, content)).await {
            Ok(_) => Ok(Written::Stored),
            Err(why) if why.code() == Some("KEY_REUSED") => Ok(Written::Conflict),
            Err(why) => Err(why.into()),
        }
    }

    async fn secret(&self) -> Result<v1::GetImportSecretResponse, Failure> {
        Ok(self.retry(|| self.client.import_secret()).await?)
    }

    async fn tenant(&self) -> Result<u32, Failure> {
        Ok(self.retry(|| self.client.bookmark("import/")).await?.tenant)
    }

    async fn now(&self) -> Result<Time, Failure> {
        Ok(self.retry(|| self.client.clock()).await?.time)
    }
}

/// Runs as many lookups at a time as fit one call, and returns their results in order.
pub async fn all<T>(
    calls: impl IntoIterator<Item = impl Future<Output = Result<T, Failure>>>,
) -> Result<Vec<T>, Failure> {
    stream::iter(calls).buffered(PROGRESS_LOOKUPS_MAX).try_collect().await
}

/// A hash as 64 digits, for keys and bookmark names. It is too long to be taken for a UUID.
pub fn hex(hash: Sha256) -> String {
    hex::encode(hash.finalize())
}
