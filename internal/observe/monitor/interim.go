package monitor

import (
	"context"
	"encoding/json"
	"regexp"
	"runtime/pprof"

	"spillway/internal/observe/latency"
	"spillway/internal/observe/livefeed"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file makes the interim result, which fills the tables of the live page before the audit.

// interimPath matches the paths whose values an interim result has, of all messages, a class or a queue.
var interimPath = regexp.MustCompile(`(^|\.)(latency_seconds\.\w+\.(p\d\d+|max)|oldest_age_seconds\.unsettled\.max|depth\.max)$`)

// sendInterim sends the live page an interim result, if it has a table to show.
func (w *seriesWriter) sendInterim() {
	hasTables := len(w.classes)+len(w.queues)+len(w.cfg.Profile.Thresholds) > 0
	if w.cfg.Page == nil || !hasTables {
		return
	}

	pprof.Do(context.Background(), livefeed.PprofLabels, func(context.Context) {
		r := w.interimResult()
		counts := w.cfg.Messages.Counts()
		for _, text := range w.cfg.Profile.Thresholds {
			r.Thresholds = append(r.Thresholds, interimOutcome(text, r, counts.Parked+counts.Shed))
		}
		w.cfg.Page.SetInterim(r)
	})
}

func (w *seriesWriter) interimResult() *result.Result {
	if w.recordedProfile == nil {
		w.recordedProfile, _ = json.Marshal(w.cfg.Profile) // cannot fail for a profile that is running
	}
	r := &result.Result{Profile: w.recordedProfile, Classes: map[string]*result.Class{}, Queues: map[string]*result.Queue{}}
	r.Latency = w.readLatencies((*latency.Recorder).Percentiles)
	r.OldestAge.Unsettled = w.interimAge(&w.probe.ages.unsettled)
	r.Messages.Applied = w.cfg.Messages.Counts().Applied
	seesEffects := !w.observed().Lacks(result.SeeEffects | result.SeeMessages)

	for _, c := range w.classes {
		class := &result.Class{
			Latency:   result.ClassLatencies{Confirm: c.Confirm.Percentiles(), Sojourn: c.Sojourn.Percentiles()},
			OldestAge: result.ClassAges{Unsettled: w.interimAge(&c.ages)},
		}
		if seesEffects {
			class.Messages.Applied = new(c.Applied.Load())
		}
		r.Classes[c.Name] = class
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	for _, q := range w.queues {
		queue := &result.Queue{OldestAge: result.ClassAges{Unsettled: w.interimAge(&q.ages)}}
		if q.ready != nil {
			queue.Depth = &result.QueueDepth{Max: q.depth.Max}
		}
		r.Queues[q.name] = queue
	}
	if seesEffects {
		result.CountByQueue(r, w.cfg.Profile)
	}
	return r
}

func (w *seriesWriter) interimAge(s *samples) *result.Age {
	if w.observed().Lacks(result.SeeMessages) {
		return nil
	}
	return &result.Age{Max: s.longest.Seconds()}
}

// coversUnhandled matches the paths against which a valid message counts if it was parked or shed.
var coversUnhandled = regexp.MustCompile(`latency_seconds\.sojourn\.|oldest_age_seconds\.unsettled\.`)

// interimOutcome judges a threshold by the values so far. Only the audit can tell which of the unhandled messages are valid.
func interimOutcome(text string, r *result.Result, unhandled int64) result.ThresholdOutcome {
	t, _ := profile.ParseThreshold(text) // the profile is valid
	outcome := r.Judge(t)

	mayBeMissed := outcome.OK && unhandled > 0 && t.IsUpperLimit() && coversUnhandled.MatchString(t.Path)
	if mayBeMissed || !interimPath.MatchString(t.Path) {
		return result.Judge(t, result.Figure{})
	}
	return outcome
}
