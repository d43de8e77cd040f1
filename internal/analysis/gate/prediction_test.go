package gate_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"spillway/internal/analysis/gate"
	"spillway/internal/testutil/must"
)

func predicting(g gate.Gate, p gate.Prediction) gate.Gate {
	p.IsSimulated = true
	g.Model = gate.Model{Name: "labels", Simulate: func(context.Context) (*gate.Prediction, error) { return &p, nil }}
	return g
}

func scenario(base, change gate.ScenarioSide) gate.Prediction {
	return gate.Prediction{Scenarios: []gate.Scenario{{Name: "surge", Base: base, Change: change}}}
}

func TestPrediction(t *testing.T) {
	t.Parallel()
	side := func(verdict string, headroom float64) gate.ScenarioSide {
		return gate.ScenarioSide{Verdict: verdict, Why: "why", Headroom: &headroom}
	}
	met, missed := side(gate.Met, 1.5), side(gate.Missed, 0.8)
	parks := missed
	parks.Parks = true
	edited := func(edit gate.Edit, own *gate.ScenarioSide) gate.Prediction {
		p := scenario(met, met)
		p.Scenarios[0].Edit, p.Scenarios[0].Edited = edit, own
		return p
	}
	accident := func(capacity, outage float64, scenarios ...gate.Scenario) gate.Prediction {
		return gate.Prediction{Scenarios: scenarios, Simulated: &gate.Simulated{
			Base: gate.SimulatedSide{Capacity: new(100.0), OutageSeconds: new(600.0)}, Change: gate.SimulatedSide{Capacity: &capacity, OutageSeconds: &outage},
		}}
	}
	allows := func(value string) gate.Gate { return gate.Gate{Allowances: []gate.Trailer{{Value: value}}} }

	for name, row := range map[string]struct {
		p      gate.Prediction
		g      gate.Gate
		status gate.Status
		says   string
	}{
		"less headroom, and met": {scenario(met, side(gate.Met, 1.01)), gate.Gate{}, gate.Pass, "OK to merge"},
		"newly missed":           {scenario(met, missed), gate.Gate{}, gate.Fail, "[scenario surge; REASON]"},
		"accepted by name":       {scenario(met, missed), allows("scenario surge; the sale is over"), gate.Pass, "accepted outcome"},
		"another name":           {scenario(met, missed), allows("scenario day"), gate.Fail, "scenario surge: why"},
		"no slowdown":            {scenario(met, missed), gate.Gate{AcceptFor: []string{"why"}}, gate.Fail, "scenario surge: why"},
		"both miss":              {scenario(missed, side(gate.Missed, 0.75)), gate.Gate{}, gate.Pass, "like the baseline, it fails scenario surge"},
		"both miss, by more":     {scenario(missed, side(gate.Missed, 0.7)), gate.Gate{}, gate.Fail, "headroom is 13 % lower"},
		"newly parks":            {scenario(missed, parks), gate.Gate{}, gate.Fail, "only the change parks"},
		"undecided":              {scenario(side(gate.Met, 1.05), side(gate.Unsure, 1)), gate.Gate{}, gate.Pass, "scenario surge not checked"},
		"undecided, and worse":   {scenario(met, side(gate.Unsure, 1)), gate.Gate{}, gate.Fail, "headroom is 33 % lower"},
		"weakened":               {edited(gate.Weakened, &met), gate.Gate{}, gate.Pass, "the change weakens scenario surge"},
		"removed":                {edited(gate.Removed, nil), gate.Gate{}, gate.Pass, "the change removes scenario surge"},
		"added, and missed":      {edited(gate.Added, &missed), gate.Gate{}, gate.Fail, "the change's scenario surge"},
		"no calibration":         {gate.Prediction{Scenarios: []gate.Scenario{{Name: "surge"}}, Failure: "busy"}, gate.Gate{}, gate.Undecided, "may be unsafe"},

		"small losses":          {accident(91, 550), gate.Gate{}, gate.Pass, "OK to merge"},
		"capacity":              {accident(67, 600), gate.Gate{}, gate.Fail, "[capacity by 36%; REASON]"},
		"accepted capacity":     {accident(67, 600), allows("capacity by 36%"), gate.Pass, "accepted slowdown"},
		"outage":                {accident(100, 16), gate.Gate{}, gate.Fail, "down from 10 min 0 s to 16.0 s"},
		"accepted outage":       {accident(100, 16), allows("outage by 98%"), gate.Pass, "accepted outcome"},
		"a scenario on load":    {accident(67, 600, gate.Scenario{Name: "day", Base: met, Change: met}), gate.Gate{}, gate.Pass, "OK to merge"},
		"one that is new":       {accident(67, 600, gate.Scenario{Name: "day", Edit: gate.Added, Edited: &met}), gate.Gate{}, gate.Fail, "simulated capacity"},
		"one with an outage":    {accident(100, 400, gate.Scenario{Name: "down", OutageSeconds: 60, Base: met, Change: met}), gate.Gate{}, gate.Pass, "OK to merge"},
		"which is none on load": {accident(67, 600, gate.Scenario{Name: "down", OutageSeconds: 60, Base: met, Change: met}), gate.Gate{}, gate.Fail, "simulated capacity"},
	} {
		r := must.Get(gated(t, predicting(row.g, row.p), nil))(t)
		r.Base = "main"
		text := fmt.Sprint(headlineOf(r), printedTrailers(r))
		if hasPairs := len(r.Comparison.AllA) > 0; r.Status != row.status || !strings.Contains(text, row.says) || hasPairs == (row.status == gate.Fail) {
			t.Errorf("%s, after %d pairs: %s\n%s", name, len(r.Comparison.AllA), text, screenOf(r))
		}
	}
}

func TestPrediction_onlyShowsAMeasuredCapacityThatIsEnough(t *testing.T) {
	t.Parallel()
	runs := 0
	met := gate.ScenarioSide{Verdict: gate.Met}
	r := must.Get(gated(t, predicting(gate.Gate{Drain: drains([]float64{300}, []float64{200}, &runs)}, scenario(met, met)), nil))(t)
	if screen := screenOf(r); r.Status != gate.Pass || runs != 2 || !strings.Contains(screen, "33 % lower") {
		t.Errorf("after %d drains:\n%s", runs, screen)
	}
}
