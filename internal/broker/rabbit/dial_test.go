package rabbit_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/testutil/must"
)

// silent accepts connections and never responds.
func silent(t *testing.T) (uri string) {
	t.Helper()
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { _ = listener.Close() })
	return "amqp://guest:secret@" + listener.Addr().String()
}

// TestDial_reportsImmediateDisconnect covers a connection that closes before the library's first
// request. That happens when a required client certificate is missing, which TLS 1.3 reports only
// after the handshake.
func TestDial_reportsImmediateDisconnect(t *testing.T) {
	t.Parallel()
	why := errors.New("remote error: tls: certificate required")
	if err := rabbit.LoginError(amqp.ErrClosed, why); !errors.Is(err, broker.ErrUnreachable) || !errors.Is(err, why) {
		t.Errorf("%v, want %v", err, why)
	}
}

func TestDial_honorsContext(t *testing.T) {
	t.Parallel()
	d := must.Get(rabbit.New(rabbit.Config{URIs: []string{silent(t)}, DialTimeout: rabbittest.Timeout}))(t)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	started := time.Now()
	if _, err := d.OpenPublisher(ctx, "x", 1, nil, nil); !errors.Is(err, broker.ErrUnreachable) {
		t.Errorf("got %v", err)
	}
	if took := time.Since(started); took >= rabbittest.Timeout {
		t.Errorf("it took %v", took)
	}
}

// A run takes these words in an error for the broker's report of its limit.
func TestDial_namesAConnectionLimitOnlyIfTheBrokerDoes(t *testing.T) {
	t.Parallel()
	for reason, want := range map[string]bool{
		"NOT_ALLOWED - access to vhost 'v' refused for user 'u'":                                  false,
		"NOT_ALLOWED - access to vhost 'v' refused for user 'u': connection limit (2) is reached": true,
	} {
		err := rabbit.LoginError(&amqp.Error{Code: amqp.NotAllowed, Reason: reason, Server: true}, nil)
		if !errors.Is(err, broker.ErrLoginRefused) || strings.Contains(err.Error(), "connection limit") != want {
			t.Errorf("%s: %v", reason, err)
		}
	}
}
