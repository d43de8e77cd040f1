//go:build all

package e2e

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/must"
)

func TestDoctor_cleansOnlyFinishedRuns(t *testing.T) {
	t.Parallel()
	env := takeStack(t).env()
	s := stackServers(t, env)
	const gone, busy, foreign = "20200102t030405-ab12", "20200102t030406-ab12", "production"
	for _, name := range []string{gone, busy, foreign} {
		s.createLeftovers(t, name)
	}
	s.holdConnection(t, rabbit.VhostPrefix+busy)
	for _, queue := range []string{"spillway-" + gone + ".inventory.orders", "spillway.orders", "orders"} { // in the default virtual host
		s.request(t, http.MethodPut, "/api/queues/%2F/"+queue, map[string]any{"durable": true})
	}
	s.request(t, http.MethodPut, "/api/exchanges/%2F/spillway-"+gone+".orders", map[string]any{"type": "topic"})
	policy := map[string]any{"pattern": "^none$", "definition": map[string]any{"max-length": 7}}
	s.request(t, http.MethodPut, "/api/policies/%2F/spillway.spillway-"+gone+".inventory.orders", policy)

	c := doctor(t, env, 0)["servers: leftovers"]
	if c.Condition != "note" || !strings.Contains(c.Detail, gone) || strings.Contains(c.Detail, "spillway-"+busy) || strings.Contains(c.Detail, foreign) {
		t.Errorf("leftovers are %+v, want those of %s alone", c, gone)
	}
	if c := doctor(t, env, 0, "--clean")["servers: leftovers"]; c.Condition != "ok" || !strings.HasPrefix(c.Detail, "removed ") {
		t.Errorf("leftovers are %+v, want them removed", c)
	}
	vhosts, err := s.api(t).ListVhosts(t.Context(), rabbit.VhostPrefix)
	if want := []string{rabbit.VhostPrefix + busy, rabbit.VhostPrefix + foreign}; err != nil || !slices.Equal(vhosts, want) {
		t.Errorf("%v: virtual hosts are %v, want %v", err, vhosts, want)
	}
	if schemas := s.schemas(t, "spillway_"); !slices.Equal(schemas, []string{"spillway_" + foreign}) {
		t.Errorf("schemas are %v, want the foreign one", schemas)
	}
	if queues := s.queues(t, "%2F"); !slices.Equal(queues, []string{"orders", "spillway.orders"}) {
		t.Errorf("queues are %v, want the foreign ones", queues)
	}
	if policies := s.names(t, "/api/policies/%2F"); len(policies) != 0 {
		t.Errorf("policies are %v, want none", policies)
	}
	if exchanges := s.names(t, "/api/exchanges/%2F"); slices.Contains(exchanges, "spillway-"+gone+".orders") {
		t.Errorf("exchanges are %v, want none of the run", exchanges)
	}
	for _, queue := range []string{"orders", "spillway.orders"} {
		s.request(t, http.MethodDelete, "/api/queues/%2F/"+queue, nil)
	}
}

// createLeftovers creates the virtual host and schema that a run would leave behind.
func (s shared) createLeftovers(t *testing.T, runID string) {
	t.Helper()
	api := s.api(t)
	must.Do(t, api.CreateVhost(t.Context(), rabbit.VhostPrefix+runID, api.Username()))
	schema := `"spillway_` + runID + `"`
	must.Get(s.connect(t).Exec(t.Context(), "create schema "+schema+"; comment on schema "+schema+" is 'made by spillway for one run'"))(t)
}

// holdConnection keeps a connection to a virtual host open until the test is over, and returns when
// the broker shows it.
func (s shared) holdConnection(t *testing.T, vhost string) {
	t.Helper()
	driver := must.Get(rabbit.New(rabbit.Config{URIs: []string{s.uri}, Vhost: vhost}))(t)
	link := must.Get(driver.OpenPublisher(t.Context(), "e2e", 1, func([]broker.Settlement) {}, nil))(t)
	t.Cleanup(func() { link.Abort(); <-link.Done() })
	api := s.api(t)
	eventually(t, "the connection in the statistics", func() bool {
		n, err := api.Connections(t.Context(), vhost)
		return err == nil && n == 1
	})
}
