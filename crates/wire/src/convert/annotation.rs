//! The `memo` and `metadata` fields of requests and resources.

use std::collections::HashMap;

use ledger::{Annotation, BATCH_KEY, Command};

use super::context::TenantContext;
use super::invalid;
use super::names::key;
use super::reads::named_account;
use super::refusal::Refusal;
use super::requests::{Intent, ToIntent, intent};
use crate::limits::TEXT_BYTES_MAX;
use crate::proto::v1;

pub type Metadata = HashMap<String, String>;

pub fn read_annotation(memo: &str, metadata: &Metadata) -> Result<Annotation, Refusal> {
    Annotation::new(memo.to_owned(), metadata.clone().into_iter().collect())
        .map_err(|why| Refusal::field(why.field(), why.to_string()))
}

#[must_use]
pub fn annotation_fields(annotation: &Annotation) -> (String, Metadata) {
    (annotation.memo().to_owned(), annotation.metadata().clone().into_iter().collect())
}

/// An event as its account's holder may see it. Only a charge's and a refund's metadata is the merchant's: the rest is the tenant's.
#[must_use]
pub fn for_account_holder(mut event: v1::Event) -> v1::Event {
    if !event.r#type.starts_with("paycore.charge.") {
        event.metadata.clear();
    }
    event
}

impl Intent {
    /// Attaches the `memo` and `metadata` fields of a request, unless both are empty.
    #[inline]
    pub fn annotated(mut self, memo: &str, metadata: &Metadata) -> Result<Self, Refusal> {
        if !memo.is_empty() || !metadata.is_empty() {
            let annotation = read_annotation(memo, metadata)?;
            self.request.attach(|attachments| attachments.annotation = annotation);
        }
        Ok(self)
    }

    /// Names the payroll or import of a transfer. At level 1 the gateway drops the name
    /// before sending: a batch must still be paid there, and no fingerprint depends on the name.
    #[inline]
    pub(super) fn in_batch(mut self, batch: &str) -> Result<Self, Refusal> {
        if !batch.is_empty() {
            check_batch(batch, &self.request.command)
                .map_err(|why| Refusal::field("batch", why))?;
            self.request.attach(|attachments| attachments.batch = Some(batch.to_owned()));
        }
        Ok(self)
    }
}

fn check_batch(batch: &str, command: &Command) -> Result<(), String> {
    if batch.len() > TEXT_BYTES_MAX {
        return Err(invalid::length(batch, "at most 255"));
    }
    let Some(attachments) = command.attachments() else { return Ok(()) };
    if attachments.annotation.get(BATCH_KEY).is_some() {
        return Err("cannot be combined with the metadata key `batch`; omit one of them".to_owned());
    }
    let stored = attachments.annotation.with_batch(batch);
    stored.map(drop).map_err(|why| format!("counts as metadata, which then {why}"))
}

impl ToIntent for v1::SetAccountMetadataRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let context = context.into();
        let key = key(&self.idempotency_key)?;
        let account = named_account("name", &self.name, context)?;
        intent(key, context.tenant, Command::SetMetadata { account }).annotated("", &self.metadata)
    }
}
