package sqs

import (
	"context"
	"errors"
	"net"
	"testing"

	"spillway/internal/testutil/must"
)

func TestClient_dialsOnlyConfiguredAddress(t *testing.T) {
	t.Parallel()
	errDialled := errors.New("dialled")
	d := must.Get(New(Config{URIs: []string{"sqs+http://queues.test"}, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errDialled
	}}))(t)
	c := d.client("test", 0)
	for address, want := range map[string]error{"queues.test:80": errDialled, "queues.test:81": errForeignHost, "elsewhere.test:80": errForeignHost} {
		if _, err := c.transport.DialContext(t.Context(), "tcp", address); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", address, err, want)
		}
	}
}
