package rabbit_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/testutil/must"
)

func TestEffectivePolicies_waitsForStatistics(t *testing.T) {
	t.Parallel()
	var polls atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("disable_stats") || polls.Add(1) == 1 {
			fmt.Fprint(w, `[{"name": "q"}]`)
			return
		}
		fmt.Fprint(w, `[{"name": "q", "effective_policy_definition": {"max-length": 1}}, {"name": "reply", "exclusive": true}]`)
	}))
	defer server.Close()
	m := must.Get(rabbit.NewManagement(rabbit.ManagementConfig{URL: server.URL}))(t)
	defer m.Close()
	if got := must.Get(m.EffectivePolicies(t.Context(), "/"))(t); got["q"]["max-length"] != "1" {
		t.Errorf("got %v", got)
	}
}
