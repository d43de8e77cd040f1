// Package rabbittest gives a test a broker of its own: a virtual host on the server that the environment names, with a
// topology declared in it, and removed when the test ends. Only tests import it.
package rabbittest

import (
	"context"
	"crypto/rand"
	"errors"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

// Environment variables with the addresses of the server that tests use.
const (
	URIVariable        = "SPILLWAY_TEST_URI"
	ManagementVariable = "SPILLWAY_TEST_MANAGEMENT"
)

// Patience bounds every wait of a test; nothing takes that long unless it hangs. RabbitMQ gives up a client that is silent for two or three of Config's
// heartbeats, and that is later: it must not end what the code under test has to end.
const Patience = 100 * time.Second

// Broker is one test's virtual host.
type Broker struct {
	Driver     *rabbit.Driver // on the virtual host
	Management *rabbit.Management
	Admin      *rabbit.Admin
	Plan       *topology.Plan // declared

	uri string // of the server
}

// New makes a virtual host and declares a topology in it: that of Settings, as change (nil for none) leaves it.
func New(tb testing.TB, change func(*topology.Settings)) *Broker {
	tb.Helper()
	b := Empty(tb)
	b.Plan = b.Build(tb, change)
	must.Do(tb, b.Admin.Declare(Context(tb), b.Plan))
	return b
}

// Empty makes a virtual host with nothing in it.
func Empty(tb testing.TB) *Broker {
	tb.Helper()
	config := Config(tb)
	b := &Broker{uri: config.URIs[0]}
	driver := must.Get(rabbit.New(config))(tb)
	b.Management = must.Get(rabbit.NewManagement(ManagementConfig(tb)))(tb)
	vhost := "spillway-test-" + strings.ToLower(rand.Text())
	must.Do(tb, b.Management.CreateVhost(Context(tb), vhost, driver.Username()))
	b.Driver = driver.WithVhost(vhost)
	b.Admin = rabbit.NewAdmin(b.Driver)
	tb.Cleanup(func() { b.remove(tb, vhost) })
	return b
}

// Settings are those of a topology with two tiers of 200 ms and 1 s without jitter, its settings in the arguments.
func Settings(version string) topology.Settings {
	major, _, _ := rabbit.MajorMinor(version)
	return topology.Settings{
		DeadLetterStrategy: topology.AtLeastOnce, DeliveryLimit: 8, DeliveryLimitTo: topology.ToParking, ReturnVia: topology.ViaQueue,
		ParkVia: topology.ViaPublish, Tiers: []time.Duration{200 * time.Millisecond, time.Second}, TimeScale: 1,
		Declare: topology.DeclareArguments, BrokerMajor: major,
	}
}

// Build makes a plan of Settings, as change (nil for none) leaves them, and declares nothing.
func (b *Broker) Build(tb testing.TB, change func(*topology.Settings)) *topology.Plan {
	tb.Helper()
	overview := must.Get(b.Management.Overview(Context(tb)))(tb)
	s := Settings(overview.Version)
	if change != nil {
		change(&s)
	}
	return must.Get(topology.Build(s))(tb)
}

// Variable returns a variable of the environment. It fails the test when it is not set: an absent server is not a pass.
func Variable(tb testing.TB, name string) string {
	tb.Helper()
	value := os.Getenv(name)
	if value == "" {
		tb.Fatalf("%s is not set; run make test, which starts the servers that this test needs", name)
	}
	return value
}

// Context returns a context that ends with Patience, or after the test's cleanups.
func Context(tb testing.TB) context.Context {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	tb.Cleanup(cancel)
	return ctx
}

// Pauses between two looks at a condition grow: most conditions hold soon, and to ask the server costs something.
const shortestPause, longestPause = 5 * time.Millisecond, 100 * time.Millisecond

// Eventually waits for a condition of the server, which has no signal to wait on.
func Eventually(tb testing.TB, what string, condition func() bool) {
	tb.Helper()
	pause := shortestPause
	for limit := time.Now().Add(Patience); !condition(); pause = min(pause*5/4, longestPause) {
		if time.Now().After(limit) {
			tb.Fatalf("waited %v in vain: %s", Patience, what)
		}
		time.Sleep(pause)
	}
}

// Config says how the test server is reached, by a client that bears with a busy one.
func Config(tb testing.TB) rabbit.Config {
	tb.Helper()
	return rabbit.Config{URIs: []string{Variable(tb, URIVariable)}, DialTimeout: Patience, Heartbeat: time.Minute}
}

// ManagementConfig says how the test server's management API is reached.
func ManagementConfig(tb testing.TB) rabbit.ManagementConfig {
	tb.Helper()
	at := must.Get(url.Parse(Variable(tb, URIVariable)))(tb)
	password, _ := at.User.Password()
	return rabbit.ManagementConfig{URL: Variable(tb, ManagementVariable), Username: at.User.Username(), Password: password, Timeout: Patience}
}

func (b *Broker) remove(tb testing.TB, vhost string) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	b.Admin.Close()
	if err := b.Management.DeleteVhost(ctx, vhost); err != nil {
		tb.Error(err)
	}
	b.Management.Close()
}

// Ready returns how many messages are ready in a queue.
func (b *Broker) Ready(tb testing.TB, queue string) int {
	tb.Helper()
	depth := must.Get(b.Admin.Depth(Context(tb), queue))(tb)
	return depth.Ready
}

// Lying reads what lies in a queue and leaves it there. Nothing may consume the queue.
func (b *Broker) Lying(tb testing.TB, queue string) []admin.Stored {
	tb.Helper()
	found := must.Get(b.Admin.ReadAll(Context(tb), []string{queue}, nil))(tb)
	return found[queue]
}

// Tamper runs an operation on a channel of its own, which is in confirm mode.
func (b *Broker) Tamper(tb testing.TB, operation func(*amqp.Channel) error) {
	tb.Helper()
	at := must.Get(url.Parse(b.uri))(tb)
	conn := must.Get(amqp.DialConfig(at.String(), amqp.Config{Vhost: b.Driver.Vhost()}))(tb)
	defer func() { _ = conn.Close() }()
	channel := must.Get(conn.Channel())(tb)
	must.Do(tb, errors.Join(channel.Confirm(false), operation(channel)))
}

// Kill closes the connections to the virtual host over the management API, which knows a connection up to 5 s after it was
// opened, and one that is gone for as long. It returns when the one that is meant was felt to be closed.
func (b *Broker) Kill(tb testing.TB, felt func() bool) {
	tb.Helper()
	ctx := Context(tb)
	b.Admin.Close() // its connection would be found first
	Eventually(tb, "the connection is known and closed", func() bool {
		_, _ = b.Management.CloseConnections(ctx, b.Driver.Vhost()) // what could not be closed is still there, and closed next time
		return felt()
	})
}
