//! The download of all that is kept about a wallet.

use futures::{Stream, stream};
use ledger::AccountId;
use wire::convert::account_name;
use wire::proto::v1::DownloadPersonalDataRequest;

use crate::call::timed;
use crate::client::Client;
use crate::error::Error;

impl Client {
    /// Streams what a wallet's customer may see of it, as the pieces of one JSON document. The document is
    /// complete if the stream ends without an error.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn personal_data(
        &self,
        account: AccountId,
    ) -> Result<impl Stream<Item = Result<String, Error>> + Send + use<>, Error> {
        self.download(account, false).await
    }

    /// Like [`Self::personal_data`], with what the customer may not see.
    ///
    /// # Errors
    /// As [`Self::personal_data`].
    pub async fn internal_personal_data(
        &self,
        account: AccountId,
    ) -> Result<impl Stream<Item = Result<String, Error>> + Send + use<>, Error> {
        self.download(account, true).await
    }

    async fn download(
        &self,
        account: AccountId,
        internal: bool,
    ) -> Result<impl Stream<Item = Result<String, Error>> + Send + use<>, Error> {
        let request = DownloadPersonalDataRequest { account: account_name(account), internal };
        let parts = self.once(|| self.stream(timed(request.clone(), self.timeout()))).await?;
        Ok(stream::try_unfold(Some(parts), |parts| async move {
            let Some(mut parts) = parts else { return Ok(None) };
            let part = parts.message().await.map_err(|status| Error::of_status(&status))?;
            let part = part.ok_or(Error::Unreadable("end of the download"))?;
            Ok(Some((part.json, (!part.is_last).then_some(parts))))
        }))
    }
}
