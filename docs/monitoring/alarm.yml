groups:
  - name: edge-kv
    interval: 10s
    rules:
      - alert: EdgeKvAlarm
        # No `for`: the Worker has already waited out transient failures.
        expr: edge_kv_alarm > 0 or max_over_time(up{job="edge-kv"}[1m]) == 0
        annotations:
          summary: '{{ or $labels.cause "no answer" }} {{ $labels.pattern }}{{ $labels.topic }} {{ $labels.group }}'
          description: Look up the cause in docs/on-call.md of edge-kv-patterns.
      - alert: EdgeKvDeadLetters
        # Covers every group. One with alertOnDeadLetters raises EdgeKvAlarm too, and sooner.
        expr: edge_kv_group_dead > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.topic }} {{ $labels.group }} has {{ $value }} dead letters'
          description: Fix the handler, then redrive or discard them.
