// Package load is the part of a run that offers its messages: the schedule, the publishers or the tables before them, and files of recorded arrivals.
package load

import (
	"context"
	"fmt"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/measure/latency"
	"spillway/internal/measure/ledger"
	"spillway/internal/measure/metrics"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
	"spillway/internal/sys/rawio"
	"spillway/loadgen"
	"spillway/loadgen/arrival"
	"spillway/loadgen/outbox"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

// Load offers the messages of a run, on a schedule or as fast as the broker takes them, and knows what became of the orders behind them.
type Load struct {
	part.None

	cfg        Config
	begin      chan struct{} // closed by Begin
	generator  generator
	filling    sync.WaitGroup // the publishers of the backlog
	messages   publish.Messages
	orders     *publish.Factory // what the messages are about, and which are bad
	truth      *ledger.Truth    // what the audit found
	observer   event.LoadObserver
	shape      arrival.Shape        // nil without a schedule
	lag        *latency.Recorder    // of the generator itself
	sent       *sentPerSecond       // nil without observers
	catchUps   []*publish.CatchUp   // one per sink
	publishers []*publish.Publisher // of arrivals that come straight from the schedule
	db         *postgres.DB         // the load side's own pool; nil in mode direct
	outbox     *outbox.Sink         // nil but in mode outbox
	pending    peak                 // rows of the outbox that are not confirmed yet
	unwritten  unwritten            // orders that the database refused
	published  result.Publish       // what the audit found
}

// Config is what a load needs of its run.
type Config struct {
	Profile    *profile.Profile
	Run        string
	Seed       uint64
	Share      Share     // of the publishers
	Elsewhere  Elsewhere // publishers in other processes, in place of this one's; nil for none
	Files      Files
	Base       *event.Clock
	Driver     broker.Driver
	Plan       *topology.Plan
	Postgres   func(conns int) postgres.Config                    // the run's schema, for a pool of its own
	Observers  func(own ...event.LoadObserver) event.LoadObserver // all that hear of messages, the load's own among them
	Unobserved bool
	Links      event.LinkObserver
	Latencies  *latency.Set
	Metrics    *metrics.Metrics
	Traced     int64 // one message in so many says that its trace is recorded; 0 is each
}

// generator is a load with or without a schedule; see loadgen.Generator and publish.Closed.
type generator interface {
	Run(ctx context.Context) error
	Walked() <-chan struct{}
	Stop()
}

// New makes the load side. An error about the database wraps ErrDatabase. After one nothing is left.
func New(cfg Config) (*Load, error) {
	l := &cfg.Profile.Load
	r := &Load{cfg: cfg, begin: make(chan struct{}), lag: latency.NewRecorder("pacer_lag"), published: result.Publish{Mode: cfg.Profile.Publish.Mode}}
	if cfg.Unobserved {
		r.observer = cfg.Observers()
	} else {
		r.sent = newSentPerSecond(part.LeadTime+l.Warmup, l.Duration)
		r.observer = cfg.Observers(r.sent)
	}
	var err error
	switch {
	case cfg.Elsewhere != nil:
		r.generator, err = r.newElsewhere()
	case l.BacklogOnly():
		r.generator, err = r.newIdle()
	case l.Closed():
		r.generator, err = r.newClosed()
	default:
		r.generator, err = r.newGenerator()
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Begin lets the schedule begin. It is called once, when everybody has connected and the run's clock is set.
func (r *Load) Begin() {
	close(r.begin)
	if r.cfg.Elsewhere != nil {
		r.cfg.Elsewhere.Begin()
	}
}

// Run connects, waits for Begin, and offers until the schedule is over and every message has its last outcome, or ctx ends.
func (r *Load) Run(ctx context.Context) {
	_ = r.generator.Run(ctx) // its only error is the end of ctx, and what it could not send is counted
	r.filling.Wait()
}

// Connections returns how many there are to the broker.
func (r *Load) Connections() int {
	switch p := r.cfg.Profile; {
	case p.Load.BacklogOnly():
		return 0
	case r.outbox != nil:
		return p.Publish.Outbox.Relays
	case p.Publish.Mode == modeDirect:
		return len(r.cfg.Share.publishers(p.Load.Publishers))
	default:
		return 1
	}
}

// Walked is closed when the schedule is over, or was stopped.
func (r *Load) Walked() <-chan struct{} { return r.generator.Walked() }

// Stop ends the schedule. What was offered comes to its outcome.
func (r *Load) Stop() { r.generator.Stop() }

// Shape returns the rate over time; nil without a schedule.
func (r *Load) Shape() arrival.Shape { return r.shape }

// Message returns a message as it was published when it was due, without its body.
func (r *Load) Message(seq int64, due time.Duration) (m broker.Message) {
	r.messages.Head(&m, seq, due, due)
	return m
}

// Close implements part.Part.
func (r *Load) Close() {
	if r.db != nil {
		r.db.Close()
	}
}

// newClosed makes the load that keeps every window full. It has no schedule, so there is nothing to catch up with.
func (r *Load) newClosed() (*publish.Closed, error) {
	messages, err := r.makeMessages()
	if err != nil {
		return nil, err
	}
	l := &r.cfg.Profile.Load
	cfg := publish.ClosedConfig{
		Base: r.cfg.Base, Begin: r.begin, Start: part.LeadTime, Warmup: l.Warmup, Span: l.Warmup + l.Duration,
		Instance: r.cfg.Share.Instance, Instances: r.cfg.Share.Instances,
	}
	for _, i := range r.cfg.Share.publishers(l.Publishers) {
		cfg.Publishers = append(cfg.Publishers, r.publisher(i, messages, nil, r.observer))
	}
	return publish.NewClosed(cfg), nil
}

// newGenerator makes the load on a schedule: the shape, and what takes its arrivals to the broker.
func (r *Load) newGenerator() (*loadgen.Generator, error) {
	l := &r.cfg.Profile.Load
	shape, err := settings.Shape(l, r.cfg.Files.part)
	if err != nil {
		return nil, fmt.Errorf("load.shape: %w", err)
	}
	r.shape = shape
	if l.Backlog > 0 {
		r.shape = newPostponed(shape)
	}
	cfg := loadgen.Config{
		Base: r.cfg.Base, Begin: r.begin, Start: part.LeadTime, Warmup: l.Warmup, Shape: shape, Arrivals: l.Arrivals, Seed: r.cfg.Seed, Lag: r.lag,
		Of: l.Publishers, Alarm: rawio.NewAlarm,
	}
	if cfg.Sinks, err = r.sinks(r.shape); err != nil {
		return nil, err
	}
	return loadgen.New(cfg)
}

// makeMessages makes what makes the messages: of the user's templates, where there are any, or orders.
func (r *Load) makeMessages() (publish.Messages, error) {
	factory, err := r.factory()
	if err != nil || !r.cfg.Profile.Service.Given() {
		return factory, err
	}
	own, _ := r.cfg.Files.templates(r.cfg.Profile) // they were without a problem when the profile was read
	own.Factory = factory
	r.messages = &own
	return &own, nil
}

func (r *Load) factory() (*publish.Factory, error) {
	l := &r.cfg.Profile.Load
	size, err := sizeOf(l)
	if err != nil {
		return nil, fmt.Errorf("load.sizes: %w", err)
	}
	keys, err := keysOf(l)
	if err != nil {
		return nil, fmt.Errorf("load.sku_draw: %w", err)
	}
	f := &publish.Factory{
		Base: r.cfg.Base, Run: r.cfg.Run, Seed: r.cfg.Seed, Exchange: r.cfg.Plan.Orders, Size: size, Keys: keys,
		CountMin: l.CountMin, CountMax: l.CountMax,
	}
	r.messages, r.orders, f.Traced = f, f, r.cfg.Traced
	f.Versions, f.Open, f.Reorder = l.Aggregates.Versions, l.Aggregates.Open, l.Aggregates.Reorder
	f.Schemas = publish.Schemas{V2: l.Schemas.V2, V3: l.Schemas.V3, Own: l.Schemas.V3Type == profile.SchemaTypeOwn}
	if len(r.cfg.Plan.Shards) > 0 {
		f.Key = r.cfg.Plan.Key
	}
	f.Bad = badOf(r.cfg.Profile)
	return f, nil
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

func keysOf(l *profile.Load) (keys random.Keys, err error) {
	if l.SKUDraw.Distribution == "zipf" {
		keys, err = random.ZipfKeys(l.SKUDraw.Exponent, l.SKUs)
	} else {
		keys, err = random.UniformKeys(l.SKUs)
	}
	if err != nil || l.SKUDraw.HotShare == 0 {
		return keys, err
	}
	return keys.WithHot(l.SKUDraw.HotShare)
}
