//! Pay Score, its risk tiers and appeals. Each `key` is an idempotency key.
//!
//! ```no_run
//! # use paycore_client::{AccountId, Client, Error, scores::NewScore};
//! # async fn open(client: Client, wallet: AccountId) -> Result<(), Error> {
//! client.open_score(&NewScore::new(wallet, "1990-05-17")).await?;
//! println!("{}", client.score(wallet).await?.score);
//! # Ok(())
//! # }
//! ```

use ledger::AccountId;
use wire::convert::account_name;
use wire::convert::scores::incident_name;
use wire::proto::v1;
pub use wire::proto::v1::{
    Appeal, AppealState, IncidentKind, Score, ScoreChange, ScoreChangeReason, ScoreEvidence,
    ScoreIncident, ScoreInputs, ScoreParts, ScoreZone,
};

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;
use crate::{ListPage, new_key};

/// A request to open a score, with its idempotency key.
#[derive(Clone, Debug, PartialEq)]
#[must_use]
pub struct NewScore(v1::OpenScoreRequest);

impl NewScore {
    /// For a wallet whose holder was born on `YYYY-MM-DD`.
    pub fn new(account: AccountId, birth_date: &str) -> Self {
        Self(v1::OpenScoreRequest {
            idempotency_key: new_key(),
            account: account_name(account),
            birth_date: birth_date.to_owned(),
            ..v1::OpenScoreRequest::default()
        })
    }

    /// Replaces the generated idempotency key.
    pub fn with_key(self, key: impl Into<String>) -> Self {
        Self(v1::OpenScoreRequest { idempotency_key: key.into(), ..self.0 })
    }

    /// Adds the id of a guardian's consent, which is needed below the age of 18 and above 65.
    pub fn with_guardian_consent(self, id: impl Into<String>) -> Self {
        Self(v1::OpenScoreRequest { guardian_consent_id: id.into(), ..self.0 })
    }

    /// Adds the first social and asset inputs.
    pub fn with_inputs(self, inputs: ScoreInputs) -> Self {
        Self(v1::OpenScoreRequest { inputs: Some(inputs), ..self.0 })
    }
}

/// One of a customer's defaults, complaints or blacklistings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IncidentId {
    /// The customer's wallet.
    pub account: AccountId,
    /// The last part of [`ScoreIncident::name`].
    pub number: u32,
}

