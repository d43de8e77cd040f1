package experiment

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"

	"spillway/internal/experiment/service"
	"spillway/internal/experiment/workergroup"
	"spillway/internal/measure/ledger"
	"spillway/internal/profile"
)

// serviceConfig returns the settings common to started and running services.
func (r *run) serviceConfig() (service.Config, error) {
	ready, err := r.readiness()
	return service.Config{Command: r.opts.Profile.Service.Command, Dir: r.dir, Ready: ready, Logf: r.logf}, err
}

// runSetupCommand runs setup.command, if the profile has one, with the service's environment.
func (r *run) runSetupCommand(ctx context.Context, env []string) error {
	command := r.opts.Profile.Setup.Command
	if len(command) == 0 {
		return nil
	}
	r.logf("setup.command: %s", filepath.Base(command[0]))
	if err := (service.Setup{Command: command, Env: env, Dir: r.dir, Timeout: service.SetupTimeout}).Run(ctx); err != nil {
		return environmentErrorf("%w", err)
	}
	if pool := r.db.Pool(); pool != nil {
		pool.Reset() // reconnect to pick up changed database settings
	}
	return nil
}

// configureProcesses sets the number and the environment of the service's processes.
func (r *run) configureProcesses(c *service.Config) error {
	p := &r.opts.Profile.Service
	servers, err := r.serviceAddresses()
	if err != nil {
		return err
	}
	if c.Env, err = service.Environment(p.Env, servers); err != nil {
		return environmentErrorf("%w", err)
	}
	c.Count = p.Count
	return nil
}

var (
	errNoConsumer = errors.New("no consumer on queue")
	errNotHealthy = errors.New("health check failed")
)

// readiness returns the readiness check of the service.
func (r *run) readiness() (func(ctx context.Context) error, error) {
	p := &r.opts.Profile.Service
	if p.Ready == profile.ReadyConsumers && r.opts.Profile.Broker == profile.BrokerSQS {
		r.logf("service: SQS does not report consumers, so the load starts immediately; set service.ready to an HTTP URL to wait for the service")
		return func(context.Context) error { return nil }, nil
	}
	if p.Ready == profile.ReadyConsumers {
		return func(ctx context.Context) error {
			depth, err := r.namespace.Depth(ctx, p.Queue)
			if err == nil && depth.Consumers == 0 {
				err = fmt.Errorf("%w %s", errNoConsumer, p.Queue)
			}
			return err
		}, nil
	}
	u, err := url.Parse(p.Ready)
	if err == nil {
		err = CheckHosts([]string{u.Hostname()}, r.opts.AllowHosts)
	}
	if err != nil {
		return nil, environmentErrorf("service.ready: %w", err)
	}
	return func(ctx context.Context) error { return healthy(ctx, p.Ready) }, nil
}

// healthClient does not follow redirects: a login page says nothing about the service, and a
// redirect may lead to a host that is not allowed.
var healthClient = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

func healthy(ctx context.Context, address string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return err
	}
	resp, err := healthClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // only the status matters
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("%w: %s returned %s", errNotHealthy, address, resp.Status)
	}
	return nil
}

// addService adds the user's service in place of the built-in workers, with the parts that watch
// it.
func (r *run) addService(vhost *service.Vhost) error {
	c := service.WatcherConfig{Service: r.service, Done: r.doneSource(), Base: r.clock, Observer: r.workObserver(), Plan: r.plan, SetDepths: r.ledger.SetDepths}
	fullLedger, observed := r.ledger.(*ledger.Ledger)
	if observed && r.tap != nil {
		c.SettledByService = fullLedger.SettledByService
	}
	watcher := service.NewWatcher(c)
	if observed {
		fullLedger.SetPoller(watcher.Polled)
	}
	r.watcher.Store(watcher)
	queues := service.NewQueues(service.QueuesConfig{
		Run: r.opts.RunID, Plan: r.plan, Base: r.clock, Observer: watcher.Parking(), SetDepths: watcher.SetDepths, Stats: r.namespace, Vhost: vhost,
		Peek: r.peekFunc(), ParkedBefore: r.initialDepths.ready[r.plan.Parking],
	})
	r.workers = workergroup.GroupOf(r.service)
	r.parts = append(r.parts, queues, watcher, r.workers) // queues must finish first, so that the watcher learns of the last parked messages
	return nil
}
