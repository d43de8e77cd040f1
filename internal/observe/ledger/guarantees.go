package ledger

import (
	"errors"
	"fmt"
	"strings"
)

// Violations of the guarantees that a run checks.
var (
	// ErrLost: the broker confirmed a message that is not applied, refused, parked, queued or
	// expired.
	ErrLost = errors.New("confirmed messages were found nowhere: lost")
	// ErrDuplicateEffects: a message had more than one row in the append-only effect log.
	ErrDuplicateEffects = errors.New("messages took effect more than once: duplicate effects")
	// ErrMissingEffects: an id was claimed in the inbox, yet no effect of it was logged.
	ErrMissingEffects = errors.New("messages were claimed in the inbox without an effect: missing effects")
	// ErrOrder: events took effect out of order although ordering was guaranteed.
	ErrOrder = errors.New("events were applied to their order out of sequence: order violations")
)

// ErrUnbalanced is returned when the account does not add up: a defect of the measurement, never of
// the system under test.
var ErrUnbalanced = errors.New("the account does not balance")

// ErrUnaudited is returned when the audit could not read a place, so its result proves nothing.
var ErrUnaudited = errors.New("not audited")

// Allowance is the number of violations that a profile declares as unavoidable with its settings.
// The zero value allows none.
type Allowance struct {
	Lost, DuplicateEffects, MissingEffects int64
}

// Violations returns an error for each guarantee that is violated beyond the allowance. Each wraps
// its sentinel and lists sample sequence numbers. If a place could not be read, no message counts
// as lost, but duplicate effects are still reported.
func (a *Account) Violations(allowed Allowance) []error {
	var errs []error
	add := func(found, allowance int64, guarantee error, samples []int64) {
		if found > allowance {
			errs = append(errs, fmt.Errorf("%w: %d, allowed %d; x-seq %v", guarantee, found, allowance, samples))
		}
	}
	add(a.Lost, allowed.Lost, ErrLost, a.LostSamples)
	add(a.DuplicateEffects, allowed.DuplicateEffects, ErrDuplicateEffects, a.DuplicateSamples)
	add(a.MissingEffects, allowed.MissingEffects, ErrMissingEffects, a.MissingSamples)
	return errs
}

// Validate returns an error if the account cannot be trusted.
func (a *Account) Validate() error {
	if len(a.Unaudited) > 0 {
		return fmt.Errorf("%w: %s", ErrUnaudited, strings.Join(a.Unaudited, "; "))
	}
	return a.Balance()
}
