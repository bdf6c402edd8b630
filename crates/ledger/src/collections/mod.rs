//! Containers for millions of rows.
//!
//! A `table` shares its pages with a checkpoint, a `list` grows without moving its rows, an `index` finds a row by the
//! hash of its key, and a `series` keeps each key's rows in order.

pub(crate) mod by_id;
pub(crate) mod index;
pub(crate) mod list;
pub(crate) mod prefetch;
pub(crate) mod series;
pub(crate) mod small_bytes;
pub(crate) mod table;
