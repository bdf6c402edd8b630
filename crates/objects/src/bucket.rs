//! Objects in an S3 bucket. `object_store` builds and signs the requests. Timeouts and retries are
//! ours, because its own count from the start of a transfer.

mod create;
mod download;
mod retry;
mod settings;
mod transport;
mod upload;

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use http::HeaderMap;
use object_store::aws::AmazonS3;
use object_store::list::{PaginatedListOptions, PaginatedListStore as _};
use object_store::path::Path as Key;
use object_store::{GetOptions, ObjectStore as _, RetryConfig};

use crate::driver::Driver;
use retry::Patience;
use settings::Settings;
use transport::{Connector, Expiry};

/// S3's limit for one request.
const DELETED_AT_ONCE: usize = 1_000;

pub(crate) struct Bucket {
    s3: AmazonS3,
    /// The client for writes that must not replace an object.
    creator: AmazonS3,
    lacks_conditions: AtomicBool,
    /// Empty, or with a slash at its end.
    prefix: String,
    patience: Patience,
    driver: Driver,
}

fn as_folder(key: &Key) -> String {
    if key.as_ref().is_empty() { String::new() } else { format!("{key}/") }
}

impl Bucket {
    pub(crate) fn open(
        bucket: &str,
        prefix: &str,
        patience: Duration,
        variables: impl IntoIterator<Item = (String, String)>,
    ) -> io::Result<Self> {
        let patience = Patience(patience);
        let settings = Settings::read(bucket, variables).map_err(io::Error::other)?;
        let builder = |headers| {
            settings
                .builder(headers)
                .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
                .with_http_connector(Connector { silence_max: patience.silence_max() })
        };
        let s3 = builder(HeaderMap::new()).build()?;
        let creator = builder(create::headers()).with_credentials(Arc::clone(s3.credentials()));
        Ok(Self {
            s3,
            creator: creator.build()?,
            lacks_conditions: settings.lacks_conditions.into(),
            prefix: as_folder(&prefix.into()),
            patience,
            driver: Driver::start()?,
        })
    }

    fn key(&self, name: &str) -> io::Result<Key> {
        Key::parse(format!("{}{name}", self.prefix)).map_err(io::Error::other)
    }

    fn retry<T, F>(&self, request: impl FnMut() -> F) -> object_store::Result<T>
    where
        F: Future<Output = object_store::Result<T>>,
    {
        self.driver.block_on(self.patience.retry(request))
    }

    /// Each page is retried by itself. A page may be empty and still not be the last.
    pub(crate) fn list(&self, folder: &str, after: &str) -> io::Result<Vec<(String, u64)>> {
        let folder = as_folder(&self.key(folder)?);
        let offset = (!after.is_empty()).then(|| format!("{}{after}", self.prefix));
        let mut options = PaginatedListOptions { offset, ..PaginatedListOptions::default() };
        let mut found = Vec::new();
        loop {
            let page = self.retry(|| self.s3.list_paginated(Some(&folder), options.clone()))?;
            found.extend(page.result.objects.iter().filter(|it| it.size > 0).filter_map(|it| {
                Some((it.location.as_ref().strip_prefix(&self.prefix)?.to_owned(), it.size))
            }));
            options.page_token = page.page_token.filter(|token| !token.is_empty());
            if options.page_token.is_none() {
                return Ok(found);
            }
        }
    }

    pub(crate) fn expiry(&self, name: &str) -> io::Result<Option<String>> {
        let (key, options) = (self.key(name)?, GetOptions::new().with_head(true));
        match self.retry(|| self.s3.get_opts(&key, options.clone())) {
            Err(why) if retry::is_missing(&why) => Ok(None),
            object => Ok(object?.extensions.remove::<Expiry>().map(|expiry| expiry.0)),
        }
    }

    pub(crate) fn delete(&self, names: &[String]) -> io::Result<()> {
        for names in names.chunks(DELETED_AT_ONCE) {
            let keys = names.iter().map(|name| self.key(name)).collect::<io::Result<Vec<_>>>()?;
            let keys = || stream::iter(keys.clone()).map(Ok).boxed();
            self.retry(|| self.s3.delete_stream(keys()).try_collect::<Vec<_>>())?;
        }
        Ok(())
    }
}
