//! The result of a run.

use app::exit::{Failure, Verdict};
use app::output::{Paint, Show, one_line};
use serde::Serialize;

use crate::receiver::ReceiverFault;

#[derive(Debug, Serialize)]
#[serde(tag = "result", content = "detail", rename_all = "snake_case")]
pub(crate) enum Outcome {
    Passed,
    /// Nothing was wrong, but not all could be tried.
    Partial(String),
    /// The program under test answered wrongly. A scenario ends at its first such call.
    Failed(String),
    /// The scenario could not be played. This says nothing about that program.
    Error(String),
}

impl From<anyhow::Result<()>> for Outcome {
    fn from(played: anyhow::Result<()>) -> Self {
        match played {
            Ok(()) => Self::Passed,
            Err(why) if why.is::<ReceiverFault>() => Self::Failed(why.to_string()),
            Err(why) => Self::Error(format!("{why:#}")),
        }
    }
}

#[derive(Debug, Serialize)]
pub(crate) struct Row {
    pub(crate) number: u8,
    pub(crate) name: &'static str,
    #[serde(flatten)]
    pub(crate) outcome: Outcome,
    pub(crate) calls: u32,
    pub(crate) ms: u128,
}

impl Row {
    pub(crate) const HEADER: &str = " #  scenario                        result  calls      ms";
}

impl Show for Row {
    fn text(&self, paint: Paint) -> String {
        let Self { number, name, outcome, calls, ms } = self;
        let (result, detail) = match outcome {
            Outcome::Passed => (paint.good("passed"), None),
            Outcome::Partial(why) => (paint.warn("partly"), Some(why)),
            Outcome::Failed(why) => (paint.bad("FAILED"), Some(why)),
            Outcome::Error(why) => (paint.warn("ERROR "), Some(why)),
        };
        let detail = detail.map(|why| format!("\n      {}", one_line(why))).unwrap_or_default();
        format!("{number:>2}  {name:<30}  {result}  {calls:>5}  {ms:>6}{detail}")
    }
}

/// The counts that the sandbox gate of merchant onboarding reads.
#[derive(Debug, Serialize)]
struct Summary {
    passed: usize,
    calls: u32,
    failures: usize,
}

#[derive(Debug, Serialize)]
pub(crate) struct Report {
    /// What was tested, such as `receiver`.
    #[serde(skip)]
    subject: &'static str,
    scenarios: Vec<Row>,
    summary: Summary,
}

impl Report {
    pub(crate) fn new(subject: &'static str, scenarios: Vec<Row>) -> Self {
        let outcomes = || scenarios.iter().map(|row| &row.outcome);
        let summary = Summary {
            passed: outcomes().filter(|outcome| matches!(outcome, Outcome::Passed)).count(),
            calls: scenarios.iter().map(|row| row.calls).sum(),
            failures: outcomes().filter(|outcome| matches!(outcome, Outcome::Failed(_))).count(),
        };
        Self { subject, scenarios, summary }
    }

    /// The command's failure, unless every scenario passed.
    pub(crate) fn verdict(&self) -> Result<(), Failure> {
        let check = |verdict, what: &str, is_wanted: fn(&Outcome) -> bool| {
            let rows = self.scenarios.iter().filter(|row| is_wanted(&row.outcome));
            let names: Vec<_> = rows.map(|row| format!("{} ({})", row.number, row.name)).collect();
            if names.is_empty() {
                return Ok(());
            }
            Err(Failure::verdict(verdict, format!("{what} {}", names.join(", "))))
        };
        let failed = format!("the {} failed", self.subject);
        check(Verdict::Violated, &failed, |it| matches!(it, Outcome::Failed(_)))?;
        check(Verdict::Crashed, "the sandbox could not play", |it| {
            matches!(it, Outcome::Error(_))
        })?;
        check(Verdict::Undecided, "the sandbox could not finish", |it| {
            matches!(it, Outcome::Partial(_))
        })
    }
}

/// The table's rows are printed as scenarios finish, so the text is only the last line.
impl Show for Report {
    fn text(&self, paint: Paint) -> String {
        let Summary { passed, calls, failures } = self.summary;
        let score = paint.bold(&format!("{passed} of {} passed", self.scenarios.len()));
        format!("\n{score}; {failures} of {calls} calls to the {} failed", self.subject)
    }
}
