package validate

import (
	"cmp"
	"fmt"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate/account"
)

// Account judges the account of a run: the guarantees that it violates, and whether it can be trusted.
func (f *Findings) Account(a *account.Account, expect *profile.Expect) {
	f.recordViolations(a.Violations(expect))
	if err := a.Validate(); err != nil {
		f.Invalid(result.CodeAccount, "%v", err)
	}
}

func (f *Findings) recordViolations(all []result.Finding) {
	for _, v := range all {
		f.record(broken, result.Error, v.Code, v)
	}
}

// Relay judges an outbox relay, which must skip no row. relay may be nil.
func (f *Findings) Relay(relay *result.Relay) {
	if relay != nil && relay.Skipped > 0 {
		f.Broken(result.CodeRowsSkipped, "the relay skipped %d outbox rows: it published later rows but never these", relay.Skipped)
	}
}

// RefusalEvents judges the events that the built-in workers publish for the messages that they refuse.
func (f *Findings) RefusalEvents(a *account.EventsAccount) { f.recordViolations(a.Check()) }

// RemoteEffects judges the record of the simulated service, under the limits for database effects.
func (f *Findings) RemoteEffects(s *result.Service, allowed *profile.Expect) {
	if s.Duplicates > allowed.DuplicateEffects {
		f.Broken(result.CodeRemoteDuplicates, "the service had %d duplicate effects, allowed %d: repeated calls "+
			"were not deduplicated by an idempotency key", s.Duplicates, allowed.DuplicateEffects)
	}
	if s.Missing > allowed.MissingEffects {
		f.Broken(result.CodeRemoteMissing, "%d messages were applied without their effect at the service, allowed %d", s.Missing, allowed.MissingEffects)
	}
}

// Order judges the built-in workers by what order.policy guarantees. With the policy none, violations
// cause only a warning, unless the profile sets a limit.
func (f *Findings) Order(o *account.Order, policy string, limit *int64) {
	switch {
	case limit != nil || policy != profile.OrderNone:
		f.recordViolations(o.Check(result.OrZero(limit)))
	case o.Backwards > 0:
		f.Warn(result.CodeOrder, "an order returned to an earlier state %d times", o.Backwards).WithDetail("order.policy none does not prevent that")
	}
}

// Versions is the evidence of service.done.versions, by order.
type Versions struct {
	Handled sparse.Table[int64] // the highest version that the service has handled
	Stored  sparse.Table[int64] // the highest version among the order's rows, plus 1 so that 0 means no row
}

// Versions judges whether a user's service has kept the newest version of each order. It returns the number
// of violations, or nil if that is unknown. An order without a row is not compared: the service may delete
// cancelled ones.
func (f *Findings) Versions(v *Versions, limit *int64) *int64 {
	var compared, stale int64
	var example string
	for order, handled := range v.Handled.All() {
		stored := v.Stored.At(order) - 1
		if stored < 0 {
			continue
		}
		compared++
		if stored < handled {
			stale++
			example = cmp.Or(example, fmt.Sprintf("order %d at version %d after version %d was handled", order, stored, handled))
		}
	}
	if compared == 0 {
		f.Warn(result.CodeNoKnownOrder, "service.done.versions returned no order that the service has handled, so the order of events was not checked").
			WithFix("its first column must end with {{order}}")
		return nil
	}
	if stale > result.OrZero(limit) {
		f.Broken(result.CodeOrderViolations, "%d of %d orders ended at an old version, such as %s", stale, compared, example).
			WithFix("apply an event only if its version is above the stored one")
	}
	return &stale
}
