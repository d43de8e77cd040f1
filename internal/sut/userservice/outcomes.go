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

	system   *System
	recorder *outcomes.Recorder
	evidence *outcomes.Evidence // set by the audit, unless that is incomplete
}

// addOutcomes must follow the watchers, which report whether the effects are known. Drills judge their messages
// themselves, and the queues of a running service are not read.
func (u *System) addOutcomes() {
	if u.Unobserved || u.Plan.InUse || u.Pairing != nil || u.FollowUps != nil {
		return
	}
	writes := &u.Profile.Service.Writes
	u.outcomes = &outcomeCounter{system: u, recorder: outcomes.NewRecorder(rows.Rules{Effects: writes.Effects, Ignore: writes.Ignore})}
	u.wiring.Add(u.outcomes)
}

func (c *outcomeCounter) committed(tx *attribution.Transaction) {
	if c != nil {
		c.recorder.Committed(tx, time.Now())
	}
}

// await gives the jobs and relays of a gate's service time to reach the last messages, up to drain.timeout.
func (c *outcomeCounter) await(ctx context.Context, facts *lifecycle.Facts) {
	if c == nil || c.system.PairSeed == 0 || !facts.Drained || facts.Interrupted {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, c.system.Profile.Drain.Timeout)
	defer cancel()
	isAcked := func(_ int64, m *followups.Message) bool { return !m.Acked.IsZero() }
	drained := time.Now()
	for time.Now().Before(c.recorder.CompleteAt(drained, c.published(isAcked))) {
		if !broker.Wait(ctx, followUpPoll) {
			return
		}
	}
}

// published returns the events about some messages, or nil if one may have been missed.
func (c *outcomeCounter) published(include func(seq int64, m *followups.Message) bool) *followups.Run {
	f := c.system.followUps.Load()
	if f == nil || !c.system.seesWire() || f.Overflow() != "" {
		return nil
	}
	return f.Run(include)
}

// reconcile keeps the evidence of an audit that has read every place.
func (c *outcomeCounter) reconcile(facts *lifecycle.Facts, truth *account.Truth) {
	if c == nil || facts.Interrupted || !truth.Complete() {
		return
	}
	u := c.system
	isBad := u.wiring.Load().IsBad
	c.evidence = &outcomes.Evidence{
		Truth: truth, IsBad: isBad, HasCommits: u.commits.Names(), ByCommits: u.Profile.Unchecked(), ListsEach: u.PairSeed != 0,
		Published: c.published(func(seq int64, _ *followups.Message) bool { return !truth.Held(seq) && !isBad(seq) }),
	}
	if u.producer != nil {
		c.evidence.Queue = u.Profile.Service.Queue
	}
}

// Report implements lifecycle.Part.
func (c *outcomeCounter) Report(facts *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	if c.evidence == nil {
		return
	}
	c.evidence.Offered = facts.Account.Offered
	c.evidence.Exceptions = c.system.wiring.Messages.Exceptions(c.evidence.Truth, facts.Account)
	c.evidence.KnowsEffects = res.Messages.WithoutEffect != nil
	res.Service.Outcomes = c.recorder.Count(c.evidence)
	res.Service.EventsCounted = c.evidence.Published != nil || c.evidence.Queue != ""
}
