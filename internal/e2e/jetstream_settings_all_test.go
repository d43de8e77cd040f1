//go:build all

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nkeys"

	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/jetstream/jetstreamtest"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/tlstest"
)

func onNATS(t *testing.T, uri string, more ...string) call {
	t.Helper()
	return call{args: short(append([]string{"--uri", uri}, more...)...), env: []string{"SPILLWAY_POSTGRES=" + sharedServers(t).postgres}}
}

func tempFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	must.Do(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func TestJetStream_serverSettings(t *testing.T) {
	t.Parallel()
	const token = "s3cr3t-T0ken"
	user := must.Get(nkeys.CreateUser(nkeys.AlgEd25519))(t)
	seed, public := string(must.Get(user.Seed())(t)), must.Get(user.PublicKey())(t)
	authority := tlstest.New(t)
	cert, key := authority.Issue(t, "127.0.0.1")
	tlsBlock := func(more string) string {
		return fmt.Sprintf("tls { cert_file: %q, key_file: %q, timeout: 60, %s }", cert, key, more)
	}
	trust := []string{"--tls-ca", authority.File}
	for name, row := range map[string]struct {
		jetstream, config, uri string
		flags                  []string
	}{
		"defaults":                {uri: "nats://%s"},
		"token in the address":    {config: "authorization { token: " + token + " }", uri: "nats://" + token + "@%s", flags: set("workers.processes=1")},
		"token in a file":         {config: "authorization { token: " + token + " }", uri: "nats://%s", flags: []string{"--password-file", tempFile(t, token+"\n")}},
		"user without a password": {config: "authorization { users: [{user: orders}] }", uri: "nats://orders@%s"},
		"nkey":                    {config: "authorization { users: [{nkey: " + public + "}] }", uri: "nats://%s", flags: []string{"--credentials", tempFile(t, "\ufeff"+seed+"\r\n")}},
		"TLS flags with nats://":  {config: tlsBlock(""), uri: "nats://%s", flags: trust},
		"TLS first":               {config: tlsBlock("handshake_first: true"), uri: "tls://%s?tls_first=true", flags: trust},
		"max_request_batch":       {jetstream: "limits { max_request_batch: 3 }", uri: "nats://%s"},
		"max_bytes_required":      {config: sizeRequired, uri: "nats://u:p@%s", flags: set("workers.fail.transient=0.1")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runProfile(t, onNATS(t, fmt.Sprintf(row.uri, jetstreamtest.Start(t, row.jetstream, row.config)), row.flags...), 0)
			if r.noErrors(t); r.Messages.Applied != shortOffers {
				t.Errorf("%d applied, want %d\n%s", r.Messages.Applied, shortOffers, r.output())
			}
			if stored := must.Get(os.ReadFile(filepath.Join(r.dir, "result.json")))(t); strings.Contains(r.output()+string(stored), token) {
				t.Error("the token is in the output or the result")
			}
		})
	}
}

const sizeRequired = "accounts { A { users: [{user: u, password: p}], jetstream { max_bytes_required: true, max_file: 64MB } } }"

func TestJetStream_refusedBeforeTheLoad(t *testing.T) {
	t.Parallel()
	deny := func(subject string) string {
		return fmt.Sprintf("authorization { users: [{user: u, password: p, permissions { publish { deny: [%q] } }}] }", subject)
	}
	authority := tlstest.New(t)
	cert, key := authority.Issue(t, "127.0.0.1")
	for name, row := range map[string]struct {
		config string
		flags  []string
		want   string
	}{
		"no right to ack":        {config: deny("$JS.ACK.>"), want: `Permissions Violation for Publish to "$JS.ACK.`},
		"no right to pull":       {config: deny("$JS.API.CONSUMER.MSG.NEXT.>"), want: "CONSUMER.MSG.NEXT"},
		"no right to audit":      {config: deny("$JS.API.DIRECT.GET.>"), want: "DIRECT.GET"},
		"no right to publish":    {config: deny("*.inventory-orders.>"), want: "inventory-orders.probe"},
		"TLS flags without TLS":  {flags: []string{"--tls-ca", authority.File}, want: "secure connection not available"},
		"TLS first, not asked":   {config: fmt.Sprintf("tls { cert_file: %q, key_file: %q, handshake_first: true, timeout: 0.5 }", cert, key), want: "?tls_first=true"},
		"streams beyond a quota": {config: sizeRequired, flags: set("jetstream.max_bytes=1000000000"), want: "insufficient storage resources"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			end := spillway(t, onNATS(t, "nats://u:p@"+jetstreamtest.Start(t, "", row.config), row.flags...))
			if end.code != 6 || !strings.Contains(end.stderr, row.want) {
				t.Errorf("exit %d, want 6 and %q\n%s", end.code, row.want, end.output())
			}
		})
	}
}

