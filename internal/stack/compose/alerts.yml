# What is worth waking somebody for. The first two are the ones that matter: a message that came to parking needs a person,
# and when dead-lettering itself does not work, messages that fail have nowhere to go.
#
# The ranges fit a scrape interval of 1 to 5 s, as docs/grafana.md sets it up; for a slower one make them four times as long
# as the interval. Both clear by themselves, 15 s after the last such message.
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
            Run {{ $labels.run_id }} of profile {{ $labels.profile }} has given up on messages. Look at what they say in
            x-last-error, mend the cause, and bring them back with `spillway redrive`.
      - alert: SpillwayDeadLetteringFails
        expr: sum by (run_id, profile, broker, outcome) (increase(spillway_worker_publish_outcomes_total{outcome=~"returned|nacked"}[15s])) > 0
        labels:
          severity: critical
        annotations:
          summary: Retries or parkings find no place ({{ $labels.outcome }})
          description: >-
            Publishes to a retry tier or to the parking lot were {{ $labels.outcome }} in run {{ $labels.run_id }}. Returned means
            that no queue takes them, as without a binding; nacked that the queue is full or has no leader. The messages stay unacked
            until their channel ends, and then come again.
      - alert: SpillwayOldMessages
        expr: max by (run_id, profile, broker) (spillway_oldest_age_seconds{place="unsettled"}) > 60
        for: 15s
        labels:
          severity: warning
        annotations:
          summary: The oldest unsettled message is {{ $value | humanizeDuration }} old
          description: >-
            Run {{ $labels.run_id }} has a message that was due that long ago and is neither applied, refused nor parked. The board
            "Run overview" says in which place the oldest ones lie.
      # The fault is gone, load is offered, and goodput does not come back: retries alone keep the workers busy.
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
          summary: Goodput does not come back after a fault ({{ $value | humanizePercentage }} of what is offered)
          description: >-
            Nothing is broken in run {{ $labels.run_id }} any more, and messages still fail and return faster than they are applied.
            Shed load, or open the breaker by hand, until the retry tiers are empty.
