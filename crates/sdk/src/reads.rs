//! Reading accounts, holds, statements and the outcomes of requests.

use futures::{Stream, TryStreamExt, stream};
use ledger::{AccountId, HoldId, Operation};
use wire::convert::{
    ChargeId, EnvelopeId, OfferId, account_name, charge_name, envelope_name, hold_name, offer_name,
};
use wire::proto::v1;

use crate::annotated::Annotated;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;
use crate::views::{Account, Hold, Posting};

/// The consistency of a read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Freshness {
    /// Reflects every write acknowledged before the read.
    #[default]
    Linearizable,
    /// May be stale. The response's position shows how recent it is.
    StaleOk,
}

impl Freshness {
    pub(crate) const fn stale_ok(self) -> bool {
        match self {
            Self::Linearizable => false,
            Self::StaleOk => true,
        }
    }
}

/// The resource that a request's idempotency key is scoped to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// An account: the one opened, frozen, closed, debited, or, for a reversal, credited.
    Account(AccountId),
    /// A hold that was posted or voided.
    Hold(HoldId),
    /// An envelope that was claimed.
    Envelope(EnvelopeId),
    /// An offer that was accepted or returned.
    Offer(OfferId),
    /// A charge that was closed, refunded, shared or settled.
    Charge(ChargeId),
    /// An account's customer profile or cards, including top-ups, withdrawals and repayments of bound cards.
    Customer(AccountId),
    /// An account's webhook endpoint.
    Endpoint(AccountId),
}

impl Client {
    /// Reads an account.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND` if it does not exist, or another [`Error`] if the call fails.
    pub async fn account(&self, id: AccountId, freshness: Freshness) -> Result<Account, Error> {
        Ok(self.annotated_account(id, freshness).await?.value)
    }

    /// Like [`Self::account`], with the memo and metadata.
    ///
    /// # Errors
    /// As [`Self::account`].
    pub async fn annotated_account(
        &self,
        id: AccountId,
        freshness: Freshness,
    ) -> Result<Annotated<Account>, Error> {
        let name = account_name(id);
        let request = v1::GetAccountRequest { name, stale_ok: freshness.stale_ok() };
        let answer = self.read(request).await?;
        Account::read_annotated(answer).ok_or(Error::Unreadable("account"))
    }

    /// Reads a hold.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `HOLD_NOT_FOUND` if it does not exist, or another [`Error`] if the call fails.
    pub async fn hold(&self, id: HoldId, freshness: Freshness) -> Result<Hold, Error> {
        Ok(self.annotated_hold(id, freshness).await?.value)
    }

    /// Like [`Self::hold`], with the memo and metadata.
    ///
    /// # Errors
    /// As [`Self::hold`].
    pub async fn annotated_hold(
        &self,
        id: HoldId,
        freshness: Freshness,
    ) -> Result<Annotated<Hold>, Error> {
        let name = hold_name(id);
        let request = v1::GetHoldRequest { name, stale_ok: freshness.stale_ok() };
        let answer = self.read(request).await?;
        let hold = Hold::read(&answer).ok_or(Error::Unreadable("hold"))?;
        Ok(Annotated::new(hold, answer.memo, answer.metadata))
    }

    /// Streams an account's whole statement, newest first. Pages of `page_size` (1 to 1,000) are fetched on demand.
    /// Postings made after the first page are not included, and none appears twice.
    pub fn postings(
        &self,
        id: AccountId,
        page_size: u32,
        freshness: Freshness,
    ) -> impl Stream<Item = Result<Posting, Error>> + Send + use<> {
        self.annotated_postings(id, page_size, freshness).map_ok(|posting| posting.value)
    }

