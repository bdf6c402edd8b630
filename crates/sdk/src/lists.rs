//! Lists of a tenant's objects across all shards.

use std::marker::PhantomData;

use ledger::{AccountId, HoldState};
use wire::convert::{ChargeId, Metadata, account_id, account_name, charge_name};
use wire::proto::v1;

use crate::{
    Account, Annotated, Charge, ChargeDetails, ChargeState, Client, Envelope, EnvelopeState, Error,
    Event, Hold, ListPage, ListQuery, Refund,
};

/// The filters of a list, such as `ListFilter::charges().state(ChargeState::Unpaid).account(shop)`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct ListFilter<T> {
    account: Option<String>,
    charge: Option<String>,
    metadata: Metadata,
    state: i32,
    without_postings: bool,
    of: PhantomData<T>,
}

impl<T> ListFilter<T> {
    fn all() -> Self {
        let (account, charge, metadata) = Default::default();
        Self { account, charge, metadata, state: 0, without_postings: false, of: PhantomData }
    }
}

/// Defines the filters that several lists have.
macro_rules! filter {
    (account, $doc:literal) => {
        #[doc = $doc]
        pub fn account(self, account: AccountId) -> Self {
            Self { account: Some(account_name(account)), ..self }
        }
    };
    (metadata) => {
        /// Keeps those with a metadata pair. It replaces an earlier one.
        pub fn metadata(self, key: impl Into<String>, value: impl Into<String>) -> Self {
            Self { metadata: [(key.into(), value.into())].into(), ..self }
        }
    };
}

impl ListFilter<Account> {
    /// All accounts.
    pub fn accounts() -> Self {
        Self::all()
    }

    /// Keeps the closed accounts, or the open ones.
    pub fn closed(self, is_closed: bool) -> Self {
        let state = if is_closed { v1::AccountState::Closed } else { v1::AccountState::Open };
        Self { state: state.into(), ..self }
    }

    filter!(metadata);
}

impl ListFilter<Hold> {
    /// All holds.
    pub fn holds() -> Self {
        Self::all()
    }

    /// Keeps those in a state.
    pub fn state(self, state: HoldState) -> Self {
        let state = match state {
            HoldState::Active => v1::HoldState::Active,
            HoldState::Posted => v1::HoldState::Posted,
            HoldState::Voided => v1::HoldState::Voided,
            HoldState::Expired => v1::HoldState::Expired,
        };
        Self { state: state.into(), ..self }
    }

    filter!(account, "Keeps those with this payer or payee.");
    filter!(metadata);
}

impl ListFilter<Charge> {
    /// All charges.
    pub fn charges() -> Self {
        Self::all()
    }

    /// Keeps those in a state.
    pub fn state(self, state: ChargeState) -> Self {
        let state = match state {
            ChargeState::Unpaid => v1::ChargeState::Unpaid,
            ChargeState::Closed => v1::ChargeState::Closed,
            ChargeState::Paid => v1::ChargeState::Paid,
            ChargeState::Settled => v1::ChargeState::Settled,
        };
        Self { state: state.into(), ..self }
    }

    filter!(account, "Keeps those with this merchant or payer.");
    filter!(metadata);
}

impl ListFilter<Refund> {
    /// All refunds.
    pub fn refunds() -> Self {
        Self::all()
    }

    /// Keeps the refunds of a charge.
    pub fn charge(self, charge: ChargeId) -> Self {
        Self { charge: Some(charge_name(charge)), ..self }
    }

    filter!(account, "Keeps those with this merchant or payer.");
    filter!(metadata);
}

impl ListFilter<Envelope> {
    /// All envelopes.
    pub fn envelopes() -> Self {
        Self::all()
    }

    /// Keeps those in a state.
    pub fn state(self, state: EnvelopeState) -> Self {
        let state = match state {
            EnvelopeState::Unpaid => v1::EnvelopeState::Unpaid,
            EnvelopeState::Open => v1::EnvelopeState::Open,
            EnvelopeState::Empty => v1::EnvelopeState::Empty,
            EnvelopeState::Expired => v1::EnvelopeState::Expired,
        };
        Self { state: state.into(), ..self }
    }

    filter!(account, "Keeps those with this sender.");
    filter!(metadata);
}

impl ListFilter<Event> {
    /// All events.
    pub fn events() -> Self {
        Self::all()
    }

    /// Leaves out the events that are postings.
    pub fn without_postings(self) -> Self {
        Self { without_postings: true, ..self }
    }

