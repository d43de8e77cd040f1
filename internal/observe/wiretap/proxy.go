package wiretap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/envelope"
)

const (
	// dialTimeout bounds the wait for a broker that neither accepts nor refuses a connection.
	dialTimeout = 5 * time.Second
	// acceptRetryDelay is the delay after a failed accept, as when no file descriptor is free.
	acceptRetryDelay = 50 * time.Millisecond
)

// Config configures a Proxy.
type Config struct {
	Host     string           // host to listen on; must be a loopback address or name; default 127.0.0.1
	Upstream string           // the broker, as host:port
	Run      string           // the id of the run whose messages are identified
	ID       envelope.IDPlace // where messages have their id
	Vhost    string           // connections to any other virtual host are refused; "" allows all
	Work     string           // the queue whose basic.get requests are counted
	Port     int              // 0 is a free one
	Opaque   bool             // only forward, whatever the protocol
	// Identify, if not nil, replaces ID. It is called like Observer.Observe, for each message.
	Identify func(*envelope.Content) (seq int64, origin Origin)
	// Trace, if not nil, is like Identify, but leaves the sequence number to ID. Set only one of them. A body
	// that is too large to keep is left out.
	Trace func(*envelope.Content) Origin
	// Shortener, if not nil, may hold back the service's frames, and change the expiration of its publishes.
	Shortener Shortener
}

// Proxy forwards connections to the broker and observes them. Its methods are safe for concurrent use.
type Proxy struct {
	accepted  atomic.Int64
	tracker   *tracker
	upstream  string
	opaque    bool
	shortener Shortener
	stop      context.CancelFunc
	stopped   <-chan struct{}
	running   sync.WaitGroup

	mu     sync.Mutex // guards all below
	port   *port
	start  func(*net.TCPListener) // starts to accept connections
	closed bool
}

// Listen starts a proxy. The caller must Close it.
func Listen(c Config) (*Proxy, error) {
	if _, _, err := net.SplitHostPort(c.Upstream); err != nil {
		return nil, fmt.Errorf("start the AMQP proxy: broker %w", err)
	}
	port, err := openPort(cmp.Or(c.Host, "127.0.0.1"), c.Port)
	if err != nil {
		return nil, fmt.Errorf("start the AMQP proxy: %w", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &Proxy{tracker: newTracker(c.Run, c.ID), upstream: c.Upstream, opaque: c.Opaque, shortener: c.Shortener, port: port, stop: stop, stopped: ctx.Done()}
	p.tracker.vhost = c.Vhost
	p.tracker.work = c.Work
	p.tracker.identify = c.Identify
	p.tracker.trace = c.Trace
	p.start = func(l *net.TCPListener) { p.running.Go(func() { p.accept(ctx, l) }) }
	p.start(port.listener)
	return p, nil
}

func (p *Proxy) accept(ctx context.Context, listener *net.TCPListener) {
	for {
		client, err := listener.AcceptTCP()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			select {
			case <-ctx.Done():
			case <-time.After(acceptRetryDelay):
			}
		default:
			s := newSession(p.tracker, int(p.accepted.Add(1)))
			s.done = p.opaque
			s.clientPort = client.RemoteAddr().(*net.TCPAddr).Port
			p.running.Go(func() { p.serve(ctx, client, s) })
		}
	}
}

func (p *Proxy) serve(ctx context.Context, client *net.TCPConn, s *session) {
	dialer := net.Dialer{Timeout: dialTimeout}
	broker, err := dialer.DialContext(ctx, "tcp", p.upstream)
	if err != nil {
		reset(client)
		return
	}
	r := relay{session: s, shortener: p.shortener, conns: [2]*net.TCPConn{fromService: client, fromBroker: broker.(*net.TCPConn)}}
	r.run(ctx)
}

// Refuse makes new connections fail with ECONNREFUSED until Resume, as those to a stopped server do. Open
// connections stay, and so does the port. It can be called more than once.
func (p *Proxy) Refuse() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.port.listener == nil {
		return nil
	}
	if err := p.port.refuse(); err != nil {
		return fmt.Errorf("stop listening at %s: %w", p.port.address, err)
	}
	return nil
}

// Resume accepts connections again. It does nothing unless they are refused.
func (p *Proxy) Resume() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.port.listener != nil {
		return nil
	}
	if err := p.port.listen(); err != nil {
		return fmt.Errorf("resume the proxy: %w", err)
	}
	p.start(p.port.listener)
	return nil
}

// Accepted returns the number of connections that the service has tried to open. It lacks those between
// Refuse and Resume, which only the kernel sees.
func (p *Proxy) Accepted() int64 { return p.accepted.Load() }

// Gets returns the number of basic.get requests for the queue Config.Work.
func (p *Proxy) Gets() int64 { return p.tracker.gets.Load() }

// Port returns the port that the proxy listens on.
func (p *Proxy) Port() string { return strconv.Itoa(p.port.address.Port) }

// Attach sets the observer, and replays the earlier events to it. Call it once.
func (p *Proxy) Attach(o Observer) { p.tracker.attach(o) }

// Unacked returns the number of unsettled deliveries of the run's messages by queue. Queues without
// any are left out, and so are the deliveries of connections that had a Blind event.
func (p *Proxy) Unacked() map[string]int { return p.tracker.unacked.snapshot() }

// Incomplete returns the reason of the first Blind event, or "" if all traffic was parsed.
func (p *Proxy) Incomplete() string { return loadText(&p.tracker.incomplete) }

// Refusal returns the broker's error of the first Refused event, or "" if there was none. It does
// not need an observer.
func (p *Proxy) Refusal() string { return loadText(&p.tracker.refusal) }

// RefusedVhost describes the first connection that was refused for Config.Vhost, or returns "".
func (p *Proxy) RefusedVhost() string { return loadText(&p.tracker.left) }

func loadText(p *atomic.Pointer[string]) string {
	if text := p.Load(); text != nil {
		return *text
	}
	return ""
}

// ShutOut reports whether the service has no connection, and the broker has refused its last one.
func (p *Proxy) ShutOut() bool {
	return p.tracker.turnedAway.Load() && p.tracker.connections.Load() == 0
}

// Close closes all connections, and returns after their last events. It can be called more than
// once.
func (p *Proxy) Close() {
	p.mu.Lock()
	p.closed = true
	p.port.close()
	p.mu.Unlock()
	p.stop()
	p.running.Wait()
}
