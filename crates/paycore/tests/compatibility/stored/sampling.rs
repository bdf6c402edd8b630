//! The variants that a run includes: one of each kind by the seed, or all with `PAYCORE_FULL=1`.
//!
//! Each variant is a test of its own, so that a full run has them side by side.

use std::fmt::Debug;

use crate::support::sample;

/// Whether the seed chooses another of the `variants`.
pub(super) fn is_skipped<T: Debug + PartialEq>(variant: &T, variants: &[T]) -> bool {
    assert!(variants.contains(variant), "{variant:?} is not listed, so it would never run");
    !sample::choose(1, variants).contains(&variant)
}
