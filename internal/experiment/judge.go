package experiment

import (
	"context"
	"errors"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/event"
	"spillway/internal/measure/bottleneck"
	"spillway/internal/measure/ledger"
	"spillway/internal/postgres"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// judge gives the verdict on what was measured.
func (r *run) judge(res *result.Result) {
	f := &verdict.Findings{BusyMachine: r.o.Profile.Expect.BusyMachine}
	res.Messages.Queues = r.queuesAtEnd()
	r.findBroken(f)
	r.findInvalid(f)
	r.ClosedLoad, r.MeasuredUntil = r.o.Profile.Load.Closed(), r.measured.over()
	for _, p := range r.parts {
		p.Report(&r.Outcome, res, f)
	}
	r.findUndone(res, f)
	r.warnings(res, f)
	res.Findings = f.All()
	res.Bottleneck = bottleneck.Find(res, r.o.Profile)
	f.Hold(res, r.o.Profile)
	f.Decide(res, r.Interrupted)
	res.Run.Kept = r.keeps(res.Verdict == result.Pass)
}

// findBroken names the guarantees that do not hold.
func (r *run) findBroken(f *verdict.Findings) {
	for _, err := range r.Account.Broken(r.allowance()) {
		f.Broken(guaranteeCode(err), "%v", err)
	}
}

func guaranteeCode(err error) string {
	switch {
	case errors.Is(err, ledger.ErrLost):
		return "lost"
	case errors.Is(err, ledger.ErrDuplicateEffects):
		return "duplicate-effects"
	default:
		return "missing-effects"
	}
}

// findInvalid names everything that makes the measurement untrustworthy.
func (r *run) findInvalid(f *verdict.Findings) {
	if err := r.Account.Sound(); err != nil {
		f.Invalid("account", "%v", err)
	}
	if r.OutOfTime {
		f.Invalid("out-of-time", "--max-time %v ended the run before its schedule did", r.o.MaxTime)
	}
	for _, d := range r.serverExits.seen() {
		f.Invalid("server-died", "%s ended by itself: %v", d.Service, d.Err)
	}
}

// warnings are findings that decide nothing.
func (r *run) warnings(res *result.Result, f *verdict.Findings) {
	if r.Interrupted {
		f.Warn(result.CodeInterrupted, "the run was interrupted; what had been offered was drained and audited")
	}
	if r.o.Profile.Load.Closed() {
		f.Warn("closed-load", "the load had no schedule: it offered what the broker took, so acceptance and sojourn "+
			"count from the sending and leave out the wait of messages that a slow broker kept from being sent; read the rates")
	}
	r.warnMaskedSecrets(f)
	r.warnBehind(res, f)
	r.warnStandIn(f)
	if !r.Drained {
		f.Warn("not-drained", "a backlog was left when the drain ended, which takes %v at most", r.o.Profile.Drain.Timeout)
	}
	if !r.o.Profile.RelaysEvents() && r.Account.Refused > 0 {
		f.Warn("events-not-relayed", "the events of %d refusals were left in the database: no relay runs with "+
			"inbox.events.relay %s", r.Account.Refused, r.o.Profile.Inbox.Events.Relay)
	}
	if r.Account.Kept > 0 {
		f.Warn("held-by-broker", "the broker holds %d messages until a delay of its own is over or a dead-letter target takes them; "+
			"their ids cannot be read, so they are counted as queued by number alone", r.Account.Kept)
	}
	r.system().warn(r, f)
	if r.Account.Foreign > 0 {
		f.Warn("foreign", "%d things were found that this run did not send", r.Account.Foreign)
	}
}

const (
	// keptUp is the share of the offered load that has to be processed while it lasts.
	keptUp = 0.9
	// keptUpWithin is the load that may be under way at any time: what came last in a short run has had no time yet.
	keptUpWithin = time.Second
)

// warnBehind says when the messages were processed more slowly than they came. All of them may be applied by the end of the drain, and every
// threshold met, since the load ended: one that goes on is never caught up with. What waits in retry tiers is not behind: these fill up and then give back
// as many as they get. Nor is what slow handlers or a long way to the broker hold at any time.
func (r *run) warnBehind(res *result.Result, f *verdict.Findings) {
	start, end, ok := r.measured.span()
	if !ok || r.History == nil && r.gaps().Has(ledger.NoEffects) { // only the depths of its queues are known
		return
	}
	over := end.at - start.at
	offered, done := end.counts.Offered-start.counts.Offered, workedOffBy(&end.counts)-workedOffBy(&start.counts)
	if r.History != nil { // it also has discarded messages, which are no backlog
		done, _ = r.History.Count(start.at, end.at)
	}
	inProgress := int64(bottleneck.InProgress(res, r.o.Profile, float64(offered)/over.Seconds()))
	if !behind(offered, done+int64(end.waiting-start.waiting)+inProgress, over) {
		return
	}
	perSecond := func(n int64) string { return result.NumberText(float64(n) / over.Seconds()) }
	f.Warn(result.CodeFellBehind, "of %s messages offered a second, %s were processed while the load lasted, and %s were left for after it: "+
		"ages and sojourn times grow for as long as such a load lasts; %s",
		perSecond(offered), perSecond(done), result.NumberText(float64(offered-done)), bottleneck.Waits(res))
}

// workedOffBy counts the messages that had come to an end.
func workedOffBy(c *ledger.Counts) int64 {
	return c.Applied + c.Refused + c.Handled[event.Ignored] + c.Parked
}

func behind(offered, done int64, over time.Duration) bool {
	underWay := float64(offered) * keptUpWithin.Seconds() / over.Seconds()
	return float64(done) < keptUp*float64(offered) && float64(offered-done) > underWay
}

// warnStandIn says of whose speed the run tells nothing.
func (r *run) warnStandIn(f *verdict.Findings) {
	if b, can := r.broker.(admin.StandIn); can && b.StandsInFor(r.product) != "" {
		f.Warn("stand-in", "%[1]s stood in for %[2]s: all rates and times are those of %[1]s, and it has none of that service's late counts, "+
			"duplicates and quotas", r.product, b.StandsInFor(r.product))
	}
}

// warnIsolation joins retries with the database's setting that causes them.
func (r *run) warnIsolation(f *verdict.Findings) {
	n := r.ledger.Counts().Conflicts
	if n == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), statisticsTimeout)
	defer cancel()
	level, err := postgres.Isolation(ctx, r.db.Pool())
	if err != nil {
		level = "above " + postgres.ReadCommitted
	}
	warnConflicts(f, n, level)
}

func warnConflicts(f *verdict.Findings, n int64, level string) {
	//nolint:misspell // the word of PostgreSQL and of the SQL standard
	f.Warn("serialization-failures", "the database undid %d attempts since others changed the same rows meanwhile (SQLSTATE 40001), and they were "+
		"tried again: its default_transaction_isolation is %s; handlers need no more than %s, and more load.skus make it rarer",
		n, level, postgres.ReadCommitted)
}
