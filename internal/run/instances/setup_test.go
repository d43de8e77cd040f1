package instances

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker/drivers"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/profile"
	"spillway/internal/sut/workergroup"
	"spillway/internal/testutil/must"
	"spillway/internal/traffic"
	"spillway/workers"
)

const token = "0123456789abcdef0123456789abcdef"

// pipeListener is a listener on in-memory pipes, so that time can be faked.
type pipeListener struct {
	calls  chan net.Conn
	once   sync.Once
	closed chan struct{}
}

func newPipeListener() *pipeListener {
	return &pipeListener{calls: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.calls:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error   { l.once.Do(func() { close(l.closed) }); return nil }
func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{Port: 7070} }

func (l *pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case l.calls <- there:
		return &mutableConn{Conn: here, muted: make(chan struct{}), closed: make(chan struct{})}, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// mutableConn is an instance's end of a connection, which can be muted.
type mutableConn struct {
	net.Conn
	muted, closed chan struct{}
	once          sync.Once
}

func (l *mutableConn) Write(b []byte) (int, error) {
	select {
	case <-l.muted:
		<-l.closed
		return 0, net.ErrClosed
	default:
		return l.Conn.Write(b)
	}
}

func (l *mutableConn) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Conn.Close()
}

// mute drops an instance's writes, as if it were frozen or partitioned.
func mute(i *instance) { close(i.link.conn.NetConn().(*deadlineConn).Conn.(*mutableConn).muted) }

// testLead is a lead with its instances, in one process and a synctest bubble.
type testLead struct {
	*Lead
	port *pipeListener
	t    *testing.T
	task Task

	last func(*testShare) // runs before a share ends; optional

	mu     sync.Mutex   // guards the next two
	said   []string     // by the lead
	shares []*testShare // shares that have begun
}

// newTestLead returns a lead that waits for the given number of instances of each role.
func newTestLead(t *testing.T, loaders, workers int) *testLead {
	t.Helper()
	p := must.Get(profile.Parse(profile.Source{Data: []byte("name: a\nload: {rate: 100, duration: 1s}\n")}, nil))(t)
	settings := must.Get(tlsConfig(token))(t)
	text, _, err := Pack(p, nil)
	must.Do(t, err)
	x := &testLead{port: newPipeListener(), t: t, task: Task{Run: "run", Profile: text}}
	x.Lead = newLead(Config{
		Build: "this", Load: loaders, Work: workers, Timeout: time.Minute, Clock: event.NewClock(),
		Logf: func(format string, args ...any) {
			x.mu.Lock()
			defer x.mu.Unlock()
			x.said = append(x.said, fmt.Sprintf(format, args...))
		},
	}, settings, x.port)
	return x
}

// reachable returns server addresses, which these tests never dial.
func reachable(*profile.Profile) (Servers, error) {
	return Servers{Broker: drivers.Address{URIs: []string{"amqp://broker.test"}}, Postgres: "postgres://database.test"}, nil
}

// join has an instance join. change may alter its options.
func (x *testLead) join(ctx context.Context, role, name string, change func(*Options)) <-chan error {
	o := Options{
		Lead: "lead", Role: role, Name: name, Token: token, Build: "this", Timeout: time.Minute, dial: x.port.dial,
		ServersFor: reachable, Logf: func(string, ...any) {},
		newShare: func(_ context.Context, i *instance, s *start) (share, error) {
			a := &testShare{instance: i, start: s, last: x.last, stopped: make(chan struct{}), scheduleEnded: make(chan struct{})}
			x.mu.Lock()
			defer x.mu.Unlock()
			x.shares = append(x.shares, a)
			return a, nil
		},
	}
	if change != nil {
		change(&o)
	}
	ended := make(chan error, 1)
	go func() { ended <- Join(ctx, o) }()
	return ended
}

// gathered has all instances join and starts the run. Each reports one message.
func (x *testLead) gathered(heard event.Load, worked event.Work) (ended map[string]<-chan error, over func()) {
	x.t.Helper()
	ended = map[string]<-chan error{}
	for i := range x.cfg.Load {
		name := fmt.Sprint("load-", i)
		ended[name] = x.join(x.t.Context(), RoleLoad, name, nil)
	}
	for i := range x.cfg.Work {
		name := fmt.Sprint("work-", i)
		ended[name] = x.join(x.t.Context(), RoleWork, name, nil)
	}
	must.Do(x.t, x.AwaitMembers(x.t.Context(), x.task))
	publishers := x.Publishers(&topology.Plan{}, "", event.NopConnObserver{})
	workers := x.Workers(WorkersConfig{Shares: make([]workergroup.WorkerConfig, x.cfg.Work), Observer: worked, Links: event.NopConnObserver{}, Breakers: event.Breakers{}})
	var running sync.WaitGroup
	running.Go(func() { _ = publishers.Run(x.t.Context(), heard) }) // never fails
	running.Go(func() { _ = workers.Run(x.t.Context()) })           // never fails
	start := time.Now()
	x.cfg.Clock.Restart(start, start)
	workers.SyncClocks(x.t.Context())
	publishers.Begin()
	return ended, func() {
		<-publishers.Walked()
		publishers.Stop()
		workers.Stop()
		running.Wait()
	}
}

// testShare reports one message, and then waits until it is stopped.
type testShare struct {
	*instance
	start         *start
	last          func(*testShare)
	once          sync.Once
	stopped       chan struct{}
	scheduleEnded chan struct{}
}

func (s *testShare) Run(ctx context.Context) error {
	if s.Role == RoleWork {
		s.events.Delivered(event.Delivered{Seq: 7, Attempt: 1, At: s.clock.runClock.Now()})
	}
	select {
	case <-s.stopped:
	case <-ctx.Done():
	}
	if s.last != nil {
		s.last(s)
	}
	return nil
}

func (s *testShare) Begin() {
	s.events.Arrived(event.Arrival{Seq: int64(s.start.Share.Instance), Scheduled: s.clock.runClock.Now()})
	close(s.scheduleEnded)
}

func (s *testShare) Stop()                    { s.once.Do(func() { close(s.stopped) }) }
func (s *testShare) Walked() <-chan struct{}  { return s.scheduleEnded }
func (s *testShare) SetFaults(workers.Faults) {}
func (s *testShare) Status() workergroup.Status {
	return workergroup.Status{Hits: workers.Hits{OfAll: 3}}
}
func (s *testShare) Punctuality() traffic.Punctuality { return traffic.Punctuality{Late: 5} }

// started returns the shares of a role.
func (x *testLead) started(role string) (all []*testShare) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, a := range x.shares {
		if a.Role == role {
			all = append(all, a)
		}
	}
	return all
}

// wantLog fails unless the lead has logged the given text.
func (x *testLead) wantLog(words string) {
	x.t.Helper()
	synctest.Wait()
	x.mu.Lock()
	defer x.mu.Unlock()
	if all := strings.Join(x.said, "\n"); !strings.Contains(all, words) {
		x.t.Errorf("the lead said\n%s\nand nothing with %q", all, words)
	}
}
