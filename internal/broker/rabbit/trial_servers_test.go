//go:build servers

package rabbit_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestTestLimits_connections(t *testing.T) {
	t.Parallel()
	b := rabbittest.Empty(t)
	ctx := rabbittest.Context(t)
	for limit, want := range map[int]string{3: "", 2: admin.ConnectionLimitFix} {
		config := rabbittest.Config(t)
		runID := strings.TrimPrefix(b.Driver.Vhost(), rabbit.VhostOf("")) + strings.Repeat("x", limit)
		config.Username, config.Password, config.Vhost = "user"+runID, "pw", b.Driver.Vhost()
		must.Do(t, b.Management.AddUser(ctx, config.Username, config.Password, "", config.Vhost, rabbit.Permissions{}))
		t.Cleanup(func() { must.Do(t, b.Management.DeleteUser(context.WithoutCancel(ctx), config.Username)) })
		must.Do(t, b.Management.LimitConnections(ctx, config.Username, limit))
		opened := must.Get(rabbit.Open(config, rabbittest.ManagementConfig(t), ownVhost))(t)
		t.Cleanup(opened.Close)

		if c := opened.TestLimits(ctx, runID, 3); c.Fix != want || c.OK != (want == "") {
			t.Errorf("with a limit of %d: %+v", limit, c)
		}
		if left := must.Get(b.Management.ListVhosts(ctx, rabbit.VhostOf(runID)))(t); len(left) > 0 {
			t.Errorf("it has left %v", left)
		}
	}
}

// Only a broker's configuration file sets vhost_max, so a stub gives the response of RabbitMQ 4.2.5.
func TestTestLimits_virtualHosts(t *testing.T) {
	t.Parallel()
	full := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			return
		}
		http.Error(w, `{"error": "bad_request", "reason": "vhost limit of 10 is reached"}`, http.StatusBadRequest)
	}))
	t.Cleanup(full.Close)
	opened := openIn(t, rabbittest.Empty(t), rabbit.ManagementConfig{URL: full.URL}, ownVhost)

	c := opened.TestLimits(rabbittest.Context(t), "a", 1)
	_, err := opened.Provision(rabbittest.Context(t), "a", &topology.Plan{})
	if err == nil || err.Error() != c.Err().Error() || !strings.HasSuffix(c.Fix, "--set topology.isolation=prefix") {
		t.Errorf("the run says %v, and the doctor %+v", err, c)
	}
}
