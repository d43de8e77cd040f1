package profile

import (
	"fmt"
	"time"
)

// Policies for events that come in another order than they happened in.
const (
	OrderNone        = "none"
	OrderIgnoreStale = "ignore-stale"
	OrderWaitForGap  = "wait-for-gap"
	OrderSharded     = "sharded"
)

// Types of messages whose schema workers cannot read.
const (
	SchemaTypeSame = "same"
	SchemaTypeOwn  = "own"
)

// InboxBatch is the inbox strategy that works in batches.
const InboxBatch = "batch"

// WatchesOrder reports whether a run of the profile has events that can overtake each other.
func (p *Profile) WatchesOrder() bool { return p.Load.Aggregates.Versions > 1 }

// Sharded reports whether there are several work queues, one for each part of the orders.
func (p *Profile) Sharded() bool { return p.Order.Policy == OrderSharded }

// ordersAreWatched refuses inboxes that do not look at versions.
func ordersAreWatched(j *ruleContext) {
	if s := j.Inbox.Strategy; j.WatchesOrder() && s != strategyWithCommit && s != InboxBatch {
		j.report("inbox.strategy", "%s does not watch the order of events, which load.aggregates.versions %d asks for; want %s or %s",
			s, j.Load.Aggregates.Versions, strategyWithCommit, InboxBatch)
	}
	if j.Order.Policy == OrderWaitForGap && !j.Topology.Copies() {
		j.report("order.policy", "wait-for-gap lets what is early wait in the retry tiers, and strategy %s has none; set topology.strategy to %s",
			j.Topology.Strategy, StrategyTTLTiers)
	}
}

// shardsKeepTheirOrder refuses what would let a message leave its place in a shard, or come to it out of order.
func shardsKeepTheirOrder(j *ruleContext) {
	if !j.Sharded() {
		return
	}
	const contradicts = "contradicts order.policy sharded: "
	j.refuse(contradicts, []refusal{
		{"topology.strategy", j.Topology.Strategy != StrategySleep, fmt.Sprintf("%s lets a message leave its place for a retry, and be overtaken; want %s, which here tries it again without returning it", j.Topology.Strategy, StrategySleep)},
		{"workers.concurrency", j.Workers.Concurrency != 1, fmt.Sprintf("%d handlers of one shard overtake each other; want 1", j.Workers.Concurrency)},
		{"workers.count", j.Workers.Count < j.Order.Shards, fmt.Sprintf("%d cannot serve the %d shards of order.shards, each of which needs a worker", j.Workers.Count, j.Order.Shards)},
		{"workers.fail.dies", j.Workers.Fail.Dies > 0, diesInShard},
		{"load.publishers", j.Load.Publishers != 1, fmt.Sprintf("%d connections do not keep the order of what is sent; want 1", j.Load.Publishers)},
		{"publish.mode", j.Publish.Mode != "direct", fmt.Sprintf("%s publishes from several transactions at once, which do not keep the order; want direct", j.Publish.Mode)},
		{"topology.isolation", j.Topology.Isolation == "predeclared", "predeclared has no shards, which are made with a single active consumer; want vhost or prefix"},
		{"redrive.rate", j.Redrive.Rate > 0, "a redrive goes to one queue, and not to each message's shard; want 0"},
	})
	for i, f := range j.Faults {
		if f.Fail.Dies > 0 {
			j.report(fmt.Sprintf("faults.%d.fail.dies", i), contradicts+diesInShard)
		}
	}
}

const diesInShard = "what a dying handler returns is overtaken; want 0"

// orderKeysHaveMeaning is keysHaveMeaning for the order of events.
func orderKeysHaveMeaning(j *ruleContext) {
	o := &j.Order
	policy := "order.policy is " + o.Policy
	j.refuse(doNothing, []refusal{
		{"order.policy", o.Policy != OrderNone && !j.WatchesOrder(), "load.aggregates.versions is 1, so no event can overtake another; want 2 or more"},
		{"order.wait", o.Wait != defaultOrderWait && o.Policy != OrderWaitForGap, policy},
		{"order.waiters", o.Waiters != 100 && o.Policy != OrderWaitForGap, policy},
		{"order.shards", o.Shards != 2 && o.Policy != OrderSharded, policy},
		{"load.aggregates.open", j.Load.Aggregates.Open != 100 && !j.WatchesOrder(), "load.aggregates.versions is 1, so every order has one event"},
		{"load.aggregates.reorder", j.Load.Aggregates.Reorder && (!j.WatchesOrder() || !j.Service.Given()), "it needs a service of your own, and load.aggregates.versions of 2 or more"},
		{"load.schemas.v3_type", j.Load.Schemas.V3Type != SchemaTypeSame && j.Load.Schemas.V3 == 0, "load.schemas.v3 is 0"},
		{"expect.order_violations", j.Expect.OrderViolations != nil && !j.WatchesOrder(), "load.aggregates.versions is 1, so no event can overtake another"},
	})
}

// schemasFit checks the shares of the schemas. A third schema under a type of its own repeats an event in the second.
func schemasFit(j *ruleContext) {
	s := &j.Load.Schemas
	j.sharesFit("load.schemas", s.V2+s.V3)
	if s.V3Type != SchemaTypeOwn {
		return
	}
	if s.V2 < s.V3 {
		j.report("load.schemas.v2", "%v is below load.schemas.v3, %v, each of which comes beside one of the second schema", s.V2, s.V3)
	}
	if j.WatchesOrder() {
		j.report("load.schemas.v3_type", "own repeats events, and with them their versions; set load.aggregates.versions to 1")
	}
}

// defaultOrderWait is the default of order.wait.
const defaultOrderWait = time.Minute
