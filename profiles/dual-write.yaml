# A mistake: this run fails on purpose. Mend it with --set publish.mode=outbox.
name: dual-write
description: >-
  The dual write, a mistake: the producer commits an order and then publishes its event. It crashes
  between the two steps for 5% of the orders, which never get their event. The broker has lost
  nothing, and no queue shows the gap. With publish.mode=outbox, the same crashes do no harm.

load: {rate: 100, duration: 6s}
publish: {mode: db-first, kill_share: 0.05}
expect: {busy_machine: true}   # only the counts matter
