package sqs

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestPlanTags_roundTrip(t *testing.T) {
	t.Parallel()
	s := topology.Settings{
		DeadLetterStrategy: topology.AtLeastOnce, DeliveryLimit: 8, DeliveryLimitTo: topology.ToParking, ReturnVia: topology.ViaQueue, ParkVia: topology.ViaPublish,
		Tiers: []time.Duration{5 * time.Second, 30 * time.Second, 5 * time.Minute}, Jitter: true, Shards: 8, TimeScale: 1, Declare: topology.DeclarePolicy, Events: true,
	}
	plan := must.Get(topology.Build(s))(t)
	tags := must.Get(planTags(plan))(t)
	for key, value := range tags {
		if len(value) > maxTagLength || strings.Trim(value, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=") != "" {
			t.Errorf("tag %s is %q, which Amazon refuses", key, value)
		}
	}
	got := must.Get(planFromTags(tags))(t)
	plan.Policies = nil
	if asText(t, got) != asText(t, plan) {
		t.Errorf("it came back as %+v, want %+v", got, plan)
	}
	for _, foreign := range []map[string]string{nil, {planTagPrefix + "0": "?"}, {planTagPrefix + "0": "AAAA"}} {
		if _, err := planFromTags(foreign); err == nil {
			t.Errorf("a plan was found in %v", foreign)
		}
	}
}

func asText(t *testing.T, plan *topology.Plan) string {
	t.Helper()
	text := must.Get(json.Marshal(plan))(t)
	return string(text)
}
