package builtin

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/fault"
	"spillway/internal/observe/ledger"
	"spillway/internal/profile"
	"spillway/internal/sut"
	"spillway/internal/validate"
)

func TestWarnConflicts_namesIsolationLevel(t *testing.T) {
	t.Parallel()
	l := ledger.New(nil, 0, 0)
	l.Handled(event.Handled{Seq: 1, Result: event.Transient})
	l.Handled(event.Handled{Seq: 1, Result: event.Transient, Conflict: true})
	f := &validate.Findings{}
	warnConflicts(f, l.Counts().Conflicts, "serializable")
	if found := f.All(); len(found) != 1 || !strings.Contains(found[0].Message(), "rolled back 1 attempts") || !strings.Contains(found[0].Message(), "default_transaction_isolation is serializable") {
		t.Errorf("found %+v", found)
	}
}

// oldBroker supports none of the requested settings.
type oldBroker struct{ admin.Broker }

func (oldBroker) Plan(version string, _ topology.Settings) (*topology.Plan, error) {
	return nil, fmt.Errorf("a setting: %w by version %s", fault.ErrUnavailable, version)
}

func TestMakePlan_missingFeatureIsEnvironmentError(t *testing.T) {
	t.Parallel()
	s := &System{Env: &sut.Env{Profile: &profile.Profile{}, Broker: oldBroker{}, BrokerVersion: "1.2"}}
	if err := s.MakePlan(t.Context()); !errors.Is(err, sut.ErrEnvironment) || err.Error() != "a setting: not available here by version 1.2" {
		t.Errorf("a setting that the broker lacks: %v", err)
	}
}
