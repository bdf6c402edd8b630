//! Bookmarks: write-once records of a tenant.

use futures::future::{try_join, try_join_all};
use ledger::{AccountId, Feature, TenantId, Time};
use products::bookmark;
use runtime::Instant;
use tonic::{Code, Request, Response, Status};
use wire::convert::{Refusal, bookmark_id, invalid, timestamp};
use wire::limits::PROGRESS_LOOKUPS_MAX;
use wire::proto::v1;
use wire::proto::v1::bookmarks_server::Bookmarks;
use wire::status;

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::Caller;

#[tonic::async_trait]
impl Bookmarks for Api {
    async fn create_bookmark(
        &self,
        call: Request<v1::CreateBookmarkRequest>,
    ) -> Result<Response<v1::Posted>, Status> {
        self.one(call).await
    }

    async fn get_bookmark(
        &self,
        call: Request<v1::GetBookmarkRequest>,
    ) -> Result<Response<v1::GetBookmarkResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        self.bookmark(grant.tenant, &call.get_ref().name, deadline).await.map(Response::new)
    }

    async fn get_import_secret(
        &self,
        call: Request<v1::GetImportSecretRequest>,
    ) -> Result<Response<v1::GetImportSecretResponse>, Status> {
        // A key that may pay could confirm a guess anyway, by importing it.
        let grant = self.authorize_batch(&call)?;
        grant.charge_one().map_err(status::rate_limited)?;
        let Caller { deadline, trace: _traced, .. } = self.caller(&grant, &call);
        self.import_secret(grant.tenant, deadline).await.map(Response::new)
    }

    async fn lookup_progress(
        &self,
        call: Request<v1::LookupProgressRequest>,
    ) -> Result<Response<v1::LookupProgressResponse>, Status> {
        let (grant, Caller { deadline, trace: _traced, .. }) = self.authorize_read(&call)?;
        let v1::LookupProgressRequest { bookmarks: names, outcomes: keys } = call.get_ref();
        let count = names.len().saturating_add(keys.len());
        if count > PROGRESS_LOOKUPS_MAX {
            let why = invalid::list(count, PROGRESS_LOOKUPS_MAX);
            return Err(refused(Refusal::field("outcomes", why)));
        }
        let admitted = grant.charge(count.saturating_sub(1)).saturating_add(1);
        let (mut bookmarks, mut outcomes) = (Vec::new(), Vec::new());
        for name in names.iter().take(admitted) {
            bookmarks.push(self.bookmark(grant.tenant, name, deadline));
        }
        for key in keys.iter().take(admitted.saturating_sub(names.len())) {
            outcomes.push(self.outcome_so_far(&grant, key, deadline));
        }
        let (bookmarks, outcomes) =
            try_join(try_join_all(bookmarks), try_join_all(outcomes)).await?;
        Ok(Response::new(v1::LookupProgressResponse { bookmarks, outcomes }))
    }
}

impl Api {
    pub(super) async fn bookmark(
        &self,
        tenant: TenantId,
        name: &str,
        deadline: Instant,
    ) -> Result<v1::GetBookmarkResponse, Status> {
        let id = bookmark_id(tenant, name).map_err(refused)?;
        let order = match self.reads.order(tenant.into(), id, ReadOptions::fresh(deadline)).await {
            Ok((order, ..)) => Some(order),
            Err(status) if status.code() == Code::NotFound => None,
            Err(status) => return Err(status),
        };
        Ok(v1::GetBookmarkResponse {
            content: order
                .as_ref()
                .and_then(|order| bookmark::content(&order.body))
                .map(str::to_owned),
            create_time: order.and_then(|order| order.ended_at).map(timestamp),
            tenant: tenant.0,
        })
    }

    async fn import_secret(
        &self,
        tenant: TenantId,
        deadline: Instant,
    ) -> Result<v1::GetImportSecretResponse, Status> {
        if !self.reads.has(Feature::PrivateFileRecords, &[], deadline).await? {
            return Ok(v1::GetImportSecretResponse::default());
        }
        let recorded_since =
            self.reads.indexed_since(tenant, AccountId::from_u128(0), deadline).await?;
        let secret = self
            .passwords
            .as_ref()
            .map(|it| it.lasting_secret().derive(b"import", &tenant.0.to_be_bytes()));
        Ok(v1::GetImportSecretResponse {
            secret: secret.map(hex::encode).unwrap_or_default(),
            is_required: true,
            may_have_unrecorded_imports: recorded_since != Some(Time(0)),
        })
    }

    async fn outcome_so_far(
        &self,
        grant: &Grant,
        key: &v1::LookupOutcomeRequest,
        deadline: Instant,
    ) -> Result<v1::Outcome, Status> {
        match self.reads.outcome(grant.context(), grant.sender(), key, deadline).await {
            Err(status) if status.code() == Code::NotFound => Ok(v1::Outcome::default()),
            outcome => outcome,
        }
    }
}
