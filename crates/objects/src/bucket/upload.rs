//! An upload in parts, each of which is retried by itself.

use std::collections::VecDeque;
use std::io::{self, Write};

use object_store::multipart::{MultipartStore as _, PartId};
use object_store::path::Path as Key;
use object_store::{
    Attribute, Attributes, GetOptions, MultipartId, ObjectStore as _, ObjectStoreExt as _,
    PutPayload,
};
use tokio::task::JoinHandle;

use super::{Bucket, retry};

/// S3 takes 10,000 parts, so an object can have 78 GiB.
const PART_BYTES: usize = 8 << 20;

/// Enough to hide the wait for each part's answer.
const PARTS_AT_ONCE: usize = 3;

struct Upload<'a> {
    bucket: &'a Bucket,
    key: Key,
    buffer: Vec<u8>,
    /// Set once the object has outgrown one part.
    id: Option<MultipartId>,
    /// Random metadata, by which the finished object is recognised as this upload's.
    mark: Attributes,
    sending: VecDeque<JoinHandle<object_store::Result<PartId>>>,
    sent: Vec<PartId>,
}

impl Bucket {
    pub(crate) fn write(
        &self,
        name: &str,
        fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> io::Result<()> {
        let mark = (Attribute::Metadata("upload".into()), rand::random::<u64>().to_string());
        let mut upload = Upload {
            bucket: self,
            key: self.key(name)?,
            buffer: Vec::new(),
            id: None,
            mark: Attributes::from_iter([mark]),
            sending: VecDeque::new(),
            sent: Vec::new(),
        };
        fill(&mut upload).and_then(|()| upload.finish()).inspect_err(|_| upload.abort())
    }
}

impl Upload<'_> {
    fn send_part(&mut self) -> io::Result<()> {
        let (s3, key, patience) = (self.bucket.s3.clone(), self.key.clone(), self.bucket.patience);
        let id = match self.id.clone() {
            Some(id) => id,
            None => {
                self.bucket.retry(|| s3.create_multipart_opts(&key, self.mark.clone().into()))?
            }
        };
        self.id = Some(id.clone());
        if self.sending.len() == PARTS_AT_ONCE {
            self.await_part()?;
        }
        let number = self.sent.len().saturating_add(self.sending.len());
        let part = PutPayload::from(std::mem::take(&mut self.buffer));
        self.sending.push_back(self.bucket.driver.handle.spawn(async move {
            patience.retry(|| s3.put_part(&key, &id, number, part.clone())).await
        }));
        Ok(())
    }

    fn await_part(&mut self) -> io::Result<()> {
        if let Some(part) = self.sending.pop_front() {
            self.sent.push(self.bucket.driver.block_on(part)??);
        }
        Ok(())
    }

    fn finish(&mut self) -> io::Result<()> {
        let bucket = self.bucket;
        let Some(id) = self.id.clone() else {
            let whole = PutPayload::from(std::mem::take(&mut self.buffer));
            return Ok(bucket.retry(|| bucket.s3.put(&self.key, whole.clone())).map(drop)?);
        };
        self.send_part()?;
        while !self.sending.is_empty() {
            self.await_part()?;
        }
        match bucket.retry(|| bucket.s3.complete_multipart(&self.key, &id, self.sent.clone())) {
            // An attempt whose answer was lost has ended the upload.
            Err(why) if retry::is_missing(&why) && self.is_stored() => Ok(()),
            completed => Ok(completed.map(drop)?),
        }
    }

    fn is_stored(&self) -> bool {
        let head = || self.bucket.s3.get_opts(&self.key, GetOptions::new().with_head(true));
        self.bucket.retry(head).is_ok_and(|object| {
            self.mark.iter().all(|(name, value)| object.attributes.get(name) == Some(value))
        })
    }

    fn abort(&self) {
        self.sending.iter().for_each(JoinHandle::abort);
        if let Some(id) = &self.id {
            let _left_to_the_bucket =
                self.bucket.driver.block_on(self.bucket.s3.abort_multipart(&self.key, id));
        }
    }
}

impl Write for Upload<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.buffer.len() == PART_BYTES && !bytes.is_empty() {
            self.send_part()?;
        }
        let room = PART_BYTES.saturating_sub(self.buffer.len());
        self.buffer.write(bytes.get(..room).unwrap_or(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
