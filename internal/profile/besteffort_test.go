package profile

import (
	"strings"
	"testing"
)

func TestExemptEvents(t *testing.T) {
	t.Parallel()
	s := UserService{BestEffort: []string{"metrics", "shop/seen.*", "/log"}, Done: Done{Event: DoneEvent{Exchange: "stock", RoutingKey: "*.reserved.#"}}}
	for route, want := range map[string]bool{
		"metrics/cpu": true, "metrics2/cpu": false, "shop/seen.a.b": true, "shop/seen": false, "/log": true, "shop/log": false, "celeryev/worker.heartbeat": true,
		"stock/eu.reserved": true, "stock/eu.reserved.fast": true, "stock/eu.west.reserved": false,
	} {
		exchange, key, _ := strings.Cut(route, "/")
		if got := s.ExemptEvents()(exchange, key); got != want {
			t.Errorf("%s: exempt is %v, want %v", route, got, want)
		}
	}
	if (&UserService{}).ExemptEvents()("", "") {
		t.Error("an event is exempt without an entry")
	}
}
