package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/redrive"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/secret"
	"spillway/internal/sut"
	"spillway/internal/sut/builtin"
	"spillway/internal/sut/workergroup"
)

// Parking describes a parking queue (a dead-letter queue) whose messages are to be redriven: moved
// back to the work queue. The queue belongs to a run that was kept on the servers, or to any other
// topology.
type Parking struct {
	Servers Servers
	Vhost   string // "" selects the run's virtual host, or the one in the broker address
	From    string // the parking queue
	To      string // the work queue

	ToOwnQueue bool // each message returns to its own queue of topology.queues, of which To is the first

	RoutingKey   string            // replaces the original key of every message; "" keeps the original
	DropUserID   bool              // removes the property user_id
	AllowDiscard bool              // see admin.RouteOptions
	Warn         func(text string) // receives warnings; nil discards them

	// Set only for a kept run.
	Profile *profile.Profile
	RunID   string
	Seed    uint64
	Version string
	plan    *topology.Plan
}

// ErrNotRedrivable is returned for a run that cannot be redriven from its results directory.
var ErrNotRedrivable = errors.New("the run cannot be redriven")

// ParkingOf returns the parking queue of a kept run.
func ParkingOf(p *profile.Profile, runID, brokerVersion string, seed uint64, s Servers) (Parking, error) {
	if p.Service.Configured() {
		return Parking{}, fmt.Errorf("%w from its results directory, because its queues belong to your service; use --vhost %s --from %s --to %s instead",
			ErrNotRedrivable, admin.ScopeOf(runID), profile.Printable(cmp.Or(p.Service.Parking, "PARKING-QUEUE")), profile.Printable(p.Service.Queue))
	}

	srv := &servers{Env: envOf(&Options{Profile: p, RunID: runID, Servers: s})}
	b, err := srv.openBroker()
	if err != nil {
		return Parking{}, err
	}
	defer b.Close()

	plan, err := b.Plan(brokerVersion, srv.TopologySettings())
	if err != nil {
		return Parking{}, fmt.Errorf("topology: %w", err)
	}
	if p.Sharded() {
		return Parking{}, fmt.Errorf("%w: the work queue of run %s is sharded by order, and a redrive would put every message into the first shard", ErrNotRedrivable, runID)
	}
	return Parking{Servers: s, From: plan.Parking, To: plan.Work, Profile: p, RunID: runID, Seed: seed, plan: plan, ToOwnQueue: len(plan.Shards) > 0}, nil
}

// attach connects to the broker and returns the namespace of the queues. Close the namespace before
// the broker.
func (p *Parking) attach(ctx context.Context) (admin.Namespace, admin.Broker, error) {
	effective := p.Profile
	if effective == nil {
		effective = &profile.Profile{}
	}

	srv := &servers{Env: envOf(&Options{Profile: effective, RunID: p.RunID, Servers: p.Servers})}
	switch { // log in to the queues' virtual host: the user may lack access to the one in the address
	case p.Vhost != "":
		srv.BrokerAddress.Scope = p.Vhost
	case effective.Topology.Isolation == topology.IsolationVhost:
		srv.BrokerAddress.Scope = admin.ScopeOf(p.RunID)
	}

	b, err := srv.openBroker()
	if err != nil {
		return nil, nil, err
	}

	if _, _, err := b.ServerInfo(ctx); err != nil {
		b.Close()
		return nil, nil, sut.Errorf("broker: %w", err)
	}
	return b.Attach(""), b, nil
}

// Processed counts how the workers handled the messages after a redrive.
type Processed struct {
	Applied    int64 `json:"applied"`
	Refused    int64 `json:"refused"`
	Duplicates int64 `json:"duplicates"`
	Retried    int64 `json:"retried"`
	Parked     int64 `json:"parked"`
}

