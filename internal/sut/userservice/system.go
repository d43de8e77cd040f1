// Package userservice is the system under test of a profile with a service: the user's own program, which
// the run starts, or which is already running. It connects the parts of package completion, the wire
// observer and the diagnosis.
package userservice

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/fault/injector"
	"spillway/internal/input/secret"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/commits"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/deliveries"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/queues"
	"spillway/internal/observe/stages"
	"spillway/internal/observe/statements"
	"spillway/internal/observe/turns"
	"spillway/internal/observe/wiretap"
	"spillway/internal/postgres/decoding"
	"spillway/internal/result"
	"spillway/internal/sut"
	"spillway/internal/sut/cleanup"
	"spillway/internal/sut/delays"
	"spillway/internal/sut/process"
	"spillway/internal/sut/workergroup"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// System implements sut.System. A service that the run starts gets a namespace and a database of
// its own. One that is already running (Plan.InUse) shares them, so the run does not modify them.
type System struct {
	*sut.Env

	db           *serviceDatabase // nil without a database
	setUpAt      time.Time        // when that was created
	initialReady map[string]int   // for a running service: ready messages by queue at the start
	service      *process.Service
	companions   *process.Companions
	logDir       string
	setUpLogged  int64 // bytes of PostgreSQL's log that belong to the set-up
	secrets      *secret.Set
	files        process.Files     // the rendered service.files
	port         string            // the value of {{port}}
	producer     *producer         // nil unless the load is HTTP requests
	ports        []int             // at which a service that the run starts reaches the servers
	brokerPort   int               // one of them; 0 if it is unknown
	counter      admin.Counter     // of deliveries on other brokers; nil if there is none
	pullsSeen    atomic.Int64      // see admin.Pulled
	tap          *wiretap.Proxy    // nil if the service is observed from outside
	delays       *delays.Shortener // nil without topology.time_scale
	forwarders   []*wiretap.Proxy  // at the standard ports, and in front of the fault proxies
	fronts       []injector.Front  // those and the tap
	broker       server            // behind all proxies
	database     server            // likewise

	commits       *commits.Observer   // nil if they are not read
	turns         *turns.Log          // nil unless their writes are compared
	work          *statements.Counter // nil if the service's work is not counted
	commitsUnread string              // why the server does not allow that, or ""
	bypasses      []decoding.Bypass   // set by Stopping

	wiring    sut.Wiring
	watcher   atomic.Pointer[completion.Watcher] // atomic because a metrics scrape may read it during Assemble
	vhost     *queues.Vhost                      // nil if only the plan's queues are watched
	resources *process.Resources                 // nil if the processes are not sampled
	counted   atomic.Pointer[completion.Counted]
	recorder  *deliveries.Recorder
	hold      time.Duration                     // the ack wait or the visibility timeout when the service was stopped, or 0
	suspicion string                            // the code of the finding that no message was seen to take effect, or ""; set by the audit
	values    atomic.Pointer[valueKeeper]       // nil unless a gate compares them
	stoppedAt time.Duration                     // when the drain ended
	overdue   map[int64]bool                    // see validate.Stored.Doubt
	events    atomic.Pointer[completion.Events] // nil without service.done.event
	followUps atomic.Pointer[followUps]         // nil outside drills and gates, and without the wire observer
	outcomes  *outcomeCounter                   // nil in drills

	idle      *idleService // nil unless the drain has seen the service idle; see waits.go
	drainedAt time.Time

	sources
	effects atomic.Pointer[completion.Effects] // nil without sources
}

// New returns the system.
func New(env *sut.Env) *System { return &System{Env: env} }

// OpenDatabase implements sut.System.
func (u *System) OpenDatabase(ctx context.Context) (sut.Database, cleanup.Resource, error) {
	if u.Profile.ServiceAlreadyRunning() {
		db, err := u.openDatabaseInUse(ctx)
		return db, cleanup.Resource{}, err
	}
	u.setUpAt = time.Now()
	name := sut.SchemaPrefix + strings.ReplaceAll(u.RunID, "-", "_") // scripts use it without quotes
	db, err := u.openServiceDatabase(ctx, name)
	return db, cleanup.Resource{Database: name}, err
}

// MakePlan implements sut.System.
func (u *System) MakePlan(ctx context.Context) (err error) {
	if u.Profile.ServiceAlreadyRunning() {
		u.Plan, err = u.planInUse(ctx, u.serviceQueuePath())
		return err
	}
	return u.planStartedService(ctx)
}

