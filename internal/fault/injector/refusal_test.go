package injector

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"spillway/internal/observe/wiretap"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
)

// proxyTo starts a proxy, and returns it with its address.
func proxyTo(t *testing.T, upstream string) (*wiretap.Proxy, string) {
	t.Helper()
	proxy := must.Get(wiretap.Listen(wiretap.Config{Upstream: upstream, Opaque: true}))(t)
	t.Cleanup(proxy.Close)
	return proxy, net.JoinHostPort("127.0.0.1", proxy.Port())
}

func isRefused(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

func TestRefuseDuring_followsTheServer(t *testing.T) {
	t.Parallel()
	server, serverAddress := proxyTo(t, "127.0.0.1:0")
	proxy, address := proxyTo(t, serverAddress)
	start := func(ctx context.Context) error {
		if eventually(ctx, 5*listenPoll, func() bool { return !isRefused(address) }) {
			t.Error("the proxy accepted a connection before the server")
		}
		must.Do(t, server.Resume())
		if !eventually(ctx, time.Minute, func() bool { return !isRefused(address) }) {
			t.Error("the proxy refused connections until the server was ready")
		}
		return nil
	}
	release := must.Get(refuseDuring([]Front{{Proxy: proxy, Address: serverAddress}}, func() (stack.Release, error) {
		if !isRefused(address) {
			t.Error("the proxy accepted a connection while the server stopped")
		}
		return start, server.Refuse()
	}))(t)
	must.Do(t, release(t.Context()))
}

func TestRefuseDuring_resumesAfterAFailedStop(t *testing.T) {
	t.Parallel()
	proxy, address := proxyTo(t, "127.0.0.1:0")
	_, err := refuseDuring([]Front{{Proxy: proxy}}, func() (stack.Release, error) { return nil, stack.ErrUnknownService })
	if !errors.Is(err, stack.ErrUnknownService) || isRefused(address) {
		t.Errorf("error %v, refused %v", err, isRefused(address))
	}
}
