//go:build servers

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

// Broker is one test's virtual host.
type Broker struct {
	Driver     *rabbit.Driver // connects to the test's virtual host
	Management *rabbit.Management
	Admin      *rabbit.Admin
	Plan       *topology.Plan // already declared

	uri string // URI of the server
}

// New creates a virtual host and declares a topology in it. change, unless it is nil, modifies the
// defaults from Settings first.
func New(tb testing.TB, change func(*topology.Settings)) *Broker {
	tb.Helper()
	b := Empty(tb)
	b.Plan = b.Build(tb, change)
	must.Do(tb, b.Admin.Declare(Context(tb), b.Plan))
	return b
}

// Empty creates an empty virtual host.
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

// Build returns the plan for Settings, modified by change unless that is nil. It declares nothing.
func (b *Broker) Build(tb testing.TB, change func(*topology.Settings)) *topology.Plan {
	tb.Helper()
	overview := must.Get(b.Management.Overview(Context(tb)))(tb)
	s := Settings(overview.Version)
	if change != nil {
		change(&s)
	}
	return must.Get(topology.Build(s))(tb)
}

// Variable returns an environment variable. It fails the test if the variable is unset, so that a
// missing server is not a pass.
func Variable(tb testing.TB, name string) string {
	tb.Helper()
	value := os.Getenv(name)
	if value == "" {
		tb.Fatalf("%s is not set; run make test, which starts the servers that this test needs", name)
	}
	return value
}

// Config returns the configuration for the test server, with timeouts that tolerate a busy machine.
func Config(tb testing.TB) rabbit.Config {
	tb.Helper()
	return rabbit.Config{URIs: []string{Variable(tb, URIVariable)}, DialTimeout: Timeout, Heartbeat: time.Minute}
}

// ManagementConfig returns the configuration for the test server's management API.
func ManagementConfig(tb testing.TB) rabbit.ManagementConfig {
	tb.Helper()
	brokerURL := must.Get(url.Parse(Variable(tb, URIVariable)))(tb)
	password, _ := brokerURL.User.Password()
	return rabbit.ManagementConfig{URL: Variable(tb, ManagementVariable), Username: brokerURL.User.Username(), Password: password, Timeout: Timeout}
}

func (b *Broker) remove(tb testing.TB, vhost string) {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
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

// Messages returns the messages in a queue without removing them. The queue must have no consumers.
func (b *Broker) Messages(tb testing.TB, queue string) []admin.Stored {
	tb.Helper()
	found := must.Get(b.Admin.ReadAll(Context(tb), []string{queue}, nil))(tb)
	return found[queue]
}

// Tamper lets a test change the virtual host directly, bypassing the driver. It runs operation on a
// channel in confirm mode, on a new connection.
func (b *Broker) Tamper(tb testing.TB, operation func(*amqp.Channel) error) {
	tb.Helper()
	brokerURL := must.Get(url.Parse(b.uri))(tb)
	conn := must.Get(amqp.DialConfig(brokerURL.String(), amqp.Config{Vhost: b.Driver.Vhost()}))(tb)
	defer func() { _ = conn.Close() }()
	channel := must.Get(conn.Channel())(tb)
	must.Do(tb, errors.Join(channel.Confirm(false), operation(channel)))
}

// KillConnections closes the virtual host's connections through the management API, repeatedly, until closed
// returns true. It has to repeat, because the API's list of connections lags by up to 5 s, for
// opening and for closing.
func (b *Broker) KillConnections(tb testing.TB, closed func() bool) {
	tb.Helper()
	ctx := Context(tb)
	b.Admin.Close() // otherwise its connection would be found first
	Eventually(tb, "the connection is listed and closed", func() bool {
		_, _ = b.Management.CloseConnections(ctx, b.Driver.Vhost()) // retried on the next poll
		return closed()
	})
}
