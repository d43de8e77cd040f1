package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
)

var (
	// errAborted is the cause of a connection ended by Abort or by a Close that timed out.
	errAborted = errors.New("aborted")
	// errClosed is the cause of a clean close.
	errClosed = errors.New("closed")
)

// connection is a franz-go client. It opens sockets to brokers on demand, and all of them close
// when ctx is cancelled.
type connection struct {
	*kgo.Client
	driver *Driver
	ctx    context.Context // cancelled when the connection ends; its cause is the reason
	end    context.CancelCauseFunc
	// retryDials makes franz-go retry a request whose dial failed; see temporaryError.
	retryDials bool

	mu        sync.Mutex
	downSince time.Time // first failed dial since the last successful dial or probe, or zero; guarded by mu
	dialErr   error     // error of that dial; guarded by mu
}

const (
	// MaxMessage is the maximum size of a record in bytes, including headers.
	MaxMessage = 2 << 20
	// metadataMinAge is the minimum interval between metadata refreshes.
	metadataMinAge = 250 * time.Millisecond
)

// newConnection returns a connection that is not open yet.
func (d *Driver) newConnection() *connection {
	c := &connection{driver: d}
	c.ctx, c.end = context.WithCancelCause(context.Background())
	return c
}

func (d *Driver) connect(ctx context.Context, name string, options ...kgo.Opt) (*connection, error) {
	c := d.newConnection()
	if err := c.open(ctx, name, options...); err != nil {
		return nil, err
	}
	return c, nil
}

// open connects and authenticates. On error nothing is left open.
func (c *connection) open(ctx context.Context, name string, options ...kgo.Opt) error {
	d := c.driver
	options = append(options,
		kgo.SeedBrokers(d.seeds()...), kgo.ClientID(name), kgo.WithContext(c.ctx), kgo.Dialer(c.dial), kgo.DisableClientMetrics(), kgo.AlwaysRetryEOF(),
		kgo.MetadataMinAge(metadataMinAge), kgo.RetryBackoffFn(func(tries int) time.Duration { return broker.ReconnectBackoff.Delay(tries, rand.Float64()) }),
		kgo.ProducerBatchMaxBytes(MaxMessage), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerLinger(0), // lingering would count as confirm latency
	)
	if d.login.username != "" {
		options = append(options, kgo.SASL(d.login.mechanism()))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return fmt.Errorf("connect to %s: %w", d.endpoints[0], err)
	}
	ctx, cancel := context.WithTimeout(ctx, d.config.DialTimeout)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		c.end(errAborted)
		client.CloseAllowingRebalance()
		return c.loginError(err)
	}
	c.Client = client
	return nil
}

// close closes the connection immediately.
func (c *connection) close() {
	c.end(errClosed)
	c.Client.CloseAllowingRebalance()
}

// closeAfter runs finalStep, for no longer than ctx and DialTimeout allow, then closes the
// connection and waits for done. role names the client in the error.
func (c *connection) closeAfter(ctx context.Context, role string, finalStep func(context.Context) error, done <-chan struct{}) error {
	ctx, cancel := context.WithTimeout(ctx, c.driver.config.DialTimeout)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	err := finalStep(ctx)
	alreadyEnded := c.ended()
	if err != nil {
		c.end(errAborted)
	}
	c.end(errClosed)
	<-done
	if err != nil && !alreadyEnded {
		return fmt.Errorf("close %s: %w", role, err)
	}
	return nil
}

// dial is the dialer of franz-go. It only dials allowed hosts.
func (c *connection) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err == nil {
		err = c.driver.checkHost(host)
	}
	if err != nil {
		c.end(err) // otherwise franz-go would retry forever
		return nil, err
	}
	dialCtx, cancel := context.WithTimeout(ctx, c.driver.config.DialTimeout)
	defer cancel()
	conn, err := c.driver.config.Dial(dialCtx, network, address)
	if err == nil && c.driver.tlsConfig != nil {
		conn, err = handshakeTLS(dialCtx, conn, c.driver.tlsConfig, host)
	}
	if ctx.Err() == nil { // a cancelled dial is no evidence about the broker
		c.recordDial(err)
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" && c.retryDials {
		return nil, &net.OpError{Op: failed.Op, Net: failed.Net, Addr: failed.Addr, Err: temporaryError(failed.Err.Error())}
	}
	return conn, err
}

// temporaryError marks a failed dial as one that franz-go should retry. Otherwise franz-go (1.22)
// gives up a heartbeat as soon as a coordinator lookup hits a dead broker and the next lookup fails
// too, which can happen in any failover. The type holds only the text of the original error,
// because franz-go never retries a dial error that wraps a refused connection.
type temporaryError string

func (e temporaryError) Error() string { return string(e) }
func (temporaryError) Temporary() bool { return true }

// handshakeTLS upgrades a connection to TLS. It closes the connection on error.
func handshakeTLS(ctx context.Context, plain net.Conn, config *tls.Config, host string) (net.Conn, error) {
	config = config.Clone()
	if config.ServerName == "" {
		config.ServerName = host
	}
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = plain.Close() // the handshake error takes precedence
		return nil, err
	}
	return conn, nil
}

// recordDial records the result of a dial, to track how long all dials have been failing.
func (c *connection) recordDial(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil:
		c.downSince = time.Time{}
	case c.downSince.IsZero():
		c.downSince, c.dialErr = time.Now(), err
	}
}

// unreachable returns since when no broker has been reachable, and the first error. The time is
// zero if the last attempt succeeded.
func (c *connection) unreachable() (since time.Time, firstErr error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.downSince, c.dialErr
}

// probe returns nil as soon as any broker responds. Unlike Ping it contacts all brokers
// concurrently, so that a frozen one does not hide the others.
func (c *connection) probe(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var requests sync.WaitGroup
	defer requests.Wait()
	defer cancel()
	brokers := append(c.DiscoveredBrokers(), c.SeedBrokers()...)
	results := make(chan error, len(brokers))
	for _, b := range brokers {
		requests.Go(func() {
			_, err := b.Request(ctx, kmsg.NewPtrApiVersionsRequest())
			results <- err
		})
	}
	var err error
	for range brokers {
		if err = <-results; err == nil {
			c.recordDial(nil)
			break
		}
	}
	return err
}

func (c *connection) loginError(err error) error {
	e := c.driver.endpoints[0]
	switch cause := context.Cause(c.ctx); {
	case errors.Is(cause, ErrHostNotAllowed):
		return cause
	case errors.Is(err, kerr.SaslAuthenticationFailed), errors.Is(err, kerr.UnsupportedSaslMechanism), errors.Is(err, kerr.IllegalSaslState):
		return fmt.Errorf("%w at %s (%w): check the user, the password and ?sasl= in the address", broker.ErrLoginRefused, e, err)
	default:
		return fmt.Errorf("%w at %s (%w): check the address, the firewall, and that a Kafka broker is running there", broker.ErrUnreachable, e, err)
	}
}

func (c *connection) ended() bool { return c.ctx.Err() != nil }

// failure returns why the connection ended, wrapped in broker.ErrClosed, or nil after a clean
// close.
func (c *connection) failure() error {
	switch cause := context.Cause(c.ctx); {
	case cause == nil, errors.Is(cause, errClosed):
		return nil
	default:
		return fmt.Errorf("%w: %w", broker.ErrClosed, cause)
	}
}

// errOf returns the connection's failure once done is closed, and nil before.
func errOf(c *connection, done <-chan struct{}) error {
	select {
	case <-done:
		return c.failure()
	default:
		return nil
	}
}
