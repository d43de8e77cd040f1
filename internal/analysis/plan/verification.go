package plan

import (
	"cmp"
	"fmt"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Verification compares a real run of the plan's settings with the prediction for that run.
type Verification struct {
	Directory  string       `json:"directory"` // directory of the run, relative to answer.json
	Run        string       `json:"run"`       // description of the run
	Met        bool         `json:"met"`
	Misses     []string     `json:"misses"`
	Rows       []Comparison `json:"rows"`
	Bottleneck string       `json:"bottleneck"` // the run's bottleneck, as the run prints it
}

// Comparison is the predicted and the measured value of one figure. Either may be null.
type Comparison struct {
	Name      string   `json:"name"`
	Path      string   `json:"path"` // path in result.json
	Predicted *float64 `json:"predicted"`
	Greatest  *float64 `json:"greatest,omitempty"` // the pessimistic end of the prediction's range, for a user's service
	Measured  *float64 `json:"measured"`
	Unsure    string   `json:"unsure"` // why a run may differ from Predicted by more than 15 %; "" if no reason is known
}

// Deviation returns the prediction's signed error relative to the measured value. ok is false if
// either value is missing, or the measured one is 0.
func (c Comparison) Deviation() (share float64, ok bool) {
	if c.Predicted == nil || c.Measured == nil || *c.Measured == 0 {
		return 0, false
	}
	return (*c.Predicted - *c.Measured) / *c.Measured, true
}

// Cells returns name, predicted value, measured value and error as text.
func (c Comparison) Cells() []string {
	deviation := "-"
	if share, ok := c.Deviation(); ok {
		deviation = fmt.Sprintf("%+.0f %%", 100*share)
	}
	return []string{cmp.Or(result.NameOf(c.Path), c.Name), c.valueText(c.Predicted), c.valueText(c.Measured), deviation}
}

func (c Comparison) valueText(x *float64) string {
	if x == nil {
		return "-"
	}
	return result.ValueText(c.Path, *x)
}

// Verifiable reports whether the plan recommends settings that a run can confirm.
func (p *Plan) Verifiable() bool {
	neverDrains := p.Asked.Backlog != 0 && p.Simulated.DrainSeconds == nil
	recommends := len(p.Misses) == 0 && len(p.Settings) > 0
	return (recommends || p.IsCheck) && !neverDrains
}

// IsUntried reports whether the plan recommends settings that no run had under its load.
func (p *Plan) IsUntried() bool {
	return p.Verification == nil && p.RunOfSettings == "" && p.Verifiable()
}

// WhyNotRun says why no run can verify the plan, or returns "".
func (p *Plan) WhyNotRun() string {
	if !p.Verifiable() {
		return "the plan recommends no settings"
	}
	return ""
}

// Unverified says why the run that was to verify a plan could not.
type Unverified struct {
	BrokeGuarantee bool   `json:"broke_guarantee"` // otherwise it is invalid
	Why            string `json:"why"`             // the run's first error, or what kept the machine busy
}

// NoteUnusable records that the run which was to verify the plan is invalid or broke a guarantee.
func (p *Plan) NoteUnusable(r *result.Result) {
	p.Unverified = &Unverified{BrokeGuarantee: r.BrokeGuarantee(), Why: describe.FirstError(r)}
	if r.InvalidOnlyByHost() {
		p.Unverified.Why = compare.BusyOf(r).Notes()[0] // the one note also says what to do about it
	}
}
