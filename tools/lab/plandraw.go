package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
)

// drawnChanges are the overrides of all random profiles and their calibration.
var drawnChanges = []string{
	"load.warmup=2s", "load.duration=12s", "topology.tiers=[500ms, 1s]", "topology.time_scale=1", "topology.jitter=false", "drain.timeout=60s",
}

// In messages per second. The capacity of a random profile is low enough to keep its load below the
// calibration's rate, above which a plan is undecided.
const (
	drawnCalibrationRate = 250
	drawnMaxCapacity     = 150
)

// drawnCalibrations have fixed handler times, and no delay, pool, rate limit, backlog or retry.
func drawnCalibrations(broker string) []setting {
	at := func(rate int) []string {
		changes := append(changesOn(broker), "load.duration=10s", fmt.Sprint("load.rate=", rate))
		if broker == profile.BrokerSQS { // ElasticMQ is slow until its JVM has compiled it
			changes = append(changes, "load.warmup=20s")
		}
		return changes
	}
	return []setting{{name: "calm", changes: at(drawnCalibrationRate / 3)}, {name: "busy", changes: at(drawnCalibrationRate)}}
}

// Features of a randomly drawn profile. Profile i always has feature i modulo their number, so that every feature
// occurs, and has the others by chance.
const (
	withBrokerDelay = iota
	withDatabaseDelay
	withWindow
	withClasses
	withSeveralQueues
	withBatches
	withTransaction
	withPool
	withRateLimit
	withSlots
	withQuota
	withTimeout
	withFailures
	withBreaker
	withBacklog
	withPeak
	withOutage
	withOverload
	drawnFeatures
)

func drawSettings(broker string, seed uint64, n int) []setting {
	stream := uint64(1 + slices.Index(otherBrokers, broker)) // 0 for RabbitMQ
	source := rand.New(rand.NewPCG(seed, stream))
	variants := rand.New(rand.NewPCG(seed, ^stream))
	all := make([]setting, n)
	for i := range all {
		d := drawing{broker: broker, source: source, variants: variants, pods: rand.New(rand.NewPCG(seed, stream<<32|uint64(i)+1<<16))}
		for feature := range drawnFeatures {
			d.has[feature] = source.IntN(6) == 0 || feature == i%drawnFeatures
		}
		d.has[withSeveralQueues] = d.has[withSeveralQueues] && broker == profile.BrokerRabbitMQ
		d.changes = append(changesOn(broker), fmt.Sprint("seed=", 1+source.IntN(1_000_000)))

		d.drawWorkers()
		d.drawNetwork()
		d.drawRounds()
		d.drawBrokerLimits()
		d.drawCalls()
		d.drawLimits()
		d.drawFailures()
		d.drawRetries()
		d.drawClasses()
		d.drawQueues()
		d.drawPods()
		d.drawLoad()
		all[i] = setting{name: fmt.Sprintf("%02d", i+1), description: strings.Join(d.words, ", "), changes: d.changes}
		if broker != profile.BrokerRabbitMQ {
			all[i].name = broker + "-" + all[i].name
		}
	}
	return all
}

// drawing is a random profile under construction. Its methods estimate the profile's capacity
// roughly, without plan's model, and only in order to choose a load that suits it.
type drawing struct {
	broker   string
	source   *rand.Rand
	variants *rand.Rand
	pods     *rand.Rand
	has      [drawnFeatures]bool
	changes  []string
	words    []string

	faults                         []string // items of that key
	workers, concurrency, prefetch int
	perCall                        int           // messages
	work                           time.Duration // mean of a call
	databaseSeconds                float64       // per call
	confirmSeconds                 float64
	capacity                       float64 // in messages per second
}

// set adds overrides to the profile, and any words that describe them in the table. The format has the overrides,
// separated by semicolons.
func (d *drawing) set(words, format string, args ...any) {
	if words != "" {
		d.words = append(d.words, words)
	}
	d.changes = append(d.changes, strings.Split(fmt.Sprintf(format, args...), "; ")...)
}

func (d *drawing) between(low, high float64) float64 { return low + (high-low)*d.source.Float64() }

func oneOf[T any](d *drawing, values ...T) T { return values[d.source.IntN(len(values))] }

// lowerCapacity draws a limit below the present capacity, and returns it as a whole number of some unit, such as
// connections. One unit handles that many messages per second.
func (d *drawing) lowerCapacity(perUnit float64) float64 {
	units := math.Ceil(d.between(0.6, 0.9) * d.capacity / perUnit)
	d.capacity = min(d.capacity, units*perUnit)
	return units
}

func (d *drawing) drawWorkers() {
	d.workers = 2 + d.source.IntN(3)
	d.concurrency = oneOf(d, 1, 2, 4, 8)
	d.perCall = 1
	if d.has[withBatches] {
		d.concurrency = oneOf(d, 1, 2)
		d.perCall = oneOf(d, 3, 5, 10)
	}
	d.prefetch = d.concurrency * d.perCall * oneOf(d, 1, 2, 5, 20)
	d.set(fmt.Sprintf("%d × %d handlers, prefetch %d", d.workers, d.concurrency, d.prefetch),
		"workers.count=%d; workers.concurrency=%d; workers.prefetch=%d; workers.ack_batch=%d; workers.ack_interval=%s",
		d.workers, d.concurrency, d.prefetch, min(d.prefetch, 16), oneOf(d, "5ms", "10ms"))

	atOnce := float64(d.workers * d.concurrency * d.perCall)
	d.work = time.Duration(max(40, math.Round(1000*atOnce/d.between(60, drawnMaxCapacity)))) * time.Millisecond
	distribution, service := d.drawService(d.work)
	d.set(fmt.Sprint(distribution, " ", d.work), "workers.service=%s", service)
}

