# A run without a bottleneck, into which make lab STUDY=bottlenecks injects one bottleneck at a time.
name: bottleneck
load: {rate: 100, duration: 4s, arrivals: poisson}
topology: {tiers: [100ms], jitter: false}
expect: {busy_machine: true}  # the answer allows for a busy machine by itself
