//! The rules of credit lines as ledger orders.

use bincode::Decode;
use ledger::lists::{ListKind, ListState, Listing};
use ledger::{
    AccountId, AccountKind, Amount, AuditAction, Effect, Feature, Input, Links, Order, OrderId,
    OrdersOfAccount, Parent, Plant, Present, Privileged, Product, Rejection, Step, SubKind,
    TenantId, Trigger, codec,
};

use super::action::granted;
use super::bounce::snapshots;
use super::draft::Draft;
use super::exposure::lines_of_person;
use super::{Action, Body, History, Terms, line_ids};
use crate::credit::refund::is_refund_order;
use crate::customer::person;
use crate::event::credit::ActivityId;
use crate::loan::line::{Autopay, Decision, Status};
use crate::message::credit::Message;
use crate::message::score::CreditMessage;
use crate::model::calendar::BusinessDate;
use crate::model::rate::Rate;

/// The list of credit lines, by wallet.
pub const LINES: ListKind = ListKind(110);

/// A line's state in [`LINES`]. None is final, because a bounce can bring debt back.
#[must_use]
pub const fn list_state(status: Status) -> ListState {
    ListState::Live(match status {
        Status::Active => 1,
        Status::Suspended => 2,
        Status::Frozen => 3,
        Status::ClosedWithDebt => 4,
        Status::Closed => 5,
    })
}

#[must_use]
pub fn is_line(id: OrderId) -> bool {
    id.is_lender()
}

pub(crate) struct CreditLines;

impl Product for CreditLines {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        if let Trigger::Made { terms, .. } = trigger {
            return Draft::open(order, decode(terms)?, present)?.into_step(present);
        }
        let body = Body::read(order).ok_or(Rejection::InvalidCommand)?;
        let mut draft = Draft::new(order, body, present);
        match trigger {
            Trigger::Asked(encoded) => {
                let (action, currency) = Action::read(encoded).ok_or(Rejection::InvalidCommand)?;
                if currency.is_some_and(|currency| currency != order.currency) {
                    return Err(Rejection::CurrencyMismatch);
                }
                if Plant::StaleCreditDate.is_on() && matches!(action, Action::Repay { .. }) {
                    draft.now = draft.body.line.today().start();
                }
                draft.catch_up();
                draft.use_consent(&action, encoded, present)?;
                if let Err(why) = draft.ask_within_cap(action, present) {
                    return draft.borrower.and_then(|it| it.into_stop()).ok_or(why);
                }
            }
            Trigger::Due => _ = draft.advance(),
            // An empty message from the line to itself means that the wallet was closed.
            Trigger::Received { from, message: [] } if from == order.id => {
                draft.catch_up();
                draft.ask(Action::Close, present)?;
            }
            Trigger::Received { from, message } => receive(&mut draft, from, message, present)?,
            // These two triggers cannot post a journal, so they are forwarded as messages.
            Trigger::Spent { note, refused } => {
                let message =
                    Message::Resolved { note: note.to_vec(), has_moved: refused.is_none() };
                return Ok(Step::unchanged(order).with(Effect::Send(order.id, message.encode())));
            }
            Trigger::Told(_) => {
                let has_autopay = draft.body.line.autopay() != Autopay::Off;
                let forward = || Effect::Send(order.id, Message::WalletChanged.encode());
                return Ok(Step::unchanged(order).with(has_autopay.then(forward)));
            }
            Trigger::Undelivered { .. } => return Ok(Step::unchanged(order)),
            Trigger::Refused(why) => return Err(why),
            Trigger::Made { .. } | Trigger::Paid { .. } => {
                return Err(Rejection::InvalidCommand);
            }
        }
        draft.into_step(present)
    }

    fn has_text(&self, input: Input<'_>) -> bool {
        matches!(
            action(input),
            Some(Action::Service(_) | Action::AmendMark { .. } | Action::Import(_))
        )
    }

    fn person(&self, order: Option<&Order>, _: Input<'_>) -> Option<AccountId> {
        Some(Body::read(order?)?.account)
    }

    fn level(&self, input: Input<'_>) -> u32 {
        let feature = match action(input) {
            Some(Action::AmendMark { .. }) => Feature::AmendedMarks,
            Some(Action::Service(super::Servicing::RequestRestructuringWithin { .. })) => {
                Feature::AcceptedCosts
            }
            Some(Action::Service(super::Servicing::Decide(
                Decision::WaiveIncludingPaid(_) | Decision::CreditIncludingPaid(_),
                _,
            ))) => Feature::GuardedCorrections,
            Some(Action::Service(_)) => Feature::CreditServicing,
            Some(Action::Import(_)) => Feature::Lending,
            _ => Feature::CreditLines,
        };
        feature.level()
    }

    fn recipients(&self, input: Input<'_>, each: &mut dyn FnMut(AccountId)) {
        if let Some(Action::Pay(purchase)) = action(input) {
            each(purchase.payee);
        }
    }

    fn reads(&self, order: OrderId, input: Input<'_>, each: &mut dyn FnMut(Parent)) {
        if let Some(Action::Import(import)) = action(input) {
            each(import.parent(order));
        }
        if let Some(Action::Bounce(id)) = action(input) {
            each(History::Activity(id).parent(order));
            snapshots(order, id).into_iter().for_each(each);
        } else if let Some(Action::Service(request)) = action(input) {
            request.reads(order).into_iter().flatten().for_each(each);
        }
    }

    fn consults(&self, tenant: TenantId, input: Input<'_>, present: Present<'_>) -> Vec<OrderId> {
        let account = match (input, action(input)) {
            (Input::Terms(terms), _) => decode(terms).ok().map(|terms: Terms| terms.account),
            (_, Some(Action::SetLimit { account, .. })) => Some(account),
            (Input::Action(_), _) => None,
        };
        account.into_iter().flat_map(|account| lines_of_person(tenant, account, present)).collect()
    }

    fn of_account(&self) -> Option<OrdersOfAccount> {
        Some(|directory, tenant, account| line_ids(directory, tenant, account).collect())
    }

    /// Debt keeps the wallet open, even if it is written off. So does a dispute.
    fn links(&self, order: &Order) -> Links {
        let owes = |Body { line, pending, .. }: &Body| {
            let is_waiting = !(pending.is_empty() && line.disputes().is_empty());
            line.receivables().total() > 0 || line.written_off() > 0 || is_waiting
        };
        let Some(body) = Body::read(order) else { return Links::default() };
        let is_watched = body.line.has(Feature::OnePerson) && body.is_in_arrears();
        Links {
            awaits: owes(&body).then_some(body.account),
            group: is_watched.then(|| person::group_of(body.account)),
            ..Links::default()
        }
    }

    fn listing(&self, order: &Order) -> Option<Listing> {
        let Body { account, line, .. } = Body::read(order)?;
        Some(Listing { kind: LINES, state: list_state(line.status()), accounts: [account; 2] })
    }

    /// The record of a closed wallet must see a debt that has come back.
    fn may_sleep(&self, order: &Order) -> bool {
        !Body::read(order).is_some_and(|Body { line, .. }| {
            line.has(Feature::LastingOwners) && line.status() == Status::ClosedWithDebt
        })
    }

    fn privileged(&self, order: &Order, input: Input<'_>, _: bool) -> Option<Privileged> {
        let detail = match input {
            Input::Terms(terms) => {
                let Terms { limit, decision, .. } = decode(terms).ok()?;
                format!("opened the line and {}", granted(limit, &decision))
            }
            Input::Action(_) => action(input)?.lenders_decision()?,
        };
        let Body { account, product, .. } = Body::read(order)?;
        Some(AuditAction::Credit.on(account.to_string(), format!("{product}: {detail}")))
    }
}

