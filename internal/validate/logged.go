package validate

import (
	"spillway/internal/profile"
	"spillway/internal/result"
)

// LoggedError is the most frequent error in the log of a user's service, or of its database.
type LoggedError struct {
	Quote string // with its source and count
	Count int64
	// Constraint is set if PostgreSQL logged it, about a violated constraint.
	Constraint bool
}

// InjectsNoFailure reports whether a run breaks nothing on purpose.
func InjectsNoFailure(p *profile.Profile) bool {
	return len(p.Faults)+len(p.Load.Bad) == 0 && p.Publish.Replay.Share == 0 && p.Service.Dependency.Refused() == 0
}

// LoggedErrors records the logged errors. A service may well log a few, so an error is a warning
// only if no message took effect, or if a run that breaks nothing on purpose logs it for at least
// half of the messages.
func (f *Findings) LoggedErrors(all []LoggedError, p *profile.Profile, offered int64, noEffect bool) {
	for _, logged := range all {
		record := f.Info
		affectsMost := InjectsNoFailure(p) && 2*logged.Count >= offered
		if noEffect || affectsMost {
			record = f.Warn
		}
		record(result.CodeLoggedError, "%s", logged.Quote)

		refusesMostWrites := affectsMost && logged.Constraint
		anyCommitCounts := p.Unchecked() && len(p.Service.Writes.Effects) == 0
		if refusesMostWrites && anyCommitCounts && !noEffect {
			f.Warn(result.CodeConstraintViolations, "PostgreSQL refused %s writes for %s messages, so their commits may only record a failure",
				result.CountText(logged.Count), result.CountText(offered)).
				WithFix("vary the field in the message with {{seq}}, or add the row that it refers to; if the service expects the violations, set service.writes.effects")
		}
	}
}

// adviseOnErrors replaces the advice on a bottleneck if the service logs an error for most messages. Such a run has
// only measured how fast the service fails.
func adviseOnErrors(res *result.Result) {
	if b := res.Bottleneck; b != nil && b.Advice != "" && res.LogsManyErrors() {
		b.Advice = "Fix the logged error first."
		b.Set = b.Set[:0]
	}
}
