//! What an older gateway would drop from a request.
//!
//! Protobuf skips a field that it does not know, and reads an unknown enum value as the default. The rest of the request is then
//! executed with another meaning. An *addition* is a field or value that some release lacks although it has the message or enum.
//! `proto/additions.txt` lists them, and the build script generates a [`FindAdditions`] for each request from that list.

/// Stands for the header [`audit_log::REASON`](crate::audit_log::REASON). Reflection shows no headers, so this is the service
/// that came with it.
pub const REASON: &str = "paycore.v1.AuditLog";

/// The additions that a request uses, by the full names that server reflection has for them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Additions(Vec<&'static str>);

impl Additions {
    #[inline]
    pub fn of(request: &impl FindAdditions) -> Self {
        let mut found = Self::default();
        request.find_additions(&mut found);
        found
    }

    pub fn add(&mut self, name: &'static str) {
        if !self.0.contains(&name) {
            self.0.push(name);
        }
    }

    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[must_use]
    pub fn names(&self) -> &[&'static str] {
        &self.0
    }
}

/// A request, or a message inside one.
pub trait FindAdditions {
    /// Adds the additions that would be encoded, at any depth.
    fn find_additions(&self, found: &mut Additions);
}

#[allow(unused_variables, clippy::all, clippy::pedantic, reason = "generated")]
mod generated {
    use super::{Additions, FindAdditions};
    use crate::proto::v1;

    /// A field without presence is not encoded while it has its default.
    #[inline]
    fn unless_default<T: Default + PartialEq>(value: &T) -> Option<&T> {
        (*value != T::default()).then_some(value)
    }

    include!(concat!(env!("OUT_DIR"), "/additions.rs"));
}
