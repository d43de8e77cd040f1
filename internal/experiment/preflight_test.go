package experiment

import (
	"errors"
	"fmt"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/fault"
	"spillway/internal/profile"
)

// oldBroker supports none of the requested settings.
type oldBroker struct{ admin.Broker }

func (oldBroker) Plan(version string, _ topology.Settings) (*topology.Plan, error) {
	return nil, fmt.Errorf("a setting: %w by version %s", fault.ErrUnavailable, version)
}

func TestPreflight_missingFeatureIsEnvironmentError(t *testing.T) {
	t.Parallel()
	r := &run{servers: servers{opts: &Options{Profile: &profile.Profile{}}, broker: oldBroker{}, brokerVersion: "1.2"}}
	if err := r.makePlan(t.Context()); !errors.Is(err, ErrEnvironment) || err.Error() != "a setting: not available here by version 1.2" {
		t.Errorf("a setting that the broker lacks: %v", err)
	}
}