fn receive(
    draft: &mut Draft<'_>,
    from: OrderId,
    message: &[u8],
    present: Present<'_>,
) -> Result<(), Rejection> {
    draft.catch_up();
    if from.kind() == Some(AccountKind::Charge) || is_refund_order(from) {
        let amount: Amount = decode(message)?;
        draft.journal.is_refund = draft.journal.drawn() == 0;
        draft.refund(ActivityId::Request(present.transfer()), from.payee(), amount.minor());
        draft.uncount_purchase(present);
    } else if from.product() == Some(SubKind::Score.into()) {
        match CreditMessage::read(message).ok_or(Rejection::InvalidCommand)? {
            CreditMessage::Opened { since } => {
                draft.body.unscored.retain(|bill| bill.date >= BusinessDate::at(since));
            }
            CreditMessage::Upheld { incident, at } => draft.excuse(incident, BusinessDate::at(at)),
            CreditMessage::Uplift { ppm } => {
                draft.lift(Rate::from_ppm(ppm).ok_or(Rejection::InvalidCommand)?)?;
            }
        }
    } else {
        match Message::read(message)? {
            Message::Collect { payee, charge, amount } => {
                draft.pay_for(from, payee, charge, amount, present)?;
            }
            Message::Resolved { note, has_moved } => {
                let id = codec::peek_hot(&note).map_err(|_| Rejection::InvalidCommand)?;
                draft.resolve(id, has_moved)?;
            }
            Message::Recover { note, made_at } => draft.recover(from, &note, made_at)?,
            Message::WalletChanged => draft.resume_autopay(present),
        }
    }
    Ok(())
}

fn action(input: Input<'_>) -> Option<Action> {
    let Input::Action(action) = input else { return None };
    Action::read(action).map(|(action, _)| action)
}

fn decode<T: Decode<()>>(bytes: &[u8]) -> Result<T, Rejection> {
    codec::get_hot(bytes).map_err(|_| Rejection::InvalidCommand)
}
