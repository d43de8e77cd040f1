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

// adminClient sends admin requests. It is safe for concurrent use.
type adminClient struct {
	driver *Driver

	mu   sync.Mutex
	conn *adminConn // nil before the first request; guarded by mu
}

// adminConn is a connection for admin requests.
type adminConn struct {
	*connection
	admin *kadm.Client
}

const (
	// retryTimeout outlasts a failover with default settings: a controller election, then
	// broker.session.timeout.ms of 9 s.
	retryTimeout = 30 * time.Second
	retryPause   = 250 * time.Millisecond
)

// errReplaced is why an admin connection ended after a request had a network error. Other requests
// on that connection are retried on a new one.
var errReplaced = errors.New("replaced after a network error")

// retry calls do until it succeeds, fails permanently, no broker accepts a login, or retryTimeout
// passes. franz-go (1.22) retries most errors itself, but not a failed dial for a request that it
// splits across brokers, and afterwards it still takes the dead broker for the coordinator. So
// after a network error, retry opens a new connection.
func (a *adminClient) retry(ctx context.Context, do func(*adminConn) error) error {
	deadline := time.Now().Add(retryTimeout)
	for {
		c, err := a.open(ctx)
		if err != nil {
			return err
		}
		if err = do(c); err == nil || ctx.Err() != nil {
			return err
		}
		switch cause := context.Cause(c.ctx); {
		case errors.Is(cause, ErrHostNotAllowed):
			return cause
		case errors.Is(cause, errReplaced):
		case cause == nil && isNetworkError(err):
			c.end(errReplaced)
		case cause != nil || !isTransient(err):
			return err
		}
		if time.Now().After(deadline) || !broker.Wait(ctx, retryPause) {
			return err
		}
	}
}

func isNetworkError(err error) bool {
	_, isOpError := errors.AsType[*net.OpError](err)
	return isOpError || kgo.IsRetryableBrokerErr(err) || errors.Is(err, errNoResponse)
}

// isTransient reports whether err is temporary, as during a leader election. It excludes unknown
// topics, which Kafka also marks retriable.
func isTransient(err error) bool {
	return kerr.IsRetriable(err) && !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.UnknownTopicID)
}

func (a *adminClient) open(ctx context.Context) (*adminConn, error) {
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
	a.conn = &adminConn{conn, kadm.NewClient(conn.Client)}
	return a.conn, nil
}

func (a *adminClient) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.release()
}

// release closes the connection, if there is one. The caller holds mu.
func (a *adminClient) release() {
	if a.conn != nil {
		a.conn.close()
		a.conn = nil
	}
}
