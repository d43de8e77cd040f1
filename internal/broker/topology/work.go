package topology

import (
	"hash/fnv"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A plan has one work queue, or the list in Plan.Shards. Each queue of the list has a suffix, which ends both its name
// and the routing keys that reach it: "s1" for a shard of the orders, and "work.NAME" for one of Settings.WorkQueues.

// namedWork starts the suffix of a queue in Settings.WorkQueues.
const namedWork = "work."

// addWork appends the work queue, or the list of them.
func (b *builder) addWork(p *Plan) {
	settings := b.workSettings(p)
	suffixes := b.workSuffixes()
	if len(suffixes) == 0 {
		b.addWorkQueue(p, p.Work, workBindingKey, settings)
		return
	}
	for _, suffix := range suffixes {
		name := b.name(workQueue) + "." + suffix
		b.addWorkQueue(p, name, workBindingKey+"."+suffix, settings)
		p.Shards = append(p.Shards, name)
	}
	p.Work = p.Shards[0]
	if len(b.settings.WorkQueues) > 0 && len(p.Policies) > 0 { // the broker matches each policy against each queue
		names := b.name(workQueue) + "." + namedWork
		shared := policyOf(strings.TrimSuffix(names, "."), settings)
		shared.Pattern = "^" + regexp.QuoteMeta(names)
		p.Policies = []Policy{shared}
	}
}

func (b *builder) workSuffixes() (suffixes []string) {
	for i := range b.settings.WorkShards {
		suffixes = append(suffixes, shardName(i))
	}
	for _, name := range b.settings.WorkQueues {
		suffixes = append(suffixes, WorkSuffix(name))
	}
	return suffixes
}

// addWorkQueue appends a queue that is bound to the orders exchange.
func (b *builder) addWorkQueue(p *Plan, name, key string, settings map[string]any) {
	b.add(p, name, Binding{p.Orders, name, key}, settings)
	q := &p.Queues[len(p.Queues)-1]
	if highest := int64(b.settings.MaxPriority); highest > 0 && b.settings.queueType() == Classic {
		q.addArgument(keyMaxPriority, highest)
	}
	if b.settings.WorkShards > 0 {
		q.addArgument(keySingleActive, true)
	}
}

// addArgument adds a setting that no policy can have.
func (q *Queue) addArgument(key string, value any) {
	q.Intended = maps.Clone(q.Intended)
	q.Intended[key] = value
	q.Arguments["x-"+key] = value
}

func shardName(i int) string { return "s" + strconv.Itoa(i+1) }

// WorkSuffix returns the suffix of one of Settings.WorkQueues. A routing key reaches that queue if it is an event's type,
// a dot and the suffix.
func WorkSuffix(name string) string { return namedWork + name }

// Key returns the routing key of an order event, if the work queue is sharded by order: its type and its shard.
func (p *Plan) Key(event, order string) string {
	if len(p.Shards) == 0 {
		return event
	}
	return event + "." + shardName(ShardOf([]byte(order), len(p.Shards)))
}

// ShardOf returns the shard that takes the messages with a key.
func ShardOf(key []byte, shards int) int {
	hash := fnv.New32a()
	_, _ = hash.Write(key) // never fails
	return int(hash.Sum32() % uint32(shards))
}

// WorkQueues returns the queues that workers consume.
func (p *Plan) WorkQueues() []string {
	if len(p.Shards) > 0 {
		return p.Shards
	}
	return []string{p.Work}
}

// LoadQueues returns the queues in which the load waits for its consumers.
func (p *Plan) LoadQueues() []string { return slices.Concat(p.WorkQueues(), p.ClassQueues) }

// addTier appends a tier queue. One that several work queues share dead-letters a copy with the routing key that it was
// published with, so it has a fanout exchange of its own, with the same name.
func (b *builder) addTier(p *Plan, q TierQueue) {
	binding := Binding{p.Retry, q.Queue, q.RoutingKey}
	settings := b.tierSettings(p, q)
	if len(b.settings.WorkQueues) > 0 {
		p.Exchanges = append(p.Exchanges, Exchange{q.Queue, "fanout"})
		binding = Binding{Exchange: q.Queue, Queue: q.Queue}
		delete(settings, keyDeadLetterKey)
	}
	b.add(p, q.Queue, binding, settings)
}

// returnKeys returns Plan.ReturnKeys.
func (b *builder) returnKeys(p *Plan) (keys []string) {
	for i, name := range b.settings.WorkQueues {
		key := p.Shards[i]
		if b.settings.ReturnVia == ViaExchange {
			key = returnKey + "." + WorkSuffix(name)
		}
		keys = append(keys, key)
	}
	return keys
}

// subscriberKey returns the binding key that matches every order event.
func (b *builder) subscriberKey(p *Plan) string {
	if len(p.Shards) > 0 {
		return workBindingKey + ".#"
	}
	return workBindingKey
}