/// The result of a review, with the id of a person's decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict<'a> {
    /// The customer is right.
    Upheld(&'a str),
    /// The incident stands.
    Rejected(&'a str),
}

impl Client {
    /// Opens a score, and counts the payments of the last six months.
    ///
    /// # Errors
    /// As [`Client::send`], `SCORE_EXISTS`, and the code of a precondition that is not met.
    pub async fn open_score(&self, new: &NewScore) -> Result<Posted, Error> {
        self.write(Call::of(&new.0)).await
    }

    /// Opens 1 to 1,000 scores. Returns one result for each, in order.
    pub async fn open_scores(&self, all: &[NewScore]) -> Vec<Result<Posted, Error>> {
        let part = |places: &[usize]| {
            let requests = places.iter().filter_map(|place| Some(all.get(*place)?.0.clone()));
            Call::of(&v1::BatchOpenScoresRequest { requests: requests.collect() })
        };
        self.write_each(all.len(), part, |answer| answer.outcomes).await
    }

    /// Reads the customer's report. Do not pass it on to a merchant.
    ///
    /// # Errors
    /// `SCORE_NOT_OPENED`, or when the cluster does not answer.
    pub async fn score(&self, account: AccountId) -> Result<Score, Error> {
        self.read(v1::GetScoreRequest { account: account_name(account) }).await
    }

    /// Reads up to `limit` rows of the history, newest first.
    ///
    /// # Errors
    /// As [`Client::score`].
    pub async fn score_history(
        &self,
        account: AccountId,
        limit: u16,
        cursor: Option<&str>,
    ) -> Result<ListPage<ScoreChange>, Error> {
        let request = v1::ListScoreChangesRequest {
            account: account_name(account),
            page_size: limit.into(),
            page_token: cursor.unwrap_or_default().to_owned(),
        };
        let page = self.read(request).await?;
        Ok(ListPage::new(page.changes, page.next_page_token))
    }

    /// Supplies inputs for the next update.
    ///
    /// # Errors
    /// As [`Client::send`], and `SCORE_NOT_OPENED`.
    pub async fn set_score_inputs(
        &self,
        account: AccountId,
        inputs: ScoreInputs,
        key: &str,
    ) -> Result<Posted, Error> {
        let request = v1::SetScoreInputsRequest {
            idempotency_key: key.to_owned(),
            account: account_name(account),
            inputs: Some(inputs),
        };
        self.write(Call::of(&request)).await
    }

    /// Records a substantiated complaint against a customer.
    ///
    /// # Errors
    /// As [`Client::send`], and `SCORE_NOT_OPENED`.
    pub async fn record_complaint(
        &self,
        account: AccountId,
        case_id: &str,
        key: &str,
    ) -> Result<Posted, Error> {
        let request = v1::RecordComplaintRequest {
            idempotency_key: key.to_owned(),
            account: account_name(account),
            case_id: case_id.to_owned(),
        };
        self.write(Call::of(&request)).await
    }

    /// Puts a customer on the blacklist, by a person's decision.
    ///
    /// # Errors
    /// As [`Client::send`], and `ALREADY_BLACKLISTED`.
    pub async fn blacklist_customer(
        &self,
        account: AccountId,
        decision_id: &str,
        key: &str,
    ) -> Result<Posted, Error> {
        let request = v1::BlacklistCustomerRequest {
            idempotency_key: key.to_owned(),
            account: account_name(account),
            decision_id: decision_id.to_owned(),
        };
        self.write(Call::of(&request)).await
    }

    /// Appeals against an incident.
    ///
    /// # Errors
    /// As [`Client::send`], and `INCIDENT_NOT_FOUND`, `APPEAL_OPEN`, `APPEAL_FINAL` or `TOO_MANY_APPEALS`.
    pub async fn submit_appeal(
        &self,
        incident: IncidentId,
        statement: &str,
        key: &str,
    ) -> Result<Posted, Error> {
        let request = v1::SubmitAppealRequest {
            idempotency_key: key.to_owned(),
            name: incident_name(incident.account, incident.number),
            statement: statement.to_owned(),
        };
        self.write(Call::of(&request)).await
    }

    /// Notes that a reviewer has taken up an appeal.
    ///
    /// # Errors
    /// As [`Client::send`], and `APPEAL_NOT_OPEN`, or `APPEAL_OPEN` if it has a reviewer.
    pub async fn review_appeal(&self, incident: IncidentId, key: &str) -> Result<Posted, Error> {
        let request = v1::ReviewAppealRequest {
            idempotency_key: key.to_owned(),
            name: incident_name(incident.account, incident.number),
        };
        self.write(Call::of(&request)).await
    }

    /// Upholds or rejects an appeal.
    ///
    /// # Errors
    /// As [`Client::send`], and `APPEAL_NOT_OPEN`.
    pub async fn decide_appeal(
        &self,
        incident: IncidentId,
        verdict: Verdict<'_>,
        key: &str,
    ) -> Result<Posted, Error> {
        let (Verdict::Upheld(decision_id) | Verdict::Rejected(decision_id)) = verdict;
        let request = v1::DecideAppealRequest {
            idempotency_key: key.to_owned(),
            name: incident_name(incident.account, incident.number),
            is_upheld: Some(matches!(verdict, Verdict::Upheld(_))),
            decision_id: decision_id.to_owned(),
        };
        self.write(Call::of(&request)).await
    }
}
