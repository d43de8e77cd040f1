//go:build all

package main

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/tools/lab/runs"
)

func TestWithAmpleSettings_isValidForEveryDrawnProfile(t *testing.T) {
	t.Parallel()
	all := drawSettings(profile.BrokerRabbitMQ, 1, 200)
	for _, broker := range otherBrokers {
		all = append(all, drawSettings(broker, 1, 40)...)
	}
	for _, s := range all {
		ample := must.Get(withAmpleSettings(s))(t)
		if _, err := ample.profile(); err != nil {
			t.Errorf("%s: %v", s.description, err)
		}
	}
}

func TestFollowedBy_changesTheSizeOfADrawnRound(t *testing.T) {
	t.Parallel()
	polling := 0
	for _, s := range drawSettings(profile.BrokerJetStream, 1, 20) {
		if !must.Get(s.profile())(t).Workers.Polls() {
			continue
		}

		polling++
		advised := s.followedBy([]string{"workers.poll.size=64"})
		if got := must.Get(advised.profile())(t).Workers.Prefetch; got != 64 {
			t.Errorf("%s: a prefetch of %d, want 64", s.description, got)
		}
	}

	if polling == 0 {
		t.Error("no drawn profile has rounds")
	}
}

func TestThresholdsBetween(t *testing.T) {
	t.Parallel()
	predicted := func(p99, parked float64) map[string]model.Measure {
		return map[string]model.Measure{model.P99Path: {Value: p99}, model.ParkedPath: {Value: parked}}
	}
	for name, tt := range map[string]struct {
		present, ample map[string]model.Measure
		want           []string
	}{
		"far apart":               {predicted(3, 0), predicted(0.25, 0), []string{model.P99Path + "<600ms", "messages.parked==0"}},
		"both park":               {predicted(3, 4), predicted(0.25, 4), []string{model.P99Path + "<600ms"}},
		"too close":               {predicted(1.1, 0), predicted(0.25, 0), nil},
		"fast because they park":  {predicted(3, 0), predicted(0.25, 9), nil},
		"no prediction for ample": {predicted(3, 0), nil, nil},
	} {
		if got := thresholdsBetween(tt.present, tt.ample); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

func TestBelowHalfOfHandlers(t *testing.T) {
	t.Parallel()
	for changes, want := range map[string]int{
		"workers.count=2 workers.concurrency=10":                                        8,
		"workers.count=5 workers.concurrency=1":                                         2,
		"workers.count=2 workers.concurrency=1":                                         0,
		"workers.count=1 workers.concurrency=19 topology.queues=[{name:\tq,count:\t3}]": 27,
		"workers.count=1 workers.concurrency=1 load.classes=[{name:\ta},{name:\tb}] topology.queues=[{name:\ta,classes:\t[a]},{name:\tb}] topology.queues.1.workers.concurrency=9": 4,
	} {
		sets := strings.Split(changes, " ")
		fewer := belowHalfOfHandlers(must.Get(runs.Profile("steady", sets...))(t))

		got := 0
		if fewer != nil {
			got = must.Get(runs.Profile("steady", append(sets, fewer...)...))(t).TotalHandlers()
		}
		if got != want {
			t.Errorf("%s: %d handlers with %v, want %d", changes, got, fewer, want)
		}
	}
}

func TestDrawnAdviceTable(t *testing.T) {
	t.Parallel()
	run := func(isFast, parksNone bool) *result.Result {
		r := &result.Result{Verdict: result.Fail, Bottleneck: &result.Bottleneck{Name: "pool"}}
		r.Thresholds = []result.ThresholdOutcome{{OK: isFast, Observed: new(1.0)}, {OK: parksNone}}
		if isFast && parksNone {
			r.Verdict = result.Pass
		}
		return r
	}
	for name, tt := range map[string]struct {
		trial  adviceTrial
		want   string
		misses int
	}{
		"the advice helps":  {adviceTrial{before: run(false, true), after: run(true, true)}, "1 of 1. Miss a threshold that they had met: 0.", 0},
		"no advice":         {adviceTrial{before: run(false, true)}, "0 of 1. Miss a threshold that they had met: 0.", 1},
		"the advice harms":  {adviceTrial{before: run(false, true), after: run(true, false)}, "0 of 1. Miss a threshold that they had met: 1.", 2},
		"its advice harms":  {adviceTrial{before: run(false, true), after: run(true, true), again: run(true, false)}, "they had met: 1.", 1},
		"too many handlers": {adviceTrial{before: run(false, true), after: run(true, true), halved: run(true, true)}, "advised handlers: 1.", 1},
		"nothing to mend":   {adviceTrial{before: run(true, true), after: run(true, true)}, "0 of 0.", 1},
	} {
		table := (&drawnAdvice{trials: []adviceTrial{tt.trial}}).summary(0)
		if !strings.Contains(table, tt.want) || strings.Count(table, missed) != tt.misses {
			t.Errorf("%s: want %q and %d misses in\n%s", name, tt.want, tt.misses, table)
		}
	}
}