// drawService returns a distribution with about that mean, and its section of a profile.
func (d *drawing) drawService(mean time.Duration) (distribution, section string) {
	distribution = oneOf(d, "fixed", "uniform", "exponential", "lognormal", "percentiles")
	keys := fmt.Sprint("mean: ", mean)
	switch distribution {
	case "uniform":
		keys = fmt.Sprintf("mean: 0s, min: %s, max: %s", mean/2, 3*mean/2)
	case "lognormal":
		keys += fmt.Sprint(", sigma: ", oneOf(d, 0.3, 0.7))
	case "percentiles":
		keys = fmt.Sprintf("mean: 0s, p50: %s, p75: %s, p90: %s, p95: %s, p99: %s, p999: %s", mean*8/10, mean*12/10, mean*16/10, 2*mean, 3*mean, 4*mean)
	}
	return distribution, fmt.Sprintf("{distribution: %s, %s}", distribution, keys)
}

// drawNetwork draws the delays, and sets the capacity of the workers.
func (d *drawing) drawNetwork() {
	const serverSeconds, roundTrips = 0.003, 3
	d.confirmSeconds = serverSeconds
	d.databaseSeconds = serverSeconds
	if d.has[withBrokerDelay] || d.has[withWindow] {
		delay := time.Duration(15+d.source.IntN(26)) * time.Millisecond
		d.set(fmt.Sprint("broker ", delay, " away"), "network.broker_delay=%s", delay)
		d.confirmSeconds += delay.Seconds()
	}
	if d.has[withDatabaseDelay] || d.has[withPool] { // without a delay, no pool would be too small for these rates
		delay := time.Duration(5+d.source.IntN(16)) * time.Millisecond
		d.set(fmt.Sprint("database ", delay, " away"), "network.database_delay=%s", delay)
		d.databaseSeconds += roundTrips * delay.Seconds()
	}

	callSeconds := d.work.Seconds() + d.databaseSeconds
	d.capacity = float64(d.workers) * min(float64(d.concurrency*d.perCall)/callSeconds, float64(d.prefetch)/(callSeconds+d.confirmSeconds))
}

// drawCalls draws batches or else calls in a transaction, since a profile cannot have both.
func (d *drawing) drawCalls() {
	switch {
	case d.has[withBatches]:
		onFailure := oneOf(d, "all", "each")
		d.set(fmt.Sprintf("batches of %d (%s)", d.perCall, onFailure), "workers.batch={size: %d, linger: %s, per_message: 1ms, on_failure: %s}",
			d.perCall, oneOf(d, "10ms", "50ms", "200ms"), onFailure)
	case d.has[withTransaction]:
		d.databaseSeconds += d.work.Seconds()
		hot := float64(5+d.source.IntN(21)) / 100
		d.set(fmt.Sprintf("in a transaction, hot row %.0f %%", 100*hot),
			"workers.service.in_transaction=true; load.skus=%d; load.sku_draw={distribution: %s, hot_share: %v}",
			oneOf(d, 200, 1000), oneOf(d, "uniform", "zipf, exponent: 0.5"), hot)
		d.capacity = min(d.capacity, 1/(hot*d.databaseSeconds))
	}
}

// drawLimits draws the limits that more workers do not raise.
func (d *drawing) drawLimits() {
	perCall := float64(d.perCall)
	for _, limit := range []struct {
		feature    int
		words, key string
		perUnit    float64
	}{
		{withPool, "pool ", "workers.pool_size", perCall / d.databaseSeconds},
		{withRateLimit, "rate limit ", "workers.rate_limit", perCall},
		{withSlots, "slots ", "workers.service.slots", perCall / d.work.Seconds()},
		{withQuota, "quota ", "workers.service.quota", perCall},
		{withWindow, "confirm window ", "load.confirm_window", 1 / d.confirmSeconds},
	} {
		if d.has[limit.feature] {
			units := d.lowerCapacity(limit.perUnit)
			d.set(fmt.Sprint(limit.words, units), "%s=%v", limit.key, units)
		}
	}
}

func (d *drawing) drawLoad() {
	share := d.between(0.4, 0.8)
	if d.has[withOverload] {
		share = d.between(1.2, 1.5)
	}
	if d.has[withBacklog] {
		const drainSeconds = 6
		share /= 2
		backlog := max(100, math.Round(drainSeconds*(1-share)*d.capacity)) // a run with fewer is invalid
		key := "load.backlog"
		if d.has[withClasses] {
			key = oneOf(d, key, "load.classes.1.backlog")
		}
		d.set(fmt.Sprint(strings.Replace(key[len("load."):], "classes.1.backlog", "campaign", 1), " ", backlog), "%s=%v; load.warmup=0s", key, backlog)
	}

	rate := max(10, math.Ceil(share*d.capacity)) // as above
	arrivals := oneOf(d, "poisson", "poisson", "constant")
	d.set(fmt.Sprintf("%v/s %s", rate, arrivals), "load.rate=%v; load.arrivals=%s", rate, arrivals)

	if d.has[withPeak] {
		shape := oneOf(d, "spike, level: 1, peak: 3, at: 0.3, width: 0.2", "ramp, from: 0.5, to: 2", "steps, levels: [1, 2.5, 0.5]",
			"sine, amplitude: 0.9, cycles: 2", "flat, share: 3}, {kind: flat, level: 2.5")
		kind, _, _ := strings.Cut(shape, ",")
		d.set("peak ("+kind+")", "load.shape=[{kind: %s}]", shape)
	}
}
