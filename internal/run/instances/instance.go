package instances

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"spillway/internal/event/codec"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/host"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sut/workergroup"
	"spillway/internal/traffic"
	"spillway/internal/validate"
	"spillway/workers"
)

// instance is the joining side of the protocol. One goroutine handles the lead's instructions;
// others run the instance's share of the work.
type instance struct {
	Options
	link   *link
	clock  *clock
	events *codec.Writer
	usage  *host.Usage

	task    *Task
	profile *profile.Profile
	files   traffic.Files
	servers Servers

	share     share         // nil before the Start instruction
	abort     func()        // cancels the share
	shareDone chan struct{} // closed when the share has ended and was reported

	sendLock chan struct{} // a mutex for send, which keeps events in order
	scratch  []byte        // reused buffer for encoded events; guarded by sendLock
}

// share is the work that an instance does in a run.
type share interface {
	// Run returns when all work in progress has finished, or soon after ctx is done.
	Run(ctx context.Context) error
	Begin()
	Stop()
	// Walked returns a channel that is closed when the schedule has ended. It returns nil for
	// workers, which have no schedule.
	Walked() <-chan struct{}
	SetFaults(workers.Faults)
	Status() workergroup.Status
	Punctuality() traffic.Punctuality
}

func newInstance(o Options, k *link, c *clock) *instance {
	return &instance{
		Options: o, link: k, clock: c, events: codec.NewWriter(), usage: host.NewUsage(), abort: func() {}, shareDone: make(chan struct{}), sendLock: make(chan struct{}, 1),
	}
}

// serve handles the lead's instructions until the run is over.
func (i *instance) serve(ctx context.Context) error {
	defer context.AfterFunc(ctx, i.link.abort)()

	serveCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer i.awaitShare()
	defer cancel()

	go i.clock.keepSynchronised(serveCtx)
	go lifecycle.Every(serveCtx, heartbeatInterval, func() { _ = i.send(report{}) }) // the receive loop detects a lost lead

	for {
		var instr instruction
		if err := i.link.receive(&instr); err != nil {
			return i.finishWithoutLead(ctx, err)
		}

		switch {
		case instr.End:
			i.Logf("the last run is over")
			return nil
		case instr.Again:
			return errNextRun
		case instr.Refused != "":
			return fmt.Errorf("%w: %s", ErrRefused, instr.Refused)
		}

		if err := i.handle(serveCtx, &instr); err != nil {
			_ = i.send(report{Failed: err.Error()}) // the share's error matters more
			return err
		}
	}
}

// awaitShare waits until the share has ended.
func (i *instance) awaitShare() {
	if i.share != nil {
		<-i.shareDone
	}
}

// pause stops the share, and keeps the connection open for the lead's next instruction.
func (i *instance) pause() {
	i.abort()
	i.awaitShare()
	i.share = nil
	i.Logf("the run is over; waiting for the next one")
	_ = i.send(report{Idle: true}) // serve detects a lost lead
}

// finishWithoutLead stops the share gracefully after the lead is lost.
func (i *instance) finishWithoutLead(ctx context.Context, lost error) error {
	err := fmt.Errorf("%w, so there is no verdict: %w", ErrLost, lost)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	i.link.abort() // unblocks pending sends

	if i.share == nil {
		return err
	}

	i.Logf("%v; finishing the work in progress, for up to %v", err, readTimeout)
	i.share.Stop()
	timer := time.AfterFunc(readTimeout, i.abort)
	defer timer.Stop()

	i.awaitShare()
	return err
}

// handle carries out an instruction. After an error the instance cannot do its share.
func (i *instance) handle(ctx context.Context, instr *instruction) error {
	switch {
	case instr.Late:
		i.Logf("the run started without this instance; waiting for it to end")
	case instr.EndAndStay:
		i.pause()
	case instr.Task != nil:
		return i.prepare(instr.Task)
	case instr.Verify != nil:
		return i.verify(ctx, instr.Verify)
	case instr.Start != nil:
		return i.start(ctx, instr.Start)
	case instr.ReadUsageAt != 0:
		i.usage.Measure(ctx, instr.ReadUsageAt)
	case i.share != nil:
		i.control(instr)
	}

	return nil
}

