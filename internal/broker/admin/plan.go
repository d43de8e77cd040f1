package admin

import (
	"encoding/json"
	"errors"
	"fmt"

	"spillway/internal/broker/topology"
)

// ErrNoPlan is wrapped when the data stored on a broker is not a valid plan.
var ErrNoPlan = errors.New("no valid topology plan")

// WritePlan encodes a plan. Drivers store it on the broker for processes that attach to the scope.
func WritePlan(plan *topology.Plan) ([]byte, error) {
	stripped := *plan
	stripped.Policies = nil // RabbitMQ only, and large
	text, err := json.Marshal(stripped)
	if err != nil {
		return nil, fmt.Errorf("encode the plan: %w", err)
	}
	return text, nil
}

// ReadPlan decodes the output of WritePlan. Any client may have overwritten it, so ReadPlan also
// checks that the plan defines every queue it refers to.
func ReadPlan(text []byte) (*topology.Plan, error) {
	var plan topology.Plan
	if err := json.Unmarshal(text, &plan); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoPlan, err)
	}
	defined := map[string]bool{}
	for _, q := range plan.Queues {
		defined[q.Name] = true
	}
	referenced := append([]string{plan.Work, plan.Parking}, plan.Shards...)
	for _, tier := range plan.TierQueues() {
		referenced = append(referenced, tier.Queue)
	}
	for _, b := range plan.Bindings {
		referenced = append(referenced, b.Queue)
	}
	for _, name := range referenced {
		if !defined[name] {
			return nil, fmt.Errorf("%w: queue %q is referenced but not defined", ErrNoPlan, name)
		}
	}
	return &plan, nil
}
