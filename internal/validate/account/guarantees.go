package account

import (
	"errors"
	"fmt"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// ErrUnbalanced is returned when the account does not add up: a defect of the measurement, never of
// the system under test.
var ErrUnbalanced = errors.New("the account does not balance")

// ErrUnaudited is returned when the audit could not read a place, so its result proves nothing.
var ErrUnaudited = errors.New("not audited")

// Violations returns a finding for each guarantee that is violated more often than a profile expects. If a
// place could not be read, no message counts as lost, but duplicate effects are still reported.
func (a *Account) Violations(allowed *profile.Expect) (all []result.Finding) {
	add := func(code, what string, found, limit int64, samples []int64) {
		if found > limit {
			all = append(all, violationFinding(code, fmt.Sprintf("%s: %d, allowed %d", what, found, limit), samples))
		}
	}
	add(result.CodeLost, "confirmed messages were found nowhere: lost", a.Lost, allowed.Lost, a.LostSamples)
	add(result.CodeDuplicateEffects, "messages took effect more than once: duplicate effects", a.DuplicateEffects, allowed.DuplicateEffects, a.DuplicateSamples)
	add(result.CodeMissingEffects, "messages were claimed in the inbox without an effect: missing effects",
		a.MissingEffects, allowed.MissingEffects, a.MissingSamples)
	return all
}

func violationFinding(code, what string, samples []int64) result.Finding {
	return result.Finding{Severity: result.Error, Code: code, What: what, Detail: fmt.Sprint("x-seq ", samples)}
}

// Validate returns an error if the account cannot be trusted.
func (a *Account) Validate() error {
	if len(a.Unaudited) > 0 {
		return fmt.Errorf("%w: %s", ErrUnaudited, strings.Join(a.Unaudited, "; "))
	}
	return a.Balance()
}
