package userservice

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/publishes"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/followups"
	"spillway/internal/validate/rows"
)

// followUps is the part that records the events of a consumer in a drill, a reference run or a gate, and has those
// of a drill judged. The methods that a run always calls accept a nil receiver.
type followUps struct {
	lifecycle.None
	event.NopLoad
	*publishes.Recorder

	hasReplyTo bool // some type of message has that property

	system    *System
	quiet     time.Duration // see followups.Evidence
	judgement followups.Judgement
}

// tracesFollowUps reports whether the proxy, if there is one, must read the service's events.
func (u *System) tracesFollowUps() bool {
	return !u.Profile.SendsRequests() && (u.FollowUps != nil || u.Pairing != nil || u.PairSeed != 0)
}

// trace implements wiretap.Config.Trace. The proxy starts before the parts are assembled.
func (u *System) trace(c *envelope.Content) wiretap.Origin {
	u.values.Load().observe(c)
	if f := u.followUps.Load(); f != nil {
		return f.Trace(c)
	}
	return wiretap.Origin{}
}

// addFollowUps must precede addCommits.
func (u *System) addFollowUps() {
	if u.tap == nil || !u.tracesFollowUps() {
		return
	}
	p := u.Profile
	names := attribution.NewNames(u.RunID, u.Files.BusinessKeys(p), u.wiring.Messages.Span, u.Pairing.Contents())
	f := &followUps{system: u, Recorder: publishes.NewRecorder(publishes.Config{
		Names: names, Order: u.Pairing.Contents(), Queue: u.Plan.Work, IsExempt: p.Service.ExemptEvents(),
		BrokerFails: slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return strings.HasPrefix(f.Kind, "broker.") }),
	})}
	f.hasReplyTo = slices.ContainsFunc(p.Message.Types(), func(m profile.Message) bool { return m.Properties["reply_to"] != "" })
	u.followUps.Store(f)
	u.wiring.Add(&uuidLearner{names: names, wiring: &u.wiring}, f)
}

// Arrived implements event.LoadObserver.
func (f *followUps) Arrived(e event.Arrival) {
	replyTo := ""
	if u := f.system; f.hasReplyTo {
		replyTo = u.wiring.Load().Message(e.Seq, e.Scheduled).Extras.ReplyTo
	}
	f.Expect(e.Seq, replyTo)
}

func (f *followUps) committed(tx *attribution.Transaction) {
	if f != nil {
		f.Committed(tx)
	}
}

// calmRuns returns the runs that the events are compared with. There are none unless the run is a drill with
// something to compare.
func (f *followUps) calmRuns() []*followups.Run {
	pairing := f.system.FollowUps
	if pairing == nil || pairing.IsSteady {
		return nil
	}
	calm := f.system.Pairing.Published()
	if pairing.Steady != nil && !slices.Contains(calm, pairing.Steady) {
		calm = append(calm, pairing.Steady)
	}
	return calm
}

// followUpPoll is how often a drill looks for the events that seem to be missing.
const followUpPoll = 100 * time.Millisecond

// await waits for the events that seem to be missing, up to drain.timeout.
func (f *followUps) await(ctx context.Context, facts *lifecycle.Facts) {
	if f == nil || facts.Interrupted || f.system.PairSeed != 0 || !f.system.seesWire() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, f.system.Profile.Drain.Timeout)
	defer cancel()
	baseline := followups.NewBaseline(f.calmRuns())
	isBad := f.system.wiring.Load().IsBad
	for since, announced := time.Now(), 0; f.Overflow() == ""; {
		run := f.Run(func(seq int64, m *followups.Message) bool { return !m.Acked.IsZero() && !isBad(seq) })
		if n := run.Announced(); n > announced {
			announced = n
			since = time.Now()
		}
		f.quiet = time.Since(since)
		if f.quiet >= baseline.Wait(run) || !broker.Wait(ctx, followUpPoll) {
			return
		}
	}
}

func (f *followUps) stopping() {
	if f != nil {
		f.Stopping()
	}
}

// reconcile has the events judged, once truth has all else, and keeps them for later drills.
func (f *followUps) reconcile(facts *lifecycle.Facts, truth *account.Truth) {
	if f == nil || facts.Interrupted || f.system.PairSeed != 0 {
		return
	}
	u := f.system
	load := u.wiring.Load()
	run := f.Run(func(seq int64, _ *followups.Message) bool {
		return (truth.Handled(seq) || truth.Settled(seq)) && !truth.Held(seq) && !load.IsBad(seq)
	})
	missed := cmp.Or(u.wireIncomplete(), f.Overflow())
	if missed == "" {
		u.commits.ShareRows(run)
	}
	if missed == "" && u.FollowUps != nil && u.FollowUps.IsSteady {
		u.FollowUps.Steady = run
	}
	writes := &u.Profile.Service.Writes
	e := followups.Evidence{Drill: run, Calm: f.calmRuns(), Rules: &rows.Rules{Effects: writes.Effects, Ignore: writes.Ignore}, Quiet: f.quiet, Missed: missed}
	if u.Profile.ChecksOrder() {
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
}

// awaitsEvent reports whether a message has a commit, and counts as handled only by its event.
func (u *System) awaitsEvent(seq int64) bool {
	done := &u.Profile.Service.Done
	return done.Event.Exchange != "" && done.SQL == "" && u.producer == nil && u.commits.HasCommit(seq)
}
