package experiment

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"spillway/internal/event"
	"spillway/internal/experiment/host"
	"spillway/internal/experiment/part"
	"spillway/internal/input/secret"
	"spillway/internal/result"
	"spillway/internal/stack"
)

// run is one experiment under way. Its fields are filled from top to bottom as the protocol goes on, by one goroutine;
// the parts below them synchronise themselves.
type run struct {
	servers      // connections, and what was made there
	folder       // where its files go
	part.Outcome // what came of it, as far as it is known

	secrets  *secret.Set
	id       result.Run
	before   before
	base     *event.Clock
	ledger   messageLog
	phases   []result.Phase
	measured measured
	backlog  *backlog           // nil without load.backlog
	on       result.Environment // what it ran on, from the audit on

	assembly
}

// Run carries out one experiment and returns its result, which is also written to the run's folder. An error with a result wraps
// ErrUnsaved: not all of it could be written. Without one it wraps ErrEnvironment when nothing could be started, and is internal otherwise.
func Run(ctx context.Context, o Options) (*result.Result, error) {
	usage := host.Begin()
	if holder := stack.Holder(o.Servers.Control); holder != 0 {
		usage.Heads = []int{os.Getpid(), holder}
	}
	ctx, secrets := collectSecrets(ctx, &o)
	r := &run{servers: servers{o: &o}, secrets: secrets, id: identityOf(&o), assembly: assembly{usage: usage}, base: event.NewClock()}
	defer r.close()
	if text := r.maskedSecrets(); text != "" { // the service may fail before there is a result
		r.say("warning: %s", text)
	}
	if o.Servers.Control != nil {
		r.logEnds = o.Servers.Control.LogEnds(ctx)
	}
	if err := r.prepare(ctx); err != nil {
		r.unmakeDir()
		return nil, err
	}
	res, err := r.measure(ctx)
	if err != nil {
		r.unmakeDir()
		_ = r.clean(r.nothingOffered()) // the error that matters is why there is no result
		return nil, err
	}
	return res, r.finish(res)
}

// prepare is the protocol up to the first connection of a worker. After an error nothing is left on the servers.
func (r *run) prepare(ctx context.Context) error {
	if err := r.preflight(ctx); err != nil {
		return err
	}
	if err := r.meet(ctx); err != nil {
		return err
	}
	if err := r.provision(ctx); err != nil {
		return err
	}
	if err := r.system().start(ctx, r); err != nil { // first, since it may declare the queue that instances look for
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
	return nil
}

// measure is the protocol from the first connection of a worker to the verdict.
func (r *run) measure(ctx context.Context) (*result.Result, error) {
	if err := r.carryOut(ctx); err != nil {
		return nil, err
	}
	if r.Interrupted && r.nothingOffered() {
		return nil, environment("interrupted before the first message")
	}
	r.audit()
	r.History = r.system().history(r)
	res, err := r.result()
	if err == nil && r.o.Judged != nil {
		r.o.Judged(context.WithoutCancel(ctx), res, r.left())
	}
	return res, err
}

// finish saves the result. Meanwhile what the run made on the servers is removed.
func (r *run) finish(res *result.Result) error {
	r.monitor.ShowVerdict(res)
	passed := res.Verdict == result.Pass
	var aside sync.WaitGroup
	aside.Go(func() {
		if err := r.clean(passed); err != nil {
			r.say("clean up: %v", err)
		}
	})
	err := r.save(res)
	aside.Wait()
	return err
}

// environmentError marks an error as ErrEnvironment without a word more: its text is one sentence for a person.
type environmentError struct{ error }

func (e environmentError) Unwrap() []error { return []error{ErrEnvironment, e.error} }

func environment(format string, args ...any) error {
	return environmentError{fmt.Errorf(format, args...)}
}

// close lets go of what the run holds in this process. It is safe at any point of the protocol.
func (r *run) close() {
	for _, p := range r.parts {
		p.Close()
	}
	r.servers.close()
}

// closeTimeout bounds each step of letting go.
const closeTimeout = 5 * time.Second
