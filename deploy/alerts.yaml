# Rules for Prometheus, which scrapes /metrics at the HTTP port of each node. Give each cluster a job of its own.
groups:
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
