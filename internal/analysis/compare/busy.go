package compare

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// SetBusyMachine is the setting with which a busy machine does not invalidate a run.
const SetBusyMachine = "expect.busy_machine=true"

// minSteal is the share of CPU time from which steal is named as a cause of noise, although it
// invalidates no run. It is half the noise that a gate tolerates by default.
const minSteal = 0.02

// Busy describes the runs whose timings are noisy because of other work on the machine.
type Busy struct {
	Runs    int    `json:"runs"`    // all runs
	Noisy   int    `json:"noisy"`   // runs with a sign of other work on the machine
	Invalid int    `json:"invalid"` // runs that are invalid only because of the machine
	Cause   string `json:"cause"`   // what disturbed the first invalid run, or else the first noisy one; may be ""
}

// BusyOf returns what the runs show of a busy machine.
func BusyOf(runs ...*result.Result) Busy {
	b := Busy{Runs: len(runs)}
	for _, r := range runs {
		cause := describe.Noise(r)
		invalid := r.InvalidOnlyByHost()
		if steal := r.Process.StealRatio; cause == "" && steal != nil && *steal >= minSteal {
			cause = "the hypervisor took " + format.Share(*steal) + " of the CPU time"
		}
		isFirstInvalid := invalid && b.Invalid == 0
		if b.Cause == "" || isFirstInvalid {
			b.Cause = cause
		}
		if cause != "" {
			b.Noisy++
		}
		if invalid {
			b.Invalid++
		}
	}
	return b
}

// Busy returns what the runs of both sides, the excluded ones too, show of a busy machine.
func (c *Comparison) Busy() Busy { return BusyOf(slices.Concat(c.AllA, c.AllB)...) }

// Text returns the number of invalid or noisy runs and the cause, or "" if there is none.
func (b Busy) Text() string {
	switch {
	case b.Invalid > 0:
		return fmt.Sprintf("invalid in %d of %s: %s", b.Invalid, result.RunsText(b.Runs), b.Cause)
	case b.Noisy > 0:
		return fmt.Sprintf("noisy in %d of %s: %s", b.Noisy, result.RunsText(b.Runs), b.Cause)
	default:
		return ""
	}
}

// Remedy returns what to do about the noise, or "" if there was none.
func (b Busy) Remedy() string {
	switch {
	case b.Invalid > 0:
		return "rerun when the machine is less busy; to accept noisy timings, make new runs with --busy-machine"
	case b.Noisy > 0:
		return "rerun when the machine is less busy, or add pairs"
	default:
		return ""
	}
}

// Notes returns cause and remedy as the note of an answer, or nothing if there was no noise.
func (b Busy) Notes() []string {
	if b.Noisy == 0 {
		return nil
	}
	return []string{"busy machine, timings are " + b.Text() + "; " + b.Remedy()}
}

// Explain adds cause and remedy to an error if the machine invalidated a run. It returns nil for
// nil.
func (b Busy) Explain(err error) error {
	if err == nil || b.Invalid == 0 {
		return err
	}
	return fmt.Errorf("%w; %s", err, b.Notes()[0])
}

// Unchecked returns the names of the checks that any of the runs could not make.
func Unchecked(runs ...*result.Result) (names []string) {
	for _, r := range runs {
		for _, name := range r.Checks.Unchecked() {
			if r.Measured() && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}
