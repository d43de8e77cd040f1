package injector

import "time"

// Postpone delays all faults, for a load that starts later than planned. Call it between Prepare
// and Run.
func (r *Runner) Postpone(delay time.Duration) { r.timeline.Postpone(delay) }
