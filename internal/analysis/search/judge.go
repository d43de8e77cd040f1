package search

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/workers/retry"
)

// ErrUndecided is returned for a run that neither confirms nor refutes its value.
var ErrUndecided = errors.New("is inconclusive")

// judgeCommon performs the checks common to all goals: the run is valid, no objective is missed, and no
// message was shed or, unless an objective allows it, parked after retries. Errors wrap ErrUndecided.
func judgeCommon(r *result.Result, slos []profile.Threshold, value float64) (Probe, error) {
	probe := Probe{Value: value, Holds: true, Run: r.Run.ID}
	if r.Verdict == result.Invalid || r.Interrupted() {
		return probe, fmt.Errorf("run %s %w: %s", r.Run.ID, ErrUndecided, cmp.Or(describe.FirstError(r), "its measurement is invalid"))
	}
	probe.Goodput = r.Handled()
	probe.Bottleneck = r.Bottleneck
	// With expect.busy_machine, a CPU shortage is only a warning, and the run stays valid.
	if i := slices.IndexFunc(r.Findings, result.Finding.IsOwnLimit); i >= 0 {
		probe.CPUShortage = r.Findings[i].Code
	}
	if l := r.Latency.Sojourn; l != nil {
		probe.P50 = result.Number(l.P50)
		probe.P95 = result.Number(l.P95)
		probe.P99 = result.Number(l.P99)
	}
	probe.Unhandled = r.Unhandled
	probe.OfClasses = classObjectives(r, slos)
	for i, o := range result.Evaluate(slos, r) {
		switch {
		case o.Undecided:
			probe.unknown = result.Joined("; ", o.UndecidedText(), describe.UndecidedFix(r, o))
		case !o.OK:
			probe.markFailed(missOf(r, slos[i].Path, o))
		}
	}
	if r.Messages.Shed > 0 {
		probe.markFailed(Failure{Code: Shed, Messages: r.Messages.Shed})
	}
	if r.DroppedByBroker() > 0 {
		probe.markFailed(Failure{Code: Dropped, Detail: describe.Drops(r)})
	}
	if parked := parkedByLoad(r); parked > 0 && !allowsParked(slos, parked) {
		probe.markFailed(Failure{Code: Parked, Messages: parked, Detail: describe.ParkedProblem(r).Text()})
	}
	return probe, nil
}

// checkDecided returns an error that wraps ErrUndecided if an objective is unknown, and nothing else fails the probe.
func checkDecided(p Probe) error {
	if p.Holds && p.unknown != "" {
		return fmt.Errorf("run %s %w: %s", p.Run, ErrUndecided, p.unknown)
	}
	return nil
}

// missOf returns the failure for a missed objective, with its cause if that is messages that were not handled.
func missOf(r *result.Result, path string, o result.ThresholdOutcome) Failure {
	f := Failure{Code: MissedObjective, Objective: o}
	isParking := strings.HasPrefix(path, "messages.parked")
	if u := r.UnhandledAt(path); !isParking && u != nil && u.Failed()+u.Unfinished > 0 && o.Observed == nil {
		f.Unhandled = u
		isParking = u.Parked > 0
	}

	if isParking {
		f.Detail = describe.ParkedProblem(r).Text()
	}
	return f
}

// parkedByLoad returns the number of messages parked for a reason other than their content.
// Messages that a later redrive recovered still count, since the load was not sustained. If 100 were parked
// before the redrive, and 3 poison messages were parked again after it, the load has parked 97.
func parkedByLoad(r *result.Result) int64 {
	n := r.Messages.Parked
	if r.Redrive != nil {
		n = max(n, r.Redrive.Parked)
	}
	for _, reason := range retry.PermanentReasons() {
		n -= r.Messages.ParkedByReason[string(reason)]
	}
	return max(0, n)
}

// markFailed marks the probe as failed. Only the first reason is kept.
func (p *Probe) markFailed(f Failure) {
	if p.Holds {
		p.Holds = false
		p.Failure = f
	}
}
