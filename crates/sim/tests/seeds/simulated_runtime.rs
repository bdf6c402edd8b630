//! The runtime under the simulator. Its tests are here because only this build has it.

use std::future::{pending, poll_fn};
use std::sync::mpsc;
use std::task::Poll;
use std::time::Duration;

use openraft_rt::testing::Suite;
use openraft_rt::{AsyncRuntime, Watch, WatchReceiver, WatchSender};
use runtime::simulated::{self, Life, Runtime};

const HOUR: Duration = Duration::from_secs(3_600);

#[test]
fn it_passes_the_suite_of_openraft() {
    Suite::<Runtime>::test_all();
}

#[test]
fn the_seed_decides_the_random_numbers() {
    let draw =
        |seed| simulated::run(seed, async { [runtime::random_bits(), runtime::random_bits()] });
    let [first, second] = draw(1);
    assert_ne!(first, second);
    assert_eq!(draw(1), [first, second]);
    assert_ne!(draw(2), [first, second]);
}

#[test]
fn watchers_wake_in_their_order_of_arrival() {
    let (woken, order) = mpsc::channel();
    simulated::run(1, async {
        let (sender, receiver) = <Runtime as AsyncRuntime>::Watch::channel(());
        for number in 0..50 {
            let (mut receiver, woken) = (receiver.clone(), woken.clone());
            simulated::spawn(async move {
                receiver.changed().await.unwrap();
                woken.send((number, simulated::elapsed())).unwrap();
            });
        }
        simulated::sleep(HOUR).await;
        sender.send(()).unwrap();
        simulated::sleep(HOUR).await;
    });
    assert_eq!(Vec::from_iter(order.try_iter()), Vec::from_iter((0..50).map(|n| (n, HOUR))));
}

#[test]
fn a_panic_ends_only_its_task_and_marks_its_life() {
    let life = Life::default();
    let joined =
        simulated::run(1, life.live(async { runtime::spawn(async { panic!("a bug") }).await }));
    assert!(joined.is_err() && life.has_panicked());
}

#[test]
#[should_panic(expected = "deadlock")]
fn a_deadlock_ends_the_run() {
    simulated::run(1, pending::<()>());
}

#[test]
#[should_panic(expected = "a task spins")]
fn a_spinning_task_ends_the_run() {
    let spinning = poll_fn(|context| {
        context.waker().wake_by_ref();
        Poll::<()>::Pending
    });
    simulated::run(1, spinning);
}
