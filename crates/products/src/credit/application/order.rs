//! The rules of credit applications as ledger orders.

use ledger::directory::is_name;
use ledger::lists::{ListKind, ListState, Listing};
use ledger::{
    AccountId, AuditAction, Effect, Feature, Input, Links, Order, OrderId, Present, Privileged,
    Product, Purpose, Rejection, Report, Step, SubKind, Successor, TenantId, Trigger, codec,
};

use super::body::encode;
use super::{Action, Body, History, Reason, Terms, Turnover};
use crate::credit::order::{self as line, lines_of_person};
use crate::customer::{Findings, person};
use crate::event::EventKind;
use crate::event::credit::{CreditEvent, State};
use crate::feature::has_safeguards;
use crate::model::calendar::BusinessDate;
use crate::model::ids::line_id;
use crate::score;
use crate::tables::CreditProduct;

/// The list of applications, by wallet.
pub const APPLICATIONS: ListKind = ListKind(115);

/// How the decision id of a limit begins if the policy granted it.
pub(crate) const POLICY_DECISION: &str = "app_";

/// An application's state in [`APPLICATIONS`].
#[must_use]
pub const fn list_state(state: State) -> ListState {
    match state {
        State::Assessing => ListState::Live(1),
        State::Referred => ListState::Live(2),
        State::Granted => ListState::Final(3),
        State::Refused => ListState::Final(4),
    }
}

pub(crate) struct Applications;

impl Product for Applications {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        const INVALID: Rejection = Rejection::InvalidCommand;
        if let Trigger::Made { terms, .. } = trigger {
            return make(order, codec::get_cold(terms).map_err(|_| INVALID)?, present);
        }
        if let Trigger::Paid { .. } = trigger {
            return Err(Rejection::OrderNotPayable);
        }
        let Trigger::Asked(action) = trigger else { return Err(INVALID) };
        let (mut body, action) = Body::read(order).zip(Action::read(action)).ok_or(INVALID)?;
        if action.account() != body.account {
            return Err(Rejection::OrderNotFound);
        }
        let mut effects = Vec::new();
        match (action, body.state) {
            (Action::Assess { turnover, .. }, State::Assessing) => {
                body.assess(History { turnover, ..History::default() }, order, present);
            }
            (Action::AssessHistory { history, .. }, State::Assessing) => {
                body.assess(history, order, present);
            }
            (Action::Decide { limit, decision, .. }, State::Referred) => {
                if limit.is_some_and(|(_, currency)| currency != order.currency) {
                    return Err(Rejection::CurrencyMismatch);
                }
                body.decision = Some(decision).filter(|it| is_name(it)).ok_or(INVALID)?;
                let proposed = body.limit;
                body.limit = limit.map_or(0, |(limit, _)| limit.minor());
                if present.has(Feature::CreditSafeguards) {
                    let mut found = Findings::of(order.tenant, body.account, present);
                    found.is_held_back = !(1..=body.limit).contains(&proposed);
                    effects = found.keep(order.tenant, body.account, present);
                }
                body.state = if limit.is_some() { State::Granted } else { State::Refused };
                body.reasons.push(Reason::LenderDecided);
            }
            (Action::Assess { .. } | Action::AssessHistory { .. } | Action::Decide { .. }, _) => {
                return Err(Rejection::ApplicationNotReferred);
            }
        }
        Ok(effects.into_iter().fold(answer(order, &body), Step::with))
    }

    fn has_text(&self, input: Input<'_>) -> bool {
        matches!(input, Input::Terms(_))
    }

    fn person(&self, order: Option<&Order>, input: Input<'_>) -> Option<AccountId> {
        match input {
            Input::Terms(terms) => Some(codec::get_cold::<Terms>(terms).ok()?.account),
            Input::Action(_) => Some(Body::read(order?)?.account),
        }
    }

    fn level(&self, input: Input<'_>) -> u32 {
        match action(input) {
            Some(Action::AssessHistory { .. }) => Feature::CreditSafeguards.level(),
            _ => Feature::CreditApplications.level(),
        }
    }

    fn consults(&self, tenant: TenantId, input: Input<'_>, present: Present<'_>) -> Vec<OrderId> {
        let Some(account) = action(input).map(|it| it.account()) else { return Vec::new() };
        lines_of_person(tenant, account, present)
            .chain([score::record_id(tenant, account)])
            .collect()
    }

    /// A referred application stays awake, so that the person's next one finds it.
    fn links(&self, order: &Order) -> Links {
        let referred = Body::read(order).filter(|body| body.state == State::Referred);
        Links { group: referred.map(|body| person::group_of(body.account)), ..Links::default() }
    }

    fn listing(&self, order: &Order) -> Option<Listing> {
        let Body { account, state, .. } = Body::read(order)?;
        Some(Listing { kind: APPLICATIONS, state: list_state(state), accounts: [account; 2] })
    }

    fn may_sleep(&self, _: &Order) -> bool {
        true
    }

    /// The line that a grant opens.
    fn successor(&self, order: &Order) -> Option<Successor> {
        let Body { account, product, .. } = Body::read(order)?;
        let id = line_id(order.tenant, account, &product);
        Some(Successor { id, payer: account, purpose: Purpose::Payment })
    }

    fn privileged(&self, order: &Order, input: Input<'_>, _: bool) -> Option<Privileged> {
        let Action::Decide { account, limit, decision } = action(input)? else { return None };
        let verdict = limit.map_or_else(
            || "refused an application".to_owned(),
            |(limit, _)| format!("granted an application {} minor units", limit.minor()),
        );
        let detail = format!("{}: {verdict} by decision {decision}", Body::read(order)?.product);
        Some(AuditAction::Credit.on(account.to_string(), detail))
    }
}

