package builtin

import (
	"fmt"
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// The keys that a search changes.
const (
	countKey       = "workers.count"
	concurrencyKey = "workers.concurrency"
	prefetchKey    = "workers.prefetch"
	poolKey        = "workers.pool_size"
	lingerKey      = "workers.batch.linger"
	batchSizeKey   = "workers.batch.size"
	rateLimitKey   = "workers.rate_limit"
	breakerKey     = "workers.breaker.enabled"
	attemptsKey    = "retry.attempts"
	tiersKey       = "topology.tiers"
)

// design is a choice of all settings except the sizes. The size of an item of topology.queues is the number of workers
// for each of its queues. A zero field keeps what the profile has.
type design struct {
	delays         []time.Duration
	outlastsOutage bool // retry.attempts are raised until the retries outlast the outage
	doublings      int  // of retry.attempts, after that
	addsBreaker    bool

	sharedLimit bool      // workers.rate_limit is the quota
	queueLimits []float64 // by item
	pool        int
	linger      *time.Duration

	roundSize      int
	addsPartitions bool // kafka.partitions are raised to a multiple of the workers
	maxAckPending  int

	concurrency []int // by item
	// sizedByConcurrency has the indexes of the items whose size is their concurrency instead. They have as few workers as they may.
	sizedByConcurrency []int
	// prefetchHeadroom is the prefetch beyond one message per handler. Its unit is the number of
	// messages that a worker finishes during the round trip of an ack. If 8 handlers finish 3 messages in that time, a
	// headroom of 2 gives a prefetch of 8 + 2*3.
	prefetchHeadroom int
	keepsPrefetch    bool // instead, as far as the concurrency allows

	remedies []*remedy // those that have led to it from the first design
}

// key is the same for designs with the same settings.
func (d *design) key() string {
	settings := *d
	settings.remedies = nil
	settings.linger = nil
	return fmt.Sprint(settings, d.linger)
}

// firstDesign returns the profile's settings, with what every plan needs: attempts that outlast the outage, a rate
// limit under a quota, and a prefetch that keeps the handlers busy.
func (q *question) firstDesign() design {
	if q.isOfRun() {
		return design{keepsPrefetch: true}
	}

	p := q.original
	// The current attempts may be enough if a message uses up few of them, because the breaker holds it back or its calls
	// hang, or if the user accepts that some messages are parked.
	attemptsMaySuffice := p.HasBreaker() || holdsCalls(&q.req) || allowsSomeParked(&q.req)
	limitsAQueue := slices.ContainsFunc(p.Topology.Queues, func(item profile.Queue) bool { return item.Workers.RateLimit > 0 })
	return q.withFittedPrefetch(design{
		outlastsOutage: q.req.Outage > 0 && !attemptsMaySuffice,
		sharedLimit:    mayExceedQuota(&p.Workers) && !limitsAQueue && !q.isFixed(anyItem, rateLimitKey),
	})
}

// withFittedPrefetch returns a design whose prefetch suits its handlers. A larger one keeps fast handlers busy. With slow
// ones it only makes messages wait behind a slow job.
func (q *question) withFittedPrefetch(d design) design {
	if q.original.Workers.Polls() {
		return d
	}

	d.keepsPrefetch = false
	for i, item := range q.configure(d, q.sizesOfOne()).byQueue() {
		if !q.isFixed(i, prefetchKey) && item.refillSeconds() > idleShare*item.handlerSeconds() {
			d.prefetchHeadroom = 2
		}
	}
	return d
}

func mayExceedQuota(workers *profile.Workers) bool {
	quota := workers.Service.Quota
	return quota > 0 && (workers.RateLimit == 0 || workers.RateLimit > quota)
}

func (q *question) sizesOfOne() []int { return slices.Repeat([]int{1}, q.items()) }

// candidate is a design at certain sizes: a model to judge, and the settings that a plan would list for it.
type candidate struct {
	*model

	question *question
	design   design
	sizes    []int
	settings []setting
}

// setting is a recommended value. key is its path, or that of the top level if it belongs to an item.
type setting struct {
	plan.Setting

	key  string
	item int
}

// configure applies a design and its sizes to the user's settings, and derives the settings that follow from them.
func (q *question) configure(d design, sizes []int) *candidate {
	c := &candidate{model: q.current.clone(), question: q, design: d, sizes: slices.Clone(sizes)}
	c.applyRetries()
	c.applyCalls()
	c.applyRounds()
	c.applyWorkers()
	c.applyBroker()

	c.fitPool()
	c.fitBreakerWindow()
	if q.isOfRun() { // it has shown that the rest will do
		return c
	}

	c.fitMaxAge()
	c.fitInboxBatch()
	c.fitTierShards()
	c.fitLoad()
	return c
}

// key is the same for candidates of one question with the same settings.
func (c *candidate) key() string { return fmt.Sprint(c.design.key(), c.sizes) }

// set recommends a value, in place of an earlier one for the same key.
func (c *candidate) set(key, value, reason string) {
	c.settings = slices.DeleteFunc(c.settings, func(s setting) bool { return s.Path == key })
	recommended := plan.Setting{Path: key, Value: value, Reason: reason, Current: c.question.original.ValueText(key)}
	c.settings = append(c.settings, setting{recommended, key, anyItem})
}

// changes returns the settings that differ from the user's, as arguments of --set.
func (c *candidate) changes(isWanted func(*setting) bool) (sets []string) {
	for i := range c.settings {
		if s := &c.settings[i]; s.Value != s.Current && isWanted(s) {
			sets = append(sets, s.Path+"="+s.Value)
		}
	}
	return sets
}
