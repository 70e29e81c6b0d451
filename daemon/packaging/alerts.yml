# Alert rules for Prometheus, over what `dyn-stats --all --format prom` writes (dyn-stats(1)).
groups:
  - name: dynamo
    rules:
      - alert: DynamoNodeDown
        expr: dynamo_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.node }} does not answer'
          next: 'dyn-ring check names the reason and the next step'
      - alert: DynamoPartitionsLost
        expr: max(dynamo_partitions_lost) > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} partitions have lost data on too many nodes'
          next: 'dyn-repair lost lists them, and the way back'
      - alert: DynamoCopiesMissing
        # A member that is down has its own alert.
        expr: max(dynamo_partitions_degraded) > 0 unless on () count(dynamo_up == 0) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} partitions have too few copies'
          next: 'stop no node; dyn-ring check says why, dyn-ring transfers how far the new copies are'
      - alert: DynamoStatisticsMissing
        expr: absent(dynamo_up)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'there are no statistics of any node'
          next: 'run dyn-stats --all --format prom by hand, where the collector runs it'
      - alert: DynamoDiskNearlyFull
        # The second line is for daemons that do not report the size of their disk.
        expr: >-
          dynamo_storage_free_bytes < 0.1 * (dynamo_storage_disk_bytes
          or dynamo_storage_free_bytes + dynamo_storage_stored_bytes)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'less than a tenth of the disk of {{ $labels.node }} is free'
          next: 'free some space, or add a node: see "A disk is full" in dynamo-troubleshooting(7)'
      - alert: DynamoOutageFillsDisk
        # In hours; a weekend has 72.
        expr: >-
          dynamo_storage_free_bytes / dynamo_storage_hourly_growth_bytes < 72
          and on () count(dynamo_up == 0) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            hints and tombstones stay while a node is down: at this rate the disk of
            {{ $labels.node }} is full in {{ $value | printf "%.0f" }} hours
          next: 'start that node, or remove it with dyn-ring remove'
      - alert: DynamoHintsWait
        expr: dynamo_hints_held > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} has held writes for other nodes for an hour'
          next: 'dyn-repair hints list names those nodes'
      - alert: DynamoRebuilding
        expr: dynamo_partitions_rebuilding > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} has lost records and not got them back for an hour'
          next: 'dyn-repair status shows which nodes it waits for'
      - alert: DynamoDataQuarantined
        expr: dynamo_storage_set_aside > 0
        labels: {severity: warning}
        annotations:
          summary: 'the disk of {{ $labels.node }} has damaged data'
          next: 'see "A disk has damaged data" in dynamo-troubleshooting(7)'
      - alert: DynamoTablesSalvaged
        # For a day after each salvage. increase() would miss one during the start of the daemon.
        expr: >-
          dynamo_storage_salvaged_tables_total > 0
          unless dynamo_storage_salvaged_tables_total == dynamo_storage_salvaged_tables_total offset 1d
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} has salvaged damaged tables'
          next: 'check its disk; dyn-repair status shows the rebuilds'
      - alert: DynamoScrubOverdue
        # Twice the default interval. A node that has never been scrubbed has no age.
        expr: dynamo_partitions_lost unless dynamo_scrub_age_seconds < 86400
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: 'the files of {{ $labels.node }} have not been scrubbed in time'
          next: 'run dyn-repair scrub'
      - alert: DynamoComparisonsOverdue
        # The default of --exchange-pass. Copies that are down or moving cannot be compared.
        expr: >-
          (dynamo_exchange_age_seconds > 3600 or dynamo_exchange_pending > 0)
          unless on () (count(dynamo_up == 0) > 0 or max(dynamo_partitions_moving) > 0)
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} has not compared all its copies with the other owners in time'
          next: 'run dyn-repair run; dyn-repair status --partitions lists the oldest'
      - alert: DynamoRequestsFail
        expr: >-
          sum(rate(dynamo_requests_failed_total[5m]))
          > 0.01 * sum(rate(dynamo_requests_failed_total[5m]) + rate(dynamo_requests_succeeded_total[5m]))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'more than one request in a hundred fails'
          next: 'dyn-ring check names the cause, dyn-top the nodes'
      - alert: DynamoShedsLoad
        # The gauges cover five seconds, so one scrape may fall between two bursts.
        expr: >-
          label_replace(max_over_time(dynamo_overload_disk[3m]) > 0, "limit", "disk", "", "")
          or label_replace(max_over_time(dynamo_overload_link[3m]) > 0, "limit", "link", "", "")
          or label_replace(max_over_time(dynamo_overload_processor[3m]) > 0, "limit", "processor", "", "")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} sheds load: a {{ $labels.limit }} is the limit'
          next: 'dyn-ring check says whose it is; see OVERLOAD in dynamo-operations(7)'
      - alert: DynamoDiskSlow
        expr: dynamo_storage_sync_seconds{quantile="0.5"} >= 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'the disk of {{ $labels.node }} takes a quarter of a second or more for a sync'
          next: 'check that disk, and what else uses it'
      - alert: DynamoSlowWrites
        expr: dynamo_put_latency_seconds{quantile="0.99"} > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'one put in a hundred takes over half a second at {{ $labels.node }}'
          next: 'dyn-top shows the load of every node'
