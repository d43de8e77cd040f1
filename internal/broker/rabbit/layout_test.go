package rabbit

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

var testRoutes = routeTable{
	"topic":   {kind: "topic", alternate: "rest", bindings: []sourceBinding{{"order.*", "orders", "queue"}, {"order.#", "headers", "exchange"}}},
	"headers": {kind: "headers", bindings: []sourceBinding{{"", "by header", "queue"}, {"", "topic", "exchange"}}},
	"rest":    {kind: "fanout", bindings: []sourceBinding{{"", "unrouted", "queue"}}},
}

func TestRouteTable_certain(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		exchange, key string
		want          []string
	}{
		{"", "orders", []string{"orders"}},
		{"topic", "order.created", []string{"orders"}},
		{"topic", "other", []string{"unrouted"}},
		{"missing", "order.created", nil},
	} {
		if got := testRoutes.certainQueues(tt.exchange, tt.key); !slices.Equal(got, tt.want) {
			t.Errorf("%q with key %q reaches %q, want %q", tt.exchange, tt.key, got, tt.want)
		}
	}
}

func TestRouteTable_deadLetters(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		policy, arguments settings
		want              []string
		byKey             bool
	}{
		"none":                     {},
		"any key":                  {policy: settings{"dead-letter-exchange": "topic"}, want: []string{"by header", "orders"}},
		"a key without a binding":  {policy: settings{"dead-letter-exchange": "topic", "dead-letter-routing-key": "x"}, want: []string{"unrouted"}},
		"an argument takes effect": {policy: settings{"dead-letter-exchange": "topic"}, arguments: settings{"x-dead-letter-exchange": ""}, byKey: true},
	} {
		got := testRoutes.describe(&listedQueue{declared: declared{Policy: tt.policy, Arguments: tt.arguments}})
		if !slices.Equal(got.DeadLettersTo, tt.want) || got.DeadLettersByKey != tt.byKey {
			t.Errorf("%s: %+v, want %q and by key %v", name, got, tt.want, tt.byKey)
		}
	}
}

func TestRouteTable_lowerLengthLimitApplies(t *testing.T) {
	t.Parallel()
	q := testRoutes.describe(&listedQueue{declared: declared{Policy: settings{"max-length": "500"}, Arguments: settings{"x-max-length": "1000"}}})
	if q.MaxLength == nil || *q.MaxLength != 500 || q.MaxLengthBytes != nil {
		t.Errorf("%+v, want a length of 500, and no limit in bytes", q)
	}
}

func TestTotal_queueIsBeingDeleted(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 1 {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		w.WriteHeader(http.StatusNotFound)
	}))
	defer server.Close()
	m := must.Get(NewManagement(ManagementConfig{URL: server.URL}))(t)
	defer m.Close()
	if _, err := m.totals(t.Context(), "/", "private"); !errors.Is(err, admin.ErrNotFound) {
		t.Errorf("got %v, want not found", err)
	}
}

func TestListedQueue_quorumQueueDropsDespiteRejectPublishDLX(t *testing.T) {
	t.Parallel()
	arguments := settings{"x-max-length": "20", "x-overflow": "reject-publish-dlx"}
	for kind, want := range map[string][]broker.Drop{"classic": nil, "quorum": {{Setting: "x-max-length 20", Messages: 20}}} {
		q := listedQueue{declared: declared{Type: kind, Arguments: arguments}}
		if got := q.limits().Drops; !slices.Equal(got, want) {
			t.Errorf("a %s queue drops by %v, want %v", kind, got, want)
		}
	}
}

func TestCompareQueue_leavesOutStorage(t *testing.T) {
	t.Parallel()
	intended := topology.Queue{Arguments: map[string]any{"x-queue-type": "classic"}}
	policy := settings{"queue-version": "2", "ha-mode": "all", "ha-sync-mode": "automatic", "queue-mode": "lazy", "max-length": "10"}
	want := []string{`max-length is "10", intended to be unset`}
	if got := compareQueue(intended, declared{Type: "classic", Policy: policy}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRouteTable_defaultsDependOnVersion(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		version, kind        string
		hasLimit, hasTimeout bool
	}{
		{"3.13.7", "quorum", false, true},
		{"4.0.0", "quorum", true, true},
		{"4.3.6", "quorum", true, true},
		{"4.2.5", "classic", false, true},
		{"4.3.0", "classic", false, false},
		{"5.0.0", "classic", false, false},
		{"", "classic", false, true},
	} {
		q := testRoutes.describe(&listedQueue{declared: declared{Type: row.kind}, brokerVersion: row.version})
		if hasLimit := q.DeliveryLimit != nil; hasLimit != row.hasLimit || q.NoConsumerTimeout == row.hasTimeout {
			t.Errorf("%+v: got %+v", row, q)
		}
	}
}

func TestRouteTable_policyLowersDeclaredTTL(t *testing.T) {
	t.Parallel()
	q := testRoutes.describe(&listedQueue{declared: declared{Policy: settings{"message-ttl": "30000"}, Arguments: settings{"x-message-ttl": "300000"}}})
	if q.TTL != 30*time.Second || q.DeclaredTTL != 5*time.Minute {
		t.Errorf("%+v, want a TTL of 30 s instead of 5 min", q)
	}
}
