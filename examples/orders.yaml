# A handler as monitoring shows it, for the built-in workers. See docs/guides/tune.md.
name: orders
load: {rate: 50, duration: 30s, arrivals: poisson}
workers:
  count: 4
  concurrency: 4
  service: {p50: 40ms, p99: 900ms, max: 2s}
retry: {attempts: 4}
topology: {tiers: [5s, 30s, 5m]}
network: {broker_delay: 2ms}
expect: {busy_machine: true}
