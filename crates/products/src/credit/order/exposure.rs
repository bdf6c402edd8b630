//! Limits, and the cap on a person's exposure.
//!
//! A person's wallets share a shard. A request that sets a limit wakes the lines of them all, and
//! checks the cap in its own entry. A score's uplift comes without a request, so each decision also
//! divides what the cap leaves between the pay-later lines, as their ceilings.

use ledger::directory::is_name;
use ledger::{
    AccountId, AuditAction, Effect, Feature, Order, OrderId, Present, Rejection, TenantId,
};

use super::draft::Draft;
use super::journal::Route;
use super::{Body, Terms, line_ids};
use crate::customer::Findings;
use crate::customer::credit::wallets_of_person;
use crate::feature::has_safeguards;
use crate::loan::line::{Grant, LIMIT_MAX, Line, Operation, Status};
use crate::model::calendar::BusinessDate;
use crate::model::ids::line_id;
use crate::model::rate::Rate;
use crate::tables::{CreditProduct, PAY_LATER};

/// The ids of all lines that the person behind a wallet can have.
pub(crate) fn lines_of_person(
    tenant: TenantId,
    account: AccountId,
    present: Present<'_>,
) -> impl Iterator<Item = OrderId> {
    let wallets = wallets_of_person(tenant, account, present).into_iter();
    wallets.flat_map(move |wallet| line_ids(present.directory, tenant, wallet))
}

/// A person's other lines.
pub(crate) struct OtherLines(Vec<(OrderId, Body)>);

impl OtherLines {
    pub(crate) fn of(order: &Order, account: AccountId, present: Present<'_>) -> Self {
        let ids = lines_of_person(order.tenant, account, present).filter(|id| *id != order.id);
        Self(ids.filter_map(|id| Some((id, Body::read(present.open_order(id)?)?))).collect())
    }

    pub(crate) fn bodies(&self) -> impl Iterator<Item = &Body> {
        self.0.iter().map(|(_, body)| body)
    }

    pub(crate) fn exposure(&self) -> u64 {
        self.0.iter().map(|(_, body)| body.line.exposure()).fold(0, u64::saturating_add)
    }

    fn grant(&self, decision: &str, limit: u64) -> Result<Grant, Rejection> {
        let grant = Grant { limit, exposure_elsewhere: self.exposure() };
        is_name(decision).then_some(grant).ok_or(Rejection::InvalidCommand)
    }
}

impl<'a> Draft<'a> {
    pub(super) fn open(
        order: &'a Order,
        terms: Terms,
        present: Present<'a>,
    ) -> Result<Self, Rejection> {
        let Present { now, directory, .. } = present;
        if order.id != line_id(order.tenant, terms.account, &terms.product) {
            return Err(Rejection::InvalidCommand);
        }
        if !crate::tables::has_limits(directory, order.currency, now) {
            return Err(Rejection::CurrencyWithoutLimits);
        }
        let options = CreditProduct::in_currency(directory, &terms.product, order.currency, now);
        let options = options.ok_or(Rejection::CreditProductNotFound)?;
        let others = OtherLines::of(order, terms.account, present);
        let grant = others.grant(&terms.decision, terms.limit)?;
        // Only an application can make a line again.
        let today = BusinessDate::at(now);
        let old = present.open_order(order.id).and_then(Body::read);
        let mut outcome = match &old {
            None => Line::open(options, terms.bill_day, grant, today)?,
            Some(old) if old.can_reopen() => {
                old.line.reopen(options, terms.bill_day, grant, today)?
            }
            Some(_) => return Err(Rejection::OrderExists),
        };
        let mut draft = Self::new(order, Body::new(terms, outcome.line.clone(), now), present);
        if let Some(old) = old {
            draft.succeed(old, present);
        }
        outcome.line.clone_from(&draft.body.line);
        draft.check_wallet(present)?;
        Findings::of(order.tenant, draft.body.account, present).check_age(order.tenant, present)?;
        draft.effects.push(Effect::RequireOwner(draft.body.account));
        draft.commit(outcome, Route::Direct);
        draft.set_ceilings(others, present);
        Ok(draft)
    }

    pub(super) fn set_limit(
        &mut self,
        decision: String,
        limit: u64,
        present: Present<'_>,
    ) -> Result<(), Rejection> {
        let others = OtherLines::of(self.order, self.body.account, present);
        let grant = others.grant(&decision, limit)?;
        let (line, personal) = (&self.body.line, &mut self.body.personal);
        if line.has(Feature::OnePerson) && limit != line.limit() {
            personal.is_cut = limit < line.limit();
        }
        (self.body.decision, self.body.approved) = (decision, limit);
        self.perform(Operation::SetLimit(grant))?;
        self.set_ceilings(others, present);
        Ok(())
    }

    fn set_ceilings(&mut self, mut others: OtherLines, present: Present<'_>) {
        let exposure = others.exposure().saturating_add(self.body.line.exposure());
        let can_rise = |body: &Body| body.product == PAY_LATER;
        // A line that was written off at level 2 never takes a step on its own, so it is added to
        // its person's group here.
        for (id, body) in others.0.iter_mut().filter(|_| self.body.line.has(Feature::OnePerson)) {
            if !body.line.has(Feature::OnePerson) && body.is_in_arrears() {
                body.upgrade(Feature::OnePerson.level());
                self.effects.push(Effect::Rewrite(*id, body.stored()));
            }
        }
        let is_cut = has_safeguards(self.order.tenant, present)
            && others.bodies().chain([&self.body]).any(|it| it.personal.is_cut);
        others.0.retain(|(_, body)| can_rise(body));
        let sharers = (others.0.len() as u64).saturating_add(can_rise(&self.body).into());
        let ceiling = |body: &Body| {
            let left =
                body.line.options().exposure_cap.unwrap_or(u64::MAX).saturating_sub(exposure);
            let share =
                left.checked_div(sharers).filter(|_| can_rise(body) && !is_cut).unwrap_or(0);
            body.line.limit().saturating_add(share).min(LIMIT_MAX)
        };
        self.body.ceiling = ceiling(&self.body);
        for (id, mut body) in others.0 {
            body.ceiling = ceiling(&body);
            self.effects.push(Effect::Rewrite(id, body.stored()));
        }
    }

    /// Lifts the limit of an active line above the approved one, as far as its ceiling allows. It never undoes a cut.
    pub(super) fn lift(&mut self, uplift: Rate) -> Result<(), Rejection> {
        let Body { approved, ceiling, ref line, .. } = self.body;
        let limit = approved.saturating_add(uplift.floor_of(approved)).min(ceiling);
        if line.status() != Status::Active || limit <= line.limit() || self.body.is_held_back() {
            return Ok(());
        }
        let Body { account, product, .. } = &self.body;
        let detail = format!("{product}: the score lifted the limit to {limit} minor units");
        self.effects
            .push(Effect::Audit(AuditAction::Credit.on(account.to_string(), detail).into()));
        self.perform(Operation::SetLimit(Grant { limit, exposure_elsewhere: 0 }))
    }
}
