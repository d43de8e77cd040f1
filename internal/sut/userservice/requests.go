package userservice

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/input/address"
	"spillway/internal/observe/ledger"
	"spillway/internal/postgres/decoding"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
	"spillway/internal/traffic"
	"spillway/internal/traffic/requests"
	"spillway/internal/validate/account"
	"spillway/loadgen/publish"
)

// This file connects a load of HTTP requests (see package requests).

// producer implements traffic.Requests and injector.Producer.
type producer struct {
	*requests.Tracker
	system  *System
	port    string
	address string           // host and port of the URL
	first   publish.Messages // renders the requests before the load
	faults  atomic.Int64
}

// Port implements traffic.Requests.
func (p *producer) Port() string { return p.port }

// newProducer checks the request's host and variables, before anything is started.
func (u *System) newProducer() (p *producer, err error) {
	if u.Unobserved {
		return nil, sut.Errorf("request: the account of requests needs the observers; leave them on")
	}
	p = &producer{system: u, port: u.port}
	clock := event.NewClock()
	now := time.Now()
	clock.Restart(now, now)
	if p.first, err = traffic.RequestTemplates(traffic.Config{Profile: u.Profile, Run: u.RunID, Files: u.Files, Base: clock}, p.port); err != nil {
		return nil, sut.Errorf("%w", err)
	}
	var m broker.Message
	p.first.Head(&m, 0, 0, 0)
	endpoint, err := url.Parse(m.RoutingKey)
	if err != nil {
		return nil, sut.Errorf("request.url: %w", errors.Unwrap(err)) // without the URL, which may have a token
	}
	if err := sut.CheckHosts([]string{endpoint.Hostname()}, u.AllowHosts); err != nil {
		return nil, sut.Errorf("request.url: %w", err)
	}
	p.address = net.JoinHostPort(endpoint.Hostname(), cmp.Or(endpoint.Port(), endpoint.Scheme))
	if p.listening(context.Background()) == nil && address.IsLoopback(endpoint.Hostname()) {
		return nil, sut.Errorf("request.url: something listens at %s before the service has started, and would get its requests; stop it, or use {{port}}", p.address)
	}
	login, err := u.login()
	if err != nil {
		return nil, sut.Errorf("request.login: %w", err)
	}
	p.Tracker = requests.New(requests.Config{
		Run: u.RunID, Profile: u.Profile, Keys: u.Files.BusinessKeys(u.Profile), Login: login, Reference: u.Reference, Pool: u.DB.Pool, Redact: u.Redact,
	})
	return p, nil
}

// login returns the profile's login, whose host must be allowed like that of the requests.
func (u *System) login() (profile.Login, error) {
	login, err := traffic.Login(u.Profile, u.port)
	if err != nil || login.URL == "" {
		return login, err
	}
	endpoint, err := url.Parse(login.URL)
	if err != nil {
		return login, errors.Unwrap(err) // without the URL, which may have a secret
	}
	return login, sut.CheckHosts([]string{endpoint.Hostname()}, u.AllowHosts)
}

// redactLogs masks the cookies and tokens that the service has logged before the run knew them.
func (u *System) redactLogs() {
	if u.producer == nil || u.Profile.Request.Login.URL == "" {
		return
	}
	logs, _ := fs.Glob(os.DirFS(u.logDir), process.Logs) // the pattern is valid
	for _, name := range logs {
		if err := u.secrets.RedactFile(filepath.Join(u.logDir, name)); err != nil {
			u.Logf("%v", err)
		}
	}
}

func (p *producer) listening(ctx context.Context) error {
	conn, err := (&net.Dialer{Timeout: sut.StepTimeout}).DialContext(ctx, "tcp", p.address)
	if err != nil {
		return fmt.Errorf("request.url: %w", err)
	}
	return conn.Close()
}

// startFunc starts a service, and waits until c.Ready passes.
type startFunc func(ctx context.Context, c process.Config) (*process.Service, error)

// start is process.Start with a first request as soon as the service is up. The rest of c.Ready follows that,
// since the request may make the service declare its queue, and then the wait for the request's event. After a
// fault, the service only has to be up.
func (p *producer) start(ctx context.Context, c process.Config) (*process.Service, error) {
	starting, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	up := p.listening
	declared := c.Ready
	if ready := p.system.Profile.Service.Ready; ready != profile.ReadyConsumers {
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
	namespace, ok := p.system.Namespace.(interface {
		admin.Lister
		admin.Identifier
	})
	if !ok {
		return fmt.Errorf("request: %w by this broker", errors.ErrUnsupported)
	}
	namespace.IdentifyBy(p.StoredID)
	return p.AwaitEvent(ctx, p.first, namespace)
}

// addProducer adds the part that follows the requests. It must finish before the watcher's last poll.
func (u *System) addProducer() {
	w := &u.wiring
	u.producer.Wire(requests.Wiring{
		Clock: w.Clock, Enqueued: w.Messages.(*ledger.Ledger).Enqueued, Forget: func(seq int64) { u.watcher.Load().Shed(seq, 0) },
		Latencies: w.Monitor.Latencies, Responded: w.Monitor.Responded, Timeline: w.Timeline, Commits: u.commits,
	})
	w.Add(u.producer.Tracker)
}

// readEvents is the audit of a run that ends at the queue: an event there has arrived.
func (u *System) readEvents(ctx context.Context, truth *account.Truth) {
	contents, err := u.Namespace.Read(ctx, u.Plan.QueueNames(), func(map[string][]admin.Stored) bool { return false })
	if err != nil && !errors.Is(err, admin.ErrNotFound) { // a queue that is not durable goes with a restart
		truth.Unaudited(fmt.Sprintf("read the queues: %v", err))
	}
	for _, messages := range contents.Found {
		for _, m := range messages {
			if seq := m.Sequence(u.RunID); seq != envelope.NoSeq && !truth.Handled(seq) {
				truth.Effects(seq, 1, 0)
			}
		}
	}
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
	failures, err := disturb(ctx, p.system.DB.Pool(), int(p.faults.Add(1)), table)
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
