package userservice

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"

	"spillway/internal/broker/admin"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
)

// launcher starts the service's processes, and decides when they are ready or why they never will be.
type launcher struct {
	*sut.Env
	db       *serviceDatabase // nil without a database
	proxies  *proxies
	producer *producer // nil unless the load is HTTP requests
}

// startAndCheck starts the service and waits until it is ready, the plan has its queues, and the
// queries match its tables. On error, the service is stopped.
func (ln *launcher) startAndCheck(ctx context.Context, c process.Config) (*process.Service, error) {
	start := ln.processStarter()
	if ln.Plan.SelfDeclared {
		start = ln.startDeclaring
	} else if ln.Plan.Hosted {
		start = ln.startHosted
	}
	s, err := start(ctx, c)
	if err != nil {
		return nil, sut.Errorf("%w", err)
	}
	if err := ln.checkQueries(ctx); err != nil {
		s.Close()
		return nil, sut.Errorf("%w", err)
	}
	return s, nil
}

// startFunc starts a service, and waits until c.Ready passes.
type startFunc func(ctx context.Context, c process.Config) (*process.Service, error)

func (ln *launcher) processStarter() startFunc {
	if ln.producer != nil {
		return ln.producer.start
	}
	return process.Start
}

// checkQueries checks the queries of service.done again, because the service may have created its
// tables while it started.
func (ln *launcher) checkQueries(ctx context.Context) error {
	if ln.Plan.InUse || ln.Profile.Service.Done.SQL == "" {
		return nil
	}
	err := ln.db.queries().Check(ctx)
	if postgres.SQLState(err) == undefinedTable {
		return fmt.Errorf("%w; create the tables with setup.sql or setup.command, or in the service before it is ready", err)
	}
	if err != nil || ln.producer != nil { // a producer's first request may already have stored a key of this run
		return err
	}
	return ln.db.queries().CheckNoRunKeys(ctx)
}

var (
	errNoConsumer = errors.New("no consumer on queue")
	errNotHealthy = errors.New("health check failed")
)

// readiness returns the check of service.ready.
func (ln *launcher) readiness(alive *liveness) (func(ctx context.Context) error, error) {
	p := &ln.Profile.Service
	if p.Ready == profile.ReadyConsumers && ln.Profile.Broker == profile.BrokerSQS {
		warn := sync.OnceFunc(func() {
			ln.Stepf("service: SQS does not report consumers, so the load starts immediately; set service.ready to an HTTP URL to wait for the service")
		})
		return func(context.Context) error {
			if polled, ok := ln.proxies.counter.(admin.Polled); ok {
				return alive.hasAsked(polled.Polls().Last)
			}
			warn()
			return nil
		}, nil
	}
	if p.Ready == profile.ReadyConsumers && ln.Profile.EndsAtQueue() {
		return func(context.Context) error { return nil }, nil
	}
	if p.Ready == profile.ReadyConsumers {
		return func(ctx context.Context) error {
			depth, err := ln.Namespace.Depth(ctx, p.Queue)
			if err == nil && depth.Consumers == 0 {
				err = fmt.Errorf("%w %s", errNoConsumer, p.Queue)
			}
			return err
		}, nil
	}
	address, err := url.Parse(p.Ready)
	if err == nil {
		err = sut.CheckHosts([]string{address.Hostname()}, ln.AllowHosts)
	}
	if err != nil {
		return nil, sut.Errorf("service.ready: %w", err)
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
