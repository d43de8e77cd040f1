package result

import (
	"slices"
	"strings"

	"spillway/internal/profile"
)

// Class holds the measures of one message class. Each has the path and the meaning that it has in the Result, and is
// null if it is null there.
type Class struct {
	Messages         ClassMessages    `json:"messages"`
	Rates            ClassRates       `json:"rates"`
	Latency          ClassLatencies   `json:"latency_seconds"`
	Stages           *Stages          `json:"stages_seconds"`
	UnfinishedStages *Stages          `json:"unfinished_stages_seconds,omitempty"`
	Utilization      ClassUtilization `json:"utilization"`
	Bottleneck       *Bottleneck      `json:"bottleneck"` // why its messages waited
	OldestAge        ClassAges        `json:"oldest_age_seconds"`
	Backlog          *ClassBacklog    `json:"backlog"` // null if it had no message in the backlog
	RetryStorm       ClassStorm       `json:"retry_storm"`
	Inbox            ClassInbox       `json:"inbox"`

	Unhandled        *Unhandled `json:"unhandled,omitempty"`
	UnfinishedGrowth *float64   `json:"unfinished_growth"` // see Signals; a share of this class's rate
}

// ClassMessages are the counts of a class. Each adds up to the total over the classes. It is null if the total has
// messages that are known only by their number.
type ClassMessages struct {
	Offered          *int64 `json:"offered"`
	Shed             *int64 `json:"shed"`
	Confirmed        *int64 `json:"confirmed"`
	Delivered        *int64 `json:"delivered"`
	RetriesScheduled *int64 `json:"retries_scheduled"`
	Applied          *int64 `json:"applied"`
	Refused          *int64 `json:"refused"`
	Ignored          *int64 `json:"ignored"`
	Parked           *int64 `json:"parked"`
	GivenUp          *int64 `json:"given_up"`
	QueuedAtEnd      *int64 `json:"queued_at_end"`
	Expired          *int64 `json:"expired"`
	Lost             *int64 `json:"lost"`
}

// ClassRates are the Rates of a class.
type ClassRates struct {
	Offered *float64 `json:"offered_per_second"`
	Applied *float64 `json:"applied_per_second"`
}

// ClassLatencies are the Latencies of a class.
type ClassLatencies struct {
	Confirm *Latency `json:"confirm"`
	Sojourn *Latency `json:"sojourn"`
	Service *Latency `json:"service"`
}

// ClassUtilization is the part of the Utilization that a class has.
type ClassUtilization struct {
	Handlers       *float64 `json:"handlers"` // adds up to the total over the classes
	AttemptSeconds *float64 `json:"attempt_seconds"`
}

// ClassAges are the OldestAges of a class.
type ClassAges struct {
	Unsettled *Age `json:"unsettled"`
}

// ClassBacklog is the part of the Backlog that a class has.
type ClassBacklog struct {
	Messages     int64    `json:"messages"`
	DrainSeconds *float64 `json:"drain_seconds"` // from the start of the consumers until the last was handled or parked
}

// ClassStorm is the size of a class's retry Storm, over the whole run.
type ClassStorm struct {
	SizePerSecond     *float64 `json:"size_per_second"`
	SmoothedPerSecond *float64 `json:"smoothed_per_second"`
}

// ClassInbox is the Inbox throughput of a class.
type ClassInbox struct {
	AppliedPerSecond *float64 `json:"applied_per_second"`
}

// ClassPath returns the path of a measure for one class. It is also the name of a column of the series.
func ClassPath(class, path string) string { return "classes." + class + "." + path }

// SplitClass is the inverse of ClassPath. For a path of the totals, class is "".
func SplitClass(classPath string) (class, path string) { return splitNamed("classes.", classPath) }

// ClassNames returns the names of the classes in the order of the profile.
func (r *Result) ClassNames() []string {
	if len(r.Classes) == 0 {
		return nil
	}
	return inOrder(r.Classes, profile.Recorded(r.Profile).Load.ClassNames())
}

// RateOfClassLimit returns the total rate at which a class is offered as many messages as it has applied in this run of
// p, or nil. If the class has fallen behind, that is the highest rate at which it keeps up.
func (r *Result) RateOfClassLimit(p *profile.Profile, class string) *float64 {
	i := slices.Index(p.Load.ClassNames(), class)
	if c := r.Classes[class]; i >= 0 && c != nil && OrZero(c.Rates.Applied) > 0 {
		return Number(*c.Rates.Applied / p.Load.ClassFractions()[i])
	}
	return nil
}

// ClassMissed reports whether a class has a measured value that misses a threshold.
func ClassMissed(class string, thresholds []ThresholdOutcome) bool {
	return MissedBelow(ClassPath(class, ""), thresholds)
}

// MissedBelow reports whether a measured value whose path has this prefix misses a threshold.
func MissedBelow(prefix string, thresholds []ThresholdOutcome) bool {
	return slices.ContainsFunc(thresholds, func(t ThresholdOutcome) bool {
		return strings.HasPrefix(strings.TrimSpace(t.Expression), prefix) && t.IsMissed()
	})
}
