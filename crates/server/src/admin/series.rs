//! The metrics that are sampled at each scrape, with their help texts.
//!
//! Those that are recorded as events happen are declared in `consensus::meter`, `shard::meter` and
//! `gateway::meter`.

macro_rules! series {
    ($($name:ident = $series:literal, $help:literal;)*) => {
        $(pub(crate) const $name: &str = $series;)*

        /// The name and help text of every series.
        pub(crate) const SERIES: &[(&str, &str)] = &[$(($series, $help)),*];
    };
}

series! {
    BUILD = "paycore_build_info", "Always 1; the labels identify the process and its version.";
    READY = "paycore_ready", "1 while /readyz reports the process as ready.";
    PULSE = "paycore_pulse_seconds", "How long the serving thread took to answer the admin thread, which is the minimum wait of a request.";

    GROUP = "paycore_shard_group_info", "Always 1; the label group is the first shard of the Raft group that carries the shard.";
    TERM = "paycore_raft_term", "The shard's current term, as this replica knows it.";
    LEADER = "paycore_raft_leader", "1 on the node that leads the shard and may write, 0 elsewhere.";
    LEADER_KNOWN = "paycore_raft_leader_known", "1 while this replica is in contact with its shard's leader and a majority of its voters.";
    LEADER_RANK = "paycore_leader_zone_rank", "The place of the node's zone in `leader_zones`, from 0; their number if it is not listed.";
    COMMIT_INDEX = "paycore_raft_commit_index", "The last entry that this replica knows to be committed.";
    APPLIED_INDEX = "paycore_raft_applied_index", "The last entry that this replica's ledger has applied.";
    LAG = "paycore_raft_replication_lag", "On the shard's leader: entries that the peer is not known to have; 0 elsewhere.";
    CHECKPOINT_LAG = "paycore_raft_checkpoint_lag", "Entries that a restart would have to apply again.";
    SHARD_LOG = "paycore_raft_log_bytes", "Bytes of the node's log that the shard's oldest entry keeps from being removed.";
    HISTORY = "paycore_history_bytes", "Bytes of the shard's history, by place: on this node's disk, or in the archive.";
    ARCHIVE_LAG = "paycore_archive_lag_seconds", "For how long the replica's oldest local history has been due for the archive; 0 without an archive.";
    ARCHIVE_ERRORS = "paycore_archive_errors_total", "Failed reads and writes of the archive since the shard was opened.";
    DISPUTED = "paycore_replicas_diverged", "1 when no majority of the shard's replicas agrees on the ledger, which stops its writes.";
    LOG_FRAMES = "paycore_log_frames_total", "Frames of the log written and synced since the process began.";
    LOG_BYTES = "paycore_log_written_bytes_total", "Bytes of the log written and synced since the process began.";
    ROOM = "paycore_disk_has_room", "0 when the disk is so full that the node proposes nothing.";
    DAMAGE = "paycore_disk_damage_timestamp_seconds", "When the node last stopped for damaged data on its disk; 0 if never. It survives restarts.";
    LEVELS_BEHIND = "paycore_feature_levels_behind", "How many feature levels this release knows above the one that the shard is at.";
    ERASURE_PENDING = "paycore_erasure_pending_seconds", "Age of the oldest erasure whose data may still be on this node's disk. 0 if there is none.";
    BACKUP_LAG = "paycore_backup_lag_seconds", "Time since the newest moment that a continuous backup has in full, as it last reported to this node. Take the minimum over nodes.";
    CERTIFICATE = "paycore_certificate_expiry_timestamp_seconds", "When a certificate of the process expires: ca, cert or public_cert.";
    CLOCK = "paycore_clock_alarm", "1 while the clocks are in this state: off (this one), disagree (the only two), jump (most of them), log_ahead (log time waits for them).";
    CLOCK_OFF = "paycore_clock_alarm_seconds", "The clock offset that caused an alarm; 0 without one.";

    IMBALANCE = "paycore_ledger_imbalance_minor", "Debit balances less credit balances, in minor units. Anything but 0 is a bug, or a corruption.";
    TOTAL = "paycore_ledger_total_minor", "The sum of all balances of a kind of account, each on its normal side, in minor units.";
    UNSETTLED = "paycore_bank_unsettled_minor", "The balance of a bank's clearing account, bank_in or bank_out, in minor units. Its sum over the shards is not yet reconciled.";
    SETTLEMENTS = "paycore_bank_settlements", "How many totals of a bank's daily files have been booked to its reserve.";
    ORDERS = "paycore_ledger_open_orders", "Open orders in the shard, by place: memory, or disk for dormant ones.";
    MESSAGES = "paycore_ledger_order_messages", "Messages between orders that wait in the shard or in its channels.";
    FAILED_STEPS = "paycore_ledger_failed_steps_total", "Steps of orders that failed at a deadline or on a message, since the replica started. The log names the order.";
    ACCOUNTS = "paycore_ledger_accounts", "Accounts in the shard, closed ones included.";
    LOG_TIME = "paycore_ledger_log_timestamp_seconds", "Log time: the newest timestamp that the shard's ledger has seen.";

    OUTBOX = "paycore_outbox_lag_records", "Unacknowledged messages to other shards: payments and their answers.";
    IN_TRANSIT = "paycore_in_transit_age_seconds", "On the shard's leader: how long its oldest payment to another shard has been unsettled, counted from the first scrape that saw it.";

    TOLD = "paycore_directory_told_timestamp_seconds", "The time of the meta group's last heartbeat that this replica has applied; 0 before the first.";

    MAILBOX = "paycore_mailbox_depth", "Frames in the mailbox of the group's actor, shown at its first shard.";
    ACCOUNT_ACTORS = "paycore_account_actors", "Live account actors on the group's leader, shown at its first shard.";
    ACCOUNT_MAILBOXES = "paycore_account_mailbox_depth", "Requests in the mailboxes of the group's account actors, shown at its first shard.";
    WAITING = "paycore_queue_requests", "Requests that wait in the group to be proposed, shown at its first shard.";
    WEBHOOK_RETRIES = "paycore_webhook_retries", "Events that await a retry at the shard's active webhook endpoints; 0 on a follower.";
    WEBHOOK_BACKLOGS = "paycore_webhook_backlogged_endpoints", "Active webhook endpoints at which 128 or more events await a retry; 0 on a follower.";

    GATEWAY_LEADER = "paycore_gateway_leader_known", "1 while the gateway has a stream to the shard's leader.";
    GATEWAY_REQUESTS = "paycore_gateway_requests_in_flight", "Requests whose answers have not been read yet.";
    GATEWAY_BYTES = "paycore_gateway_in_flight_bytes", "Bytes of the requests in flight.";
    DRAINING = "paycore_draining", "1 while the process refuses new requests because it is stopping.";

    CPU = "paycore_process_cpu_seconds_total", "Processor time of the process, user and system.";
    THREAD_CPU = "paycore_thread_cpu_seconds_total", "Processor time by thread: main, worker-N, admin, log-writer, log-helper, and other for all the rest. A rate near 1 means that the thread is saturated.";
    MEMORY = "paycore_process_resident_memory_bytes", "Memory of the process that is in RAM.";
    THREADS = "paycore_process_threads", "Threads of the process.";
    FILES = "paycore_process_open_fds", "Open files of the process.";
    FILES_MAX = "paycore_process_max_fds", "How many files the process may have open.";
    STARTED = "paycore_process_start_timestamp_seconds", "When the process started.";
}
