//! The result of an exam.

use std::time::Duration;

use app::exit::Failure;
use app::output::{Paint, Show, one_line};
use serde::Serialize;

use super::history::{History, Order, Reported, Step};
use super::program::Unfinished;
use super::round::Round;
use super::scenarios::SCENARIO_COUNT;
use super::verdict::{Books, Rule, Verdict, judge};

/// The table shows this many lines from each end of a long history. JSON has them all.
const ENDS_SHOWN: usize = 6;

const REKEYED: &str =
    "was sent under a new key after its rejection. That is a new payment, and can succeed.";

#[derive(Debug, Serialize)]
struct Line {
    ms: u128,
    event: String,
}

#[derive(Debug, Serialize)]
struct Broken {
    name: Rule,
    text: &'static str,
}

/// An order with its verdict.
#[derive(Debug, Serialize)]
pub(super) struct Judged {
    id: String,
    verdict: Verdict,
    rule: Option<Broken>,
    /// A risk that has moved no money.
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<String>,
    amount: i64,
    #[serde(flatten)]
    books: Books,
    reported: Vec<Reported>,
    #[serde(skip)]
    transfers: u32,
    history: Vec<Line>,
}

impl Judged {
    pub(super) fn new(order: &Order, books: Books, history: &History) -> Self {
        let (verdict, rule) = judge(order, books, history);
        let line = |Step { ms, event, times }: &Step| Line {
            ms: *ms,
            event: if *times == 1 { event.to_string() } else { format!("{event} ({times} times)") },
        };
        Self {
            id: order.id.clone(),
            verdict,
            rule: rule.map(|name| Broken { name, text: name.text() }),
            note: history.has_rekeyed_rejection().then(|| format!("{} {REKEYED}", order.id)),
            amount: order.amount,
            books,
            reported: history.reports.clone(),
            // The first twin has counted the calls of both.
            transfers: if order.is_twin { 0 } else { history.transfers },
            history: history.steps.iter().map(line).collect(),
        }
    }

    /// At most a note for a correct order.
    fn lines(&self) -> Vec<String> {
        let Self { id, verdict, amount, books: Books { debited, credited }, history, .. } = self;
        let Some(rule) = &self.rule else {
            return self.note.iter().map(|note| format!("Note: {note}")).collect();
        };
        let mut steps: Vec<_> =
            history.iter().map(|Line { ms, event }| format!("{ms:>7} ms  {event}")).collect();
        let hidden = ENDS_SHOWN..steps.len().saturating_sub(ENDS_SHOWN);
        if hidden.len() > 1 {
            let note = format!("{:>10}  {} more", "…", hidden.len());
            steps.splice(hidden, [note]);
        }
        let verdict = verdict.text();
        let head =
            format!("{id} {verdict}: ordered {amount}, debited {debited}, credited {credited}");
        [vec![head], steps, vec![format!("  Rule: {}", rule.text)]].concat()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Outcome {
    Passed,
    Failed,
}

#[derive(Debug, Serialize)]
pub(super) struct Row {
    number: u8,
    name: &'static str,
    result: Outcome,
    /// What went wrong beside the orders' verdicts.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<String>,
    /// The last lines of a program that did not finish.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    output: Vec<String>,
    /// The transfers that the program sent.
    calls: u32,
    ms: u128,
    orders: Vec<Judged>,
}

impl Row {
    pub(super) const HEADER: &str = crate::report::Row::HEADER;

    pub(super) fn new(
        round: &Round,
        orders: Vec<Judged>,
        unfinished: Option<Unfinished>,
        took: Duration,
    ) -> Self {
        let are_correct = orders.iter().all(|order| order.verdict == Verdict::Correct);
        let (detail, output) = match unfinished {
            Some(Unfinished { why, output }) => (Some(why), output),
            None if are_correct && !round.has_examined() => {
                let why = "nothing was tested: pay each order with Transfer, and name its payer by the given id";
                (Some(why.to_owned()), Vec::new())
            }
            None => (None, Vec::new()),
        };
        Self {
            number: round.scenario.number,
            name: round.scenario.name,
            result: if are_correct && detail.is_none() { Outcome::Passed } else { Outcome::Failed },
            detail,
            output,
            calls: orders.iter().map(|order| order.transfers).fold(0, u32::saturating_add),
            ms: took.as_millis(),
            orders,
        }
    }
}

impl Show for Row {
    fn text(&self, paint: Paint) -> String {
        let Self { number, name, calls, ms, .. } = self;
        let result = match self.result {
            Outcome::Passed => paint.good("passed"),
            Outcome::Failed => paint.bad("FAILED"),
        };
        let output = self.output.iter().map(|line| format!("  | {line}"));
        let orders = self.orders.iter().flat_map(Judged::lines);
        let details = self.detail.iter().cloned().chain(output).chain(orders);
        let details: String =
            details.flat_map(|line| ["\n      ".to_owned(), one_line(&line)]).collect();
        format!("{number:>2}  {name:<30}  {result}  {calls:>5}  {ms:>6}{details}")
    }
}

/// The counts that `paycore service record-sandbox --exam` reads.
#[derive(Debug, Serialize)]
struct Summary {
    /// The scenarios of a whole exam, whether or not they were played.
    scenarios: u8,
    passed: usize,
    calls: u32,
    /// The orders that are not correct.
    failures: usize,
}

#[derive(Debug, Serialize)]
pub(super) struct Report {
    scenarios: Vec<Row>,
    summary: Summary,
}

impl Report {
    pub(super) fn new(scenarios: Vec<Row>) -> Self {
        let orders = scenarios.iter().flat_map(|row| &row.orders);
        let summary = Summary {
            scenarios: SCENARIO_COUNT,
            passed: scenarios.iter().filter(|row| row.result == Outcome::Passed).count(),
            calls: scenarios.iter().map(|row| row.calls).fold(0, u32::saturating_add),
            failures: orders.filter(|order| order.verdict != Verdict::Correct).count(),
        };
        Self { scenarios, summary }
    }

    /// The command's failure, unless every scenario that was played has passed.
    pub(super) fn verdict(&self) -> Result<(), Failure> {
        let failed = self.scenarios.iter().filter(|row| row.result == Outcome::Failed);
        let names: Vec<_> = failed.map(|row| format!("{} ({})", row.number, row.name)).collect();
        if names.is_empty() {
            return Ok(());
        }
        let message = format!("the program failed {}", names.join(", "));
        Err(Failure::verdict(app::exit::Verdict::Violated, message))
    }
}

/// The table's rows are printed as scenarios finish, so the text is only the last line.
impl Show for Report {
    fn text(&self, paint: Paint) -> String {
        let Summary { scenarios, passed, failures, .. } = self.summary;
        let played = self.scenarios.len();
        let orders: usize = self.scenarios.iter().map(|row| row.orders.len()).sum();
        let score = paint.bold(&format!("{passed} of {played} passed"));
        let rest = match usize::from(scenarios).saturating_sub(played) {
            0 => String::new(),
            left => format!(", and {left} were not played"),
        };
        format!("\n{score}{rest}; {failures} of {orders} orders went wrong")
    }
}
