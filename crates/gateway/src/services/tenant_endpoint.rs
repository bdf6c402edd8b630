//! Changes and reads the parts of a tenant's webhook endpoint. [`products::endpoint::tenant`] explains them.

use futures::future::try_join_all;
use ledger::{Order, Rejection, Slot};
use products::endpoint::tenant::{PartAction, part_id};
use products::endpoint::{Action, Body, Clear};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{Intent, check_event_types, tenant_endpoint as convert};
use wire::proto::v1;

use super::events::hide_path;
use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::reads::ReadOptions;
use crate::write::{Caller, OperatorWrite, WriteResult};

pub(super) struct TenantEndpoint<'a> {
    api: &'a Api,
    grant: &'a Grant,
    deadline: Instant,
    operator: Option<Box<OperatorWrite>>,
}

impl Api {
    pub(super) fn tenant_endpoint<'a>(
        &'a self,
        grant: &'a Grant,
        caller: &Caller,
    ) -> TenantEndpoint<'a> {
        TenantEndpoint {
            api: self,
            grant,
            deadline: caller.deadline,
            operator: caller.operator.clone(),
        }
    }
}

impl TenantEndpoint<'_> {
    pub(super) async fn set(
        &self,
        request: &v1::SetTenantEndpointRequest,
    ) -> Result<v1::Posted, Status> {
        let callbacks = self.api.callbacks()?;
        let check = |url: &str| callbacks.check(url);
        let encrypt = |endpoint, value: &str| callbacks.encrypt_header(endpoint, value);
        let settings = convert::settings(request, self.grant.tenant, check, encrypt);
        let settings = settings.map_err(refused)?;
        let checked = check_event_types(&settings.types);
        let clear = Clear { header: request.clear_header, filter: request.clear_filter };
        let action = Action::Part(match self.api.explicit_clear(clear, self.deadline).await? {
            Some(clear) => PartAction::SetAndClear(settings, clear),
            None => PartAction::Set(settings),
        });
        let set = self.intent(Slot::of(0), Some(&request.idempotency_key), &action)?;
        // A key keeps the outcome that it has (A4).
        if let Err(unknown) = checked
            && !self.api.reads.is_known(&set.request.scoped_key(), self.deadline).await?
        {
            return Err(refused(unknown));
        }
        self.create(Slot::of(0), &request.url).await?;
        self.change(set).await
    }

    pub(super) async fn stop(&self, key: &str) -> Result<v1::Posted, Status> {
        self.change(self.intent(Slot::of(0), Some(key), &Action::Stop)?).await
    }

    pub(super) async fn rotate(
        &self,
        request: &v1::RotateTenantEndpointSecretRequest,
    ) -> Result<v1::Posted, Status> {
        let revokes = request.revoke_old_keys;
        let action = if revokes { Action::Revoke } else { Action::Rotate };
        let intent = self.intent(Slot::of(0), Some(&request.idempotency_key), &action)?;
        self.api.check_rotation(&intent, request.keep_old_keys, revokes, self.deadline).await?;
        self.change(intent).await
    }

    pub(super) async fn replay(
        &self,
        request: &v1::ReplayTenantEventsRequest,
    ) -> Result<v1::Posted, Status> {
        let action = convert::replay(request).map_err(refused)?;
        let intent = |slot| self.intent(slot, Some(&request.idempotency_key), &action);
        // A missing part would reject the key for good, so `change` creates them first.
        let posted = self.change(intent(Slot::of(0))?).await?;
        let others = self.other_slots().map(intent).collect::<Result<Vec<_>, _>>()?;
        try_join_all(others.into_iter().map(|intent| self.send(intent))).await?;
        Ok(posted)
    }

    pub(super) async fn read(&self) -> Result<v1::TenantEndpoint, Status> {
        let primary = self.part(Slot::of(0)).await?;
        let others = try_join_all(self.other_slots().map(|slot| self.find(slot))).await?;
        let mut endpoint = convert::resource(&primary, &others);
        hide_path(self.grant, &mut endpoint.url);
        Ok(endpoint)
    }

    pub(super) async fn secret(&self) -> Result<v1::EndpointSecret, Status> {
        self.api.callbacks()?;
        self.api.secret_of(&self.part(Slot::of(0)).await?)
    }

    /// Changes the primary, and copies it to every other part. A retry with the same key completes the copies.
    async fn change(&self, intent: Intent) -> Result<v1::Posted, Status> {
        let caller = Caller { operator: self.operator.clone(), ..Caller::from(self.deadline) };
        let posted = self.api.writer.send(intent, caller).await?;
        let primary = Body::of(&self.part(Slot::of(0)).await?.0);
        if let Some(shared) = primary.shared() {
            let copy = Action::Part(PartAction::Copy(shared));
            try_join_all(self.other_slots().map(|slot| self.copy(slot, &primary.url, &copy)))
                .await?;
        }
        Ok(posted)
    }

    async fn copy(&self, slot: Slot, url: &str, copy: &Action) -> Result<v1::Posted, Status> {
        self.create(slot, url).await?;
        self.send(self.intent(slot, None, copy)?).await
    }

    /// Creates a part unless it exists.
    async fn create(&self, slot: Slot, url: &str) -> Result<(), Status> {
        let make = convert::create(self.grant.tenant, slot, url.to_owned());
        Ok(self.api.writer.send(make, self.deadline).await.or_ignore(Rejection::OrderExists)?)
    }

    async fn part(&self, slot: Slot) -> Result<(Order, v1::Position), Status> {
        let id = part_id(self.grant.tenant, slot);
        let read =
            self.api.reads.order(self.grant.context(), id, ReadOptions::fresh(self.deadline)).await;
        read.map(|(order, _, position)| (order, position))
    }

    async fn find(&self, slot: Slot) -> Result<Option<(Order, v1::Position)>, Status> {
        match self.part(slot).await {
            Err(status) if status.code() == Code::NotFound => Ok(None),
            found => found.map(Some),
        }
    }

    fn intent(&self, slot: Slot, key: Option<&str>, action: &Action) -> Result<Intent, Status> {
        convert::act(self.grant.tenant, slot, key, action).map_err(refused)
    }

    async fn send(&self, intent: Intent) -> Result<v1::Posted, Status> {
        Ok(self.api.writer.send(intent, self.deadline).await?)
    }

    fn other_slots(&self) -> impl Iterator<Item = Slot> + use<> {
        let shards = self.api.router.shards();
        (1..shards.count()).map(move |shard| shards.first_slot(shard))
    }
}
