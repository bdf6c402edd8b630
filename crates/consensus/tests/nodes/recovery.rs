//! Tests of recovery with nodes on loopback: checkpoints, lagging replicas, and disks that lost
//! data.

use std::path::Path;

use crate::support::{
    Cluster, NOON, account, answers, batch, eventually, key, open, soon, transfer,
};
use consensus::{CheckpointOptions, Forgotten, StopReason};

/// A cluster whose checkpoints are made on request only.
async fn cluster(nodes: u64) -> Cluster {
    let mut cluster = Cluster::planned(nodes, 1).await;
    cluster.checkpoint =
        CheckpointOptions { log_bytes_min: u64::MAX, ..CheckpointOptions::default() };
    cluster.started().await
}

/// Opens two funded accounts and makes `count` transfers from the first to the second. Returns the
/// last log index.
async fn history(cluster: &Cluster, first_key: u64, count: u64) -> u64 {
    let accounts = vec![open(key(1, NOON), 1, 1_000_000), open(key(2, NOON), 2, 1_000_000)];
    let mut last = cluster.propose(0, &batch(NOON, accounts)).await.index;
    for number in first_key..first_key + count {
        let pay = transfer(key(number, NOON + number), 1, 2, 1);
        last = cluster.propose(0, &batch(NOON + number, vec![pay])).await.index;
    }
    last
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_begins_at_the_checkpoint_and_the_log_is_purged_up_to_the_older_of_two() {
    let mut cluster = cluster(1).await;
    history(&cluster, 10, 30).await;
    let first = cluster.replica(1, 0).group().checkpoint().await.unwrap();
    assert_eq!(
        cluster.replica(1, 0).group().status().purged,
        None,
        "one checkpoint is nothing to fall back to"
    );
    history(&cluster, 40, 30).await;
    let second = cluster.replica(1, 0).group().checkpoint().await.unwrap();
    assert!(first < second);
    eventually("the log is purged", || {
        cluster.replica(1, 0).group().status().purged == Some(first)
    })
    .await;
    // Outcomes in a volume leave memory, and are still found.
    let memory_has = |number| {
        let scoped = transfer(key(number, NOON + number), 1, 2, 1).scoped_key();
        cluster.replica(1, 0).with_ledger(|ledger| ledger.outcome(&scoped).is_some())
    };
    assert_eq!((memory_has(12), memory_has(50)), (false, false));
    let paid = transfer(key(12, NOON + 12), 1, 2, 1);
    let again = cluster.propose(0, &batch(NOON, vec![paid])).await;
    assert!(answers(&again)[0].replayed, "{:?}", answers(&again));
    let last = history(&cluster, 70, 30).await;
    assert!(memory_has(75));

    cluster.stop(1).await;
    cluster.start_all().await;
    cluster.applied_everywhere(0, last).await;
    let replica = cluster.replica(1, 0);
    assert_eq!(replica.group().status().checkpoint, Some(second));
    assert_eq!(
        replica.with_ledger(|ledger| ledger.account(&account(2)).unwrap().posted),
        1_000_090
    );
    // A key whose outcome is in a volume is still replayed.
    let again = cluster.propose(0, &batch(NOON, vec![transfer(key(12, NOON + 12), 1, 2, 1)])).await;
    assert!(
        answers(&again)[0].replayed && answers(&again)[0].outcome.is_ok(),
        "{:?}",
        answers(&again)
    );
    let statement = replica.postings(account(2), None, 200).await.unwrap();
    assert_eq!(
        statement.len(),
        91,
        "the opening and ninety transfers, from memory and two volumes"
    );
    assert!(statement.is_sorted_by(|one, next| one.key > next.key));
    let page = replica.postings(account(2), Some(statement[40].key), 10).await.unwrap();
    assert_eq!(page, statement[41..51]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_statements_at_once_are_those_read_alone_from_memory_and_volumes() {
    let cluster = cluster(1).await;
    let opened = (1..=300).map(|number| open(key(number.into(), NOON), number, 1_000));
    cluster.propose(0, &batch(NOON, opened.collect())).await;
    let replica = cluster.replica(1, 0);
    // The first and the last of these do not exist.
    let accounts: Vec<_> = (0..=301).map(account).collect();
    for round in 1..=4_u16 {
        let pay = |payer: u16| transfer(key((round * 1_000 + payer).into(), NOON), payer, 1, 1);
        let paid = (2..=300).filter(|payer| payer % round == 0).map(pay);
        cluster.propose(0, &batch(NOON, paid.collect())).await;
        for limit in [1, 3, 100, 1_000] {
            let mut alone = Vec::new();
            for account in &accounts {
                alone.push(replica.postings(*account, None, limit).await.unwrap());
            }
            assert_eq!(alone[12].len(), limit.min(usize::from(round) + 1));
            assert_eq!(replica.newest_postings(&accounts, limit).await.unwrap(), alone);
        }
        // While postings leave memory, none is missed or duplicated.
        let before = replica.newest_postings(&accounts, 1_000).await.unwrap();
        let reading = async {
            for _ in 0..20 {
                assert_eq!(replica.newest_postings(&accounts, 1_000).await.unwrap(), before);
            }
        };
        tokio::join!(replica.group().checkpoint(), reading).0.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bad_checkpoint_falls_back_to_the_one_before() {
    let mut cluster = cluster(1).await;
    history(&cluster, 10, 20).await;
    let first = cluster.replica(1, 0).group().checkpoint().await.unwrap();
    history(&cluster, 30, 20).await;
    cluster.replica(1, 0).group().checkpoint().await.unwrap();
    let last = history(&cluster, 50, 20).await;
    let digest = cluster.replica(1, 0).with_ledger(ledger::Ledger::digest);
    cluster.stop(1).await;

    let shard = cluster.data_dir(1).join("shard-00");
    let mut generations: Vec<_> =
        std::fs::read_dir(&shard).unwrap().map(|entry| entry.unwrap().path()).collect();
    generations.retain(|path| path.is_dir() && path.to_string_lossy().contains("gen-"));
    generations.sort();
    flip_a_byte(&largest_file(generations.last().unwrap()));

    cluster.start_all().await;
    cluster.applied_everywhere(0, last).await;
    let replica = cluster.replica(1, 0);
    assert_eq!(replica.group().status().checkpoint, Some(first));
    // A new leader's first entry is blank, so the digest is unchanged.
    assert_eq!(replica.with_ledger(ledger::Ledger::digest), digest);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_behind_the_log_gets_a_snapshot_and_may_then_lead() {
    let mut cluster = cluster(3).await;
    history(&cluster, 10, 10).await;
    let away =
        (1..=3).find(|id| !cluster.replica(*id, 0).group().leadership().borrow().leads).unwrap();
    cluster.stop(away).await;
    // Both others purge what the third one lacks.
    for round in 1..=2 {
        let last = history(&cluster, 100 * round, 20).await;
        cluster.applied_everywhere(0, last).await;
        for id in cluster.nodes.keys() {
            cluster.replica(*id, 0).group().checkpoint().await.unwrap();
        }
    }
    for id in cluster.nodes.keys() {
        eventually("the log is purged", || {
            cluster.replica(*id, 0).group().status().purged > Some(15)
        })
        .await;
    }
    let last = history(&cluster, 300, 5).await;
    cluster.start(away).await.unwrap();
    cluster.applied_everywhere(0, last).await;
    cluster.agree(0);
    assert!(
        cluster.replica(away, 0).group().status().checkpoint.is_some(),
        "it came by a snapshot"
    );

    // It leads, and knows keys that it never saw in its log.
    cluster.hand_over(0, away).await;
    for number in [10, 100, 215, 300] {
        let again = cluster
            .propose(0, &batch(NOON, vec![transfer(key(number, NOON + number), 1, 2, 1)]))
            .await;
        assert!(answers(&again)[0].replayed, "key {number}: {:?}", answers(&again));
    }
    let fresh = cluster.propose(0, &batch(NOON, vec![transfer(key(999, NOON), 1, 2, 1)])).await;
    cluster.applied_everywhere(0, fresh.index).await;
    cluster.agree(0);
    let statement = cluster.replica(away, 0).postings(account(1), None, 100).await.unwrap();
    assert_eq!(statement.len(), 57, "the opening, 10 + 20 + 20 + 5 transfers, and one more");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn checkpoints_are_made_by_themselves_when_enough_log_has_gathered() {
    let mut cluster = Cluster::planned(1, 1).await;
    let look_every = std::time::Duration::from_millis(5);
    cluster.checkpoint =
        CheckpointOptions { log_bytes_min: 2_000, look_every, ..CheckpointOptions::default() };
    let cluster = cluster.started().await;
    history(&cluster, 10, 40).await;
    eventually("a checkpoint", || cluster.replica(1, 0).group().status().checkpoint.is_some())
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_was_spilled_is_neither_done_again_nor_lost_with_a_restart() {
    let mut cluster = Cluster::planned(1, 1).await;
    let look_every = std::time::Duration::from_millis(1);
    cluster.checkpoint =
        CheckpointOptions { spill_bytes: 500, look_every, ..CheckpointOptions::default() };
    let mut cluster = cluster.started().await;
    history(&cluster, 10, 40).await;
    let again = || batch(NOON + 10, vec![transfer(key(10, NOON + 10), 1, 2, 1)]);
    for makes_checkpoint in [false, true, false] {
        // Retries count as log bytes, and each entry may evict history.
        soon("history leaves memory", async {
            loop {
                assert!(answers(&cluster.propose(0, &again()).await)[0].replayed);
                let kept = |ledger: &ledger::Ledger| ledger.postings(&account(1), None, 1);
                if cluster.replica(1, 0).with_ledger(kept).is_empty() {
                    break;
                }
            }
        })
        .await;
        assert!(answers(&cluster.propose(0, &again()).await)[0].replayed);
        let statement = cluster.replica(1, 0).postings(account(1), None, 100).await.unwrap();
        assert_eq!((statement.len(), statement[0].balance), (41, 1_000_000 - 40));
        if makes_checkpoint {
            cluster.replica(1, 0).group().checkpoint().await.unwrap();
        }
        cluster.stop(1).await;
        cluster.start(1).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disk_that_went_backwards_is_noticed_before_it_votes() {
    let mut cluster = cluster(3).await;
    let early = history(&cluster, 10, 5).await;
    cluster.applied_everywhere(0, early).await;
    let follower =
        (1..=3).find(|id| !cluster.replica(*id, 0).group().leadership().borrow().leads).unwrap();

    // Copy the follower's disk, let it acknowledge more, then put the copy back.
    cluster.stop(follower).await;
    let (dir, kept) = (cluster.data_dir(follower), cluster.dir.path().join("kept"));
    copy(&dir, &kept);
    cluster.start(follower).await.unwrap();
    let last = history(&cluster, 100, 5).await;
    cluster.applied_everywhere(0, last).await;
    let leader = cluster.leader(0).await;
    let acked = |id: u64| {
        let matched = cluster.replica(leader, 0).group().status().matched;
        matched.iter().any(|(node, matched)| *node == id && *matched >= Some(last))
    };
    eventually("the leader knows", || acked(follower)).await;
    cluster.stop(follower).await;
    std::fs::remove_dir_all(&dir).unwrap();
    copy(&kept, &dir);

    // Retry until a heartbeat has spread the leader's record of the acknowledgement.
    let refused = soon("the node is refused", async {
        loop {
            match cluster.start(follower).await {
                Err(reason) => break reason,
                Ok(()) => cluster.stop(follower).await,
            }
            std::fs::remove_dir_all(&dir).unwrap();
            copy(&kept, &dir);
        }
    })
    .await;
    assert!(
        matches!(
            refused,
            StopReason::Forgot {
                shard: 0,
                forgotten: Forgotten::Entries { .. } | Forgotten::Vote { .. }
            }
        ),
        "{refused:?}"
    );
    // The other nodes continue.
    history(&cluster, 200, 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_emptied_data_directory_is_turned_away() {
    let mut cluster = cluster(3).await;
    let last = history(&cluster, 10, 5).await;
    cluster.applied_everywhere(0, last).await;
    cluster.stop(2).await;
    std::fs::remove_dir_all(cluster.data_dir(2)).unwrap();
    let refused = cluster.start(2).await.unwrap_err();
    assert!(matches!(refused, StopReason::DiskReplaced), "{refused:?}");
    history(&cluster, 200, 2).await;
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}

fn largest_file(dir: &Path) -> std::path::PathBuf {
    let mut files = vec![dir.to_path_buf()];
    let mut largest = (0, dir.to_path_buf());
    while let Some(path) = files.pop() {
        if path.is_dir() {
            files.extend(std::fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        } else {
            largest = largest.max((path.metadata().unwrap().len(), path));
        }
    }
    largest.1
}

fn flip_a_byte(path: &Path) {
    let mut bytes = std::fs::read(path).unwrap();
    let middle = bytes.iter().rposition(|byte| *byte != 0).unwrap() / 2;
    bytes[middle] ^= 0x10;
    std::fs::write(path, bytes).unwrap();
}

/// A replica has a purged log and no checkpoints, and its peers have none either. One of them takes
/// a checkpoint for it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_state_comes_from_a_peer_that_makes_a_checkpoint_for_it() {
    let mut cluster = cluster(3).await;
    let follower =
        (1..=3).find(|id| !cluster.replica(*id, 0).group().leadership().borrow().leads).unwrap();
    for round in 1..=2 {
        let last = history(&cluster, 100 * round, 20).await;
        cluster.applied_everywhere(0, last).await;
        cluster.replica(follower, 0).group().checkpoint().await.unwrap();
    }
    eventually("the log is purged", || {
        cluster.replica(follower, 0).group().status().purged > Some(15)
    })
    .await;
    let others: Vec<u64> = (1..=3).filter(|id| *id != follower).collect();
    assert!(others.iter().all(|id| cluster.replica(*id, 0).group().status().checkpoint.is_none()));
    for lost in ["CURRENT", "shard-00"] {
        cluster.stop(follower).await;
        let shard = cluster.data_dir(follower).join("shard-00");
        if lost == "CURRENT" {
            std::fs::remove_file(shard.join("CURRENT")).unwrap();
        } else {
            std::fs::remove_dir_all(&shard).unwrap();
        }
        cluster.start(follower).await.unwrap();
        eventually("it runs again", || cluster.nodes[&follower].node.replica(0).is_some()).await;
        let last = history(&cluster, 1_000, 5).await;
        cluster.applied_everywhere(0, last).await;
        cluster.agree(0);
        let named = std::fs::read_dir(&shard).unwrap().map(|entry| entry.unwrap().file_name());
        let generations = named.filter(|name| name.to_string_lossy().starts_with("gen-")).count();
        assert_eq!(generations, 1, "the old checkpoints are removed");
        // The rebuilt replica takes a checkpoint, and the group still replays old keys.
        cluster.replica(follower, 0).group().checkpoint().await.unwrap();
        let old = batch(NOON, vec![transfer(key(110, NOON + 110), 1, 2, 1)]);
        assert!(answers(&cluster.propose(0, &old).await)[0].replayed);
    }
}

/// A leader counts itself towards the majority. If it then dies and its disk loses the log's tail,
/// a follower that saw the commit remembers the leader's promise.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leaders_disk_rollback_is_detected_by_a_follower_that_saw_the_commit() {
    let mut cluster = cluster(3).await;
    let early = history(&cluster, 10, 5).await;
    cluster.applied_everywhere(0, early).await;
    let leader = cluster.leader(0).await;
    let (away, other) = match leader {
        1 => (2, 3),
        2 => (1, 3),
        _ => (1, 2),
    };
    // With only one follower left, every commit needs the leader's own sync.
    cluster.stop(away).await;
    let settled = history(&cluster, 100, 1).await;
    cluster.applied_everywhere(0, settled).await;
    let (dir, kept) = (cluster.data_dir(leader), cluster.dir.path().join("kept"));
    copy(&dir, &kept);
    let paid = history(&cluster, 200, 1).await;
    // The follower learns of the commit from the leader's next message, without waiting for a
    // heartbeat.
    soon("the other applies", cluster.replica(other, 0).group().applied(paid)).await.unwrap();
    cluster.stop(leader).await;
    std::fs::remove_dir_all(&dir).unwrap();
    copy(&kept, &dir);

    let refused = cluster.start(leader).await.unwrap_err();
    assert!(
        matches!(
            refused,
            StopReason::Forgot {
                shard: 0,
                forgotten: Forgotten::Entries { promised, .. }
            } if promised >= paid
        ),
        "{refused:?}"
    );
}

/// A disk that was rolled back to the time of joining looks new, but the peers remember the node's
/// promises.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disk_rolled_back_to_the_time_of_joining_is_detected() {
    let mut cluster = cluster(3).await;
    history(&cluster, 10, 5).await;
    cluster.join(4).await.unwrap();
    cluster.stop(4).await;
    let (dir, kept) = (cluster.data_dir(4), cluster.dir.path().join("kept"));
    copy(&dir, &kept);
    cluster.start(4).await.unwrap();
    cluster.add_voter(0, 4).await;
    let last = history(&cluster, 100, 5).await;
    cluster.applied_everywhere(0, last).await;
    cluster.stop(4).await;
    std::fs::remove_dir_all(&dir).unwrap();
    copy(&kept, &dir);
    let refused = cluster.start(4).await.unwrap_err();
    assert!(matches!(refused, StopReason::Forgot { shard: 0, .. }), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_that_no_peer_vouches_for_starts_only_when_the_operator_does() {
    let mut cluster = cluster(1).await;
    history(&cluster, 10, 5).await;
    cluster.stop(1).await;
    let (dir, kept) = (cluster.data_dir(1), cluster.dir.path().join("kept"));
    copy(&dir, &kept);
    cluster.start(1).await.unwrap();
    history(&cluster, 100, 5).await;
    cluster.stop(1).await;
    std::fs::remove_dir_all(&dir).unwrap();
    std::fs::rename(&kept, &dir).unwrap();
    let refused = cluster.start(1).await.unwrap_err();
    let StopReason::Copied { mark } = refused else { panic!("{refused:?}") };
    std::fs::remove_file(mark).unwrap();
    cluster.start(1).await.unwrap();
}

/// If every replica has lost its state, each reports that instead of waiting silently.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_state_lost_on_all_replicas_is_reported() {
    let mut cluster = cluster(3).await;
    for round in 1..=2 {
        let last = history(&cluster, 100 * round, 20).await;
        cluster.applied_everywhere(0, last).await;
        for id in 1..=3 {
            cluster.replica(id, 0).group().checkpoint().await.unwrap();
        }
    }
    for id in 1..=3 {
        eventually("the log is purged", || {
            cluster.replica(id, 0).group().status().purged > Some(15)
        })
        .await;
    }
    cluster.stop_all().await;
    let shard = |id: u64| cluster.data_dir(id).join("shard-00");
    let (shards, kept) = ((1..=3).map(shard).collect::<Vec<_>>(), cluster.dir.path().join("kept"));
    copy(&shards[2], &kept);
    for shard in &shards {
        std::fs::remove_dir_all(shard).unwrap();
    }
    cluster.start_all().await;
    for id in 1..=3 {
        let vitals = cluster.nodes[&id].node.vitals();
        eventually("it is reported", || vitals.rebuilding() == Some((0, true))).await;
    }

    // One replica with its state back is enough to rebuild the others.
    cluster.stop(3).await;
    std::fs::remove_dir_all(&shards[2]).unwrap();
    copy(&kept, &shards[2]);
    cluster.start(3).await.unwrap();
    for id in 1..=3 {
        eventually("it runs again", || cluster.nodes[&id].node.replica(0).is_some()).await;
    }
    let last = history(&cluster, 1_000, 5).await;
    cluster.applied_everywhere(0, last).await;
    cluster.agree(0);
}
