package instances

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"spillway/internal/event/codec"
	"spillway/internal/experiment/host"
	"spillway/internal/experiment/load"
	"spillway/internal/experiment/part"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
	"spillway/workers/service"
)

// instance is one that joined, as it sees itself. One goroutine obeys the lead; the share is done by others.
type instance struct {
	Options
	link  *link
	clock *clock
	heard *codec.Writer
	usage *host.Usage

	task    *Task
	profile *profile.Profile
	files   load.Files
	servers Servers

	share  share         // nil before the start
	giveUp func()        // ends it at once
	over   chan struct{} // closed when it is done and told

	turn    chan struct{} // held to tell, so that events keep their order
	scratch []byte        // of who tells
}

// share is what an instance does of a run.
type share interface {
	// Run returns when everything under way has come to its end, or soon after the end of ctx.
	Run(ctx context.Context) error
	Begin()
	Stop()
	// Walked is closed when no more arrivals come; nil for a share that has none.
	Walked() <-chan struct{}
	// Fail puts failure shares in place of the usual ones, until Heal.
	Fail(window service.Shares)
	Heal()
	Status(s *status)
	Punctuality() load.Punctuality
}

func newInstance(o Options, k *link, c *clock) *instance {
	return &instance{
		Options: o, link: k, clock: c, heard: codec.NewWriter(), usage: host.Begin(), giveUp: func() {}, over: make(chan struct{}), turn: make(chan struct{}, 1),
	}
}

// serve obeys the lead until the run is over.
func (i *instance) serve(ctx context.Context) error {
	defer context.AfterFunc(ctx, i.link.abort)()
	living, end := context.WithCancel(context.WithoutCancel(ctx))
	defer i.rest()
	defer end()
	go i.clock.follow(living)
	go part.Every(living, heartbeat, func() { _ = i.tell(report{}) }) // a lead that is gone is seen by who listens
	for {
		var o order
		if err := i.link.receive(&o); err != nil {
			return i.finishAlone(ctx, err)
		}
		switch {
		case o.End:
			i.Say("the run is over, and no other follows")
			return nil
		case o.Again:
			return errAgain
		case o.Refused != "":
			return fmt.Errorf("%w: %s", ErrRefused, o.Refused)
		}
		if err := i.obey(living, &o); err != nil {
			_ = i.tell(report{Failed: err.Error()}) // the same
			return err
		}
	}
}

// rest returns when the share has ended.
func (i *instance) rest() {
	if i.share != nil {
		<-i.over
	}
}

// pause ends the share, and keeps the connection for the lead's next order.
func (i *instance) pause() {
	i.giveUp()
	i.rest()
	i.share = nil
	i.Say("the run is over; waiting for the next one")
	_ = i.tell(report{Idle: true}) // as in serve
}

// finishAlone ends the share in order, since nobody is there any more to say when.
func (i *instance) finishAlone(ctx context.Context, lost error) error {
	err := fmt.Errorf("%w, so there is no verdict: %w", ErrLost, lost)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	i.link.abort() // nobody waits any more to be heard
	if i.share == nil {
		return err
	}
	i.Say("%v; what is under way comes to its end, within %v", err, silence)
	i.share.Stop()
	timer := time.AfterFunc(silence, i.giveUp)
	defer timer.Stop()
	i.rest()
	return err
}

// obey carries out an order. An error keeps the instance from its share.
func (i *instance) obey(ctx context.Context, o *order) error {
	switch {
	case o.Late:
		i.Say("the run has begun without this instance, which now waits for its end")
	case o.Pause:
		i.pause()
	case o.Task != nil:
		return i.prepare(o.Task)
	case o.Verify != nil:
		return i.verify(ctx, o.Verify)
	case o.Start != nil:
		return i.start(ctx, o.Start)
	case o.Measure != 0:
		i.usage.Measure(ctx, o.Measure)
	case i.share != nil:
		i.direct(o)
	}
	return nil
}

