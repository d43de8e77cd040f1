package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Check is the run that verifies a plan. The package that made the plan chooses the run's settings
// and predicts its figures. Judge then compares the run with that prediction, in the same way for
// every plan.
type Check struct {
	Plan    *Plan
	Request Request

	TimeScale    float64 // factor by which the run shortens the outage and the delays; 1 if it does not
	BacklogShare float64 // fraction of one queue's backlog that the run drains

	// OnlyRefutes is set for a run with less than the planned load. Such a run can refute the plan,
	// but cannot confirm it.
	OnlyRefutes bool
	// StaysUndecided is the reason why the plan stays undecided even if the run succeeds, or "".
	StaysUndecided string

	// Compare describes the run, and returns its measured and predicted figures, not yet converted
	// by TimeScale. An error says why the run cannot be compared, and leaves the plan undecided.
	Compare func(*result.Result) (description string, rows []Comparison, err error)

	Sets    []string         // --set arguments that turn the plan's initial profile into this run
	Profile *profile.Profile // of the run

	factors map[string]float64 // by path: a figure's value in the run, as a fraction of that in production; see ScaleByModel
}

// Durations and sizes of a verification run. By default the load lasts CheckDuration. At a low rate
// it is lengthened to offer MinCheckMessages, up to maxCheckDuration.
const (
	CheckDuration    = 30 * time.Second
	CheckWarmup      = 2 * time.Second
	MinCheckMessages = 200 // a run with too few messages is invalid
	MinDelayAttempts = 10  // a shortened delay lasts at least as long as this number of attempts
	maxCheckDuration = time.Hour

	// drainReserve is the factor by which the load outlasts the predicted drain time, so that a
	// slower drain is still measured.
	drainReserve = 1.3
)

// Prepare sets Sets and Profile. base is the plan's initial profile.
func (check *Check) Prepare(base *profile.Profile, sets []string) (err error) {
	check.Sets = append(MixingSets(base), sets...)
	if check.Profile, err = model.WithSets(base, check.Sets); err != nil {
		return fmt.Errorf("the verification run %w: %w", model.ErrRequest, err)
	}
	return nil
}

// Length returns how long the load of the check lasts.
func (check *Check) Length() time.Duration {
	return check.Profile.Load.Warmup + check.Profile.Load.Duration
}

// SteadyLoad returns a load at one work queue's share of the requested rate. It lasts for length
// or, if that is 0, for at least defaultLength. A backlog is scaled down to the part that drains in
// that time, and BacklogShare records that part.
func (check *Check) SteadyLoad(p *profile.Profile, length, defaultLength time.Duration) Load {
	queues := float64(check.Plan.Asked.Stacks * check.Plan.Asked.Queues)
	longestDelay := model.Seconds(check.TimeScale * p.Topology.LongestDelay().Seconds())
	load := Load{
		Rate:         check.Request.Rate / queues,
		Arrivals:     check.Plan.Asked.Arrivals,
		Warmup:       CheckWarmup,
		Thresholds:   check.scaledObjectives(),
		DrainTimeout: max(p.Drain.Timeout, longestDelay+defaultLength).Round(time.Second),
	}

	var enoughMessages time.Duration // only new messages have confirm latencies
	if load.Rate > 0 {
		enoughMessages = model.Seconds(min(MinCheckMessages/load.Rate, maxCheckDuration.Seconds()))
	}

	load.Duration = cmp.Or(length, max(defaultLength, enoughMessages))
	if backlog := float64(check.Request.Backlog); backlog > 0 {
		drain := *check.Plan.Simulated.DrainSeconds
		shareThatDrainsInTime := cmp.Or(length, defaultLength).Seconds() / drain
		shareWithEnoughMessages := MinCheckMessages * queues / backlog
		check.BacklogShare = min(1, max(shareThatDrainsInTime, shareWithEnoughMessages))
		load.Backlog = math.Ceil(check.BacklogShare * backlog / queues)
		load.Warmup = 0
		load.Duration = max(model.Seconds(drainReserve*check.BacklogShare*drain)+CheckWarmup, enoughMessages)
	}

	load.Duration = max(time.Second, load.Duration.Round(time.Second))
	return load
}

// DescribeLoad describes a run with a SteadyLoad.
func (check *Check) DescribeLoad() string {
	load := &check.Profile.Load
	text := fmt.Sprintf("%s for %s", format.Rate(load.Rate), result.DurationText(load.Duration.Seconds()))
	if len(load.Shape) > 0 {
		text = "the hardest part of the traffic, with up to " + text
	}
	if backlog := load.TotalBacklog(); backlog > 0 {
		text = fmt.Sprintf("a backlog of %s, and %s", result.Plural(int(backlog), "message"), text)
	}
	if spare := check.Request.Spare; spare > 0 {
		text += fmt.Sprintf(", without the %d spare", spare)
	}
	if n := check.Plan.Asked.Stacks * check.Plan.Asked.Queues; n > 1 {
		text += fmt.Sprintf(", on one of the %d work queues", n)
	}

	return text
}

// MeasuredRows returns the figures to compare for a run with a SteadyLoad, without predictions. The
// first is the drain time of a backlog, or else the throughput.
func (check *Check) MeasuredRows(r *result.Result) []Comparison {
	rows := []Comparison{{Name: "throughput/s", Path: model.GoodputPath}}
	switch {
	case check.Request.Backlog > 0:
		rows = []Comparison{{Name: "drain time", Path: model.DrainPath}}
	case check.TimeScale == 1 && check.BacklogShare == 0:
		// The percentiles of a shortened run would mix shortened waits with handler times that are not.
		rows = append(rows,
			Comparison{Name: "latency p50", Path: "latency_seconds.sojourn.p50"},
			Comparison{Name: "latency p99", Path: model.P99Path})
	}

	if !check.Profile.Service.Configured() {
		rows = append(rows, classRows(r)...)
	}

	if check.Request.Outage > 0 {
		rows = append(rows,
			Comparison{Name: "oldest message", Path: model.OldestPath},
			Comparison{Name: "recovery", Path: model.RecoveryPath},
			Comparison{Name: "parked", Path: model.ParkedPath})
	}

	for _, t := range check.Request.SLOs {
		if !slices.ContainsFunc(rows, func(row Comparison) bool { return row.Path == t.Path }) && t.Word == "" {
			rows = append(rows, Comparison{Name: t.Path, Path: t.Path})
		}
	}

	for i := range rows {
		rows[i].Measured = model.NumberAt(r, rows[i].Path)
	}
	return rows
}
