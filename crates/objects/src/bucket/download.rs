//! A download that continues where its connection broke.

use std::io::{self, Read};
use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use bytes::{Buf as _, Bytes};
use futures::stream::{BoxStream, StreamExt as _};
use object_store::path::Path as Key;
use object_store::{GetOptions, ObjectStore as _};

use super::{Bucket, retry};

struct Resuming {
    bucket: Arc<Bucket>,
    key: Key,
    /// Keeps the bytes of two versions from being joined.
    e_tag: Option<String>,
    left: Range<u64>,
    /// `None` after a failure.
    pieces: Option<BoxStream<'static, object_store::Result<Bytes>>>,
    piece: Bytes,
}

impl Bucket {
    /// Returns the bytes, and the length of the whole object.
    pub(crate) fn read(
        self: &Arc<Self>,
        name: &str,
        range: Option<Range<u64>>,
    ) -> io::Result<Option<(Box<dyn Read + Send>, u64)>> {
        let (key, options) = (self.key(name)?, GetOptions::new().with_range(range));
        let object = match self.retry(|| self.s3.get_opts(&key, options.clone())) {
            Err(why) if retry::is_missing(&why) => return Ok(None),
            Err(why) if retry::status(&why) == Some(416) => {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            object => object?,
        };
        let len = object.meta.size;
        let download = Resuming {
            bucket: Arc::clone(self),
            key,
            e_tag: object.meta.e_tag.clone(),
            left: object.range.clone(),
            pieces: Some(object.into_stream()),
            piece: Bytes::new(),
        };
        Ok(Some((Box::new(download), len)))
    }
}

impl Resuming {
    async fn next_piece(&mut self) -> object_store::Result<Option<Bytes>> {
        let mut pieces = match self.pieces.take() {
            Some(pieces) => pieces,
            None => {
                let rest = GetOptions::new().with_range(Some(self.left.clone()));
                let rest = rest.with_if_match(self.e_tag.clone());
                self.bucket.s3.get_opts(&self.key, rest).await?.into_stream()
            }
        };
        let piece = pieces.next().await.transpose()?;
        self.pieces = Some(pieces);
        Ok(piece)
    }
}

impl Read for Resuming {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let (bucket, began) = (Arc::clone(&self.bucket), Instant::now());
        while self.piece.is_empty() && !self.left.is_empty() {
            match bucket.driver.block_on(self.next_piece()) {
                Ok(piece) => self.piece = piece.ok_or(io::ErrorKind::UnexpectedEof)?,
                Err(why) => bucket.driver.block_on(bucket.patience.pause(began, why))?,
            }
            self.left.start = self.left.start.saturating_add(self.piece.len() as u64);
        }
        (&mut self.piece).reader().read(into)
    }
}
