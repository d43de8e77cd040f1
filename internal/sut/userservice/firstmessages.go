package userservice

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/validate"
)

// This file reports what happened to the first messages, if none takes effect.

// firstMessagesWait is how long the first messages have to take effect before the run prints a notice. It is shorter
// than the steady load of a drill.
const firstMessagesWait = 3 * time.Second

// firstMessagesPoll is how often the run looks at what has become of the first messages.
const firstMessagesPoll = 250 * time.Millisecond

// firstMessages is the part that prints the report during the load. It does not end the run, since the service may be slow.
type firstMessages struct {
	lifecycle.None
	*sut.Env
	service  *service
	evidence *evidence
	watching lifecycle.Background
}

// Start implements lifecycle.Part.
func (p *firstMessages) Start(hardStopCtx context.Context) error {
	p.watching.Start(hardStopCtx, p.watchFirstMessages)
	return nil
}

// Finish implements lifecycle.Part.
func (p *firstMessages) Finish(context.Context) { p.Close() }

// Close implements lifecycle.Part.
func (p *firstMessages) Close() { p.watching.Stop() }

// expectsPromptEffects reports whether the run expects to see messages take effect at once.
func (ev *evidence) expectsPromptEffects() bool {
	p := ev.Profile
	startsPaused := p.Load.TotalBacklog() != 0 // the consumers wait until the backlog is published
	if p.SendsRequests() || startsPaused || ev.isReferenceRun() {
		return false
	}
	if ev.Unobserved {
		return false
	}
	canSeeEffects := !p.Unchecked() || ev.commits != nil // by service.done, or in the commits
	return canSeeEffects && validate.InjectsNoFailure(p)
}

// isReferenceRun reports whether the run only records writes for other runs to be compared with.
func (ev *evidence) isReferenceRun() bool {
	pairing := ev.WritePairing
	if pairing == nil || pairing.References != nil { // a plain run, or a drill that is itself compared
		return false
	}
	// If the profile compares no writes, a drill has no References either. A reference run then differs from it in
	// being told which messages to send.
	hasGivenMessages := pairing.Order != nil
	return ev.Profile.ComparesWrites() || hasGivenMessages
}

func (p *firstMessages) watchFirstMessages(ctx context.Context) {
	anyConfirmed := func() bool { return p.evidence.wiring.Messages.Counts().Confirmed > 0 }
	if !broker.Until(ctx, firstMessagesPoll, anyConfirmed) || !p.awaitFirstPoll(ctx) || !p.allowTimeForEffect(ctx) {
		return
	}
	if anyHandled := p.evidence.watcher.Load().LastHandled() > 0; anyHandled {
		return
	}
	e := p.evidence.firstEvidence()
	logged := p.service.logs.loggedErrors()
	p.Logf("first messages: none was seen to take effect within %v: %s", firstMessagesWait, e.Fate())
	for _, l := range logged {
		p.Logf("first messages: %s", l.Quote)
	}
	p.Logf("first messages: %s", e.Fix(len(logged) > 0))
}

// awaitFirstPoll waits until the service has asked for messages, if the run can see that. Until then, the
// messages are not to blame. It returns false if ctx is done first.
func (p *firstMessages) awaitFirstPoll(ctx context.Context) bool {
	if p.service.proxies.hasNotAsked() {
		p.Logf("first messages: the service has not been seen to ask for any; if it starts slowly, set service.ready to an HTTP URL")
	}
	return broker.Until(ctx, firstMessagesPoll, func() bool { return !p.service.proxies.hasNotAsked() })
}

// allowTimeForEffect waits for firstMessagesWait. The service's first write starts that time again. Otherwise a service
// that starts slowly would show writes but no handled message yet, and the report would call service.done wrong. It
// returns false if ctx is done first.
func (p *firstMessages) allowTimeForEffect(ctx context.Context) bool {
	for deadline := time.Now().Add(firstMessagesWait); time.Now().Before(deadline); {
		if !broker.Wait(ctx, firstMessagesPoll) {
			return false
		}
		if written, _ := p.evidence.commits.FirstWrites(); len(written) > 0 {
			return broker.Wait(ctx, firstMessagesWait)
		}
	}
	return true
}

// firstEvidence collects what the service has done with the messages so far.
func (ev *evidence) firstEvidence() *validate.FirstMessages {
	e := &validate.FirstMessages{Profile: ev.Profile, Refusal: ev.service.proxies.refusal()}
	for _, key := range ev.Files.BusinessKeys(ev.Profile) {
		if key.Value != "" && !key.Distinctive() { // a plain number, by which a row cannot be told to name a message
			e.NumberKey = key.String()
		}
	}
	if ev.seesDeliveries() {
		e.Consumers = ev.recorder.Summary().Consumers
	}
	e.Writes, e.CommitsRead = ev.commits.FirstWrites()
	return e
}

// reportFirstMessages records the report, if the audit has not seen a message take effect either.
// hasLoggedError means that another finding already quotes an error from the logs.
func (d *diagnoser) reportFirstMessages(hasLoggedError bool, f *validate.Findings) {
	if d.audit.noEffectCode == "" {
		return
	}
	e := d.evidence.firstEvidence()
	finding := e.Finding(d.audit.noEffectCode, hasLoggedError)
	isUnexplained := d.audit.noEffectCode == result.CodeSetupSuspect && !hasLoggedError
	if last := d.service.processes.LastOutput(); isUnexplained && last != "" {
		finding.WithDetail("the service's last output was: %s", last)
	}
	f.WarnOf(d.audit.noEffectCode, finding)
}
