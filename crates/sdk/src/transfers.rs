//! Reading transfers: one by name, or the tenant's list.

use std::collections::BTreeMap;

use ledger::{AccountId, Time, TransferId, ValueDate};
use wire::convert::{account_name, read_counter, transaction_id, transfer_name};
use wire::proto::v1;

use crate::client::Client;
use crate::error::Error;
use crate::list_query::{ListPage, ListQuery};
use crate::money::Money;
use crate::posted::{time, transfer_id};
use crate::views::{JournalKind, money, read_kind};

/// A transfer and its current state.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Transfer {
    /// Its name.
    pub id: TransferId,
    /// Why the money moved.
    pub kind: JournalKind,
    /// The kind's own name, such as `credit`, if `kind` is only the nearest listed one.
    pub exact_kind: Option<String>,
    /// Pending if any leg is; otherwise returned if any leg is; otherwise posted.
    pub state: TransferState,
    /// The legs that debit or credit the tenant's accounts.
    pub legs: Vec<TransferLeg>,
    /// When the payer was debited, in log time.
    pub at: Time,
    /// The transfer that this one reverses.
    pub reverses: Option<TransferId>,
    /// The transfer that reversed this one in full, or that reversed its last remaining part.
    pub reversed_by: Option<TransferId>,
    /// The latest 100 transactions that reverse it, whole or in part, newest first.
    pub reversals: Vec<TransferId>,
    /// The memo of the request.
    pub memo: String,
    /// The metadata of the request. Only the paying tenant sees it.
    pub metadata: BTreeMap<String, String>,
    /// The value date of the request, if it gave one.
    pub value_date: Option<ValueDate>,
}

/// One leg of a [`Transfer`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransferLeg {
    /// The paying account or order.
    pub debit: AccountId,
    /// The receiving account or order.
    pub credit: AccountId,
    /// The amount.
    pub amount: Money,
    /// Whether the money has arrived.
    pub state: TransferState,
    /// How much of it has been reversed, if any.
    pub reversed: Option<Money>,
}

/// The state of a transfer or of one leg. A reversal does not change it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TransferState {
    /// The payer is debited, and a payee's shard has not answered yet.
    Pending,
    /// Every payee is credited.
    Posted,
    /// A payee's shard refused at least one leg, and that leg's money went back.
    Returned,
}

/// Selects transfers. The default is all that the tenant's accounts paid.
#[derive(Clone, Debug, Default, PartialEq)]
#[must_use]
pub struct TransferFilter(v1::ListTransfersRequest);

impl TransferFilter {
    /// Selects the transfers on an account's statement, including what it received.
    pub fn account(mut self, account: AccountId) -> Self {
        self.0.account = Some(account_name(account));
        self
    }

    /// Keeps the transfers in a state.
    pub fn state(mut self, state: TransferState) -> Self {
        self.0.set_state(match state {
            TransferState::Pending => v1::TransferState::Pending,
            TransferState::Posted => v1::TransferState::Posted,
            TransferState::Returned => v1::TransferState::Returned,
        });
        self
    }

    /// Keeps the transfers with a metadata pair. It replaces an earlier pair.
    pub fn metadata(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        self.0.metadata = [(key.into(), value.into())].into();
        self
    }
}

impl Client {
    /// Reads a transfer.
    ///
    /// # Errors
    /// `TRANSFER_NOT_FOUND` unless an account or an order of the tenant has a part in it.
    pub async fn get_transfer(&self, id: TransferId) -> Result<Transfer, Error> {
        let answer = self.read(v1::GetTransferRequest { name: transfer_name(id) }).await?;
        Transfer::read(&answer).ok_or(Error::Unreadable("transfer"))
    }

    /// Reads a page of the tenant's transfers across all shards.
    ///
    /// # Errors
    /// When the cursor belongs to another list, the account is unknown, or a shard does not answer.
    pub async fn list_transfers(
        &self,
        filter: &TransferFilter,
        query: &ListQuery,
    ) -> Result<ListPage<Transfer>, Error> {
        let request =
            v1::ListTransfersRequest { query: Some(query.to_proto()), ..filter.0.clone() };
        let page = self.read(request).await?;
        let items: Option<_> = page.transfers.iter().map(Transfer::read).collect();
        Ok(ListPage::new(items.ok_or(Error::Unreadable("transfer"))?, page.next_page_token))
    }

    /// Reads a page of the tenant's postings on one shard, in the compact form that `paycore export` uses.
    ///
    /// # Errors
    /// `CURSOR_LOST` if the shard lacks the posting to continue after.
    pub async fn export_postings(
        &self,
        request: v1::ExportPostingsRequest,
    ) -> Result<v1::ExportPostingsResponse, Error> {
        self.read(request).await
    }
}

impl Transfer {
    fn read(transfer: &v1::TransferDetails) -> Option<Self> {
        Some(Self {
            id: transfer_id(&transfer.name)?,
            kind: read_kind(transfer.kind())?,
            exact_kind: Some(transfer.exact_kind.clone()).filter(|name| !name.is_empty()),
            state: read_state(transfer.state())?,
            legs: transfer.legs.iter().map(read_leg).collect::<Option<_>>()?,
            at: time(transfer.create_time.as_ref())?,
            reverses: transfer_id(&transfer.reverses),
            reversed_by: transfer_id(&transfer.reversed_by),
            value_date: transfer.value_date.parse().ok(),
            reversals: transfer
                .reversals
                .iter()
                .map(|name| transaction_id(name).ok())
                .collect::<Option<_>>()?,
            memo: transfer.memo.clone(),
            metadata: transfer.metadata.clone().into_iter().collect(),
        })
    }
}

fn read_leg(leg: &v1::LegDetails) -> Option<TransferLeg> {
    let read = |amount: Option<&v1::Money>| {
        let (units, currency) = money(amount)?;
        Money::minor(u64::try_from(units).ok()?, currency).ok()
    };
    Some(TransferLeg {
        debit: read_counter(&leg.debit_account).ok()?,
        credit: read_counter(&leg.credit_account).ok()?,
        amount: read(leg.amount.as_ref())?,
        reversed: read(leg.reversed.as_ref()),
        state: read_state(leg.state())?,
    })
}

const fn read_state(state: v1::TransferState) -> Option<TransferState> {
    match state {
        v1::TransferState::Unspecified => None,
        v1::TransferState::Pending => Some(TransferState::Pending),
        v1::TransferState::Posted => Some(TransferState::Posted),
        v1::TransferState::Returned => Some(TransferState::Returned),
    }
}
