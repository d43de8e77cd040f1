package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// drawnChanges are the overrides of all random profiles and their calibration.
var drawnChanges = []string{"load.warmup=3s", "load.duration=15s", "topology.tiers=[500ms, 1s]", "topology.time_scale=1", "topology.jitter=false"}

// In messages per second. The capacity of a random profile is low enough to keep its load below the
// calibration's rate, above which a plan is undecided.
const (
	drawnCalibrationRate = 250
	drawnMaxCapacity     = 150
)

// drawnCalibrations have fixed handler times, and no delay, pool, rate limit, backlog or retry.
func drawnCalibrations() []setting {
	at := func(rate int) []string {
		return append(slices.Clone(drawnChanges), "load.duration=10s", fmt.Sprint("load.rate=", rate))
	}
	return []setting{{name: "calm", changes: at(drawnCalibrationRate / 3)}, {name: "busy", changes: at(drawnCalibrationRate)}}
}

// Features of a randomly drawn profile. Profile i always has feature i, so that every feature
// occurs, and has the others by chance.
const (
	withBrokerDelay = iota
	withDatabaseDelay
	withPool
	withRateLimit
	withBacklog
	withRetries
	withOverload
	drawnFeatures
)

func drawSettings(seed uint64) []setting {
	source := rand.New(rand.NewPCG(seed, 0))
	all := make([]setting, drawnProfiles)
	for i := range all {
		d := drawing{source: source}
		for feature := range drawnFeatures {
			d.has[feature] = source.IntN(5) == 0 || feature == i
		}
		d.changes = append(slices.Clone(drawnChanges), fmt.Sprint("seed=", 1+source.IntN(1_000_000)))
		d.drawLoad(d.drawLimits(d.drawWorkers()))
		all[i] = setting{name: fmt.Sprintf("%02d", i+1), description: strings.Join(d.words, ", "), changes: d.changes}
	}
	return all
}

// drawing is a random profile under construction. Its methods estimate the profile's capacity
// roughly, without plan's model, and only in order to choose a load that suits it.
type drawing struct {
	source  *rand.Rand
	has     [drawnFeatures]bool
	changes []string
	words   []string

	databaseSeconds float64 // database time per message
}

// set adds overrides to the profile, and the words that describe them in the table.
func (d *drawing) set(words string, changes ...string) {
	d.words = append(d.words, words)
	d.changes = append(d.changes, changes...)
}

func (d *drawing) between(low, high float64) float64 { return low + (high-low)*d.source.Float64() }

func oneOf[T any](d *drawing, values ...T) T { return values[d.source.IntN(len(values))] }

// drawWorkers draws the workers and the network delays, and returns the workers' capacity in messages
// per second.
func (d *drawing) drawWorkers() float64 {
	count := 2 + d.source.IntN(4)
	concurrency := oneOf(d, 1, 2, 4, 8)
	prefetch := concurrency * oneOf(d, 1, 2, 5)
	handlers := float64(count * concurrency)
	d.set(fmt.Sprintf("%d × %d handlers, prefetch %d", count, concurrency, prefetch), fmt.Sprint("workers.count=", count),
		fmt.Sprint("workers.concurrency=", concurrency), fmt.Sprint("workers.prefetch=", prefetch), fmt.Sprint("workers.ack_batch=", min(prefetch, 16)))
	mean := time.Duration(max(40, math.Round(1000*handlers/d.between(60, drawnMaxCapacity)))) * time.Millisecond
	distribution := oneOf(d, "fixed", "uniform", "exponential", "lognormal")
	d.set(fmt.Sprint(distribution, " ", mean), "workers.service.distribution="+distribution)
	if distribution == "uniform" {
		d.changes = append(d.changes, "workers.service.mean=0s", fmt.Sprint("workers.service.min=", mean/2), fmt.Sprint("workers.service.max=", 3*mean/2))
	} else {
		d.changes = append(d.changes, fmt.Sprint("workers.service.mean=", mean))
	}
	const serverSeconds, roundTrips = 0.003, 3
	refill := serverSeconds
	d.databaseSeconds = serverSeconds
	if d.has[withBrokerDelay] {
		delay := time.Duration(5+d.source.IntN(36)) * time.Millisecond
		d.set(fmt.Sprint("broker ", delay, " away"), fmt.Sprint("network.broker_delay=", delay))
		refill += delay.Seconds()
	}
	if d.has[withDatabaseDelay] || d.has[withPool] { // without a delay, no pool would be too small for these rates
		delay := time.Duration(5+d.source.IntN(16)) * time.Millisecond
		d.set(fmt.Sprint("database ", delay, " away"), fmt.Sprint("network.database_delay=", delay))
		d.databaseSeconds += roundTrips * delay.Seconds()
	}
	secondsPerMessage := mean.Seconds() + d.databaseSeconds
	return min(handlers/secondsPerMessage, float64(count*prefetch)/(secondsPerMessage+refill))
}

// drawLimits draws what lowers the capacity (a pool, a rate limit, retries), and returns the capacity
// that is left for new messages.
func (d *drawing) drawLimits(capacity float64) float64 {
	if d.has[withPool] {
		size := math.Ceil(d.between(0.5, 0.9) * capacity * d.databaseSeconds)
		d.set(fmt.Sprint("pool ", size), fmt.Sprint("workers.pool_size=", size))
		capacity = min(capacity, size/d.databaseSeconds)
	}
	if d.has[withRateLimit] {
		capacity = math.Round(d.between(0.5, 0.9) * capacity)
		d.set(fmt.Sprintf("limit %v/s", capacity), fmt.Sprint("workers.rate_limit=", capacity))
	}
	if d.has[withRetries] {
		failing := 8 + d.source.IntN(13)
		d.set(fmt.Sprintf("%d %% fail", failing), fmt.Sprint("workers.fail.transient=", float64(failing)/100))
		capacity *= 1 - float64(failing)/100
	}
	return capacity
}

func (d *drawing) drawLoad(capacity float64) {
	share := d.between(0.4, 0.8)
	switch {
	case d.has[withBacklog]:
		const drainSeconds = 10
		share /= 2
		backlog := math.Round(drainSeconds * (1 - share) * capacity)
		d.set(fmt.Sprint("backlog ", backlog), fmt.Sprint("load.backlog=", backlog), "load.warmup=0s")
	case d.has[withOverload]:
		share = d.between(1.3, 1.6)
	}
	rate := math.Ceil(share * capacity)
	arrivals := oneOf(d, "poisson", "poisson", "constant")
	d.set(fmt.Sprintf("%v/s %s", rate, arrivals), fmt.Sprint("load.rate=", rate), "load.arrivals="+arrivals)
}
