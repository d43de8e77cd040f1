package rabbit

import (
	"strings"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/testutil/must"
)

// contentWith returns a content header with these headers.
func contentWith(t *testing.T, headers map[string]any) frame.Content {
	t.Helper()
	c := must.Get(frame.SplitContent(strings.Repeat("\x00", 14)))(t)
	c.EditHeaders(nil, func(f *frame.Fields) {
		for key, value := range headers {
			f.Value(key, value)
		}
	})
	return c
}

func deathIn(queue, key string) any {
	return map[string]any{"queue": queue, "routing-keys": []any{key}}
}

func TestRedriveRoutingKey(t *testing.T) {
	t.Parallel()
	r := redriveRoute{options: admin.RouteOptions{To: "work"}}
	for name, row := range map[string]struct {
		exchange string
		headers  map[string]any
		want     string
	}{
		"the key in the target queue":     {"dlx", map[string]any{"x-death": []any{deathIn("wait", "5s"), deathIn("work", "a"), deathIn("intake", "b")}}, "a"},
		"the first key in another queue":  {"dlx", map[string]any{"x-death": []any{deathIn("wait", "5s"), deathIn("intake", "b")}}, "b"},
		"the key that a consumer noted":   {"errors", map[string]any{"x-original-routing-key": "c"}, "c"},
		"the key of the parked message":   {"errors", nil, "parked"},
		"not the name of a parking queue": {"", nil, "work"},
	} {
		c := contentWith(t, row.headers)
		if got, _ := r.routingKey(&broker.Delivery{Exchange: row.exchange, RoutingKey: "parked", Baggage: c.String()}, &c); got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

func TestRedrive_renamesDeathsBeforeRabbitMQ4(t *testing.T) {
	t.Parallel()
	for major, renamed := range map[int]bool{3: true, 4: false} {
		c := contentWith(t, map[string]any{"x-death": []any{deathIn("wait", "a"), deathIn("work", "a")}})
		(&redriveRoute{options: admin.RouteOptions{To: "work"}, major: major}).editContent(&c)
		if c.HasHeader(renamedDeathHeader) != renamed || c.HasHeader("x-death") == renamed {
			t.Errorf("version %d: %q", major, c.String())
		}
	}
}

func TestVerbatimHeader_dropsDeliveryCounts(t *testing.T) {
	t.Parallel()
	parked := contentWith(t, map[string]any{"x-delivery-count": int64(2), "x-acquired-count": int64(3)})
	m, want := broker.Message{Baggage: parked.String()}, contentWith(t, map[string]any{"x-redriven-at": int64(7)})
	if m.Headers.RedrivenAt = 7; verbatimHeader(&m) != want.String() {
		t.Errorf("%q, want %q", verbatimHeader(&m), want.String())
	}
}

func TestDeadLetterCheck_followsExchanges(t *testing.T) {
	t.Parallel()
	c := deadLetterCheck{exchanges: map[string]exchangeRoute{
		"dlx":    {kind: "topic", bindings: []sourceBinding{{"order.#", "direct", "exchange"}, {"#", "dlx", "exchange"}, {"gone", "missing", "exchange"}}},
		"direct": {kind: "direct", bindings: []sourceBinding{{"order.paid", "dlq", "queue"}, {"order.*", "dlq", "queue"}}},
	}}
	for key, want := range map[string]bool{"order.paid": true, "order.new": false, "gone": false} {
		if got := c.reachesQueue("dlx", []string{key}, "", map[string]bool{}); got != want {
			t.Errorf("%s: %v", key, got)
		}
	}
}

func TestHowToLiftLimit(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		queue         declared
		version, want string
	}{
		"the default":        {declared{}, "4.2.5", `set_policy -p / --apply-to queues --priority 1000 a.dlq-unlimited '^a\.dlq$' '{"delivery-limit":-1}'`},
		"a policy's keys":    {declared{Policy: settings{"delivery-limit": "5", "max-length": "9", "overflow": "reject-publish"}}, "4.0.0", `'{"delivery-limit":-1,"max-length":9,"overflow":"reject-publish"}'`},
		"an operator policy": {declared{Policy: settings{"delivery-limit": "5"}, Operator: "caps"}, "4.2.5", `from operator policy "caps"`},
		"an argument":        {declared{Arguments: settings{"x-delivery-limit": "0"}}, "4.2.5", "no policy lifts"},
		"no -1 before 4.0":   {declared{Policy: settings{"delivery-limit": "5"}}, "3.13.7", "remove delivery-limit"},
	} {
		if got := row.queue.howToLiftLimit("/", "a.dlq", row.version); !strings.Contains(got, row.want) {
			t.Errorf("%s: %s, want %s", name, got, row.want)
		}
	}
}
