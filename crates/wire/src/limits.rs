//! Bounds that both ends of a wire must agree on.

use std::time::Duration;

/// Requests in one public batch or session frame at the most: past a few thousand, a request's price no longer falls.
pub const BATCH_REQUESTS_MAX: usize = 8_192;

/// Requests in one frame to a shard at the most: a whole client batch fits.
pub const FRAME_REQUESTS_MAX: usize = BATCH_REQUESTS_MAX;

/// Bytes of records in one frame at the most: 8,192 transfers take a third of it, and with its header it stays below
/// the message limit that gRPC libraries start with, 4 MiB.
pub const FRAME_BYTES_MAX: usize = 2 << 20;

/// Bytes of one message in public at the most, both ways.
pub const MESSAGE_BYTES_MAX: usize = 4 << 20;

/// Postings of one page at the most.
pub const PAGE_SIZE_MAX: u32 = 1_000;

/// Postings of one page when the caller does not say.
pub const PAGE_SIZE_DEFAULT: u32 = 100;

/// Accounts whose statements are asked for at once at the most: a node finds their lines in memory in a millisecond or two.
pub const BATCH_ACCOUNTS_MAX: usize = 1_000;

/// Postings of all their pages together at the most: in public the longest has less than 240 bytes, so they fit a message.
pub const BATCH_POSTINGS_MAX: usize = 16_000;

/// Accounts, or holds, of one page of a whole cut at the most: about half a megabyte in public.
pub const CUT_PAGE_MAX: u32 = 2_048;

/// Maximum scans of child records in one question to a shard.
pub const CHILD_SCANS_MAX: usize = 256;

/// The answer to those scans stops after this many bytes, well within a message.
pub const CHILD_REPLY_BYTES: usize = 1 << 20;

/// Bytes of an idempotency key at the most, and of an owner's name.
pub const TEXT_BYTES_MAX: usize = 255;

/// How long a request may take when its caller does not say.
pub const DEADLINE_DEFAULT: Duration = Duration::from_secs(10);

/// How long a request may take at the most, whatever its caller says: what waits holds memory.
pub const DEADLINE_MAX: Duration = Duration::from_secs(60);

/// The earliest start of a test clock, 2000-01-01 UTC: well clear of time 0, which means "never".
pub const TEST_CLOCK_MS_MIN: u64 = 946_684_800_000;

/// The latest time to which a test clock can be set, 2200-01-01 UTC: an advance cannot be undone, so a typing error must not pass.
pub const TEST_CLOCK_MS_MAX: u64 = 7_258_118_400_000;
