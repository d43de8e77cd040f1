package model

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// treatment classifies how plans handle a profile key.
type treatment int

const (
	// modelled keys are simulated.
	modelled treatment = iota + 1
	// irrelevant keys do not affect any prediction.
	irrelevant
	// calibrated keys matter only through the measured times. They are reported as ignored if they
	// differ from the measured run.
	calibrated
	// unmodelled keys are reported as ignored unless they have their default value in both the
	// planned profile and the measured run.
	unmodelled
)

// treatments covers every profile key, directly or through a parent key. The longest match wins.
var treatments = map[treatment][]string{
	modelled: {
		"seed", "broker", "faults", "drain", "retry", "network.broker_delay", "network.database_delay",
		"load.rate", "load.duration", "load.warmup", "load.arrivals", "load.shape", "load.backlog", "load.classes", "load.confirm_window", "load.hot_key_share",
		"workers.count", "workers.prefetch", "workers.concurrency", "workers.ack_batch", "workers.ack_interval", "workers.handler_timeout",
		"workers.rate_limit", "workers.connections", "workers.pool_size", "workers.service", "workers.fail", "workers.breaker", "workers.batch",
		"topology.strategy", "topology.shards", "topology.dead_letter_strategy", "topology.consumer_timeout", "topology.tiers",
		"topology.jitter", "topology.time_scale", "topology.queues", "service.count",
		"workers.poll", "kafka.partitions", "jetstream.max_ack_pending", "sqs.fixed_visibility",
	},
	irrelevant: {
		"name", "description", "labels", "adapted", "thresholds", "expect", "sweep", "plan",
		"kafka.commit", "kafka.membership", // they matter after a crash
		"sqs.redrive_policy", "jetstream.max_deliver", // they say who parks a message
		"redrive", // happens after everything that is predicted
		"topology.isolation", "topology.declare", "topology.management", "topology.prefix", "topology.parking_retention",
		"workers.heartbeat", "workers.retry_publish_timeout",
	},
	calibrated: {
		"load.catch_up", "load.publishers", "load.shed_after", "load.size", "load.sizes", "load.skus", "load.sku_draw",
		"load.count_min", "load.count_max", "load.aggregates", "load.schemas.v2",
		"request", "message", "service", "setup", "workers.processes", "inbox.strategy", "inbox.batch", "inbox.events", "inbox.retention",
		"topology.nodes", "topology.queue_type", "topology.subscriber", "topology.delivery_limit", "topology.delivery_limit_to",
		"topology.return_via", "topology.park_via", "kafka.replicas", "kafka.min_replicas",
	},
	unmodelled: {
		"load.mode", "load.bad", "load.schemas.v3", "load.schemas.v3_type", "publish", "effect", "order", "inbox.initial_stock",
		"workers.ack", "workers.fail.dies", "workers.adaptive", "workers.scale",
		"topology.max_length", "topology.return_by", "topology.delayed_retry_type", "kafka.group", "kafka.retention", "jetstream.max_bytes",
		"topology.subscribers", "topology.memory_limit",
	},
}

// treatmentOf returns the treatment of a key, or 0 if treatments does not cover it.
func treatmentOf(path string) (found treatment) {
	path = strings.ReplaceAll(path, "[]", "")
	longest := 0
	for t, keys := range treatments {
		for _, key := range keys {
			if len(key) > longest && isWithin(path, key) {
				found = t
				longest = len(key)
			}
		}
	}
	return found
}

// IsModelled reports whether the simulation of p uses a key. It has the stock rows only for calls in a transaction, and
// shards only on the brokers that deliver several of a shard's messages at once.
func IsModelled(p *profile.Profile, path string) bool {
	choosesRow := isWithin(path, "load.skus") || isWithin(path, "load.sku_draw")
	choosesShard := path == "order.policy" || path == "order.shards"
	hasShards := p.Sharded() && (p.Broker == profile.BrokerRabbitMQ || p.Broker == profile.BrokerKafka)
	return treatmentOf(path) == modelled || (choosesRow && p.Workers.Service.InTransaction) || (choosesShard && hasShards)
}

