package drill

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/result"
)

// Report is the result of a service's suite.
type Report struct {
	Name   string // name of the profile
	Drills []Result
}

// Unchecked returns the checks that passed drills could not make, each name once. The evidence of the check
// other-paths differs from fault to fault, so it is joined over all drills.
func Unchecked(drills []Result) (all result.Checks) {
	for i := range drills {
		for _, c := range drills[i].Checks.With(result.CheckUnknown) {
			switch first := slices.IndexFunc(all, func(other result.Check) bool { return other.Name == c.Name }); {
			case drills[i].Status != Pass:
			case first < 0:
				all = append(all, c)
			case c.Name == result.CheckOtherPaths:
				all[first].Evidence += "; " + c.Evidence
			}
		}
	}
	return all
}

// Line returns what the drill showed, or why it did not pass.
func (o *Result) Line() string { return cmp.Or(o.Summary, strings.Join(o.Reasons, "; ")) }
