//! The `Scores` service.
//!
//! Apply cannot read six months of a statement, so an opening has a second step: the gateway counts
//! the earlier payments, and logs the result. Any repeated opening completes a missing second step.

use futures::future::try_join_all;
use ledger::Rejection;
use products::BusinessDate;
use runtime::Instant;
use tonic::{Request, Response, Status};
use wire::convert::scores::{self, NewScore};
use wire::convert::{Refusal, ToIntent, invalid};
use wire::limits::BATCH_ACCOUNTS_MAX;
use wire::proto::v1;
use wire::proto::v1::outcome::Result as Outcome;
use wire::proto::v1::scores_server::Scores;
use wire::strict::UnknownItems;

use crate::api::{Api, refused, respond};
use crate::auth::Grant;
use crate::reads::needs_archive;
use crate::session::read_all;
use crate::write::WriteResult;

/// Statements that one batch scans at a time.
const SCANS_AT_ONCE: usize = 32;

/// How many postings of each account a batch previews, in order to skip accounts that have never
/// paid.
const PREVIEW_POSTINGS: i32 = 4;

type Posted = Result<Response<v1::Posted>, Status>;

#[tonic::async_trait]
impl Scores for Api {
    async fn open_score(&self, call: Request<v1::OpenScoreRequest>) -> Posted {
        let (grant, caller) = self.authorize_write(&call)?;
        let (asked, deadline) = (call.get_ref(), caller.deadline);
        let today = BusinessDate::at(self.now(deadline).await?);
        let mut intent = grant.read(&NewScore { asked, today }).map_err(refused)?;
        grant.sender().mark(&mut intent);
        self.link_named_owners(&grant, [&asked.account], deadline).await?;
        let opened = self.writer.write(Ok(intent), caller).await;
        if opened.is_ok() || opened.is_rejected(Rejection::ScoreExists) {
            let account = asked.account.clone();
            self.second_step(deadline, move |api, deadline| {
                let (grant, account) = (grant.clone(), account.clone());
                Box::pin(async move { api.count_earlier(&grant, &account, deadline).await })
            })
            .await?;
        }
        respond(opened)
    }

    async fn batch_open_scores(
        &self,
        mut call: Request<v1::BatchOpenScoresRequest>,
    ) -> Result<Response<v1::BatchOpenScoresResponse>, Status> {
        let grant = self.authorize_batch(&call)?;
        let caller = self.caller(&grant, &call);
        let unknown = UnknownItems::take(&mut call, |batch| &mut batch.requests);
        let (requests, deadline) = (&call.get_ref().requests, caller.deadline);
        if !(1..=BATCH_ACCOUNTS_MAX).contains(&requests.len()) {
            let why =
                invalid::number(requests.len(), format!("1 to {BATCH_ACCOUNTS_MAX} requests"));
            return Err(refused(Refusal::field("requests", why)));
        }
        let today = BusinessDate::at(self.now(deadline).await?);
        let new: Vec<_> = requests.iter().map(|asked| NewScore { asked, today }).collect();
        let intents: Vec<_> = read_all(&grant, new).collect();
        self.link_named_owners(&grant, requests.iter().map(|it| &it.account), deadline).await?;
        let mut outcomes = self.writer.write_batch(intents, None, caller).await?;
        unknown.explain(&mut outcomes);
        let open = requests.iter().zip(&outcomes).filter(|(_, outcome)| is_open(outcome));
        let open: Vec<_> = open.map(|(asked, _)| asked.account.clone()).collect();
        if !open.is_empty() {
            self.second_step(deadline, move |api, deadline| {
                let (grant, open) = (grant.clone(), open.clone());
                Box::pin(async move { api.count_all_earlier(&grant, open, deadline).await })
            })
            .await?;
        }
        Ok(Response::new(v1::BatchOpenScoresResponse { outcomes }))
    }

