//! Bookmarks: short texts that a tenant writes once under a name.

use futures::TryFutureExt;
use tonic::Status;
use wire::proto::v1;
use wire::{Failure, status};

use crate::call::Call;
use crate::client::Client;
use crate::compatibility::is_too_old;
use crate::error::Error;
use crate::posted::Posted;

impl Client {
    /// Creates a bookmark of up to 3,072 bytes. Creating it again with the same content is a replay.
    ///
    /// # Errors
    /// `KEY_REUSED` if the bookmark exists with other content, and `LEVEL_TOO_LOW` below feature level 2.
    pub async fn create_bookmark(&self, name: &str, content: &str) -> Result<Posted, Error> {
        let request =
            v1::CreateBookmarkRequest { name: name.to_owned(), content: content.to_owned() };
        let attempt = |request| self.unary(request).map_err(explain);
        Posted::read(&self.read_with(Call::of(&request), attempt).await?)
    }

    /// Reads a bookmark. The answer has no content if there is no bookmark of that name.
    ///
    /// # Errors
    /// When the cluster does not answer, and `LEVEL_TOO_LOW` if the gateway's release has no bookmarks.
    pub async fn bookmark(&self, name: &str) -> Result<v1::GetBookmarkResponse, Error> {
        let attempt = |request| self.unary(request).map_err(explain);
        self.read_with(Call::of(&v1::GetBookmarkRequest { name: name.to_owned() }), attempt).await
    }
}

/// These calls were released with `LEVEL_TOO_LOW` for a gateway that lacks them, and callers fall back on that code.
pub(crate) fn explain(status: Status) -> Status {
    if is_too_old(&status) {
        return status::failure(Failure::LevelTooLow, None);
    }
    status
}
