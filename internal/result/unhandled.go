package result

import (
	"math"
	"slices"
	"sort"
	"strings"
)

// This file has the valid messages that were not handled, which count against an upper limit on latency or age.

// Unhandled counts the valid messages that were not handled, warm-up included, other than those that are Allowed.
type Unhandled struct {
	Parked     int64 `json:"parked"`     // also those that expired in the parking queue, or that the broker gave up
	Shed       int64 `json:"shed"`       // also those that the broker returned or nacked for good
	Lost       int64 `json:"lost"`       // also those that the broker dropped
	Unfinished int64 `json:"unfinished"` // they may yet be handled
	Allowed    int64 `json:"allowed"`    // left out, since the profile allows them by a number

	OldestSeconds float64 `json:"oldest_seconds"` // the highest age of an unfinished message at the end

	// Latency has the keys of a Latency from "mean" to "max", over all valid messages after the warm-up. It is null
	// if the latency of the handled ones was not measured.
	Latency map[string]Bounds `json:"latency_seconds"`
}

// Bounds is a time that is known within bounds. A null is later than any limit.
type Bounds struct {
	AtLeast *float64 `json:"at_least"`
	AtMost  *float64 `json:"at_most"`
}

func (b Bounds) figure() Figure {
	orInfinite := func(x *float64) float64 {
		if x == nil {
			return math.Inf(1)
		}
		return *x
	}
	return Between(orInfinite(b.AtLeast), orInfinite(b.AtMost), ByUnfinished)
}

// percentileKey is a key of a Latency, and the share of the samples that take at most that long.
type percentileKey struct {
	name  string
	share float64
}

var percentileKeys = []percentileKey{{"p1", 0.01}, {"p50", 0.5}, {"p90", 0.9}, {"p95", 0.95}, {"p99", 0.99}, {"p999", 0.999}, {"max", 1}}

// ValidMessages are the valid messages after the warm-up.
type ValidMessages struct {
	Handled    *Latency                // nil without any
	Quantile   func(q float64) float64 // of the handled ones, in seconds
	Ages       []float64               // of the unfinished ones, ascending
	WithoutAge int64                   // further unfinished ones, whose age is unknown and counts as 0
	Failed     int64                   // parked, shed or lost
}

// Latency returns the value for Unhandled.Latency.
func (v *ValidMessages) Latency() map[string]Bounds {
	handled := v.Handled
	if handled == nil {
		handled = &Latency{}
	}
	total := handled.Count + v.unfinished() + v.Failed
	if total == 0 {
		return nil
	}

	all := map[string]Bounds{"mean": v.mean(handled)}
	for _, p := range percentileKeys {
		rank := max(1, int64(math.Round(p.share*float64(total))))
		all[p.name] = Bounds{
			AtLeast: Number(v.atRank(rank-v.WithoutAge, handled.Count, v.Ages)), // as if the unfinished ones were handled now
			AtMost:  Number(v.atRank(rank, handled.Count, nil)),                 // as if they never were
		}
	}
	return all
}

func (v *ValidMessages) unfinished() int64 { return int64(len(v.Ages)) + v.WithoutAge }

func (v *ValidMessages) mean(handled *Latency) (b Bounds) {
	sum := handled.Mean * float64(handled.Count)
	for _, age := range v.Ages {
		sum += age
	}
	if v.Failed == 0 {
		b.AtLeast = Number(sum / float64(handled.Count+v.unfinished()))
	}
	if v.unfinished() == 0 {
		b.AtMost = b.AtLeast
	}
	return b
}

// atRank returns the rank-th shortest of the handled messages' latencies and some ages, or infinity beyond them.
func (v *ValidMessages) atRank(rank, handled int64, ages []float64) float64 {
	latencyAt := func(rank int64) float64 {
		switch {
		case rank < 1:
			return 0
		case rank > handled:
			return math.Inf(1)
		default:
			return v.Quantile(float64(rank) / float64(handled))
		}
	}

	// An age is among the rank shortest if it is below the latency that it displaces.
	taken := sort.Search(len(ages), func(i int) bool { return ages[i] >= latencyAt(rank-int64(i)) })
	if taken == 0 {
		return latencyAt(rank)
	}
	return max(ages[taken-1], latencyAt(rank-int64(taken)))
}

// Failed returns the number of messages that are later than any limit.
func (u *Unhandled) Failed() int64 { return u.Parked + u.Shed + u.Lost }

// Text says what became of the messages that count, as in "38 valid messages were parked". It is "" without any.
func (u *Unhandled) Text() string {
	counts := []int64{u.Parked, u.Shed, u.Lost, u.Unfinished}
	var fates []string
	for i, fate := range []string{"parked", "shed", "lost", "unfinished"} {
		if counts[i] > 0 {
			fates = append(fates, fate)
		}
	}
	if fates == nil {
		return ""
	}
	return Were(u.Failed()+u.Unfinished, "valid message") + " " + strings.Join(fates, " or ")
}

// UnhandledAt returns the messages that count against an upper limit on the measure at a path, or nil.
func (r *Result) UnhandledAt(path string) *Unhandled {
	measure := totalOf(path)
	isAge := strings.HasPrefix(measure, "oldest_age_seconds.unsettled.")
	key, isLatency := strings.CutPrefix(measure, "latency_seconds.sojourn.")
	if !isAge && (!isLatency || slices.Contains([]string{"count", "min"}, key)) {
		return nil
	}

	v := valueAt(r, strings.TrimSuffix(path, measure)+"unhandled")
	if !v.IsValid() {
		return nil
	}
	u, _ := v.Interface().(*Unhandled)
	return u
}

// OfValidMessages returns the figure at a path over all valid messages. Its stored value covers only the handled ones.
func OfValidMessages(r *Result, path string) Figure {
	stored := storedFigure(r, path)
	u := r.UnhandledAt(path)
	if u == nil || u.Failed()+u.Unfinished == 0 || stored.OpenBy == CodeTooFewSamples {
		return stored
	}

	_, key, _ := strings.CutLast(path, ".")
	bounds, hasBounds := u.Latency[key]
	switch isLatency := strings.HasPrefix(totalOf(path), "latency_seconds."); {
	case isLatency && hasBounds:
		return bounds.figure()
	case isLatency:
		return stored
	case u.Failed() > 0:
		return AtLeast(math.Inf(1), "")
	case key == "max":
		return AtLeast(max(stored.Low, u.OldestSeconds), ByUnfinished)
	default:
		return AtLeast(stored.Low, ByUnfinished)
	}
}

// Text returns the time as Figure.LatencyText does.
func (b Bounds) Text() string { return b.figure().LatencyText() }

// LatencyText returns the figure as a time. If it has no upper bound, or its bounds are far apart, it says which bound that is.
func (f Figure) LatencyText() string {
	switch {
	case !f.isKnown:
		return NotMeasured
	case math.IsInf(f.Low, 1):
		return beyondAnyLimit
	case math.IsInf(f.High, 1):
		return "over " + DurationText(f.Low)
	case f.High > 2*f.Low:
		return "at most " + DurationText(f.High)
	default:
		return DurationText(f.High)
	}
}
