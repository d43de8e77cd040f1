package userservice

import (
	"context"
	"slices"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/secret"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/validate"
)

// service owns the processes of the user's program, and what surrounds them.
type service struct {
	*sut.Env
	db *serviceDatabase // nil without a database

	producer  *producer // nil unless the load is HTTP requests
	proxies   *proxies
	sources   *sources
	setup     *setup
	logs      *logs
	processes *process.Service // nil until they have started; Close may be called twice
}

// newService checks what can be checked before anything is started. logDir receives the logs.
func newService(env *sut.Env, db *serviceDatabase, logDir string, secrets *secret.Set) (*service, error) {
	if err := env.Files.CheckEnv(env.Profile); err != nil {
		return nil, sut.Errorf("%w", err)
	}
	port, err := stack.FreePort()
	if err != nil {
		return nil, err
	}
	svc := &service{Env: env, db: db, sources: &sources{Env: env}}
	if env.Profile.SendsRequests() {
		if svc.producer, err = newProducer(env, port); err != nil {
			return nil, err
		}
	}
	svc.proxies = &proxies{Env: env, producer: svc.producer}
	svc.setup = &setup{Env: env, db: db, proxies: svc.proxies, sources: svc.sources, port: port}
	svc.logs = &logs{Env: env, dir: logDir, secrets: secrets}
	if db != nil {
		svc.logs.dbName = db.name
	}
	return svc, nil
}

// start starts the service, unless it is already running, and waits until it is ready.
func (svc *service) start(ctx context.Context) (err error) {
	p := &svc.Profile.Service
	ln := &launcher{Env: svc.Env, db: svc.db, proxies: svc.proxies, producer: svc.producer}
	c := process.Config{Command: svc.setup.withPort(p.Command), Also: map[string][]string{}, Dir: svc.logs.dir, Checkout: svc.Checkout.In(p.Dir), Logf: svc.Logf}
	for name, command := range p.Also {
		if !slices.Contains(p.Companions, name) {
			c.Also[name] = svc.setup.withPort(command)
		}
	}
	alive := &liveness{activity: svc.proxies.activity, now: time.Now, mustPass: p.Ready != profile.ReadyConsumers}
	if alive.check, err = ln.readiness(alive); err != nil {
		return err
	}
	c.Ready = alive.ready
	c.Started = alive.started
	c.Exited = alive.exited
	c.AwaitOpenPolls = svc.proxies.awaitOpenPolls
	if svc.Plan.InUse {
		svc.Stepf("service: already running, consuming %s", profile.Printable(p.Queue))
	} else if err := svc.setup.prepareStart(ctx, &c); err != nil {
		return ln.explainRefusal(err)
	}
	svc.logs.skipSetUpErrors()
	if svc.processes, err = ln.startInVhost(ctx, c); err != nil {
		return ln.explainRefusal(err)
	}
	svc.logs.skipSetUpErrors() // the service may have run its own migrations
	if err = svc.proxies.shortenDelays(ctx); err == nil {
		err = svc.sources.checkCommand(ctx, &c)
	}
	if err != nil {
		svc.processes.Close()
	}
	return err
}

// pause stops the service, which has declared its queues and tables by this point.
func (svc *service) pause(ctx context.Context) (func(context.Context) error, error) {
	svc.Stepf("backlog: stopping the service")
	resume := svc.processes.Pause(ctx)
	if _, err := svc.Namespace.Depth(ctx, svc.Plan.Work); err != nil && ctx.Err() == nil {
		return nil, sut.Errorf("load.backlog: queue %q disappeared when the service stopped: %w; declare it durable and without auto-delete", svc.Plan.Work, err)
	}
	if err := svc.removeMembers(ctx); err != nil && ctx.Err() == nil {
		return nil, sut.Errorf("load.backlog: the stopped service may still hold its partitions: %w; check that the broker's login may read its groups", err)
	}
	return func(ctx context.Context) error {
		resume()
		return svc.processes.AwaitResumed(ctx)
	}, nil
}

// removeMembers removes the stopped consumers from their Kafka groups. One that did not close, or is a static
// member, would pass the readiness check, and keep its successor waiting for session.timeout.ms, by default 45 s.
func (svc *service) removeMembers(ctx context.Context) error {
	groups, ok := svc.Namespace.(admin.Grouped)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sut.StepTimeout)
	defer cancel()
	return groups.RemoveMembers(ctx)
}

// crashesWithoutFault counts the exits that were not clean. To exit is a sound response to a fault.
func (svc *service) crashesWithoutFault() (n int) {
	for _, exit := range svc.processes.Exits() {
		if len(svc.Profile.Faults) == 0 && !exit.IsClean() {
			n++
		}
	}
	return n
}

// reportExits records each exit of a process that no fault caused.
func (svc *service) reportExits(service *result.UserService, f *validate.Findings) {
	for _, exit := range svc.processes.Exits() {
		service.Exits = append(service.Exits, exit.ServiceExit)
		finding := result.Finding{What: exit.Description}
		if !exit.IsClean() {
			finding.Fix = clashFix(svc.Profile)
		}
		f.WarnOf(result.CodeServiceEnded, finding)
	}
}

// close ends the processes, and then what they have used. It is also needed after a failed start.
func (svc *service) close() {
	if svc.processes != nil {
		svc.processes.Close()
	}
	svc.setup.companions.Close()
	svc.logs.redact()
	svc.sources.close()
	svc.setup.release()
	svc.proxies.close()
}

// isProducer reports whether the service's load is HTTP requests.
func (svc *service) isProducer() bool { return svc.producer != nil }