    async fn get_score(
        &self,
        call: Request<v1::GetScoreRequest>,
    ) -> Result<Response<v1::Score>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let account = &call.get_ref().account;
        let (_, body) = self.reads.score(grant.context(), account, caller.deadline).await?;
        let now = self.now(caller.deadline).await?;
        let directory = self.reads.known(grant.context())?;
        Ok(Response::new(scores::report(&body, &directory, now)))
    }

    async fn list_score_changes(
        &self,
        call: Request<v1::ListScoreChangesRequest>,
    ) -> Result<Response<v1::ListScoreChangesResponse>, Status> {
        let (grant, caller) = self.authorize_read(&call)?;
        let page = self.reads.score_changes(grant.context(), call.get_ref(), caller.deadline);
        page.await.map(Response::new)
    }

    async fn set_score_inputs(&self, call: Request<v1::SetScoreInputsRequest>) -> Posted {
        self.change_score(call).await
    }

    async fn record_complaint(&self, call: Request<v1::RecordComplaintRequest>) -> Posted {
        self.change_score(call).await
    }

    async fn blacklist_customer(&self, call: Request<v1::BlacklistCustomerRequest>) -> Posted {
        self.change_score(call).await
    }

    async fn submit_appeal(&self, call: Request<v1::SubmitAppealRequest>) -> Posted {
        self.change_score(call).await
    }

    async fn review_appeal(&self, call: Request<v1::ReviewAppealRequest>) -> Posted {
        self.change_score(call).await
    }

    async fn decide_appeal(&self, call: Request<v1::DecideAppealRequest>) -> Posted {
        self.change_score(call).await
    }
}

impl Api {
    async fn change_score<T: ToIntent>(&self, call: Request<T>) -> Posted {
        let (grant, caller) = self.authorize_lender_or_tenant(&call)?;
        let intent = grant.read(call.get_ref()).map(|intent| grant.attribute(intent));
        respond(self.writer.write(intent, caller).await.or_missing(Rejection::ScoreNotOpened))
    }

    async fn count_earlier(
        &self,
        grant: &Grant,
        account: &str,
        deadline: Instant,
    ) -> Result<(), Status> {
        let (record, body) = self.reads.score(grant.context(), account, deadline).await?;
        let payments = self.reads.earlier_payments(grant.context(), &body, deadline).await?;
        if payments.total() == 0 {
            return Ok(());
        }
        let counted = self.writer.send(scores::count_earlier(&record, payments), deadline).await;
        // A rejection means that another gateway was first, or that the account was closed since.
        if counted.rejection().is_some() { Ok(()) } else { Ok(counted.map(drop)?) }
    }

    async fn count_all_earlier(
        &self,
        grant: &Grant,
        parents: Vec<String>,
        deadline: Instant,
    ) -> Result<(), Status> {
        let mut asked =
            v1::BatchListPostingsRequest { parents, page_size: PREVIEW_POSTINGS, stale_ok: false };
        let mut previews = match self.reads.statements(grant, &asked, deadline).await {
            // A preview may reach further back than the count does.
            Err(why) if needs_archive(&why) => Vec::new().into_iter(),
            previews => previews?.statements.into_iter(),
        };
        asked.parents.retain(|_| {
            previews.next().and_then(|preview| preview.page).is_none_or(|page| {
                !page.next_page_token.is_empty()
                    || page.postings.iter().any(|posting| posting.side() == v1::Side::Debit)
            })
        });
        for accounts in asked.parents.chunks(SCANS_AT_ONCE) {
            try_join_all(accounts.iter().map(|one| self.count_earlier(grant, one, deadline)))
                .await?;
        }
        Ok(())
    }
}

fn is_open(outcome: &v1::Outcome) -> bool {
    match &outcome.result {
        Some(Outcome::Posted(_)) => true,
        Some(Outcome::Rejected(why)) => why.code == Rejection::ScoreExists.code(),
        Some(Outcome::Failed(_) | Outcome::KeyInUse(_) | Outcome::PartlyPaid(_)) | None => false,
    }
}
