package standin

import (
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"

	"spillway/internal/profile"
	"spillway/workers/service"
)

// Remote simulates the latency, the capacity and the random failures of an HTTP API. It is safe for
// concurrent use.
type Remote struct {
	settings profile.Remote
	capacity *service.SharedCapacity
	start    time.Time
	slots    int
	served   atomic.Int64 // calls that have had their processing time
}

// NewRemote returns an API that processes up to slots calls at once, or any number for 0.
func NewRemote(settings profile.Remote, slots int) *Remote {
	return &Remote{settings: settings, capacity: service.NewSharedCapacity(slots), start: time.Now(), slots: slots}
}

// Process waits for a slot and for the processing time, even if the caller gives up, as a real API
// does. It then draws the outcome, independently for each call.
func (r *Remote) Process() (status int, hasEffect bool) {
	s := &r.settings
	if s.Time > 0 {
		<-time.NewTimer(r.capacity.Call(time.Since(r.start), s.Time)).C
		r.served.Add(1)
	}
	switch draw := rand.Float64(); {
	case draw < s.Busy:
		return http.StatusTooManyRequests, false
	case draw < s.Busy+s.Down:
		return http.StatusServiceUnavailable, false
	case draw < s.Busy+s.Down+s.Unclear:
		return http.StatusInternalServerError, true
	default:
		return http.StatusOK, true
	}
}

// SlotTime returns for how long the mean slot has been busy with the calls that have finished.
func (r *Remote) SlotTime() time.Duration {
	return time.Duration(r.served.Load()) * r.settings.Time / time.Duration(max(1, r.slots))
}
