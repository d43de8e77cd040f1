package userservice

import (
	"context"
	"sync/atomic"
	"time"

	"spillway/internal/observe/commits"
	"spillway/internal/observe/completion"
	"spillway/internal/observe/deliveries"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/queues"
	"spillway/internal/observe/statements"
	"spillway/internal/observe/turns"
	"spillway/internal/postgres/decoding"
	"spillway/internal/settings"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/validate"
)

// evidence owns the observers of a started service, and knows what they can and cannot see. The atomic
// fields are set by assemble, during which a metrics scrape may already call the method observed.
type evidence struct {
	*sut.Env
	service *service
	shared  *sharedQueues
	wiring  sut.Wiring

	// At the broker.
	recorder  *deliveries.Recorder
	vhost     *queues.Vhost                      // nil if only the plan's queues are watched
	counted   atomic.Pointer[completion.Counted] // nil without proxies.counter
	followUps *followUps                         // nil outside drills and gates, and without the wire observer

	// In the database.
	commits       *commits.Observer   // nil if they are not read
	commitsUnread string              // why the server does not allow that, or ""
	turns         *turns.Log          // nil unless the writes are compared
	work          *statements.Counter // nil if the service's work is not counted

	// What became of the messages.
	watcher  atomic.Pointer[completion.Watcher]
	events   atomic.Pointer[completion.Events]  // nil without service.done.event
	effects  atomic.Pointer[completion.Effects] // nil if no effect outside PostgreSQL is counted
	outcomes *outcomeCounter                    // nil in drills
	discards validate.Discards

	resources *process.Resources // nil if the processes are not sampled

	// Read at the end of the drain, while the service still runs.
	stoppedAt time.Duration
	hold      time.Duration     // the ack wait or the visibility timeout, or 0
	bypasses  []decoding.Bypass // the ways in which the service bypassed row-level security
}

// openEvidence starts to observe the database of a service that is ready.
func openEvidence(ctx context.Context, svc *service, shared *sharedQueues) *evidence {
	ev := &evidence{Env: svc.Env, service: svc, shared: shared, recorder: deliveries.NewRecorder(svc.proxies.tap != nil)}
	ev.openWork(ctx) // first: it creates pg_stat_statements, and that commit must not count as the service's
	ev.openCommits(ctx)
	return ev
}

// assemble adds the observers to the run. Parts finish and report in the order in which they are added.
func (ev *evidence) assemble(w sut.Wiring) {
	ev.wiring = w
	vhost := ev.newVhostWatcher()
	outcomes := ev.newOutcomeCounter()
	followUps := ev.addFollowUps()
	ev.vhost = vhost
	ev.outcomes = outcomes
	ev.followUps = followUps
	ev.discards = ev.newDiscards()

	ev.addValueRecorder()
	ev.addCommits(followUps, outcomes)
	if ev.service.isProducer() {
		ev.addProducer()
	}
	effects := ev.newEffects()
	ev.effects.Store(effects)
	watcher := ev.newWatcher(effects)
	ev.watcher.Store(watcher)
	ev.addQueues(vhost, watcher)
	w.Add(watcher) // after commits, producer and queues: its last poll needs all commits, requests and parked messages
	if outcomes != nil {
		w.Add(outcomes) // after the watcher, whose report says whether the effects are known
	}
	ev.addDeliveryCounter()
	ev.addQueueConsumers()
	ev.addResources()
	ev.addDatabaseStats()
	ev.addWorkCounter() // needs the counts of commits and publishes
	if ev.expectsPromptEffects() {
		w.Add(&firstMessages{Env: ev.Env, service: ev.service, evidence: ev})
	}
}

