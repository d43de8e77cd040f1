package trial

import (
	"spillway/internal/result"
	"spillway/internal/validate/diagnosis"
)

// JudgeRaces judges the rerun with two instances of a drill that has passed with one. res is nil if the instances did
// not start. The service may be meant to run alone, so a defect is only a warning.
func JudgeRaces(status Status, summary string, res *result.Result) (c result.Check, warnings []result.Finding) {
	const setCount = "if it runs more than once, set service.count: 2, or else service.count: 1"
	c.Name = result.CheckRaces
	if res == nil || res.CrashedUnderLoad() {
		return c.WithFinding(result.CheckUnknown, secondInstanceFailure(res)), nil
	}

	var why string
	switch {
	case status == Fail:
		warning := result.Finding{Severity: result.Warning, Code: result.CodeInstancesRace, What: "with two instances, " + summary, Fix: setCount}
		return c.With(result.CheckNotApplicable, "two instances have a defect, but service.count is not set"), []result.Finding{warning}
	case status != Pass:
		why = "with two instances, " + summary
	case res.Checks.Named(result.CheckDuplicates).Status != result.CheckPass:
		why = "a second effect of two instances would not show"
	case res.Service.SharedWork:
		return c.With(result.CheckPass, "no second effect with two instances"), nil
	case res.Observed.Lacks(result.SeeEachDelivery):
		why = "two instances passed, but only the wire observer shows whether both got messages"
	default:
		why = "the second instance got no message"
	}
	return c.With(result.CheckUnknown, "%s", why).WithFix(setCount), nil
}

// secondInstanceFailure describes a rerun in which an instance has crashed, or which has no result.
func secondInstanceFailure(res *result.Result) result.Finding {
	f := result.Finding{
		What: "a second instance did not start, or did not keep running",
		Fix:  diagnosis.InstanceClashFix + "; if it must run alone, set service.count: 1",
	}
	if res != nil {
		f.Why = res.FirstCrash().What
	}
	return f
}
