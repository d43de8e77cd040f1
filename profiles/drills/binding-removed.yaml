name: binding-removed
description: >-
  The bindings of the retry tiers are removed under load while 20% of attempts fail. The broker
  returns the retry copies, and the originals stay unacked. The drill passes if the workers
  republish with backoff without losing their connections, and every message is applied once the
  bindings are restored.

load: {rate: 300, warmup: 1s, duration: 12s}
workers: {count: 2, prefetch: 200, concurrency: 64, ack_batch: 16, fail: {transient: 0.2}}
retry: {attempts: 50, unknown_attempts: 50}
topology: {tiers: [100ms, 300ms]}
faults:
  - {kind: topology.binding-removed, binding: retry, from: 2s, for: 4s}
thresholds:
  - faults.0.evidence.copies_refused>=10
  - faults.0.evidence.copies_refused<=5000   # the workers back off instead of republishing in a hot loop
  - signals.reconnects==0
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
