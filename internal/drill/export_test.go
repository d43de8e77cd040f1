package drill

const SteadyLoad = steadyLoad

var (
	NewTrial = trialOf
	NotRun   = notRun
)
