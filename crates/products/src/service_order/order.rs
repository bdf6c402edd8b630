//! The service order as a product: dispatches each trigger to its rule.

use ledger::lists::Listing;
use ledger::{
    AccountId, Currency, Feature, Input, Links, Next, Order, OrderId, OrderKind, Present, Product,
    Purpose, Rejection, Step, SubKind, Successor, Trigger,
};

use super::body::{Body, Stage};
use super::plan::HOUR_MS;
use super::terms::{Action, Terms};
use super::transition::{Ruling, Transition};
use crate::event::service_order::Change;
use crate::message::credit::Collected;
use crate::message::score::Decision;
use crate::message::service_order::{Reply, ToAuthorization};
use crate::model::ids::charge_of;
use crate::service::{self, Admission};
use crate::{lists, score};

pub(crate) struct ServiceOrders;

impl Product for ServiceOrders {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        present: Present<'_>,
    ) -> Result<Step, Rejection> {
        let body = if let Trigger::Made { terms, .. } = trigger {
            Body::new(Terms::read(terms)?, present.now)
        } else {
            Body::read(order).ok_or(Rejection::InvalidCommand)?
        };
        let mut next = Transition { order, present, body, effects: Vec::new() };
        match trigger {
            Trigger::Made { .. } => next.create(),
            Trigger::Asked(action) => next.act(Action::read(action)?),
            Trigger::Paid { payer, amount, purpose } => next.take_money(payer, amount, purpose),
            Trigger::Received { from, message } => next.receive(from, message),
            Trigger::Undelivered { to, message, why } => next.undelivered(to, message, why),
            Trigger::Due => next.meet_deadline(),
            // A frozen merchant cannot take the charge yet, but the customer has paid.
            Trigger::Refused(_) => {
                next.answer(Ok(()));
                let retry = Next::Wait(Some(present.now.plus_ms(HOUR_MS)));
                return Ok(Step { next: retry, ..next.into_step() });
            }
            Trigger::Told(_) | Trigger::Spent { .. } => Err(Rejection::InvalidCommand),
        }?;
        Ok(next.into_step())
    }

    fn has_text(&self, input: Input<'_>) -> bool {
        let Input::Action(action) = input else { return true };
        matches!(
            Action::read(action),
            Ok(Action::Cancel(_) | Action::Complete { .. } | Action::Modify { .. })
        )
    }

    fn person(&self, order: Option<&Order>, input: Input<'_>) -> Option<AccountId> {
        match input {
            Input::Terms(terms) => Terms::read(terms).ok()?.customer,
            Input::Action(_) => Body::read(order?)?.person(),
        }
    }

    fn level(&self, input: Input<'_>) -> u32 {
        let Input::Action(action) = input else { return Feature::ServiceOrders.level() };
        match Action::read(action) {
            Ok(Action::SyncPaidAt(_)) => Feature::ClearedOrders.level(),
            Ok(Action::RequestReturn(_)) => Feature::ReturnRequests.level(),
            _ => Feature::ServiceOrders.level(),
        }
    }

    fn recipients(&self, input: Input<'_>, each: &mut dyn FnMut(AccountId)) {
        if let Input::Terms(terms) = input
            && let Ok(terms) = Terms::read(terms)
        {
            terms.customer.into_iter().chain([terms.merchant]).for_each(each);
        } else if let Input::Action(action) = input
            && let Ok(Action::Confirm(customer)) = Action::read(action)
        {
            each(customer);
        }
    }

    fn links(&self, order: &Order) -> Links {
        let open = Body::read(order).filter(|body| body.ended_at.is_none());
        let bucket =
            |body: Body| AccountId::in_slot(body.terms.merchant.to_u128(), order.id.slot());
        Links { awaits: open.map(bucket), ..Links::default() }
    }

    fn listing(&self, order: &Order) -> Option<Listing> {
        let body = Body::read(order)?;
        let merchant = body.terms.merchant;
        Some(Listing {
            kind: lists::SERVICE_ORDERS,
            state: lists::service_order_state(body.state(body.created_at)),
            accounts: [merchant, body.customer().unwrap_or(merchant)],
        })
    }

    /// An open order stays awake, because it keeps its merchant's account open.
    fn may_sleep(&self, order: &Order) -> bool {
        self.links(order).awaits.is_none()
    }

    fn made_again(
        &self,
        order: &Order,
        currency: Currency,
        terms: &[u8],
        present: Present<'_>,
    ) -> Ruling {
        let body = Body::read(order).ok_or(Rejection::InvalidCommand)?;
        if currency != order.currency || !body.was_created_with(Terms::read(terms)?, present) {
            return Err(Rejection::TradeNoConflict);
        }
        if body.terms.customer.is_some() && matches!(body.stage, Stage::Confirming { .. }) {
            return Err(Rejection::ConfirmationInProgress);
        }
        if let Stage::Revoked(Some(why)) = body.stage { Err(why) } else { Ok(()) }
    }

    fn successor(&self, order: &Order) -> Option<Successor> {
        let body = Body::read(order)?;
        let Stage::Collected { lender, .. } = body.stage else { return None };
        let purpose =
            lender.map_or(Purpose::Payment, |lender| Purpose::Financed { lender, fee: 0 });
        Some(Successor { id: charge_of(order.id), payer: body.customer()?, purpose })
    }
}

