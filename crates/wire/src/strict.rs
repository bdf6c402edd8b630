//! Refuses a request that has a field or an enum value which this release does not know, and any request that is too large to decode.
//!
//! Protobuf skips an unknown field, so a newer client's write would get another meaning, and its read would lose a filter.
//! And an empty item of a list takes two bytes to send, but hundreds to hold. So before a request is decoded, its bytes are
//! compared with a [`Schema`], which the build script generates from the protos. Messages between nodes may have unknown fields.
//!
//! The plain requests of [`session`](crate::session) need no such check, because their decoder accounts for every byte.

use prost::{DecodeError, Message};
use tonic::{Request, Status};

use crate::convert::Refusal;
use crate::proto::v1;
use crate::{Encoded, status};

mod schema;
#[cfg(test)]
mod tests;

pub(crate) use schema::{Budget, take_value};
pub use schema::{Objection, Schema};

/// A request as a server receives it.
pub trait Incoming: Sized {
    /// Decodes the request.
    ///
    /// # Errors
    /// If it is malformed or too large, or is public and has something unknown.
    fn read(bytes: &[u8]) -> Result<Self, Unreadable>;
}

/// The generated type of a method's request.
pub trait Described: Message + Default {
    const SCHEMA: &Schema;
    const IS_PUBLIC: bool;
}

impl<T: Described> Incoming for T {
    fn read(bytes: &[u8]) -> Result<Self, Unreadable> {
        if !Self::IS_PUBLIC {
            Self::weigh(bytes).map_err(Unreadable::Refused)?;
            return Ok(Self::decode(bytes)?);
        }
        let unknown = Self::SCHEMA.scan(bytes, &mut Budget::default())?;
        let request = Self::decode(bytes)?;
        unknown.map_or(Ok(request), |unknown| Err(unknown.into()))
    }
}

/// Its method checks it.
impl Incoming for Encoded {
    fn read(bytes: &[u8]) -> Result<Self, Unreadable> {
        Ok(Self(bytes::Bytes::copy_from_slice(bytes)))
    }
}

/// A message that may have unknown fields.
pub(crate) trait Weighed: Message + Default {
    /// Refuses bytes whose lists would take too much memory.
    fn weigh(bytes: &[u8]) -> Result<(), Refusal>;
}

impl<T: Described> Weighed for T {
    fn weigh(bytes: &[u8]) -> Result<(), Refusal> {
        Self::SCHEMA.weigh(bytes, Budget::default())
    }
}

/// Its method weighs it.
impl Weighed for Encoded {
    fn weigh(_: &[u8]) -> Result<(), Refusal> {
        Ok(())
    }
}

/// Checks a public method's request before it is decoded by reflection, under a lower limit than a whole message's.
///
/// # Errors
/// If its lists would take too much memory for a request of at most `bytes_max`.
pub fn check_lists(path: &str, bytes: &[u8], bytes_max: usize) -> Result<(), Refusal> {
    schemas::of_method(path).map_or(Ok(()), |schema| schema.weigh(bytes, Budget::of(bytes_max)))
}

#[derive(Debug, thiserror::Error)]
pub enum Unreadable {
    #[error(transparent)]
    Malformed(#[from] DecodeError),
    #[error("{0}")]
    Refused(Refusal),
}

impl From<Box<Objection>> for Unreadable {
    fn from(objection: Box<Objection>) -> Self {
        Self::Refused(objection.refusal())
    }
}

impl From<Unreadable> for Status {
    fn from(unreadable: Unreadable) -> Self {
        match unreadable {
            // As from tonic's own decoder.
            Unreadable::Malformed(why) => Self::internal(why.to_string()),
            Unreadable::Refused(refusal) => status::refusal(&refusal),
        }
    }
}

/// The items of a batch that have something unknown, with their places. It reaches the batch's method as a request extension.
#[derive(Clone, Debug, Default)]
pub struct UnknownItems(Vec<(usize, Objection)>);

impl UnknownItems {
    /// `None` if there are none.
    pub(crate) fn find(batch: &Schema, bytes: &[u8]) -> Option<Self> {
        let scanned = batch.items(bytes).map(|(item, it)| item.scan(it, &mut Budget::default()));
        let found = scanned.enumerate().filter_map(|(place, it)| Some((place, *it.ok()??)));
        Some(Self(found.collect())).filter(|found| !found.0.is_empty())
    }

    /// Empties these items of a call. The method then refuses them, and every outcome keeps its place.
    #[must_use]
    pub fn take<T, I: Default>(call: &mut Request<T>, items: fn(&mut T) -> &mut Vec<I>) -> Self {
        let unknown: Self = call.extensions_mut().remove().unwrap_or_default();
        let items = items(call.get_mut());
        for (place, _) in &unknown.0 {
            *items.get_mut(*place).expect("both were read from the same bytes") = I::default();
        }
        unknown
    }

    /// Gives the emptied items the true reason for their refusal.
    pub fn explain(self, outcomes: &mut [v1::Outcome]) {
        for (place, unknown) in self.0 {
            *outcomes.get_mut(place).expect("every item has an outcome") =
                v1::Outcome::from(&status::refusal(&unknown.refusal()));
        }
    }
}

#[allow(non_upper_case_globals, clippy::too_many_lines, reason = "generated")]
pub(crate) mod schemas {
    use super::Described;
    use super::schema::{Content, Field, Schema};
    use crate::proto::{cluster, v1};

    include!(concat!(env!("OUT_DIR"), "/schemas.rs"));
}
