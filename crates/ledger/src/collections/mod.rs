//! Containers for millions of rows.
//!
//! A `table` shares its pages with a checkpoint, a `list` grows without moving its rows, and an `index` finds a row by the
//! hash of its key.

pub(crate) mod index;
pub(crate) mod list;
pub(crate) mod table;
