package rundoc

import (
	"math"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// addLoad describes the load. A full screen may leave it out, unless part of the load was not sent.
func addLoad(s *document.Section, r *result.Result, p *profile.Profile) {
	importance := document.Useful
	if sentLess(r) {
		importance = document.Essential
	}
	s.Note(importance, "Load", loadText(r, p))
	s.Note(document.Important, "Size", sizeText(r))
}

// sentLess reports whether the broker confirmed clearly less than the offered load. The shortfall
// must exceed 1 %, and also what may still have been in flight when the load ended.
func sentLess(r *result.Result) bool {
	const minShare, minSeconds = 0.01, 0.5
	if r.Requests != nil || r.Rates.Confirmed == nil || result.OrZero(r.Rates.Offered) == 0 {
		return false
	}
	missing := 1 - *r.Rates.Confirmed / *r.Rates.Offered
	return r.ProducerFellBehind() || (missing > minShare && missing*phaseSeconds(r, "load") > minSeconds)
}

// loadText describes what was offered, and to whom.
func loadText(r *result.Result, p *profile.Profile) string {
	load := ""
	if offered := r.Rates.Offered; offered != nil && !p.Load.BacklogOnly() {
		unit := "msg/s"
		if r.Requests != nil {
			unit = "requests/s"
		}
		load = result.NumberText(*offered) + " " + unit + " for " + result.DurationText(loadSeconds(r))
		if sentLess(r) {
			load = "only " + result.NumberText(*r.Rates.Confirmed) + " msg/s sent and confirmed, of the offered " + load
		}
	}
	if len(r.Profile) == 0 {
		return load
	}
	if !p.Service.Configured() {
		return result.Joined("; ", load, workersText(p))
	}
	instances := ""
	prefetch := ""
	if !p.ServiceAlreadyRunning() {
		instances = result.Plural(max(1, p.Service.Count), "instance")
	}
	if r.Service != nil {
		for _, c := range r.Service.Consumers {
			switch {
			case c.Queue != p.Service.Queue:
			case c.Polled:
				prefetch = "basic.get"
			case !c.AutoAck:
				prefetch = prefetchText(c.Prefetch)
			}
		}
	}
	return result.Joined("; ", load, result.Joined(", ", instances, prefetch))
}

// workersText describes the built-in workers.
func workersText(p *profile.Profile) string {
	switch {
	case len(p.Topology.Queues) > 0:
		return describe.Queues(p)
	case p.PublishesOnly():
		return "no workers"
	default:
		return result.Plural(p.Workers.Count, "worker") + ", " + describe.Prefetch(&p.Workers)
	}
}

func prefetchText(n int) string {
	if n == 0 {
		return "unlimited prefetch"
	}
	return "prefetch " + result.CountText(int64(n))
}

// loadSeconds returns the length of the measured load.
func loadSeconds(r *result.Result) float64 {
	seconds := phaseSeconds(r, "load")
	if planned := profile.Recorded(r.Profile).Load.Duration.Seconds(); math.Abs(planned-seconds) < 1 { // the phase ends with the last arrival
		return planned
	}
	return seconds
}

// phaseSeconds returns the length of a phase, or 0 if the run had none.
func phaseSeconds(r *result.Result, name string) float64 {
	if i := slices.IndexFunc(r.Phases, func(p result.Phase) bool { return p.Name == name }); i >= 0 {
		return r.Phases[i].EndSeconds - r.Phases[i].StartSeconds
	}
	return 0
}

// sizeText says how large the messages with a compact body were, or returns "" for others.
func sizeText(r *result.Result) string {
	if r.Publish.HeaderBytes == nil {
		return ""
	}
	return "bodies of " + result.CountText(int64(profile.Recorded(r.Profile).Load.Size)) + " B; the headers add " + result.CountText(*r.Publish.HeaderBytes) + " B"
}
