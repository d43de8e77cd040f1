package validate

import (
	"regexp"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file decides which misses of an interrupted run are final: the rest of the run could not have undone them.

// onlyGrows matches the paths of the maxima and counts that further load cannot lower, and of a recovery under load.
var onlyGrows = regexp.MustCompile(`(\.max|_peak_bytes|storm\.(size_per_second|smoothed_per_second|recovery_seconds))$|` +
	`^signals\.(blocked_\w+|held_back|reconnects|consumer_cancels|nacks|unknowns|breaker_\w+|pool_wait_seconds)$|` +
	`(^|\.)messages\.(offered|shed|confirmed|returned|republished|delivered|redelivered|duplicate_\w+|retries_scheduled|` +
	`applied|refused|parked.*|given_up|expired|lost|missing_effects|order_violations)$`)

// reopenThresholds makes each miss undecided that is not final.
func (f *Findings) reopenThresholds(res *result.Result, p *profile.Profile) {
	for i, t := range p.ParsedThresholds() {
		if o := &res.Thresholds[i]; !o.OK && !f.isFinalMiss(t, o, p) {
			o.Undecided = true
			o.UndecidedBy = result.CodeInterrupted
		}
	}
}

func (f *Findings) isFinalMiss(t profile.Threshold, o *result.ThresholdOutcome, p *profile.Profile) bool {
	isTooHigh := strings.HasPrefix(t.Op, "<") || Above(o.Observed, t.Value)
	awaitsRedrive := p.Redrive.Rate > 0 && strings.Contains(t.Path, "messages.parked")
	isMissed := !o.Undecided && o.Text() != "" // the audit of an interrupted run leaves some figures out
	return isMissed && (!f.CutShort || (isTooHigh && onlyGrows.MatchString(t.Path) && !awaitsRedrive))
}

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
