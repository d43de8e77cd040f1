//go:build all

package kafka_test

import (
	"context"
	"errors"
	"net"
	"net/url"
	"strings"
	"testing"

	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/kafka"
	"spillway/internal/testutil/must"
)

// TestBroker_rejectsUnlistedAdvertisedHost connects to the server under an alias, so that its
// advertised address is a different host.
func TestBroker_rejectsUnlistedAdvertisedHost(t *testing.T) {
	t.Parallel()
	at := must.Get(url.Parse(server(t)))(t)
	actual := at.Host
	at.Host = "broker.test:9092"
	for _, allowed := range []bool{false, true} {
		dialled := make(chan string, 100)
		c := kafka.Config{URIs: []string{at.String()}, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			dialled <- address
			return new(net.Dialer).DialContext(ctx, network, actual)
		}, DialTimeout: brokertest.Timeout}
		if allowed {
			c.AllowHosts = []string{"127.0.0.1"}
		}
		b, err := kafka.Open(c, kafka.Topics{})
		must.Do(t, err)
		_, _, err = b.ServerInfo(t.Context())
		b.Close()
		if allowed != (err == nil) || (!allowed && (!errors.Is(err, kafka.ErrHostNotAllowed) || !strings.Contains(err.Error(), "--allow-host 127.0.0.1"))) {
			t.Errorf("allowed %v: %v", allowed, err)
		}
		close(dialled)
		for address := range dialled {
			if !allowed && address != at.Host {
				t.Errorf("dialled %s, which is not allowed", address)
			}
		}
	}
}
