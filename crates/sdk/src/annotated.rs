//! Memos and metadata: resources that are read with them, and updates of an account's metadata.

use std::collections::BTreeMap;
use std::ops::Deref;

use ledger::{AccountId, ValueDate};
use wire::convert::{Metadata, account_name};
use wire::proto::v1;

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;
use crate::refunds::RefundSummary;

/// A resource with its memo and metadata. It dereferences to the resource.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Annotated<T> {
    /// The resource.
    pub value: T,
    /// Its memo, or an envelope's greeting. Empty if it has none.
    pub memo: String,
    /// Its metadata. Empty if another tenant wrote it.
    pub metadata: BTreeMap<String, String>,
    /// Set only for postings and events.
    pub(crate) value_date: Option<ValueDate>,
    /// Set only for events.
    pub(crate) refund: Option<Box<RefundSummary>>,
    pub(crate) credit: Option<Box<v1::CreditEventData>>,
    pub(crate) service_order: Option<Box<v1::ServiceOrderEvent>>,
    pub(crate) pay_score: Option<Box<v1::ScoreEvent>>,
    pub(crate) abnormal_order: Option<Box<v1::AbnormalOrder>>,
    /// Set only for accounts.
    pub(crate) overdraft: Option<crate::Overdraft>,
}

impl<T> Annotated<T> {
    pub(crate) fn new(value: T, memo: String, metadata: Metadata) -> Self {
        Self {
            value,
            memo,
            metadata: metadata.into_iter().collect(),
            value_date: None,
            refund: None,
            credit: None,
            service_order: None,
            pay_score: None,
            abnormal_order: None,
            overdraft: None,
        }
    }
}

impl<T> Deref for Annotated<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

/// New metadata for an account. Like a [`crate::Request`], it holds its idempotency key, so resending it is safe.
#[derive(Clone, Debug, PartialEq)]
pub struct MetadataUpdate {
    message: v1::SetAccountMetadataRequest,
}

impl MetadataUpdate {
    /// Sets the account's metadata to these pairs. Leaving out a key that it has needs [`Self::removing_others`].
    #[must_use]
    pub fn new(
        account: AccountId,
        pairs: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>,
    ) -> Self {
        let message = v1::SetAccountMetadataRequest {
            idempotency_key: crate::new_key(),
            name: account_name(account),
            metadata: metadata(pairs),
            remove_others: false,
        };
        Self { message }
    }

    /// Removes the pairs that are not listed.
    #[must_use]
    pub const fn removing_others(mut self) -> Self {
        self.message.remove_others = true;
        self
    }

    /// Sets the idempotency key: 1 to 255 bytes, preferably a UUIDv7.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.message.idempotency_key = key.into();
        self
    }
}

impl Client {
    /// Replaces an account's metadata. Retries like [`Client::send`].
    ///
    /// # Errors
    /// A rejection, refusal or failure. After [`Error::Unknown`], send the same update again.
    pub async fn set_account_metadata(&self, update: &MetadataUpdate) -> Result<Posted, Error> {
        self.write(Call::of(&update.message)).await
    }
}

pub(crate) fn metadata(
    pairs: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>,
) -> Metadata {
    pairs.into_iter().map(|(key, value)| (key.into(), value.into())).collect()
}
