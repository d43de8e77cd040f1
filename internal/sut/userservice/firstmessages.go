package userservice

import (
	"context"
	"time"

	"spillway/internal/broker"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// This file reports what happened to the first messages, if none takes effect.

// firstMessagesWait is how long they have to take effect before the run says so. It is less than the steady load of a drill.
const firstMessagesWait = 3 * time.Second

// firstMessages is the part that prints the report during the load. It does not end the run, since the service may be slow.
type firstMessages struct {
	lifecycle.None
	system   *System
	watching lifecycle.Background
}

// Start implements lifecycle.Part.
func (p *firstMessages) Start(hardStopCtx context.Context) error {
	p.watching.Start(hardStopCtx, p.system.watchFirstMessages)
	return nil
}

// Finish implements lifecycle.Part.
func (p *firstMessages) Finish(context.Context) { p.Close() }

// Close implements lifecycle.Part.
func (p *firstMessages) Close() { p.watching.Stop() }

// addFirstMessages adds that part, if the run expects to see messages take effect at once.
func (u *System) addFirstMessages() {
	p := u.Profile
	isReference := u.Pairing != nil && u.Pairing.References == nil && (u.Profile.ComparesWrites() || u.Pairing.Order != nil)
	if !u.Unobserved && !isReference && !p.SendsRequests() && p.Load.Backlog == 0 && validate.IsCalm(p) && (!p.Unchecked() || u.commits != nil) {
		u.wiring.Add(&firstMessages{system: u})
	}
}

func (u *System) watchFirstMessages(ctx context.Context) {
	for u.wiring.Messages.Counts().Confirmed == 0 {
		if !broker.Wait(ctx, scalePoll) {
			return
		}
	}
	if !u.awaitFirstPoll(ctx) || !u.awaitFirstEffect(ctx) || u.watcher.Load().LastHandled() > 0 {
		return
	}
	e := u.firstEvidence()
	logged := u.loggedErrors()
	u.Logf("first messages: none was seen to take effect within %v: %s", firstMessagesWait, e.Fate())
	for _, l := range logged {
		u.Logf("first messages: %s", l.Quote)
	}
	u.Logf("first messages: %s", e.Fix(len(logged) > 0))
}

// awaitFirstPoll waits until the service has asked for messages, if the run can see that. Until then, the
// messages are not to blame. It returns false if ctx is done first.
func (u *System) awaitFirstPoll(ctx context.Context) bool {
	if u.hasNotAsked() {
		u.Logf("first messages: the service has not been seen to ask for any; if it starts slowly, set service.ready to an HTTP URL")
	}
	for u.hasNotAsked() {
		if !broker.Wait(ctx, scalePoll) {
			return false
		}
	}
	return true
}

// awaitFirstEffect waits for firstMessagesWait. The service's first write starts that time again, so that
// service.done is not blamed for a slow start. It returns false if ctx is done first.
func (u *System) awaitFirstEffect(ctx context.Context) bool {
	for deadline := time.Now().Add(firstMessagesWait); time.Now().Before(deadline); {
		if !broker.Wait(ctx, scalePoll) {
			return false
		}
		if written, _ := u.commits.FirstWrites(); len(written) > 0 {
			return broker.Wait(ctx, firstMessagesWait)
		}
	}
	return true
}

// firstEvidence collects what the service has done with the messages so far.
func (u *System) firstEvidence() *validate.FirstMessages {
	e := &validate.FirstMessages{Profile: u.Profile, Refusal: u.refusal()}
	for _, key := range u.Files.BusinessKeys(u.Profile) {
		if key.Value != "" && !key.Distinctive() {
			e.NumberKey = key.String()
		}
	}
	if u.seesWire() && u.tapNamesDeliveries() {
		e.Consumers = u.recorder.Summary().Consumers
	}
	e.Writes, e.CommitsRead = u.commits.FirstWrites()
	return e
}

// reportFirstMessages records the report, if the audit has not seen a message take effect either.
func (u *System) reportFirstMessages(logged bool, f *validate.Findings) {
	if u.suspicion == "" {
		return
	}
	e := u.firstEvidence()
	finding := e.Finding(u.suspicion, logged)
	if last := u.service.LastOutput(); u.suspicion == result.CodeSetupSuspect && !logged && last != "" {
		finding.WithDetail("the service's last output was: %s", last)
	}
	f.WarnOf(u.suspicion, finding)
}
