// Package limit is the former home of the adaptive concurrency limit.
//
// Deprecated: Use Limit of spillway/workers/scale.
package limit

import (
	"time"

	"spillway/workers/scale"
)

// Settings is [scale.LimitSettings] with its former field names.
type Settings struct {
	Target time.Duration // a call that takes longer lowers the limit
	Least  int           // at least 1
	Most   int
}

// Limit is [scale.Limit].
type Limit = scale.Limit

// New calls [scale.NewLimit].
func New(s Settings) *Limit {
	return scale.NewLimit(scale.LimitSettings{Target: s.Target, Min: s.Least, Max: s.Most})
}