// Start implements sut.System.
func (u *System) Start(ctx context.Context, dir string) (sut.Traits, error) {
	u.logDir = dir
	u.secrets = secret.From(ctx)
	if err := u.start(ctx, dir); err != nil {
		return sut.Traits{}, u.explainStart(err)
	}
	if u.AwaitInstances {
		u.awaitInstances(ctx)
	}
	u.openWork(ctx) // first, so that the commit of its extension is not read
	u.openCommits(ctx)
	t := sut.Traits{UnseenFor: completion.StatisticsLag, Polled: true, Tap: u.tap, Fronts: u.fronts}
	t.Service = func(name string) injector.Service { return faultTarget{u.service.Select(name), u} }
	if u.producer != nil {
		t.Requests = u.producer
		t.Producer = u.producer
	}
	t.Stages = stages.Config{UserService: true, Unreported: func() bool { return u.Profile.Unchecked() && !u.commits.MayName() && u.effects.Load() == nil }}
	t.Commits, t.CommitsUnavailable = u.commitTarget()
	t.AwaitFinished = u.serialWait()
	t.Dependency = u.dependencyTarget()
	return t, nil
}

// Assemble implements sut.System.
func (u *System) Assemble(w sut.Wiring) (sut.Consumers, error) {
	u.wiring = w
	u.recorder = deliveries.NewRecorder(u.tap != nil)
	if !u.Plan.InUse { // a running service shares its virtual host
		u.vhost = u.newVhostWatcher()
	}
	w.Add(&diagnoser{Recorder: u.recorder, system: u})
	u.addFollowUps()
	u.addValues()
	u.addCommits()
	if u.producer != nil {
		u.addProducer()
	}
	u.addWatchers()
	u.addOutcomes()
	u.addCounted()
	u.addResources()
	u.addDatabaseStats()
	u.addWork()
	u.addFirstMessages()
	c := sut.Consumers{Workers: workergroup.GroupOf(u.service), Meter: u.configureMeter, Attach: u.attachTap, Pause: u.pause, Timer: u.timer}
	c.AwaitGrace = u.service.AwaitGrace
	c.MaxQueued = u.maxQueued
	w.Add(c.Workers)
	if u.delays != nil {
		w.Add(wirePart{Observer: u.delays})
		c.Refusal = u.watchScale
	}
	u.addVersions()
	if u.vhost != nil && !u.Profile.EndsAtQueue() {
		c.Parked = u.parkedInVhost
	}
	if u.producer != nil {
		c.Recovered = u.producer.AwaitRecovery
	}
	if (!u.Profile.Unchecked() || u.commits != nil || u.effects.Load() != nil) && !u.Unobserved {
		c.Missing = u.missing
		c.IgnoresRest = u.ignoresRest
		c.LastFinished = u.watcher.Load().LastHandled
	}
	return c, nil
}

// addWatchers adds the parts that watch the service's queues and results.
func (u *System) addWatchers() {
	w := &u.wiring
	if !u.Profile.EndsAtQueue() {
		u.effects.Store(u.newEffects())
	}
	c := completion.WatcherConfig{Done: u.doneSource(), Effects: u.effects.Load(), Commits: u.commits, Base: w.Clock, Observer: w.Observer(), Plan: u.Plan, SetDepths: w.Messages.SetDepths}
	if p := u.Pairing; p != nil && p.References != nil && !p.Refuses && len(u.Profile.Faults) > 0 { // a missing write would fail the drill
		c.AwaitsRest = func(seq int64) bool { return !w.Load().IsBad(seq) }
	}
	if u.producer != nil { // the producer's commits name a request too
		c.Commits = nil
	}
	fullLedger, observed := w.Messages.(*ledger.Ledger)
	if observed && u.tap != nil && u.tapNamesDeliveries() {
		c.SettledByService = fullLedger.SettledByService
	}
	watcher := completion.NewWatcher(c)
	if observed {
		fullLedger.SetPoller(watcher.Polled)
	}
	u.watcher.Store(watcher)
	if u.Profile.EndsAtQueue() {
		w.Add(watcher)
		return
	}
	queues := queues.New(queues.Config{
		Run: u.RunID, Plan: u.Plan, Base: w.Clock, Observer: watcher.Parking(), SetDepths: watcher.SetDepths, Stats: u.Namespace, Vhost: u.vhost,
		Peek: u.peekFunc(), ParkedBefore: u.initialReady[u.Plan.Parking],
	})
	w.Add(queues, watcher) // queues must finish first, so that the watcher learns of the last parked messages
}

// wirePart is a part that only observes the wire.
type wirePart struct {
	lifecycle.None
	wiretap.Observer
}

