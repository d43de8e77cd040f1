package plan

import (
	"math"
	"slices"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file has the objectives of message classes, and their verification.

// Campaign is the backlog of one class.
type Campaign struct {
	Class    string `json:"class"`
	Messages int64  `json:"messages"`
}

// ClassFigures are the Figures of one class.
type ClassFigures struct {
	OldestAgeMaxSeconds *float64 `json:"oldest_age_max_seconds"`
	SojournP99Seconds   *float64 `json:"sojourn_p99_seconds"`
	DrainSeconds        *float64 `json:"drain_seconds"` // of its backlog
	Parked              *float64 `json:"parked"`
}

// OfClass returns the figures of a class in the place of the totals. All are null for a class that got no message.
func (f *Figures) OfClass(name string) *Figures {
	c := f.Classes[name]
	return &Figures{OldestAgeMaxSeconds: c.OldestAgeMaxSeconds, SojournP99Seconds: c.SojournP99Seconds, DrainSeconds: c.DrainSeconds, Parked: c.Parked}
}

// IsOfClass reports whether a path in result.json is that of one class.
func IsOfClass(path string) bool {
	class, _ := result.SplitClass(path)
	return class != ""
}

// ClassesWithObjective returns the classes that an objective names, in that order.
func (r *Request) ClassesWithObjective() (names []string) {
	for _, t := range r.SLOs {
		names = withClassOf(names, t.Path)
	}
	return names
}

// ClassesWithObjective returns the classes that an objective names, in that order.
func (p *Plan) ClassesWithObjective() (names []string) {
	for _, o := range p.Objectives {
		names = withClassOf(names, o.Expression)
	}
	return names
}

func withClassOf(names []string, path string) []string {
	if name, _ := result.SplitClass(path); name != "" && !slices.Contains(names, name) {
		return append(names, name)
	}
	return names
}

// WronglyParked returns how many messages ran out of retries although no objective allows that. The reasons are not known
// by class, so it may count a permanent failure instead of a message that is allowed to be parked.
func (r *Request) WronglyParked(res *result.Result) int64 {
	if r.AllowsParkedInOutage() {
		return 0
	}

	others := res.Messages.Parked
	for _, name := range r.ClassesWithObjective() {
		path := result.ClassPath(name, ParkedPath)
		if r.Outage > 0 && slices.ContainsFunc(r.SLOs, func(t profile.Threshold) bool { return t.Path == path }) {
			others -= int64(result.OrZero(NumberAt(res, path)))
		}
	}

	if others == res.Messages.Parked {
		return Exhausted(res)
	}
	return min(others, Exhausted(res))
}

// SpareAbsentClasses makes the objectives of a class that got no message undecided.
func SpareAbsentClasses(outcomes []result.ThresholdOutcome, r *result.Result) {
	for i := range outcomes {
		if name, _ := result.SplitClass(outcomes[i].Expression); name != "" && r.Classes[name] == nil {
			outcomes[i].Undecided = true
		}
	}
}

// HasTooFewSamples reports whether the class of an objective got no message, or too few for its percentile.
func HasTooFewSamples(t profile.Threshold, r *result.Result) bool {
	const minBeyond = 2 // messages beyond the percentile, so a p99 needs 200
	var name string
	if name, t.Path = result.SplitClass(t.Path); name == "" {
		return false
	}
	prefix, beyond := percentileOf(t)
	count := NumberAt(r, result.ClassPath(name, prefix+"count"))
	hasFewBeyond := beyond > 0 && count != nil && *count*beyond < minBeyond
	return r.Classes[name] == nil || hasFewBeyond
}

// FitCampaign sets BacklogShare to the part of the campaigns that drains in a time, and makes the load outlast that part.
func (check *Check) FitCampaign(load *Load, length time.Duration) {
	longest := 0.0
	for _, figures := range check.Plan.Simulated.Classes {
		longest = max(longest, result.OrZero(figures.DrainSeconds))
	}
	if check.Request.Backlog == 0 { // otherwise SteadyLoad has chosen it, by the drain time of all
		check.BacklogShare = min(1, length.Seconds()/longest)
	}
	load.Warmup = 0
	load.Duration = max(load.Duration, seconds(drainReserve*check.BacklogShare*longest).Round(time.Second))
}

// ScaleByModel finds the figures that are smaller in the run than in production, because the run has only a part of a
// backlog, or a shorter outage that does not hit every class alike. predicted is the forecast of the run.
func (check *Check) ScaleByModel(predicted *result.Result) {
	hasPartOfBacklog := check.BacklogShare > 0 && check.BacklogShare < 1
	inFull := map[string]*float64{}
	for name, figures := range check.Plan.Simulated.Classes {
		inFull[result.ClassPath(name, OldestPath)] = figures.OldestAgeMaxSeconds
		inFull[result.ClassPath(name, P99Path)] = figures.SojournP99Seconds
		inFull[result.ClassPath(name, DrainPath)] = figures.DrainSeconds
	}

	inFull[OldestPath] = check.Plan.Simulated.OldestAgeMaxSeconds
	inFull[P99Path] = check.Plan.Simulated.SojournP99Seconds
	for i, t := range check.Request.SLOs {
		inFull[t.Path] = check.Plan.Objectives[i].Observed
	}

	check.factors = map[string]float64{}
	for path, value := range inFull {
		// A smaller difference, in seconds or messages, may be chance: a longer load has worse extremes.
		const minGrowth = 5
		isScaled := hasPartOfBacklog || (check.TimeScale < 1 && IsOfClass(path))
		part := result.OrZero(NumberAt(predicted, path))
		if full := result.OrZero(value); isScaled && part > 0 && full-part > math.Max(minGrowth, PredictionTolerance*full) {
			check.factors[path] = part / full
		}
	}
}

// classRows returns the figures to compare for each class that got a message in the run, without their values.
func classRows(r *result.Result) (rows []Comparison) {
	for _, name := range r.ClassNames() {
		for _, figure := range []string{OldestPath, P99Path, DrainPath} {
			if path := result.ClassPath(name, figure); NumberAt(r, path) != nil {
				rows = append(rows, Comparison{Name: result.NameOf(path), Path: path})
			}
		}
	}
	return rows
}
