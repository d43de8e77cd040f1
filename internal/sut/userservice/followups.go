package userservice

import (
	"cmp"
	"context"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/publishes"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/followups"
	"spillway/internal/validate/rows"
)

// followUps is the part that records the events that a consumer publishes, in a drill, a reference run or a gate. In a
// drill, it also passes them to followups.Judge. The methods that a run always calls accept a nil receiver.
// A gate compares the events of its two runs itself, so its runs neither wait for events nor judge them.
type followUps struct {
	lifecycle.None
	event.NopLoad
	*publishes.Recorder

	hasReplyTo bool // some type of message has the property reply_to

	evidence  *evidence
	quiet     time.Duration // how long await had seen no new event when it returned
	judgement followups.Judgement
}

// tracesFollowUps reports whether the wire observer, if there is one, must read the service's events.
func tracesFollowUps(env *sut.Env) bool {
	isCompared := env.EventPairing != nil || env.WritePairing != nil || env.IsGatePair
	return isCompared && !env.Profile.SendsRequests()
}

// addFollowUps adds and returns the followUps part. It returns nil unless the wire observer reads the service's
// events.
func (ev *evidence) addFollowUps() *followUps {
	if ev.service.proxies.tap == nil || !tracesFollowUps(ev.Env) {
		return nil
	}
	p := ev.Profile
	names := attribution.NewNames(ev.RunID, ev.Files.BusinessKeys(p), ev.wiring.Messages.Span, ev.WritePairing.MessageOrder())
	f := &followUps{evidence: ev, Recorder: publishes.NewRecorder(publishes.Config{
		Names: names, Order: ev.WritePairing.MessageOrder(), Queue: ev.Plan.Work, IsExempt: p.Service.ExemptEvents(),
		BrokerFails: hasBrokerFault(p),
	})}
	f.hasReplyTo = slices.ContainsFunc(p.Message.Types(), func(m profile.Message) bool { return m.Properties["reply_to"] != "" })
	ev.service.proxies.tracer.Store(f) // from now on, the tap passes the service's publishes to f
	// The uuidLearner tells names the {{uuid}} values of each message, by which an event may name it.
	ev.wiring.Add(&uuidLearner{names: names, wiring: &ev.wiring}, f)
	return f
}

// Arrived implements event.LoadObserver. It tells the recorder of a message that is due, and where a reply would go.
func (f *followUps) Arrived(e event.Arrival) {
	replyTo := ""
	if f.hasReplyTo {
		replyTo = f.evidence.wiring.Load().Message(e.Seq, e.Scheduled).Extras.ReplyTo
	}
	f.Expect(e.Seq, replyTo)
}

func (f *followUps) committed(tx *attribution.Transaction) {
	if f != nil {
		f.Committed(tx)
	}
}

// referenceRuns returns the runs that the events are compared with. There are none unless the run is a drill with
// something to compare.
func (f *followUps) referenceRuns() []*followups.Run {
	pairing := f.evidence.EventPairing
	if pairing == nil || pairing.IsSteady {
		return nil
	}
	references := f.evidence.WritePairing.Published()
	if pairing.Steady != nil && !slices.Contains(references, pairing.Steady) {
		references = append(references, pairing.Steady)
	}
	return references
}

// followUpPoll is how often a drill looks for the events that seem to be missing.
const followUpPoll = 100 * time.Millisecond

// isJudged reports whether the run judges the service's events.
func (f *followUps) isJudged(facts *lifecycle.Facts) bool {
	return f != nil && !facts.Interrupted && !f.evidence.Env.IsGatePair
}

// await waits for the events that seem to be missing. It gives up when no new event has come for as long as the
// reference runs suggest, or at drain.timeout.
func (f *followUps) await(ctx context.Context, facts *lifecycle.Facts) {
	if !f.isJudged(facts) || !f.evidence.seesWire() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, f.evidence.Profile.Drain.Timeout)
	defer cancel()
	reference := followups.NewReference(f.referenceRuns())
	isBad := f.evidence.wiring.Load().IsBad
	isAckedAndValid := func(seq int64, m *followups.Message) bool { return !m.Acked.IsZero() && !isBad(seq) }
	eventsSeen := 0 // without repeats
	lastEventAt := time.Now()
	for f.Overflow() == "" { // a recorder that is full misses events, so waiting would prove nothing
		run := f.Run(isAckedAndValid) // a snapshot of those messages and their events
		if n := run.Announced(); n > eventsSeen {
			eventsSeen = n
			lastEventAt = time.Now()
		}
		f.quiet = time.Since(lastEventAt)
		quietNeeded := reference.Wait(run) // 0 if no event seems to be missing
		if f.quiet >= quietNeeded || !broker.Wait(ctx, followUpPoll) {
			return
		}
	}
}

func (f *followUps) stopping() {
	if f != nil {
		f.Stopping()
	}
}

// reconcile has the events judged. Call it after the database and the queues were added to truth. The events of the
// steady-load drill are kept as a reference for later drills.
func (f *followUps) reconcile(facts *lifecycle.Facts, truth *account.Truth) {
	if !f.isJudged(facts) {
		return
	}
	ev := f.evidence
	load := ev.wiring.Load()
	run := f.Run(func(seq int64, _ *followups.Message) bool {
		isFinished := truth.Handled(seq) || truth.Settled(seq)
		hasQueuedCopy := truth.Held(seq)
		return isFinished && !hasQueuedCopy && !load.IsBad(seq)
	})
	whyIncomplete := cmp.Or(ev.wireIncomplete(), f.Overflow())
	if whyIncomplete == "" { // only a complete record can be a reference for later drills
		ev.commits.ShareRows(run) // adds the rows that each message wrote
		if ev.EventPairing != nil && ev.EventPairing.IsSteady {
			ev.EventPairing.Steady = run
		}
	}
	writes := &ev.Profile.Service.Writes
	e := followups.Evidence{Drill: run, References: f.referenceRuns(), Rules: &rows.Rules{Effects: writes.Effects, Ignore: writes.Ignore}, Quiet: f.quiet, Missed: whyIncomplete}
	if ev.Profile.ChecksOrder() {
		e.OrderVersion = load.OrderVersion
	}
	f.judgement = followups.Judge(e, truth)
}

// judged returns what the audit has concluded.
func (f *followUps) judged() *followups.Judgement {
	if f == nil {
		return &followups.Judgement{}
	}
	return &f.judgement
}

// Report implements lifecycle.Part.
func (f *followUps) Report(_ *lifecycle.Facts, res *result.Result, findings *validate.Findings) {
	f.judgement.Report(res, findings)
	if res.Service != nil && f.Overflow() == "" {
		res.Service.EventIDs = f.EventIDs()
	}
}

// awaitsEvent reports whether a message has a commit, and counts as handled only by its event.
func (ev *evidence) awaitsEvent(seq int64) bool {
	done := &ev.Profile.Service.Done
	isDoneByEvent := done.Event.Exchange != "" && done.SQL == ""
	return isDoneByEvent && !ev.service.isProducer() && ev.commits.HasCommit(seq)
}
