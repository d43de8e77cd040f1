package describe

import (
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Settings are those that a reader needs beside the four measures: the load, and the workers' prefetch,
// concurrency and circuit breaker.
type Settings struct {
	Text   string             // such as "100 msg/s · 2 workers · prefetch 32 · concurrency 8 · breaker off"
	Values map[string]float64 // by profile key, without those that have no effect in the run; true is 1
}

// SettingsOf returns the settings of a profile. Those of a user's service are its own, and unknown here.
func SettingsOf(p *profile.Profile) Settings {
	values := map[string]float64{}
	if !p.Load.Closed() && p.Load.Rate > 0 {
		values["load.rate"] = p.Load.Rate
	}
	parts := []string{loadSetting(p)}
	switch w := &p.Workers; {
	case p.ServiceAlreadyRunning():
	case p.Service.Configured():
		parts = append(parts, result.Plural(max(1, p.Service.Count), "instance"))
	case len(p.Topology.Queues) > 0:
		if items := p.WorkersByQueue(); len(items) == 1 { // several have no single value
			addWorkerValues(values, &items[0])
		}
		values["workers.count"] = float64(p.TotalWorkers())
		parts = append(parts, Queues(p))
	default:
		addWorkerValues(values, w)
		breaker := "breaker off"
		if w.Breaker.Enabled {
			breaker = "breaker on"
		}
		parts = append(parts, result.Plural(w.Count, "worker"), Prefetch(w), "concurrency "+result.CountText(int64(w.Concurrency)), breaker)
	}
	return Settings{Text: strings.Join(parts, " · "), Values: values}
}

// Prefetch says how many messages a built-in worker takes at once.
func Prefetch(w *profile.Workers) string {
	if w.Polls() {
		return "rounds of " + result.CountText(int64(w.Poll.Size))
	}
	return "prefetch " + result.CountText(int64(w.Prefetch))
}

func addWorkerValues(values map[string]float64, w *profile.Workers) {
	values["workers.count"] = float64(w.Count)
	values["workers.prefetch"] = float64(w.Prefetch)
	values["workers.concurrency"] = float64(w.Concurrency)
	values["workers.breaker.enabled"] = 0
	if w.Breaker.Enabled {
		values["workers.breaker.enabled"] = 1
	}
}

// Queues counts the workers and the queues of a profile with topology.queues.
func Queues(p *profile.Profile) string {
	return result.Plural(p.TotalWorkers(), "worker") + " on " + result.Plural(p.Topology.TotalQueues(), "queue")
}

// RunSettings returns the settings of a run. They are empty if the result has no profile.
func RunSettings(r *result.Result) Settings {
	if len(r.Profile) == 0 || string(r.Profile) == "null" {
		return Settings{}
	}
	return SettingsOf(profile.Recorded(r.Profile))
}

func loadSetting(p *profile.Profile) string {
	rate := result.NumberText(p.Load.Rate) + " msg/s"
	if p.SendsRequests() {
		rate = result.NumberText(p.Load.Rate) + " requests/s"
	}
	switch {
	case p.Load.Closed():
		return "closed loop"
	case p.Load.BacklogOnly():
		return "backlog of " + result.CountText(p.Load.TotalBacklog())
	case p.Load.ReplaysOnly():
		return "recorded arrivals"
	case len(p.Load.Shape) > 0:
		return "base rate " + rate
	default:
		return rate
	}
}
