// Package traffic is the part of a run that offers its messages. It builds the schedule and the
// publishers or outbox writers, and reads the files that a profile refers to.
//
// A new publish mode is a loadgen.Sink with a case in sinks.go. What differs between the types of
// message.versions is in versions.go here, in package profile and in package drill.
package traffic

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/metrics"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
	"spillway/internal/sys/rawio"
	"spillway/internal/validate/account"
	"spillway/loadgen"
	"spillway/loadgen/arrival"
	"spillway/loadgen/outbox"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

// Load offers the messages of a run, on a schedule or as fast as the broker accepts them, and
// audits the order rows that were written with them.
type Load struct {
	lifecycle.None

	cfg          Config
	begin        chan struct{} // closed by Begin
	generator    generator
	stopWaiting  func()         // ends Config.AwaitFinished; nil without that
	prefill      sync.WaitGroup // the publishers of the backlog
	messages     publish.Messages
	orderFactory *publish.Factory // knows the order that each message is about, and which messages are invalid
	truth        *account.Truth   // what the audit found in the database and queues; set by Audit
	observer     event.LoadObserver
	shape        arrival.Shape        // the rate over time; nil for a load without a schedule
	lag          *latency.Recorder    // schedule lag of the generator
	sent         *sentPerSecond       // nil with Config.Unobserved
	catchUps     []*publish.CatchUp   // one per sink
	publishers   []*publish.Publisher // publishers that the schedule feeds directly
	db           *postgres.DB         // the load's own pool; nil if publish.mode is direct
	outbox       *outbox.Sink         // nil unless publish.mode is outbox
	pending      peak                 // unconfirmed outbox rows
	rejected     rejectedOrders       // orders that the database rejected
	published    result.Publish       // set by Audit
}

// Config configures a Load.
type Config struct {
	Profile     *profile.Profile
	Run         string
	Seed        uint64
	Share       Share    // selects this instance's publishers
	Remote      Remote   // publishers in other processes, used instead of local ones; optional
	Requests    Requests // replaces the publishers; nil unless the profile has a request
	Files       Files
	Base        *event.Clock // the run's clock
	Driver      broker.Driver
	Plan        *topology.Plan
	Postgres    func(conns int) postgres.Config                    // configures a separate pool on the run's schema
	Observers   func(own ...event.LoadObserver) event.LoadObserver // combines the run's observers with the load's own
	Unobserved  bool                                               // disables the load's own observers
	Links       event.LinkObserver
	Latencies   *latency.Set
	Metrics     *metrics.Metrics
	TraceEvery  int64   // one in this many messages is marked as sampled; 0 means all
	Contents    []int64 // see publish.Templates
	BacklogRate float64 // the most messages of a backlog that are published per second; 0 is no limit
	// AwaitFinished makes the load serial, and needs one publisher. It returns once the service has finished a
	// message, and reports whether the load goes on. It may be nil.
	AwaitFinished func(ctx context.Context, seq int64) bool
	// AwaitRoom makes a backlog be published during the load, instead of by Fill. It returns once a message is
	// needed, and reports whether the load goes on. It may be nil.
	AwaitRoom func(ctx context.Context, seq int64) bool
}

// generator is a load with or without a schedule; see loadgen.Generator and publish.Closed.
type generator interface {
	Run(ctx context.Context) error
	Walked() <-chan struct{} // closed when the schedule has ended or was stopped
	Stop()
}

// New builds a Load. A database error wraps ErrDatabase. On error, nothing is left open.
func New(cfg Config) (*Load, error) {
	l := &cfg.Profile.Load
	ld := &Load{cfg: cfg, begin: make(chan struct{}), lag: latency.NewRecorder("pacer_lag"), published: result.Publish{Mode: cfg.Profile.Publish.Mode}}
	if cfg.Unobserved {
		ld.observer = cfg.Observers()
	} else {
		ld.sent = newSentPerSecond(lifecycle.LeadTime+l.Warmup, l.Duration)
		ld.observer = cfg.Observers(ld.sent)
	}
	var err error
	switch {
	case cfg.Remote != nil:
		ld.generator, err = ld.newRemote()
	case l.BacklogOnly():
		ld.generator, err = ld.newIdle()
	case l.Closed():
		ld.generator, err = ld.newClosed()
	default:
		ld.generator, err = ld.newGenerator()
	}
	if err != nil {
		ld.Close()
		return nil, err
	}
	return ld, nil
}

