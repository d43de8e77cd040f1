package validate

import (
	"spillway/internal/profile"
	"spillway/internal/result"
)

// reopenExpectations makes each failed expectation unknown that is not final. The others count what only grows.
func (f *Findings) reopenExpectations(res *result.Result, p *profile.Profile) {
	awaitsRedrive := p.Redrive.Rate > 0
	mayChange := map[string]bool{
		result.CheckQueued:  true,
		result.CheckParking: awaitsRedrive,
		"expect.parked":     awaitsRedrive || res.Messages.Parked < result.OrZero(p.Expect.Parked),
	}
	for i, c := range res.Checks {
		if f.CutShort && c.Status == result.CheckFail && mayChange[c.Name] {
			res.Checks[i] = c.With(result.CheckUnknown, "the run was interrupted; until then, %s", c.Evidence)
		}
	}
}
