//! The download of all that is kept about a wallet.
//!
//! The file is composed of the API's own reads, which `sections.rs` lists. They pass the guard as a
//! session's, so the file has nothing that the customer could not read, except for the wallet's aliases. Only a tenant's
//! *internal* file is read with the tenant's rights.
//!
//! **Invariant:** the file's closing brace is written only after every read has succeeded, and a
//! stream without it ends in an error.

mod document;
mod sections;
mod slots;

use futures::StreamExt;
use futures::stream::{self, BoxStream};
use gateway::{Admitted, Grant, deadline, refused};
use ledger::Time;
use tokio::sync::mpsc;
use tonic::{Request, Response, Status};
use wire::convert::{Forbidden, Refusal, account_name, named_account};
use wire::limits::DEADLINE_DEFAULT;
use wire::proto::v1::personal_data_server::PersonalData;
use wire::proto::v1::{DownloadPersonalDataRequest, PersonalDataPart};
use wire::{Failure, status};

pub(crate) use self::document::Credential;
use self::document::Document;
pub(crate) use self::slots::Downloads;
use crate::dispatch::Services;

type Parts = BoxStream<'static, Result<PersonalDataPart, Status>>;

impl Services {
    /// Starts a download. It waits for the first part, so that an early failure is an ordinary error.
    pub(crate) async fn download(
        &self,
        grant: Grant,
        credential: Credential,
        DownloadPersonalDataRequest { account, internal }: &DownloadPersonalDataRequest,
    ) -> Result<Parts, Status> {
        if grant.token_kind().is_some() && *internal {
            return Err(refused(Refusal::PermissionDenied(Forbidden::TenantOnly("internal"))));
        }
        if grant.token_kind().is_some() && !grant.owns(account) {
            return Err(refused(Refusal::PermissionDenied(Forbidden::NotOwn("account"))));
        }
        grant.charge_one().map_err(status::rate_limited)?;
        let account = named_account("account", account, grant.context()).map_err(refused)?;
        let slot = self.downloads.take(grant.tenant, account)?;
        let deadline = deadline::within(DEADLINE_DEFAULT);
        self.api.check_archive(&grant, &account_name(account), Time(0), deadline).await?;
        let (sender, receiver) = mpsc::channel(1);
        let grant = if *internal { grant } else { grant.into_session_of(account) };
        let document = Document::new(self.clone(), grant, credential, account, sender);
        tokio::spawn(async move {
            document.send().await;
            drop(slot);
        });
        let mut parts = until_last(receiver);
        let first = parts.next().await.transpose()?;
        Ok(stream::iter(first.map(Ok)).chain(parts).boxed())
    }
}

/// Ends after the last part, or else with an error.
fn until_last(receiver: mpsc::Receiver<Result<PersonalDataPart, Status>>) -> Parts {
    let parts = stream::try_unfold(Some(receiver), |receiver| async move {
        let Some(mut receiver) = receiver else { return Ok(None) };
        let part = receiver
            .recv()
            .await
            .ok_or_else(|| status::failure(Failure::DeadlinePassed, None))??;
        let rest = (!part.is_last).then_some(receiver);
        Ok(Some((part, rest)))
    });
    parts.boxed()
}

#[tonic::async_trait]
impl PersonalData for Services {
    type DownloadPersonalDataStream = Parts;

    async fn download_personal_data(
        &self,
        call: Request<DownloadPersonalDataRequest>,
    ) -> Result<Response<Parts>, Status> {
        let credential = Credential::of(|name| Some(call.metadata().get(name)?.as_bytes()));
        let grant = match call.extensions().get() {
            Some(Admitted(grant)) => grant.clone(),
            None => credential.check(&self.api).await?,
        };
        self.download(grant, credential, call.get_ref()).await.map(Response::new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_download_without_its_last_part_ends_in_an_error() {
        for (is_last, expected) in [(true, vec![true]), (false, vec![true, false])] {
            let (sender, receiver) = mpsc::channel(1);
            sender.try_send(Ok(PersonalDataPart { json: String::new(), is_last })).unwrap();
            drop(sender);
            let parts: Vec<_> = until_last(receiver).map(|part| part.is_ok()).collect().await;
            assert_eq!(parts, expected);
        }
    }
}
