package rabbit_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/testutil/must"
)

func TestImport_namesQueueThatWasSkipped(t *testing.T) {
	t.Parallel()
	b, ctx := rabbittest.Empty(t), rabbittest.Context(t)
	const others = `{"name": "amq.reserved", "arguments": {"x-queue-type": "quorum"}},
 {"name": "sound", "arguments": {"x-queue-type": "quorum"}}`
	for _, c := range []struct {
		kind    string
		needed  []string
		refused bool
	}{
		{"quorum", nil, true},
		{"stream", []string{"sound", "skipped"}, true},
		{"stream", []string{"sound"}, false},
	} {
		definitions := fmt.Appendf(nil, `{"queues": [%s, {"name": "skipped", "auto_delete": true, "arguments": {"x-queue-type": %q}}]}`, others, c.kind)
		err := b.Management.Import(ctx, b.Driver.Vhost(), definitions, c.needed...)
		if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), `did not create a queue: "skipped"`) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestEffectivePolicies(t *testing.T) {
	t.Parallel()
	b, ctx := rabbittest.New(t, nil), rabbittest.Context(t)
	must.Do(t, b.Management.Import(ctx, b.Driver.Vhost(), []byte(`{
 "queues": [{"name": "p.quorum", "durable": true, "auto_delete": false, "arguments": {"x-queue-type": "quorum"}},
  {"name": "p.classic", "durable": true, "auto_delete": false, "arguments": {"x-queue-type": "classic"}}],
 "policies": [{"name": "pcre", "pattern": "^p\\.(?!amq)", "apply-to": "queues", "priority": 1, "definition": {"max-length": 1}},
  {"name": "classic", "pattern": "^p\\.", "apply-to": "queues", "priority": 2, "definition": {"max-length": 2, "queue-mode": "lazy"}}]}`)))
	got := must.Get(b.Management.EffectivePolicies(ctx, b.Driver.Vhost()))(t)
	if got["p.quorum"]["max-length"] != "1" || got["p.classic"]["max-length"] != "2" { // quorum queues ignore a policy with queue-mode
		t.Errorf("got %v", got)
	}
}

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
