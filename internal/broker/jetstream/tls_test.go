//go:build all

package jetstream_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/jetstream"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/tlstest"
)

func TestTLS(t *testing.T) {
	t.Parallel()
	plain := must.Get(url.Parse(server(t)))(t)
	trusted, other := tlstest.New(t), tlstest.New(t)
	config := trusted.Server(t, "nats.test")
	config.ClientAuth = tls.RequireAndVerifyClientCert
	secure := *plain
	secure.Scheme, secure.Host = "tls", startTLSProxy(t, plain.Host, config)
	unnamed, unmarked := *plain, secure
	unnamed.Scheme, unmarked.Scheme = "tls", "nats"
	cert, key := trusted.Issue(t, "client")
	ctx, cancel := context.WithTimeout(t.Context(), brokertest.Timeout) // without a deadline nats.go applies its own short timeout
	defer cancel()
	good := admin.TLS{CAFile: trusted.File, CertFile: cert, KeyFile: key, ServerName: "nats.test"}
	for name, row := range map[string]struct {
		at   url.URL
		tls  admin.TLS
		want error
	}{
		"all right":                  {secure, good, nil},
		"another authority":          {secure, admin.TLS{CAFile: other.File, CertFile: cert, KeyFile: key, ServerName: "nats.test"}, broker.ErrUnreachable},
		"another name than expected": {secure, admin.TLS{CAFile: trusted.File, CertFile: cert, KeyFile: key}, broker.ErrUnreachable},
		"no client certificate":      {secure, admin.TLS{CAFile: trusted.File, ServerName: "nats.test"}, broker.ErrUnreachable},
		"a server without TLS":       {unnamed, good, broker.ErrUnreachable},
		"nats:// with TLS settings":  {unmarked, good, nil},
		"nats:// with TLS settings, and a server without TLS": {*plain, good, broker.ErrUnreachable},
	} {
		b, err := jetstream.Open(jetstream.Config{
			URIs: []string{row.at.String()}, TLS: row.tls, DialTimeout: brokertest.Timeout, Heartbeat: time.Minute,
		}, jetstream.Options{})
		must.Do(t, err)
		if _, _, err := b.ServerInfo(ctx); !errors.Is(err, row.want) {
			t.Errorf("%s: got %v, want %v", name, err, row.want)
		}
		b.Close()
	}
}

// startTLSProxy returns the address of a proxy that requires TLS as a NATS server does: in its
// plaintext INFO line.
func startTLSProxy(t *testing.T, backend string, config *tls.Config) string {
	t.Helper()
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	var serving sync.WaitGroup
	t.Cleanup(func() {
		_ = listener.Close()
		serving.Wait()
	})
	serving.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { proxyTLS(client, backend, config) })
		}
	})
	return listener.Addr().String()
}

// proxyTLS returns when either side closes.
func proxyTLS(client net.Conn, backend string, config *tls.Config) {
	defer client.Close()
	behind, err := net.Dial("tcp", backend)
	if err != nil {
		return
	}
	defer behind.Close()
	from := bufio.NewReader(behind)
	greeting, err := from.ReadString('\n')
	if err != nil {
		return
	}
	if _, err := io.WriteString(client, strings.Replace(greeting, "{", `{"tls_required":true,`, 1)); err != nil {
		return
	}
	encrypted := tls.Server(client, config)
	var back sync.WaitGroup
	defer back.Wait()
	back.Go(func() {
		_, _ = io.Copy(encrypted, from)
		_ = client.Close()
	})
	_, _ = io.Copy(behind, encrypted)
	_ = behind.Close()
}
