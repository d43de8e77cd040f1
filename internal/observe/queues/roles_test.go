package queues

import (
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/validate/account"
)

func TestQueueRoles(t *testing.T) {
	t.Parallel()
	type want struct {
		role               account.Place
		onPath, subscriber bool
	}
	to := func(names ...string) admin.Queue { return admin.Queue{DeadLettersTo: names} }
	queues := map[string]struct {
		admin.Queue
		want
	}{
		"work":             {to("dead"), want{role: account.InWork, onPath: true}},
		"second input":     {to(), want{role: account.InWork, onPath: true}},
		"dead":             {to("expired"), want{role: account.InParking, onPath: true}},
		"expired":          {to(), want{role: account.InParking, onPath: true}},
		"errors":           {to("dead"), want{role: account.InParking}},
		"long delay":       {to("short delay"), want{role: account.InTier, onPath: true}},
		"short delay":      {to("work"), want{role: account.InTier, onPath: true}},
		"by key":           {admin.Queue{DeadLettersByKey: true}, want{role: account.InTier, onPath: true}},
		"named parking":    {to("work"), want{role: account.InParking, onPath: true}},
		"downstream":       {to(), want{role: account.InWork}},
		"downstream delay": {to("downstream"), want{role: account.InTier}},
		"archive":          {to(), want{role: account.InParking, subscriber: true}},
		"another service":  {to(), want{role: account.InWork}},
		"loop":             {to("loop"), want{role: account.InParking}},
	}
	routes := map[string][]string{"a": {"work", "archive", "another service"}, "b": {"second input", "missing"}}
	e := evidence{
		layout: admin.Layout{Route: func(_, key string) []string { return routes[key] }}, workQueue: "work", loadRoutes: []Route{{Key: "a"}, {Key: "b"}},
		namedRoles: map[string]account.Place{"work": account.InWork, "named parking": account.InParking},
		consumed:   map[string]bool{"second input": true, "downstream": true, "another service": true, "named parking": true},
	}
	for name, q := range queues {
		q.Name = name
		e.layout.Queues = append(e.layout.Queues, q.Queue)
	}
	for _, q := range e.inferRoles() {
		if got := (want{q.Role, q.OnPath, q.OtherSubscriber}); got != queues[q.Name].want {
			t.Errorf("%s: %+v, want %+v", q.Name, got, queues[q.Name].want)
		}
	}
}

func TestOverlap_Content(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		Overlap
		want Content
	}{
		"an event for each message":            {Overlap{Handled: 90, Unhandled: 10, AllHandled: 90, Repeats: 500}, OutputEvents},
		"an event for each refusal":            {Overlap{Handled: 20, Unhandled: 1, AllHandled: 400}, Ambiguous},
		"an error queue":                       {Overlap{Unhandled: 10, AllHandled: 90}, ParkedMessages},
		"parked copies of replayed messages":   {Overlap{Handled: 40, Unhandled: 5, AllHandled: 400, Repeats: 80}, ParkedMessages},
		"too few handled messages to conclude": {Overlap{Handled: 2, Unhandled: 1, AllHandled: 2}, ParkedMessages},
	} {
		if got := tt.Content(); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}
