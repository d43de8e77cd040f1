package userservice

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/attribution"
	"spillway/internal/observe/outcomes"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
	"spillway/internal/validate/followups"
	"spillway/internal/validate/rows"
)

// outcomeCounter is the part that counts what became of the messages, for a gate. The methods that a run always
// calls accept a nil receiver.
type outcomeCounter struct {
	lifecycle.None

	evidence *evidence
	recorder *outcomes.Recorder
	audited  *outcomes.Evidence // set by the audit, unless that is incomplete
}

// newOutcomeCounter returns nil if the run has no use for the counts: drills judge their messages themselves,
// and the queues of a running service are not read.
func (ev *evidence) newOutcomeCounter() *outcomeCounter {
	isDrill := ev.WritePairing != nil || ev.EventPairing != nil
	if ev.Unobserved || ev.Plan.InUse || isDrill {
		return nil
	}
	writes := &ev.Profile.Service.Writes
	return &outcomeCounter{evidence: ev, recorder: outcomes.NewRecorder(rows.Rules{Effects: writes.Effects, Ignore: writes.Ignore})}
}

func (c *outcomeCounter) committed(tx *attribution.Transaction) {
	if c != nil {
		c.recorder.Committed(tx, time.Now())
	}
}

// await gives the jobs and relays of a gate's service time to reach the last messages, up to drain.timeout.
func (c *outcomeCounter) await(ctx context.Context, facts *lifecycle.Facts) {
	if c == nil || !c.evidence.Env.IsGatePair {
		return
	}
	if !facts.Drained || facts.Interrupted {
		return
	}

	isAcked := func(_ int64, m *followups.Message) bool { return !m.Acked.IsZero() }
	drained := time.Now()
	isComplete := func() bool { return !time.Now().Before(c.recorder.CompleteAt(drained, c.published(isAcked))) }
	broker.Within(ctx, c.evidence.Profile.Drain.Timeout, followUpPoll, isComplete)
}

// published returns the events about the messages that include selects, or nil if an event may have been missed.
func (c *outcomeCounter) published(include func(seq int64, m *followups.Message) bool) *followups.Run {
	f := c.evidence.followUps
	if f == nil || !c.evidence.seesWire() || f.Overflow() != "" {
		return nil
	}
	return f.Run(include)
}

// reconcile keeps the evidence of an audit that has read every place.
func (c *outcomeCounter) reconcile(facts *lifecycle.Facts, truth *account.Truth) {
	if c == nil || facts.Interrupted || !truth.Complete() {
		return
	}
	ev := c.evidence
	isBad := ev.wiring.Load().IsBad
	c.audited = &outcomes.Evidence{
		Truth: truth, IsBad: isBad, HasCommits: ev.commits.Names(), ByCommits: ev.Profile.Unchecked(), ListsEach: ev.Env.IsGatePair,
		Published: c.published(func(seq int64, _ *followups.Message) bool { return !truth.Held(seq) && !isBad(seq) }),
	}
	if ev.service.producer != nil {
		c.audited.Queue = ev.Profile.Service.Queue
	}
}

// Report implements lifecycle.Part.
func (c *outcomeCounter) Report(facts *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	if c.audited == nil {
		return
	}
	c.audited.Offered = facts.Account.Offered
	c.audited.Exceptions = c.evidence.wiring.Messages.Exceptions(c.audited.Truth, facts.Account)
	c.audited.KnowsEffects = res.Messages.WithoutEffect != nil
	res.Service.Outcomes = c.recorder.Count(c.audited)
	res.Service.EventsCounted = c.audited.Published != nil || c.audited.Queue != ""
}
