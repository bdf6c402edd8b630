//! Tests every interleaving of a gateway's workers that compete for its budget. The test
//! lives here because tokio's networking does not build with `--cfg loom`.

#![cfg(loom)]

use loom::sync::Arc;
use loom::sync::atomic::{AtomicUsize, Ordering};

#[path = "../../gateway/src/budget/counter.rs"]
mod counter;

#[test]
fn workers_get_what_fits_and_no_more() {
    loom::model(|| {
        let budget = Arc::new(counter::Counter::new(3));
        let workers = [2, 2, 4].map(|wanted| {
            let budget = Arc::clone(&budget);
            loom::thread::spawn(move || if budget.take(wanted) { wanted } else { 0 })
        });
        let granted: usize = workers.into_iter().map(|worker| worker.join().unwrap()).sum();
        assert_eq!((granted, budget.taken()), (2, 2));
        budget.give(granted);
        assert!(budget.take(3));
    });
}
