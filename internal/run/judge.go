package run

import (
	"errors"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/bottleneck"
)

// judge collects all findings and sets the verdict of res.
func (r *run) judge(res *result.Result) {
	f := &validate.Findings{BusyMachine: r.Profile.Expect.BusyMachine || r.Counts && r.Profile.Service.Configured()}
	res.Messages.Queues = r.queuesAtEnd()
	r.findViolations(f)
	r.findInvalid(f)
	r.ClosedLoad, r.MeasuredUntil = r.Profile.Load.Closed(), r.measured.endedAt()
	for _, p := range r.parts {
		p.Report(&r.Outcome, res, f)
	}
	countValidParked(r.Profile, &res.Messages, r.load.InvalidParked(res.Messages.Offered))
	r.addWarnings(res, f)
	res.Findings = f.All()
	res.Bottleneck = bottleneck.Find(res, r.Profile)
	f.Check(res, r.Profile)
	f.Decide(res, r.Interrupted)
	if r.opts.Strict && res.Run.ExitCode == result.ExitPass && len(res.Unchecked()) > 0 {
		res.Run.ExitCode = result.ExitInvalid
	}
	res.Run.Kept = r.keeps(res.Verdict == result.Pass)
}

// findViolations records the violated guarantees.
func (r *run) findViolations(f *validate.Findings) {
	for _, err := range r.Account.Violations(r.allowance()) {
		f.Broken(guaranteeCode(err), "%v", err)
	}
}

func guaranteeCode(err error) string {
	switch {
	case errors.Is(err, ledger.ErrLost):
		return result.CodeLost
	case errors.Is(err, ledger.ErrDuplicateEffects):
		return result.CodeDuplicateEffects
	default:
		return result.CodeMissingEffects
	}
}

// findInvalid records the run-level problems that invalidate the measurement.
func (r *run) findInvalid(f *validate.Findings) {
	if err := r.Account.Validate(); err != nil {
		f.Invalid(result.CodeAccount, "%v", err)
	}
	if r.OutOfTime {
		f.Invalid(result.CodeOutOfTime, "--max-time %v expired before the end of the schedule", r.opts.MaxTime).
			WithFix("raise it, or shorten load.duration")
	}
	for _, d := range r.serverExits.seen() {
		f.Invalid(result.CodeServerDied, "%s exited unexpectedly: %v", d.Service, d.Err)
	}
}

// addWarnings records the run-level findings that do not affect the verdict.
func (r *run) addWarnings(res *result.Result, f *validate.Findings) {
	if r.Interrupted {
		f.Warn(result.CodeInterrupted, "the run was interrupted").
			WithDetail("the messages offered until then were drained and audited")
	}
	if r.Profile.Load.Closed() {
		f.Warn(result.CodeClosedLoad, "the load was closed-loop, with no schedule: acceptance and sojourn latencies start when a message is sent, "+
			"so they omit the time for which a slow broker delayed the sending (coordinated omission)").
			WithFix("rely on the rates")
	}
	f.WarnOf(result.CodeMaskedSecret, r.maskedSecretsWarning())
	r.warnBehind(res, f)
	r.warnEmulator(f)
	if why := res.Run.Shortened; why != nil {
		f.Warn(result.CodeNotDrained, "the run was ended early, without a drain: %s", why.Reason)
	} else if !r.Drained {
		f.Warn(result.CodeNotDrained, "a backlog remained when the drain ended (drain.timeout is %v)", r.Profile.Drain.Timeout)
	}
	if !r.Profile.RelaysEvents() && r.Account.Refused > 0 {
		f.Warn(result.CodeEventsNotRelayed, "%d refusal events remain in the database, because no relay runs with "+
			"inbox.events.relay %s", r.Account.Refused, r.Profile.Inbox.Events.Relay)
	}
	if r.Account.Unreadable > 0 {
		f.Warn(result.CodeHeldByBroker, "the broker holds %d messages until a delay expires or a dead-letter target accepts them", r.Account.Unreadable).
			WithDetail("their ids cannot be read, so they count as queued by number only")
	}
	if r.Account.Foreign > 0 && !r.Profile.SendsRequests() { // the request before the load is foreign
		f.Warn(result.CodeForeign, "the audit found %d messages or rows that this run did not send", r.Account.Foreign)
	}
}

const (
	// minProcessedShare is the share of the offered load that must be processed during the load
	// phase. Below it, the run has fallen behind.
	minProcessedShare = 0.9
	// maxInProgress is a tolerance for short runs: the messages offered in this much time may be
	// unfinished when the load ends, because they have had no time to complete.
	maxInProgress = time.Second
)

// warnBehind warns if messages were processed more slowly than they arrived. Such a run can still
// apply every message and meet every threshold, but only because the load ended. Messages in retry
// tiers do not count as behind, because the tiers reach a steady state. Neither do those in
// progress because of slow handlers or network latency.
func (r *run) warnBehind(res *result.Result, f *validate.Findings) {
	start, end, ok := r.measured.span()
	if !ok || r.History == nil && r.observed().Lacks(result.SeeEffects) { // completions are unknown; only queue depths are known
		return
	}
	span := end.at - start.at
	offered, done := end.counts.Offered-start.counts.Offered, completed(&end.counts)-completed(&start.counts)
	if r.History != nil { // its count includes messages that the service discarded, which are not a backlog
		done, _ = r.History.Count(start.at, end.at)
	}
	inProgress := int64(bottleneck.InProgress(res, r.Profile, float64(offered)/span.Seconds()))
	if !behind(offered, done+int64(end.inRetry-start.inRetry)+inProgress, span) {
		return
	}
	perSecond := func(n int64) string { return result.NumberText(float64(n) / span.Seconds()) }
	f.Warn(result.CodeFellBehind, "%s msg/s were offered, but only %s msg/s were processed during the load, which left a backlog of %s messages: "+
		"message ages and sojourn times grow for as long as this load lasts",
		perSecond(offered), perSecond(done), result.NumberText(float64(offered-done))).
		WithDetail("%s", bottleneck.Waits(res))
}

// completed returns the number of messages that reached a final state.
func completed(c *ledger.Counts) int64 {
	return c.Applied + c.Refused + c.Handled[event.Ignored] + c.Parked
}

func behind(offered, done int64, span time.Duration) bool {
	allowedInProgress := float64(offered) * maxInProgress.Seconds() / span.Seconds()
	return float64(done) < minProcessedShare*float64(offered) && float64(offered-done) > allowedInProgress
}

// warnEmulator warns if the broker is an emulator of a hosted service.
func (r *run) warnEmulator(f *validate.Findings) {
	if b, can := r.Broker.(admin.Emulator); can && b.Emulates(r.Product) != "" {
		f.Warn(result.CodeStandIn, "%[1]s stood in for %[2]s: all rates and latencies are those of %[1]s, which has none of the real service's delayed counts, "+
			"duplicates and quotas", r.Product, b.Emulates(r.Product))
	}
}
