// Package gate decides whether a change may pass: it holds the runs of a candidate against those of its baseline, and says of each
// metric whether it got worse by more than chance and the machine's own noise explain. It reads results and runs nothing.
//
// A gate runs its baseline again and judges the ratio, because CI machines differ by more than a regression worth stopping.
// Recorded numbers would raise false alarms until nobody looked. The order A B, B A also gives the noise at no cost: two
// neighbouring runs of one side compare a thing with itself. Unlike in the verdict of one run, a noisy metric does not spoil
// another that is clearly worse.
//
// Invariants: nothing passes for want of data; what cannot be decided is never called a pass; a broken guarantee outweighs everything.
package gate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// Policy is how much worse is too much. Shares are such as 0.05 for 5 %.
type Policy struct {
	MinEffect        float64       // of times and rates
	MinCountedEffect float64       // of counts for each message, which hardly stray
	MinWaitEffect    time.Duration // of the time from due to done, beside MinEffect: both have to be exceeded
	MinTailEffect    float64       // of tail latency, oldest age, storm size and recovery, on top of the floor of each
	OwnCost          bool          // whether spillway's own CPU time and allocations decide, as between two builds of it
	MaxNoise         float64       // beyond which a metric is undecided
	// Asked is for metrics that somebody chose. Of others a count that is too noisy here (CPU time on a shared machine, WAL of a shared
	// server) decides nothing, and is said to; the times always decide.
	Asked bool
}

// Default is the policy of a gate that asks for none. 5 % of a time is what ten pairs on a small machine can tell; counts stray less. Noise
// beyond 4 % would allow changes of 8 %, which is more than a gate should let through in silence.
//
// Of a wait of 1 or 2 ms a share says nothing. In 30 runs of one service on two busy processors its median was 1.2 to 2.3 ms, and that of neighbouring
// runs differed by up to 0.57 ms. Nobody notices half a millisecond.
func Default() Policy {
	return Policy{MinEffect: 0.05, MinCountedEffect: 0.02, MinWaitEffect: 500 * time.Microsecond, MinTailEffect: 0.3, MaxNoise: 0.04}
}

// Status is what came of a check, or of the gate.
type Status string

// The statuses, each worse than those before it but for Undecided, which a failure outweighs. The empty one is none.
const (
	Pass      Status = "pass"
	Noisy     Status = "noisy"     // a count that decides nothing here, see Policy.Asked
	Info      Status = "info"      // shown, and not judged
	Unknown   Status = "unknown"   // a tail without values to compare
	Undecided Status = "undecided" // measured, and not clear
	Fail      Status = "fail"
	Invalid   Status = "invalid" // there is nothing to decide by
	Broken    Status = "broken"  // a run broke a guarantee
)

// order lists the statuses that decide, by weight.
var order = []Status{Pass, Undecided, Fail, Invalid, Broken}

// Check is one thing that the gate looks at.
type Check struct {
	Name    string
	Status  Status
	Reason  string       // in words; "" for a pass of which there is nothing to say
	Row     *compare.Row // nil for what is no metric
	Worse   float64      // by how much the candidate is worse, 0.1 for 10 %; below 0 it is better
	Allowed float64      // how much worse it may be
	Clear   bool         // chance does not explain the change
	ByWait  bool         // Allowed is Policy.MinWaitEffect, as a share
	Sure    bool         // more runs would hardly change it
	Tail    bool         // Worse and Allowed are shares of scale

	scale float64 // the baseline's value of a tail, plus the offset of its floor
}

// Report is what the gate says.
type Report struct {
	Name       string // of what was run
	At         time.Time
	Status     Status
	Checks     []Check
	Comparison *compare.Comparison // A is the baseline, B the candidate
}

// Gated are the metrics with narrow limits in a gate that asks for none: goodput, handler time, and what a message costs. Of a user's service,
// whose handlers cannot be seen, the median sojourn time takes the place of handler time. The tails are judged beside them.
func Gated(outside bool) []compare.Metric {
	took := "latency_seconds.service.p50"
	if outside {
		took = "latency_seconds.sojourn.p50"
	}
	var out []compare.Metric
	for _, m := range compare.Default() {
		if m.Counted || m.Path == "rates.applied_per_second" || m.Path == took {
			out = append(out, m)
		}
	}
	return out
}

// Outside reports whether runs are of a service of the user's own.
func Outside(runs []*result.Result) bool {
	if len(runs) == 0 {
		return false
	}
	var p struct {
		Service struct {
			Queue string `json:"queue"`
		} `json:"service"`
	}
	return json.Unmarshal(runs[0].Profile, &p) == nil && p.Service.Queue != "" // a profile that cannot be read is refused elsewhere
}

// Judge makes the report of a comparison of the baseline (A) with the candidate (B). One without usable runs is invalid, or broken. The
// name is that of what was run.
func Judge(name string, c *compare.Comparison, p Policy, at time.Time) *Report {
	r := &Report{Comparison: c, At: at, Name: name}
	r.Checks = append(r.Checks, guarantee(c), alikeEnough(c))
	r.Checks = append(r.Checks, missing(c)...)
	var own []Check // shown last
	for i := range c.Rows {
		check := p.check(&c.Rows[i], len(c.Rows))
		if !strings.HasPrefix(check.Name, ownCosts) || p.Asked || p.OwnCost {
			r.Checks = append(r.Checks, check)
			continue
		}
		check.decideNothing("it is spillway's own cost, which only --own-cost judges")
		own = append(own, check)
	}
	r.Checks = slices.Concat(r.Checks, p.tails(c), own, thresholds(c))
	r.Status = worst(r.Checks)
	return r
}

