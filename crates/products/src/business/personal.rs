//! Where the products' history has personal text. See [`ledger::privacy`].
//!
//! Reasons, statements and descriptions are personal. A tenant's own numbers for its orders,
//! decisions and cases are references, like ids, and stay.

use bincode::Encode;
use ledger::privacy::{Rewrite, TextRules};
use ledger::{
    AccountKind, AuditAction, Event, Order, OrderId, OrderKind, Parent, Privileged, SubKind, codec,
};

use super::registry::Business;
use crate::credit::order::{Dated, History};
use crate::event::EventKind;
use crate::loan::line::{Mark, Record};
use crate::merchant::{REFUNDS, Refund};
use crate::{closure, credit, score, service_order};

impl TextRules for Business {
    fn body(&self, order: &Order, each: Rewrite<'_>) -> Option<Vec<u8>> {
        match order.id.product()? {
            OrderKind::Sub(SubKind::Closure) => {
                let mut body = closure::Body::read(order)?;
                each(&mut body.notice.as_mut()?.objection.as_mut()?.statement);
                Some(hot(&body))
            }
            OrderKind::Sub(SubKind::CreditLine) => {
                let mut body = credit::order::Body::read(order)?;
                body.line.reasons().next()?;
                body.line.reasons().for_each(each);
                Some(cold(&body))
            }
            OrderKind::Sub(SubKind::Score) => {
                let mut body = score::Body::read(&order.body)?;
                let appeals = body.incidents.iter_mut().filter_map(|it| it.appeal.as_mut());
                appeals.for_each(|appeal| each(&mut appeal.statement));
                Some(body.encode())
            }
            OrderKind::Sub(SubKind::ServiceOrder) => {
                let mut body = service_order::Body::read(order)?;
                body.texts().for_each(each);
                Some(body.stored())
            }
            OrderKind::Main(_) | OrderKind::Sub(_) => None,
        }
    }

    fn order_of(&self, parent: Parent) -> Option<OrderId> {
        let order = OrderId::from_u128(parent.owner);
        let of_line = [History::Cases, History::Marks, History::Amendments];
        (parent.family == REFUNDS || of_line.iter().any(|it| it.parent(order) == parent))
            .then_some(order)
    }

    fn child(&self, parent: Parent, value: &[u8], each: Rewrite<'_>) -> Option<Vec<u8>> {
        if parent.family == REFUNDS {
            let mut refund = Refund::read(value)?;
            each(&mut refund.reason);
            return Some(cold(&refund));
        }
        let mut dated = self.order_of(parent).and_then(|_| Dated::read(value))?;
        if let Record::Case(case) = &mut dated.record {
            each(&mut case.reason);
        } else if let Record::Credit(Mark::Amended(_)) = dated.record {
            each(&mut dated.decision);
        }
        Some(cold(&dated))
    }

    fn event(&self, event: &Event, each: Rewrite<'_>) -> Option<Vec<u8>> {
        event.order.kind().filter(|kind| *kind == AccountKind::Charge)?;
        let mut whole = EventKind::read_whole(&event.what)?;
        each(&mut whole.details.as_mut().filter(|it| !it.reason.is_empty())?.reason);
        Some(hot(&whole))
    }

    fn audited(&self, what: &mut Privileged, each: Rewrite<'_>) {
        if what.action == AuditAction::Credit
            && let Some(detail) = lenders_detail(&what.detail, each)
        {
            what.detail = detail;
        }
    }
}

/// Rewrites `PRODUCT: imported loan ID of AMOUNT` or `PRODUCT: DECISION: REASON`.
fn lenders_detail(detail: &str, each: Rewrite<'_>) -> Option<String> {
    let mut rewritten = |text: &str| {
        let mut text = text.to_owned();
        each(&mut text);
        text
    };
    let (product, rest) = detail.split_once(": ")?;
    if let Some(loan) = rest.strip_prefix("imported loan ") {
        let (id, amount) = loan.rsplit_once(" of ")?;
        return Some(format!("{product}: imported loan {} of {amount}", rewritten(id)));
    }
    let (decision, reason) = rest.split_once(": ")?;
    Some(format!("{product}: {decision}: {}", rewritten(reason)))
}

fn hot(record: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec::put_hot(record, &mut bytes);
    bytes
}

fn cold(record: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec::put_cold(record, &mut bytes);
    bytes
}
