//go:build servers

package cleanup_test

import (
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/drivers"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/sut/cleanup"
	"spillway/internal/testutil/must"
)

// leftovers is what a run might leave behind: a virtual host with a topology, and a schema.
type estate struct {
	broker *rabbittest.Broker
	schema string
}

func newEstate(t *testing.T) *estate {
	t.Helper()
	return &estate{
		broker: rabbittest.New(t, nil),
		schema: postgrestest.New(t, postgres.Settings{SKUs: 1, InitialStock: 1}).Schema(),
	}
}

func (e *estate) access(t *testing.T) cleanup.Access {
	t.Helper()
	return cleanup.Access{
		Broker: drivers.Address{
			URIs: rabbittest.Config(t).URIs, Management: []string{rabbittest.Variable(t, rabbittest.ManagementVariable)}, Timeout: rabbittest.Timeout,
		},
		Postgres: postgrestest.URI(t),
	}
}

func (e *estate) vhostThere(t *testing.T) bool {
	t.Helper()
	found := must.Get(e.broker.Management.ListVhosts(rabbittest.Context(t), e.broker.Driver.Vhost()))(t)
	return len(found) > 0
}

// queueExists reports whether the topology's work queue exists.
func (e *estate) queueExists(t *testing.T) bool {
	t.Helper()
	found := must.Get(e.broker.Management.ListNames(rabbittest.Context(t), rabbit.KindQueues, e.broker.Driver.Vhost(), e.broker.Plan.Work))(t)
	return slices.Contains(found, e.broker.Plan.Work)
}

func (e *estate) schemaThere(t *testing.T) bool {
	t.Helper()
	conn := must.Get(pgx.Connect(rabbittest.Context(t), postgrestest.URI(t)))(t)
	defer func() { _ = conn.Close(rabbittest.Context(t)) }()
	var there bool
	must.Do(t, conn.QueryRow(rabbittest.Context(t), "select exists(select from pg_namespace where nspname = $1)", e.schema).Scan(&there))
	return there
}

// The subtests share one set of leftovers, and each removes more of it.
func TestWatchdog_removesOnlyTrackedResources(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	vhost, schema := atBroker(admin.Resource{Scope: e.broker.Driver.Vhost()}), cleanup.Resource{Schema: e.schema}
	t.Run("nothing after Stop", func(t *testing.T) {
		if err := start(t, e.access(t), vhost, schema).Stop(); err != nil {
			t.Errorf("it ended with %v", err)
		}
		if !e.vhostThere(t) || !e.queueExists(t) || !e.schemaThere(t) {
			t.Error("something is gone")
		}
	})
	t.Run("only its queue from a shared virtual host", func(t *testing.T) {
		queue := atBroker(admin.Resource{Scope: vhost.AtBroker.Scope, Kind: rabbit.KindQueues, Name: e.broker.Plan.Work})
		if err := start(t, e.access(t), queue).Abandon(); err != nil {
			t.Errorf("its work ended with %v", err)
		}
		if e.queueExists(t) || !e.vhostThere(t) || !e.schemaThere(t) {
			t.Error("want the queue gone, and all else there")
		}
	})
	t.Run("everything when the parent dies", func(t *testing.T) {
		c := start(t, e.access(t),
			atBroker(admin.Resource{Scope: "spillway-test-that-never-was"}), // missing resources are not an error
			cleanup.Resource{Schema: "spillway_test_that_never_was"},
			vhost, schema,
		)
		if err := c.Abandon(); err != nil {
			t.Errorf("its work ended with %v", err)
		}
		if e.vhostThere(t) || e.schemaThere(t) {
			t.Error("something is left")
		}
	})
}

func atBroker(r admin.Resource) cleanup.Resource { return cleanup.Resource{AtBroker: r} }

func start(t *testing.T, a cleanup.Access, resources ...cleanup.Resource) *cleanup.Watchdog {
	t.Helper()
	c := must.Get(cleanup.Start(a))(t)
	must.Do(t, c.Track(resources...))
	return c
}