func worst(checks []Check) Status {
	weight := 0
	for _, c := range checks {
		weight = max(weight, slices.Index(order, c.Status))
	}
	return order[weight]
}

// guarantee fails for what the candidate broke. What only the baseline broke is what the change may repair; the notes have it.
func guarantee(c *compare.Comparison) Check {
	broken := slices.DeleteFunc(slices.Clone(c.Broken), func(b compare.Breach) bool { return b.Side != c.B.Name })
	if len(broken) == 0 {
		return Check{Name: "guarantees", Status: Pass, Sure: true}
	}
	first := broken[0].Run
	reason := fmt.Sprintf("%s (run %s", cmp.Or(first.FirstError(), "its exit code says so"), first.Run.ID)
	if more := len(broken) - 1; more > 0 {
		reason += fmt.Sprintf(", and %d more", more)
	}
	return Check{Name: "guarantees", Status: Broken, Reason: reason + ")"}
}

// alikeEnough refuses a comparison that would say nothing of the change.
func alikeEnough(c *compare.Comparison) Check {
	check := Check{Name: "comparable", Status: Pass, Sure: true}
	refuse := func(format string, args ...any) Check {
		check.Status, check.Reason = Invalid, fmt.Sprintf(format, args...)
		return check
	}
	for _, side := range []compare.Side{c.A, c.B} {
		if len(side.Runs) == 0 {
			return refuse("%s %v", side.Name, compare.ErrNoUsableRuns)
		}
	}
	if d := OtherLoad(c.Settings); d != nil {
		return refuse("the baseline is from other settings, %s: accept a new one%s", d, orSet(d))
	}
	for _, d := range slices.Concat(c.Environments, c.Settings) {
		if d.OtherBroker() {
			return refuse("the baseline was recorded on another broker, %s: accept a new one, or let `spillway compare` say how the two differ", d)
		}
	}
	for _, d := range c.Environments {
		if d.OtherMachine() {
			return refuse("the baseline was recorded on another machine, %s: run both on the same one", d)
		}
	}
	if pairs := len(c.A.Runs); c.Paired && pairs < firstLook {
		return refuse("%s: at least %d valid pairs are needed, and %d to find a small change", compare.TooFewPairs(pairs), firstLook, defaultPairs)
	}
	if words := c.TooFew(); words != "" && !c.Paired {
		return refuse("%s", words)
	}
	if len(c.Rows) == 0 {
		return refuse("no run of either side has any of the metrics")
	}
	return check
}

// orSet names the flag that gives the candidate the baseline's value, if that is a number or a duration.
func orSet(d *compare.Difference) string {
	_, noNumber := strconv.ParseFloat(d.A, 64)
	if _, noDuration := time.ParseDuration(d.A); noNumber != nil && noDuration != nil {
		return ""
	}
	return fmt.Sprintf(", or make the runs with --set %s=%s", d.Path, d.A)
}

// ErrUntold is why a gate has nothing to judge where nobody tells what a service of the user's own has done.
var ErrUntold = errors.New("nobody tells what the service has done; set service.done.sql or service.done.event in its profile")

// ownCosts begins the paths of what spillway itself takes from the machine.
const ownCosts = "process."

// decideNothing keeps the figures of a check, and takes its verdict away. One that would have failed says why it does not.
func (c *Check) decideNothing(why string) {
	reason := ""
	if c.Status == Fail {
		reason = c.Reason + "; " + why
	}
	c.Status, c.Reason, c.Sure = Info, reason, true
}

// missing names the metrics that always decide, and that no run has. A count that nobody has is one that this setup cannot take.
func missing(c *compare.Comparison) (checks []Check) {
	reason := "no run of either side has it"
	if slices.ContainsFunc(slices.Concat(c.A.Runs, c.B.Runs), func(r *result.Result) bool { return r.Messages.Settled > 0 }) {
		reason += ": " + ErrUntold.Error()
	}
	decisive := slices.Concat(Gated(false), Gated(true))
	for _, path := range c.Absent {
		if slices.ContainsFunc(decisive, func(m compare.Metric) bool { return m.Path == path && !m.Counted }) {
			checks = append(checks, Check{Name: path, Status: Invalid, Reason: reason})
		}
	}
	return checks
}

// OtherLoad returns the first difference in what is offered to the workers, nil when the load is the same. Who wants to know whether a
// change made something slower has to ask the same of both.
func OtherLoad(settings []compare.Difference) *compare.Difference {
	for i := range settings {
		if path := settings[i].Path; strings.HasPrefix(path, "load.") || strings.HasPrefix(path, "message.") || path == "faults" || strings.HasPrefix(path, "faults.") {
			return &settings[i]
		}
	}
	return nil
}
