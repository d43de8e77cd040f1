name: leader-loss
description: >-
  In a three-node cluster, the work queue's leader is killed (SIGKILL) under load and restarted. The
  drill passes if another node takes over, publishing stalls for less than 10 s, and nothing is lost
  or parked. Publishers and workers are spread over all nodes, so some lose their connections.
  silent_seconds reports the length of the stall.

load: {rate: 500, warmup: 1s, duration: 20s, publishers: 3, shed_after: 60s}
workers: {count: 3, prefetch: 50, concurrency: 8, ack_batch: 16, heartbeat: 2s}
topology: {nodes: 3, delivery_limit: -1}
faults:
  - {kind: broker.leader-loss, from: 5s, for: 5s}
thresholds:
  - faults.0.evidence.nodes_missing>=1
  - faults.0.evidence.leader_changes==1
  - faults.0.evidence.silent_seconds<10
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
