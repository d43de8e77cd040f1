package builtin

import (
	"spillway/internal/analysis/plan"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// BuildAtTheAskedRate is Build without the search for a higher rate that meets the objectives. That search takes over half
// of a plan's time, and yields only one of Plan.Limits.
func BuildAtTheAskedRate(req plan.Request, p *profile.Profile, c *workermodel.Calibration) (*plan.Plan, error) {
	return build(req, p, c, 0)
}
