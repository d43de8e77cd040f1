package builtin

import (
	"fmt"
	"strings"

	"spillway/internal/analysis/plan"
)

// CheckRequest returns an error if a request cannot be planned for the built-in workers, whatever
// their runs show. It wraps plan.ErrRequest or ErrNoMetric.
func CheckRequest(r *plan.Request) error {
	switch err := r.Check(); {
	case err != nil:
		return err
	case r.OutageOf == plan.OfDependency:
		return fmt.Errorf("%w: --outage-of dependency is for your own service; to simulate the fault workers.fail, use --predict", plan.ErrRequest)
	case r.Peak > 0 || r.Traffic != nil || r.StartTime > 0 || r.MaxConnections > 0:
		return fmt.Errorf("%w: --peak, --traffic, --start-time and --max-connections are for your own service; "+
			"for the built-in workers, give the peak as --rate, or use --day", plan.ErrRequest)
	case r.Within > 0 && r.Backlog == 0:
		return fmt.Errorf("%w: --within needs --backlog", plan.ErrRequest)
	default:
		return checkObjectives(r)
	}
}

func checkObjectives(r *plan.Request) error {
	for _, t := range r.SLOs {
		if !Predicts(t.Path) {
			return fmt.Errorf("%q %w: a plan does not predict it", t.Path, plan.ErrNoMetric)
		}
		if t.Path == plan.DrainPath {
			return fmt.Errorf("%w: --slo cannot limit %s; use --backlog and --within", plan.ErrRequest, t.Path)
		}
		if r.Outage == 0 && strings.HasPrefix(t.Path, "retry_storm.") {
			return fmt.Errorf("%q %w: there is no retry storm without --outage", t.Path, plan.ErrNoMetric)
		}
	}
	return nil
}

// NextProbe returns the one run that a plan needs, or nil once there is a run.
func NextProbe(runs []plan.Run) *plan.Probe {
	if len(runs) > 0 {
		return nil
	}
	return &plan.Probe{Purpose: "the built-in workers", Sets: []string{"faults=[]", "thresholds=[]"}}
}
