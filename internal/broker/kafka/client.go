package kafka

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
)

// client sends admin requests. It is safe for concurrent use.
type client struct {
	driver *Driver

	mu   sync.Mutex
	conn *questions // nil before the first request; guarded by mu
}

// questions is a connection for them.
type questions struct {
	*connection
	admin *kadm.Client
}

const (
	// retryFor outlasts a failover with default settings: a controller election, and then broker.session.timeout.ms of 9 s.
	retryFor   = 30 * time.Second
	retryPause = 250 * time.Millisecond
)

// errReplaced is why a connection ended that another request has replaced.
var errReplaced = errors.New("replaced after a network error")

// ask calls do until it returns no transient error, for as long as any broker accepts a login. franz-go retries most errors by itself, but not a failed
// dial of a request that it splits among brokers, and it then keeps the dead broker as coordinator (1.22). So a network error replaces the connection.
func (a *client) ask(ctx context.Context, do func(*questions) error) error {
	deadline := time.Now().Add(retryFor)
	for {
		c, err := a.open(ctx)
		if err != nil {
			return err
		}
		if err = do(c); err == nil || ctx.Err() != nil {
			return err
		}
		switch cause := context.Cause(c.ctx); {
		case errors.Is(cause, ErrStranger):
			return cause
		case errors.Is(cause, errReplaced):
		case cause == nil && networkError(err):
			c.end(errReplaced)
		case cause != nil || !transient(err):
			return err
		}
		if time.Now().After(deadline) || !broker.Wait(ctx, retryPause) {
			return err
		}
	}
}

func networkError(err error) bool {
	_, is := errors.AsType[*net.OpError](err)
	return is || kgo.IsRetryableBrokerErr(err) || errors.Is(err, errNoResponse)
}

// transient reports whether a broker's error will pass, as during an election. Kafka calls an unknown topic retriable, too.
func transient(err error) bool {
	return kerr.IsRetriable(err) && !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.UnknownTopicID)
}

func (a *client) open(ctx context.Context) (*questions, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.conn != nil && !a.conn.ended() {
		return a.conn, nil
	}
	a.release()
	conn, err := a.driver.connect(ctx, "spillway-admin")
	if err != nil {
		return nil, err
	}
	a.conn = &questions{conn, kadm.NewClient(conn.Client)}
	return a.conn, nil
}

func (a *client) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.release()
}

// release closes the connection, if there is one. The caller holds mu.
func (a *client) release() {
	if a.conn != nil {
		a.conn.close()
		a.conn = nil
	}
}
