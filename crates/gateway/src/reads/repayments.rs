//! Lists the repayments of an account or of one of its cards. The list is built from events, which
//! also cover card-to-card payments that no statement shows.

use crate::reads::ReadOptions;
use futures::future::try_join_all;
use ledger::OrderId;
use products::customer::{Card, CardId};
use products::repayment::{BankCard, Body};
use runtime::Instant;
use tonic::{Code, Status};
use wire::convert::{self, Banks, Refusal, TenantContext, invalid};
use wire::lists::text_filter;
use wire::proto::v1;

use super::postings::LOOK_UPS;
use super::{Reads, refused};

/// The type suffix of a repayment's first event, when a card funds it and when the account does.
const FUNDING: &str = ".funding.v1";
const UNDER_WAY: &str = ".under_way.v1";

impl Reads {
    /// The repayments that began within a page of events.
    pub(crate) async fn repayments(
        &self,
        context: TenantContext<'_>,
        asked: &v1::ListRepaymentsRequest,
        banks: &Banks,
        deadline: Instant,
    ) -> Result<v1::ListRepaymentsResponse, Status> {
        let card = self.wanted_card(context, asked, deadline).await?;
        let (parent, after) = (asked.parent.clone(), asked.after.clone());
        let events = v1::ListEventsRequest {
            parent,
            after,
            page_size: asked.page_size,
            stale_ok: false,
            without_postings: true,
        };
        let (page, limit) = self.events_after_cursor(context, &events, deadline).await?;
        let begun: Vec<(OrderId, bool)> = page.events.iter().filter_map(may_begin).collect();

        let mut repayments = Vec::new();
        for some in begun.chunks(LOOK_UPS) {
            let asking = some.iter().map(|(id, _)| async move {
                match self.order(context, *id, ReadOptions::fresh(deadline)).await {
                    Err(status) if status.code() == Code::NotFound => Ok(None),
                    read => read.map(Some),
                }
            });
            let found = try_join_all(asking.collect::<Vec<_>>()).await?;
            for ((_, is_funding), found) in some.iter().zip(found) {
                let Some((order, now, position)) = found else { continue };
                let terms = Body::of(&order).terms;
                let is_its =
                    |card: &Card| terms.from.iter().chain(&terms.to).any(|one| is(one, card));
                if *is_funding == terms.from.is_some() && card.as_ref().is_none_or(is_its) {
                    let directory = self.known(context)?;
                    repayments.push(convert::repayment(
                        (&order, now),
                        position,
                        (banks, &directory),
                    ));
                }
            }
        }
        Ok(v1::ListRepaymentsResponse {
            repayments,
            next_after: page.events.last().map_or(events.after, |event| event.id.clone()),
            has_more: page.events.len() >= limit,
        })
    }

    async fn wanted_card(
        &self,
        context: TenantContext<'_>,
        asked: &v1::ListRepaymentsRequest,
        deadline: Instant,
    ) -> Result<Option<Card>, Status> {
        let Some(card) = text_filter("card", asked.card.as_deref()).map_err(refused)? else {
            return Ok(None);
        };
        let account = convert::named_account("parent", &asked.parent, context).map_err(refused)?;
        let wrong = |_| refused(Refusal::field("card", invalid::card(card)));
        let card: CardId = card.parse().map_err(wrong)?;
        self.card(context, account, card, deadline).await.map(Some)
    }
}

/// The repayment whose first event this may be, and whether the event is a card funding.
fn may_begin(event: &v1::Event) -> Option<(OrderId, bool)> {
    let is_funding = event.r#type.ends_with(FUNDING);
    let id = convert::repayment_id("subject", &event.subject).ok()?;
    (is_funding || event.r#type.ends_with(UNDER_WAY)).then_some((id.order(), is_funding))
}

fn is(named: &BankCard, card: &Card) -> bool {
    (named.bank, &named.card) == (card.bank, &card.token)
}
