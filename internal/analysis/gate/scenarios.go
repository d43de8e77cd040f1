package gate

// Scenario is how the sides fare in one of the profile's scenarios.
type Scenario struct {
	Name   string       `json:"name"`
	Base   ScenarioSide `json:"base"`
	Change ScenarioSide `json:"change"`
}

// ScenarioSide is how one side fares in a scenario.
type ScenarioSide struct {
	Headroom *float64 `json:"headroom"` // the factor by which the load, or the outage's length, could grow; null if unknown
}

// Simulated is what the model of the built-in workers predicts for the sides, whatever their scenarios.
type Simulated struct {
	Base   SimulatedSide `json:"base"`
	Change SimulatedSide `json:"change"`
}

// SimulatedSide is the prediction for one side.
type SimulatedSide struct {
	Capacity *float64 `json:"capacity_per_second"` // null if unknown
}
