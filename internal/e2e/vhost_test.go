//go:build servers

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

var shapesBinary = sync.OnceValues(func() (string, error) {
	binary := filepath.Join(suite.scratch, "shapes")
	return binary, build(suite.repository, "./internal/e2e/testdata/shapes", binary)
})

const shapesProfile = `name: shapes
load: {rate: 100, duration: 1s}
message: {exchange: "", routing_key: orders, body: message.txt}
service:
  command: [%q, %q]
  env: {AMQP_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}"}
  queue: orders
  done: {sql: "select id, at from done where at >= $1"}
setup: {definitions: definitions.json, sql: [schema.sql]}
drain: {timeout: 60s}
`

// shapesRun returns the arguments that send 100 messages to a shape of testdata/shapes. The
// definitions have the work queue, and retry queues with a tier each.
func shapesRun(t *testing.T, shape string, retryQueues int) []string {
	t.Helper()
	queues := []string{`{"name": "orders", "durable": true, "auto_delete": false, "arguments": {}}`}
	for i := range retryQueues {
		queues = append(queues, fmt.Sprintf(`{"name": "retry.%d", "durable": true, "auto_delete": false, "arguments": {"x-message-ttl": %d, `+
			`"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "orders"}}`, i, (i+1)*1000))
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"spillway.yaml":    fmt.Sprintf(shapesProfile, must.Get(shapesBinary())(t), shape),
		"definitions.json": `{"queues": [` + strings.Join(queues, ", ") + `]}`,
		"schema.sql":       "create table done (id text primary key, at timestamptz not null default now());",
		"message.txt":      "{{seq}}",
	} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return []string{"run", filepath.Join(dir, "spillway.yaml"), "--keep=false"}
}

// finalStates is the part of an account that the shapes differ in.
type finalStates struct{ applied, parked, queued, lost, notAudited int64 }

// shapeCase is a run on one shape of virtual host, and its account.
type shapeCase struct {
	shape       string
	retryQueues int
	sets        []string
	exit        int
	want        finalStates
	queues      string // the prefix of "name role" of every queue that has messages
	unreadable  string // in the finding
	drained     bool
}

func (tt shapeCase) check(t *testing.T) {
	t.Helper()
	r := runProfile(t, sharedServers(t).call(append(shapesRun(t, tt.shape, tt.retryQueues), set(tt.sets...)...)...), tt.exit)
	m := r.Messages
	if got := (finalStates{m.Applied, m.Parked, m.QueuedAtEnd, m.Lost, m.NotAudited}); got != tt.want || m.Overlaps != 0 {
		t.Errorf("account %+v with %d overlaps, want %+v and none\n%s", got, m.Overlaps, tt.want, r.output())
	}
	checkQueues(t, m.Queues, tt.queues, m.Parked+m.QueuedAtEnd)
	if tt.unreadable != "" && !strings.Contains(r.finding(t, "account"), tt.unreadable) {
		t.Errorf("%q is not in the finding: %s", tt.unreadable, r.finding(t, "account"))
	}
	if tt.drained && slices.ContainsFunc(r.Findings, func(f result.Finding) bool { return f.Code == "not-drained" }) {
		t.Errorf("the drain timed out\n%s", r.output())
	}
	if tt.shape == "long-delay" && !strings.Contains(r.finding(t, "drain-too-short"), "the TTL of a retry queue; set drain.timeout to") {
		t.Errorf("the finding does not name the timer and the remedy\n%s", r.output())
	}
	if tt.shape == "error-queue" && strings.Contains(r.output(), "the queues are empty, but") {
		t.Errorf("the drain did not find the parked messages\n%s", r.output())
	}
}

func TestAccount_findsTheErrorQueue(t *testing.T) {
	t.Parallel()
	shapeCase{shape: "error-queue", sets: []string{"thresholds=[messages.parked<=10]"}, want: finalStates{applied: 90, parked: 10}, queues: "errors parking", drained: true}.check(t)
}

func checkQueues(t *testing.T, queues []result.QueueAtEnd, prefix string, want int64) {
	t.Helper()
	for _, q := range queues {
		want -= q.Messages
		if !strings.HasPrefix(q.Name+" "+q.Role, prefix) {
			t.Errorf("messages are in %+v, want them in %s", q, prefix)
		}
	}
	if queues == nil || want != 0 {
		t.Errorf("queues %+v leave out %d parked or queued messages", queues, want)
	}
}
