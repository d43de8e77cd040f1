package rabbit_test

import (
	"errors"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestProvision_rejectsConflictingOptions(t *testing.T) {
	t.Parallel()
	const api = "http://localhost"
	for name, row := range map[string]struct{ isolation, declare, management, api string }{
		"a virtual host without full management":  {topology.IsolationVhost, topology.DeclareArguments, topology.ManagementRead, api},
		"a fresh virtual host with nothing in it": {topology.IsolationVhost, topology.DeclareNone, topology.ManagementFull, api},
		"predeclared, yet declaring":              {topology.IsolationPredeclared, topology.DeclareArguments, topology.ManagementNone, ""},
		"policies without full management":        {topology.IsolationPrefix, topology.DeclarePolicy, topology.ManagementRead, api},
		"management without an address":           {topology.IsolationPrefix, topology.DeclareArguments, topology.ManagementRead, ""},
	} {
		b, err := rabbit.Open(rabbit.Config{URIs: []string{"amqp://localhost"}}, rabbit.ManagementConfig{URL: row.api},
			rabbit.Options{Isolation: row.isolation, Declare: row.declare, Management: row.management})
		must.Do(t, err)
		if _, err := b.Provision(t.Context(), "", &topology.Plan{}); !errors.Is(err, rabbit.ErrConflictingOptions) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
