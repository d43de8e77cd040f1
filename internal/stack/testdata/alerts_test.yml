# Unit tests of compose/alerts.yml for promtool: each alert with the traffic that sets it off, and with traffic that must not.
rule_files:
  - alerts.yml
evaluation_interval: 1s
tests:
  - name: a parked message fires, and clears 15 s after the last
    interval: 1s
    input_series:
      - series: spillway_parked_total{run_id="a",profile="steady",broker="jetstream",reason="bad-json"}
        values: 0x10 2x60
      - series: spillway_parked_total{run_id="b",profile="steady",broker="rabbitmq",reason="bad-json"}
        values: 0x70
    alert_rule_test:
      - alertname: SpillwayMessageParked
        eval_time: 10s
        exp_alerts: []
      - alertname: SpillwayMessageParked
        eval_time: 12s
        exp_alerts:
          - exp_labels: {severity: warning, run_id: a, profile: steady, broker: jetstream, reason: bad-json}
            exp_annotations:
              summary: Messages were parked (bad-json)
              description: >-
                Run a of profile steady has given up on messages. Check their x-last-error header,
                fix the cause, and replay them with `spillway redrive`.
      - alertname: SpillwayMessageParked
        eval_time: 27s
        exp_alerts: []

  - name: copies that are refused fire; confirmed ones, and those whose connection went, do not
    interval: 1s
    input_series:
      - series: spillway_worker_publish_outcomes_total{run_id="a",profile="steady",broker="jetstream",outcome="returned"}
        values: 0x5 1+1x5 6x60
      - series: spillway_worker_publish_outcomes_total{run_id="a",profile="steady",broker="jetstream",outcome="confirmed"}
        values: 0+5x70
      - series: spillway_worker_publish_outcomes_total{run_id="a",profile="steady",broker="jetstream",outcome="unknown"}
        values: 0+1x70
    alert_rule_test:
      - alertname: SpillwayDeadLetteringFails
        eval_time: 4s
        exp_alerts: []
      - alertname: SpillwayDeadLetteringFails
        eval_time: 10s
        exp_alerts:
          - exp_labels: {severity: critical, run_id: a, profile: steady, broker: jetstream, outcome: returned}
            exp_annotations:
              summary: Retry or parking publishes are failing (returned)
              description: >-
                Publishes to a retry tier or to the parking queue were returned in run a. Returned means
                unroutable, for example without a binding; nacked means that the queue is full or has no leader. The messages stay unacked
                until their channel closes, and are then redelivered.
      - alertname: SpillwayDeadLetteringFails
        eval_time: 40s
        exp_alerts: []

  - name: an old message fires when it stays, and a short peak does not
    interval: 1s
    input_series:
      - series: spillway_oldest_age_seconds{run_id="a",profile="steady",broker="jetstream",place="unsettled"}
        values: 0+1x90
      - series: spillway_oldest_age_seconds{run_id="b",profile="steady",broker="rabbitmq",place="unsettled"}
        values: 0x60 70x10 0x20
      - series: spillway_oldest_age_seconds{run_id="c",profile="steady",broker="rabbitmq",place="parking"}
        values: 900x90
    alert_rule_test:
      - alertname: SpillwayOldMessages
        eval_time: 70s
        exp_alerts: []
      - alertname: SpillwayOldMessages
        eval_time: 80s
        exp_alerts:
          - exp_labels: {severity: warning, run_id: a, profile: steady, broker: jetstream}
            exp_annotations:
              summary: The oldest unsettled message is 1m 20s old
              description: >-
                Run a has a message that was due that long ago and is neither applied, refused nor parked. The dashboard
                "Run overview" shows where the oldest messages are.

  - name: goodput that does not come back after a fault fires; during the fault, and where it comes back, nothing does
    interval: 1s
    input_series:
      - series: spillway_offered_messages_per_second{run_id="a",profile="steady",broker="jetstream"}
        values: 100x120
      - series: spillway_offered_messages_per_second{run_id="b",profile="steady",broker="rabbitmq"}
        values: 100x120
      - series: spillway_fault_active{run_id="a",profile="steady",broker="jetstream",kind="workers.fail"}
        values: 0x10 1x39 0x70
      - series: spillway_fault_active{run_id="b",profile="steady",broker="rabbitmq",kind="workers.fail"}
        values: 0x10 1x39 0x70
      - series: spillway_retry_returns_total{run_id="a",profile="steady",broker="jetstream"}
        values: 0+300x120
      - series: spillway_retry_returns_total{run_id="b",profile="steady",broker="rabbitmq"}
        values: 0+10x120
      - series: spillway_retry_storm_smoothed_per_second{run_id="a",profile="steady",broker="jetstream"}
        values: 300x40 344.6 300x79
      - series: spillway_handled_total{run_id="a",profile="steady",broker="jetstream",result="applied"}
        values: 0+20x120
      - series: spillway_handled_total{run_id="b",profile="steady",broker="rabbitmq",result="applied"}
        values: 0+100x120
    alert_rule_test:
      - alertname: SpillwayMetastable
        eval_time: 49s
        exp_alerts: []
      - alertname: SpillwayMetastable
        eval_time: 75s
        exp_alerts: []
      - alertname: SpillwayMetastable
        eval_time: 90s
        exp_alerts:
          - exp_labels: {severity: critical, run_id: a, profile: steady, broker: jetstream}
            exp_annotations:
              summary: Throughput has not recovered after a fault (20% of the offered rate)
              description: >-
                No fault is active in run a, but messages still fail and retry faster than they are applied. The retry storm
                size is 344.6 returns/s so far. Shed load, or open the breaker by hand, until the retry tiers are empty.
