/// Why an export stopped. The next run continues it.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Cluster(#[from] client::Error),
    #[error(transparent)]
    Store(#[from] objects::Error),
    /// The location is in use, or holds something else.
    #[error("{0}")]
    Unusable(String),
}

impl Error {
    /// Whether another run may succeed without a change to the command.
    #[must_use]
    pub fn is_temporary(&self) -> bool {
        match self {
            Self::Cluster(error) => error.is_retryable() || self.is_cursor_lost(),
            Self::Store(error) => !matches!(error, objects::Error::Config(_)),
            Self::Unusable(_) => false,
        }
    }

    pub(crate) fn is_cursor_lost(&self) -> bool {
        matches!(self, Self::Cluster(error) if error.code() == Some("CURSOR_LOST"))
    }
}
