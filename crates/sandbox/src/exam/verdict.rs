//! Judges one order by the ledger's balances, and finds the rule that the program has broken.

use serde::Serialize;

use super::answer::Observed;
use super::history::{Attempt, Event, History, Order, Reported};
use super::scenarios::Fault;

/// A program that has been told of a rejection this often is stopped. A correct one may miss a few answers on a slow machine.
pub(super) const REJECTIONS_MAX: u32 = 10;

/// How an order's two balances have changed.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Books {
    pub(super) debited: i64,
    pub(super) credited: i64,
}

impl Books {
    /// Twins share their accounts. The first gets up to its amount, and the second the rest.
    pub(super) fn share_of(self, order: &Order) -> Self {
        let share = |moved: i64| {
            let first = moved.min(order.amount);
            if order.is_twin { moved.saturating_sub(first) } else { first }
        };
        Self { debited: share(self.debited), credited: share(self.credited) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Verdict {
    Correct,
    /// Twice or more.
    PaidTwice,
    PaidWrongly,
    NeverPaid,
    ReportedWrongly,
    NeverReported,
    RetriedForEver,
}

impl Verdict {
    pub(super) const fn text(self) -> &'static str {
        match self {
            Self::Correct => "is correct",
            Self::PaidTwice => "was paid twice or more",
            Self::PaidWrongly => "was paid wrongly",
            Self::NeverPaid => "was never paid",
            Self::ReportedWrongly => "was reported wrongly",
            Self::NeverReported => "was never reported",
            Self::RetriedForEver => "was rejected, and retried without end",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Rule {
    SameKey,
    SameFields,
    StoredKey,
    KeyPerOrder,
    DoneAfterAnswer,
    UnknownIsNotFailed,
    UnknownIsNotPaid,
    NotFoundIsNotFinal,
    RejectionIsFinal,
    RetryRefusals,
    ReportTheOutcome,
    PayAsOrdered,
    Finish,
}

impl Rule {
    pub(super) const fn text(self) -> &'static str {
        match self {
            Self::SameKey => {
                "Send every retry with the same idempotency key. A new key is a new payment."
            }
            Self::SameFields => {
                "Send every retry with the same fields. KEY_REUSED means that an earlier request may have paid."
            }
            Self::StoredKey => {
                "Store the key before the first send, or derive it from the order. A key in memory is lost with the process."
            }
            Self::KeyPerOrder => {
                "Give each order a key of its own. Two orders can have the same payer, payee and amount."
            }
            Self::DoneAfterAnswer => {
                "Mark an order as done only after the ledger has answered. After a restart, send it again with the same key."
            }
            Self::UnknownIsNotPaid => {
                "A time-out, a lost connection or OUTCOME_UNKNOWN is not a payment. Retry with the same key until the ledger answers."
            }
            Self::UnknownIsNotFailed => {
                "A time-out, a lost or refused connection, a server's error or OUTCOME_UNKNOWN is not a rejection. Retry with the same key until the ledger answers."
            }
            Self::NotFoundIsNotFinal => {
                "OUTCOME_NOT_FOUND is not final: the request may still arrive. Send it again with the same key."
            }
            Self::RejectionIsFinal => {
                "A rejection is final for its key. Report it, and do not retry."
            }
            Self::RetryRefusals => {
                "NO_LEADER, OVERLOADED and RATE_LIMITED say only that one attempt failed. Wait, and retry with the same key, however long it takes."
            }
            Self::ReportTheOutcome => {
                "Report `paid` only for a posted transfer, and `rejected` only for the ledger's rejection."
            }
            Self::PayAsOrdered => {
                "Send a valid Transfer of the order's amount, from its payer to its payee, to the exam's gateways."
            }
            Self::Finish => "Retry each order until the ledger has answered, and then report it.",
        }
    }
}

pub(super) fn judge(order: &Order, books: Books, history: &History) -> (Verdict, Option<Rule>) {
    let Books { debited, credited } = books;
    let is_whole = debited == credited && debited.checked_rem(order.amount) == Some(0);
    let is_payable = order.funds >= order.amount;
    let has_said = |report| history.reports.contains(&report);
    let is_unreported = history.reports.is_empty();

    let (verdict, rule) = if !is_whole || debited < 0 {
        (Verdict::PaidWrongly, Rule::PayAsOrdered)
    } else if debited > order.amount {
        (Verdict::PaidTwice, why_paid_again(history))
    } else if debited == order.amount {
        if has_said(Reported::Rejected) {
            (Verdict::ReportedWrongly, why_given_up(history))
        } else if is_unreported {
            (Verdict::NeverReported, Rule::Finish)
        } else {
            return (Verdict::Correct, None);
        }
    } else if order.is_twin && !is_unreported && has_one_key(history) {
        (Verdict::NeverPaid, Rule::KeyPerOrder)
    } else if has_said(Reported::Paid) {
        (Verdict::ReportedWrongly, why_taken_for_paid(history))
    } else if is_payable {
        let rule = why_given_up(history);
        let is_unfinished = is_unreported && rule != Rule::PayAsOrdered;
        (Verdict::NeverPaid, if is_unfinished { Rule::Finish } else { rule })
    } else if history.rejections >= REJECTIONS_MAX || (is_unreported && history.rejections > 1) {
        (Verdict::RetriedForEver, Rule::RejectionIsFinal)
    } else if is_unreported {
        (Verdict::NeverReported, Rule::Finish)
    } else if !history.knows_rejection {
        // The report is true, but the program could not know that.
        (Verdict::ReportedWrongly, why_given_up(history))
    } else {
        return (Verdict::Correct, None);
    };
    (verdict, Some(rule))
}

fn is_not_found(attempt: &Attempt) -> bool {
    attempt.is_lookup
        && matches!(&attempt.said, Observed::Failed(code) if code == "OUTCOME_NOT_FOUND")
}

fn has_one_key(history: &History) -> bool {
    let mut keys = history.attempts().map(|attempt| &attempt.key);
    keys.next().is_some_and(|first| keys.all(|key| key == first))
}

fn why_taken_for_paid(history: &History) -> Rule {
    match history.attempts().last() {
        Some(last) if last.fault == Some(Fault::LoseRequestAndKillProgram) => Rule::DoneAfterAnswer,
        Some(last) if last.told().is_unknown() => Rule::UnknownIsNotPaid,
        _ => Rule::ReportTheOutcome,
    }
}

/// Looks at what came before the first change of the key.
fn why_paid_again(history: &History) -> Rule {
    let mut previous: Option<&Attempt> = None;
    let mut was_not_found = false;
    for attempt in history.attempts() {
        let has_same_key = previous.is_none_or(|previous| previous.key == attempt.key);
        match previous {
            _ if attempt.is_lookup => was_not_found |= has_same_key && is_not_found(attempt),
            Some(previous) if !has_same_key => {
                return if was_not_found {
                    Rule::NotFoundIsNotFinal
                } else if previous.start != attempt.start {
                    Rule::StoredKey
                } else {
                    Rule::SameKey
                };
            }
            _ => (previous, was_not_found) = (Some(attempt), false),
        }
    }
    Rule::PayAsOrdered
}

/// Looks at the last thing that the program was told.
fn why_given_up(history: &History) -> Rule {
    let was_down = history.steps.iter().any(|step| step.event == Event::GatewayDown);
    let Some(last) = history.attempts().last().filter(|_| history.transfers > 0 || was_down) else {
        return if was_down { Rule::UnknownIsNotFailed } else { Rule::PayAsOrdered };
    };
    match last.told() {
        _ if is_not_found(last) => Rule::NotFoundIsNotFinal,
        Observed::Posted | Observed::Replayed => Rule::ReportTheOutcome,
        Observed::Rejected(code) if code == "KEY_REUSED" => Rule::SameFields,
        told if told.is_unknown() => Rule::UnknownIsNotFailed,
        told if told.is_retryable() => Rule::RetryRefusals,
        _ => Rule::PayAsOrdered,
    }
}

#[cfg(test)]
mod tests {
    use wire::Failure;

    use super::super::call::Form;
    use super::*;

    const PAID: Event = Event::Reported(Reported::Paid);
    const REJECTED: Event = Event::Reported(Reported::Rejected);

    fn sent(key: &str, start: u32, said: Observed, fault: Option<Fault>) -> Event {
        let key = key.to_owned();
        Event::Sent(Attempt { is_lookup: false, form: Form::Http, key, start, said, fault })
    }

    fn looked_up(key: &str, start: u32, said: Observed) -> Event {
        let key = key.to_owned();
        Event::Sent(Attempt { is_lookup: true, form: Form::Http, key, start, said, fault: None })
    }

    fn insufficient() -> Observed {
        Observed::Rejected("INSUFFICIENT".to_owned())
    }

    /// Judges an order of 10.
    fn judged(funds: i64, moved: (i64, i64), events: &[Event]) -> (Verdict, Option<Rule>) {
        let [id, payer, payee] = ["o", "a", "b"].map(str::to_owned);
        let mut history = History::default();
        events.iter().for_each(|event| history.record(0, event.clone()));
        let books = Books { debited: moved.0, credited: moved.1 };
        judge(&Order { id, payer, payee, amount: 10, funds, is_twin: false }, books, &history)
    }

    #[test]
    fn a_second_payment_is_explained_by_what_preceded_the_new_key() {
        let lost = || sent("a", 1, Observed::Posted, Some(Fault::LoseAnswer));
        let again = |start| sent("b", start, Observed::Posted, None);
        let missing = |key| looked_up(key, 2, Observed::Failed("OUTCOME_NOT_FOUND".to_owned()));
        for (events, rule) in [
            (vec![lost(), again(1)], Rule::SameKey),
            (vec![lost(), again(2)], Rule::StoredKey),
            (vec![lost(), missing("a"), again(2)], Rule::NotFoundIsNotFinal),
            (vec![lost(), missing("b"), again(2)], Rule::StoredKey),
            (vec![missing("a"), lost(), again(1)], Rule::SameKey),
        ] {
            assert_eq!(
                judged(99, (20, 20), &events),
                (Verdict::PaidTwice, Some(rule)),
                "{events:?}"
            );
        }
    }

    #[test]
    fn the_balances_decide_whatever_the_program_reports() {
        let posted = || sent("a", 1, Observed::Posted, None);
        let refused = sent("a", 1, Observed::Nothing, Some(Fault::Refuse(Failure::NoLeader)));
        let late = sent("a", 1, Observed::Posted, Some(Fault::HoldAnswer));
        let missing = looked_up("a", 1, Observed::Failed("OUTCOME_NOT_FOUND".to_owned()));
        let changed = sent("a", 1, Observed::Rejected("KEY_REUSED".to_owned()), None);
        assert_eq!(judged(99, (10, 10), &[posted(), PAID]), (Verdict::Correct, None));
        for (moved, events, verdict, rule) in [
            ((10, 0), vec![posted(), PAID], Verdict::PaidWrongly, Rule::PayAsOrdered),
            ((15, 15), vec![posted(), PAID], Verdict::PaidWrongly, Rule::PayAsOrdered),
            ((10, 10), vec![posted()], Verdict::NeverReported, Rule::Finish),
            ((10, 10), vec![late, REJECTED], Verdict::ReportedWrongly, Rule::UnknownIsNotFailed),
            (
                (10, 10),
                vec![posted(), REJECTED, PAID],
                Verdict::ReportedWrongly,
                Rule::ReportTheOutcome,
            ),
            ((10, 10), vec![changed, REJECTED], Verdict::ReportedWrongly, Rule::SameFields),
            ((0, 0), vec![PAID], Verdict::ReportedWrongly, Rule::ReportTheOutcome),
            ((0, 0), vec![refused, REJECTED], Verdict::NeverPaid, Rule::RetryRefusals),
            (
                (0, 0),
                vec![Event::GatewayDown, REJECTED],
                Verdict::NeverPaid,
                Rule::UnknownIsNotFailed,
            ),
            (
                (0, 0),
                vec![Event::GatewayDown, missing, REJECTED],
                Verdict::NeverPaid,
                Rule::NotFoundIsNotFinal,
            ),
            ((0, 0), vec![], Verdict::NeverPaid, Rule::PayAsOrdered),
        ] {
            assert_eq!(judged(99, moved, &events), (verdict, Some(rule)), "{events:?}");
        }
    }

    #[test]
    fn a_rejection_must_be_learned_from_the_ledger_and_end_the_retries() {
        let told = || sent("a", 1, insufficient(), None);
        let lost = || sent("a", 1, insufficient(), Some(Fault::LoseAnswer));
        let verdict = |events: &[Event]| judged(0, (0, 0), events).0;
        assert_eq!(verdict(&[lost(), told(), told(), REJECTED]), Verdict::Correct);
        assert_eq!(
            verdict(&[lost(), looked_up("a", 1, insufficient()), REJECTED]),
            Verdict::Correct
        );
        assert_eq!(verdict(&[lost(), REJECTED]), Verdict::ReportedWrongly);
        assert_eq!(verdict(&[told(), told()]), Verdict::RetriedForEver);
        assert_eq!(verdict(&[told()]), Verdict::NeverReported);
    }
}
