package plan

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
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

	// ErrOtherBroker completes the error for a simulation of a broker other than RabbitMQ.
	ErrOtherBroker = errors.New("another broker, and plans model only RabbitMQ's retries; use `spillway search` to find the maximum rate or outage")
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

// leadingVersion returns the leading parts of a version, without the patch level.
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
	Backlogged bool

	// These are set only for a user's service.
	Level stats.Level // describes the seconds over which Rate was measured; zero if Rate is not from the series
	// FollowsSlowest is set if Rate is one at which no partition falls behind, and not the sum of all partitions' rates.
	FollowsSlowest bool
}

// ThroughputOf returns the rate that a run of the built-in workers reached.
func ThroughputOf(r Run) Throughput {
	t := Throughput{Run: r, Rate: backloggedRate(r)}
	if b := r.Result.Backlog; b != nil && b.ProcessedPerSecond != nil && t.Rate == 0 {
		t.Rate = *b.ProcessedPerSecond
	}
	t.Backlogged = t.Rate > 0
	if applied := r.Result.Handled(); applied != nil {
		t.Rate = max(t.Rate, *applied)
	}
	return t
}

// minBackloggedSeconds is the number of backlogged seconds needed to measure a throughput.
const minBackloggedSeconds = 3

// backloggedRate returns the messages applied or refused per second while the work queue held more
// messages than there are handlers, no fault was active and no breaker was open. It returns 0 if
// that lasted less than minBackloggedSeconds.
func backloggedRate(r Run) float64 {
	series := r.ReadSeries()
	handlers := float64(r.Profile.Workers.Count * r.Profile.Workers.Concurrency)
	elapsed := series.Numbers[result.ElapsedColumn]
	ready := series.Numbers["ready"]
	applied := series.Numbers["applied"]
	refused := series.Numbers["refused"]
	if ready == nil || applied == nil {
		return 0
	}
	steps := 0
	effects := 0.0
	duration := 0.0
	for i := 1; i < series.Len(); i++ {
		backlogged := ready[i-1] > handlers && ready[i] > handlers // false for NaN, which is unknown
		state := series.TextAt("breaker_state", i)
		if !backlogged || state == "open" || state == "half-open" || series.TextAt("fault", i) != "" || math.IsNaN(applied[i]) {
			continue
		}
		steps++
		effects += applied[i]
		duration = duration + elapsed[i] - elapsed[i-1]
		if i < len(refused) && !math.IsNaN(refused[i]) {
			effects += refused[i]
		}
	}
	if steps < minBackloggedSeconds {
		return 0
	}
	return effects / duration
}

// RateTolerance is the factor by which a rate may exceed the highest measured one and still count
// as measured.
const RateTolerance = 1.05

// BottleneckText describes a run's bottleneck, and whether it was a client's or a server's.
func BottleneckText(b *result.Bottleneck) string {
	switch {
	case b == nil:
		return "bottleneck unknown: a result without stages"
	case b.Name == result.BottleneckNone:
		return "nothing was saturated at that rate"
	case !b.Identified(): // no single bottleneck was identified
		return "bottleneck unclear"
	case b.ServerSaturated():
		return "the " + b.Name + " was saturated"
	case b.Name == result.BottleneckSlowStatement: // it may saturate the database or not
		return "bottleneck " + b.Name
	case slices.Contains([]string{result.BottleneckRowLock, result.BottleneckLock, result.BottleneckDatabaseDistance, result.BottleneckBrokerAlarm}, b.Name):
		return "bottleneck " + b.Name + ", not a saturated server"
	default:
		return "bottleneck " + b.Name + ": a client-side limit, so the servers were not saturated"
	}
}

// Bottlenecks lists each distinct bottleneck of the runs, with its highest throughput.
func Bottlenecks(runsUsed []Throughput) []string {
	var kinds []string
	runCounts := map[string]int{}
	maxRate := map[string]float64{}
	for _, t := range runsUsed {
		kind := BottleneckText(t.Result.Bottleneck)
		if runCounts[kind]++; runCounts[kind] == 1 {
			kinds = append(kinds, kind)
		}
		maxRate[kind] = max(maxRate[kind], t.Rate)
	}
	out := make([]string, len(kinds))
	for i, kind := range kinds {
		out[i] = fmt.Sprintf("%s, up to %s (%s)", result.RunsText(runCounts[kind]), format.Rate(maxRate[kind]), kind)
	}
	return out
}

// ParkedValid returns how many valid messages a run parked. Where it cannot tell, all count.
func ParkedValid(r *result.Result) int64 { return *cmp.Or(r.Messages.ParkedValid, &r.Messages.Parked) }
