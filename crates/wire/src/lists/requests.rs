//! Reads the requests of the `Lists` service.

use ledger::lists::{ListKind, ListState, Selection};
use ledger::{HoldState, ObjectType, Time, metadata_index};
use products::credit::application;
use products::credit::order::{LINES, list_state};
use products::{lists, score, service};
use prost::Message;
use strum::IntoEnumIterator as _;

use super::filters::{account_filter, metadata_pair, text_filter};
use super::question::{EventList, List, MetadataFilter, ObjectList};
use crate::convert::credit::{APPLICATION_STATES, LINE_STATES};
use crate::convert::lending::LineWork;
use crate::convert::{Metadata, Refusal, TenantContext, charge_id, invalid, read_annotation};
use crate::proto::v1;

pub trait ListRequest {
    type Row: Message + Default;

    /// The list with its filters, and the query.
    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal>;
}

impl ListRequest for v1::ListAccountsRequest {
    type Row = v1::Account;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let states = [
            (v1::AccountState::Open, ListState::of_account(false)),
            (v1::AccountState::Closed, ListState::of_account(true)),
        ];
        let kind = (ListKind::ACCOUNTS, ObjectType::Account);
        let list = objects(context, kind, (self.state, &states), None, &self.metadata)?;
        Ok((List::Objects(list), self.query.as_ref()))
    }
}

impl ListRequest for v1::ListHoldsRequest {
    type Row = v1::Hold;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let states = [
            (v1::HoldState::Active, HoldState::Active.into()),
            (v1::HoldState::Posted, HoldState::Posted.into()),
            (v1::HoldState::Voided, HoldState::Voided.into()),
            (v1::HoldState::Expired, HoldState::Expired.into()),
        ];
        let kind = (ListKind::HOLDS, ObjectType::Hold);
        let list =
            objects(context, kind, (self.state, &states), self.account.as_deref(), &self.metadata)?;
        Ok((List::Objects(list), self.query.as_ref()))
    }
}

impl ListRequest for v1::ListChargesRequest {
    type Row = v1::Charge;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let states = [
            (v1::ChargeState::Unpaid, lists::CHARGE_UNPAID),
            (v1::ChargeState::Closed, lists::CHARGE_CLOSED),
            (v1::ChargeState::Paid, lists::CHARGE_PAID),
            (v1::ChargeState::Settled, lists::CHARGE_SETTLED),
        ];
        let kind = (lists::CHARGES, ObjectType::Charge);
        let list =
            objects(context, kind, (self.state, &states), self.account.as_deref(), &self.metadata)?;
        Ok((List::Objects(list), self.query.as_ref()))
    }
}

impl ListRequest for v1::ListServiceOrdersRequest {
    type Row = v1::ServiceOrder;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let states: Vec<_> = ledger::ServiceOrderState::iter()
            .map(|state| {
                (crate::convert::service_order_state(state), lists::service_order_state(state))
            })
            .collect();
        let list = plain_objects(
            context,
            lists::SERVICE_ORDERS,
            (self.state, &states),
            self.account.as_deref(),
        )?;
        Ok((List::Objects(list), self.query.as_ref()))
    }
}

impl ListRequest for v1::ListServiceAuthorizationsRequest {
    type Row = v1::ServiceAuthorization;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let states = [(0, lists::SERVICE_AUTHORIZATION_MADE)];
        let list = plain_objects(
            context,
            lists::SERVICE_AUTHORIZATIONS,
            (0, &states),
            self.account.as_deref(),
        )?;
        Ok((List::Objects(list), self.query.as_ref()))
    }
}

impl ListRequest for v1::ListCreditLinesRequest {
    type Row = v1::CreditLine;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let states = LINE_STATES.map(|(shown, status)| (shown, list_state(status)));
        let list = plain_objects(context, LINES, (self.state, &states), self.account.as_deref())?;
        Ok((List::Objects(list), self.query.as_ref()))
    }
}

impl ListRequest for v1::ListCreditApplicationsRequest {
    type Row = v1::CreditApplication;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let states = APPLICATION_STATES.map(|(shown, it)| (shown, application::list_state(it)));
        let kind = application::APPLICATIONS;
        let list = plain_objects(context, kind, (self.state, &states), self.account.as_deref())?;
        Ok((List::Objects(list), self.query.as_ref()))
    }
}

/// A page of the scores that have an open appeal.
#[derive(Clone, Debug)]
pub struct AppealedScores(pub Option<v1::ListQuery>);

impl ListRequest for AppealedScores {
    type Row = v1::Score;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let list = plain_objects(context, score::APPEALED, (0, &[(0, score::APPEAL_OPEN)]), None)?;
        Ok((List::Objects(list), self.0.as_ref()))
    }
}

