package run

import (
	"cmp"
	"context"
	"errors"
	"os"
	"sync"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/host"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/secret"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sys/walltime"
	"spillway/internal/validate"
)

// run is one experiment in progress. A single goroutine fills in its fields as the steps proceed.
// The parts (see lifecycle.Part) do their own synchronisation.
type run struct {
	servers         // connections and created resources
	outputDir       // where the run's files are written
	lifecycle.Facts // filled in as the run proceeds

	secrets       *secret.Set
	id            result.Run
	system        sut.System // nil until the preflight
	startedSystem sut.Started
	clock         *event.Clock
	ledger        sut.MessageLog
	phases        []result.Phase
	measured      measured
	backlog       *backlog           // nil without load.backlog
	memoryLimit   *memoryLimit       // nil without topology.memory_limit
	unhandled     validate.Unhandled // found by the audit
	cutShort      bool               // see validate.Findings.CutShort
	env           result.Environment // set by the audit
	steps         walltime.Sequence

	assembly
}

// Run executes one experiment, writes its files to o.Dir and returns its result.
//
// If it returns both a result and an error, the error wraps ErrUnsaved. An error without a result
// wraps ErrEnvironment if the run could not start, and is an internal error otherwise.
func Run(ctx context.Context, o Options) (*result.Result, error) {
	if err := adaptProfile(&o); err != nil {
		return nil, err
	}

	release, err := leaseServers(ctx, &o)
	if err != nil {
		return nil, err
	}
	defer release()

	usage := host.NewUsage()
	if serversPID := stack.OwnerPID(o.Servers.Control); serversPID != 0 {
		usage.RootPIDs = []int{os.Getpid(), serversPID}
	}

	ctx, secrets := collectSecrets(ctx, &o)
	r := &run{servers: serversOf(&o), secrets: secrets, id: identityOf(&o), assembly: assembly{usage: usage}, clock: event.NewClock()}
	r.Redact, r.DatabaseLog = secrets.Redact, r.databaseLog
	r.steps.Next(ctx, walltime.SetUp)
	defer r.steps.End()

	// This is not deferred. After a panic, a part's Close may block, and the watchdog has to stay.
	res, err := r.takeSteps(ctx)
	r.close()
	return res, err
}

// takeSteps runs the steps from the preflight to the cleanup of the servers.
func (r *run) takeSteps(ctx context.Context) (*result.Result, error) {
	if text := maskedSecretsWarning(r.Profile.MaskedKeys()).Message(); text != "" { // the service may fail before there is a result
		r.Logf("warning: %s", text)
	}
	if control := r.opts.Servers.Control; control != nil {
		r.logEnds = control.LogEnds(ctx)
	}

	if err := r.deadServerError(ctx); err != nil {
		return nil, err
	}
	if err := r.prepare(ctx); err != nil {
		r.discardDir()
		return nil, cmp.Or(r.deadServerError(ctx), err)
	}

	res, err := r.measure(ctx)
	r.steps.Next(ctx, walltime.CleanUp)
	if err != nil {
		r.discardDir()
		_ = r.clean(r.nothingOffered()) // the original error matters more
		return nil, cmp.Or(r.deadServerError(ctx), err)
	}
	return res, r.finish(ctx, res)
}

// prepare runs the steps before the workers connect. On error, it leaves nothing on the servers.
func (r *run) prepare(ctx context.Context) error {
	if err := r.preflight(ctx); err != nil {
		return err
	}
	if err := r.awaitInstances(ctx); err != nil {
		return err
	}
	if err := r.provision(ctx); err != nil {
		return err
	}

	r.steps.Next(ctx, walltime.Start)
	var err error
	if r.startedSystem, err = r.system.Start(ctx, r.dir); err != nil { // before verifyInstances: a service may declare the queue that the instances look for
		return errors.Join(err, r.remove())
	}
	if err := r.verifyInstances(ctx); err != nil {
		return errors.Join(err, r.remove())
	}
	if err := r.assemble(); err != nil {
		return errors.Join(err, r.remove())
	}

	if err := r.prepareBacklog(ctx); err != nil {
		return errors.Join(err, r.remove())
	}
	if err := r.addMemoryLimit(ctx); err != nil {
		return errors.Join(err, r.remove())
	}
	return nil
}

// measure runs the steps from connecting the workers to the verdict.
func (r *run) measure(ctx context.Context) (*result.Result, error) {
	if err := r.execute(ctx); err != nil {
		return nil, err
	}
	if r.Interrupted && r.nothingOffered() {
		return nil, sut.Errorf("interrupted before the first message")
	}

	r.steps.Next(ctx, walltime.Audit)
	r.audit()
	r.memoryLimit.restore()
	r.serverExits.poll(ctx, &r.servers)
	r.History = r.system.History(&r.Facts)

	res, err := r.result()
	if err == nil && r.opts.Judged != nil {
		r.opts.Judged(context.WithoutCancel(ctx), res, r.leftovers())
	}
	return res, err
}

// finish saves the result while it cleans up the servers.
func (r *run) finish(ctx context.Context, res *result.Result) error {
	r.monitor.ShowVerdict(res)
	var background sync.WaitGroup
	background.Go(func() {
		if err := r.clean(isUnremarkable(res)); err != nil {
			r.Logf("clean up: %v", err)
		}
	})

	err := r.save(ctx, res)
	background.Wait()
	return err
}

// isUnremarkable reports whether a run has left nothing on the servers that is worth a look.
func isUnremarkable(res *result.Result) bool {
	return res.Verdict == result.Pass || (res.Verdict == result.Interrupted && describe.FirstError(res) == "")
}

// close releases the run's resources in this process. It is safe to call at any step.
func (r *run) close() {
	for _, p := range r.parts {
		p.Close()
	}
	if r.system != nil {
		r.system.Close()
	}
	r.servers.close()
	r.recordFiles()
	r.lock.Unlock()
}
