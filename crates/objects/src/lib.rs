//! Named objects in a folder or an S3 bucket, for backups and archived history. All calls block.

mod driver;
mod error;
mod location;
mod objects;

pub use error::Error;
pub use location::Location;
pub use objects::{Download, Objects};
