use std::io::ErrorKind;

/// Why a store cannot be used. Each message names the location or the object.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The location or the credentials are not set up correctly.
    #[error("{0}")]
    Config(String),
    /// Another object has the name that was to be created.
    #[error("{0}: it exists already; is another process writing here?")]
    Taken(String),
    /// Another process has the location's lease.
    #[error("another process is writing to {0}; wait for it, or stop it")]
    InUse(String),
    /// The object ends before the range that was asked for.
    #[error("{0}: it is shorter than expected")]
    Short(String),
    /// The store failed, refused or stayed silent. A write may have taken effect.
    #[error("{0}")]
    Failed(String),
}

impl From<Error> for std::io::Error {
    fn from(error: Error) -> Self {
        let is_short = matches!(error, Error::Short(_));
        let kind = if is_short { ErrorKind::UnexpectedEof } else { ErrorKind::Other };
        Self::new(kind, error)
    }
}
