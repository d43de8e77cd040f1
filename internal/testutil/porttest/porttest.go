// Package porttest provides an address with no listener. Only tests import it.
package porttest

import (
	"errors"
	"net"
	"testing"

	"spillway/internal/testutil/must"
)

// Closed returns a local address that refuses connections until the test ends. It is one end of an
// open connection, so no other process can listen there.
func Closed(tb testing.TB) string {
	tb.Helper()
	var config net.ListenConfig
	listener := must.Get(config.Listen(tb.Context(), "tcp", "127.0.0.1:0"))(tb)
	var dialer net.Dialer
	held, err := dialer.DialContext(tb.Context(), "tcp", listener.Addr().String())
	if err != nil {
		tb.Fatal(errors.Join(err, listener.Close()))
	}
	tb.Cleanup(func() { _ = errors.Join(held.Close(), listener.Close()) })
	return held.LocalAddr().String()
}