impl Transition<'_> {
    fn act(&mut self, action: Action) -> Ruling {
        self.climb_ladder()?;
        match action {
            Action::Confirm(customer) => self.confirm(customer),
            Action::Cancel(reason) => self.cancel(reason),
            Action::Complete { lines, total } => self.complete(lines, total),
            Action::Modify { lines, total, reason } => self.modify(lines, total, reason),
            Action::Return(value) => self.take_return(value),
            Action::Sync => self.mark_paid_elsewhere(),
            Action::SyncPaidAt(at) => self.mark_paid_at(at),
            Action::RequestReturn(value) => self.request_return(value),
            Action::Collect => self.collect_for_merchant(),
            Action::Pay(source) => self.pay_by_hand(source),
        }
    }

    fn meet_deadline(&mut self) -> Ruling {
        let is_attempt_due =
            self.body.collection.is_some_and(|it| it.next_attempt <= self.present.now);
        match self.body.stage {
            Stage::Created => self.end(Stage::Expired, Change::Expired),
            Stage::Unpaid if is_attempt_due => self.collect()?,
            Stage::Unpaid => self.climb_ladder()?,
            Stage::Collected { .. } => self.hand_over()?,
            // The order goes on as if its deposit had been waived, so the merchant can still collect.
            Stage::Confirmed if self.body.deposit_ends_at(self.present).is_some() => {
                self.return_deposit(0);
                self.body.is_deposit_paid = false;
            }
            Stage::Confirming { .. }
            | Stage::Confirmed
            | Stage::Collecting { .. }
            | Stage::Done
            | Stage::Revoked(_)
            | Stage::Expired => {}
        }
        Ok(())
    }

    fn receive(&mut self, from: OrderId, message: &[u8]) -> Ruling {
        let malformed = Rejection::InvalidCommand;
        match from.product() {
            Some(OrderKind::Sub(SubKind::Score)) if self.body.collection.is_some() => {
                self.clear_by_appeal(message)
            }
            Some(OrderKind::Sub(SubKind::Score)) => {
                self.scored(Decision::read(message).ok_or(malformed)?)
            }
            Some(OrderKind::Sub(SubKind::Service)) => {
                match Admission::read(message).ok_or(malformed)? {
                    Admission::Granted(policy) => {
                        self.ask_score(policy);
                        Ok(())
                    }
                    Admission::Refused(why) => self.declined(why),
                }
            }
            Some(OrderKind::Sub(SubKind::CreditLine)) => {
                let Collected { is_paid, .. } = Collected::read(message).ok_or(malformed)?;
                if is_paid { Ok(()) } else { self.declined(Rejection::PaymentDeclined) }
            }
            _ => self.take_reply(Reply::read(message)?),
        }
    }

    fn take_reply(&mut self, reply: Reply) -> Ruling {
        let declined = Rejection::PaymentDeclined;
        match (reply, &mut self.body.stage) {
            (Reply::Consented, Stage::Confirming { .. }) => self.join()?,
            (Reply::Joined, Stage::Confirming { .. }) => self.ask_service()?,
            (Reply::Counted, Stage::Confirming { .. }) => {
                self.body.is_counted = true;
                self.ask_service()?;
            }
            (Reply::Consented, Stage::Collecting { asked: None, .. }) => {
                self.ask_next_source(declined)?;
            }
            (Reply::Sources(sources), Stage::Collecting { asked: None, rest, .. }) => {
                *rest = sources;
                self.ask_next_source(declined)?;
            }
            (Reply::BankAsked, Stage::Collecting { .. }) => self.answer(Ok(())),
            (Reply::NotPaid(number), _) if number == self.body.payments => {
                self.declined(declined)?;
            }
            _ => return Err(Rejection::InvalidCommand),
        }
        Ok(())
    }

    /// An undelivered request counts as declined. An undelivered notice is ignored.
    fn undelivered(&mut self, to: OrderId, message: &[u8], why: Rejection) -> Ruling {
        let if_missing = |missing| if why == Rejection::OrderNotFound { missing } else { why };
        match to.product() {
            Some(OrderKind::Sub(SubKind::Score)) => match score::Message::read(message) {
                Some(score::Message::Gate(_)) => {
                    self.scored(Decision::not_opened(self.present.now))
                }
                _ => Ok(()),
            },
            Some(OrderKind::Sub(SubKind::Service)) => match ledger::codec::get_hot(message).ok() {
                Some(service::Message::Admit(_)) => {
                    self.declined(if_missing(Rejection::ServiceNotFound))
                }
                _ => Ok(()),
            },
            Some(OrderKind::Sub(SubKind::ServiceAuthorization)) => {
                match ToAuthorization::read(message)? {
                    ToAuthorization::Join { .. } | ToAuthorization::JoinUnconfirmed { .. } => {
                        self.declined(why)
                    }
                    ToAuthorization::Leave
                    | ToAuthorization::LeavePaid(_)
                    | ToAuthorization::Overdue(_)
                    | ToAuthorization::Grant { .. } => Ok(()),
                }
            }
            Some(OrderKind::Sub(SubKind::CreditLine)) => {
                self.declined(if_missing(Rejection::PaymentDeclined))
            }
            _ => self.declined(if_missing(Rejection::AccountNotFound)),
        }
    }

    /// Handles the refusal of the pending request.
    fn declined(&mut self, why: Rejection) -> Ruling {
        if let Stage::Confirming { .. } = self.body.stage {
            self.refuse(why);
            Ok(())
        } else if let Stage::Collecting { asked: None, .. } = self.body.stage {
            self.fail_attempt(why)
        } else {
            self.ask_next_source(why)
        }
    }
}
