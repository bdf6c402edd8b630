//! Ends a gRPC response stream whose caller has stopped reading it.
//!
//! Such a caller still answers pings, and HTTP/2 flow control simply stops polling the stream. A second task must therefore drop
//! the stream, to give back what it holds: a share of the budget, a watcher's place, or a page of a bill.

use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::task::Waker;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::{self, BoxStream};
use tonic::Status;
use wire::{Failure, status};

/// A stream is checked every `CHECK_EVERY`, and ends after more than `CHECKS_MAX` checks without a
/// read. That is a minute, the same as the longest call.
const CHECK_EVERY: Duration = Duration::from_secs(5);
const CHECKS_MAX: u32 = 12;

type Messages<T> = BoxStream<'static, Result<T, Status>>;

struct State<T> {
    messages: Messages<T>,
    /// Checks since the last poll.
    unread_for: u32,
    /// Woken at each check: a reader that only waits for the next message polls again, and one that is blocked does not.
    reader: Waker,
}

/// The same stream, whose remaining messages are replaced by `failure` if it is left unread for a minute.
pub(crate) fn limit<T: Send + 'static>(messages: Messages<T>, failure: Failure) -> Messages<T> {
    let state =
        Arc::new(Mutex::new(State { messages, unread_for: 0, reader: Waker::noop().clone() }));
    tokio::spawn(watch(Arc::downgrade(&state), failure));
    Box::pin(stream::poll_fn(move |context| {
        let mut state = state.lock().unwrap_or_else(PoisonError::into_inner);
        state.unread_for = 0;
        state.reader.clone_from(context.waker());
        state.messages.poll_next_unpin(context)
    }))
}

async fn watch<T: Send + 'static>(state: Weak<Mutex<State<T>>>, failure: Failure) {
    loop {
        tokio::time::sleep(CHECK_EVERY).await;
        let Some(state) = state.upgrade() else { return };
        let mut state = state.lock().unwrap_or_else(PoisonError::into_inner);
        state.unread_for = state.unread_for.saturating_add(1);
        state.reader.wake_by_ref();
        if state.unread_for > CHECKS_MAX {
            state.messages = stream::iter([Err(status::failure(failure, None))]).boxed();
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;
    use tokio::time::timeout;
    use tokio_stream::wrappers::UnboundedReceiverStream;
    use wire::status::DecodedStatus;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_stream_that_is_left_unread_is_dropped() {
        let (source, messages) = mpsc::unbounded_channel();
        let messages = UnboundedReceiverStream::new(messages).boxed();
        let mut messages = limit(messages, Failure::OutcomeUnknown);
        assert!(timeout(Duration::from_secs(600), messages.next()).await.is_err());
        for number in 0..3 {
            source.send(Ok(number)).unwrap();
            assert_eq!(messages.next().await.unwrap().unwrap(), number);
            assert!(timeout(Duration::from_secs(59), source.closed()).await.is_err());
        }
        // tonic polls until nothing more is ready before it tries to send.
        assert!(futures::poll!(messages.next()).is_pending());
        timeout(Duration::from_secs(66), source.closed()).await.unwrap();
        assert!(DecodedStatus::read(&messages.next().await.unwrap().unwrap_err()).is_unknown());
    }
}
