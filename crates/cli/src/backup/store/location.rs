//! Where a store is, and the errors that name its objects.

use std::fmt::Display;
use std::path::Path;

use app::exit::{Failure, IO};
use objects::{Error, Location};

/// Reads a path, or `s3://BUCKET/PREFIX`.
pub(crate) fn locate(path: &Path) -> Result<Location, Failure> {
    let Some(text) = path.to_str() else { return Ok(Location::Folder(path.to_owned())) };
    Location::parse(text).map_err(|why| Failure::usage(why.to_string()))
}

/// Whether the location is a continuous backup and not a single backup's folder.
pub(crate) fn is_store(location: &Location) -> bool {
    let Location::Folder(dir) = location else { return true };
    ["store", "bases", "log"].iter().any(|name| dir.join(name).exists())
        && !dir.join("ROSTER").exists()
}

pub(super) fn failure(error: Error) -> Failure {
    match error {
        Error::Config(what) => Failure::config(what),
        Error::Taken(_) | Error::InUse(_) | Error::Short(_) | Error::Failed(_) => {
            Failure::new(IO, error.to_string())
        }
    }
}

pub(super) fn failed(location: &Location, name: &str, why: impl Display) -> Failure {
    Failure::new(IO, format!("{location}/{name}: {why}"))
}

pub(super) fn damaged(location: &Location, name: &str, why: impl Display) -> Failure {
    Failure::coded("BACKUP_DAMAGED", format!("{location}/{name}: {why}")).with_hint(
        "an earlier --until may not need it; if it is the last object in log/, you can delete it",
    )
}

/// `None` for an object that is missing or damaged. A store that fails is still an error.
pub(super) fn unless_damaged<T>(read: Result<T, Failure>) -> Result<Option<T>, Failure> {
    match read {
        Err(why) if why.code() == Some("BACKUP_DAMAGED") => Ok(None),
        read => read.map(Some),
    }
}
