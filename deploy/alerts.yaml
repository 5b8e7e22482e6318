# Alerting rules for Prometheus, which scrapes /metrics at the HTTP port of each node. The rules tell clusters apart by
# the `job` label, so give each cluster a job of its own. docs/operating/monitoring.md has a runbook entry for each
# alert.
groups:
  - name: quorate-availability
    rules:
      # This rule finds a cluster by the metrics that it used to report, so that it works whatever you have named the
      # job.
      - alert: QuorateClusterDown
        expr: count by (job) (last_over_time(quorate_service_up[1d])) unless on (job) quorate_service_up
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus reaches no member of {{ $labels.job }}"
      # The best-connected member decides, so that one isolated member does not report an outage of the whole cluster.
      - alert: QuorateNoQuorum
        expr: max by (job, group) (quorate_group_reachable_voters / quorate_group_voters) <= 0.5
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.group }} in {{ $labels.job }} accepts no writes, because no member reaches a majority of the voters"
      - alert: QuorateNoLeader
        expr: max by (job, group) (quorate_group_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.group }} in {{ $labels.job }} accepts no writes, because it has no leader"
      # The other members' view also covers a pod that no longer exists, for which Prometheus has no target. The delay
      # is longer than an ordinary restart.
      - alert: QuorateMemberDown
        expr: max by (job, peer) (quorate_peer_up) == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "no other member of {{ $labels.job }} can connect to {{ $labels.peer }}"
      # While the group has no leader at all, QuorateNoLeader already says so for all members.
      - alert: QuorateMemberNotServing
        expr: quorate_group_serving == 0 and on (job, group) quorate_group_has_leader == 1
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} runs, but cannot serve {{ $labels.group }}; its /health says why"
      # A rolling restart of five members can move the leadership five times.
      - alert: QuorateFrequentElections
        expr: max by (job, group) (increase(quorate_group_leader_changes_total[15m])) >= 6
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }} in {{ $labels.job }} keeps changing its leader"
      # These limits are a fifth of the default election timeout for the median, and all of it for the 99th percentile.
      - alert: QuorateDiskSlow
        expr: >-
          histogram_quantile(0.5, rate(quorate_log_sync_duration_seconds_bucket[5m])) > 0.1
          or histogram_quantile(0.99, rate(quorate_log_sync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanizeDuration }} to sync its log"
      # The window suits one backup a day. The second line spares a cluster that is younger than the window.
      - alert: QuorateBackupOld
        expr: >-
          sum by (job) (increase(quorate_backups_total[26h])) == 0
          and on (job) last_over_time(quorate_backups_total[1d] offset 26h)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has not been backed up for more than a day"

  - name: quorate
    rules:
      - alert: QuorateServiceFailed
        expr: quorate_service_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.service }} has failed on {{ $labels.instance }}; quorate status shows why"
      - alert: QuorateStateDiffers
        expr: quorate_group_differs == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} serves no client of {{ $labels.group }}, since its state differs"
      - alert: QuorateStateDiscarded
        expr: quorate_events_total{type="discarded"} > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has discarded its state of {{ $labels.group }} since its start; its log says why"
      - alert: QuorateBlockRejected
        expr: quorate_events_total{group="ethereum",type="invalid"} > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has rejected a block since its start: a validator is faulty, or releases differ"
      - alert: QuorateSettingsDiffer
        expr: quorate_setting_differences > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} and another member have different settings; quorate status names them"
      - alert: QuorateUpgradeUnfinished
        expr: quorate_group_supported_version > quorate_group_version
        for: 1d
        labels: { severity: info }
        annotations:
          summary: "new features of {{ $labels.group }} are off until all members are upgraded"
      - alert: QuorateDamageUnrepaired
        expr: quorate_values_unavailable > 0 or quorate_scrub_damaged_files > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has damaged data that it cannot repair; quorate doctor names it"
      - alert: QuorateDiskDamagesData
        expr: quorate_events_total{type="valueDamaged"} > 0 or quorate_scrub_found_files_total > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found damaged data since its start: check its disk"
      - alert: QuorateClockWrong
        expr: abs(quorate_clock_offset_seconds) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the clock of {{ $labels.member }} differs from the others by {{ $value }} s"
      - alert: QuorateCertificateExpires
        expr: quorate_certificate_near_end == 1
        labels: { severity: warning }
        annotations:
          summary: "a certificate of {{ $labels.instance }} for {{ $labels.use }} expires soon; quorate doctor names it"
      - alert: QuorateQuotaNearlyUsed
        expr: quorate_state_bytes > 0.8 * quorate_state_quota_bytes or quorate_state_memory_bytes > 0.8 * quorate_state_memory_quota_bytes
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }} on {{ $labels.instance }} has used 80 % of a quota; quorate doctor shows which"
      - alert: QuorateDiskNearlyFull
        expr: quorate_disk_free_bytes < quorate_disk_needed_bytes
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has too little free disk space, and stops when the disk is full; quorate doctor says how much it needs"
      - alert: QuorateMemoryNearlyUsed
        expr: quorate_memory_used_bytes > 0.85 * quorate_memory_limit_bytes
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses more than 85 % of its memory limit, at which the system kills it"