// What an instance has to know by itself.
var (
	errNoBroker   = errors.New("the broker's address is not known: give --uri or $SPILLWAY_URI")
	errNoDatabase = errors.New("the database's address is not known: give --postgres or $SPILLWAY_POSTGRES")
)

// prepare finds what would keep the instance from its share, before anything is made on the servers.
func (i *instance) prepare(t *Task) (err error) {
	i.task = t
	if i.profile, i.files, err = unpack(t.Profile, t.Files); err != nil {
		return fmt.Errorf("the profile: %w", err)
	}
	i.servers, err = i.Reach(i.profile)
	switch {
	case err != nil:
		return err
	case len(i.servers.Broker.URIs) == 0:
		return errNoBroker
	case i.Role == RoleWork && i.profile.NeedsDatabase() && i.servers.Postgres == "":
		return errNoDatabase
	case i.Role == RoleWork && i.profile.Effect.Via != profile.ViaIntent: // else the lead makes the calls
		if err := i.checkEffect(&i.profile.Effect); err != nil {
			return err
		}
	}
	return i.tell(report{Ready: true})
}

// start begins to connect.
func (i *instance) start(ctx context.Context, s *start) error {
	newShare := i.Options.newShare
	switch {
	case newShare != nil:
	case i.Role == RoleLoad:
		newShare = newPublishing
	default:
		newShare = newWorking
	}
	share, err := newShare(ctx, i, s)
	if err != nil {
		return err
	}
	i.share = share
	ctx, i.giveUp = context.WithCancel(ctx)
	go i.run(ctx)
	return nil
}

// direct is for orders during the run.
func (i *instance) direct(o *order) {
	if o.Clock != nil {
		i.clock.start(*o.Clock)
		_ = i.tell(report{InTime: true}) // as in serve
	}
	switch {
	case o.Begin:
		i.share.Begin()
	case o.Stop:
		i.share.Stop()
	case o.GiveUp:
		i.giveUp()
	case o.Fail != nil:
		i.share.Fail(*o.Fail)
	case o.Heal:
		i.share.Heal()
	}
}

// run does the share, and tells what comes of it.
func (i *instance) run(ctx context.Context) {
	defer close(i.over)
	working, stop := context.WithCancel(context.WithoutCancel(ctx)) // who works may have to wait until events are told
	var telling sync.WaitGroup
	telling.Go(func() { i.heard.Pass(working.Done(), func() { _ = i.tell(report{}) }) })
	telling.Go(func() { part.Every(working, heartbeat, func() { _ = i.tell(report{Status: i.status()}) }) }) // as in serve
	telling.Go(func() {
		select {
		case <-i.share.Walked():
			_ = i.tell(report{Walked: true}) // the same
		case <-working.Done():
		}
	})
	if err := i.share.Run(ctx); err != nil {
		i.Say("%v", err)
	}
	stop()
	telling.Wait()
	_ = i.tell(report{Status: i.status(), Done: i.outcome()}) // the same
}

// tell writes a report, with all events that there are.
func (i *instance) tell(r report) error {
	i.turn <- struct{}{}
	defer func() { <-i.turn }()
	taken, first := i.heard.Take(i.scratch)
	r.Events, i.scratch = taken, taken
	if len(taken) > 0 {
		r.First = i.clock.run.Offset(first)
	}
	return i.link.send(r)
}

// outcome says what the instance found about itself.
func (i *instance) outcome() *outcome {
	var res result.Result
	var f verdict.Findings
	i.usage.Report(&part.Outcome{ClosedLoad: i.profile.Load.Closed()}, &res, &f)
	return &outcome{Punctuality: i.share.Punctuality(), Findings: f.All()}
}

func (i *instance) status() *status {
	s := &status{CPU: i.usage.CPU(), WrongBy: i.clock.wrongBy()}
	i.share.Status(s)
	return s
}
