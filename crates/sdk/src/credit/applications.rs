//! Applying for credit, and amending the credit record.

use std::borrow::Borrow;

use ledger::AccountId;
use wire::convert::account_name;
use wire::proto::v1;

use super::LineId;
use crate::call::Call;
use crate::{Client, Error, ListPage, ListQuery, Money, Posted, new_key};

/// An application for a credit line. It holds its idempotency key, so resending it is safe.
#[derive(Clone, Debug, PartialEq)]
#[must_use]
pub struct NewApplication(v1::ApplyForCreditRequest);

impl NewApplication {
    /// An application for a wallet whose holder was born on `birth_date` (`YYYY-MM-DD`).
    pub fn new(line: impl Borrow<LineId>, birth_date: &str) -> Self {
        Self(v1::ApplyForCreditRequest {
            idempotency_key: new_key(),
            account: account_name(line.borrow().account),
            product: line.borrow().product.clone(),
            birth_date: birth_date.to_owned(),
            ..Default::default()
        })
    }

    /// Replaces the generated idempotency key.
    pub fn with_key(self, key: impl Into<String>) -> Self {
        Self(v1::ApplyForCreditRequest { idempotency_key: key.into(), ..self.0 })
    }

    /// Sets the billing day, 1 to 31. The default is 1.
    pub fn with_bill_day(self, day: u8) -> Self {
        Self(v1::ApplyForCreditRequest { bill_day: Some(day.into()), ..self.0 })
    }

    /// Sets the highest limit that the applicant wants.
    pub fn with_limit(self, limit: Money) -> Self {
        Self(v1::ApplyForCreditRequest { requested_limit: Some(limit.into()), ..self.0 })
    }
}

impl Client {
    /// Applies for a credit line, and returns the answer. A refusal is an answer, not an error.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn apply_for_credit(
        &self,
        NewApplication(asked): &NewApplication,
    ) -> Result<v1::CreditApplication, Error> {
        let name = self.write_and_read(Call::of(asked), |posted| Ok(posted.resource)).await?;
        self.credit_application(&name).await
    }

    /// Decides a referred application: grants it if a limit is given, and refuses it otherwise.
    /// Lender only.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn decide_credit_application(
        &self,
        key: &str,
        name: &str,
        limit: Option<Money>,
        decision_id: &str,
    ) -> Result<Posted, Error> {
        let message = v1::DecideCreditApplicationRequest {
            idempotency_key: key.to_owned(),
            name: name.to_owned(),
            is_granted: Some(limit.is_some()),
            limit: limit.map(Into::into),
            decision_id: decision_id.to_owned(),
        };
        self.write(Call::of(&message)).await
    }

    /// Reads an application by its name.
    pub async fn credit_application(&self, name: &str) -> Result<v1::CreditApplication, Error> {
        let request = v1::GetCreditApplicationRequest { name: name.to_owned() };
        self.read(request).await
    }

    /// Reads a page of the tenant's applications, optionally of one wallet or in one state.
    pub async fn credit_applications(
        &self,
        account: Option<AccountId>,
        state: Option<v1::CreditApplicationState>,
        query: &ListQuery,
    ) -> Result<ListPage<v1::CreditApplication>, Error> {
        let request = v1::ListCreditApplicationsRequest {
            query: Some(query.to_proto()),
            account: account.map(account_name),
            state: state.map_or(0, Into::into),
        };
        let page = self.read(request);
        let page = page.await?;
        Ok(ListPage::new(page.applications, page.next_page_token))
    }

    /// Withdraws the mark with this name, or corrects its amount. Lender only.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn amend_credit_mark(
        &self,
        key: &str,
        name: &str,
        amount: Option<Money>,
        reason: &str,
    ) -> Result<Posted, Error> {
        let message = v1::AmendCreditMarkRequest {
            idempotency_key: key.to_owned(),
            name: name.to_owned(),
            reason: reason.to_owned(),
            amount: amount.map(Into::into),
        };
        self.write(Call::of(&message)).await
    }
}
