package gaterun

import (
	"testing"
	"time"

	"spillway/internal/analysis/gate"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// Four instances drain 100 msg/s. A peak of 120 msg/s for a minute leaves 1,200 messages, which wait up to 12 s.
func TestJudgeByDrain(t *testing.T) {
	t.Parallel()
	slo := func(text string) []profile.Threshold {
		return []profile.Threshold{must.Get(profile.ParseThreshold(text))(t)}
	}
	for name, row := range map[string]struct {
		scenario model.Scenario
		isNoisy  bool
		want     string
	}{
		"a steady load":            {model.Scenario{Rate: 80}, false, gate.Met},
		"without a spare instance": {model.Scenario{Rate: 80, Spare: 1}, false, gate.Missed},
		"the same, after noise":    {model.Scenario{Rate: 80, Spare: 1}, true, gate.Unsure},
		"too close":                {model.Scenario{Rate: 98}, false, gate.Unsure},
		"a peak within its age":    {model.Scenario{Rate: 50, Peak: 120, PeakFor: time.Minute, SLOs: slo("age<30s")}, false, gate.Met},
		"a peak beyond it":         {model.Scenario{Rate: 50, Peak: 120, PeakFor: time.Minute, SLOs: slo("age<5s")}, false, gate.Missed},
		"a backlog in time":        {model.Scenario{Rate: 50, Backlog: 1000, Within: 30 * time.Second}, false, gate.Met},
		"a backlog too late":       {model.Scenario{Rate: 50, Backlog: 1000, Within: 10 * time.Second}, false, gate.Missed},
		"a latency":                {model.Scenario{Rate: 10, SLOs: slo("p99<1s")}, false, gate.Unsure},
		"an outage":                {model.Scenario{Rate: 10, Outage: time.Minute}, false, gate.Unsure},
	} {
		if got := judgeByDrain(&row.scenario, gate.Drain{PerSecond: 100, IsNoisy: row.isNoisy}, 4); got.Verdict != row.want {
			t.Errorf("%s: %s (%s), want %s", name, got.Verdict, got.Why, row.want)
		}
	}

	if got := judgeByDrain(&model.Scenario{Rate: 10}, gate.Drain{}, 4); got.Verdict != gate.Unsure || got.Headroom != nil {
		t.Errorf("without a capacity: %+v", got)
	}
}
