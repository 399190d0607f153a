# promtool test rules test/system/monitoring/alerts.test.yml
rule_files: [../../../monitoring/alerts.yml]
evaluation_interval: 1m

tests:
  - name: an ordinary day raises nothing
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a1"}', values: '1x1440' }
      - { series: 'triptych_store_node_reachable{job="triptych", instance="gateway-a", peer="a1"}', values: '1x1440' }
      - { series: 'triptych_storage_open{job="triptych", instance="a1"}', values: '1x1440' }
      - { series: 'triptych_slots_without_vote{job="triptych", instance="a1"}', values: '0x1440' }
      - { series: 'triptych_http_requests_total{job="triptych", instance="gateway-a", route="/v1/users/:userId/favorites", status="200"}', values: '0+6000x1440' }
      # One failure in a thousand.
      - { series: 'triptych_http_requests_total{job="triptych", instance="gateway-a", route="/v1/users/:userId/favorites", status="503"}', values: '0+6x1440' }
      - { series: 'triptych_http_requests_total{job="triptych", instance="gateway-a", route="/v1/users/:userId/favorites", status="404"}', values: '0+600x1440' }
      - { series: 'triptych_checkpoint_failures_total{job="triptych", instance="a1"}', values: '0x1440' }
      - { series: 'triptych_hints_dropped_total{job="triptych", instance="a1"}', values: '0x1440' }
      - { series: 'triptych_damaged_rows{job="triptych", instance="a1"}', values: '0x1440' }
      - { series: 'triptych_membership_strangers{job="triptych", instance="a1"}', values: '0x1440' }
      - { series: 'triptych_tls_renewal_failed{job="triptych", instance="a1"}', values: '0x1440' }
      - { series: 'triptych_disk_free_bytes{job="triptych", instance="a1"}', values: '50000000000-1000000x1440' }
    promql_expr_test:
      - { expr: 'count(ALERTS)', eval_time: 23h, exp_samples: [] }

  - name: a restart of one process raises nothing
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a1"}', values: '1x5 0 1x10' }
    promql_expr_test:
      - { expr: 'count(count_over_time(ALERTS{alertstate="firing"}[20m]))', eval_time: 15m, exp_samples: [] }

  - name: a lost zone raises one alert, which names what to start
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a1"}', values: '1x20' }
      - { series: 'up{job="triptych", instance="b1"}', values: '1x5 0x15' }
      - { series: 'up{job="triptych", instance="gateway-b"}', values: '1x5 0x15' }
      - { series: 'triptych_store_node_reachable{job="triptych", instance="gateway-a", peer="b1"}', values: '1x5 0x15' }
      - { series: 'triptych_http_requests_total{job="triptych", instance="gateway-a", route="/v1/users/:userId/favorites", status="200"}', values: '0+6000x20' }
    alert_rule_test:
      - alertname: FavoritesAtRisk
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: Redundancy is reduced, and another failure could cause an outage
              description: Start b1, gateway-b. Do not stop any other process until this alert clears.
              runbook: docs/operate/monitoring.md#favoritesatrisk
    promql_expr_test:
      - { expr: 'count(ALERTS{alertstate="firing"})', eval_time: 10m, exp_samples: [{ labels: '{}', value: 1 }] }

  - name: a full disk
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a1"}', values: '1x20' }
      - { series: 'triptych_storage_open{job="triptych", instance="b1"}', values: '0x20' }
    alert_rule_test:
      - alertname: FavoritesAtRisk
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: Redundancy is reduced, and another failure could cause an outage
              description: Free space on the disk of b1, or replace it. Do not stop any other process until this alert clears.
              runbook: docs/operate/monitoring.md#favoritesatrisk

  - name: a cut network
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a1"}', values: '1x20' }
      - { series: 'triptych_store_node_reachable{job="triptych", instance="gateway-a", peer="b1"}', values: '0x20' }
    alert_rule_test:
      - alertname: FavoritesAtRisk
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: Redundancy is reduced, and another failure could cause an outage
              description: 'Fix the network: gateway-a cannot reach b1. Do not stop any other process until this alert clears.'
              runbook: docs/operate/monitoring.md#favoritesatrisk

  - name: a replica without a vote
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a1"}', values: '1x20' }
      - { series: 'triptych_slots_without_vote{job="triptych", instance="b1"}', values: '7x20' }
    alert_rule_test:
      - alertname: FavoritesAtRisk
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: Redundancy is reduced, and another failure could cause an outage
              description: Wait for b1 to sync with the other store nodes. Do not stop any other process until this alert clears.
              runbook: docs/operate/monitoring.md#favoritesatrisk

  - name: nothing to watch
    interval: 1m
    input_series:
      - { series: 'up{job="another", instance="a1"}', values: '1x20' }
    alert_rule_test:
      - alertname: FavoritesAtRisk
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: Redundancy is reduced, and another failure could cause an outage
              description: The Prometheus job triptych has no targets. Do not stop any other process until this alert clears.
              runbook: docs/operate/monitoring.md#favoritesatrisk

  - name: failing requests, also those refused before they had a route
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a1"}', values: '1x20' }
      - { series: 'triptych_http_requests_total{job="triptych", instance="gateway-a", route="/v1/users/:userId/favorites", status="200"}', values: '0+950x20' }
      - { series: 'triptych_http_requests_total{job="triptych", instance="gateway-a", route="", status="503"}', values: '0+50x20' }
    alert_rule_test:
      - alertname: FavoritesFailing
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: 5% of list requests are failing
              description: >-
                All processes are up. If triptych_admission_refused_total is rising, the cluster is overloaded: add store nodes or gateways.
                Otherwise, check for unreachable store nodes and full disks.
              runbook: docs/operate/monitoring.md#favoritesfailing

  - name: failing requests to a declared list
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a1"}', values: '1x20' }
      - { series: 'triptych_http_requests_total{job="triptych", instance="gateway-a", route="/v1/users/:userId/favorites", status="200"}', values: '0+950x20' }
      - { series: 'triptych_http_requests_total{job="triptych", instance="gateway-a", route="/api/v1/users/:userId/cart/:itemId", status="503"}', values: '0+50x20' }
    alert_rule_test:
      - alertname: FavoritesFailing
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: 5% of list requests are failing
              description: >-
                All processes are up. If triptych_admission_refused_total is rising, the cluster is overloaded: add store nodes or gateways.
                Otherwise, check for unreachable store nodes and full disks.
              runbook: docs/operate/monitoring.md#favoritesfailing

  - name: a removed host raises a ticket, but its successor at the same address pages
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a"}', values: '1x4 0x59 1x4 0x10' }
      - { series: 'triptych_process_info{job="triptych", instance="a", node="a1"}', values: '1x4 stale' }
      - { series: 'triptych_process_info{job="triptych", instance="a", node="a2"}', values: '_x65 1x4 stale' }
      - { series: 'triptych_process_info{job="triptych", instance="a", node="a2-w2"}', values: '_x65 1x4 stale' }
      - { series: 'triptych_removed_process{job="triptych", instance="b", node="a1"}', values: '_x30 1x60' }
      - { series: 'triptych_removed_process{job="triptych", instance="b", node="a2-w2"}', values: '_x70 1x20' }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 29m
        exp_samples: [{ labels: '{alertname="FavoritesAtRisk"}', value: 1 }]
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 60m
        exp_samples: [{ labels: '{alertname="TriptychRemovedTarget"}', value: 1 }]
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 73m
        exp_samples: [{ labels: '{alertname="FavoritesAtRisk"}', value: 1 }]

  - name: a loss of data and a stuck change each page once, however many nodes report them
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a1"}', values: '1x10' }
      - { series: 'triptych_problems{job="triptych", instance="a1", kind="stuck-change"}', values: '1x10' }
      - { series: 'triptych_problems{job="triptych", instance="b1", kind="stuck-change"}', values: '1x10' }
      - { series: 'triptych_problems{job="triptych", instance="b1", kind="data-loss"}', values: '1x10' }
      - { series: 'triptych_problems{job="triptych", instance="c1", kind="data-loss"}', values: '1x10' }
    promql_expr_test:
      - expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="FavoritesLost", severity="page"}', value: 1 }
          - { labels: '{alertname="MembershipChangeStuck", severity="page"}', value: 1 }

  - name: backups stop after five hours, and one node has never taken part
    interval: 1m
    input_series:
      - { series: 'triptych_last_backup_timestamp_seconds{job="triptych", instance="a1"}', values: '60+60x299 18000x300' }
      - { series: 'triptych_last_backup_timestamp_seconds{job="triptych", instance="b1"}', values: '60x600' }
      - { series: 'triptych_last_backup_timestamp_seconds{job="triptych", instance="c1"}', values: '0x600' }
    alert_rule_test:
      - { alertname: TriptychBackupOld, eval_time: 7h, exp_alerts: [] }
      - { alertname: TriptychNoBackup, eval_time: 8h, exp_alerts: [] }
      - alertname: TriptychBackupOld
        eval_time: 8h
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: The last complete backup is 3h 0m 0s old
              description: Run "triptych backup schedule" to see why, or check the process that takes your backups.
              runbook: docs/reference/monitoring.md#tickets

  - name: no backup has ever completed
    interval: 1m
    input_series:
      - { series: 'triptych_last_backup_timestamp_seconds{job="triptych", instance="a1"}', values: '0x600' }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertname=~".*Backup.*", alertstate="firing"})', eval_time: 5h, exp_samples: [] }
      - expr: 'count by (alertname) (ALERTS{alertname=~".*Backup.*", alertstate="firing"})'
        eval_time: 7h
        exp_samples: [{ labels: '{alertname="TriptychNoBackup"}', value: 1 }]

  - name: a watermark stops at minute 10, another never exists, and a joining region has none yet
    interval: 1m
    input_series:
      - { series: 'triptych_region_serving{job="triptych", instance="a1", region="eu"}', values: '1x30' }
      - { series: 'triptych_region_watermark_timestamp_seconds{job="triptych", instance="a1", region="eu", linked_region="us"}', values: '0+60x10 600x20' }
      - { series: 'triptych_region_watermark_timestamp_seconds{job="triptych", instance="b1", region="eu", linked_region="us"}', values: '0x30' }
      - { series: 'triptych_region_watermark_timestamp_seconds{job="triptych", instance="a1", region="eu", linked_region="asia"}', values: '0x30' }
      - { series: 'triptych_region_serving{job="triptych", instance="c1", region="asia"}', values: '0x30' }
      - { series: 'triptych_region_watermark_timestamp_seconds{job="triptych", instance="c1", region="asia", linked_region="eu"}', values: '0x30' }
    promql_expr_test:
      - { expr: 'count(ALERTS{alertname=~"RegionBehind|TriptychNoWatermark", alertstate="firing"})', eval_time: 4m, exp_samples: [] }
      - { expr: 'count(ALERTS{alertname="RegionBehind"})', eval_time: 15m, exp_samples: [] }
      - expr: 'count by (alertname, region, linked_region) (ALERTS{alertname=~"RegionBehind|TriptychNoWatermark", alertstate="firing"})'
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="RegionBehind", region="eu", linked_region="us"}', value: 1 }
          - { labels: '{alertname="TriptychNoWatermark", region="eu", linked_region="asia"}', value: 1 }

  - name: two gateways lose one cache node, and another node is only restarted
    interval: 1m
    input_series:
      - { series: 'triptych_cache_node_up{job="triptych", instance="gateway-a", cache_zone="a", address="a:1"}', values: '1 0x20' }
      - { series: 'triptych_cache_node_up{job="triptych", instance="gateway-b", cache_zone="a", address="a:1"}', values: '1 0x20' }
      - { series: 'triptych_cache_node_up{job="triptych", instance="gateway-a", cache_zone="b", address="b:1"}', values: '1x10 0x3 1x10' }
    promql_expr_test:
      - expr: 'count by (alertname, address) (ALERTS{alertstate="firing", severity="ticket"})'
        eval_time: 13m
        exp_samples: [{ labels: '{alertname="TriptychCacheNodeDown", address="a:1"}', value: 1 }]

  - name: a filling disk raises tickets before its reserve pages
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a1"}', values: '1x200' }
      - { series: 'triptych_disk_free_bytes{job="triptych", instance="a1"}', values: '5000-1x200' }
      - { series: 'triptych_disk_reserve_bytes{job="triptych", instance="a1"}', values: '3000+1x200' }
      - { series: 'triptych_problems{job="triptych", instance="a1", kind="disk-low"}', values: '1x100 0x100' }
      - { series: 'triptych_problems{job="triptych", instance="a1", kind="disk-reserve"}', values: '0x100 1x100' }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 90m
        exp_samples:
          - { labels: '{alertname="TriptychDiskFillsUp"}', value: 1 }
          - { labels: '{alertname="TriptychProblem"}', value: 1 }
      - expr: 'count by (alertname) (ALERTS{alertstate="firing", severity="page"})'
        eval_time: 105m
        exp_samples: [{ labels: '{alertname="DiskAtReserve"}', value: 1 }]

  - name: a scheduled backup raises a ticket after several failures, although each node reports it only briefly
    interval: 1m
    input_series:
      - { series: 'triptych_problems{job="triptych", instance="a1", kind="backup"}', values: '0 1 0x10 1 0 0 1 0 0 1 0x9' }
      - { series: 'triptych_problems{job="triptych", instance="b1", kind="backup"}', values: '0 0 0x10 0 1 0 0 1 0 0 0x9' }
      - { series: 'triptych_problems{job="triptych", instance="c1", kind="backup"}', values: '0 0 0x10 0 0 1 0 0 1 0 0x9' }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertname="TriptychBackupFails", alertstate="firing"}[12m])', eval_time: 12m, exp_samples: [] }
      - expr: 'count(ALERTS{alertname="TriptychBackupFails", alertstate="firing"})'
        eval_time: 19m
        exp_samples: [{ labels: '{}', value: 1 }]

  - name: each ticket
    interval: 1m
    input_series:
      - { series: 'up{job="triptych", instance="a1"}', values: '1x600' }
      - { series: 'triptych_http_internal_errors_total{job="triptych", instance="gateway-a"}', values: '0+1x600' }
      - { series: 'triptych_checkpoint_failures_total{job="triptych", instance="a1"}', values: '0+1x600' }
      - { series: 'triptych_disk_free_bytes{job="triptych", instance="a1"}', values: '1000000000-1000000x600' }
      - { series: 'triptych_backup_behind{job="triptych", instance="supervisor", to="/backup"}', values: '1x600' }
      - { series: 'triptych_damaged_rows{job="triptych", instance="a1"}', values: '2x600' }
      - { series: 'triptych_hints_dropped_total{job="triptych", instance="a1"}', values: '0+1x600' }
      - { series: 'triptych_worker_restarts_total{job="triptych", instance="a1", worker="2"}', values: '0+1x600' }
      - { series: 'triptych_membership_strangers{job="triptych", instance="a1"}', values: '1x600' }
      - { series: 'triptych_problems{job="triptych", instance="gateway-a", kind="secret"}', values: '1x600' }
      - { series: 'triptych_problems{job="triptych", instance="shop-1", kind="limit"}', values: '1x600' }
      - { series: 'triptych_problems{job="triptych", instance="a1", kind="handshake"}', values: '0x600' }
      - { series: 'triptych_tls_certificate_expiry_timestamp_seconds{job="triptych", instance="a1"}', values: '2000000x600' }
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing", severity="ticket"})'
        eval_time: 9h
        exp_samples:
          - { labels: '{alertname="TriptychInternalErrors", instance="gateway-a"}', value: 1 }
          - { labels: '{alertname="TriptychCheckpointsFail", instance="a1"}', value: 1 }
          - { labels: '{alertname="TriptychDiskFillsUp", instance="a1"}', value: 1 }
          - { labels: '{alertname="TriptychBackupBehind", instance="supervisor"}', value: 1 }
          - { labels: '{alertname="TriptychDamagedRows", instance="a1"}', value: 1 }
          - { labels: '{alertname="TriptychHintsDropped", instance="a1"}', value: 1 }
          - { labels: '{alertname="TriptychWorkerRestarts", instance="a1"}', value: 1 }
          - { labels: '{alertname="TriptychStrangers", instance="a1"}', value: 1 }
          - { labels: '{alertname="TriptychProblem", instance="gateway-a"}', value: 1 }
          - { labels: '{alertname="TriptychLimitWaiting", instance="shop-1"}', value: 1 }
          - { labels: '{alertname="TriptychCertificate", instance="a1"}', value: 1 }

  - name: only the host whose clock differs from the others raises a ticket, even if Prometheus has another time
    interval: 1m
    input_series:
      - { series: 'triptych_clock_seconds{job="triptych", instance="a1"}', values: '1000+60x30' }
      - { series: 'triptych_clock_seconds{job="triptych", instance="b1"}', values: '1002+60x30' }
      - { series: 'triptych_clock_seconds{job="triptych", instance="c1"}', values: '700+60x30' }
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing", severity="ticket"})'
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="TriptychClockOffset", instance="c1"}', value: 1 }

  - name: a follower that stays behind raises one ticket
    interval: 1m
    input_series:
      - { series: 'triptych_follower_lag_seconds{job="triptych", instance="a1", list="cart", follower="stuck"}', values: '0+60x40' }
      - { series: 'triptych_follower_lag_seconds{job="triptych", instance="b1", list="cart", follower="stuck"}', values: '0+60x40' }
      - { series: 'triptych_follower_lag_seconds{job="triptych", instance="a1", list="cart", follower="current"}', values: '1x40' }
    promql_expr_test:
      - expr: 'count by (follower) (ALERTS{alertstate="firing", alertname="TriptychFollowerBehind"})'
        eval_time: 35m
        exp_samples:
          - { labels: '{follower="stuck"}', value: 1 }