fn action(input: Input<'_>) -> Option<Action> {
    let Input::Action(action) = input else { return None };
    Action::read(action)
}

fn make(order: &Order, terms: Terms, present: Present<'_>) -> Result<Step, Rejection> {
    let Terms { account, product, bill_day, born, wanted } = terms;
    let Present { directory, now, .. } = present;
    let age = born.age(BusinessDate::at(now)).filter(|_| order.id.slot() == account.slot());
    let age = age.ok_or(Rejection::InvalidCommand)?;
    let options = CreditProduct::at(directory, &product, now);
    options.ok_or(Rejection::CreditProductNotFound)?.check(bill_day)?;
    CreditProduct::policy_at(directory, &product, now).ok_or(Rejection::ApplicationsNotOffered)?;
    if present.freeze(account, order.tenant).is_some() {
        return Err(Rejection::AccountFrozen);
    }
    let body = Body {
        account,
        product,
        bill_day,
        age,
        wanted,
        created_at: now,
        state: State::Assessing,
        reasons: Vec::new(),
        table_version: 0,
        turnover: Turnover::default(),
        limit: 0,
        answer_by: None,
        decision: String::new(),
    };
    let mut step = Step::new(encode(&body), None).with(Effect::RequireOwner(account));
    if has_safeguards(order.tenant, present) {
        let found = Findings::of(order.tenant, account, present).with_stated(born, present);
        step.effects.extend(found.keep(order.tenant, account, present));
    }
    Ok(step)
}

/// Reports the new state, and opens the line if the application was granted.
fn answer(order: &Order, body: &Body) -> Step {
    let Body { account, bill_day, state, limit, .. } = *body;
    let mut what = Vec::new();
    let event = EventKind::Credit(CreditEvent::Application { id: order.id, state, limit });
    codec::put_hot(&(event, &body.product), &mut what);
    let step =
        Step::new(encode(body), None).report(Some(Report { to: account, copy_to: None, what }));
    match state {
        State::Assessing | State::Referred => step,
        State::Refused => step.end(),
        State::Granted => {
            let decision = Some(body.decision.clone()).filter(|it| !it.is_empty());
            let decision =
                decision.unwrap_or_else(|| format!("{POLICY_DECISION}{:032x}", order.id.to_u128()));
            let terms =
                line::Terms { account, product: body.product.clone(), bill_day, decision, limit };
            let step = step.with(body.decision.is_empty().then(|| audit_grant(&terms)));
            step.with(Effect::MakeUnpaid(SubKind::CreditLine.into(), terms.encode())).end()
        }
    }
}

/// The record of a grant that no lender has decided.
fn audit_grant(line::Terms { account, product, decision, limit, .. }: &line::Terms) -> Effect {
    let detail =
        format!("{product}: granted an application {limit} minor units by decision {decision}");
    Effect::Audit(AuditAction::Credit.on(account.to_string(), detail).into())
}
