package plan

import (
	"time"

	"spillway/internal/model"
	"spillway/internal/profile"
)

// Request is the question of a plan.
type Request struct {
	model.Scenario                  // the one whose figures the plan reports
	Further        []model.Scenario // those that the same settings must meet too

	Thresholds  []profile.Threshold // those of the profile that are no objectives; the plan only says which it expects to miss
	TrafficFile *TrafficFile        // where Traffic is from; may be nil

	// These apply only to the built-in workers.
	Disk   float64 // free bytes on a broker's disk before its alarm; 0 if unknown
	Memory float64 // bytes of memory before a broker's alarm; 0 if unknown

	// These apply only to a user's service.
	StartTime time.Duration // how long a new instance takes until it consumes; 0 means a minute
	Instances int           // a --set service.count that is too high for a profile to hold; otherwise 0

	Given  []Setting        // see Plan.Given
	Before *profile.Profile // the user's profile without Given; nil if the plan is not to be compared with it

	OnStep func(step string) // for progress; may be nil, and is called from several goroutines
}

// Scenarios returns all that the settings must meet.
func (r *Request) Scenarios() []model.Scenario {
	return append([]model.Scenario{r.Scenario}, r.Further...)
}

// ReportStep passes what is simulated next to OnStep, if that is set.
func (r *Request) ReportStep(step string) {
	if r.OnStep != nil {
		r.OnStep(step)
	}
}
