//! A state of 1 GB, on `SeaweedFS` behind a link of 20 Mbit/s with 50 ms of delay each way.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex, mpsc};
use std::thread::{sleep, spawn};
use std::time::{Duration, Instant};

use jiff::Timestamp;

use super::{LOSS_MAX, SHARDS, follow, lag_s, one_node, restore, s3, time};
use crate::support::BINARY;
use crate::support::payments::{Payers, account_on_each};

const STORE: &str = "s3://backups/prod";
const STATE_BYTES: u64 = 1_000_000_000;
const DELAY: Duration = Duration::from_millis(50);

fn time_for(bytes: u64) -> Duration {
    Duration::from_nanos(400 * bytes)
}

/// Returns the URL of the link's near end. All connections share its rate.
fn link_to(server: String) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let [up, down] = [(); 2].map(|()| Arc::new(Mutex::new(Instant::now())));
    spawn(move || {
        for near in listener.incoming().map(Result::unwrap) {
            let far = TcpStream::connect(&server).unwrap();
            carry(near.try_clone().unwrap(), far.try_clone().unwrap(), Arc::clone(&up));
            carry(far, near, Arc::clone(&down));
        }
    });
    url
}

fn carry(mut from: TcpStream, mut to: TcpStream, free_at: Arc<Mutex<Instant>>) {
    let (sender, in_flight) = mpsc::sync_channel(8);
    spawn(move || {
        let mut buffer = vec![0; 32 << 10];
        while let Ok(len @ 1..) = from.read(&mut buffer) {
            let arrives_at = {
                let mut free_at = free_at.lock().unwrap();
                *free_at = Instant::now().max(*free_at) + time_for(len as u64);
                *free_at + DELAY
            };
            drop(sender.send((arrives_at, buffer[..len].to_vec())));
        }
    });
    spawn(move || {
        drop(to.set_nodelay(true));
        for (arrives_at, bytes) in in_flight {
            sleep(arrives_at - Instant::now());
            drop(to.write_all(&bytes));
        }
        drop(to.shutdown(Shutdown::Write));
    });
}

#[test]
#[ignore = "needs SeaweedFS's `weed`, and takes 20 minutes"]
fn a_gigabyte_is_backed_up_scaled_and_restored_at_the_speed_of_the_link() {
    let home = tempfile::tempdir().unwrap();
    let (_weed, [address, ..]) = s3::start_with_bucket(home.path());
    let endpoint = link_to(address);
    let builder = || one_node().env(&s3::environment(&endpoint));
    // `PAYCORE_TEST_BINARY` only fills the ledger, which a release build does much sooner.
    let mut old = builder().start();
    old.json(&format!(
        "bench transfer-uniform --cluster {} --count 6100000 --out fill",
        old.endpoint
    ));
    old.stop_gateway();
    old.stop_node(1);
    old.set_program(Path::new(BINARY));
    old.start_all();
    old.leader_of(0);
    old.leader_of(2);

    let payers = Payers::start(&old, &account_on_each(&old, SHARDS), Duration::from_secs(1));
    let (follower, began) = (follow(&old, STORE), Instant::now());
    while lag_s(&old).is_none_or(|lag| lag > 5.0) {
        assert!(began.elapsed() < 3 * time_for(STATE_BYTES), "{}", old.log_of("follow"));
        sleep(Duration::from_secs(1));
    }
    eprintln!("the base took {:?}", began.elapsed());
    old.json("cluster scale --groups 4 --topology cluster.toml --yes");
    payers.wait_for(72);
    let destroyed = Timestamp::now();
    drop(follower);
    old.kill_node(1);
    std::fs::remove_dir_all(old.data(1)).unwrap();
    let acknowledged = payers.stop(&mut old);

    let bytes =
        old.json(&format!("cluster list-backups {STORE}"))["bases"][0]["bytes"].as_u64().unwrap();
    eprintln!("{}", old.log_of("follow"));
    let began = Instant::now();
    let (new, restored) = restore(builder().program(Path::new(BINARY)), STORE, "");
    let (took, complete) = (began.elapsed(), time(&restored["complete_until"]));
    let (lost, ideal) = (destroyed.duration_since(complete), time_for(bytes));
    eprintln!(
        "{lost:#} lost; {bytes} bytes restored, started and audited in {took:?}; the link needs {ideal:?}"
    );
    for (at, payment) in acknowledged.iter().filter(|(at, _)| *at < complete) {
        assert!(payment.is_replayed_by(&new), "{payment:?} of {at} is lost");
    }
    assert!(bytes >= STATE_BYTES && lost <= LOSS_MAX && took <= ideal * 3 / 2);
}
