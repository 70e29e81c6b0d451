# For "promtool test rules": each alert fires when its cause has lasted, and not before or without it.
rule_files: [../../daemon/packaging/alerts.yml]
evaluation_interval: 1m
tests:
  - name: DynamoNodeDown
    interval: 1m
    input_series:
      - {series: 'dynamo_up{node="n1"}', values: '1 0+0x9'}
      - {series: 'dynamo_up{node="n2"}', values: '1+0x10'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoNodeDown", alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoNodeDown", alertstate="firing"})', eval_time: 4m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoPartitionsLost
    interval: 1m
    input_series:
      - {series: 'dynamo_partitions_lost{node="n1"}', values: '0 0 3 3'}
      - {series: 'dynamo_partitions_lost{node="n2"}', values: '0 0 3 3'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoPartitionsLost", alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoPartitionsLost", alertstate="firing"})', eval_time: 3m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoCopiesMissing
    interval: 1m
    input_series:
      - {series: 'dynamo_partitions_degraded{node="n1"}', values: '0 3+0x30'}
      - {series: 'dynamo_up{node="n2"}', values: '1+0x20 0+0x10'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoCopiesMissing", alertstate="firing"})', eval_time: 14m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoCopiesMissing", alertstate="firing"})', eval_time: 17m, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: 'count(ALERTS{alertname="DynamoCopiesMissing", alertstate="firing"})', eval_time: 25m, exp_samples: []}
  - name: DynamoStatisticsMissing
    interval: 1m
    input_series:
      - {series: 'dynamo_up{node="n1"}', values: '1 1 stale'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoStatisticsMissing", alertstate="firing"})', eval_time: 10m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoStatisticsMissing", alertstate="firing"})', eval_time: 13m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoDiskNearlyFull
    interval: 1m
    input_series:
      - {series: 'dynamo_storage_free_bytes{node="n1"}', values: '50 5+0x20'}
      - {series: 'dynamo_storage_stored_bytes{node="n1"}', values: '50 95+0x20'}
      - {series: 'dynamo_storage_free_bytes{node="n2"}', values: '50+0x21'}
      - {series: 'dynamo_storage_stored_bytes{node="n2"}', values: '50+0x21'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoDiskNearlyFull", alertstate="firing"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoDiskNearlyFull", alertstate="firing"})', eval_time: 12m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoHintsWait
    interval: 1m
    input_series:
      - {series: 'dynamo_hints_held{node="n1"}', values: '7+0x70'}
      - {series: 'dynamo_hints_held{node="n2"}', values: '7+0x30 0+0x40'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoHintsWait", alertstate="firing"})', eval_time: 55m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoHintsWait", alertstate="firing"})', eval_time: 65m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoRebuilding
    interval: 1m
    input_series:
      - {series: 'dynamo_partitions_rebuilding{node="n1"}', values: '7+0x70'}
      - {series: 'dynamo_partitions_rebuilding{node="n2"}', values: '0+0x70'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoRebuilding", alertstate="firing"})', eval_time: 55m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoRebuilding", alertstate="firing"})', eval_time: 65m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoDataQuarantined
    interval: 1m
    input_series:
      - {series: 'dynamo_storage_set_aside{node="n1"}', values: '0 0 1 1'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoDataQuarantined", alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoDataQuarantined", alertstate="firing"})', eval_time: 3m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoTablesSalvaged
    interval: 1m
    input_series:
      - {series: 'dynamo_storage_salvaged_tables_total{node="n1"}', values: '_ _ 1+0x1500'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoTablesSalvaged", alertstate="firing"})', eval_time: 1450m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoTablesSalvaged", alertstate="firing"})', eval_time: 3m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoScrubOverdue
    interval: 1m
    input_series:
      - {series: 'dynamo_partitions_lost{node="n1"}', values: '0+0x1500'}
      - {series: 'dynamo_partitions_lost{node="n2"}', values: '0+0x1500'}
      - {series: 'dynamo_scrub_age_seconds{node="n2"}', values: '60+0x1500'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoScrubOverdue", alertstate="firing"})', eval_time: 1400m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoScrubOverdue", alertstate="firing"})', eval_time: 1450m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoRequestsFail
    interval: 1m
    input_series:
      - {series: 'dynamo_requests_succeeded_total{node="n1"}', values: '0+1000x30'}
      - {series: 'dynamo_requests_failed_total{node="n1"}', values: '0+1x10 10+50x20'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoRequestsFail", alertstate="firing"})', eval_time: 10m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoRequestsFail", alertstate="firing"})', eval_time: 20m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoShedsLoad
    interval: 1m
    input_series:
      - {series: 'dynamo_overload_disk{node="n1"}', values: '0 1+0x9 0+0x9'}
      - {series: 'dynamo_overload_link{node="n2"}', values: '0 1 0 1 0 1 0 1 0 1 0+0x10'}
      - {series: 'dynamo_overload_processor{node="n3"}', values: '0 1+0x9 0+0x9'}
      - {series: 'dynamo_overload_disk{node="n4"}', values: '0 1 0+0x18'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoShedsLoad", alertstate="firing"})', eval_time: 5m, exp_samples: []}
      - expr: 'count by (node, limit) (ALERTS{alertname="DynamoShedsLoad", alertstate="firing"})'
        eval_time: 7m
        exp_samples:
          - {labels: '{node="n1", limit="disk"}', value: 1}
          - {labels: '{node="n2", limit="link"}', value: 1}
          - {labels: '{node="n3", limit="processor"}', value: 1}
      - {expr: 'count(ALERTS{alertname="DynamoShedsLoad", alertstate="firing"})', eval_time: 15m, exp_samples: []}
  - name: DynamoDiskSlow
    interval: 1m
    input_series:
      - {series: 'dynamo_storage_sync_seconds{node="n1", quantile="0.5"}', values: '0.001 0.5+0x20'}
      - {series: 'dynamo_storage_sync_seconds{node="n2", quantile="0.5"}', values: '0.04+0x21'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoDiskSlow", alertstate="firing"})', eval_time: 4m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoDiskSlow", alertstate="firing"})', eval_time: 7m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoOutageFillsDisk
    interval: 1m
    input_series:
      - {series: 'dynamo_up{node="n3"}', values: '1+0x20 0+0x20'}
      - {series: 'dynamo_storage_free_bytes{node="n1"}', values: '1000+0x41'}
      - {series: 'dynamo_storage_hourly_growth_bytes{node="n1"}', values: '100+0x41'}
      - {series: 'dynamo_storage_free_bytes{node="n2"}', values: '1000+0x41'}
      - {series: 'dynamo_storage_hourly_growth_bytes{node="n2"}', values: '0+0x41'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoOutageFillsDisk", alertstate="firing"})', eval_time: 20m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoOutageFillsDisk", alertstate="firing"})', eval_time: 40m, exp_samples: [{labels: '{}', value: 1}]}
  - name: DynamoSlowWrites
    interval: 1m
    input_series:
      - {series: 'dynamo_put_latency_seconds{node="n1", quantile="0.99"}', values: '0.01 0.7+0x20'}
      - {series: 'dynamo_put_latency_seconds{node="n2", quantile="0.99"}', values: '0.01+0x21'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="DynamoSlowWrites", alertstate="firing"})', eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertname="DynamoSlowWrites", alertstate="firing"})', eval_time: 12m, exp_samples: [{labels: '{}', value: 1}]}
