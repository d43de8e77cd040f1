package main

import "spillway/internal/result"

const bottleneckProfile = "tools/lab/profiles/bottleneck.yaml"

// injectedBottleneck is a bottleneck that is caused deliberately, in three variants (sizes). Each is a
// space-separated list of overrides for bottleneckProfile.
type injectedBottleneck struct {
	name    string
	variant string // tells two cases of one name apart
	sizes   [3]string
	remedy  string // overrides that remove the bottleneck, for when the run's advice names no profile key
}

func (b injectedBottleneck) label() string { return result.Joined("-", b.name, b.variant) }

// injectedBottlenecks are sized so that the limit is half to three quarters of the offered 100 msg/s, which
// keeps the drain short.
var injectedBottlenecks = []injectedBottleneck{
	{name: result.BottleneckPrefetch, sizes: [3]string{
		"workers.count=1 workers.prefetch=1 workers.service.mean=2ms network.broker_delay=12ms",
		"workers.count=1 workers.prefetch=2 workers.service.mean=4ms network.broker_delay=25ms",
		"workers.count=2 workers.prefetch=1 workers.service.mean=10ms network.broker_delay=20ms",
	}},
	{name: result.BottleneckConcurrency, sizes: [3]string{
		"workers.concurrency=2 workers.service.mean=70ms",
		"workers.count=4 workers.concurrency=1 workers.prefetch=10 workers.service.mean=60ms workers.service.distribution=exponential",
		"workers.service.mean=250ms",
	}},
	{name: result.BottleneckRateLimit, sizes: [3]string{
		"workers.rate_limit=50",
		"workers.rate_limit=60 workers.service.mean=50ms",
		"workers.rate_limit=70 workers.concurrency=50",
	}},
	{name: result.BottleneckPool, sizes: [3]string{
		"workers.pool_size=2 network.database_delay=10ms",
		"workers.pool_size=1 network.database_delay=15ms inbox.strategy=statement",
		"workers.pool_size=4 network.database_delay=20ms workers.service.mean=20ms",
	}},
	{name: result.BottleneckRowLock, sizes: [3]string{
		"load.sku_draw.hot_share=1 network.database_delay=15ms",
		"load.sku_draw.hot_share=0.8 network.database_delay=20ms workers.concurrency=16",
		"load.skus=1 network.database_delay=12ms workers.pool_size=10",
	}},
	{name: result.BottleneckDatabaseDistance, sizes: [3]string{
		"workers.concurrency=2 network.database_delay=20ms",
		"workers.concurrency=1 network.database_delay=10ms",
		"workers.concurrency=1 network.database_delay=30ms inbox.strategy=statement",
	}},
	{name: result.BottleneckConfirmWindow, sizes: [3]string{
		"load.confirm_window=1 network.broker_delay=15ms",
		"load.confirm_window=2 network.broker_delay=25ms",
		"load.confirm_window=1 load.publishers=2 network.broker_delay=30ms",
	}},
	{name: result.BottleneckBrokerAlarm, remedy: "faults=[]", sizes: [3]string{
		"faults.0.kind=broker.memory-alarm faults.0.from=0.5s faults.0.for=2s",
		"faults.0.kind=broker.disk-alarm faults.0.from=0.5s faults.0.for=2.5s",
		"faults.0.kind=broker.memory-alarm faults.0.from=0.2s faults.0.for=3s load.confirm_window=16",
	}},
	{name: result.BottleneckOutboxRelay, sizes: [3]string{
		"publish.mode=outbox publish.outbox.batch=1 network.database_delay=15ms",
		"publish.mode=outbox publish.outbox.batch=2 publish.outbox.lanes=1 network.database_delay=15ms",
		"publish.mode=outbox publish.outbox.batch=1 publish.outbox.lanes=1 network.broker_delay=12ms",
	}},
	{name: result.BottleneckRetries, sizes: [3]string{
		"workers.fail.transient=0.5 workers.concurrency=4 workers.service.mean=60ms",
		"workers.fail.transient=0.3 topology.tiers=[600ms]",
		"workers.fail.transient=0.5 workers.rate_limit=130",
	}},
	{name: result.BottleneckSmallBatches, sizes: [3]string{
		"workers.batch.size=100 workers.prefetch=8 workers.concurrency=1 workers.service.mean=200ms",
		"workers.batch.size=20 workers.batch.linger=500ms workers.prefetch=16 workers.concurrency=2",
		"inbox.strategy=batch inbox.batch.size=32 inbox.batch.linger=250ms",
	}},
	{name: result.BottleneckRounds, sizes: [3]string{
		"workers.count=1 workers.poll.size=10 workers.concurrency=10 workers.service.mean=50ms workers.service.distribution=exponential",
		"workers.count=2 workers.poll.size=8 workers.concurrency=8 workers.service.mean=70ms workers.service.distribution=lognormal workers.service.sigma=1",
		"workers.count=2 workers.poll.size=2 workers.service.mean=10ms network.broker_delay=20ms",
	}},
	{name: result.BottleneckQuota, variant: "at-rate-limit", remedy: "workers.service.quota=200 workers.rate_limit=200", sizes: [3]string{
		"workers.service.quota=50 workers.rate_limit=50",
		"workers.service.quota=60 workers.rate_limit=60 workers.service.mean=100ms",
		"workers.service.quota=6 workers.rate_limit=6 workers.batch.size=10",
	}},
	{name: result.BottleneckQuota, sizes: [3]string{
		"workers.service.quota=60 retry.attempts=2",
		"workers.service.quota=50 workers.service.mean=20ms",
		"load.rate=0 load.backlog=250 workers.service.quota=60 workers.service.mean=20ms",
	}},
	{name: result.BottleneckPool, variant: "in-transaction", sizes: [3]string{
		"workers.service.in_transaction=true workers.service.mean=100ms workers.pool_size=6",
		"workers.service.in_transaction=true workers.service.mean=30ms workers.service.distribution=exponential workers.pool_size=2",
		"workers.service.in_transaction=true workers.service.mean=200ms workers.pool_size=12 workers.concurrency=32",
	}},
	{name: result.BottleneckRowLock, variant: "in-transaction", sizes: [3]string{
		"workers.service.in_transaction=true workers.service.mean=15ms load.skus=1",
		"workers.service.in_transaction=true workers.service.mean=30ms load.sku_draw.hot_share=0.5",
		"workers.service.in_transaction=true workers.service.mean=50ms load.skus=3 workers.pool_size=12",
	}},
}

// controlRun has no bottleneck, but something that could be mistaken for one.
type controlRun struct{ name, changes string }

var controlRuns = []controlRun{
	{"batches at 1,000 msg/s", "load.rate=1000 inbox.strategy=batch workers.prefetch=256 workers.concurrency=64"},
	{"handlers 60 % busy, rate limit twice the load", "workers.service.mean=95ms workers.service.distribution=exponential workers.rate_limit=200"},
	{"handlers of 2 s", "workers.service.mean=2s workers.concurrency=150 workers.prefetch=150 inbox.strategy=batch"},
	{"distant servers", "network.broker_delay=20ms network.database_delay=20ms"},
	{"outbox, distant database", "publish.mode=outbox network.database_delay=20ms"},
	{"batches that the rate keeps small", "workers.batch.size=100 workers.service.mean=50ms"},
	{"a quota of twice the load, calls in the transaction", "workers.service.quota=200 workers.service.in_transaction=true workers.service.mean=30ms"},
	{"a hot row, 3 % retries", "load.sku_draw.hot_share=0.5 workers.fail.transient=0.03 topology.tiers=[1s]"},
}
