package plan

import (
	"fmt"
	"strings"
)

// CheckRequest returns an error if a request cannot be planned for the built-in workers, whatever
// their runs show. It wraps plan.ErrRequest or ErrNoMetric.
func CheckRequest(r *Request) error {
	switch err := r.Check(); {
	case err != nil:
		return err
	case r.OutageOf == OfDependency:
		return fmt.Errorf("%w: --outage-of dependency is for your own service; to simulate the fault workers.fail, use --predict", ErrRequest)
	case r.Peak > 0 || r.Traffic != nil || r.StartTime > 0 || r.MaxConnections > 0:
		return fmt.Errorf("%w: --peak, --traffic, --start-time and --max-connections are for your own service; for the built-in workers, give the peak as --rate, or use --day", ErrRequest)
	case r.Within > 0 && r.Backlog == 0:
		return fmt.Errorf("%w: --within needs --backlog", ErrRequest)
	default:
		return checkObjectives(r)
	}
}

func checkObjectives(r *Request) error {
	for _, t := range r.SLOs {
		if !Predicts(t.Path) {
			return fmt.Errorf("%q %w: a plan does not predict it", t.Path, ErrNoMetric)
		}
		if t.Path == DrainPath {
			return fmt.Errorf("%w: --slo cannot limit %s; use --backlog and --within", ErrRequest, t.Path)
		}
		if r.Outage == 0 && strings.HasPrefix(t.Path, "retry_storm.") {
			return fmt.Errorf("%q %w: there is no retry storm without --outage", t.Path, ErrNoMetric)
		}
	}
	return nil
}

// NextProbe returns the one run that a plan needs, or nil once there is a run.
func NextProbe(runs []Run) *Probe {
	if len(runs) > 0 {
		return nil
	}
	return &Probe{Purpose: "the built-in workers", Sets: []string{"faults=[]", "thresholds=[]"}}
}
