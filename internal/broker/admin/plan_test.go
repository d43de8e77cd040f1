package admin_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestReadPlan_roundTripsOrFails(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*topology.Settings){
		"with tiers and events": func(s *topology.Settings) { s.Events = true },
		"without tiers":         func(s *topology.Settings) { s.Strategy, s.DelayedRetryType = topology.DelayedRetry, topology.DelayAll },
		"with shards":           func(s *topology.Settings) { s.Shards = 3 },
	} {
		s := rabbittest.Settings("4")
		change(&s)
		plan := must.Get(topology.Build(s))(t)
		text := must.Get(admin.WritePlan(plan))(t)
		got, err := admin.ReadPlan(text)
		if err != nil || !reflect.DeepEqual(got.QueueNames(), plan.QueueNames()) || !reflect.DeepEqual(got.Tiers, plan.Tiers) || got.Policies != nil {
			t.Errorf("%s: %v, %+v", name, err, got)
		}
		for _, q := range plan.Queues {
			foreign := strings.ReplaceAll(string(text), `{"name":"`+q.Name+`"`, `{"name":"another"`) // an exchange may have the same name
			if _, err := admin.ReadPlan([]byte(foreign)); !errors.Is(err, admin.ErrNoPlan) || !strings.Contains(err.Error(), q.Name) {
				t.Errorf("%s, but not %s: %v", name, q.Name, err)
			}
		}
	}
	for _, text := range []string{"", "{}", "[]", "x"} {
		if _, err := admin.ReadPlan([]byte(text)); !errors.Is(err, admin.ErrNoPlan) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
