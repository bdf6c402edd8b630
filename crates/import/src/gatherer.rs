//! Joins the lookups that a check makes at the same time, so that each check can ask for one row and still costs few calls.

use std::cell::RefCell;

use app::exit::{self, Failure};
use tokio::sync::oneshot;

type Waiter<A> = oneshot::Sender<Result<A, Failure>>;

/// Questions `Q` that wait for their answers `A`.
pub(super) struct Gatherer<Q, A> {
    waiting: RefCell<Vec<(Q, Waiter<A>)>>,
}

impl<Q, A> Gatherer<Q, A> {
    pub(super) const fn new() -> Self {
        Self { waiting: RefCell::new(Vec::new()) }
    }

    /// Lets the other lookups queue up. The first one to run again sends them all, and `send` answers them in order.
    pub(super) async fn ask(
        &self,
        question: Q,
        send: impl AsyncFnOnce(Vec<Q>) -> Result<Vec<A>, Failure>,
    ) -> Result<A, Failure> {
        let (waiter, answer) = oneshot::channel();
        self.waiting.borrow_mut().push((question, waiter));
        tokio::task::yield_now().await;
        let (questions, waiters): (Vec<Q>, Vec<Waiter<A>>) =
            self.waiting.take().into_iter().unzip();
        if !questions.is_empty() {
            let mut answers = Box::pin(send(questions)).await.map(Vec::into_iter);
            for waiter in waiters {
                let answer = answers.as_mut().map_err(|why| why.clone());
                drop(waiter.send(answer.and_then(|it| it.next().ok_or_else(unanswered))));
            }
        }
        answer.await.unwrap_or_else(|_| Err(unanswered()))
    }
}

fn unanswered() -> Failure {
    Failure::new(exit::TEMPORARY, "a lookup got no answer").with_hint("run the same command again")
}
