package model

import (
	"math"

	"spillway/internal/result"
)

// PredictionTolerance is the relative variation up to which a metric is reported as one number rather
// than a range.
const PredictionTolerance = 0.15

// ReportedRange returns the range to report for a metric. Both ends are the median if the variation
// is small or unknown. The upper end is infinite for an event that may never happen, such as
// recovery from a storm.
func ReportedRange(median float64, low, high *float64) (from, to float64) {
	switch {
	case low == nil:
		return median, median
	case high == nil:
		return *low, math.Inf(1)
	case median-*low <= PredictionTolerance*median && *high-median <= PredictionTolerance*median:
		return median, median
	default:
		return *low, *high
	}
}

// RangeText formats a range from ReportedRange.
func RangeText(from, to float64, show func(float64) string) string {
	low := show(from)
	if math.IsInf(to, 1) {
		return low + " or more"
	}
	if high := show(to); high != low {
		return low + " to " + high
	}
	return low
}

// NumberAt returns the number at path, or nil if r is nil or has no number there.
func NumberAt(r *result.Result, path string) *float64 {
	if r == nil {
		return nil
	}
	if x, has, err := r.Lookup(path); err == nil && has {
		return &x
	}
	return nil
}

// Measure is one predicted metric. Least and Greatest are its range over the simulated runs. Both
// are null if only one run was simulated, and Greatest is null if the metric is the time to an
// event that may never happen, such as a recovery.
type Measure struct {
	Path     string   `json:"path"` // path in result.json
	Value    float64  `json:"value"`
	Least    *float64 `json:"least"`
	Greatest *float64 `json:"greatest"`
	Unsure   string   `json:"unsure"` // why a run may differ from Value by more than 15 %; "" if no reason is known
}

// Range returns the range to report. Both ends equal Value unless the runs vary by more than 15 %.
// The upper end is infinite for an event that may never happen.
func (m Measure) Range() (from, to float64) { return ReportedRange(m.Value, m.Least, m.Greatest) }

// Text formats the range with its unit.
func (m Measure) Text() string {
	from, to := m.Range()
	return RangeText(from, to, func(x float64) string { return result.ValueText(m.Path, x) })
}
