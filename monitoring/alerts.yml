# Prometheus alerting rules. The scrape job must be named triptych; see docs/operate/monitoring.md.
#
# Alerts with `severity: page` need immediate action: requests are failing, data may be lost, or one more failure could cause an
# outage. Each cause raises at most one of them. Alerts with `severity: ticket` can wait until working hours.
groups:
  - name: triptych
    rules:
      # The process behind each target. A target that is down keeps its last one.
      - record: triptych:target_process
        expr: |
          max by (instance, node) (triptych_process_info{job="triptych", node!~".+-w[0-9]+"})
            or on (instance) (triptych:target_process and on (instance) up{job="triptych"} == 0)

      # The targets that are down, except those that an operator has removed from the cluster.
      - record: triptych:target_down
        expr: up{job="triptych"} == 0 unless on (instance) (triptych:target_process and on (node) triptych_removed_process)

      - alert: FavoritesFailing
        expr: |
          sum(rate(triptych_http_requests_total{status=~"5..", route=~"(.*/:userId/.*)?"}[5m]))
            / sum(rate(triptych_http_requests_total{route=~"(.*/:userId/.*)?"}[5m])) > 0.01
        for: 2m
        labels:
          severity: page
        annotations:
          summary: '{{ $value | humanizePercentage }} of list requests are failing'
          description: >-
            {{ with query "triptych:target_down" | sortByLabel "instance" }}Start {{ range $at, $one := . }}{{ if $at }}, {{ end }}{{ $one.Labels.instance }}{{ end }}.
            {{- else }}All processes are up. If triptych_admission_refused_total is rising, the cluster is overloaded: add store nodes or gateways.
            Otherwise, check for unreachable store nodes and full disks.{{ end }}
          runbook: docs/operate/monitoring.md#favoritesfailing

      - alert: FavoritesAtRisk
        expr: |
          count(
            triptych:target_down
            or triptych_store_node_reachable == 0
            or triptych_storage_open == 0
            or triptych_slots_without_vote > 0
            or absent(up{job="triptych"})
          ) > 0
        for: 2m
        labels:
          severity: page
        annotations:
          summary: Redundancy is reduced, and another failure could cause an outage
          description: >-
            {{ with query "triptych:target_down" | sortByLabel "instance" }}Start {{ range $at, $one := . }}{{ if $at }}, {{ end }}{{ $one.Labels.instance }}{{ end }}.
            {{- else }}{{ with query "triptych_storage_open == 0" | sortByLabel "instance" }}Free space on the disk of {{ range $at, $one := . }}{{ if $at }}, {{ end }}{{ $one.Labels.instance }}{{ end }}, or replace it.
            {{- else }}{{ with query "triptych_store_node_reachable == 0" | sortByLabel "instance" }}Fix the network: {{ range $at, $one := . }}{{ if $at }}, {{ end }}{{ $one.Labels.instance }} cannot reach {{ $one.Labels.peer }}{{ end }}.
            {{- else }}{{ with query "triptych_slots_without_vote > 0" | sortByLabel "instance" }}Wait for {{ range $at, $one := . }}{{ if $at }}, {{ end }}{{ $one.Labels.instance }}{{ end }} to sync with the other store nodes.
            {{- else }}The Prometheus job triptych has no targets.
            {{- end }}{{ end }}{{ end }}{{ end }} Do not stop any other process until this alert clears.
          runbook: docs/operate/monitoring.md#favoritesatrisk

      - alert: FavoritesLost
        expr: count(triptych_problems{kind=~"data-loss|lost-store"} > 0) > 0
        labels:
          severity: page
        annotations:
          summary: Several replicas lost their data at the same time, so acknowledged writes may have been lost
          description: Run "triptych status". Mount any missing volumes, or restore the lists from a backup.
          runbook: docs/operate/monitoring.md#favoriteslost

      - alert: DiskAtReserve
        expr: count(triptych_problems{kind="disk-reserve"} > 0) > 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: A disk has reached its reserve, and adds fail if a second replica has no room or is down
          description: Remove data, add hosts or enlarge the disks that triptych status names.
          runbook: docs/operate/monitoring.md#diskatreserve

      - alert: MembershipChangeStuck
        expr: count(triptych_problems{kind="stuck-change"} > 0) > 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: A membership change is stuck, and another failure could cause an outage
          description: Start the nodes listed under change.waitingFor in /admin/members, or cancel the change.
          runbook: docs/operate/monitoring.md#membershipchangestuck

      - alert: RegionBehind
        expr: |
          time() - (max by (region, linked_region) (triptych_region_watermark_timestamp_seconds) > 0) > 300
            and on (region) max by (region) (triptych_region_serving) == 1
        labels:
          severity: page
        annotations:
          summary: 'The watermark of {{ $labels.region }} for {{ $labels.linked_region }} is more than five minutes old'
          description: If {{ $labels.linked_region }} is lost now, its writes since the watermark may be lost too. Run "triptych region status".
          runbook: docs/operate/monitoring.md#regionbehind

      - alert: TriptychNoWatermark
        expr: |
          max by (region, linked_region) (triptych_region_watermark_timestamp_seconds) == 0
            and on (region) max by (region) (triptych_region_serving) == 1
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.region }} has had no watermark for {{ $labels.linked_region }} for five minutes'
          description: Read problem and pullProblem in /admin/regions on the store nodes of {{ $labels.region }}. A node needs a complete pull round after it loses data or gains slots. Unlink a region that is permanently lost.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychRemovedTarget
        expr: up{job="triptych"} == 0 unless on (instance) triptych:target_down
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} was removed from the cluster, but is still a target of Prometheus'
          description: Remove the target from the job triptych, and add the host that has replaced it, if any.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychInternalErrors
        expr: increase(triptych_http_internal_errors_total[10m]) > 0
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} returned INTERNAL errors, which indicate a bug'
          description: Search the gateway's log for errors (level 50). Each entry includes the trace id of the request.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychCheckpointsFail
        expr: increase(triptych_checkpoint_failures_total[30m]) > 0
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} has no room for a checkpoint, so its log will grow until the disk is full'
          description: Free some disk space.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychDiskFillsUp
        expr: predict_linear(triptych_disk_free_bytes[6h], 86400) < (predict_linear(triptych_disk_reserve_bytes[6h], 86400) or 0 * triptych_disk_free_bytes)
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: 'The disk of {{ $labels.instance }} will reach its reserve within a day'
          description: Free some disk space, or add store nodes.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychBackupBehind
        expr: triptych_backup_behind == 1
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: 'The backup in {{ $labels.to }} is failing or has fallen behind'
          description: Read the log of the backup process. For a local cluster, "triptych status" shows the reason.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychBackupFails
        # After a failed run, another store node takes over and reports the problem.
        expr: max(max_over_time(triptych_problems{kind="backup"}[2m])) > 0
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: Scheduled backups are failing or overdue
          description: Run "triptych backup schedule" to see why.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychBackupOld
        # Raise the two-hour threshold if you back up less often than once an hour.
        expr: time() - max(triptych_last_backup_timestamp_seconds > 0) > 2 * 3600
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: 'The last complete backup is {{ $value | humanizeDuration }} old'
          description: Run "triptych backup schedule" to see why, or check the process that takes your backups.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychNoBackup
        expr: max(triptych_last_backup_timestamp_seconds) == 0
        for: 6h
        labels:
          severity: ticket
        annotations:
          summary: This cluster has never been backed up
          description: Set up backups. If they are already set up, check their log for errors. A restored cluster needs a new backup location.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychDamagedRows
        expr: triptych_damaged_rows > 0
        for: 30m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} cannot rebuild {{ $value }} damaged rows'
          description: The rebuild needs replicas that are down. Restart those store nodes. If they are permanently lost, see docs/operate/recovery.md#a-row-stays-damaged.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychHintsDropped
        expr: increase(triptych_hints_dropped_total[1h]) > 0
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} dropped hints because another store node has been down for too long'
          description: Restart or replace the node that is down. Anti-entropy will repair its lists, but more slowly than hints would.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychWorkerRestarts
        expr: increase(triptych_worker_restarts_total[30m]) > 2
        labels:
          severity: ticket
        annotations:
          summary: 'Worker {{ $labels.worker }} of {{ $labels.instance }} keeps crashing or hanging'
          description: Search the log of the host for "a worker has exited".
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychCacheNodeDown
        expr: min by (cache_zone, address) (triptych_cache_node_up) == 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: 'A gateway cannot use the cache node {{ $labels.address }} in {{ $labels.cache_zone }}'
          description: Restart the node, or remove it from the setting cache-nodes. lastFailure under cache in a gateway's /admin/state gives the reason.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychStrangers
        expr: triptych_membership_strangers > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} is ignoring {{ $value }} store nodes that have a different TRIPTYCH_MEMBERS'
          description: Both sides list each other under gossip.strangers in /admin/members. Find the nodes whose list is wrong, move their data directories aside, and restart them with the correct list.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychProblem
        expr: triptych_problems{kind=~"access|certificate|checkpoint|copy|disk-low|handshake|migration|mtu|purge|quarantine|secret|signing-keys"} > 0
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} has a {{ $labels.kind }} problem'
          description: For details, see the log of the process, or "problems" in its /admin/state.
          runbook: docs/reference/monitoring.md#problems

      - alert: TriptychLimitWaiting
        expr: triptych_problems{kind="limit"} > 0
        for: 30m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} declares a stricter limit than its list applies'
          description: The list keeps its items until you run "triptych lists tighten". "triptych status" prints the whole command.
          runbook: docs/reference/monitoring.md#problems

      - alert: TriptychClockOffset
        expr: |
          abs(triptych_clock_seconds - timestamp(triptych_clock_seconds)
            - scalar(quantile(0.5, triptych_clock_seconds - timestamp(triptych_clock_seconds)))) > 5
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: 'The clock of {{ $labels.instance }} differs from the other hosts by {{ $value | humanizeDuration }}'
          description: Synchronize the clock with NTP. Until then, dates and the order of new items can be wrong.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychCertificate
        expr: triptych_tls_certificate_expiry_timestamp_seconds - time() < 30 * 86400 or triptych_tls_renewal_failed == 1
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: 'The certificate of {{ $labels.instance }} expires within 30 days, or its replacement failed to load'
          description: Hosts and pods renew their own certificates, so fix the cause that the log gives after "cannot update the certificates". To renew all of them now, run "triptych rotate ca". With certificate files, run "triptych certificates" and copy the renewed folders. If new files failed to load, tls.failure in /admin/state gives the reason.
          runbook: docs/reference/monitoring.md#tickets

      - alert: TriptychFollowerBehind
        expr: max by (application, list, follower) (triptych_follower_lag_seconds) > 900
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: 'The follower {{ $labels.follower }} of {{ $labels.list }} is {{ $value | humanizeDuration }} behind'
          description: Check that the application is running, and search its log for "a follower failed". A first pass over many owners also causes this. If the follower was removed or renamed, run `triptych lists unfollow`.
          runbook: docs/reference/monitoring.md#tickets
