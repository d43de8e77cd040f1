// Package plan has the types that all capacity plans share: the Request, the measured runs, the
// answer (Plan), and the Check that verifies a plan with a real run. Packages builtin and
// userservice make the plans, both with the simulator in package sim. Apart from reading result
// files, none of them does I/O.
//
// Terms:
//   - An objective is a limit that the plan must meet: an --slo, or --within. A miss is a sentence that says why a plan
//     is MISSED. A plan that the runs neither prove nor refute is UNDECIDED.
//   - A figure is a number that a plan predicts. For a user's service it has a range, whose pessimistic end assumes slow
//     instances and bad luck.
//   - A caveat lowers the confidence in a plan (Certainty), but does not change its verdict.
//   - A fleet is the instances of a user's service, sized for varying traffic.
//   - A shortened run multiplies the outage and the retry delays by a time scale below 1.
//
// Invariants:
//   - A plan that needs more than any run reached is undecided.
//   - Every profile key is classified in keys.go.
//   - A key that the user has set is never changed.
//   - A plan that misses an objective gives the reason.
package plan

import (
	"cmp"
	"slices"
	"time"

	"spillway/internal/analysis/series"
	"spillway/internal/model"
	"spillway/internal/result"
)

// Schema is the version of a plan's JSON format. Keys may be added but are never renamed.
const Schema = "spillway.plan/1"

// Command is the Command of a Plan.
const Command = "plan"

// Plan is the result of capacity planning. Rates are total messages per second; null means unknown.
type Plan struct {
	Schema      string                    `json:"schema"`
	Asked       Asked                     `json:"asked"`
	Met         bool                      `json:"met"`       // every objective holds in the simulation
	Undecided   string                    `json:"undecided"` // which measurement is missing for a verdict; "" if the plan is met or missed
	Objectives  []result.ThresholdOutcome `json:"objectives"`
	Settings    []Setting                 `json:"settings"`
	Notes       []string                  `json:"notes"` // problems that no setting can fix
	Simulated   model.Figures             `json:"simulated"`
	Least       model.Figures             `json:"least"`    // minimum over the simulated runs; null if only one run was simulated
	Greatest    model.Figures             `json:"greatest"` // maximum over the simulated runs; null like Least
	Formulas    model.Figures             `json:"formulas"`
	Pessimistic model.Figures             `json:"pessimistic"` // simulated, with handlers and servers slower by Certainty.Margin
	Differences []string                  `json:"differences"` // disagreements between simulation and formulas
	Limits      []Limit                   `json:"limits"`      // in ascending order of rate
	Alarms      Alarms                    `json:"alarms"`
	Variants    []Variant                 `json:"variants"`
	Day         []DayInterval             `json:"day"`
	Certainty   Certainty                 `json:"certainty"`

	Command        string              `json:"command"`              // always "plan"
	Misses         []string            `json:"misses"`               // why the plan is missed
	Connections    *int                `json:"database_connections"` // connections that the handlers open, per database
	Drain          []DrainRow          `json:"drain"`                // backlog drain time by number of workers
	Instances      []model.InstanceRow `json:"instances"`            // measured throughput of a user's service
	MissingRunSets []string            `json:"measure"`              // --set arguments of the run of a user's service that the plan still needs
	Verification   *Verification       `json:"verification"`         // null if no run has verified the plan
	Unverified     *Unverified         `json:"unverified,omitempty"`
	Next           []series.Next       `json:"next"`

	// Given has each --set that changes the system, such as a priority, rather than the test, such as a backlog.
	// Before is the prediction for the profile without them.
	Given  []Setting `json:"given,omitempty"`
	Before *Baseline `json:"before,omitempty"`

	// MissedThresholds are those of the profile that are no objectives, and that the settings are expected to miss.
	MissedThresholds []result.ThresholdOutcome `json:"missed_thresholds,omitempty"`

	Retries  []RetryRow `json:"retries,omitempty"`  // for an outage, changed retries or objectives of a class: the current settings, and the recommended ones if they differ
	Scenario *Scenario  `json:"scenario,omitempty"` // for the built-in workers

	// A check, and a plan for several scenarios, has a plan for each, and no figures of its own.
	Scenarios  []*Plan   `json:"scenarios,omitempty"`
	IsCheck    bool      `json:"check,omitempty"`                  // the settings were judged, and not searched for
	Conflict   []string  `json:"conflict,omitempty"`               // a scenario that no settings meet, or two that none meet together
	Fix        []Setting `json:"fix,omitempty"`                    // the smallest change that mends a check
	TestedRate float64   `json:"tested_rate_per_second,omitempty"` // the highest that a run of the built-in workers reached

	// These are set only for such a scenario.
	Name         string    `json:"name,omitempty"`
	Headroom     *Headroom `json:"headroom,omitempty"`
	MarginMisses []string  `json:"margin_misses,omitempty"` // if handlers and servers are slower by Certainty.Margin

	// These are set only for the built-in workers.
	Implied      []Implied `json:"implied,omitempty"`
	Offer        *Option   `json:"offer,omitempty"`                    // for a missed plan: a change that it does not make, and that meets the objectives
	Alternative  *Option   `json:"alternative,omitempty"`              // the best solution with another remedy
	UntestedRate float64   `json:"untested_rate_per_second,omitempty"` // a run at this rate on one broker would decide the plan
	NoRunDecides bool      `json:"-"`                                  // the plan stays undecided even after a verification

	// The remaining fields are set only for a user's service.
	Assumption string `json:"assumption,omitempty"` // what an extrapolated number of instances assumes
	// RunOfSettings is the id of a run that had the recommended instances at the requested constant rate.
	RunOfSettings string  `json:"run_of_settings,omitempty"`
	Demand        *Demand `json:"demand,omitempty"`
	Fleet         *Fleet  `json:"fleet,omitempty"` // with varying traffic, and for the outage of a service without retry delays
	// LongestOutageSeconds is the longest outage in which the objectives still hold, even at the
	// pessimistic end of the predicted range.
	LongestOutageSeconds *float64 `json:"longest_outage_seconds,omitempty"`
}

