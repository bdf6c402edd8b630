//! Interleavings of the log writer's queue, which is the group commit of a node's worker threads.
//!
//! The queue's source is compiled here, so that loom need not build all of `storage`. A lost wake-up shows as a deadlock.

#![cfg(loom)]
#![allow(dead_code, unreachable_pub, reason = "the queue is compiled without the rest of the log")]

#[path = "../../storage/src/log/queue.rs"]
mod queue;

mod entry_cache {
    use bytes::Bytes;

    pub enum Change {
        Append { entries: Vec<(u64, Bytes)> },
        Truncate,
        Purge { point: Bytes },
        Vote(Bytes),
        Committed(Bytes),
        Rotate,
    }
}

mod error {
    pub enum Misuse {
        Closed,
    }
}

use std::collections::BTreeMap;
use std::sync::Arc;

use loom::{sync, thread};
use queue::{Queue, Request, Wakeup};

/// Starts a writer that ends after `count` requests or when the queue closes. It returns their groups in the order written.
fn writer(queue: &Arc<Queue>, count: usize) -> thread::JoinHandle<Vec<u32>> {
    let queue = Arc::clone(queue);
    thread::spawn(move || {
        let mut written = Vec::new();
        while written.len() < count && queue.wait() {
            let mut batch = Vec::new();
            queue.take(&mut batch, &mut BTreeMap::new());
            written.extend(batch.iter().map(|request| request.group));
        }
        written
    })
}

fn push(queue: &Arc<Queue>, group: u32) -> Result<Option<Wakeup>, ()> {
    queue.push(Request::new(group, None, Box::new(drop))).map_err(drop)
}

fn push_from_another_thread(queue: &Arc<Queue>, group: u32) -> thread::JoinHandle<bool> {
    let queue = Arc::clone(queue);
    thread::spawn(move || push(&queue, group).is_ok())
}

#[test]
fn requests_of_two_threads_are_written_once_and_in_order() {
    loom::model(|| {
        let queue = Arc::new(Queue::new(u64::MAX, None));
        let (writer, other) = (writer(&queue, 3), push_from_another_thread(&queue, 9));
        drop([push(&queue, 1), push(&queue, 2)]);
        assert!(other.join().unwrap());
        assert!(matches!(writer.join().unwrap()[..], [9, 1, 2] | [1, 9, 2] | [1, 2, 9]));
    });
}

#[test]
fn a_deferred_wake_up_does_not_delay_another_thread() {
    loom::model(|| {
        let queue = Arc::new(Queue::new(u64::MAX, None));
        let writer = writer(&queue, 2);
        // The writer was spawned before the push, so it may or may not be asleep by now.
        let _deferred = push(&queue, 1);
        assert!(push_from_another_thread(&queue, 2).join().unwrap());
        assert_eq!(writer.join().unwrap(), [1, 2]);
    });
}

#[test]
fn a_request_that_races_with_closing_is_written_or_refused() {
    loom::model(|| {
        let queue = Arc::new(Queue::new(u64::MAX, None));
        let (writer, other) = (writer(&queue, 2), push_from_another_thread(&queue, 1));
        queue.close();
        assert_eq!(other.join().unwrap(), writer.join().unwrap() == [1]);
    });
}