    /// Like [`Self::postings`], with memos and metadata.
    pub fn annotated_postings(
        &self,
        id: AccountId,
        page_size: u32,
        freshness: Freshness,
    ) -> impl Stream<Item = Result<Annotated<Posting>, Error>> + Send + use<> {
        let client = self.clone();
        let request = v1::ListPostingsRequest {
            parent: account_name(id),
            page_size: i32::try_from(page_size).unwrap_or(i32::MAX),
            page_token: String::new(),
            stale_ok: freshness.stale_ok(),
            ..v1::ListPostingsRequest::default()
        };
        let pages = stream::try_unfold(Some(request), move |request| {
            let client = client.clone();
            async move {
                let Some(request) = request else { return Ok::<_, Error>(None) };
                let page = client.page(request.clone()).await?;
                let token = page.next_page_token;
                let next = if token.is_empty() {
                    None
                } else {
                    Some(v1::ListPostingsRequest { page_token: token, ..request })
                };
                let postings = page
                    .postings
                    .into_iter()
                    .map(|sent| Annotated::posting(sent).ok_or(Error::Unreadable("posting")));
                let postings: Vec<Result<_, Error>> = postings.collect();
                Ok(Some((stream::iter(postings), next)))
            }
        });
        pages.try_flatten()
    }

    /// Looks up a request's outcome by idempotency key, without resending the request.
    ///
    /// # Errors
    /// [`Error::Refused`] with `OUTCOME_NOT_FOUND` if there is no outcome yet, [`Error::Rejected`] if the request was
    /// rejected, or another [`Error`] if the call fails.
    pub async fn outcome(
        &self,
        subject: Subject,
        operation: Operation,
        key: &str,
    ) -> Result<Posted, Error> {
        let operation = match subject {
            Subject::Offer(_) => v1::Operation::AnswerOffer,
            Subject::Charge(_) => v1::Operation::ChangeCharge,
            Subject::Customer(_) => v1::Operation::ChangeCustomer,
            Subject::Endpoint(_) => v1::Operation::ChangeEndpoint,
            Subject::Account(_) | Subject::Hold(_) | Subject::Envelope(_) => asked(operation),
        };
        let subject = match subject {
            Subject::Account(id) | Subject::Customer(id) | Subject::Endpoint(id) => {
                account_name(id)
            }
            Subject::Hold(id) => hold_name(id),
            Subject::Envelope(id) => envelope_name(id),
            Subject::Offer(id) => offer_name(id),
            Subject::Charge(id) => charge_name(id),
        };
        let request = v1::LookupOutcomeRequest {
            subject,
            operation: operation.into(),
            idempotency_key: key.to_owned(),
        };
        let answer = self.read(request).await?;
        Posted::of_outcome(&answer)
    }

    /// Reads one page of a statement as a protobuf message, for callers that manage page tokens themselves.
    ///
    /// # Errors
    /// [`Error::Rejected`] with `ACCOUNT_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn page(
        &self,
        request: v1::ListPostingsRequest,
    ) -> Result<v1::ListPostingsResponse, Error> {
        self.read(request).await
    }

    /// Reads the newest statement page of up to 1,000 accounts. At the tenant's rate limit, the answer covers only the first ones.
    ///
    /// # Errors
    /// When the cluster does not answer.
    pub async fn newest_pages(
        &self,
        request: v1::BatchListPostingsRequest,
    ) -> Result<v1::BatchListPostingsResponse, Error> {
        self.read(request).await
    }
}

const fn asked(operation: Operation) -> v1::Operation {
    match operation {
        Operation::Open => v1::Operation::OpenAccount,
        Operation::Freeze => v1::Operation::FreezeAccount,
        Operation::Unfreeze => v1::Operation::UnfreezeAccount,
        Operation::Close => v1::Operation::CloseAccount,
        Operation::Transfer => v1::Operation::Transfer,
        Operation::Hold => v1::Operation::PlaceHold,
        Operation::Post => v1::Operation::PostHold,
        Operation::Void => v1::Operation::VoidHold,
        Operation::Reverse => v1::Operation::ReverseTransfer,
        Operation::Act => v1::Operation::ClaimEnvelope,
        // Internal operations have no public name, so the server refuses the lookup.
        Operation::ForgetKeys
        | Operation::Deliver
        | Operation::Cut
        | Operation::Direct
        | Operation::Report
        | Operation::Make
        | Operation::Challenge
        | Operation::Review => v1::Operation::Unspecified,
        #[cfg(next_level)]
        Operation::Extend => v1::Operation::Unspecified,
    }
}
