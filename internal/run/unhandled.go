package run

import (
	"iter"
	"slices"

	"spillway/internal/observe/ledger"
	"spillway/internal/settings"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/workers/service"
)

// findUnhandled returns the messages that were not handled, or nil. Call it before the audit's phase is recorded.
func (r *run) findUnhandled(truth *account.Truth) iter.Seq[validate.UnhandledMessage] {
	fullLedger, isObserved := r.ledger.(*ledger.Ledger)
	if !isObserved || r.Profile.PublishesOnly() || len(r.phases) == 0 {
		return nil
	}

	audited := r.Account // a copy, since the result is iterated later
	end := r.phases[len(r.phases)-1].EndSeconds
	classOf := settings.ClassOf(&r.Profile.Load, r.id.Seed)
	workers := r.Profile.WorkersByClass()
	return func(yield func(validate.UnhandledMessage) bool) {
		for seq, m := range fullLedger.Unhandled(truth, &audited, end) {
			mayNeedNoEvent := m.Fate == account.FateUnknown && r.Profile.SendsRequests() && audited.NotAudited == 0
			if mayNeedNoEvent {
				continue
			}
			if classOf != nil {
				m.Class = int32(classOf(seq)) //nolint:gosec // a profile has at most 32 classes
			}
			fail := workers[m.Class].Fail
			drawn := service.Draw(settings.Shares(fail), r.id.Seed, seq, 1)
			alwaysFails := drawn == service.Permanent || drawn == service.Dies || fail.Transient >= 1
			m.IsInvalid = alwaysFails || r.load.IsBad(seq)
			if !yield(m) {
				return
			}
		}
	}
}

// handledQuantile implements validate.Unhandled.Quantile.
func (r *run) handledQuantile(class string, q float64) float64 {
	quantiles := r.monitor.Latencies.Sojourn.Quantiles
	if i := slices.Index(r.Profile.Load.ClassNames(), class); i >= 0 {
		quantiles = r.classes.All[i].Sojourn.Quantiles
	}
	return quantiles([]float64{q})[0].Seconds()
}
