package drill

import (
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// Trial is one run of a service drill.
type Trial struct {
	Drill   *ServiceDrill
	Profile *profile.Profile
	Result  *result.Result
	// CatchUp means that the load ends once the faults are healed and the service has caught up.
	CatchUp bool
	// Unspoiled has the text fields that no invalid message of the run spoils.
	Unspoiled []string
}

// Judgement is the verdict on a trial.
type Judgement struct {
	trial.Judgement
	counted []string // further kinds of effect that the run has counted; Apply adds them to Result.Counted
}

// Judge returns the verdict on the run, by the rules of package trial.
func (t *Trial) Judge() Judgement {
	j := Judgement{Judgement: trial.Judge(trial.Trial{Name: t.Drill.Name, Profile: t.Profile, Result: t.Result, CatchUp: t.CatchUp, Unspoiled: t.Unspoiled})}
	if done := &t.Profile.Service.Done; done.Event.Exchange != "" && done.SQL == "" {
		j.counted = []string{"the events of service.done.event"}
	}
	return j
}

// Advice returns the cause and the fix of a drill that did not pass, as far as its Line leaves them out.
func (o *Result) Advice() (advice result.Problem) {
	if len(o.Problems) > 0 {
		advice = o.Problems[0]
	} else if len(o.Remedies) > 0 {
		advice.Fix = o.Remedies[0]
	}
	if o.Diagnoses > 0 { // the summary has the cause
		advice.Why = ""
	}
	if o.Status == Fail {
		advice.Why = result.Joined("; ", append([]string{advice.Why}, o.Notes...)...)
	}
	return advice
}

// Apply writes the judgement into the result of the drill.
func (j *Judgement) Apply(o *Result) {
	o.Status = j.Status
	o.Summary = j.Summary
	o.Reasons = []string{}
	for i, f := range j.Failures {
		isSummary := i == 0 && j.SummaryIsFirstFailure
		explainsFailure := result.IsDiagnosis(f.Code) || isSummary
		if result.IsDiagnosis(f.Code) {
			o.Diagnoses++
		}
		o.Reasons = append(o.Reasons, f.Message())
		if f.Code == result.CodeWritesDiffer { // its two fixes are alternative lines to paste into the profile
			o.Remedies = append(o.Remedies, f.Fix, f.OrFix)
			o.asksAboutWrites = j.Status == Inconclusive && len(j.Failures) == 1
			if !isSummary { // an inconclusive drill has no Problems that would list this finding
				o.Notes = append(o.Notes, f.Headline())
			}
		} else if remedy := f.Remedy(); remedy != "" && explainsFailure {
			o.Remedies = append(o.Remedies, remedy)
		}
	}
	o.Notes = append(o.Notes, j.Notes...)
	o.Counted = append(o.Counted, j.counted...)
	o.Warnings = j.Warnings
	o.Checks = j.Checks
	o.faultMissed = j.Missed
	o.Problems = j.Problems
	switch {
	case j.Status == Pass:
	case j.Status == Fail && o.ExitCode != result.ExitBroken:
		o.ExitCode = result.ExitMissed
	case j.Status != Fail:
		o.Reasons = []string{j.Summary}
		o.ExitCode = result.ExitInvalid
	}
}
