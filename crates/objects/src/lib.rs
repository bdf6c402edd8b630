//! Named objects in a folder or an S3 bucket, for backups and archived history. All calls block.
//!
//! A bucket is expected to be slow at times, to fail requests and to lose answers. No call has a
//! time limit that depends on its size. It fails only after a whole *patience* without progress.
//!
//! - **Invariant:** an object is visible whole or not at all, and is durable once its write returns.
//! - **Invariant:** a failed request is never reported as a missing or a short object.

mod bucket;
mod driver;
mod error;
mod folder;
mod lease;
mod location;
mod objects;

pub use error::Error;
pub use lease::{LEASES, Lease};
pub use location::Location;
pub use objects::{Download, Objects};
