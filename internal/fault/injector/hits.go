package injector

import (
	"context"
	"slices"
	"sync"
	"time"

	"spillway/internal/fault"
	"spillway/internal/profile"
)

// This file confines evidence to the time of a fault, and makes faults last until they have hit.

// span is the growth of a counter between two moments. It is safe for concurrent use.
type span struct {
	count func() int64

	mu             sync.Mutex
	from, to       int64
	started, ended bool
}

func (s *span) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.from = s.count()
	s.started = true
}

func (s *span) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.to = s.count()
	s.ended = true
}

func (s *span) growth() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.ended:
		return s.to - s.from
	case s.started:
		return s.count() - s.from
	default:
		return 0
	}
}

// whileHeld returns by how much a counter grows while a fault is in effect. The fault must have its Hold.
func whileHeld(h *fault.HeldFault, count func() int64) func() int64 {
	s := &span{count: count}
	hold := h.Hold
	h.Hold = beforeRelease(func(ctx context.Context) (func(context.Context) error, error) {
		release, err := hold(ctx)
		if err == nil {
			s.start()
		}
		return release, err
	}, func(context.Context) { s.end() })
	return s.growth
}

// fromInjection is whileHeld for an effect that comes while the fault begins.
func fromInjection(h *fault.HeldFault, count func() int64) func() int64 {
	s := &span{count: count}
	hold := h.Hold
	h.Hold = beforeRelease(func(ctx context.Context) (func(context.Context) error, error) {
		s.start()
		return hold(ctx)
	}, func(context.Context) { s.end() })
	return s.growth
}

// addEvidence adds a counter to those of a fault.
func addEvidence(h *fault.HeldFault, as fault.Evidence, count func() int64) {
	others := h.Counters
	h.Counters = func() []fault.Evidence {
		return append(others(), fault.Evidence{Name: as.Name, Value: float64(count()), Informative: as.Informative})
	}
}

// outage is how long a fault has been in effect, and how long the service may sleep by itself.
type outage struct{ length, period func() time.Duration }

// outlastPauses makes a fault hit once it has been noticed, and has lasted too long for the service to sleep through it.
func (r *Runner) outlastPauses(h *fault.HeldFault, noticed func() bool) outage {
	period := sync.OnceValue(func() time.Duration {
		if r.Producer != nil {
			return r.Producer.Period()
		}
		return r.evidence.handlerCalls.period(r.Base.Now())
	})
	hold := h.Hold
	h.Hold = func(ctx context.Context) (func(context.Context) error, error) {
		period() // before the fault has added its own pause
		return hold(ctx)
	}
	length := whileHeld(h, func() int64 { return int64(r.Base.Now()) })
	o := outage{length: func() time.Duration { return time.Duration(length()) }}
	o.period = func() time.Duration {
		if o.length() == 0 {
			return 0
		}
		return period()
	}
	h.HasHit = func(context.Context) bool { return o.length() > o.period()*5/4+minSilence && noticed() }
	return o
}

// outlastRestart makes the outage of a dependency last until a service that it has crashed is back. That service
// would otherwise miss the outage, and nothing would show what it does with messages meanwhile.
func (r *Runner) outlastRestart(h *fault.HeldFault) {
	isOutage := slices.Contains([]string{profile.FaultPostgresStop, profile.FaultReset, profile.FaultDependencyDown}, h.Kind())
	if !isOutage || r.service == nil {
		return
	}
	var began time.Time // the timeline calls Hold and HasHit on one goroutine
	hold := h.Hold
	hasHit := h.HasHit
	h.Hold = func(ctx context.Context) (func(context.Context) error, error) {
		began = time.Now()
		return hold(ctx)
	}
	h.HasHit = func(ctx context.Context) bool { return (hasHit == nil || hasHit(ctx)) && !r.service.Restarting(began) }
}

// nameUnmetTypes makes an outage of the database name the types of message that it may have missed.
func (r *Runner) nameUnmetTypes(h *fault.HeldFault) {
	if h.Kind() == profile.FaultPostgresStop && r.Commits != nil {
		h.Unmet = func() []string { return pathNames(r.Commits.UnmetTypes()) }
	}
}

// prolong makes the faults last until they have hit. A kill within an outage of a producer waits for the outage to hit,
// which in turn lasts until the kill.
func (r *Runner) prolong(entries []fault.Entry) {
	for i := range entries {
		switch f := entries[i].Fault.(type) {
		case *fault.HeldFault:
			r.outlastRestart(f)
			r.nameUnmetTypes(f)
			entries[i].IsSpent = f.IsSpent
			entries[i].HasHit = f.HasHit
		case *fault.Repeated:
			entries[i].HasHit = f.HasHit
			f.Prolonged = true
		case *kills:
			entries[i].HasHit = f.HasHit
			f.Prolonged = true
		case *lostAcks:
			entries[i].HasHit = f.HasHit
			f.Prolonged = true
		}
	}
	for i := 1; i < len(entries) && r.Producer != nil; i++ {
		outer := &entries[i-1]
		kill := &entries[i]
		if hasHit := outer.HasHit; kill.Fault.Kind() == profile.FaultServiceKill && hasHit != nil && kill.From < outer.From+outer.For {
			kill.Due = hasHit
			outer.HasHit = func(ctx context.Context) bool { ended, _ := r.service.FaultCounts(); return hasHit(ctx) && ended > 0 }
		}
	}
}

// liveKinds are the faults that a stalled load or consumer can miss, and whose evidence grows while they last.
// That of the others is read at their end, or needs no traffic.
var liveKinds = []string{
	profile.FaultWorkersFail, profile.FaultWorkersSlow, profile.FaultPoolSqueeze, profile.FaultBindingRemoved,
	profile.FaultDelay, profile.FaultJitter, profile.FaultBandwidth,
	profile.FaultDependencyDown, profile.FaultLostResponse,
}

// awaitEffects makes the faults of liveKinds outlast their window until they have had an effect, since the run
// would otherwise be invalid.
func awaitEffects(entries []fault.Entry) {
	for i := range entries {
		h, isHeld := entries[i].Fault.(*fault.HeldFault)
		if !isHeld || !slices.Contains(liveKinds, h.Kind()) {
			continue
		}
		if h.HasHit == nil {
			h.WatchEffect()
		}
		entries[i].HasHit = h.HasHit
	}
}