// Errors for an instance that lacks a server's address. The lead never sends its own.
var (
	errNoBroker   = errors.New("no broker address: set --uri or $SPILLWAY_URI")
	errNoDatabase = errors.New("no database address: set --postgres or $SPILLWAY_POSTGRES")
)

// prepare checks that the instance can do its share, before anything is provisioned.
func (i *instance) prepare(t *Task) (err error) {
	i.task = t
	if i.profile, i.files, err = unpack(t.Profile, t.Files); err != nil {
		return fmt.Errorf("profile: %w", err)
	}

	i.servers, err = i.ServersFor(i.profile)
	switch {
	case err != nil:
		return err
	case len(i.servers.Broker.URIs) == 0:
		return errNoBroker
	case i.Role == RoleWork && i.profile.NeedsDatabase() && i.servers.Postgres == "":
		return errNoDatabase
	case i.Role == RoleWork && i.profile.Effect.Via != profile.ViaIntent: // with intents, the lead's relay makes the calls instead
		if err := i.checkEffect(&i.profile.Effect); err != nil {
			return err
		}
	}

	return i.send(report{Ready: true})
}

// start builds the share and runs it.
func (i *instance) start(ctx context.Context, s *start) error {
	newShare := i.Options.newShare
	switch {
	case newShare != nil:
	case i.Role == RoleLoad:
		newShare = newLoadShare
	default:
		newShare = newWorkShare
	}

	share, err := newShare(ctx, i, s)
	if err != nil {
		return err
	}

	i.share = share
	ctx, i.abort = context.WithCancel(ctx)
	go i.run(ctx)
	return nil
}

// control handles the instructions that arrive during the run.
func (i *instance) control(instr *instruction) {
	if instr.Clock != nil {
		i.clock.start(*instr.Clock)
		_ = i.send(report{ClockSet: true}) // serve detects a lost lead
	}

	switch {
	case instr.Begin:
		i.share.Begin()
	case instr.Stop:
		i.share.Stop()
	case instr.GiveUp:
		i.abort()
	case instr.Faults != nil:
		i.share.SetFaults(*instr.Faults)
	}
}

// run runs the share, and reports its events and outcome.
func (i *instance) run(ctx context.Context) {
	defer close(i.shareDone)

	reportCtx, stop := context.WithCancel(context.WithoutCancel(ctx)) // outlives ctx: workers may block until their events are sent
	var reporters sync.WaitGroup
	reporters.Go(func() { i.events.Run(reportCtx.Done(), func() { _ = i.send(report{}) }) })

	reporters.Go(func() {
		lifecycle.Every(reportCtx, heartbeatInterval, func() { _ = i.send(report{Status: i.status()}) })
	}) // serve detects a lost lead

	reporters.Go(func() {
		select {
		case <-i.share.Walked():
			_ = i.send(report{ScheduleEnded: true}) // serve detects a lost lead
		case <-reportCtx.Done():
		}
	})

	if err := i.share.Run(ctx); err != nil {
		i.Logf("%v", err)
	}

	stop()
	reporters.Wait()
	_ = i.send(report{Status: i.status(), Done: i.outcome()}) // serve detects a lost lead
}

// send writes a report, together with all buffered events.
func (i *instance) send(r report) error {
	i.sendLock <- struct{}{}
	defer func() { <-i.sendLock }()
	taken, first := i.events.Take(i.scratch)
	r.Events = taken
	i.scratch = taken
	if len(taken) > 0 {
		r.First = i.clock.runClock.Offset(first)
	}
	return i.link.send(r)
}

// outcome returns the instance's findings about itself.
func (i *instance) outcome() *finalReport {
	var res result.Result
	var f validate.Findings
	i.usage.Report(&lifecycle.Facts{ClosedLoad: i.profile.Load.Closed()}, &res, &f)
	return &finalReport{Punctuality: i.share.Punctuality(), Findings: f.All()}
}

func (i *instance) status() *status {
	s := &status{CPU: i.usage.CPU(), MaxClockError: i.clock.maxError()}
	s.Workers = i.share.Status()
	return s
}
