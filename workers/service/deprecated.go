package service

// Fate is the former name of SimulatedResult.
//
// Deprecated: Use SimulatedResult.
type Fate = SimulatedResult

// String returns the name of r in lower case, or "invalid".
func (r SimulatedResult) String() string {
	if r > Unknown {
		return "invalid"
	}
	return [...]string{"none", "transient", "permanent", "refused", "dies", "unknown"}[r]
}

// Station is the former name of SharedCapacity.
//
// Deprecated: Use SharedCapacity.
type Station = SharedCapacity

// NewStation calls NewSharedCapacity.
//
// Deprecated: Use NewSharedCapacity.
func NewStation(slots int) *Station { return NewSharedCapacity(slots) }
