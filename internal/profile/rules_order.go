package profile

import (
	"fmt"
	"time"
)

// Values of order.policy.
const (
	OrderNone        = "none"
	OrderIgnoreStale = "ignore-stale"
	OrderWaitForGap  = "wait-for-gap"
	OrderSharded     = "sharded"
)

// Values of load.schemas.v3_type.
const (
	SchemaTypeSame = "same"
	SchemaTypeOwn  = "own"
)

// InboxBatch is the value of inbox.strategy that commits many deliveries at once.
const InboxBatch = "batch"

// ChecksOrder reports whether the run checks the sequence of events, which it does if each order
// has several.
func (p *Profile) ChecksOrder() bool { return p.Load.Aggregates.Versions > 1 }

// Sharded reports whether the orders are partitioned over several work queues.
func (p *Profile) Sharded() bool { return p.Order.Policy == OrderSharded }

// RoutesByKey reports whether the key of a message decides which worker gets it.
func (p *Profile) RoutesByKey() bool { return p.Sharded() || p.IsConsumerGroup() }

// checkOrderSupport rejects inbox and retry strategies that cannot track or wait for versions.
func checkOrderSupport(v *validator) {
	if s := v.Inbox.Strategy; v.ChecksOrder() && s != inboxTransaction && s != InboxBatch {
		v.report("inbox.strategy", "%s does not track event versions, which load.aggregates.versions %d requires; want %s or %s",
			s, v.Load.Aggregates.Versions, inboxTransaction, InboxBatch)
	}
	if v.Order.Policy == OrderWaitForGap && !v.Topology.RetriesByCopy() {
		v.report("order.policy", "wait-for-gap holds early events in the retry tiers, and strategy %s has none; set topology.strategy to %s",
			v.Topology.Strategy, StrategyTTLTiers)
	}
}

// checkSharded rejects settings with which messages could be reordered within a shard or on their
// way to it.
func checkSharded(v *validator) {
	if !v.Sharded() {
		return
	}
	const conflictPrefix = "conflicts with order.policy sharded: "
	v.reject(conflictPrefix, []rejection{
		{"topology.strategy", v.Topology.Strategy != StrategySleep, fmt.Sprintf("with %s, later messages overtake one that is retried; want %s, which retries in place", v.Topology.Strategy, StrategySleep)},
		{"workers.concurrency", v.Workers.Concurrency != 1, fmt.Sprintf("%d concurrent handlers would reorder a shard's messages; want 1", v.Workers.Concurrency)},
		{"workers.count", v.Workers.Count < v.Order.Shards, fmt.Sprintf("%d is fewer than the %d shards of order.shards, each of which needs a worker", v.Workers.Count, v.Order.Shards)},
		{"workers.fail.dies", v.WorstFail().Dies > 0, crashInShardMessage},
		{"load.publishers", v.Load.Publishers != 1, fmt.Sprintf("%d connections do not preserve the publish order; want 1", v.Load.Publishers)},
		{"publish.mode", v.Publish.Mode != "direct", fmt.Sprintf("%s publishes from concurrent transactions, which do not preserve the order; want direct", v.Publish.Mode)},
		{"topology.isolation", v.Topology.Isolation == "predeclared", "predeclared queues have no shards, which the run must declare with a single active consumer; want vhost or prefix"},
		{"redrive.rate", v.Redrive.Rate > 0, "a redrive publishes to one queue, not to each message's shard; want 0"},
	})
	for i, f := range v.Faults {
		if f.Fail.Dies > 0 {
			v.report(fmt.Sprintf("faults.%d.fail.dies", i), conflictPrefix+crashInShardMessage)
		}
	}
}

const crashInShardMessage = "later messages overtake one that a crashed handler returns; want 0"

// checkIneffectiveOrderKeys is checkIneffectiveKeys for the event ordering keys.
func checkIneffectiveOrderKeys(v *validator) {
	o := &v.Order
	policy := "order.policy is " + o.Policy
	v.reject(noEffect, []rejection{
		{"order.policy", o.Policy != OrderNone && !v.ChecksOrder(), "load.aggregates.versions is 1, so no event can overtake another; want 2 or more"},
		{"order.wait", o.Wait != defaultOrderWait && o.Policy != OrderWaitForGap, policy},
		{"order.waiters", o.Waiters != 100 && o.Policy != OrderWaitForGap, policy},
		{"order.shards", o.Shards != 2 && o.Policy != OrderSharded, policy},
		{"load.aggregates.open", v.Load.Aggregates.Open != 100 && !v.ChecksOrder(), "load.aggregates.versions is 1, so every order has one event"},
		{"load.aggregates.reorder", v.Load.Aggregates.Reorder && (!v.ChecksOrder() || !v.Service.Configured()), "it needs a service of your own, and load.aggregates.versions of 2 or more"},
		{"load.schemas.v3_type", v.Load.Schemas.V3Type != SchemaTypeSame && v.Load.Schemas.V3 == 0, "load.schemas.v3 is 0"},
		{"expect.order_violations", v.Expect.OrderViolations != nil && !v.ChecksOrder(), "load.aggregates.versions is 1, so no event can overtake another"},
	})
}

// checkSchemas checks the schema shares. With v3_type own, each version 3 message accompanies a
// version 2 message.
func checkSchemas(v *validator) {
	s := &v.Load.Schemas
	v.checkShareSum("load.schemas", s.V2+s.V3)
	if s.V3Type != SchemaTypeOwn {
		return
	}
	if s.V2 < s.V3 {
		v.report("load.schemas.v2", "%v is below load.schemas.v3, which is %v; with v3_type own, each v3 message needs a v2 message", s.V2, s.V3)
	}
	if v.ChecksOrder() {
		v.report("load.schemas.v3_type", "own repeats events, and with them their versions; set load.aggregates.versions to 1")
	}
}

// defaultOrderWait is the default of order.wait.
const defaultOrderWait = time.Minute
