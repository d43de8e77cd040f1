package experiment

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"spillway/internal/experiment/cleanup"
	"spillway/internal/experiment/service"
	"spillway/internal/measure/ledger"
	"spillway/internal/profile"
	"spillway/internal/result/verdict"
)

// userService implements the methods of system that startedService and runningService share.
type userService struct{}

// partAddersWith returns the functions that add the parts of a run with a user's service. vhost returns
// the watcher of all queues in the virtual host, or nil to watch only the queues in the plan.
func (userService) partAddersWith(r *run, vhost func() *service.Vhost) []func() error {
	addService := func() error { return r.addService(vhost()) }
	return []func() error{r.addMonitor, r.addFaults, r.addTraces, r.addJournal, r.addDiagnosis, addService, r.addLoad, r.addVersions}
}

// unseenFor returns the lag of the broker's count of unacked messages.
func (userService) unseenFor(*run) time.Duration { return service.StatisticsLag }

func (userService) gaps(r *run) ledger.Gaps {
	gaps := ledger.NoHandlers | ledger.NoInternals
	if r.tap == nil || r.opts.Unobserved || r.wireIncomplete() != "" {
		gaps |= ledger.NoDeliveries | ledger.NoAcks
	}
	if r.opts.Profile.Service.Unchecked() {
		gaps |= ledger.NoEffects
	}
	return gaps
}

func (userService) pollsForResults() bool { return true }

// connections returns 0, because the service is ready before the parts are created.
func (userService) connections(*run) int { return 0 }

// serve never sets r.workersExited, because consumers outside the run's control may still drain the
// queues.
func (userService) serve(hardStopCtx context.Context, r *run) error {
	return r.workers.Run(hardStopCtx)
}

// readDatabase only waits until the database responds. The profile's queries are run afterwards, by
// the Audit method of service.Watcher.
func (userService) readDatabase(ctx context.Context, r *run, truth *ledger.Truth) {
	if err := r.awaitDatabase(ctx); err != nil && !errors.Is(err, errNoDatabase) {
		truth.UnreadDatabase(err.Error())
	}
}

func (userService) history(r *run) *ledger.History {
	if r.opts.Unobserved {
		return nil
	}
	return r.watcher.Load().History(&r.Outcome)
}

// startedService is a user's service whose processes, namespace and database belong to the run.
type startedService struct{ userService }

func (startedService) openDatabase(ctx context.Context, srv *servers) (database, error) {
	name := schemaPrefix + srv.opts.RunID
	srv.databaseResource = cleanup.Resource{Database: name}
	return srv.openServiceDatabase(ctx, name)
}

func (startedService) makePlan(ctx context.Context, r *run) error { return r.planStartedService(ctx) }

func (startedService) start(ctx context.Context, r *run) error {
	c, err := r.serviceConfig()
	if err != nil {
		return err
	}
	if err := r.configureProcesses(&c); err != nil {
		return err
	}
	if err := r.runSetupCommand(ctx, c.Env); err != nil {
		return err
	}
	r.logf("service: starting %d of %s", c.Count, filepath.Base(c.Command[0]))
	r.service, err = r.startAndCheck(ctx, c)
	return err
}

func (s startedService) partAdders(r *run) []func() error {
	return s.partAddersWith(r, r.newVhostWatcher)
}

func (startedService) drainer(r *run) *drainer {
	d := r.newDrainer()
	if vhost := r.vhostWatcher(); vhost != nil {
		d.ready = func(ctx context.Context) (int, error) { return r.pendingIn(ctx, vhost) }
		d.parked = func(ctx context.Context) int { return r.parkedIn(ctx, vhost) }
	}
	return d
}

func (startedService) readQueues(ctx context.Context, r *run, truth *ledger.Truth) {
	if vhost := r.vhostWatcher(); vhost != nil {
		r.readVhost(ctx, vhost, truth)
		return
	}
	r.readBroker(ctx, truth)
}

func (startedService) warn(*run, *verdict.Findings) {}

// runningService is a user's service that is already running. Its queues and database are shared,
// so the run does not modify them.
type runningService struct{ userService }

func (runningService) openDatabase(ctx context.Context, srv *servers) (database, error) {
	return srv.openDatabaseInUse(ctx)
}

func (runningService) makePlan(ctx context.Context, r *run) (err error) {
	r.plan, err = r.planInUse(ctx, r.serviceQueuePath())
	return err
}

func (runningService) start(ctx context.Context, r *run) error {
	c, err := r.serviceConfig()
	if err != nil {
		return err
	}
	r.logf("service: already running, consuming %s", profile.Printable(r.opts.Profile.Service.Queue))
	r.service, err = r.startAndCheck(ctx, c)
	return err
}

// partAdders has only the plan's queues watched, because the virtual host is shared.
func (s runningService) partAdders(r *run) []func() error {
	return s.partAddersWith(r, func() *service.Vhost { return nil })
}

func (runningService) drainer(r *run) *drainer {
	d := r.newDrainer()
	d.shared = true
	return d
}

func (runningService) readQueues(ctx context.Context, r *run, truth *ledger.Truth) {
	r.readInUse(ctx, truth)
}

func (runningService) warn(r *run, f *verdict.Findings) { r.warnInUse(f) }
