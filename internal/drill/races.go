package drill

import (
	"context"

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
	o.Warnings = append(warnings, o.Warnings...)
}
