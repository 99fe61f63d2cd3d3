groups:
  - name: edge-kv
    interval: 10s
    rules:
      - alert: EdgeKvAlarm
        # No `for`: the Worker has already waited out transient failures.
        expr: edge_kv_alarm > 0 or max_over_time(up{job="edge-kv"}[1m]) == 0
        annotations:
          summary: '{{ or $labels.cause "no answer" }} {{ $labels.pattern }}{{ $labels.topic }} {{ $labels.group }}{{ with $labels.tenant }} (tenant {{ . }}){{ end }}'
          description: Look up the cause in docs/on-call.md of edge-kv-patterns.
      - alert: EdgeKvDeadLetters
        # Covers only the topics that have gauges, which are retained for about 200 topics and stores in all. For a group
        # that must not be missed, set alertOnDeadLetters, which raises EdgeKvAlarm.
        expr: edge_kv_group_dead > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.topic }} {{ $labels.group }} (tenant {{ $labels.tenant }}) has {{ $value }} dead letters"
          description: Fix the handler, then redrive or discard them.
