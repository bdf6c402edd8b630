//! Remembers what a command waits for, to report it during a long wait and in the final error.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::drive::after;

/// A step that takes this long is reported.
const REPORT_AFTER: Duration = Duration::from_secs(5);

const REPORT_EVERY: Duration = Duration::from_secs(30);

pub(super) struct Wait(Mutex<State>);

struct State {
    /// What the last pause was for.
    what: String,
    /// The [causes](super::view::View::causes) in the last view.
    causes: String,
    report_at: Instant,
}

impl Wait {
    pub(super) fn new() -> Self {
        let (what, causes) = (String::new(), String::new());
        Self(Mutex::new(State { what, causes, report_at: after(REPORT_AFTER) }))
    }

    pub(super) fn set_causes(&self, causes: String) {
        self.state().causes = causes;
    }

    /// Records that a step is done.
    pub(super) fn end(&self) {
        let mut state = self.state();
        state.what.clear();
        state.report_at = after(REPORT_AFTER);
    }

    /// Records a pause, and returns whether it is time to report it.
    pub(super) fn pause(&self, what: &str) -> bool {
        let mut state = self.state();
        what.clone_into(&mut state.what);
        let is_due = Instant::now() >= state.report_at;
        if is_due {
            state.report_at = after(REPORT_EVERY);
        }
        is_due
    }

    /// A step with the reason of its last pause.
    pub(super) fn of_step(&self, step: &str) -> String {
        let state = self.state();
        if state.what.is_empty() {
            step.to_owned()
        } else if state.what.starts_with(step) {
            state.what.clone()
        } else {
            format!("{step}: {}", state.what)
        }
    }

    /// A message followed by the causes that it does not name yet.
    pub(super) fn explain(&self, what: &str) -> String {
        let state = self.state();
        if what.contains(&state.causes) {
            what.to_owned()
        } else {
            format!("{what}. In the cluster: {}", state.causes)
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
