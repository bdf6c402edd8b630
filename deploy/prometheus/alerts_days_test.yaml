# promtool test rules for alerts that wait for days. Evaluating those every 15 s would take minutes.
rule_files: [alerts.yaml]
evaluation_interval: 10m

tests:
  - name: bank 1 is never reconciled, bank 2 daily, bank 3 no more, and bank 4 has nothing left
    interval: 1h
    input_series:
      - {series: 'paycore_bank_unsettled_minor{job="paycore",shard="1",bank="1",currency="CNY",kind="bank_in"}', values: '5x52'}
      - {series: 'paycore_bank_unsettled_minor{job="paycore",shard="1",bank="2",currency="CNY",kind="bank_in"}', values: '5x52'}
      - {series: 'paycore_bank_settlements{job="paycore",shard="0",bank="2",currency="CNY"}', values: '1x23 2x23 3x4'}
      - {series: 'paycore_bank_unsettled_minor{job="paycore",shard="1",bank="3",currency="CNY",kind="bank_in"}', values: '5x52'}
      - {series: 'paycore_bank_settlements{job="paycore",shard="0",bank="3",currency="CNY"}', values: '1x52'}
      - {series: 'paycore_bank_unsettled_minor{job="paycore",shard="1",bank="4",currency="CNY",kind="bank_in"}', values: '5x52'}
      - {series: 'paycore_bank_unsettled_minor{job="paycore",shard="0",bank="4",currency="CNY",kind="bank_in"}', values: '-5x52'}
    promql_expr_test:
      - expr: count by (bank) (ALERTS{alertname="PaycoreBankNotReconciled", alertstate="firing"})
        eval_time: 50h
        exp_samples: [{labels: '{bank="1"}', value: 1}, {labels: '{bank="3"}', value: 1}]

  - name: one cluster is raised on the day of its upgrade, and the other is forgotten
    interval: 5m
    input_series:
      - {series: 'paycore_feature_levels_behind{job="raised",shard="0"}', values: '1x200 0x111'}
      - {series: 'paycore_feature_levels_behind{job="forgotten",shard="0"}', values: '1x312'}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="PaycoreLevelNotRaised", alertstate="firing"})
        eval_time: 25h
        exp_samples: [{labels: '{job="forgotten"}', value: 1}]
