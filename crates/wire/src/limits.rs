//! The limits that both ends of a connection must agree on.

use std::time::Duration;

/// Maximum requests in a public batch or session frame. Beyond a few thousand, the cost per request
/// no longer falls.
pub const BATCH_REQUESTS_MAX: usize = 8_192;

/// Maximum reads in a batch or a frame, and maximum requests beside them. The largest envelope takes
/// under 10 KB, so the response fits one message.
pub const BATCH_READS_MAX: usize = 256;

/// Maximum requests in a frame to a shard. A whole client batch fits.
pub const FRAME_REQUESTS_MAX: usize = BATCH_REQUESTS_MAX;

/// Maximum bytes of records in a frame. 8,192 transfers take a third of it, and with its header it
/// stays below gRPC's default message limit of 4 MiB.
pub const FRAME_BYTES_MAX: usize = 2 << 20;

/// Maximum bytes of a public message, in either direction.
pub const MESSAGE_BYTES_MAX: usize = 4 << 20;

/// Maximum postings in a page.
pub const PAGE_SIZE_MAX: u32 = 1_000;

/// The default number of postings in a page.
pub const PAGE_SIZE_DEFAULT: u32 = 100;

/// Maximum accounts in a batch of statements. A node finds their postings in memory in a
/// millisecond or two.
pub const BATCH_ACCOUNTS_MAX: usize = 1_000;

/// Bookmarks and outcomes in one `LookupProgress`. The longest bookmarks still fit a message.
pub const PROGRESS_LOOKUPS_MAX: usize = 1_024;

/// Maximum postings in all pages of such a batch. The longest public posting has under 240 bytes,
/// so they fit one message.
pub const BATCH_POSTINGS_MAX: usize = 16_000;

/// Maximum accounts or holds in one page of a whole cut: about half a megabyte in the public API.
pub const CUT_PAGE_MAX: u32 = 2_048;

/// Maximum scans of child records in one query to a shard.
pub const CHILD_SCANS_MAX: usize = 256;

/// The reply to those scans stops after this many bytes, well within a message.
pub const CHILD_REPLY_BYTES: usize = 1 << 20;

/// Maximum bytes of an idempotency key, and of an owner's name.
pub const TEXT_BYTES_MAX: usize = 255;

/// The deadline of a request that sets none.
pub const DEADLINE_DEFAULT: Duration = Duration::from_secs(10);

/// The cap on a caller's deadline, because a waiting request holds memory.
pub const DEADLINE_MAX: Duration = Duration::from_secs(60);

/// The earliest start of a test clock, 2000-01-01 UTC: well clear of time 0, which means "never".
pub const TEST_CLOCK_MS_MIN: u64 = 946_684_800_000;

/// The latest time to which a test clock can be set, 2200-01-01 UTC. An advance cannot be undone,
/// so a typo must be caught.
pub const TEST_CLOCK_MS_MAX: u64 = 7_258_118_400_000;

/// How long a gateway may trust the credentials that a shard has confirmed, from when it asked. A revocation waits that long, so it
/// is as short as a loaded leader's answers allow.
pub const CREDENTIAL_LEASE_MS: u64 = 500;
