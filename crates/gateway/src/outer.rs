//! The HTTP request on whose behalf a gRPC method runs.
//!
//! Three things were decided when that request arrived, and must not be decided again: its
//! deadline, its trace, and its count against the rate limit. They reach the method in a
//! task-local, which no remote caller can set.

use std::cell::Cell;
use std::sync::Arc;

use runtime::Instant;

use crate::pool::TenantPermit;
use crate::trace::Traced;

tokio::task_local! {
    static OUTER: Outer;
    static PERMIT: Cell<Option<TenantPermit>>;
}

#[derive(Clone, Debug)]
pub struct Outer {
    /// When its caller stops waiting.
    pub deadline: Instant,
    pub trace: Option<Arc<Traced>>,
}

impl Outer {
    /// `None` in a call that came over gRPC.
    pub(crate) fn current() -> Option<Self> {
        OUTER.try_with(Self::clone).ok()
    }

    /// Runs a method for this request.
    pub fn scope<F: Future>(self, method: F) -> impl Future<Output = F::Output> {
        OUTER.scope(self, method)
    }
}

impl TenantPermit {
    /// Holds the permit while a method runs, unless the method takes it to give it back earlier.
    pub fn lend<F: Future>(self, method: F) -> impl Future<Output = F::Output> {
        PERMIT.scope(Cell::new(Some(self)), method)
    }

    pub(crate) fn take_lent() -> Option<Self> {
        PERMIT.try_with(Cell::take).ok().flatten()
    }
}