// newWatcher returns the part that learns which messages the service has handled. It sends its events to the parts
// that were added so far. effects may be nil.
func (ev *evidence) newWatcher(effects *completion.Effects) *completion.Watcher {
	w := &ev.wiring
	c := completion.WatcherConfig{Done: ev.doneSource(effects), Effects: effects, Commits: ev.commits, Base: w.Clock, Observer: w.Observer(), Plan: ev.Plan, SetDepths: w.Messages.SetDepths}
	c.Classes = len(ev.Profile.Load.Classes)
	c.ClassOf = settings.ClassOf(&ev.Profile.Load, w.Seed)
	if ev.missingWriteFailsDrill() {
		c.AwaitsOtherWrites = func(seq int64) bool { return !w.Load().IsBad(seq) }
	}
	if ev.service.isProducer() { // its own commits name a request too, so a commit does not show that the event was handled
		c.Commits = nil
	}
	fullLedger, hasLedger := w.Messages.(*ledger.Ledger) // an unobserved run only counts its messages
	if hasLedger && ev.service.proxies.tapNamesDeliveries() {
		c.SettledByService = fullLedger.SettledByService
	}
	watcher := completion.NewWatcher(c)
	if hasLedger {
		fullLedger.SetPoller(watcher.Polled)
	}
	return watcher
}

// missingWriteFailsDrill reports whether the run is a drill with a fault, whose writes are compared, and whose service
// gave every message an effect under steady load.
func (ev *evidence) missingWriteFailsDrill() bool {
	p := ev.WritePairing
	isCompared := p != nil && p.References != nil
	return isCompared && !p.Refuses && len(ev.Profile.Faults) > 0
}

// addQueues adds the part that polls the queues, and passes their depths and the parked messages to watcher.
func (ev *evidence) addQueues(vhost *queues.Vhost, watcher *completion.Watcher) {
	if ev.Profile.EndsAtQueue() {
		return
	}
	ev.wiring.Add(queues.New(queues.Config{
		Run: ev.RunID, Plan: ev.Plan, Base: ev.wiring.Clock, Observer: watcher.Parking(), SetDepths: watcher.SetDepths, Stats: ev.Namespace, Vhost: vhost,
		Peek: ev.shared.peekFunc(), ParkedBefore: ev.shared.initialReady[ev.Plan.Parking],
	}))
}

// addDeliveryCounter adds the part that reports the deliveries that proxies.counter counts on a broker other than RabbitMQ.
func (ev *evidence) addDeliveryCounter() {
	if w := &ev.wiring; ev.service.proxies.counter != nil {
		ev.counted.Store(completion.NewCounted(completion.CountedConfig{Counter: ev.service.proxies.counter, Base: w.Clock, Counts: w.Messages.Counts, Observer: w.Observer()}))
		w.Add(ev.counted.Load())
	}
}

// addDatabaseStats adds the part that exports the statistics of the run's own database. They are only
// metrics, so the run goes on without them.
func (ev *evidence) addDatabaseStats() {
	hasOwnDatabase := ev.service.db != nil && !ev.Plan.InUse
	if !hasOwnDatabase || ev.Unobserved || !sut.UsesDatabase(ev.Profile) {
		return
	}
	stats, err := ev.wiring.Monitor.NewDatabaseStats(ev.service.db.DB)
	if err != nil {
		ev.Logf("database: no metrics: %v", err)
		return
	}
	ev.wiring.Add(stats)
}

// openWork starts to count the work, such as SQL statements, of a service that the run started. The work of a service
// that was already running cannot be told from that of other clients.
func (ev *evidence) openWork(ctx context.Context) {
	if ev.Plan.InUse || ev.Unobserved {
		return
	}
	c := statements.Config{Load: &ev.Profile.Load, Commits: func() int64 { return ev.commits.Count() }, Redact: ev.Redact}
	c.MeasureIdle = ev.Counts // a gate that judges the work per message subtracts that of timers
	if ev.Profile.Service.UsesDatabase() {
		c.DB = ev.service.db.DB
	}
	ev.work = statements.Open(ctx, c)
}

// addWorkCounter adds the part that counts the work.
func (ev *evidence) addWorkCounter() {
	if ev.work != nil {
		ev.work.Clock = ev.wiring.Clock
		ev.work.Publishes = ev.recorder.Publishes
		ev.wiring.Add(ev.work)
	}
}

func (ev *evidence) view() *ledger.View { return new(ev.wiring.Messages.View(ev.wiring.Clock.Now())) }
