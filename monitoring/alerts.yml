# Alerts for Prometheus. They expect the scrape job to be called triptych: docs/MONITORING.md.
#
# severity: page wakes somebody up, at most once for each cause: favorites fail or may be lost, or the next loss could make them fail.
# severity: ticket can wait until the morning.
groups:
  - name: triptych
    rules:
      - alert: FavoritesFailing
        expr: |
          sum(rate(triptych_http_requests_total{status=~"5..", route=~"(/v1/users/:userId/favorites.*)?"}[5m]))
            / sum(rate(triptych_http_requests_total{route=~"(/v1/users/:userId/favorites.*)?"}[5m])) > 0.01
        for: 2m
        labels:
          severity: page
        annotations:
          summary: 'The favorites queue fails {{ $value | humanizePercentage }} of its requests'
          description: >-
            {{ with query "up{job=\"triptych\"} == 0" | sortByLabel "instance" }}Start {{ range $at, $one := . }}{{ if $at }}, {{ end }}{{ $one.Labels.instance }}{{ end }}.
            {{- else }}All processes answer. If triptych_admission_refused_total grows, the cluster is overloaded: add store nodes or gateways.
            Otherwise look for store nodes that the gateways do not reach, and for full disks.{{ end }}
          runbook: docs/MONITORING.md#favoritesfailing

      - alert: FavoritesAtRisk
        expr: |
          count(
            up{job="triptych"} == 0
            or triptych_store_node_reachable == 0
            or triptych_storage_open == 0
            or triptych_slots_without_vote > 0
            or absent(up{job="triptych"})
          ) > 0
        for: 2m
        labels:
          severity: page
        annotations:
          summary: The favorites queue works, but the next loss could stop it
          description: >-
            {{ with query "up{job=\"triptych\"} == 0" | sortByLabel "instance" }}Start {{ range $at, $one := . }}{{ if $at }}, {{ end }}{{ $one.Labels.instance }}{{ end }}.
            {{- else }}{{ with query "triptych_storage_open == 0" | sortByLabel "instance" }}Free space on the disk of {{ range $at, $one := . }}{{ if $at }}, {{ end }}{{ $one.Labels.instance }}{{ end }}, or replace it.
            {{- else }}{{ with query "triptych_store_node_reachable == 0" | sortByLabel "instance" }}Mend the network: {{ range $at, $one := . }}{{ if $at }}, {{ end }}{{ $one.Labels.instance }} does not reach {{ $one.Labels.peer }}{{ end }}.
            {{- else }}{{ with query "triptych_slots_without_vote > 0" | sortByLabel "instance" }}Wait for {{ range $at, $one := . }}{{ if $at }}, {{ end }}{{ $one.Labels.instance }}{{ end }} to sync with the other store nodes.
            {{- else }}Prometheus has no targets in its job triptych.
            {{- end }}{{ end }}{{ end }}{{ end }} Until then take nothing else down.
          runbook: docs/MONITORING.md#favoritesatrisk

      - alert: FavoritesLost
        expr: count(triptych_problems{kind="data-loss"} > 0) > 0
        labels:
          severity: page
        annotations:
          summary: Several replicas lost their data at the same time, so acknowledged writes may be lost
          description: Repair the tables from a backup. problems in /admin/state of the store nodes has the details.
          runbook: docs/MONITORING.md#favoriteslost

      - alert: MembershipChangeStuck
        expr: count(triptych_problems{kind="stuck-change"} > 0) > 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: A membership change makes no progress, so the next failure could stop the favorites queue
          description: Start the nodes that change.waitingFor in /admin/members names, or cancel the change.
          runbook: docs/MONITORING.md#membershipchangestuck

      - alert: TriptychInternalErrors
        expr: increase(triptych_http_internal_errors_total[10m]) > 0
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} has answered with INTERNAL, which is a bug'
          description: Search its log for level 50. Each line has the trace id of its request.
          runbook: docs/MONITORING.md#tickets

      - alert: TriptychCheckpointsFail
        expr: increase(triptych_checkpoint_failures_total[30m]) > 0
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} has no room for a checkpoint, and its log grows until the disk is full'
          description: Free space on its disk.
          runbook: docs/MONITORING.md#tickets

      - alert: TriptychDiskFillsUp
        expr: predict_linear(triptych_disk_free_bytes[6h], 86400) < 0
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: 'The disk of {{ $labels.instance }} will be full within a day'
          description: Free space on its disk, or add store nodes.
          runbook: docs/MONITORING.md#tickets

      - alert: TriptychBackupBehind
        expr: triptych_backup_behind == 1
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: 'The backup in {{ $labels.to }} fails or has fallen behind'
          description: Run "npm run cluster -- status", which says why.
          runbook: docs/MONITORING.md#tickets

      - alert: TriptychBackupOld
        # Raise the two-hour threshold if you back up less often than once an hour.
        expr: time() - max(triptych_last_backup_timestamp_seconds > 0) > 2 * 3600
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: 'The last complete backup is {{ $value | humanizeDuration }} old'
          description: Check that the timer, the CronJob or the process that makes backups still runs, and read its log.
          runbook: docs/MONITORING.md#tickets

      - alert: TriptychNoBackup
        expr: max(triptych_last_backup_timestamp_seconds) == 0
        for: 6h
        labels:
          severity: ticket
        annotations:
          summary: This cluster has never been backed up
          description: Set up backups, or read the log of those that fail. A restored cluster needs a new backup location.
          runbook: docs/MONITORING.md#tickets

      - alert: TriptychDamagedRows
        expr: triptych_damaged_rows > 0
        for: 30m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} cannot rebuild {{ $value }} damaged rows'
          description: They wait for replicas that are away. Bring those back.
          runbook: docs/MONITORING.md#tickets

      - alert: TriptychHintsDropped
        expr: increase(triptych_hints_dropped_total[1h]) > 0
        labels:
          severity: ticket
        annotations:
          summary: 'A store node is away for longer than {{ $labels.instance }} can store its writes'
          description: Bring it back, or replace it. Anti-entropy repairs its lists after its return, which takes longer.
          runbook: docs/MONITORING.md#tickets

      - alert: TriptychStrangers
        expr: triptych_membership_strangers > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $value }} store nodes have another TRIPTYCH_MEMBERS than {{ $labels.instance }}, and take no part'
          description: Start them with the right list on an empty directory. /admin/members names them.
          runbook: docs/MONITORING.md#tickets

      - alert: TriptychProblem
        expr: triptych_problems{kind=~"certificate|handshake|secret"} > 0
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: '{{ $labels.instance }} has a {{ $labels.kind }} problem'
          description: Its log and problems in its /admin/state say what is wrong.
          runbook: docs/MONITORING.md#problems

      - alert: TriptychCertificate
        expr: triptych_tls_certificate_expiry_timestamp_seconds - time() < 30 * 86400 or triptych_tls_renewal_failed == 1
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: 'The certificate of {{ $labels.instance }} expires within a month, or its renewal cannot be used'
          description: Run "npm run certificates" again, and copy the folders. tls.failure in /admin/state says why files cannot be used.
          runbook: docs/MONITORING.md#tickets
