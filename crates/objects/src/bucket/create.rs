//! A write that must not replace an object.
//!
//! S3 has `If-None-Match` for this. Aliyun OSS and Tencent COS each have a header of their own,
//! which other stores ignore, and which they ignore too in a bucket with versioning. So where
//! `If-None-Match` does not work, the name is also looked up first.

use std::io::{self, Read as _};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue};
use object_store::{ObjectStore as _, PutMode};

use super::{Bucket, retry};

pub(super) fn headers() -> HeaderMap {
    let header = |name| (HeaderName::from_static(name), HeaderValue::from_static("true"));
    ["x-oss-forbid-overwrite", "x-cos-forbid-overwrite"].into_iter().map(header).collect()
}

impl Bucket {
    pub(crate) fn create(self: &Arc<Self>, name: &str, bytes: &Bytes) -> io::Result<()> {
        let is_conditional = !self.lacks_conditions.load(Ordering::Relaxed);
        if !is_conditional && self.read(name, None)?.is_some() {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        let mode = if is_conditional { PutMode::Create } else { PutMode::Overwrite };
        let (key, mut attempts) = (self.key(name)?, 0_u32);
        let put = self.retry(|| {
            attempts = attempts.saturating_add(1);
            self.creator.put_opts(&key, bytes.clone().into(), mode.clone().into())
        });
        match put {
            Ok(_) => Ok(()),
            Err(why) if is_conditional && retry::is_not_implemented(&why) => {
                self.lacks_conditions.store(true, Ordering::Relaxed);
                self.create(name, bytes)
            }
            Err(why @ object_store::Error::AlreadyExists { .. }) if !retry::is_transient(&why) => {
                // An earlier attempt may have succeeded although it was answered with an error.
                let is_ours = attempts > 1 && self.holds(name, bytes)?;
                if is_ours { Ok(()) } else { Err(io::ErrorKind::AlreadyExists.into()) }
            }
            Err(why) => Err(io::Error::other(why)),
        }
    }

    /// Whether the store itself refuses a second write of an object, without the look-up that another writer could overtake.
    pub(crate) fn refuses_to_replace(&self, name: &str, bytes: &Bytes) -> io::Result<bool> {
        let is_conditional = !self.lacks_conditions.load(Ordering::Relaxed);
        let mode = if is_conditional { PutMode::Create } else { PutMode::Overwrite };
        let key = self.key(name)?;
        match self.retry(|| self.creator.put_opts(&key, bytes.clone().into(), mode.clone().into()))
        {
            Ok(_) => Ok(false),
            Err(why) if is_conditional && retry::is_not_implemented(&why) => {
                self.lacks_conditions.store(true, Ordering::Relaxed);
                self.refuses_to_replace(name, bytes)
            }
            Err(why @ object_store::Error::AlreadyExists { .. }) if !retry::is_transient(&why) => {
                Ok(true)
            }
            Err(why) => Err(io::Error::other(why)),
        }
    }

    fn holds(self: &Arc<Self>, name: &str, bytes: &[u8]) -> io::Result<bool> {
        let found = self.read(name, None)?.filter(|(_, len)| *len == bytes.len() as u64);
        let Some((mut input, _)) = found else { return Ok(false) };
        let mut stored = Vec::new();
        input.read_to_end(&mut stored)?;
        Ok(stored == bytes)
    }
}