    filter!(account, "Keeps those with this account.");
}

impl Client {
    /// Reads a page of the tenant's accounts.
    ///
    /// # Errors
    /// `PAGE_TOKEN_INVALID` for another list's cursor, or a failure of the call.
    pub async fn list_accounts(
        &self,
        filter: &ListFilter<Account>,
        query: &ListQuery,
    ) -> Result<ListPage<Annotated<Account>>, Error> {
        let ListFilter { metadata, state, .. } = filter.clone();
        let request = v1::ListAccountsRequest { query: Some(query.to_proto()), metadata, state };
        let answer = self.read(request).await?;
        page(answer.accounts, answer.next_page_token, Account::read_annotated)
    }

    /// Reads a page of the tenant's holds.
    ///
    /// # Errors
    /// As [`Self::list_accounts`].
    pub async fn list_holds(
        &self,
        filter: &ListFilter<Hold>,
        query: &ListQuery,
    ) -> Result<ListPage<Annotated<Hold>>, Error> {
        let ListFilter { account, metadata, state, .. } = filter.clone();
        let request =
            v1::ListHoldsRequest { query: Some(query.to_proto()), account, metadata, state };
        let answer = self.read(request).await?;
        page(answer.holds, answer.next_page_token, |row| {
            Some(Annotated::new(Hold::read(&row)?, row.memo, row.metadata))
        })
    }

    /// Reads a page of the tenant's charges.
    ///
    /// # Errors
    /// As [`Self::list_accounts`].
    pub async fn list_charges(
        &self,
        filter: &ListFilter<Charge>,
        query: &ListQuery,
    ) -> Result<ListPage<ChargeDetails>, Error> {
        let ListFilter { account, metadata, state, .. } = filter.clone();
        let request =
            v1::ListChargesRequest { query: Some(query.to_proto()), account, metadata, state };
        let answer = self.read(request).await?;
        page(answer.charges, answer.next_page_token, |row| ChargeDetails::read(&row))
    }

    /// Reads a page of the tenant's refunds.
    ///
    /// # Errors
    /// As [`Self::list_accounts`].
    pub async fn list_refunds(
        &self,
        filter: &ListFilter<Refund>,
        query: &ListQuery,
    ) -> Result<ListPage<Refund>, Error> {
        let ListFilter { account, metadata, charge, .. } = filter.clone();
        let request =
            v1::ListRefundsRequest { query: Some(query.to_proto()), account, metadata, charge };
        let answer = self.read(request).await?;
        page(answer.refunds, answer.next_page_token, |row| Refund::read(&row))
    }

    /// Reads a page of the tenant's envelopes.
    ///
    /// # Errors
    /// As [`Self::list_accounts`].
    pub async fn list_envelopes(
        &self,
        filter: &ListFilter<Envelope>,
        query: &ListQuery,
    ) -> Result<ListPage<Annotated<Envelope>>, Error> {
        let ListFilter { account, metadata, state, .. } = filter.clone();
        let request =
            v1::ListEnvelopesRequest { query: Some(query.to_proto()), account, metadata, state };
        let answer = self.read(request).await?;
        page(answer.envelopes, answer.next_page_token, |row| {
            Some(Annotated::new(Envelope::read(&row)?, row.greeting, row.metadata))
        })
    }

    /// Reads a page of the tenant's events, each with its account.
    ///
    /// # Errors
    /// As [`Self::list_accounts`].
    pub async fn list_events(
        &self,
        filter: &ListFilter<Event>,
        query: &ListQuery,
    ) -> Result<ListPage<(AccountId, Annotated<Event>)>, Error> {
        let ListFilter { account, without_postings, .. } = filter.clone();
        let request = v1::ListTenantEventsRequest {
            query: Some(query.to_proto()),
            account,
            without_postings,
        };
        let answer = self.read(request).await?;
        let page = page(answer.events, answer.next_page_token, |row| {
            let account = account_id("account", &row.account).ok()?;
            Some((account, Event::read_annotated(row).ok()?))
        })?;
        let resume_cursor = Some(answer.resume_token).filter(|token| !token.is_empty());
        Ok(ListPage { resume_cursor, ..page })
    }
}

fn page<M, T>(
    rows: Vec<M>,
    next_page_token: String,
    read: impl Fn(M) -> Option<T>,
) -> Result<ListPage<T>, Error> {
    let items: Option<Vec<T>> = rows.into_iter().map(read).collect();
    Ok(ListPage::new(items.ok_or(Error::Unreadable("list"))?, next_page_token))
}
