package bottleneck

import "spillway/internal/result"

// A backlog or a peak may saturate a resource for only a part of the load, which the means of the whole load hide. If no
// rule fits those, the rules for the built-in workers see the run again, as it was while messages waited.

// whileWaiting returns that view of the run, or nil if it was not measured, or if a fault or the machine may have
// caused the waits.
func (r *run) whileWaiting() *run {
	measured := r.util.WhileWaiting
	loadVaries := len(r.profile.Load.Shape) > 0 || r.profile.Load.TotalBacklog() > 0
	mayBeStall := !loadVaries && r.cpuShortage() != ""
	isMeasured := measured != nil && orZero(r.util.Handlers) != 0
	if !isMeasured || mayBeStall || len(r.distortingFaults(&finding{})) > 0 {
		return nil
	}

	view := *r
	view.isWhileWaiting = true
	view.attemptRate = measured.AttemptsPerSecond
	view.finishedRate = view.attemptRate * (1 - r.retriedShare)
	view.util = new(*r.util)
	view.util.Handlers = &measured.Handlers
	view.util.Admission = &measured.Admission

	// Connections and sessions are used by busy handlers, and so in proportion to them.
	factor := measured.Handlers / *r.util.Handlers
	view.util.Pool = result.Number(min(1, factor*orNaN(r.util.Pool)))
	view.sessions.Busy *= factor
	view.sessions.Active *= factor
	view.sessions.RowLock *= factor
	return &view
}

// orWhileWaiting returns the finding for the whole load, or else that for the time in which messages waited.
func (r *run) orWhileWaiting(explain rule[*run]) *finding {
	if f := explain(r); f != nil {
		return f
	}
	view := r.whileWaiting()
	if view == nil {
		return nil
	}

	f := explain(view)
	if f != nil {
		f.evidence = joinSentences(f.evidence, "These figures cover the time in which messages waited.")
	}
	return f
}
