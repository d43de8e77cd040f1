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
	// errAborted is why an epoch ended that Abort, or a Close out of time, ended.
	errAborted = errors.New("aborted")
	// errClosed is why one ended in order.
	errClosed = errors.New("closed")
)

// connection is a client of the cluster. Several sockets are behind it, which the client library opens when it needs them. All of them end with ctx.
type connection struct {
	*kgo.Client
	driver *Driver
	ctx    context.Context // ends with the connection, and its cause says why
	end    context.CancelCauseFunc

	mu   sync.Mutex
	away time.Time // of the first failed dial since a broker last accepted a connection or responded to a probe; zero for none; guarded by mu
	why  error     // of that; guarded by mu
}

const (
	// MaxMessage is the largest record, with its headers.
	MaxMessage = 2 << 20
	// metadataAge is how old may be what is known of the topics, where it matters.
	metadataAge = 250 * time.Millisecond
)

// newConnection returns one that is not open.
func (d *Driver) newConnection() *connection {
	c := &connection{driver: d}
	c.ctx, c.end = context.WithCancelCause(context.Background())
	return c
}

// connect opens a connection.
func (d *Driver) connect(ctx context.Context, name string, options ...kgo.Opt) (*connection, error) {
	c := d.newConnection()
	if err := c.open(ctx, name, options...); err != nil {
		return nil, err
	}
	return c, nil
}

// open logs in. After an error nothing is left open.
func (c *connection) open(ctx context.Context, name string, options ...kgo.Opt) error {
	d := c.driver
	options = append(options,
		kgo.SeedBrokers(d.seeds()...), kgo.ClientID(name), kgo.WithContext(c.ctx), kgo.Dialer(c.dial), kgo.DisableClientMetrics(), kgo.AlwaysRetryEOF(),
		kgo.MetadataMinAge(metadataAge), kgo.RetryBackoffFn(func(tries int) time.Duration { return broker.Reconnect.Delay(tries, rand.Float64()) }),
		kgo.ProducerBatchMaxBytes(MaxMessage), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerLinger(0), // time in the client would count as confirm latency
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

// close ends the connection at once.
func (c *connection) close() {
	c.end(errClosed)
	c.Client.CloseAllowingRebalance()
}

// closeAfter ends the connection after a last step, which has as much time as the caller and the settings allow, and waits for who works with it.
func (c *connection) closeAfter(ctx context.Context, who string, last func(context.Context) error, done <-chan struct{}) error {
	ctx, cancel := context.WithTimeout(ctx, c.driver.config.DialTimeout)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	err := last(ctx)
	over := c.ended()
	if err != nil {
		c.end(errAborted)
	}
	c.end(errClosed)
	<-done
	if err != nil && !over {
		return fmt.Errorf("close a %s: %w", who, err)
	}
	return nil
}

// dial makes the sockets of the client library.
func (c *connection) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err == nil {
		err = c.driver.checkHost(host)
	}
	if err != nil {
		c.end(err) // the client library would go on trying
		return nil, err
	}
	bounded, cancel := context.WithTimeout(ctx, c.driver.config.DialTimeout)
	defer cancel()
	conn, err := c.driver.config.Dial(bounded, network, address)
	if err == nil && c.driver.secure != nil {
		conn, err = secured(bounded, conn, c.driver.secure, host)
	}
	if ctx.Err() == nil { // else nobody wants it any more
		c.note(err)
	}
	return conn, err
}

// secured returns the connection with TLS on it.
func secured(ctx context.Context, plain net.Conn, config *tls.Config, host string) (net.Conn, error) {
	config = config.Clone()
	if config.ServerName == "" {
		config.ServerName = host
	}
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = plain.Close() // it is of no use
		return nil, err
	}
	return conn, nil
}

// note keeps since when no broker can be reached.
func (c *connection) note(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil:
		c.away = time.Time{}
	case c.away.IsZero():
		c.away, c.why = time.Now(), err
	}
}

// unreachable returns since when no broker can be reached, and why; zero where the last try was good.
func (c *connection) unreachable() (since time.Time, why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.away, c.why
}

// probe returns nil as soon as any broker responds. Unlike Ping it asks all at once, so that a frozen one does not hide the others.
func (c *connection) probe(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	brokers := append(c.DiscoveredBrokers(), c.SeedBrokers()...)
	results := make(chan error, len(brokers))
	for _, b := range brokers {
		asking.Go(func() {
			_, err := b.Request(ctx, kmsg.NewPtrApiVersionsRequest())
			results <- err
		})
	}
	var err error
	for range brokers {
		if err = <-results; err == nil {
			c.note(nil)
			break
		}
	}
	return err
}

func (c *connection) loginError(err error) error {
	e := c.driver.endpoints[0]
	switch cause := context.Cause(c.ctx); {
	case errors.Is(cause, ErrStranger):
		return cause
	case errors.Is(err, kerr.SaslAuthenticationFailed), errors.Is(err, kerr.UnsupportedSaslMechanism), errors.Is(err, kerr.IllegalSaslState):
		return fmt.Errorf("%w at %s (%w): check user and password, and ?sasl= in the address", broker.ErrLoginRefused, e, err)
	default:
		return fmt.Errorf("%w at %s (%w): check the address, that a Kafka broker runs there, and the firewall between", broker.ErrUnreachable, e, err)
	}
}

// ended reports whether the connection is over.
func (c *connection) ended() bool { return c.ctx.Err() != nil }

// failure returns why the connection ended, in the port's words; nil after an orderly end.
func (c *connection) failure() error {
	switch cause := context.Cause(c.ctx); {
	case cause == nil, errors.Is(cause, errClosed):
		return nil
	default:
		return fmt.Errorf("%w: %w", broker.ErrClosed, cause)
	}
}

// errOf returns why an epoch ended that is over when done is closed; nil before.
func errOf(c *connection, done <-chan struct{}) error {
	select {
	case <-done:
		return c.failure()
	default:
		return nil
	}
}
