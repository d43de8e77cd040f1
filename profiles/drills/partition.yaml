name: partition
description: >-
  In a three-node cluster, the work queue's leader is partitioned from the other nodes, while
  clients still reach all of them. The drill passes if the majority elects a new leader and
  continues, publishes to the minority get a response once the partition heals, and nothing is lost,
  applied twice or parked.

load: {rate: 500, warmup: 1s, duration: 20s, publishers: 3, shed_after: 60s}
workers: {count: 3, prefetch: 50, concurrency: 8, ack_batch: 16}
topology: {nodes: 3, delivery_limit: -1}
faults:
  - {kind: broker.partition, from: 5s, for: 6s}
thresholds:
  - faults.0.evidence.nodes_missing>=1
  - faults.0.evidence.leader_changes==1
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
