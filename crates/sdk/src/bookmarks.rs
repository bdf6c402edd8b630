//! Bookmarks: short texts that a tenant writes once under a name.

use ledger::AccountId;
use wire::convert::account_name;
use wire::limits::PROGRESS_LOOKUPS_MAX;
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

    /// The secret with which `paycore import` hashes the tenant's names. It is empty if the cluster gives none.
    ///
    /// # Errors
    /// When the cluster does not answer, or the key may only read.
    pub async fn import_secret(&self) -> Result<v1::GetImportSecretResponse, Error> {
        self.read(v1::GetImportSecretRequest {}).await
    }

    /// Reads many bookmarks in few calls.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn bookmarks(&self, names: &[String]) -> Result<Vec<v1::GetBookmarkResponse>, Error> {
        let mut found = Vec::with_capacity(names.len());
        while found.len() < names.len() {
            let bookmarks = names.iter().skip(found.len()).take(PROGRESS_LOOKUPS_MAX).cloned();
            let request =
                v1::LookupProgressRequest { bookmarks: bookmarks.collect(), outcomes: Vec::new() };
            found.extend(some(self.read(request).await?.bookmarks)?);
        }
        Ok(found)
    }

    /// Reads the outcomes of many transfers in few calls, by payer and idempotency key. An unused key gives `None`, and a
    /// rejected one [`Error::Rejected`].
    ///
    /// # Errors
    /// When the cluster does not answer, or one of the transfers is still in flight.
    pub async fn transfer_outcomes(
        &self,
        keys: &[(AccountId, String)],
    ) -> Result<Vec<Option<Result<Posted, Error>>>, Error> {
        let lookup = |(payer, key): &(AccountId, String)| v1::LookupOutcomeRequest {
            subject: account_name(*payer),
            operation: v1::Operation::Transfer.into(),
            idempotency_key: key.clone(),
        };
        let mut found = Vec::with_capacity(keys.len());
        while found.len() < keys.len() {
            let outcomes = keys.iter().skip(found.len()).take(PROGRESS_LOOKUPS_MAX).map(lookup);
            let request =
                v1::LookupProgressRequest { bookmarks: Vec::new(), outcomes: outcomes.collect() };
            for outcome in some(self.read(request).await?.outcomes)? {
                match Posted::of_any_outcome(&outcome) {
                    Some(Err(why)) if why.is_retryable() => return Err(why),
                    result => found.push(result),
                }
            }
        }
        Ok(found)
    }
}

/// A gateway answers at least the first lookup of a call.
fn some<T>(answers: Vec<T>) -> Result<Vec<T>, Error> {
    if answers.is_empty() { Err(Error::Unreadable("list of lookups")) } else { Ok(answers) }
}
