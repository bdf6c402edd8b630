# What wakes somebody, the gravest first. `job` is what the scraper calls paycore's processes.
groups:
  - name: paycore-money
    rules:
      - alert: PaycoreLedgerImbalance
        expr: paycore_ledger_imbalance_minor != 0
        labels: {severity: critical}
        annotations:
          summary: "shard {{ $labels.shard }}: debits and credits in {{ $labels.currency }} differ by {{ $value }} minor units"
          action: "Money was made or lost: a bug or a corruption. Stop the gateways. Keep every node's data as it is. Compare the replicas' digests."
      - alert: PaycoreReplicasDiverged
        expr: paycore_replicas_diverged == 1
        labels: {severity: critical}
        annotations:
          summary: "shard {{ $labels.shard }}: no majority of replicas agrees on the ledger"
          action: "The shard writes no more. Find out which replica is right by digests and checkpoints before anything is restarted."
      - alert: PaycoreSealMismatch
        expr: paycore_seal_checks_total{result="mismatch"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a replica's hash of a day differs from the seal"
          action: "Keep a copy of every node's data. Run `paycore cluster seals` to see which replicas differ."
      - alert: PaycoreScrubFound
        expr: paycore_scrub_findings_total > 0 or max_over_time(paycore_disk_damage_timestamp_seconds[1d]) > 0 > time() - 86400
        labels: {severity: critical}
        annotations:
          summary: "node {{ $labels.instance }}: bytes on its disk are not those that were written"
          action: "The node stops, and its log names file and offset. Started again, it has a shard's files from its log or its peers; when the log itself is bad, let an empty node join under a new id, and remove this one. Suspect the disk."

  - name: paycore-writes
    rules:
      - alert: PaycoreNoLeader
        expr: sum by (job, shard) (paycore_raft_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "shard {{ $labels.shard }} has no leader"
          action: "Writes are refused with NO_LEADER. Look whether a majority of nodes is up, reaches one another, and has its clocks right."
      - alert: PaycoreGatewayWithoutLeader
        expr: paycore_gateway_leader_known == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "gateway {{ $labels.instance }} does not reach the leader of shard {{ $labels.shard }}"
          action: "If PaycoreNoLeader is silent, the network between this gateway and the nodes is to blame."
      - alert: PaycoreMoneyInTransit
        expr: max by (job, shard) (paycore_in_transit_age_seconds) > 60
        labels: {severity: critical}
        annotations:
          summary: "a payment from shard {{ $labels.shard }} has been on its way to another shard for {{ $value | humanizeDuration }}"
          action: "Its payer is debited, and its payee may have nothing. Check that every group has a leader, and that the nodes reach one another."
      - alert: PaycoreDiskFull
        expr: paycore_disk_has_room == 0
        labels: {severity: critical}
        annotations:
          summary: "node {{ $labels.instance }} has no room for more"
          action: "It refuses writes with DISK_FULL. Give it a larger disk, or let another node lead."
      - alert: PaycoreOutcomesUnknown
        expr: sum by (job) (rate(paycore_gateway_requests_total{outcome="unknown"}[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests a second end as OUTCOME_UNKNOWN"
          action: "Callers must ask again with the same key. Look for slow disks, leader changes, and deadlines that are too short."
      - alert: PaycoreOverloaded
        expr: sum by (job) (rate(paycore_operations_total{outcome="OVERLOADED"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests a second are refused as OVERLOADED"
          action: "See which stage takes the time (paycore_operation_duration_seconds), and whether one account takes most of it."

  - name: paycore-processes
    rules:
      - alert: PaycoreDown
        expr: up{job=~".*paycore.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: "One node may be gone and nothing is refused. Bring it back before the next one goes."
      - alert: PaycoreNotReady
        expr: paycore_ready == 0 and paycore_draining == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is up, but not ready"
          action: "GET /readyz on its admin port says why."
      - alert: PaycoreSlowTurns
        expr: paycore_pulse_seconds > 0.25
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: its serving thread takes {{ $value | humanizeDuration }} a turn"
          action: "It lacks processor time, or does something that takes too long. Every request waits that long."
      - alert: PaycoreThreadSaturated
        expr: rate(paycore_thread_cpu_seconds_total{thread!="other"}[5m]) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: thread {{ $labels.thread }} uses a whole core"
          action: "If all workers are busy, add threads or machines. Otherwise a gateway needs more client connections, and a node more groups."
      - alert: PaycoreRestarting
        expr: changes(paycore_process_start_timestamp_seconds[30m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times in half an hour"
          action: "Its log says why it ended; exit code 70 is a disk, a corruption, or a bug."
      - alert: PaycoreFilesNearLimit
        expr: paycore_process_open_fds / paycore_process_max_fds > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has four fifths of the files open that it may have"
          action: "Raise LimitNOFILE, or find out who opens so many connections."

  - name: paycore-health
    rules:
      - alert: PaycoreReplicaBehind
        expr: max by (job, shard, peer) (paycore_raft_replication_lag) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.peer }} lacks {{ $value }} entries of shard {{ $labels.shard }}"
          action: "While it lacks them, one node less may die. Look at its disk, its network, and its log."
      - alert: PaycoreOutboxLag
        expr: max by (job, shard) (paycore_outbox_lag_records) > 20000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "shard {{ $labels.shard }} has {{ $value }} messages that other shards have not applied"
          action: "Payments between shards wait, and past a bound new ones are refused with PEER_BEHIND. Look whether the other shards have leaders, and whether nodes reach one another."
      - alert: PaycoreBackupBehind
        # A node forgets the lag when it restarts, so a backup that was there within a week is missed too.
        expr: >-
          min by (job) (paycore_backup_lag_seconds) > 60
          or (min by (job) (last_over_time(paycore_backup_lag_seconds[7d])) unless min by (job) (paycore_backup_lag_seconds))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "the continuous backup is more than a minute behind"
          action: "A loss of the cluster's disks would lose these payments. Check that `paycore cluster backup --follow` runs, and read its output."
      - alert: PaycoreCertificateExpires
        expr: paycore_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the `{{ $labels.certificate }}` certificate of {{ $labels.instance }} expires within 30 days, or has expired"
          action: "New connections fail from then on. Renew it, for example with `paycore config cert`."
      - alert: PaycoreDirectorySilent
        expr: time() - max by (job, shard) (paycore_directory_told_timestamp_seconds) > 1800
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "shard {{ $labels.shard }} has not heard from the meta group for {{ $value | humanizeDuration }}"
          action: "After an hour it refuses what depends on tables (TABLES_STALE). Look whether the meta group has a leader, and whether its letters arrive: `paycore directory show` says what each shard has heard."
      - alert: PaycoreLeaderChanges
        expr: max by (job, shard) (changes(paycore_raft_term[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "shard {{ $labels.shard }} changes its leader again and again"
          action: "Look for lost packets, slow syncs, and processes that are paused."
      - alert: PaycoreSlowSync
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(paycore_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }}: one sync in a hundred takes more than {{ $value | humanizeDuration }}"
          action: "Nothing is acknowledged before it is synced. Find out who shares the disk."
      - alert: PaycoreClocks
        expr: paycore_clock_alarm == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }}: clock alarm `{{ $labels.alarm }}`"
          action: "off: repair this machine's time service, it does not lead until then. disagree: one of the two machines left is wrong. jump: most clocks moved, or the cluster was down for over seven days; if the clocks are right, run `paycore cluster accept-clock`. log_ahead: a wrong time reached the log; nothing expires until the clocks catch up (docs/time.md)."
      - alert: PaycoreScrubLate
        expr: time() - paycore_scrub_pass_timestamp_seconds > 7 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }}: its disk was last read in full {{ $value | humanizeDuration }} ago"
          action: "What has rotted there stays unknown. Raise `store.scrub_bytes_per_second`, or see why a pass does not end."
      - alert: PaycoreDiskFilling
        expr: predict_linear(paycore_disk_free_bytes[6h], 86400) < 0.05 * paycore_disk_size_bytes
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }} will run out of disk within a day"
          action: "Give it a larger disk before it refuses writes."
      - alert: PaycoreCheckpointLate
        expr: paycore_raft_log_bytes > 8 * 1024 * 1024 * 1024
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }} keeps {{ $value | humanize1024 }}B of log for shard {{ $labels.shard }}"
          action: "No checkpoint is made, so that a restart takes long. Its log says why."
      - alert: PaycoreRepaymentManual
        expr: increase(paycore_manual_inquiries_total[2h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }}: a bank has not said for three days what became of a repayment"
          action: "The node's log names each one every hour (`has not said for days`). Ask the bank, and `paycore repayment resolve` it."
      - alert: PaycoreBankPaidInError
        expr: max by (job, shard, currency) (paycore_ledger_total_minor{kind="late"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "shard {{ $labels.shard }}: banks have paid {{ $value }} minor units of {{ $labels.currency }} after a refund, or unasked"
          action: "Nobody is debited for it by itself. `paycore repayment suspense` lists each payment; ask whoever has had it, and `paycore repayment clear --collect` it."
      - alert: PaycoreWebhookBacklog
        expr: max by (job, shard) (max_over_time(paycore_webhook_backlogged_endpoints[2m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "shard {{ $labels.shard }}: {{ $value }} webhook endpoints have 128 or more events that await a retry"
          action: "The leader's log names the largest (`has a backlog`), and `paycore webhook show` gives the cause. Events are given up after a day."
      - alert: PaycoreWebhooksGivenUp
        expr: increase(paycore_webhook_events_given_up_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }} has given up webhook events that their receiver did not accept"
          action: "Its log names each endpoint (`were given up`). Once the receiver works, run the replay that `paycore webhook show` prints."
      - alert: PaycoreKeysReused
        expr: sum by (job) (rate(paycore_idempotency_conflicts_total[15m])) > 0.1
        for: 15m
        labels: {severity: info}
        annotations:
          summary: "{{ $value | humanize }} requests a second use a key that names another request"
          action: "A client makes its keys wrongly. It is refused, and nothing is lost; tell whoever runs it."
