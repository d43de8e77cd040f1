package run

import (
	"cmp"

	"spillway/internal/analysis/unfinished"
	"spillway/internal/broker/admin"
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// judge passes the evidence of the run and of its parts to package validate, which sets the verdict of res.
func (r *run) judge(res *result.Result) {
	f := &validate.Findings{BusyMachine: r.Profile.Expect.BusyMachine || (r.Counts && r.Profile.Service.Configured()), CutShort: r.cutShort}
	res.Messages.Queues = r.queuesAtEnd()
	r.findErrors(f)
	r.judgeBroker(res, f)
	r.ClosedLoad, r.MeasuredUntil = r.Profile.Load.Closed(), r.measured.endedAt()

	for _, p := range r.parts {
		p.Report(&r.Facts, res, f)
	}

	result.CountByQueue(res, r.Profile)
	r.addUnfinishedGrowth(res)
	validate.CountValidParked(r.Profile, &res.Messages, r.load.InvalidParked(res.Messages.Offered))
	r.unhandled.Count(res, r.Profile)
	f.UnscaledTimers(res, r.Profile)
	f.Priorities(res, r.Profile, r.Limits)
	f.LateRetries(res, r.Profile, r.Plan.HasQuorumTier())
	r.addWarnings(res, f)
	f.Conclude(res, r.Profile, r.Interrupted, r.opts.Strict)
	res.Run.Kept = r.keeps(isUnremarkable(res))
}

// addUnfinishedGrowth judges the series, which the parts have completed. Without it, the growth stays unknown.
func (r *run) addUnfinishedGrowth(res *result.Result) {
	if series, err := result.ReadSeries(r.dir); err == nil && !r.Profile.PublishesOnly() {
		unfinished.Report(res, r.Profile, series)
	}
}

// findErrors has the account judged, and records what went wrong with the run itself.
func (r *run) findErrors(f *validate.Findings) {
	for _, d := range r.serverExits.seen() { // first, since it may explain the others
		f.Invalid(result.CodeServerDied, "%v", d).WithFix("%s", r.deathRemedy(d.Service))
	}
	f.Account(&r.Account, r.Expect)
	if r.OutOfTime {
		f.Invalid(result.CodeOutOfTime, "--max-time %v expired before the end of the schedule", r.opts.MaxTime).
			WithFix("raise it, or shorten load.duration")
	}
}

// judgeBroker has judged what the broker dropped or gave up.
func (r *run) judgeBroker(res *result.Result, f *validate.Findings) {
	f.Drops(&r.Account, r.Expect, r.Limits != nil, res)
	if r.Account.GivenUp == 0 {
		return
	}
	setting := "its limit of deliveries"
	if r.Limits != nil {
		setting = cmp.Or(r.Limits.GivesUp, setting)
	}
	f.GivenUp(r.Exceptions, r.load.IsBad, setting)
}

// addWarnings records the run-level findings that do not affect the verdict.
func (r *run) addWarnings(res *result.Result, f *validate.Findings) {
	if r.Interrupted {
		f.Warn(result.CodeInterrupted, "the run was interrupted").
			WithDetail("the messages offered until then were drained and audited")
	}

	if r.Profile.Load.Closed() {
		f.Warn(result.CodeClosedLoad, "the load was closed-loop, with no schedule: latency and acceptance latency start when a message is sent, "+
			"so they omit the time for which a slow broker delayed the sending (coordinated omission)").
			WithFix("rely on the rates")
	}

	f.WarnOf(result.CodeMaskedSecret, maskedSecretsWarning(r.Profile.MaskedKeys()))
	r.warnBehind(res, f)
	r.warnEmulator(f)

	if r.WithoutAPI != nil {
		f.Warn(result.CodeManagementUnread, "the queues' settings and limits, unacked messages and flow control were not measured").WithWhy("%v", r.WithoutAPI)
	}

	if why := res.Run.Shortened; why != nil {
		f.Warn(result.CodeNotDrained, "the run was ended early, without a drain: %s", why.Reason)
	} else if !r.Drained && !r.Profile.PublishesOnly() {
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

	if !r.Profile.SendsRequests() { // the request before the load is foreign
		r.warnForeign(f)
	}
}

// warnForeign warns of messages and rows without an id of the run. A service may have dropped the id of a dead letter.
func (r *run) warnForeign(f *validate.Findings) {
	foreign := r.Account.Foreign
	if parked := r.Account.ForeignParked; parked > 0 && r.Profile.Service.Configured() {
		foreign -= parked
		f.Warn(result.CodeForeign, "the parking queue has %s without an id, which may be this run's but do not count as parked", result.Plural(int(parked), "dead letter")).
			WithFix("keep the id (message.id) when the service parks a message")
	}
	if foreign > 0 {
		f.Warn(result.CodeForeign, "the audit found %d messages or rows that this run did not send", foreign)
	}
}

// warnBehind has the progress during the measured load judged.
func (r *run) warnBehind(res *result.Result, f *validate.Findings) {
	start, end, ok := r.measured.span()
	if !ok || (r.History == nil && r.observed().Lacks(result.SeeEffects)) { // completions are unknown; only queue depths are known
		return
	}

	offered := end.counts.Offered - start.counts.Offered
	done := end.counts.Completed() - start.counts.Completed()
	if r.History != nil { // its count includes messages that the service discarded, which are not a backlog
		done, _ = r.History.Count(start.at, end.at)
	}
	if r.Profile.PublishesOnly() { // a message is done with its confirm
		done = offered - (unconfirmed(&end.counts) - unconfirmed(&start.counts))
	}

	f.Progress(validate.Progress{
		Span: end.at - start.at, Offered: offered, Done: done, InRetry: int64(end.inRetry - start.inRetry),
		Unconfirmed: unconfirmed(&end.counts) - unconfirmed(&start.counts), Returned: end.counts.Returned - start.counts.Returned,
	}, res, r.Profile)
}

// unconfirmed returns the number of offered messages that the broker has not confirmed.
func unconfirmed(c *ledger.Counts) int64 { return c.Offered - (c.Confirmed - c.Repeated) }

// warnEmulator warns if the broker is an emulator of a hosted service.
func (r *run) warnEmulator(f *validate.Findings) {
	if b, can := r.Broker.(admin.Emulator); can && b.Emulates(r.Product) != "" {
		f.Warn(result.CodeStandIn, "%[1]s stood in for %[2]s: all rates and latencies are those of %[1]s, which has none of the real service's delayed counts, "+
			"duplicates and quotas", r.Product, b.Emulates(r.Product))
	}
}
