package drill

import (
	"context"

	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// checkRaces repeats a passed drill with two instances, and adds what that shows to its result.
func (s *Series) checkRaces(ctx context.Context, t *task, job Job) {
	job.Name += "-2-instances"
	job.IsReference = true
	job.Profile = new(*job.Profile)
	job.Profile.Service.Count = 2
	job.Trial = &Trial{Drill: job.Trial.Drill, Profile: job.Profile}
	s.Logf("drill %s: running two instances", t.name)
	withTwo := s.runOnce(ctx, t.lane, job)

	check, warnings := trial.JudgeRaces(withTwo.Status, withTwo.Line(), job.Trial.Result)
	o := t.result
	o.Seconds += withTwo.Seconds
	o.Checks = append(o.Checks, check)
	o.Warnings = append(warnings, o.Warnings...) // raceClause looks only at the first warning
}

// raceClause returns the end of a headline if only two instances have shown a defect, or "".
func (r *Report) raceClause() string {
	for i := range r.Drills {
		if warnings := r.Drills[i].Warnings; len(warnings) > 0 && warnings[0].Code == result.CodeInstancesRace {
			return "; warning: " + r.Drills[i].Title + " fails with service.count: 2"
		}
	}
	return ""
}
