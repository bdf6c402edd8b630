//! Lists across shards: the cursor, and the merge of the shards' rows into pages.
//!
//! Each shard orders its rows by a position that never changes. A cursor holds one position for each shard, so
//! it depends neither on the shards' clocks agreeing nor on any state in a gateway or leader.

mod cursor;
mod feed;
mod feed_messages;
mod filters;
mod pager;
mod question;
mod requests;
#[cfg(test)]
mod tests;

pub use feed::{FeedCursor, FeedPart};
pub use feed_messages::{EncodedBatch, EncodedItem, event_type};
pub use filters::{account_filter, metadata_pair, text_filter};
pub use pager::{Candidate, Page, Pager};
pub use question::{EventList, List, MetadataFilter, ObjectList};
pub use requests::{AppealedScores, LinesWithWork, ListRequest};
