package admin

import (
	"encoding/json"
	"errors"
	"fmt"

	"spillway/internal/broker/topology"
)

// ErrNoPlan is wrapped where a text is no plan of a run.
var ErrNoPlan = errors.New("it has no plan of a run")

// WritePlan returns a plan as drivers leave it at a broker, for whoever knows the scope.
func WritePlan(plan *topology.Plan) ([]byte, error) {
	short := *plan
	short.Policies = nil // RabbitMQ's, and long
	text, err := json.Marshal(short)
	if err != nil {
		return nil, fmt.Errorf("write the plan: %w", err)
	}
	return text, nil
}

// ReadPlan reads what WritePlan has written. Anybody can have written there, so it also sees that every queue is there of which the plan speaks.
func ReadPlan(text []byte) (*topology.Plan, error) {
	var plan topology.Plan
	if err := json.Unmarshal(text, &plan); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoPlan, err)
	}
	there := map[string]bool{}
	for _, q := range plan.Queues {
		there[q.Name] = true
	}
	named := append([]string{plan.Work, plan.Parking}, plan.Shards...)
	for _, tier := range plan.TierQueues() {
		named = append(named, tier.Queue)
	}
	for _, b := range plan.Bindings {
		named = append(named, b.Queue)
	}
	for _, name := range named {
		if !there[name] {
			return nil, fmt.Errorf("%w: queue %q is missing in it", ErrNoPlan, name)
		}
	}
	return &plan, nil
}
