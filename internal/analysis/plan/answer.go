package plan

import (
	"cmp"
	"slices"

	"spillway/internal/result"
)

// Schema is the version of a plan as JSON. Keys are added, never renamed.
const Schema = "spillway.plan/1"

// Plan is the answer. Rates are messages per second, in all; null is not known.
type Plan struct {
	Schema      string                    `json:"schema"`
	Asked       Asked                     `json:"asked"`
	Met         bool                      `json:"met"`       // every objective holds in the simulation
	Undecided   string                    `json:"undecided"` // what was not measured and would decide; "" for a plan that is met or missed
	Objectives  []result.ThresholdOutcome `json:"objectives"`
	Settings    []Setting                 `json:"settings"`
	Notes       []string                  `json:"notes"` // what no setting can do
	Simulated   Figures                   `json:"simulated"`
	Least       Figures                   `json:"least"`    // between which and the greatest chance moves what is simulated; null where only one run was
	Greatest    Figures                   `json:"greatest"` // the same
	Formulas    Figures                   `json:"formulas"`
	Pessimistic Figures                   `json:"pessimistic"` // simulated, with handlers and servers slower by Certainty.Margin
	Differences []string                  `json:"differences"` // between the two layers
	Limits      []Limit                   `json:"limits"`      // what breaks first stands first
	Alarms      Alarms                    `json:"alarms"`
	Variants    []Variant                 `json:"variants"`
	Day         []Hour                    `json:"day"`
	Certainty   Certainty                 `json:"certainty"`

	Command      string        `json:"command"`              // "plan"
	Misses       []string      `json:"misses"`               // why the plan is missed
	Connections  *int          `json:"database_connections"` // that the handlers open to each database
	Drain        []DrainRow    `json:"drain"`                // of a backlog
	Instances    []InstanceRow `json:"instances"`            // of a user's service, as measured
	Measure      []string      `json:"measure"`              // arguments of --set for the run that a user's service lacks
	Verification *Verification `json:"verification"`         // null if the plan was not run
	Next         []Next        `json:"next"`
}

func newPlan(ask Ask) *Plan {
	return &Plan{
		Schema: Schema, Command: "plan",
		Asked: Asked{
			RatePerSecond: ask.Rate, SizeBytes: ask.Size, OutageSeconds: ask.Outage.Seconds(), Arrivals: cmp.Or(ask.Arrivals, "poisson"),
			Stacks: ask.Stacks, Queues: ask.Queues, Backlog: ask.Backlog, WithinSeconds: ask.Within.Seconds(),
		},
		Objectives: []result.ThresholdOutcome{}, Settings: []Setting{}, Notes: []string{}, Differences: []string{}, Limits: []Limit{},
		Variants: []Variant{}, Day: []Hour{}, Misses: []string{}, Drain: []DrainRow{}, Instances: []InstanceRow{}, Measure: []string{}, Next: []Next{},
	}
}

// Verdict returns MET, MISSED or UNDECIDED.
func (p *Plan) Verdict() string {
	switch {
	case p.Met:
		return "MET"
	case p.Undecided != "":
		return "UNDECIDED"
	default:
		return "MISSED"
	}
}

// Sets returns the settings as arguments of --set.
func (p *Plan) Sets() (sets []string) {
	for _, s := range p.Settings {
		if s.Path != "" {
			sets = append(sets, s.Path+"="+s.Value)
		}
	}
	return sets
}

// leaveOpen turns a plan that would be met into an undecided one, in which no objective passes.
func (p *Plan) leaveOpen(why string) {
	p.Met, p.Undecided, p.Certainty.Level = false, why, Poor
	p.Certainty.Reasons = slices.Insert(p.Certainty.Reasons, 0, why)
	for i := range p.Objectives {
		p.Objectives[i].OK = false
	}
}

// Next is a command to run after the plan.
type Next struct {
	Why     string `json:"why"`
	Command string `json:"command"`
}

// Asked repeats what was asked.
type Asked struct {
	RatePerSecond float64 `json:"rate_per_second"`
	SizeBytes     int     `json:"size_bytes"`
	OutageSeconds float64 `json:"outage_seconds"`
	Arrivals      string  `json:"arrivals"` // poisson (at random) or constant
	Stacks        int     `json:"stacks"`   // as planned: more than asked for where the load needs them
	Queues        int     `json:"queues"`
	Backlog       int64   `json:"backlog_messages"`
	WithinSeconds float64 `json:"within_seconds"` // in which the backlog has to drain; 0 is no objective
}

// Setting is a key of a profile, with the reason for its value.
type Setting struct {
	Path   string `json:"path"`
	Value  string `json:"value"`
	Reason string `json:"reason"`
}

// Figures are what to expect.
type Figures struct {
	Utilisation          *float64 `json:"utilisation"` // of handlers or servers, whichever is higher, without the outage
	OldestAgeMaxSeconds  *float64 `json:"oldest_age_max_seconds"`
	BacklogMessages      *float64 `json:"backlog_messages"` // at the end of the outage, wherever they are
	DiskBytes            *float64 `json:"disk_bytes"`       // that the backlog takes on each of its nodes, in all stacks
	PeakReturnsPerSecond *float64 `json:"peak_returns_per_second"`
	DrainSeconds         *float64 `json:"drain_seconds"` // of the backlog, or from the end of the outage; null when it never ends
	SojournP99Seconds    *float64 `json:"sojourn_p99_seconds"`
	Parked               *float64 `json:"parked"`
}

// Limit is a rate from which something no longer keeps up.
type Limit struct {
	What          string  `json:"what"`
	RatePerSecond float64 `json:"rate_per_second"`
}

// Alarms say how long an outage lasts until a broker stops taking messages.
type Alarms struct {
	DiskSeconds   *float64 `json:"disk_seconds"`
	MemorySeconds *float64 `json:"memory_seconds"`
}

// Variant is the plan with one thing changed.
type Variant struct {
	Name    string  `json:"name"`
	Met     bool    `json:"met"`
	Figures Figures `json:"figures"`
	Outcome string  `json:"outcome"` // in words, also if handlers and servers are slower by the margin
}

// Hour is one part of the day.
type Hour struct {
	FromSeconds   float64 `json:"from_seconds"`
	RatePerSecond float64 `json:"rate_per_second"`
	Utilisation   float64 `json:"utilisation"`
	Workers       int     `json:"workers"` // that this part needs, of each queue
	OldestSeconds float64 `json:"oldest_age_max_seconds"`
}

// DrainRow is how long a number of workers, or of instances of a user's service, takes for the backlog.
type DrainRow struct {
	Workers       int      `json:"workers"`
	Seconds       *float64 `json:"seconds"`         // null if they do not keep up with new messages
	RatePerSecond float64  `json:"rate_per_second"` // that they handle, new messages included
	LimitedBy     string   `json:"limited_by"`
	Measured      bool     `json:"measured"` // a run has reached that rate
}

// InstanceRow is the highest throughput that a number of instances of a user's service reached.
type InstanceRow struct {
	Count         int     `json:"count"`
	RatePerSecond float64 `json:"rate_per_second"`
	Saturated     bool    `json:"saturated"` // false: they kept up, and may do more
	Run           string  `json:"run"`       // its id
}