// Observes implements sut.System.
func (u *System) Observes() (seen result.Observed) {
	seen = result.SeeMessages
	if u.seesWire() && u.tapNamesDeliveries() && !u.Unobserved {
		seen |= result.SeeDeliveries | result.SeeAcks | result.SeeUnacked
	}
	if u.countsDeliveries() {
		seen |= result.SeeDeliveries
	}
	if !u.unchecked() {
		seen |= result.SeeEffects
	}
	if u.seesDuplicates() {
		seen |= result.SeeDuplicates
	}
	return seen
}

// Pending implements sut.System. Messages that may belong to another producer, or may be the
// service's output events, count only up to the number of the run's unresolved messages.
func (u *System) Pending(ctx context.Context) (int, error) {
	if u.Profile.EndsAtQueue() {
		return 0, nil
	}
	u.watcher.Load().PollSoon() // the drain waits for the last results
	if u.vhost != nil {
		onPath, others, err := u.vhost.Pending(ctx)
		return onPath + min(others, u.view().Unresolved()), err
	}
	ready, err := u.ReadyInPlan(ctx)
	if u.Plan.InUse {
		ready = min(ready, u.view().Backlog)
	}
	return ready, err
}

func (u *System) view() *ledger.View { return new(u.wiring.Messages.View(u.wiring.Clock.Now())) }

// Stopping implements sut.System. It gives a drained service time to ack, and then records the
// state of its consumers for the diagnosis.
func (u *System) Stopping(ctx context.Context, facts *lifecycle.Facts) {
	u.stoppedAt = u.wiring.Clock.Now()
	u.drainedAt = time.Now()
	u.awaitLateWork(ctx, facts)
	if u.Plan.InUse {
		return
	}
	if u.vhost != nil { // count the queues now, because some disappear when the service stops
		polling, cancel := context.WithTimeout(ctx, sut.StepTimeout)
		defer cancel()
		_, _ = u.vhost.Poll(polling, 0) // the audit reports an unresponsive broker
		u.vhost.Stopping()
	}
	if facts.Drained {
		u.awaitAcks(ctx)
	}
	u.followUps.Load().await(ctx, facts)
	u.outcomes.await(ctx, facts)
	u.awaitQuiet(ctx, facts)
	u.readHold(ctx)
	if u.work != nil {
		u.work.Stopping(ctx, facts, u.wiring.Messages.Counts().Offered)
	}
	u.readRowSecurity(ctx)
	if u.resources != nil {
		u.resources.Sample()
	}
	u.learnIgnoring(facts)
	u.followUps.Load().stopping()
	u.recorder.Stopping(time.Now(), result.AckGrace)
}

// ReadDatabase implements sut.System. It only waits until the database responds. The profile's
// queries are run afterwards, by the Audit method of completion.Watcher.
func (u *System) ReadDatabase(ctx context.Context, _ *lifecycle.Facts, truth *account.Truth) {
	if err := u.AwaitDatabase(ctx); err != nil && !errors.Is(err, sut.ErrNoDatabase) {
		truth.UnreadDatabase(err.Error())
	}
}

// ReadQueues implements sut.System.
func (u *System) ReadQueues(ctx context.Context, facts *lifecycle.Facts, truth *account.Truth) {
	switch {
	case u.Plan.InUse:
		u.readInUse(ctx, facts, truth)
	case u.Profile.EndsAtQueue():
		u.readEvents(ctx, truth)
	case u.vhost != nil:
		u.markQuiescent(facts)
		u.readVhost(ctx, u.vhost, truth)
	default:
		u.setOutputs()
		u.ReadPlanQueues(ctx, &u.wiring, truth)
	}
	if u.producer != nil {
		u.producer.Reconcile(facts, truth, u.seesWire())
	}
	u.doubtLosses(facts, truth)
	u.markLate(truth)
	u.release() // Reconcile may start a nested run
	if u.commits != nil {
		u.commits.Reconcile(facts, truth)
	}
	u.watcher.Load().Reconcile(truth)
	validate.AllowDiscarded(u.Profile, u.wiring.Messages.Counts().Offered, u.wiring.Load().IsBad, truth)
	u.followUps.Load().reconcile(facts, truth)
	u.outcomes.reconcile(facts, truth)
}

// History implements sut.System.
func (u *System) History(facts *lifecycle.Facts) *lifecycle.History {
	if u.Unobserved {
		return nil
	}
	return u.watcher.Load().History(facts)
}

// Close implements sut.System.
func (u *System) Close() {
	if u.service != nil {
		u.service.Close()
	}
	u.companions.Close()
	u.redactLogs()
	u.sources.close()
	u.release()
	if u.commits != nil {
		u.commits.Close()
	}
	if u.tap != nil {
		u.tap.Close()
	}
	if u.counter != nil {
		u.counter.Close()
	}
}