// IgnoredKeys returns the settings of p that are not modelled, as path=value. measured is the profile
// of the measured run, or nil if that is unknown.
func IgnoredKeys(p, measured *profile.Profile) (out []string) {
	values := valuesByPath(p)
	defaults := valuesByPath(DefaultProfile())
	measuredValues := values
	if measured != nil {
		measuredValues = valuesByPath(measured)
	}

	for _, path := range slices.Sorted(maps.Keys(values)) {
		t := treatmentOf(path)
		if t == irrelevant || IsModelled(p, path) {
			continue
		}
		value := values[path]
		lacksNeededDefault := t != calibrated && value != defaults[path]
		differsFromRun := value != measuredValues[path] && path != "load.mode" // a closed loop has the same times
		if differsFromRun || lacksNeededDefault {
			out = append(out, path+"="+value)
		}
	}

	out = append(out, ignoredClassKeys(&p.Load)...)
	if p.Inbox.Strategy == InboxBatch { // the lanes, which commit batches concurrently, are not simulated
		if n := p.Workers.PoolSize; n > 0 && n < p.Inbox.Batch.Lanes {
			out = append(out, fmt.Sprintf("workers.pool_size=%d with batches", n))
		}
		if measured != nil && p.Network.DatabaseDelay != measured.Network.DatabaseDelay {
			out = append(out, fmt.Sprintf("the wait for a free batch lane at network.database_delay=%s", p.Network.DatabaseDelay))
		}
	}
	return out
}

// ignoredClassKeys is IgnoredKeys for the classes, since valuesByPath does not look into a list.
func ignoredClassKeys(load *profile.Load) (out []string) {
	for i, c := range load.Classes {
		if c.Fail != nil && c.Fail.Dies > 0 {
			out = append(out, fmt.Sprintf("load.classes.%d.fail.dies=%g", i, c.Fail.Dies))
		}
	}
	return out
}

// DifferingKeys returns the keys in which two profiles differ, as path=value of the first. It skips
// irrelevant keys, and the keys in except with their children.
func DifferingKeys(p, other *profile.Profile, except ...string) (out []string) {
	values := valuesByPath(p)
	otherValues := valuesByPath(other)
	for _, path := range slices.Sorted(maps.Keys(values)) {
		skipped := treatmentOf(path) == irrelevant || slices.ContainsFunc(except, func(key string) bool { return isWithin(path, key) })
		if !skipped && values[path] != otherValues[path] {
			out = append(out, path+"="+values[path])
		}
	}
	return out
}

// DefaultProfile returns a profile in which every optional key has its default.
func DefaultProfile() *profile.Profile {
	p, err := profile.Parse(profile.Source{Name: "defaults", Data: []byte("name: defaults\nload: {rate: 1, duration: 1s}\n")}, nil)
	if err != nil {
		panic(err) // the input is constant
	}
	return p
}

// valuesByPath returns the value of each key as text, with secrets masked. A list, or a map whose
// keys the user chooses, is one value.
func valuesByPath(p *profile.Profile) map[string]string {
	sections := map[string]bool{}
	for _, f := range profile.Fields() {
		if i := strings.LastIndexByte(f.Path, '.'); i >= 0 {
			sections[f.Path[:i]] = true
		}
	}

	out := map[string]string{}
	var walk func(path string, value json.RawMessage)
	walk = func(path string, value json.RawMessage) {
		var keys map[string]json.RawMessage
		isLeaf := path != "" && !sections[path]
		if isLeaf || json.Unmarshal(value, &keys) != nil {
			out[path] = strings.Trim(string(value), `"`)
			return
		}
		for key, inner := range keys {
			walk(strings.TrimPrefix(path+"."+key, "."), inner)
		}
	}

	document, _ := p.MarshalJSON() // a profile always marshals
	walk("", document)
	return out
}

// MaximumOf returns the highest value that a profile may have for a key.
func MaximumOf(path string) int {
	field, _ := profile.FieldAt(path)
	return int(field.Range.High)
}

// WithSets returns p with the --set arguments applied, validated as for a run.
func WithSets(p *profile.Profile, texts []string) (*profile.Profile, error) {
	sets := make([]profile.Set, len(texts))
	for i, text := range texts {
		var err error
		if sets[i], err = profile.ParseSet(text); err != nil {
			return nil, err
		}
	}
	return profile.Parse(profile.Source{Name: p.Name, Data: profile.MarshalWithSecrets(p)}, sets)
}

// GrowsWithOutage reports whether a metric is proportional to the length of the outage. For such a
// metric, the production value is the value of a shortened run divided by its time scale.
func GrowsWithOutage(path string) bool {
	return strings.HasPrefix(path, ParkedPath) || slices.Contains([]string{
		OldestPath, "latency_seconds.sojourn.max", RecoveryPath, "retry_storm.debt_max", "messages.lost",
	}, path)
}
