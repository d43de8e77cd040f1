# Alert rules for spillway. The first two matter most: a parked message needs an operator, and if
# dead-lettering fails, failed messages have nowhere to go. Both resolve 15 s after the last such message.
#
# The ranges suit a scrape interval of 1 to 5 s, as in docs/guides/monitoring.md. For a longer interval, set them to
# four times the interval.
groups:
  - name: spillway
    rules:
      - alert: SpillwayMessageParked
        expr: sum by (run_id, profile, broker, reason) (increase(spillway_parked_total[15s])) > 0
        labels:
          severity: warning
        annotations:
          summary: Messages were parked ({{ $labels.reason }})
          description: >-
            Run {{ $labels.run_id }} of profile {{ $labels.profile }} has given up on messages. Check their x-last-error header,
            fix the cause, and replay them with `spillway redrive`.
      - alert: SpillwayDeadLetteringFails
        expr: sum by (run_id, profile, broker, outcome) (increase(spillway_worker_publish_outcomes_total{outcome=~"returned|nacked"}[15s])) > 0
        labels:
          severity: critical
        annotations:
          summary: Retry or parking publishes are failing ({{ $labels.outcome }})
          description: >-
            Publishes to a retry tier or to the parking queue were {{ $labels.outcome }} in run {{ $labels.run_id }}. Returned means
            unroutable, for example without a binding; nacked means that the queue is full or has no leader. The messages stay unacked
            until their channel closes, and are then redelivered.
      - alert: SpillwayOldMessages
        expr: max by (run_id, profile, broker) (spillway_oldest_age_seconds{place="unsettled"}) > 60
        for: 15s
        labels:
          severity: warning
        annotations:
          summary: The oldest unsettled message is {{ $value | humanizeDuration }} old
          description: >-
            Run {{ $labels.run_id }} has a message that was due that long ago and is neither applied, refused nor parked. The dashboard
            "Run overview" shows where the oldest messages are.
      # The fault is gone, load is offered, and throughput does not recover: retries alone keep the workers busy.
      - alert: SpillwayMetastable
        expr: |
          sum by (run_id, profile, broker) (rate(spillway_handled_total{result=~"applied|refused|ignored|permanent"}[10s]))
            / on (run_id, profile, broker) sum by (run_id, profile, broker) (spillway_offered_messages_per_second > 0) < 0.9
          and on (run_id, profile, broker) max by (run_id, profile, broker) (spillway_fault_active) == 0
          and on (run_id, profile, broker) max by (run_id, profile, broker) (max_over_time(spillway_fault_active[15m])) == 1
          and on (run_id, profile, broker) sum by (run_id, profile, broker) (rate(spillway_retry_returns_total[10s])) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Throughput has not recovered after a fault ({{ $value | humanizePercentage }} of the offered rate)
          description: >-
            No fault is active in run {{ $labels.run_id }}, but messages still fail and retry faster than they are applied. The retry storm
            size is {{ with printf "max(max_over_time(spillway_retry_storm_smoothed_per_second{run_id=%q}[1d]))" $labels.run_id | query }}{{ . | first | value | printf "%.1f" }} returns/s{{ else }}unknown{{ end }} so far.
            Shed load, or open the breaker by hand, until the retry tiers are empty.
