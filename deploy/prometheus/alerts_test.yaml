# promtool test rules: each alert fires on its condition, and the most severe ones stay silent otherwise.
rule_files: [alerts.yaml]
evaluation_interval: 15s

tests:
  - name: an imbalance or a divergence fires at once
    interval: 15s
    input_series:
      - {series: 'paycore_ledger_imbalance_minor{job="paycore",instance="n1",shard="0",currency="CNY"}', values: '0 0 0 0 -1 -1'}
      - {series: 'paycore_ledger_imbalance_minor{job="paycore",instance="n1",shard="0",currency="JPY"}', values: '0x6'}
      - {series: 'paycore_replicas_diverged{job="paycore",instance="n1",shard="0"}', values: '0 0 0 0 1 1'}
      - {series: 'paycore_shard_group_info{job="paycore",instance="n1",shard="0",group="0"}', values: '1x6'}
    alert_rule_test:
      - {eval_time: 45s, alertname: PaycoreLedgerImbalance, exp_alerts: []}
      - eval_time: 1m
        alertname: PaycoreLedgerImbalance
        exp_alerts:
          - exp_labels: {severity: critical, job: paycore, instance: n1, shard: "0", currency: CNY}
            exp_annotations:
              summary: "shard 0: debits and credits in CNY differ by -1 minor units"
              action: "A bug or data corruption has created or lost money. Stop the gateways, leave every node's data untouched, and compare the replicas' digests."
      - eval_time: 1m
        alertname: PaycoreReplicasDiverged
        exp_alerts:
          - exp_labels: {severity: critical, job: paycore, group: "0", shard: "0"}
            exp_annotations:
              summary: "group 0: no majority of replicas agrees on the ledger"
              action: "The group has stopped accepting writes. Before any restart, compare digests and checkpoints to find the correct replica."

  - name: a replica disagrees with a seal
    interval: 15s
    input_series:
      - {series: 'paycore_seal_checks_total{job="paycore",instance="n1",result="match"}', values: '3x4'}
      - {series: 'paycore_seal_checks_total{job="paycore",instance="n1",result="mismatch"}', values: '0 0 0 0 1'}
    alert_rule_test:
      - {eval_time: 45s, alertname: PaycoreSealMismatch, exp_alerts: []}
      - eval_time: 1m
        alertname: PaycoreSealMismatch
        exp_alerts:
          - exp_labels: {severity: critical, job: paycore, instance: n1, result: mismatch}
            exp_annotations:
              summary: "n1: a replica's hash of a day differs from the seal"
              action: "Keep a copy of every node's data. Run `paycore cluster seals` to see which replicas differ."

  - name: an election does not fire, but a group without a leader does
    interval: 15s
    input_series:
      - {series: 'paycore_raft_leader{job="paycore",instance="n1",shard="0"}', values: '1 0 0 0 0 0 0'}
      - {series: 'paycore_raft_leader{job="paycore",instance="n2",shard="0"}', values: '0 0 0 0 0 0 0'}
      - {series: 'paycore_raft_leader{job="paycore",instance="n1",shard="1"}', values: '1 0 0 0 0 0 0'}
      - {series: 'paycore_raft_leader{job="paycore",instance="n2",shard="1"}', values: '0 0 1 1 1 1 1'}
      - {series: 'paycore_shard_group_info{job="paycore",instance="n1",shard="0",group="0"}', values: '1x6'}
      - {series: 'paycore_shard_group_info{job="paycore",instance="n1",shard="1",group="1"}', values: '1x6'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="PaycoreNoLeader",alertstate="firing"})
        eval_time: 30s
        exp_samples: []
      - expr: ALERTS{alertname="PaycoreNoLeader",alertstate="firing"}
        eval_time: 75s
        exp_samples:
          - {labels: 'ALERTS{alertname="PaycoreNoLeader",alertstate="firing",group="0",job="paycore",severity="critical",shard="0"}', value: 1}

  - name: a fault of a group is one alert, not one for each of its shards
    interval: 1m
    input_series:
      - {series: 'paycore_shard_group_info{job="paycore",instance="n1",shard="0",group="0"}', values: '1x35'}
      - {series: 'paycore_gateway_leader_known{job="paycore",instance="g1",shard="0"}', values: '0x35'}
      - {series: 'paycore_raft_replication_lag{job="paycore",instance="n1",shard="0",peer="2"}', values: '20000x35'}
      - {series: 'paycore_raft_leader{job="paycore",instance="n1",shard="0"}', values: '0x35'}
      - {series: 'paycore_raft_term{job="paycore",instance="n1",shard="0"}', values: '1+1x35'}
      - {series: 'paycore_raft_log_bytes{job="paycore",instance="n1",shard="0"}', values: '9000000000x35'}
      - {series: 'paycore_replicas_diverged{job="paycore",instance="n1",shard="0"}', values: '1x35'}
      - {series: 'paycore_in_transit_age_seconds{job="paycore",instance="n1",shard="0"}', values: '90x35'}
      - {series: 'paycore_outbox_lag_records{job="paycore",instance="n1",shard="0"}', values: '30000x35'}
      - {series: 'paycore_directory_told_timestamp_seconds{job="paycore",instance="n1",shard="0"}', values: '-1800x35'}
      - {series: 'paycore_shard_group_info{job="paycore",instance="n1",shard="1",group="0"}', values: '1x35'}
      - {series: 'paycore_gateway_leader_known{job="paycore",instance="g1",shard="1"}', values: '0x35'}
      - {series: 'paycore_raft_replication_lag{job="paycore",instance="n1",shard="1",peer="2"}', values: '20000x35'}
      - {series: 'paycore_raft_leader{job="paycore",instance="n1",shard="1"}', values: '0x35'}
      - {series: 'paycore_raft_term{job="paycore",instance="n1",shard="1"}', values: '1+1x35'}
      - {series: 'paycore_raft_log_bytes{job="paycore",instance="n1",shard="1"}', values: '9000000000x35'}
      - {series: 'paycore_replicas_diverged{job="paycore",instance="n1",shard="1"}', values: '1x35'}
      - {series: 'paycore_in_transit_age_seconds{job="paycore",instance="n1",shard="1"}', values: '90x35'}
      - {series: 'paycore_outbox_lag_records{job="paycore",instance="n1",shard="1"}', values: '30000x35'}
      - {series: 'paycore_directory_told_timestamp_seconds{job="paycore",instance="n1",shard="1"}', values: '-1800x35'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="PaycoreCheckpointLate"}', value: 1}
          - {labels: '{alertname="PaycoreDirectorySilent"}', value: 1}
          - {labels: '{alertname="PaycoreGatewayWithoutLeader"}', value: 1}
          - {labels: '{alertname="PaycoreLeaderChanges"}', value: 1}
          - {labels: '{alertname="PaycoreMoneyInTransit"}', value: 1}
          - {labels: '{alertname="PaycoreNoLeader"}', value: 1}
          - {labels: '{alertname="PaycoreOutboxLag"}', value: 1}
          - {labels: '{alertname="PaycoreReplicaBehind"}', value: 1}
          - {labels: '{alertname="PaycoreReplicasDiverged"}', value: 1}

  - name: a leader that stays outside the first leader zone fires, and a follower there does not
    interval: 1m
    input_series:
      - {series: 'paycore_shard_group_info{job="paycore",instance="n1",shard="0",group="0"}', values: '1x20'}
      - {series: 'paycore_shard_group_info{job="paycore",instance="n3",shard="0",group="0"}', values: '1x20'}
      - {series: 'paycore_leader_zone_rank{job="paycore",instance="n1"}', values: '0x20'}
      - {series: 'paycore_leader_zone_rank{job="paycore",instance="n3"}', values: '1x20'}
      - {series: 'paycore_raft_leader{job="paycore",instance="n1",shard="0"}', values: '1x9 0x10'}
      - {series: 'paycore_raft_leader{job="paycore",instance="n3",shard="0"}', values: '0x9 1x10'}
    alert_rule_test:
      - {eval_time: 14m, alertname: PaycoreLeaderAway, exp_alerts: []}
      - eval_time: 16m
        alertname: PaycoreLeaderAway
        exp_alerts:
          - exp_labels: {severity: warning, job: paycore, group: "0", shard: "0"}
            exp_annotations:
              summary: "group 0 is led from outside the first of its leader zones"
              action: "Its calls cross zones, and take longer. `paycore cluster status` says why the leader is away."

  - name: a leader without a majority does not count
    interval: 1m
    input_series:
      - {series: 'paycore_shard_group_info{job="paycore",instance="n1",shard="0",group="0"}', values: '1x3'}
      - {series: 'paycore_raft_leader{job="paycore",instance="n1",shard="0"}', values: '1x3'}
      - {series: 'paycore_raft_leader_known{job="paycore",instance="n1",shard="0"}', values: '1 1 0 0'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 1m, exp_samples: []}
      - expr: count(ALERTS{alertname="PaycoreNoLeader",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{}', value: 1}]

  - name: a node that has missed a merge does not make its old group leaderless
    interval: 1m
    input_series:
      - {series: 'paycore_shard_group_info{job="paycore",instance="n1",shard="1",group="0"}', values: '1x3'}
      - {series: 'paycore_shard_group_info{job="paycore",instance="n2",shard="1",group="1"}', values: '1x3'}
      - {series: 'paycore_raft_leader{job="paycore",instance="n1",shard="1"}', values: '1x3'}
      - {series: 'paycore_raft_leader{job="paycore",instance="n2",shard="1"}', values: '0x3'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 3m, exp_samples: []}

  - name: a backup check fires from its failure until one succeeds, but not while it runs
    interval: 1m
    input_series:
      - {series: 'kube_cronjob_status_last_schedule_time{cronjob="paycore-backup-check"}', values: '1x25'}
      - {series: 'kube_cronjob_status_active{cronjob="paycore-backup-check"}', values: '1x9 0x15'}
      - {series: 'kube_cronjob_status_last_successful_time{cronjob="paycore-backup-check"}', values: '_x20 1200x5'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 8m, exp_samples: []}
      - expr: count(ALERTS{alertname="PaycoreBackupCheckFailed",alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{}', value: 1}]
      - {expr: ALERTS, eval_time: 22m, exp_samples: []}

  - name: each other alert fires on its condition, also for nodes that export no groups
    interval: 1m
    input_series:
      - {series: 'up{job="paycore-node",instance="n1"}', values: '0x45'}
      - {series: 'up{job="paycore-node",instance="n2"}', values: '1x45'}
      - {series: 'paycore_ready{job="paycore",instance="n1"}', values: '0x45'}
      - {series: 'paycore_draining{job="paycore",instance="n1"}', values: '0x45'}
      - {series: 'paycore_ready{job="paycore",instance="n2"}', values: '0x45'}
      - {series: 'paycore_draining{job="paycore",instance="n2"}', values: '1x45'}
      - {series: 'paycore_gateway_leader_known{job="paycore",instance="g1",shard="0"}', values: '0x45'}
      - {series: 'paycore_gateway_requests_total{job="paycore",instance="g1",outcome="unknown"}', values: '0+60x45'}
      - {series: 'paycore_operations_total{job="paycore",instance="n1",kind="transfer",outcome="OVERLOADED"}', values: '0+600x45'}
      - {series: 'paycore_gateway_requests_shed_total{job="paycore",instance="g1",priority="bulk"}', values: '0+600x45'}
      - {series: 'paycore_disk_has_room{job="paycore",instance="n1"}', values: '0x45'}
      - {series: 'paycore_pulse_seconds{job="paycore",instance="n1"}', values: '2x45'}
      - {series: 'paycore_process_start_timestamp_seconds{job="paycore",instance="n1"}', values: '0+60x45'}
      - {series: 'paycore_process_open_fds{job="paycore",instance="n1"}', values: '900x45'}
      - {series: 'paycore_process_max_fds{job="paycore",instance="n1"}', values: '1000x45'}
      - {series: 'paycore_raft_replication_lag{job="paycore",instance="n1",shard="0",peer="2"}', values: '20000x45'}
      - {series: 'paycore_raft_replication_lag{job="paycore",instance="n2",shard="0",peer="2"}', values: '0x45'}
      - {series: 'paycore_shard_group_info{job="paycore",instance="n1",shard="0",group="0"}', values: '1x45'}
      - {series: 'paycore_raft_term{job="paycore",instance="n1",shard="0"}', values: '1+1x45'}
      - {series: 'paycore_raft_leader{job="paycore",instance="n1",shard="0"}', values: '1x45'}
      - {series: 'paycore_fsync_duration_seconds_bucket{job="paycore",instance="n1",le="0.1"}', values: '0+10x45'}
      - {series: 'paycore_fsync_duration_seconds_bucket{job="paycore",instance="n1",le="0.25"}', values: '0+100x45'}
      - {series: 'paycore_fsync_duration_seconds_bucket{job="paycore",instance="n1",le="+Inf"}', values: '0+100x45'}
      - {series: 'paycore_clock_alarm{job="paycore",instance="n1",alarm="off"}', values: '1x45'}
      - {series: 'paycore_scrub_findings_total{job="paycore",instance="n1"}', values: '1x45'}
      - {series: 'paycore_scrub_pass_timestamp_seconds{job="paycore",instance="n1"}', values: '-700000x45'}
      - {series: 'paycore_idempotency_conflicts_total{job="paycore",instance="n1"}', values: '0+60x45'}
      - {series: 'paycore_raft_log_bytes{job="paycore",instance="n1",shard="0"}', values: '9000000000x45'}
      - {series: 'paycore_outbox_lag_records{job="paycore",instance="n1",shard="0"}', values: '30000x45'}
      - {series: 'paycore_directory_told_timestamp_seconds{job="paycore",instance="n1",shard="0"}', values: '1x45'}
      - {series: 'paycore_in_transit_age_seconds{job="paycore",instance="n1",shard="0"}', values: '0+60x45'}
      - {series: 'paycore_archive_lag_seconds{job="paycore",instance="n1",shard="0"}', values: '90000x45'}
      - {series: 'paycore_archive_errors_total{job="paycore",instance="n1",shard="0"}', values: '1+1x45'}
      - {series: 'paycore_erasure_pending_seconds{job="paycore",instance="n1"}', values: '72000+60x45'}
      - {series: 'paycore_backup_lag_seconds{job="paycore",instance="n1"}', values: '1+60x45'}
      - {series: 'paycore_certificate_expiry_timestamp_seconds{job="paycore",instance="n1",certificate="cert"}', values: '2000000x45'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="PaycoreArchiveBehind"}', value: 1}
          - {labels: '{alertname="PaycoreArchiveErrors"}', value: 1}
          - {labels: '{alertname="PaycoreBackupBehind"}', value: 1}
          - {labels: '{alertname="PaycoreCertificateExpires"}', value: 1}
          - {labels: '{alertname="PaycoreCheckpointLate"}', value: 1}
          - {labels: '{alertname="PaycoreClocks"}', value: 1}
          - {labels: '{alertname="PaycoreDirectorySilent"}', value: 1}
          - {labels: '{alertname="PaycoreDiskFull"}', value: 1}
          - {labels: '{alertname="PaycoreDown"}', value: 1}
          - {labels: '{alertname="PaycoreErasureLate"}', value: 1}
          - {labels: '{alertname="PaycoreFilesNearLimit"}', value: 1}
          - {labels: '{alertname="PaycoreGatewayWithoutLeader"}', value: 1}
          - {labels: '{alertname="PaycoreKeysReused"}', value: 1}
          - {labels: '{alertname="PaycoreLeaderChanges"}', value: 1}
          - {labels: '{alertname="PaycoreMoneyInTransit"}', value: 1}
          - {labels: '{alertname="PaycoreNotReady"}', value: 1}
          - {labels: '{alertname="PaycoreOutboxLag"}', value: 1}
          - {labels: '{alertname="PaycoreOutcomesUnknown"}', value: 1}
          - {labels: '{alertname="PaycoreOverloaded"}', value: 1}
          - {labels: '{alertname="PaycoreReplicaBehind"}', value: 1}
          - {labels: '{alertname="PaycoreRestarting"}', value: 1}
          - {labels: '{alertname="PaycoreScrubFound"}', value: 1}
          - {labels: '{alertname="PaycoreScrubLate"}', value: 1}
          - {labels: '{alertname="PaycoreShedding"}', value: 1}
          - {labels: '{alertname="PaycoreSlowSync"}', value: 1}
          - {labels: '{alertname="PaycoreSlowTurns"}', value: 1}

  - name: a filling disk is reported a day ahead
    interval: 4m
    input_series:
      - {series: 'paycore_disk_free_bytes{job="paycore",instance="n1"}', values: '800000-4000x35'}
      - {series: 'paycore_disk_size_bytes{job="paycore",instance="n1"}', values: '1000000x35'}
      - {series: 'paycore_disk_free_bytes{job="paycore",instance="n2"}', values: '800000-40x35'}
      - {series: 'paycore_disk_size_bytes{job="paycore",instance="n2"}', values: '1000000x35'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2h
        exp_samples:
          - {labels: 'ALERTS{alertname="PaycoreDiskFilling",alertstate="firing",instance="n1",job="paycore",severity="warning"}', value: 1}

  - name: a repayment that needs manual action keeps firing between inquiries
    interval: 4m
    input_series:
      - {series: 'paycore_manual_inquiries_total{job="paycore",instance="n1"}', values: '0x4 1x20'}
      - {series: 'paycore_manual_inquiries_total{job="paycore",instance="n2"}', values: '0x25'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 90m
        exp_samples:
          - {labels: 'ALERTS{alertname="PaycoreRepaymentManual",alertstate="firing",instance="n1",job="paycore",severity="warning"}', value: 1}

  - name: a webhook backlog is one alert across a change of leader, and events that are given up are another
    interval: 1m
    input_series:
      - {series: 'paycore_webhook_backlogged_endpoints{job="paycore",instance="n1",shard="0"}', values: '1x9 0x30'}
      - {series: 'paycore_webhook_backlogged_endpoints{job="paycore",instance="n2",shard="0"}', values: '0x10 1x14 0x14'}
      - {series: 'paycore_webhook_events_given_up_total{job="paycore",instance="n1"}', values: '0x40'}
      - {series: 'paycore_webhook_events_given_up_total{job="paycore",instance="n2"}', values: '0x25 200x14'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 17m
        exp_samples:
          - {labels: 'ALERTS{alertname="PaycoreWebhookBacklog",alertstate="firing",job="paycore",severity="warning",shard="0"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 35m
        exp_samples:
          - {labels: 'ALERTS{alertname="PaycoreWebhooksGivenUp",alertstate="firing",instance="n2",job="paycore",severity="warning"}', value: 1}

  - name: a bank's payment after a refund is one alert, until it is collected
    interval: 1m
    input_series:
      - {series: 'paycore_ledger_total_minor{job="paycore",instance="n1",shard="0",currency="CNY",kind="late"}', values: '0x4 600x5 0x5'}
      - {series: 'paycore_ledger_total_minor{job="paycore",instance="n2",shard="0",currency="CNY",kind="late"}', values: '0x4 600x5 0x5'}
      - {series: 'paycore_ledger_total_minor{job="paycore",instance="n1",shard="0",currency="CNY",kind="wallet"}', values: '900x16'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 7m
        exp_samples:
          - {labels: 'ALERTS{alertname="PaycoreBankPaidInError",alertstate="firing",currency="CNY",job="paycore",severity="warning",shard="0"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 14m
        exp_samples: []

  - name: damage that one scrape saw keeps firing after the node has exited
    interval: 1m
    input_series:
      - {series: 'paycore_disk_damage_timestamp_seconds{job="paycore",instance="n1"}', values: '0 0 100 stale'}
      - {series: 'paycore_disk_damage_timestamp_seconds{job="paycore",instance="n2"}', values: '0x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1h
        exp_samples:
          - {labels: 'ALERTS{alertname="PaycoreScrubFound",alertstate="firing",instance="n1",job="paycore",severity="critical"}', value: 1}

  - name: one saturated worker warns, and the sum of the other threads does not
    interval: 1m
    input_series:
      - {series: 'paycore_thread_cpu_seconds_total{job="paycore",instance="g1",thread="worker-0"}', values: '0+58x20'}
      - {series: 'paycore_thread_cpu_seconds_total{job="paycore",instance="g1",thread="worker-1"}', values: '0+30x20'}
      - {series: 'paycore_thread_cpu_seconds_total{job="paycore",instance="g1",thread="other"}', values: '0+90x20'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="PaycoreThreadSaturated",alertstate="firing",instance="g1",job="paycore",severity="warning",thread="worker-0"}', value: 1}

  - name: backup lag uses the newest report, and fires when no node reports it
    interval: 1m
    input_series:
      - {series: 'paycore_backup_lag_seconds{job="paycore",instance="n1"}', values: '1+60x10'}
      - {series: 'paycore_backup_lag_seconds{job="paycore",instance="n2"}', values: '1x10'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="PaycoreBackupBehind"}', eval_time: 10m, exp_samples: []}
      - expr: count(ALERTS{alertname="PaycoreBackupBehind",alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{}', value: 1}]

  - name: a cluster whose backup was never started fires until it is, whatever other clusters do
    interval: 1m
    input_series:
      - {series: 'paycore_disk_has_room{job="paycore-a",instance="n1"}', values: '1x75'}
      - {series: 'paycore_disk_has_room{job="paycore-a",instance="n2"}', values: '1x75'}
      - {series: 'paycore_backup_lag_seconds{job="paycore-a",instance="n2"}', values: '_x70 1x5'}
      - {series: 'paycore_disk_has_room{job="paycore-b",instance="n1"}', values: '1x75'}
      - {series: 'paycore_backup_lag_seconds{job="paycore-b",instance="n1"}', values: '1x75'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 55m, exp_samples: []}
      - expr: ALERTS
        eval_time: 65m
        exp_samples:
          - {labels: 'ALERTS{alertname="PaycoreBackupMissing",alertstate="firing",job="paycore-a",severity="warning"}', value: 1}
      - {expr: ALERTS, eval_time: 72m, exp_samples: []}

  - name: a process is missed whatever its job is called
    interval: 1m
    input_series:
      - {series: 'up{job="ledger",instance="n1"}', values: '1 1 0x20'}
      - {series: 'paycore_build_info{job="ledger",instance="n1"}', values: '1 1 stale'}
      - {series: 'up{job="mail",instance="m1"}', values: '0x22'}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="PaycoreDown", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{job="ledger"}', value: 1}]
