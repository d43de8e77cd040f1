package serverset

import (
	"maps"
	"os"
	"slices"
	"testing"

	"spillway/internal/broker/drivers"
	"spillway/internal/run"
	"spillway/internal/stack"
)

// A run must not inject faults into a server that it does not use.
func TestHideUnusedServers(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		external run.Servers
		want     []string
	}{
		"none given":       {run.Servers{}, []string{stack.PostgreSQL, stack.Prometheus, stack.RabbitMQ}},
		"a broker given":   {run.Servers{Broker: drivers.Address{URIs: []string{"amqp://h"}}}, []string{stack.PostgreSQL, stack.Prometheus}},
		"a database given": {run.Servers{Postgres: "postgres://h"}, []string{stack.Prometheus, stack.RabbitMQ}},
	} {
		spec := Spec{External: row.external}
		if got := slices.Sorted(maps.Keys(spec.hideUnusedServers(fullStack{}).Versions())); !slices.Equal(got, row.want) {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}

// Not parallel, because it sets environment variables.
func TestLocalServers_ignorePostgresVariables(t *testing.T) {
	t.Setenv("PGSERVICE", "theirs")
	unsetPostgresVariables()
	if value, there := os.LookupEnv("PGSERVICE"); there {
		t.Errorf("PGSERVICE is still %q", value)
	}
}

// fullStack is a stack with all services.
type fullStack struct{ stack.Control }

func (fullStack) Versions() map[string]string {
	return map[string]string{stack.RabbitMQ: "4.3.6", stack.PostgreSQL: "18.6", stack.Prometheus: "3.5.3"}
}
