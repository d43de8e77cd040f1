package userservice

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/event"
	"spillway/internal/observe/ledger"
	"spillway/internal/postgres/decoding"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/sys/address"
	"spillway/internal/traffic"
	"spillway/internal/traffic/requests"
	"spillway/loadgen/publish"
)

// This file connects a load of HTTP requests (see package requests).

// producer implements traffic.Requests and injector.Producer.
type producer struct {
	*requests.Tracker
	env     *sut.Env
	port    string
	address string           // host and port of the URL
	first   publish.Messages // renders the requests before the load
	faults  atomic.Int64
}

// Port implements traffic.Requests.
func (p *producer) Port() string { return p.port }

// newProducer checks the request's host and variables, before anything is started.
func newProducer(env *sut.Env, port string) (p *producer, err error) {
	if env.Unobserved {
		return nil, sut.Errorf("request: the account of requests needs the observers; leave them on")
	}
	p = &producer{env: env, port: port}
	clock := event.NewClock()
	now := time.Now()
	clock.Restart(now, now)
	if p.first, err = traffic.RequestTemplates(traffic.Config{Profile: env.Profile, Run: env.RunID, Files: env.Files, Base: clock}, p.port); err != nil {
		return nil, sut.Errorf("%w", err)
	}
	var m broker.Message
	p.first.Head(&m, 0, 0, 0)
	endpoint, err := url.Parse(m.RoutingKey) // a request is rendered as a message, with its URL as the routing key
	if err != nil {
		return nil, sut.Errorf("request.url: %w", errors.Unwrap(err)) // without the URL, which may have a token
	}
	if err := sut.CheckHosts([]string{endpoint.Hostname()}, env.AllowHosts); err != nil {
		return nil, sut.Errorf("request.url: %w", err)
	}
	p.address = net.JoinHostPort(endpoint.Hostname(), cmp.Or(endpoint.Port(), endpoint.Scheme))
	if p.listening(context.Background()) == nil && address.IsLoopback(endpoint.Hostname()) {
		return nil, sut.Errorf("request.url: something listens at %s before the service has started, and would get its requests; stop it, or use {{port}}", p.address)
	}
	login, err := loginOf(env, port)
	if err != nil {
		return nil, sut.Errorf("request.login: %w", err)
	}
	p.Tracker = requests.New(requests.Config{
		Run: env.RunID, Profile: env.Profile, Keys: env.Files.BusinessKeys(env.Profile), Login: login, Reference: env.Reference, Pool: env.DB.Pool, Redact: env.Redact,
	})
	return p, nil
}

// loginOf returns the profile's login, whose host must be allowed like that of the requests.
func loginOf(env *sut.Env, port string) (profile.Login, error) {
	login, err := traffic.Login(env.Profile, port)
	if err != nil || login.URL == "" {
		return login, err
	}
	endpoint, err := url.Parse(login.URL)
	if err != nil {
		return login, errors.Unwrap(err) // without the URL, which may have a secret
	}
	return login, sut.CheckHosts([]string{endpoint.Hostname()}, env.AllowHosts)
}

func (p *producer) listening(ctx context.Context) error {
	conn, err := (&net.Dialer{Timeout: sut.StepTimeout}).DialContext(ctx, "tcp", p.address)
	if err != nil {
		return fmt.Errorf("request.url: %w", err)
	}
	return conn.Close()
}

// start is process.Start for a service that takes requests. It waits, in this order, until:
//
//  1. the service is up: it listens, or passes its health check;
//  2. it has accepted a first request, which may make it declare its queue;
//  3. c.Ready passes;
//  4. the request's event has appeared.
//
// After a fault, the readiness probe checks only the first step.
func (p *producer) start(ctx context.Context, c process.Config) (*process.Service, error) {
	starting, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	up := p.listening
	declared := c.Ready
	if ready := p.env.Profile.Service.Ready; ready != profile.ReadyConsumers {
		up = func(ctx context.Context) error { return healthy(ctx, ready) }
	}
	var accepted, started bool // written only before Start returns
	c.Ready = func(probing context.Context) error {
		err := up(probing)
		if err == nil && !accepted {
			if err = p.Probe(starting, p.first); errors.Is(err, requests.ErrRejected) {
				abort(fmt.Errorf("%w (%s)", err, filepath.Join(c.Dir, process.Logs)))
			}
			accepted = err == nil
		}
		if err != nil || started {
			return err
		}
		if err = declared(starting); err != nil {
			p.ProbeAgain(starting, p.first)
		}
		return err
	}
	c.Exited = p.EndSession
	s, err := process.Start(starting, c)
	if err != nil {
		return nil, err
	}
	started = true
	if err := p.awaitEvent(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// awaitEvent waits for the first request's event, and lets the audit recognise events.
func (p *producer) awaitEvent(ctx context.Context) error {
	namespace, ok := p.env.Namespace.(interface {
		admin.Lister
		admin.Identifier
	})
	if !ok {
		return fmt.Errorf("request: %w by this broker", errors.ErrUnsupported)
	}
	namespace.IdentifyBy(p.StoredID)
	return p.AwaitEvent(ctx, p.first, namespace)
}

// addProducer adds the part that follows the requests.
func (ev *evidence) addProducer() {
	w := &ev.wiring
	ev.service.producer.Wire(requests.Wiring{
		Clock: w.Clock, Enqueued: w.Messages.(*ledger.Ledger).Enqueued, Forget: func(seq int64) { ev.watcher.Load().Shed(seq, 0) },
		Latencies: w.Monitor.Latencies, Responded: w.Monitor.Responded, Timeline: w.Timeline, Commits: ev.commits,
	})
	w.Add(ev.service.producer.Tracker)
}

// Disturb implements injector.Producer.
func (p *producer) Disturb(ctx context.Context, kind, table string) (*decoding.Failures, error) {
	disturb := decoding.FailOrders
	switch kind {
	case profile.FaultCommitDelay:
		disturb = decoding.DelayOrders
	case profile.FaultDeadlock:
		disturb = decoding.FailInserts
	}
	failures, err := disturb(ctx, p.env.DB.Pool(), int(p.faults.Add(1)), table)
	if err != nil {
		return nil, err
	}
	if kind != profile.FaultCommitDelay && p.HasSeveralRows(table) {
		failures.AwaitAllGaps()
	}
	if kind == profile.FaultDeadlock {
		p.WatchSwallowed(failures.Swallowed)
	}
	return failures, nil
}
