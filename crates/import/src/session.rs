//! The payment sink for a real cluster: one SDK session.

use std::time::Duration;

use client::{Client, Error, Money, Posted, Request, Session};
use tokio::time::timeout;

use super::sink::{NoOutcome, PaymentSink, Task, TaskKind, Verdict};

/// Sends tasks over one session, which pipelines frames and reconnects when its stream breaks.
#[derive(Debug)]
pub struct SessionSink {
    session: Session,
    batch: String,
}

impl SessionSink {
    pub fn new(client: &Client, batch: String) -> Self {
        Self { session: client.session(), batch }
    }
}

impl PaymentSink for SessionSink {
    async fn submit(&self, orders: &[Task], wait: Duration) -> Vec<Verdict> {
        let requests: Vec<Request> =
            orders.iter().map(|task| request(task).with_batch(&self.batch)).collect();
        let sent = async { Ok::<_, Error>(self.session.send(&requests).await?.await) };
        match timeout(wait, sent).await {
            Ok(Ok(results)) => results.into_iter().map(verdict).collect(),
            Ok(Err(error)) => vec![verdict(Err(error)); orders.len()],
            Err(_) => {
                let message = "no answer came in time".to_owned();
                vec![verdict(Err(Error::Unknown { message })); orders.len()]
            }
        }
    }
}

fn request(order: &Task) -> Request {
    let request = match order.what {
        TaskKind::Open { account, currency, opening, .. } => {
            let open = Request::open_account(currency).with_account(account);
            match opening {
                Some(amount) => open.with_opening(amount),
                None => open,
            }
        }
        TaskKind::Pay { debit, credit, amount, currency, value_date, .. } => {
            let transfer = Request::transfer(debit, credit, Money { amount, currency });
            value_date.into_iter().fold(transfer, Request::with_value_date)
        }
    };
    let Task { key, annotation, .. } = order;
    request.with_key(key).with_memo(annotation.memo()).with_metadata(annotation.metadata())
}

fn verdict(result: Result<Posted, Error>) -> Verdict {
    let error = match result {
        Ok(posted) => return Verdict::Posted { replayed: posted.replayed },
        Err(error) => error,
    };
    let retryable = error.is_retryable();
    let unheard = |code: String, message: String, maybe_done: bool| {
        Verdict::NoOutcome(NoOutcome { code, message, maybe_done, retryable })
    };
    match error {
        Error::Rejected { code, message, replayed, .. }
        | Error::KeyInUse { code, message, replayed, .. } => {
            Verdict::Rejected { code, message, replayed }
        }
        Error::NotProposed { code, message, .. } | Error::Refused { code, message, .. } => {
            unheard(code, message, false)
        }
        Error::NotConnected { message } => unheard("NO_CONNECTION".to_owned(), message, false),
        Error::Unknown { message } | Error::PartlyPaid { message, .. } => {
            unheard("OUTCOME_UNKNOWN".to_owned(), message, true)
        }
        Error::Unreadable(what) => {
            let message = format!("the answer's {what} cannot be read");
            unheard("OUTCOME_UNKNOWN".to_owned(), message, true)
        }
    }
}

#[cfg(test)]
mod tests {
    use ledger::{AccountId, Amount, Currency};

    use super::*;

    #[test]
    fn an_order_is_sent_under_its_own_key() {
        let (debit, credit) = (AccountId::from_u128(1), AccountId::from_u128(2));
        let (amount, currency) = (Amount::from_minor(5).unwrap(), Currency::CNY);
        let pay =
            TaskKind::Pay { debit, credit, amount, currency, line: 1, period: 1, value_date: None };
        let wanted = Request::transfer(debit, credit, Money { amount, currency }).with_key("k");
        assert_eq!(request(&Task::new("k".to_owned(), pay)), wanted);
        let open = TaskKind::Open { named: debit, account: debit, currency, opening: Some(amount) };
        let wanted =
            Request::open_account(currency).with_account(debit).with_opening(amount).with_key("k");
        assert_eq!(request(&Task::new("k".to_owned(), open)), wanted);
    }

    #[test]
    fn an_unknown_outcome_is_never_reported_as_not_made() {
        let message = String::new;
        let unknown = verdict(Err(Error::Unknown { message: message() }));
        assert!(
            matches!(&unknown, Verdict::NoOutcome(unheard) if unheard.maybe_done && unheard.retryable)
        );
        let refused = Error::Refused {
            code: "INVALID_FIELD".into(),
            message: message(),
            violations: Vec::new(),
        };
        let refused = verdict(Err(refused));
        assert!(
            matches!(&refused, Verdict::NoOutcome(unheard) if !unheard.maybe_done && !unheard.retryable)
        );
        let not_connected = verdict(Err(Error::NotConnected { message: message() }));
        assert!(
            matches!(&not_connected, Verdict::NoOutcome(unheard) if !unheard.maybe_done && unheard.retryable)
        );
    }
}
