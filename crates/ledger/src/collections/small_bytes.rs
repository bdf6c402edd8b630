//! Immutable bytes that need no allocation when they are few. Most child records are just an id.

use std::ops::Deref;
use std::sync::Arc;

/// Fills three words, together with the length and the variant tag.
const INLINE_BYTES: usize = 22;

#[derive(Clone, Debug)]
pub(crate) enum SmallBytes {
    Inline([u8; INLINE_BYTES], u8),
    Shared(Arc<[u8]>),
}

impl SmallBytes {
    pub(crate) fn to_shared(&self) -> Arc<[u8]> {
        match self {
            Self::Inline(..) => Arc::from(&**self),
            Self::Shared(bytes) => Arc::clone(bytes),
        }
    }
}

impl From<&[u8]> for SmallBytes {
    fn from(bytes: &[u8]) -> Self {
        let mut inline = [0; INLINE_BYTES];
        let Some(used) = inline.get_mut(..bytes.len()) else { return Self::Shared(bytes.into()) };
        used.copy_from_slice(bytes);
        Self::Inline(inline, bytes.len().to_le_bytes()[0])
    }
}

impl Deref for SmallBytes {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            Self::Inline(bytes, len) => bytes.get(..usize::from(*len)).unwrap_or_default(),
            Self::Shared(bytes) => bytes,
        }
    }
}
