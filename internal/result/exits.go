package result

import "slices"

// ServiceExit is an exit of a process of a user's service that no fault caused.
type ServiceExit struct {
	// Process is the number of the instance, or the name in service.also. It is "" for all processes.
	Process string `json:"process"`
	// Status is null if a signal ended the process, spillway had to kill it, or it could not be restarted.
	Status *int `json:"status"`
}

// IsClean reports whether the process exited by itself with status 0, as a worker does that is
// recycled after a number of messages.
func (e ServiceExit) IsClean() bool { return e.Status != nil && *e.Status == 0 }

// Crashed reports whether a process of the service has failed in a run without faults. To exit is a
// sound response to a fault, and a clean exit is a regular restart.
func (r *Result) Crashed() bool {
	if len(r.Faults) > 0 || r.Service == nil {
		return false
	}
	return slices.ContainsFunc(r.Service.Exits, func(e ServiceExit) bool { return !e.IsClean() })
}

// CrashedUnderLoad is like Crashed, but false for a service that was only too slow to stop, and killed after the drain.
func (r *Result) CrashedUnderLoad() bool {
	return r.Crashed() && slices.ContainsFunc(r.Service.Exits, func(e ServiceExit) bool {
		wasKilledAtStop := e.Process == "" && e.Status == nil
		return !e.IsClean() && !wasKilledAtStop
	})
}

// FirstCrash returns the finding of the first exit that was not clean, or the zero value. Each exit
// has one finding, in the same order.
func (r *Result) FirstCrash() Finding {
	findings := slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return f.Code != CodeServiceEnded })
	for i, f := range findings {
		if r.Service != nil && i < len(r.Service.Exits) && !r.Service.Exits[i].IsClean() {
			return f
		}
	}
	return Finding{}
}
