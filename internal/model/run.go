package model

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"

	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Errors for runs that no plan can use.
var (
	// ErrNoMetric is returned for a result that lacks a metric that planning needs.
	ErrNoMetric = errors.New("has no samples of a metric that a plan needs")
	// ErrNoRun is returned when no valid result remains.
	ErrNoRun = errors.New("no result to plan from")

	// ErrOtherBroker is returned for a broker other than RabbitMQ. Its text ends a sentence such as "run 17 was on ...".
	ErrOtherBroker = errors.New("another broker, and plans model a service's retries only on RabbitMQ; use `spillway search` to find the maximum rate or outage")
)

// Run is a result together with its profile.
type Run struct {
	Result  *result.Result
	Profile *profile.Profile
	Series  *result.Series // if nil, ReadSeries reads it from the result's directory
}

// ReadSeries returns the run's series. It is empty if there is none, since the result is still usable.
func (r Run) ReadSeries() *result.Series {
	if r.Series != nil {
		return r.Series
	}
	series, err := result.ReadSeries(r.Result.Dir)
	if err != nil {
		return &result.Series{}
	}
	return series
}

// memoryStep is the granularity at which memory sizes are compared, since the amount that the
// kernel reserves varies.
const memoryStep = 1 << 30

// HardwareOf describes the machine and servers of a run. Runs can be combined only if their
// descriptions are equal.
func HardwareOf(r *result.Result) string {
	env := &r.Environment
	place := "remote servers"
	if env.Colocated {
		place = "servers on the same machine"
	}
	memory := math.Round(float64(env.Host.MemoryBytes) / memoryStep)
	return fmt.Sprintf("%s, %d CPUs, %.0f GiB, %s %s, PostgreSQL %s, %s", env.Host.OS, env.Host.CPUs, memory,
		env.Broker.Product, leadingVersion(env.Broker.Version, 2), leadingVersion(env.Postgres.Version, 1), place)
}

// leadingVersion returns the first parts of a version: two parts of "4.1.3" are "4.1".
func leadingVersion(version string, parts int) string {
	numbers := strings.Split(version, ".")
	return strings.Join(numbers[:min(parts, len(numbers))], ".")
}

// Throughput is the rate that one run reached.
type Throughput struct {
	Run

	// Rate is the messages applied or refused per second. If the run was Backlogged, it is measured
	// while the backlog lasted, and otherwise over the entire load.
	Rate       float64
	Backlogged bool // messages were waiting, so the consumers limited Rate, and not the load

	// The remaining fields are set only for a user's service.

	// Level describes the part of the run over which Rate was measured, and whether the rate had stopped changing. It is
	// zero if Rate does not come from the run's time series.
	Level stats.Level
	// FollowsSlowest is set if Rate is the highest load at which even the slowest Kafka partition keeps up. That can be
	// less than the sum of the partitions' rates.
	FollowsSlowest bool
}

// ThroughputOf returns the rate that a run of the built-in workers reached.
func ThroughputOf(r Run) Throughput {
	rate := backloggedRate(r)
	// If the series gives no rate, a run that started with a backlog has measured one while it drained.
	if backlog := r.Result.Backlog; rate == 0 && backlog != nil {
		rate = result.OrZero(backlog.ProcessedPerSecond)
	}
	backlogged := rate > 0

	// With or without a backlog, the workers reached at least their mean rate over the entire load.
	if mean := r.Result.Handled(); mean != nil {
		rate = max(rate, *mean)
	}
	if !backlogged && keptUp(r) { // random arrivals may fall short of their rate
		rate = max(rate, r.Profile.Load.Rate)
	}
	return Throughput{Run: r, Rate: rate, Backlogged: backlogged}
}

// keptUp reports whether the workers handled nearly all of a constant load while it lasted.
func keptUp(r Run) bool {
	const nearlyAll = 0.95
	load := &r.Profile.Load
	offered := result.OrZero(r.Result.Rates.Offered)
	isConstant := len(load.Shape) == 0 && !load.Closed()
	return isConstant && offered > 0 && r.Result.Messages.Shed == 0 && result.OrZero(r.Result.Handled()) >= nearlyAll*offered
}

// minBackloggedSeconds is the number of backlogged seconds needed to measure a throughput.
const minBackloggedSeconds = 3

// backloggedRate returns the messages applied or refused per second while the work queue held more
// messages than there are handlers, no fault was active and no breaker was open. It returns 0 if
// that lasted less than minBackloggedSeconds.
func backloggedRate(r Run) float64 {
	series := r.ReadSeries()
	handlers := float64(r.Profile.TotalHandlers())
	elapsed := series.Numbers[result.ElapsedColumn]
	ready := series.Numbers["ready"]
	applied := series.Numbers["applied"]
	refused := series.Numbers["refused"]

	if ready == nil || applied == nil {
		return 0
	}

	rows := 0 // the series has one row per second
	handled := 0.0
	duration := 0.0
	for i := 1; i < series.Len(); i++ {
		backlogged := ready[i-1] > handlers && ready[i] > handlers // false for NaN, which is unknown
		if !backlogged || r.Result.Backlog.IsFillingAt(elapsed[i-1]) || hasFaultOrOpenBreaker(series, i) || math.IsNaN(applied[i]) {
			continue
		}

		rows++
		handled += applied[i]
		duration = duration + elapsed[i] - elapsed[i-1]

		if i < len(refused) && !math.IsNaN(refused[i]) { // a series may lack this column
			handled += refused[i]
		}
	}

	if rows < minBackloggedSeconds {
		return 0
	}
	return handled / duration
}

func hasFaultOrOpenBreaker(series *result.Series, row int) bool {
	breaker := series.TextAt("breaker_state", row)
	return breaker == "open" || breaker == "half-open" || series.TextAt("fault", row) != ""
}

// RateTolerance is the factor by which a rate may exceed the highest measured one and still count
// as measured.
const RateTolerance = 1.05

// ParkedValid returns how many messages a run parked that were not poison messages. If the result does not tell them
// apart, it returns all parked messages.
func ParkedValid(r *result.Result) int64 { return *cmp.Or(r.Messages.ParkedValid, &r.Messages.Parked) }

// TooFewSamples is why a run cannot calibrate a plan if it lacks its percentiles.
const TooFewSamples = "it has too few samples for its percentiles"

// InstanceRow is the highest throughput that a number of instances of a user's service reached.
type InstanceRow struct {
	Count         int     `json:"count"`
	RatePerSecond float64 `json:"rate_per_second"`
	Saturated     bool    `json:"saturated"` // false if the instances kept up and may have spare capacity
	Run           string  `json:"run"`       // run id
}
