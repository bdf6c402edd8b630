# Alerts, the most severe first. `job` is the scrape job of paycore's processes.
# A fault of a Raft group raises one alert, however many shards it carries. Its `shard` label is the group's first shard.
groups:
  - name: paycore-money
    rules:
      - alert: PaycoreLedgerImbalance
        expr: paycore_ledger_imbalance_minor != 0
        labels: {severity: critical}
        annotations:
          summary: "shard {{ $labels.shard }}: debits and credits in {{ $labels.currency }} differ by {{ $value }} minor units"
          action: "A bug or data corruption has created or lost money. Stop the gateways, leave every node's data untouched, and compare the replicas' digests."
      # Each replica's group, for the rules below.
      - record: paycore:shard_group:info
        expr: group by (job, instance, shard, group) (paycore_shard_group_info)
      - alert: PaycoreReplicasDiverged
        expr: max by (job, group) (paycore_replicas_diverged * on (job, instance, shard) group_left (group) paycore:shard_group:info) == 1
        labels: {severity: critical, shard: "{{ $labels.group }}"}
        annotations:
          summary: "group {{ $labels.group }}: no majority of replicas agrees on the ledger"
          action: "The group has stopped accepting writes. Before any restart, compare digests and checkpoints to find the correct replica."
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
          summary: "node {{ $labels.instance }}: data on disk is corrupt"
          action: "The node stops, and logs the file and offset. After a restart, it rebuilds a shard's files from its Raft log or its peers. If the Raft log itself is corrupt, replace the node with an empty one under a new id. Check the disk."

  - name: paycore-writes
    rules:
      - alert: PaycoreNoLeader
        # A leader that has lost its majority still reports that it leads.
        expr: >-
          max by (job, group) (paycore:shard_group:info
          unless on (job, shard) (paycore_raft_leader == 1 unless paycore_raft_leader_known == 0))
        for: 30s
        labels: {severity: critical, shard: "{{ $labels.group }}"}
        annotations:
          summary: "group {{ $labels.group }} has no leader"
          action: "Writes are refused with NO_LEADER. Check that a majority of the nodes is up, that they can reach each other, and that their clocks are correct."
      - alert: PaycoreGatewayWithoutLeader
        # One alert for each gateway: only nodes export the groups, and they may all be down.
        expr: count by (job, instance) (paycore_gateway_leader_known == 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "gateway {{ $labels.instance }} cannot reach a leader for {{ $value }} of the shards"
          action: "If PaycoreNoLeader is not firing, check the network between this gateway and the nodes."
      - alert: PaycoreMoneyInTransit
        expr: max by (job, group) (paycore_in_transit_age_seconds * on (job, instance, shard) group_left (group) paycore:shard_group:info) > 60
        labels: {severity: critical, shard: "{{ $labels.group }}"}
        annotations:
          summary: "a payment from group {{ $labels.group }} has been in transit to another shard for {{ $value | humanizeDuration }}"
          action: "The payer is debited, but the payee may not be credited yet. Check that every group has a leader, and that the nodes can reach each other."
      - alert: PaycoreDiskFull
        expr: paycore_disk_has_room == 0
        labels: {severity: critical}
        annotations:
          summary: "node {{ $labels.instance }} is below its free disk space limit"
          action: "The node refuses writes with DISK_FULL. Add disk space, or move leadership to another node."
      - alert: PaycoreOutcomesUnknown
        expr: sum by (job) (rate(paycore_gateway_requests_total{outcome="unknown"}[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests a second end as OUTCOME_UNKNOWN"
          action: "Callers must retry with the same idempotency key. Look for slow disks, leader changes, and deadlines that are too short."
      - alert: PaycoreOverloaded
        expr: sum by (job) (rate(paycore_operations_total{outcome="OVERLOADED"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests a second are refused as OVERLOADED"
          action: "Check which stage is slow (paycore_operation_duration_seconds), and whether one account gets most of the load."
      - alert: PaycoreShedding
        expr: sum by (job, priority) (rate(paycore_gateway_requests_shed_total[2m])) > 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Gateways shed {{ $value | humanize }} requests a second of priority {{ $labels.priority }}"
          action: "The cluster gets more than it can serve. See who waits in paycore_gateway_priority_duration_seconds, then add groups or gateways, or set a rate limit."

  - name: paycore-processes
    rules:
      - alert: PaycoreDown
        # A target is paycore's if it has said so in the last week. The job's name covers one that never started.
        expr: up{job=~".*paycore.*"} == 0 or (up == 0 and on (job, instance) last_over_time(paycore_build_info[7d]))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is down"
          action: "A cluster with three replicas tolerates one failed node. Restart the process before another one fails."
      - alert: PaycoreNotReady
        expr: paycore_ready == 0 and paycore_draining == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is up, but not ready"
          action: "GET /readyz on its admin port gives the reason."
      - alert: PaycoreSlowTurns
        expr: paycore_pulse_seconds > 0.25
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the serving thread takes {{ $value | humanizeDuration }} to respond"
          action: "The thread is starved of CPU, or blocked by a long task. Every request is delayed by that much."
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
          action: "Check its log for the cause. Exit code 70 means a disk fault, corruption or a bug."
      - alert: PaycoreFilesNearLimit
        expr: paycore_process_open_fds / paycore_process_max_fds > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses over 80 % of its open file limit"
          action: "Raise LimitNOFILE, or find the client that opens so many connections."

  - name: paycore-health
    rules:
      - alert: PaycoreReplicaBehind
        expr: max by (job, group, peer) (paycore_raft_replication_lag * on (job, instance, shard) group_left (group) paycore:shard_group:info) > 10000
        for: 5m
        labels: {severity: warning, shard: "{{ $labels.group }}"}
        annotations:
          summary: "node {{ $labels.peer }} is {{ $value }} entries behind on group {{ $labels.group }}"
          action: "Until it catches up, the group tolerates one failure fewer. Check the node's disk, network and log."
      - alert: PaycoreOutboxLag
        expr: max by (job, group) (paycore_outbox_lag_records * on (job, instance, shard) group_left (group) paycore:shard_group:info) > 20000
        for: 5m
        labels: {severity: warning, shard: "{{ $labels.group }}"}
        annotations:
          summary: "a shard of group {{ $labels.group }} has {{ $value }} messages that other shards have not applied"
          action: "Cross-shard payments are delayed, and are refused with PEER_BEHIND once the outbox is full. Check that the other shards have leaders, and that the nodes can reach each other."
      - alert: PaycoreBackupBehind
        # A node forgets the lag when it restarts, so this also fires if the metric existed in the last week and is now absent.
        expr: >-
          min by (job) (paycore_backup_lag_seconds) > 60
          or (min by (job) (last_over_time(paycore_backup_lag_seconds[7d])) unless min by (job) (paycore_backup_lag_seconds))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "the continuous backup is more than a minute behind"
          action: "Losing the cluster's disks would lose the payments that are not backed up. Check that `paycore cluster backup --follow` runs, and read its output."
      - alert: PaycoreBackupMissing
        # Only nodes export the first series. The hour is for setting up a new cluster, and PaycoreBackupBehind covers the week.
        expr: group by (job) (paycore_disk_has_room) unless group by (job) (last_over_time(paycore_backup_lag_seconds[7d]))
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the cluster has no continuous backup"
          action: "Losing the cluster's disks would lose every payment since the last single backup, or all of them. Start `paycore cluster backup LOCATION --follow` (docs/continuous-backup.md)."
      - alert: PaycoreBackupCheckFailed
        # The Helm chart's CronJob, as kube-state-metrics reports it.
        expr: >-
          kube_cronjob_status_last_schedule_time{cronjob="paycore-backup-check"}
          unless kube_cronjob_status_last_successful_time >= kube_cronjob_status_last_schedule_time
          unless kube_cronjob_status_active > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the last scheduled check of the continuous backup in {{ $labels.namespace }} failed"
          action: "The backup may not restore. Read `kubectl logs --all-containers --ignore-errors -l app.kubernetes.io/component=backup-check`."
      - alert: PaycoreLevelNotRaised
        # The day is for the upgrade, and for deciding whether to go back.
        expr: max by (job) (paycore_feature_levels_behind) > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "the cluster has run a new release at the old feature level for a day"
          action: "The faults that the release corrects remain until the raise (docs/reference/features.md). Run `paycore cluster raise-level` (docs/upgrades.md)."
      - alert: PaycoreErasureLate
        expr: paycore_erasure_pending_seconds > 20 * 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "erased personal data has been on the disk of {{ $labels.instance }} for over 20 hours"
          action: "It is due to be gone after 24 hours. The node's log gives the cause after `erased data is still on the disk`, such as a full disk or a group without a leader."
      - alert: PaycoreCertificateExpires
        expr: paycore_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the `{{ $labels.certificate }}` certificate of {{ $labels.instance }} expires within 30 days, or has expired"
          action: "New connections fail once it has expired. Renew it, for example with `paycore config cert`."
      - alert: PaycoreArchiveBehind
        expr: max by (job, instance) (paycore_archive_lag_seconds) > 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "history on {{ $labels.instance }} has been due for the archive for {{ $value | humanizeDuration }}"
          action: "The node's disk keeps filling. `paycore cluster status` shows the last error. Archiving needs the store and free disk."
      - alert: PaycoreArchiveErrors
        expr: sum by (job, instance) (increase(paycore_archive_errors_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the archive"
          action: "Payments go on, but old history may be unreadable. `paycore cluster status` names the object. Check the store, and put back what it has lost."
      - alert: PaycoreDirectorySilent
        expr: >-
          time() - min by (job, group) (max by (job, group, shard) (
          paycore_directory_told_timestamp_seconds * on (job, instance, shard) group_left (group) paycore:shard_group:info)) > 1800
        for: 5m
        labels: {severity: warning, shard: "{{ $labels.group }}"}
        annotations:
          summary: "a shard of group {{ $labels.group }} has had no update from the meta group for {{ $value | humanizeDuration }}"
          action: "After an hour, the shard refuses requests that need a table (TABLES_STALE). Check that the meta group has a leader. `paycore directory show` lists each shard's last update."
      - alert: PaycoreLeaderChanges
        expr: max by (job, group) (changes(paycore_raft_term[15m]) * on (job, instance, shard) group_left (group) paycore:shard_group:info) > 4
        labels: {severity: warning, shard: "{{ $labels.group }}"}
        annotations:
          summary: "group {{ $labels.group }} changes its leader frequently"
          action: "Look for lost packets, slow syncs, and processes that are paused."
      - alert: PaycoreLeaderAway
        expr: >-
          max by (job, group) (paycore:shard_group:info and on (job, instance, shard) paycore_raft_leader == 1
          and on (job, instance) paycore_leader_zone_rank > 0)
        for: 5m
        labels: {severity: warning, shard: "{{ $labels.group }}"}
        annotations:
          summary: "group {{ $labels.group }} is led from outside the first of its leader zones"
          action: "Its calls cross zones, and take longer. `paycore cluster status` says why the leader is away."
      - alert: PaycoreSlowSync
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(paycore_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }}: p99 fsync latency is {{ $value | humanizeDuration }}"
          action: "Every write waits for a sync. Check what else uses the disk."
      - alert: PaycoreClocks
        expr: paycore_clock_alarm == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }}: clock alarm `{{ $labels.alarm }}`"
          action: "off: fix this machine's time service; the node does not lead until then. disagree: one of the two remaining machines has the wrong time. jump: most clocks moved, or the cluster was down for over seven days and refuses payments; if the clocks are right, run `paycore cluster accept-clock`. log_ahead: a wrong time reached the log; nothing expires until the clocks catch up (docs/time.md)."
      - alert: PaycoreScrubLate
        expr: time() - paycore_scrub_pass_timestamp_seconds > 7 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }}: the last full disk scrub was {{ $value | humanizeDuration }} ago"
          action: "Corruption may go undetected. Raise `store.scrub_bytes_per_second`, or find out why the scrub does not finish."
      - alert: PaycoreDiskFilling
        expr: predict_linear(paycore_disk_free_bytes[6h], 86400) < 0.05 * paycore_disk_size_bytes
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }} will run out of disk within a day"
          action: "Add disk space before the node starts to refuse writes."
      - alert: PaycoreCheckpointLate
        expr: max by (job, instance, group) (paycore_raft_log_bytes * on (job, instance, shard) group_left (group) paycore:shard_group:info) > 8 * 1024 * 1024 * 1024
        for: 30m
        labels: {severity: warning, shard: "{{ $labels.group }}"}
        annotations:
          summary: "node {{ $labels.instance }} keeps {{ $value | humanize1024 }}B of log for group {{ $labels.group }}"
          action: "No checkpoint is being written, so a restart would be slow. Check the node's log for the cause. With over 70 million accounts on a node, raise this alert's bound."
      - alert: PaycoreRepaymentManual
        expr: increase(paycore_manual_inquiries_total[2h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }}: a repayment has had no final result from its bank for three days"
          action: "The node logs each such repayment every hour; search for `repayment resolve`. Ask the bank for the result, and record it with `paycore repayment resolve`."
      - alert: PaycoreBankNotReconciled
        # Each settlement restarts the wait. A day's file is due 34 hours after the day's first payment.
        expr: >-
          sum by (job, bank, currency, kind) (max by (job, shard, bank, currency, kind) (last_over_time(paycore_bank_unsettled_minor[1h]))) != 0
          unless on (job, bank, currency) (
            max by (job, bank, currency) (max_over_time(paycore_bank_settlements[1h]))
            unless max by (job, bank, currency) (max_over_time(paycore_bank_settlements[1h]))
              == max by (job, bank, currency) (max_over_time(paycore_bank_settlements[1h] offset 1h))
          )
        for: 2d
        labels: {severity: warning}
        annotations:
          summary: "bank {{ $labels.bank }}: no day in {{ $labels.currency }} has been reconciled for two days"
          action: "A bank's errors stay unnoticed until its file is compared. Run `paycore repayment reconcile BANK DATE` for each day since the last, and schedule it daily."
      - alert: PaycoreBankPaidInError
        expr: max by (job, shard, currency) (paycore_ledger_total_minor{kind="late"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "shard {{ $labels.shard }}: banks have paid {{ $value }} minor units of {{ $labels.currency }} after a refund, or without a request"
          action: "No account is debited automatically. List the payments with `paycore repayment suspense`, contact each recipient, and collect the money with `paycore repayment clear --collect`."
      - alert: PaycoreWebhookBacklog
        expr: max by (job, shard) (max_over_time(paycore_webhook_backlogged_endpoints[2m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "shard {{ $labels.shard }}: {{ $value }} webhook endpoints have 128 or more events that await a retry"
          action: "The leader's log names the largest (`has a backlog`), and `paycore webhook show` gives the cause. Events are given up after 30 days."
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
          summary: "{{ $value | humanize }} requests a second reuse the idempotency key of a different request"
          action: "A client is reusing keys. These requests are rejected, and no money is affected. Notify the client's owner."