func onSharedNATS(t *testing.T, sets ...string) call {
	t.Helper()
	return onNATS(t, brokertest.SharedServerURI(t, "SPILLWAY_TEST_JETSTREAM"), set(sets...)...)
}

// A stream with retry tiers cannot refuse publishes when it is full.
func TestJetStream_fullStreamIsNoLoss(t *testing.T) {
	t.Parallel()
	r := runProfile(t, onSharedNATS(t, "jetstream.max_bytes=10000", "workers.rate_limit=5", "workers.prefetch=1", "workers.ack_batch=1", "workers.concurrency=1", "drain.timeout=200ms", "expect.queued=any"), 5)
	if !strings.Contains(r.finding(t, "account"), "discards its oldest messages above 10000 bytes") || r.Messages.Lost != 0 {
		t.Errorf("%d lost\n%s", r.Messages.Lost, r.output())
	}
}

func TestJetStream_backoff(t *testing.T) {
	t.Parallel()
	r := runProfile(t, onSharedNATS(t, "topology.strategy=backoff", "topology.tiers=[1s, 3s]", "topology.time_scale=1", "workers.fail.transient=0.4",
		"retry.attempts=3", "expect.parked=any"), 0)
	r.noErrors(t)
	// A message that fails twice waits for both delays. Linear delays would be 3 s, and a NAK would
	// bring it back at once.
	if slowest := r.Latency.Sojourn.Max; slowest < 4 || r.Messages.Applied+r.Messages.Parked != shortOffers {
		t.Errorf("the slowest took %v s, want 4 or more; account %+v", slowest, r.Messages)
	}
}

func TestJetStream_maxDeliver(t *testing.T) {
	t.Parallel()
	r := runProfile(t, onSharedNATS(t, "topology.strategy=requeue", "topology.tiers=[50ms]", "jetstream.max_deliver=true", "topology.delivery_limit=2",
		"retry.attempts=100", "workers.fail.transient=1", "expect.parked=any"), 0)
	if m := r.Messages; m.Parked != shortOffers || m.Delivered != 3*shortOffers || m.QueuedAtEnd != 0 {
		t.Errorf("want all parked after three deliveries: %+v", m)
	}
}

// Messages that wait for a redelivery count as pending, and stop all others.
func TestJetStream_maxAckPending(t *testing.T) {
	t.Parallel()
	sets := []string{
		"topology.strategy=delayed-retry", "topology.tiers=[5m]", "topology.time_scale=1", "workers.fail.transient=1", "drain.timeout=8s", "expect.queued=any",
	}
	r := runProfile(t, onSharedNATS(t, slices.Concat(sets, []string{"jetstream.max_ack_pending=20"})...), 0)
	if m := r.Messages; m.Delivered != 20 || m.QueuedAtEnd != shortOffers {
		t.Errorf("want 20 deliveries, and all queued: %+v", m)
	}
}

// A round that MaxAckPending keeps from filling goes on with the messages that it has.
func TestJetStream_roundLargerThanMaxAckPending(t *testing.T) {
	t.Parallel()
	r := runProfile(t, onSharedNATS(t, "workers.poll.size=10", "jetstream.max_ack_pending=3"), 0)
	if m := r.Messages; m.Applied != shortOffers || m.QueuedAtEnd != 0 {
		t.Errorf("want all applied: %+v", m)
	}
}
