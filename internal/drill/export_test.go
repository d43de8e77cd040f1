package drill

const SteadyLoad = steadyLoad

var (
	NewTrial = trial
	NotRun   = notRun
)
