package fault

import "time"

// Postpone moves all faults and the end of the load by a delay. Call it before Run.
func (t *Timeline) Postpone(delay time.Duration) {
	t.loadEnd += delay
	for i := range t.entries {
		t.entries[i].From += delay
	}
}