// New returns an empty plan that echoes the request.
func New(req Request) *Plan {
	if req.OutageOf == model.OfDatabase {
		req.OutageOf = ""
	}

	notes := []string{}
	if req.ConstantPeakFor > 0 {
		notes = append(notes, "a percentile needs a constant rate, so the plan is for a peak that never ends, without scaling down")
	}
	if req.LimitsAgeForPercentile {
		notes = append(notes, "in varying traffic, a percentile is judged by the oldest age, which must be 100 ms below its limit")
	}
	return &Plan{
		Schema:  Schema,
		Command: Command,
		Name:    req.Name,
		Asked: Asked{
			RatePerSecond: req.Rate,
			SizeBytes:     req.Size,
			OutageSeconds: req.Outage.Seconds(),
			OutageOf:      req.OutageOf,
			Arrivals:      cmp.Or(req.Arrivals, "poisson"),
			Stacks:        req.Stacks,
			Queues:        req.Queues,
			Backlog:       req.Backlog,
			WithinSeconds: req.Within.Seconds(),
			TrafficFile:   req.TrafficFile,
			Spare:         req.Spare,
			Slower:        req.Slower,
			SlowerClass:   req.SlowerClass,
			Conditions:    req.Conditions,

			ConstantPeakSeconds: req.ConstantPeakFor.Seconds(),
		},
		Objectives:     []result.ThresholdOutcome{},
		Settings:       []Setting{},
		Given:          req.Given,
		Notes:          notes,
		Differences:    []string{},
		Limits:         []Limit{},
		Variants:       []Variant{},
		Day:            []DayInterval{},
		Misses:         []string{},
		Drain:          []DrainRow{},
		Instances:      []model.InstanceRow{},
		MissingRunSets: []string{},
		Next:           []series.Next{},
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

// IsForWorkers reports whether the plan is for the built-in workers, rather than for a user's service.
func (p *Plan) IsForWorkers() bool { return p.Scenario != nil }

// IsForFleet reports whether the plan sizes a fleet of a user's service. The run that verifies it is scaled down.
func (p *Plan) IsForFleet() bool { return p.Fleet != nil }

// ChoosesServiceRetries reports whether the plan is one for the retry settings of a user's service.
func (p *Plan) ChoosesServiceRetries() bool { return len(p.Retries) > 0 && !p.IsForWorkers() }

// HasOutageTable reports whether Retries has the figures of an outage.
func (p *Plan) HasOutageTable() bool { return len(p.Retries) > 0 && p.Asked.OutageSeconds > 0 }

// HasVaryingTraffic reports whether the built-in workers were planned for a peak or for recorded traffic.
func (p *Plan) HasVaryingTraffic() bool { return p.IsForWorkers() && p.Scenario.Traffic != "" }

// Implied is a requirement of a plan that no --slo has stated.
type Implied struct {
	Text string `json:"text"`
	OK   bool   `json:"ok"`
}

// KeepUpWithLoad is what a plan for a constant rate requires if no objective was given.
const KeepUpWithLoad = "keep up with the load"

// ImpliedObjectives returns Implied. A plan for a user's service does not store it, so it is
// derived here: without an objective, such a plan must keep up. A backlog and a fleet have objectives of their own.
func (p *Plan) ImpliedObjectives() []Implied {
	switch {
	case len(p.Implied) > 0:
		return p.Implied
	case len(p.Objectives) == 0 && p.Asked.Backlog == 0 && !p.IsForFleet() && len(p.Scenarios) == 0:
		return []Implied{{KeepUpWithLoad, true}}
	default:
		return nil
	}
}

// Option is settings other than the plan's.
type Option struct {
	Name      string        `json:"name,omitempty"` // its remedies in words; may be ""
	Sets      []string      `json:"sets"`           // as arguments of --set
	Outcome   string        `json:"outcome"`        // their main figures in words, and what they give up
	Simulated model.Figures `json:"simulated"`
}

// MarkUndecided makes the plan undecided, with no objective passing.
func (p *Plan) MarkUndecided(why string) {
	p.Met = false
	p.Undecided = why
	p.Certainty.Level = Poor
	if !slices.Contains(p.Certainty.Reasons, why) {
		p.Certainty.Reasons = slices.Insert(p.Certainty.Reasons, 0, why)
	}
	for i := range p.Objectives {
		p.Objectives[i].OK = false
	}
}

// Asked echoes the request.
type Asked struct {
	RatePerSecond float64 `json:"rate_per_second"`
	SizeBytes     int     `json:"size_bytes"`
	OutageSeconds float64 `json:"outage_seconds"`
	OutageOf      string  `json:"outage_of,omitempty"` // OfDependency; empty for the database
	Arrivals      string  `json:"arrivals"`            // poisson or constant
	Stacks        int     `json:"stacks"`              // broker and database pairs, as planned; exceeds the request if the load needs more
	Queues        int     `json:"queues"`
	Backlog       int64   `json:"backlog_messages"`
	WithinSeconds float64 `json:"within_seconds"` // maximum drain time; 0 means no objective

	WorkerFault string   `json:"worker_fault,omitempty"` // what a fault does to some workers throughout
	Spare       int      `json:"spare,omitempty"`        // the workers or instances that are lost
	Slower      float64  `json:"slower,omitempty"`       // the factor on the handler times
	SlowerClass string   `json:"slower_class,omitempty"`
	Conditions  []string `json:"conditions,omitempty"` // the set of a scenario

	Campaigns   []Campaign   `json:"campaigns,omitempty"`
	TrafficFile *TrafficFile `json:"traffic_file,omitempty"` // null without --traffic
	// ConstantPeakSeconds is the length of a peak that was planned as the constant RatePerSecond; otherwise 0.
	ConstantPeakSeconds float64 `json:"constant_peak_seconds,omitempty"`
}

// TrafficFile says which file of traffic was read, and how.
type TrafficFile struct {
	Name    string   `json:"name"`    // without its directory
	Reading string   `json:"reading"` // its rows, columns and units
	Notes   []string `json:"notes"`   // its length, mean and peak, and then what was filled in, corrected or left out

	Start *time.Time `json:"start,omitempty"` // of its first row; null if its times are no dates
	IsUTC bool       `json:"utc,omitempty"`   // otherwise the file has no zone, and Start is as written
	Days  []int      `json:"days,omitempty"`  // the days of a long file, from 1, that the plan has kept and laid end to end
}

// DateAt returns the date of a second of the planned traffic. It returns false if f is nil, or has no dates.
func (f *TrafficFile) DateAt(second float64) (time.Time, bool) {
	if f == nil || f.Start == nil {
		return time.Time{}, false
	}

	at := model.Seconds(second)
	if len(f.Days) > 0 {
		joined := max(0, min(int(at/model.Day), len(f.Days)-1))
		at += time.Duration(f.Days[joined]-1-joined) * model.Day
	}
	return f.Start.Add(at), true
}

// DateText formats DateAt, or returns "".
func (f *TrafficFile) DateText(second float64) string {
	date, ok := f.DateAt(second)
	switch {
	case !ok:
		return ""
	case f.IsUTC:
		return date.Format("Mon 2 Jan 2006 15:04") + " UTC"
	default:
		return date.Format("Mon 2 Jan 2006 15:04")
	}
}

// Setting is a profile key with its recommended value and the reason for it. If the profile has 50, --set gives 20 and
// the plan recommends 7, then Before is 50, Current 20 and Value 7.
type Setting struct {
	Path    string `json:"path"` // "" if no key can apply it, as for more brokers
	Value   string `json:"value"`
	Reason  string `json:"reason"`
	Current string `json:"current,omitempty"` // the value before the plan, but after --set, for the built-in workers
	Queue   string `json:"queue,omitempty"`   // the item of topology.queues whose workers it is for
	// DecidedBy has the scenarios that need the value, if there are several.
	DecidedBy []string `json:"decided_by,omitempty"`
	// Before is the value without any --set. It is nil if that equals Current, and "" if there is none or it is unknown.
	Before *string `json:"before,omitempty"`
}

// Limit is the rate above which a component no longer keeps up.
type Limit struct {
	What          string  `json:"what"`
	RatePerSecond float64 `json:"rate_per_second"`
}

// Alarms holds the outage durations that trigger the broker's resource alarms, which block
// publishers.
type Alarms struct {
	DiskSeconds   *float64 `json:"disk_seconds"`
	MemorySeconds *float64 `json:"memory_seconds"`
}

// Variant is the plan with one setting changed.
type Variant struct {
	Name    string        `json:"name"`
	Met     bool          `json:"met"`
	Figures model.Figures `json:"figures"`
	// Met in words, and whether it holds in the pessimistic case
	Outcome string `json:"outcome"`
}

// DayInterval is one interval of the daily load curve.
type DayInterval struct {
	FromSeconds   float64 `json:"from_seconds"`
	RatePerSecond float64 `json:"rate_per_second"`
	Utilisation   float64 `json:"utilisation"`
	Workers       int     `json:"workers"` // workers needed in this interval, per queue
	OldestSeconds float64 `json:"oldest_age_max_seconds"`
}

// DrainRow is the backlog drain time for a number of workers, or of instances of a user's service.
type DrainRow struct {
	Workers       int      `json:"workers"`
	Seconds       *float64 `json:"seconds"`         // null if the workers do not keep up with new messages
	RatePerSecond float64  `json:"rate_per_second"` // throughput, including new messages
	LimitedBy     string   `json:"limited_by"`
	Measured      bool     `json:"measured"` // a run has reached RatePerSecond
}

// DrainTableCounts returns the worker counts for a drain table: the measured count with four doublings,
// and the planned count with its half and its double. The half is no lower than the measured count.
func DrainTableCounts(measured, planned, limit int) []int {
	counts := []int{measured, 2 * measured, 4 * measured, 8 * measured, 16 * measured, planned, 2 * planned, max(planned/2, min(measured, planned))}
	counts = slices.DeleteFunc(counts, func(n int) bool { return n > limit })
	slices.Sort(counts)
	return slices.Compact(counts)
}
