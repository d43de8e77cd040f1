package gate

import (
	"reflect"
	"testing"

	"spillway/internal/analysis/history"
)

func TestHistoryFigures_preferAMeasuredCapacity(t *testing.T) {
	t.Parallel()
	a := Answer{
		Simulated: &Simulated{Base: SimulatedSide{Capacity: new(200.0)}, Change: SimulatedSide{Capacity: new(150.0)}},
		Scenarios: []Scenario{
			{Name: "surge", Base: ScenarioSide{Headroom: new(4.0)}, Change: ScenarioSide{Headroom: new(2.0)}},
			{Name: "added", Change: ScenarioSide{Headroom: new(3.0)}},
		},
	}
	want := []history.Figure{
		{Name: "capacity_per_second", Value: new(150.0), Ratio: new(0.75), Limit: new(0.9)},
		{Name: "headroom.surge", Value: new(2.0), Ratio: new(0.5), Limit: new(0.9)},
		{Name: "headroom.added", Value: new(3.0), Limit: new(0.9)},
	}
	if got := a.historyFigures(nil); !reflect.DeepEqual(got, want) {
		t.Errorf("simulated: %+v", got)
	}

	a.Capacity = &Capacity{A: 100, B: 50, Loss: 0.5}
	want[0] = history.Figure{Name: "capacity_per_second", Value: new(50.0), Ratio: new(0.5), Limit: new(0.9)}
	if got := a.historyFigures(nil); !reflect.DeepEqual(got, want) {
		t.Errorf("measured: %+v", got)
	}
}
