//! Bookmarks: short texts that a tenant writes once under a name.

use wire::proto::v1;

use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;

impl Client {
    /// Creates a bookmark of up to 3,072 bytes. Creating it again with the same content is a replay.
    ///
    /// # Errors
    /// `KEY_REUSED` if the bookmark exists with other content.
    pub async fn create_bookmark(&self, name: &str, content: &str) -> Result<Posted, Error> {
        let request =
            v1::CreateBookmarkRequest { name: name.to_owned(), content: content.to_owned() };
        Posted::read(&self.read(request).await?)
    }

    /// Reads a bookmark. The answer has no content if there is no bookmark of that name.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn bookmark(&self, name: &str) -> Result<v1::GetBookmarkResponse, Error> {
        self.read(v1::GetBookmarkRequest { name: name.to_owned() }).await
    }
}
