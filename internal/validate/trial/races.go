package trial

import "spillway/internal/result"

// JudgeRaces judges the rerun with two instances of a drill that has passed with one. res is nil if the instances did
// not start. The service may be meant to run alone, so a defect is only a warning.
func JudgeRaces(status Status, summary string, res *result.Result) (c result.Check, warnings []result.Finding) {
	const setCount = "if it runs more than once, set service.count: 2, or else service.count: 1"
	c.Name = result.CheckRaces
	var why string
	switch {
	case res == nil, res.Crashed():
		why = "a second instance did not start, or did not keep running"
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
