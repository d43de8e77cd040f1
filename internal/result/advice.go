package result

import (
	"slices"

	"spillway/internal/profile"
)

// Advice is what the simulation of a run says about a change. Without a Change, the rules of Bottleneck advise.
type Advice struct {
	Change      *Change `json:"change"`      // the smallest that was found; null if there is none, or if none is needed
	Alternative *Change `json:"alternative"` // the smallest with another remedy, or null
	// NotSimulated says why there is no prediction, as a clause; "" if there is a Change, or if none is needed.
	NotSimulated string `json:"not_simulated"`
	// Unpredicted has the missed thresholds that the simulation cannot predict, which the change may leave missed.
	Unpredicted []string `json:"unpredicted"`
}

// Change is settings with their predicted effect.
type Change struct {
	Set      []string `json:"set"`  // as arguments of --set
	Text     string   `json:"text"` // an imperative without a full stop, such as "Use 6 workers"
	Handlers int      `json:"handlers"`
	// Figures has those that the change is for, the most important first, and then those that it makes worse by more than a quarter.
	Figures []AdvisedFigure `json:"figures"`
	// NeedsRate is the throughput that the change needs of the servers, if the run has shown less. Otherwise it is null.
	NeedsRate *float64 `json:"needs_per_second"`
}

// AdvisedFigure is a figure of a run, with its predicted value after a change.
type AdvisedFigure struct {
	Path      string   `json:"path"` // in result.json
	Measured  *float64 `json:"measured"`
	Predicted *float64 `json:"predicted"`
	IsWorse   bool     `json:"worse"`
}

// HasKnownMistake reports whether a finding has diagnosed a mistake, whose fix is part of any advice.
func (r *Result) HasKnownMistake() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return IsDiagnosis(f.Code) || f.Code == CodeLateRetries })
}

// LoopRetries is the number of immediate retries that make a loop, even if the message succeeds in the end. The diagnosis
// of a user's service has the same limit.
const LoopRetries = 10

// LoopingClass returns a class of the built-in workers that can never succeed, and whose messages have looped; or "".
func (r *Result) LoopingClass(p *profile.Profile) string {
	if !p.Topology.RetriesAtOnce() || p.AttemptsInEffect() <= LoopRetries {
		return ""
	}

	for _, name := range p.HopelessClasses() {
		if c := r.Classes[name]; c != nil && OrZero(c.Messages.Offered) > 0 && OrZero(c.Messages.RetriesScheduled) >= LoopRetries**c.Messages.Offered {
			return name
		}
	}
	return ""
}

// SimulatedChange returns the change that a simulation has found, or nil.
func (r *Result) SimulatedChange() *Change {
	if r.Advice == nil {
		return nil
	}
	return r.Advice.Change
}
