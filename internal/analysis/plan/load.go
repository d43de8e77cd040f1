package plan

import (
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
)

// Load describes the load of a probe or a verification run. Parked messages do not fail such a run.
type Load struct {
	Rate             float64
	Levels           []float64 // shares of Rate in equal steps; nil for a constant rate
	Arrivals         string    // "" keeps those of the profile
	Backlog          float64
	Warmup, Duration time.Duration
	Fault            string // an item of faults; "" for none
	Thresholds       []profile.Threshold
	DrainTimeout     time.Duration // 0 keeps that of the profile
}

// Sets returns the load as arguments of --set.
func (l *Load) Sets() []string {
	shape := ""
	if l.Levels != nil {
		levels := make([]string, len(l.Levels))
		for i, level := range l.Levels {
			levels[i] = format.Exact(level)
		}
		shape = "{kind: steps, levels: [" + strings.Join(levels, ", ") + "]}"
	}

	thresholds := make([]string, len(l.Thresholds))
	for i, t := range l.Thresholds {
		thresholds[i] = strconv.Quote(t.Text)
	}

	sets := []string{
		"load.mode=open", "load.shape=[" + shape + "]", "load.rate=" + format.Exact(l.Rate), "load.backlog=" + format.Exact(l.Backlog),
		"load.warmup=" + l.Warmup.String(), "load.duration=" + l.Duration.String(), "faults=[" + l.Fault + "]",
		"thresholds=[" + strings.Join(thresholds, ", ") + "]", "expect.parked=any",
	}

	if l.Arrivals != "" {
		sets = append(sets, "load.arrivals="+l.Arrivals)
	}
	if l.DrainTimeout > 0 {
		sets = append(sets, "drain.timeout="+l.DrainTimeout.String())
	}
	return sets
}

// MixingSets returns the --set arguments with which a user's service gets its classes as one mix, without their backlogs.
func MixingSets(p *profile.Profile) (sets []string) {
	if !p.Service.Configured() {
		return nil
	}
	for _, set := range p.Load.MixingSets() {
		sets = append(sets, set.Path+"="+set.Value)
	}
	return sets
}
