package jetstream_test

import (
	"bufio"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/jetstream"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

func openAt(uri string) (admin.Broker, error) {
	return jetstream.Open(jetstream.Config{URIs: []string{uri}}, jetstream.Options{})
}

func TestPlan_unsupportedSettings(t *testing.T) {
	t.Parallel()
	b := must.Get(openAt("nats://" + porttest.Closed(t)))(t)
	brokertest.CheckRefusals(t, b, jetstream.Product, map[string]brokertest.Refusal{
		"a limit beside retry tiers": {Change: func(s *topology.Settings) { s.MaxLength = 5 }, Advice: "use strategy delayed-retry"},
		"a delay of some returns": {Change: func(s *topology.Settings) {
			s.Strategy, s.DelayedRetryType = topology.DelayedRetry, topology.DelayFailed
		}, Advice: "use all"},
	})
}

func TestOpen_addresses(t *testing.T) {
	t.Parallel()
	brokertest.CheckURIParsing(t, "nats", jetstream.ErrBadURI, openAt, map[string]string{
		"nats://127.0.0.1:4222":        "127.0.0.1",
		"nats://user:p%40ss@localhost": "localhost",
		"tls://nats.example/":          "nats.example",
		"nats://[::1]:4222":            "::1",
	})
}

func TestServerInfo_oldServer(t *testing.T) {
	t.Parallel()
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	served := make(chan struct{})
	go func() {
		defer close(served)
		if conn, err := listener.Accept(); err == nil {
			defer conn.Close()
			_, _ = io.WriteString(conn, `INFO {"server_id":"S","version":"2.11.9","max_payload":1048576,"headers":true}`+"\r\n")
			for lines := bufio.NewScanner(conn); lines.Scan(); {
				if lines.Text() == "PING" {
					_, _ = io.WriteString(conn, "PONG\r\n")
				}
			}
		}
	}()
	b := must.Get(openAt("nats://" + listener.Addr().String()))(t)
	if _, _, err := b.ServerInfo(t.Context()); !errors.Is(err, broker.ErrTooOld) || !strings.Contains(err.Error(), "2.12 or later") {
		t.Errorf("got %v, want it refused with the version that is needed", err)
	}
	b.Close()
	<-served
}
