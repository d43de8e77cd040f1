package gate

import "spillway/internal/analysis/compare"

const (
	DirAccepted     = dirAccepted
	FileBaseline    = fileBaseline
	MinPairsToJudge = minPairsToJudge
	PathLowLatency  = pathLowLatency
)

var (
	IsSlowdown           = (*Check).isSlowdown
	CanStop              = Gate.canStop
	CannotSeeCompletions = Gate.cannotSeeCompletions
)

// CheckTails returns the check of each tail metric.
func CheckTails(p Policy, c *compare.Comparison) (checks []Check) {
	for _, tail := range tailMetrics(nil) {
		checks = append(checks, p.checkTail(c, tail))
	}
	return checks
}
