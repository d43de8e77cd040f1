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

func TestMessage_IsCeleryTask(t *testing.T) {
	t.Parallel()
	task := map[string]string{"task": "tasks.reserve"}
	for name, row := range map[string]struct {
		message Message
		want    bool
	}{
		"a task":                {Message{ID: "header:id", Headers: task}, true},
		"several tasks":         {Message{ID: "header:id", Versions: []MessageVersion{{Headers: task}}}, true},
		"only an id header":     {Message{ID: "header:id"}, false},
		"only a header of task": {Message{Headers: task}, false},
	} {
		if got := row.message.IsCeleryTask(); got != row.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
