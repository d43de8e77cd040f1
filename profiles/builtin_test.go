package profiles_test

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/profiles"
)

func builtIns(t *testing.T) map[string]profile.Source {
	t.Helper()
	all := map[string]profile.Source{}
	for _, name := range profiles.List() {
		all[name] = must.Get(profiles.Get(name))(t)
	}
	for _, name := range profiles.Drills() {
		all["drills/"+name] = must.Get(profiles.Drill(name))(t)
	}
	return all
}

func setsOf(t *testing.T, texts ...string) (sets []profile.Set) {
	t.Helper()
	for _, text := range texts {
		sets = append(sets, must.Get(profile.ParseSet(text))(t))
	}
	return sets
}

// TestOnlyWhatABrokerCannotDoIsRefused allows refusals only for drills and profiles of a broker's own features.
func TestOnlyWhatABrokerCannotDoIsRefused(t *testing.T) {
	t.Parallel()
	rabbitMQOnly := []string{"bulkhead", "consumer-timeout", "fan-out", "memory-alarm", "message-ttl", "partition", "priority"}
	for broker, cannot := range map[string][]string{
		profile.BrokerRabbitMQ:  {"offset-rewind"},
		profile.BrokerJetStream: append([]string{"offset-rewind"}, rabbitMQOnly...),
		profile.BrokerKafka:     append([]string{"binding-removed", "delayed-retry"}, rabbitMQOnly...),
		profile.BrokerSQS: append([]string{
			"binding-removed", "broker-kill", "broker-restart", "leader-loss", "offset-rewind", "parking-unavailable", "parking-unavailable-reject",
		}, rabbitMQOnly...),
	} {
		for name, source := range builtIns(t) {
			p, err := profiles.Parse(source, setsOf(t, "broker="+broker))
			if err != nil && !slices.Contains(cannot, strings.TrimPrefix(name, "drills/")) {
				t.Errorf("%s on %s: %v", name, broker, err)
			}
			if err == nil && broker == profile.BrokerRabbitMQ && p.Adapted != nil {
				t.Errorf("%s on RabbitMQ was adapted: %q", name, p.Adapted)
			}
		}
	}
}

func TestAdapt(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		profile string
		sets    []string
		want    []string // the changes, without their reasons
		refused string
	}{
		"delays are rounded up": {profile: "outage", want: []string{"topology.jitter=false", "topology.tiers=[1s, 2s, 6s], topology.time_scale=1"}},
		"a sweep is rounded, too": {profile: "tune-retry-tiers",
			want: []string{"topology.jitter=false", "topology.tiers=[1s]", `sweep.vary.0.values=["[1s]", "[1s, 3s]", "[1s, 2s, 3s]"]`}},
		"a handler may outlast a fixed visibility timeout": {profile: "drills/worker-freeze", sets: []string{"sqs.fixed_visibility=true"},
			want: []string{"thresholds.1=messages.redelivered>=1"}},
		"a redrive policy needs a limit": {profile: "drills/worker-freeze", sets: []string{"sqs.redrive_policy=true"}, refused: "maxReceiveCount"},
		"a shard has no redrive policy":  {profile: "drills/reorder-sharded", sets: []string{"sqs.redrive_policy=true", "topology.delivery_limit=3"}, refused: "FIFO"},
		"nothing to adapt":               {profile: "steady"},
		"an outage outlasts the retries": {profile: "drills/db-outage-long",
			want: []string{"topology.tiers=[1s, 2s, 3s], topology.time_scale=1", "faults.0.for=17s, load.duration=23s", "load.rate=100, faults.0.for=28s, load.duration=34s"}},
		"a given duration stays": {profile: "drills/db-outage-long", sets: []string{"load.duration=20s"},
			want: []string{"topology.tiers=[1s, 2s, 3s], topology.time_scale=1"}},
		"given tiers stay":                     {profile: "outage", sets: []string{"topology.tiers=[1s, 2s]"}, want: []string{"topology.jitter=false", "topology.time_scale=1"}},
		"the settings that were needed before": {profile: "outage", sets: []string{"topology.time_scale=0.2", "topology.jitter=false"}},
		"a given time scale stays":             {profile: "outage", sets: []string{"topology.time_scale=0.02"}, refused: "whole seconds"},
		"given jitter stays":                   {profile: "outage", sets: []string{"topology.jitter=true"}, refused: "whole seconds"},
		"a kill drill has a short lease":       {profile: "drills/crash-after-commit", want: []string{"workers.heartbeat=2s", "workers.handler_timeout=6s"}},
		"a given handler timeout stays":        {profile: "drills/crash-after-commit", sets: []string{"workers.handler_timeout=20s"}},
	} {
		p, err := profiles.Parse(builtIns(t)[row.profile], setsOf(t, append(row.sets, "broker=sqs")...))
		if err != nil || row.refused != "" {
			if err == nil || row.refused == "" || !strings.Contains(err.Error(), row.refused) {
				t.Errorf("%s: error %v, want %q", name, err, row.refused)
			}
			continue
		}
		var got []string
		for _, line := range p.Adapted {
			change, _, _ := strings.Cut(line, ": ")
			got = append(got, change)
		}
		if !slices.Equal(got, row.want) {
			t.Errorf("%s: adapted %q, want %q", name, p.Adapted, row.want)
		}
		if again, err := profiles.Parse(profile.Source{Data: profile.Marshal(p)}, nil); err != nil || !slices.Equal(again.Adapted, p.Adapted) {
			t.Errorf("%s: the saved profile does not read back: %v", name, err)
		}
	}
}

func TestParse_expectsNoStormWithBreaker(t *testing.T) {
	t.Parallel()
	const breaker, storm = "workers.breaker.enabled=true", "retry_storm.amplification>1.2"
	for _, row := range []struct {
		sets       []string
		thresholds int
		wantStorm  bool
	}{
		{nil, 4, true},
		{[]string{breaker}, 3, false},
		{[]string{breaker, "thresholds=[" + storm + "]"}, 1, true},
	} {
		p, err := profiles.Parse(builtIns(t)["outage"], setsOf(t, row.sets...))
		if err != nil || len(p.Thresholds) != row.thresholds || slices.Contains(p.Thresholds, storm) != row.wantStorm {
			t.Fatalf("%v: %+v, %v", row.sets, p, err)
		}
	}
}

func TestAUsersProfileIsNotAdapted(t *testing.T) {
	t.Parallel()
	source := must.Get(profiles.Get("outage"))(t)
	source.Data = append(source.Data, "seed: 7\n"...)
	if _, err := profiles.Parse(source, setsOf(t, "broker=sqs")); err == nil || !strings.Contains(err.Error(), "whole seconds") {
		t.Errorf("error %v, want a refusal", err)
	}
}