// Redrive moves parked messages back; see redrive.Run. If withWorkers is set, the workers of the
// run's profile process them concurrently, until the work queue and the retry tiers are empty and
// nothing is unacked.
func (p *Parking) Redrive(ctx context.Context, o redrive.Options, withWorkers bool) (sum redrive.Summary, done Processed, err error) {
	if withWorkers {
		if err := p.checkEffect(); err != nil {
			return sum, done, err
		}
	}

	namespace, b, err := p.attach(ctx)
	if err != nil {
		return redrive.Summary{}, Processed{}, err
	}
	defer b.Close()
	defer namespace.Close()

	o.Driver, o.From, o.To, o.DiedAt, o.Ready = namespace.Driver(0), p.From, p.To, namespace.DiedAt, sut.ReadyIn(namespace, p.From)
	o.Header = namespace.Header
	o.CountByReceiving = countIn(namespace, p.From)

	parking, err := namespace.Depth(ctx, p.From)
	if err != nil {
		return redrive.Summary{}, Processed{}, sut.Errorf("broker: %w", err)
	}

	if err := namespace.CheckRead(ctx, p.From); err != nil {
		return redrive.Summary{}, Processed{}, sut.Errorf("nothing was read: %w", err)
	}

	defer func() {
		sum.OtherConsumers = parking.Consumers
		receivedTooFew := o.CountByReceiving != nil && int64(parking.Ready) > sum.Parked
		if err == nil && receivedTooFew && p.Warn != nil {
			p.Warn(fmt.Sprintf("only %d parked messages could be received, but the broker estimates %d: its count is stale, or another consumer holds the rest; "+
				"try again in a minute", sum.Parked, parking.Ready))
		}
	}()

	if o.DryRun && !o.Remove {
		if _, err := namespace.Depth(ctx, p.To); errors.Is(err, admin.ErrNotFound) {
			return redrive.Summary{}, Processed{}, sut.Errorf("broker: a redrive would move nothing: %w", err)
		}
	}

	closeRoute, err := p.route(ctx, &o, namespace)
	if err != nil {
		return redrive.Summary{}, Processed{}, err
	}
	defer func() { err = errors.Join(err, closeRoute()) }()

	if !withWorkers {
		sum, err = redrive.Run(ctx, o)
		return sum, done, err
	}
	return p.redriveAndWork(ctx, o, namespace)
}

// countIn returns a function that counts a queue's messages by receiving them. It returns nil if
// the broker's own count is exact.
func countIn(namespace admin.Namespace, queue string) func(context.Context) (int, error) {
	if _, approximate := namespace.(admin.Approximate); !approximate {
		return nil
	}
	return func(ctx context.Context) (int, error) {
		contents, err := namespace.Read(ctx, []string{queue}, func(map[string][]admin.Stored) bool { return false })
		return len(contents.Found[queue]), err
	}
}

// checkEffect rejects an effect whose secret was masked when the profile was saved, because its
// calls would fail and park the messages again.
func (p *Parking) checkEffect() error {
	for _, key := range p.Profile.MaskedKeys() {
		if strings.HasPrefix(key, "effect.") {
			return sut.Errorf("--work: %s has %s in place of a secret, so nothing was moved; write the value into the run's %s, or omit --work",
				key, secret.Placeholder, result.FileProfile)
		}
	}
	return nil
}

// routeCloseTimeout bounds the removal of what a route has declared, even after an interrupt.
const routeCloseTimeout = 10 * time.Second

// route sets o.Prepare, which addresses each message to the work queue, if the broker needs that.
// It returns the function that cleans up after the redrive.
func (p *Parking) route(ctx context.Context, o *redrive.Options, namespace admin.Namespace) (closeRoute func() error, err error) {
	redriver, ok := namespace.(admin.Redriver)
	if !ok && (p.RoutingKey != "" || p.DropUserID) {
		return nil, sut.Errorf("--routing-key and --drop-user-id are only supported for RabbitMQ; omit them")
	}
	if !ok || o.Remove {
		return func() error { return nil }, nil
	}

	var toOwn func(context.Context, *broker.Delivery, *broker.Message) error
	if p.ToOwnQueue {
		if p.RoutingKey != "" || p.DropUserID {
			return nil, sut.Errorf("the run has several work queues, so --routing-key and --drop-user-id need --to")
		}
		toOwn = toOwnQueue(p.Profile, p.plan, p.RunID, p.Seed)
	}

	routes := map[string]admin.Route{} // by queue; owned by the goroutine of the redrive
	o.Prepare = func(ctx context.Context, d *broker.Delivery, m *broker.Message) error {
		if toOwn != nil {
			_ = toOwn(ctx, d, m) // it only sets the routing key
		}
		queue := m.RoutingKey
		if routes[queue] == nil {
			routes[queue] = redriver.RedriveRoute(p.routeOptions(queue, o.DryRun))
		}
		return routes[queue].Prepare(ctx, d, m)
	}
	o.Rewind = func() {
		for _, route := range routes {
			route.Rewind()
		}
	}

	return func() (err error) {
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), routeCloseTimeout)
		defer cancel()
		for _, route := range routes {
			err = errors.Join(err, route.Close(closing))
		}
		return err
	}, nil
}