impl ListRequest for v1::GetPortfolioRequest {
    type Row = v1::PortfolioRow;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let states = LINE_STATES.map(|(shown, status)| (shown, list_state(status)));
        let lines = plain_objects(context, LINES, (0, &states), None)?;
        Ok((List::Portfolio(lines, Time(0)), self.query.as_ref()))
    }
}

/// A request for the credit lines that have some work for the lender. A row has the items of one line.
#[derive(Clone, Debug)]
pub struct LinesWithWork {
    pub work: LineWork,
    pub query: Option<v1::ListQuery>,
}

impl ListRequest for LinesWithWork {
    type Row = v1::ListLendingWorkResponse;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let possible = LINE_STATES.into_iter().filter(|(_, status)| self.work.may_have(*status));
        let states: Vec<_> = possible.map(|(shown, status)| (shown, list_state(status))).collect();
        let lines = plain_objects(context, LINES, (0, &states), None)?;
        Ok((List::LineWork(lines, self.work, Time(0)), self.query.as_ref()))
    }
}

impl ListRequest for v1::ListRefundsRequest {
    type Row = v1::Refund;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let (kind, states) = ((lists::REFUNDS, ObjectType::Refund), [(0, lists::REFUND_MADE)]);
        let mut list =
            objects(context, kind, (0, &states), self.account.as_deref(), &self.metadata)?;
        if let Some(charge) = text_filter("charge", self.charge.as_deref())? {
            list.charge = Some(charge_id("charge", charge)?.order());
        }
        Ok((List::Objects(list), self.query.as_ref()))
    }
}

impl ListRequest for v1::ListServicesRequest {
    type Row = v1::Service;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let is_wanted = |stage: &service::Stage| self.stage == 0 || *stage as i32 == self.stage;
        let states: Vec<_> =
            service::Stage::iter().filter(is_wanted).map(service::list_state).collect();
        if states.is_empty() {
            return Err(Refusal::field("stage", invalid::choice(self.stage, "a stage, or none")));
        }
        let account = account_filter(self.account.as_deref(), context)?;
        let selection = Selection { tenant: context.tenant, kind: service::LIST, states, account };
        let list = ObjectList { selection, shown_state: None, metadata: None, charge: None };
        Ok((List::Objects(list), self.query.as_ref()))
    }
}

impl ListRequest for v1::ListEnvelopesRequest {
    type Row = v1::Envelope;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let states = [
            (v1::EnvelopeState::Unpaid, lists::ENVELOPE_UNPAID),
            (v1::EnvelopeState::Open, lists::ENVELOPE_OPEN),
            (v1::EnvelopeState::Empty, lists::ENVELOPE_EMPTY),
            (v1::EnvelopeState::Expired, lists::ENVELOPE_EXPIRED),
        ];
        let kind = (lists::ENVELOPES, ObjectType::Envelope);
        let list =
            objects(context, kind, (self.state, &states), self.account.as_deref(), &self.metadata)?;
        Ok((List::Objects(list), self.query.as_ref()))
    }
}

impl ListRequest for v1::ListTenantEventsRequest {
    type Row = v1::Event;

    fn read(&self, context: TenantContext<'_>) -> Result<(List, Option<&v1::ListQuery>), Refusal> {
        let account = account_filter(self.account.as_deref(), context)?;
        let list =
            EventList { tenant: context.tenant, account, without_postings: self.without_postings };
        Ok((List::Events(list), self.query.as_ref()))
    }
}

/// A list of objects that can have metadata.
fn objects<S: Into<i32> + Copy>(
    context: TenantContext<'_>,
    (kind, object_type): (ListKind, ObjectType),
    states: (i32, &[(S, ListState)]),
    account: Option<&str>,
    metadata: &Metadata,
) -> Result<ObjectList, Refusal> {
    let list = plain_objects(context, kind, states, account)?;
    read_annotation("", metadata)?;
    let metadata = metadata_pair(metadata)?.map(|(key, value)| MetadataFilter {
        key: key.to_owned(),
        value: value.to_owned(),
        index: metadata_index(context.tenant, object_type, key, value),
    });
    Ok(ObjectList { metadata, ..list })
}

/// `known` pairs each public state of the list with the state that it is indexed under.
fn plain_objects<S: Into<i32> + Copy>(
    context: TenantContext<'_>,
    kind: ListKind,
    (state, known): (i32, &[(S, ListState)]),
    account: Option<&str>,
) -> Result<ObjectList, Refusal> {
    let (tenant, shown_state) = (context.tenant, (state != 0).then_some(state));
    let wanted = known.iter().filter(|&&(public, _)| state == 0 || public.into() == state);
    let states: Vec<_> = wanted.map(|(_, indexed)| *indexed).collect();
    if states.is_empty() {
        return Err(Refusal::field("state", invalid::choice(state, "a listed value, or none")));
    }
    let selection = Selection { tenant, kind, states, account: account_filter(account, context)? };
    Ok(ObjectList { selection, shown_state, metadata: None, charge: None })
}