// Begin starts the schedule. Call it once, when all clients have connected and the run's clock is
// set.
func (ld *Load) Begin() {
	close(ld.begin)
	if ld.cfg.Remote != nil {
		ld.cfg.Remote.Begin()
	}
}

// Run connects, waits for Begin, and offers messages. It returns when the schedule has ended and
// every message has its final outcome, or when ctx is done.
func (ld *Load) Run(ctx context.Context) {
	_ = ld.generator.Run(ctx) // fails only when ctx is done, and counts unsent messages
	ld.prefill.Wait()
}

// Connections returns the number of connections to the broker.
func (ld *Load) Connections() int {
	switch p := ld.cfg.Profile; {
	case p.Load.BacklogOnly(), p.SendsRequests():
		return 0
	case ld.outbox != nil:
		return p.Publish.Outbox.Relays
	case p.Publish.Mode == modeDirect:
		return len(ld.cfg.Share.publishers(p.Load.Publishers))
	default:
		return 1
	}
}

// Walked returns a channel that is closed when the schedule has ended or was stopped.
func (ld *Load) Walked() <-chan struct{} { return ld.generator.Walked() }

// Stop ends the schedule. Messages already offered still get their outcome.
func (ld *Load) Stop() {
	ld.generator.Stop()
	if ld.stopWaiting != nil {
		ld.stopWaiting()
	}
}

// Shape returns the rate over time; nil without a schedule.
func (ld *Load) Shape() arrival.Shape { return ld.shape }

// Message rebuilds message seq, without its body, as if it were published exactly when due.
func (ld *Load) Message(seq int64, due time.Duration) (m broker.Message) {
	ld.messages.Head(&m, seq, due, due)
	return m
}

// Close implements lifecycle.Part.
func (ld *Load) Close() {
	if ld.db != nil {
		ld.db.Close()
	}
}

// newClosed builds the closed-loop load, which keeps each publisher's confirm window full. It has
// no schedule, and so no catch-up policy.
func (ld *Load) newClosed() (*publish.Closed, error) {
	messages, err := ld.buildMessages()
	if err != nil {
		return nil, err
	}
	l := &ld.cfg.Profile.Load
	cfg := publish.ClosedConfig{
		Base: ld.cfg.Base, Begin: ld.begin, Start: lifecycle.LeadTime, Warmup: l.Warmup, Span: l.Warmup + l.Duration,
		Instance: ld.cfg.Share.Instance, Instances: ld.cfg.Share.Instances,
	}
	for _, i := range ld.cfg.Share.publishers(l.Publishers) {
		cfg.Publishers = append(cfg.Publishers, ld.newPublisher(i, messages, nil, ld.observer))
	}
	return publish.NewClosed(cfg), nil
}

// newGenerator builds the open-loop load: the shape (the rate over time), and the sinks that
// publish or store each message when it is due.
func (ld *Load) newGenerator() (*loadgen.Generator, error) {
	l := &ld.cfg.Profile.Load
	shape, err := ld.cfg.Files.Shape(l)
	if err != nil {
		return nil, fmt.Errorf("load.shape: %w", err)
	}
	ld.shape = shape
	if l.TotalBacklog() > 0 {
		ld.shape = newPostponed(shape)
	}
	cfg := loadgen.Config{
		Base: ld.cfg.Base, Begin: ld.begin, Start: lifecycle.LeadTime, Warmup: l.Warmup, Shape: shape, Arrivals: l.Arrivals, Seed: ld.cfg.Seed, Lag: ld.lag,
		Of: l.Publishers, Alarm: rawio.NewAlarm,
	}
	if cfg.Sinks, err = ld.sinks(ld.shape); err != nil {
		return nil, err
	}
	if ld.cfg.AwaitFinished != nil {
		ld.makeSerial(&cfg)
	}
	return loadgen.New(cfg)
}

// buildMessages builds the message source: the user's templates for a service, otherwise the
// built-in orders.
func (ld *Load) buildMessages() (publish.Messages, error) {
	factory, err := ld.newFactory()
	if err != nil || !ld.cfg.Profile.Service.Configured() {
		return factory, err
	}
	var unset []error
	templates, _ := ld.cfg.Files.templates(ld.cfg.Profile, lookUp(&unset)) // validated when the profile was read
	templates.Factory = factory
	templates.Contents = ld.cfg.Contents
	ld.messages = &templates
	return &templates, errors.Join(unset...)
}

