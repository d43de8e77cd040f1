package model

// The defaults of Kubernetes' autoscaler, which KEDA drives (its manual, "Horizontal Pod
// Autoscaling"). In each period it may double the instances or add scalerMinStep, and it keeps the
// highest number that it wanted within ScalerWindow.
const (
	ScalerPeriod    = 15.0  // seconds
	ScalerWindow    = 300.0 // seconds
	ScalerTolerance = 0.1   // it does not scale while the metric is within this share of its target
	scalerMinStep   = 4     // instances
)

// MostInstancesAfter returns the most instances that the autoscaler sets one period later.
func MostInstancesAfter(current int) int { return max(2*current, current+scalerMinStep) }

// ScaleUpSeconds returns how long a large backlog may wait until all instances consume. It is 0 for
// a fixed fleet.
func (s *Scaler) ScaleUpSeconds() float64 {
	if s.Min >= s.Max {
		return 0
	}
	total := s.StartSeconds
	for n := s.Min; n < s.Max; n = MostInstancesAfter(n) {
		total += ScalerPeriod
	}
	return total
}

// Capacity returns the messages per second that Max instances handle, or 0 if that is unknown.
func (s *Scaler) Capacity() float64 {
	if s.TargetSeconds == 0 {
		return 0
	}
	return float64(s.Max*s.Target) / s.TargetSeconds
}

// Scaler is an autoscaling rule: one instance for every Target messages in the work queue, unacked
// ones included.
type Scaler struct {
	Min           int     `json:"min_instances"`
	Max           int     `json:"max_instances"`
	Target        int     `json:"target_messages"`
	TargetSeconds float64 `json:"target_seconds"` // time that one instance needs for Target messages
	StartSeconds  float64 `json:"start_seconds"`  // until a new instance consumes
	OldestSeconds float64 `json:"oldest_age_max_seconds"`
	// EverydaySeconds is how long messages wait while nothing is wrong; null if that is unknown.
	EverydaySeconds *float64 `json:"everyday_wait_seconds,omitempty"`
	MeanInstances   float64  `json:"mean_instances"` // over the timeline

	MinReason string `json:"min_reason,omitempty"` // why Min is no lower; may be ""
}
