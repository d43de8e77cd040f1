package drill

import "spillway/internal/validate/trial"

const SteadyLoad = trial.SteadyLoad

var (
	NewTrial = trialOf
	NotRun   = notRun
)