func (ld *Load) newFactory() (*publish.Factory, error) {
	l := &ld.cfg.Profile.Load
	size, err := sizeOf(l)
	if err != nil {
		return nil, fmt.Errorf("load.sizes: %w", err)
	}
	keys, err := settings.SKUKeys(l)
	if err != nil {
		return nil, fmt.Errorf("load.sku_draw: %w", err)
	}
	f := &publish.Factory{
		Base: ld.cfg.Base, Run: ld.cfg.Run, Seed: ld.cfg.Seed, Exchange: ld.cfg.Plan.Orders, Size: size, Keys: keys,
		CountMin: l.CountMin, CountMax: l.CountMax,
	}
	ld.messages = f
	ld.orderFactory = f
	f.Traced = ld.cfg.TraceEvery
	f.Compact = l.HasCompactBodies()
	f.Versions = l.Aggregates.Versions
	f.Open = l.Aggregates.Open
	f.Reorder = l.Aggregates.Reorder
	f.Schemas = publish.Schemas{V2: l.Schemas.V2, V3: l.Schemas.V3, Own: l.Schemas.V3Type == profile.SchemaTypeOwn}
	if ld.cfg.Profile.Sharded() {
		f.Key = ld.cfg.Plan.Key
	}
	if l.HotKeyShare > 0 {
		f.HasHotKey = settings.HasHotKey(l)
	}
	f.KeySuffix = keySuffixOf(ld.cfg.Profile, ld.cfg.Seed)
	f.Bad = badKinds(ld.cfg.Profile)
	f.SpoilsOrders = len(ld.cfg.Profile.Message.Versions) > 0
	f.ClassOf = settings.ClassOf(l, ld.cfg.Seed)
	for i, c := range l.Classes {
		f.Classes = append(f.Classes, publish.Class{Name: c.Name, Priority: uint8(l.PriorityOf(i)), HasPriority: l.HasPriorities()})
	}
	return f, nil
}

// keySuffixOf returns publish.Factory.KeySuffix, which routes each message to its queue of topology.queues.
func keySuffixOf(p *profile.Profile, seed uint64) func(seq int64) string {
	queueOf := settings.QueueOf(p, seed)
	if queueOf == nil {
		return nil
	}
	var suffixes []string
	for _, name := range settings.WorkQueues(&p.Topology) {
		suffixes = append(suffixes, topology.WorkSuffix(name))
	}
	return func(seq int64) string { return suffixes[queueOf(seq)] }
}

func sizeOf(l *profile.Load) (random.Size, error) {
	s := &l.Sizes
	switch s.Distribution {
	case "uniform":
		return random.UniformSize(s.Min, s.Max)
	case "lognormal":
		return random.LognormalSize(s.Median, s.Sigma, s.Min, s.Max)
	case "list":
		list := make([]random.Weight, len(s.List))
		for i, w := range s.List {
			list[i] = random.Weight{Bytes: w.Bytes, Weight: w.Weight}
		}
		return random.WeightedSize(list)
	default:
		return random.Fixed(l.Size), nil
	}
}

// Remote controls the publishers of a run in other processes. Its methods mirror those of Load.
type Remote interface {
	// Run makes the remote publishers publish, and passes their events to observer. It returns when
	// every message has its final outcome, or some time after ctx is done.
	Run(ctx context.Context, observer event.LoadObserver) error
	// Begin starts the publishers' schedules, based on the current origin of the run's clock.
	Begin()
	// Walked returns a channel that is closed when the schedules of all publishers have ended.
	Walked() <-chan struct{}
	Stop()
	// Punctuality returns the timing of each process.
	Punctuality() []Punctuality
}

// remoteGenerator adapts a Remote to the generator interface.
type remoteGenerator struct {
	Remote
	observer event.LoadObserver
}

// Run implements generator.
func (g remoteGenerator) Run(ctx context.Context) error { return g.Remote.Run(ctx, g.observer) }

// newRemote prepares the messages and the shape, which the run needs even though other processes
// publish.
func (ld *Load) newRemote() (generator, error) {
	if _, err := ld.buildMessages(); err != nil {
		return nil, err
	}
	l := &ld.cfg.Profile.Load
	if !l.Closed() {
		shape, err := ld.cfg.Files.Shape(l)
		if err != nil {
			return nil, fmt.Errorf("load.shape: %w", err)
		}
		ld.shape = shape
	}
	return remoteGenerator{ld.cfg.Remote, ld.observer}, nil
}