func (p *Parking) routeOptions(queue string, dryRun bool) admin.RouteOptions {
	key := p.RoutingKey
	if p.plan != nil && slices.Contains(p.plan.WorkQueues(), queue) { // the plan's dead-letter-routing-key has replaced the original key
		key = cmp.Or(key, queue)
	}
	return admin.RouteOptions{To: queue, RoutingKey: key, DropUserID: p.DropUserID, AllowDiscard: p.AllowDiscard, DryRun: dryRun, Warn: p.Warn}
}

func (p *Parking) redriveAndWork(ctx context.Context, o redrive.Options, namespace admin.Namespace) (sum redrive.Summary, done Processed, err error) {
	db, err := postgres.Open(ctx, postgres.Config{
		URI: p.Servers.Postgres, Schema: sut.SchemaPrefix + p.RunID, MaxConns: p.Profile.HandlerConnections() + 1, ApplicationName: "spillway-redrive",
	})
	if err != nil {
		return sum, done, sut.Errorf("database: %w", err)
	}
	defer db.Close()

	clock := event.NewClock()
	messageLog := ledger.New(p.plan.TierNames(), 0, p.plan.MaxRedeliveryDelay())
	env := &sut.Env{Profile: p.Profile, RunID: p.RunID, Version: p.Version, Plan: p.plan, Namespace: namespace}

	spec := builtin.WorkerConfig(env, p.Seed, "") // the simulated service has ended with its run
	service, err := workergroup.NewService(&spec, workergroup.Deps{
		Base: clock, Driver: o.Driver, Pool: db.Pool(), Observer: messageLog, Links: event.NopConnObserver{}, Breakers: event.Breakers{},
	})
	if err != nil {
		return sum, done, err
	}

	hardStopCtx, hardStop := context.WithCancel(context.WithoutCancel(ctx))
	defer hardStop()

	var group errgroup.Group
	group.Go(func() error { return service.Run(hardStopCtx) })
	o.BeforeMove = func(d *broker.Delivery) {
		registerRedriven(messageLog, envelope.Sequence(p.RunID, &d.Headers, d.MessageID), clock.Now())
	}

	sum, err = redrive.Run(ctx, o)
	d := &drainer{now: clock.Now, messageLog: messageLog, progressAt: clock.Now(), workersExited: new(atomic.Bool), ready: env.ReadyInPlan}
	if status, _ := d.await(ctx); status == ledger.Draining {
		err = errors.Join(err, context.Cause(ctx))
	}

	service.Stop()
	timer := time.AfterFunc(stopTimeout, hardStop)
	defer timer.Stop()

	err = errors.Join(err, group.Wait())
	return sum, processedOf(messageLog.Counts()), err
}

// registerRedriven registers a redriven message of an earlier run in a new ledger.
func registerRedriven(messageLog *ledger.Ledger, seq int64, at time.Duration) {
	messageLog.Arrived(event.Arrival{Seq: seq, Scheduled: at})
	messageLog.Settled(event.Settled{Seq: seq, Sent: at, At: at, Outcome: broker.Confirmed, Final: true})
}

func processedOf(c ledger.Counts) Processed {
	return Processed{Applied: c.Applied, Refused: c.Refused, Duplicates: c.Duplicates, Retried: c.Retried, Parked: c.Parked}
}
