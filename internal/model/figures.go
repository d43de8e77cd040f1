package model

import (
	"spillway/internal/model/sim"
	"spillway/internal/result"
)

// Figures are the numbers that a plan predicts. A null is unknown or does not apply.
type Figures struct {
	Utilisation          *float64 `json:"utilisation"` // utilisation of handlers or servers, whichever is higher, without the outage
	OldestAgeMaxSeconds  *float64 `json:"oldest_age_max_seconds"`
	BacklogMessages      *float64 `json:"backlog_messages"` // in all queues: at the end of the outage, or else the largest
	DiskBytes            *float64 `json:"disk_bytes"`       // disk space of the backlog on one node of each broker, summed over the brokers
	PeakReturnsPerSecond *float64 `json:"peak_returns_per_second"`
	DrainSeconds         *float64 `json:"drain_seconds"` // from the start, the end of the outage, or the largest backlog; null if it never drains
	SojournP99Seconds    *float64 `json:"sojourn_p99_seconds"`
	Parked               *float64 `json:"parked"`
	ParkedPerDay         *float64 `json:"parked_per_day"` // messages that fail every attempt by chance, without an outage

	Classes map[string]ClassFigures `json:"classes,omitempty"` // of each class that got a message
}

// Fields returns the address of each figure.
func (f *Figures) Fields() []**float64 {
	return []**float64{
		&f.Utilisation, &f.OldestAgeMaxSeconds, &f.BacklogMessages, &f.DiskBytes, &f.PeakReturnsPerSecond,
		&f.DrainSeconds, &f.SojournP99Seconds, &f.Parked, &f.ParkedPerDay,
	}
}

// At returns the figure for a path of result.json, or nil.
func (f *Figures) At(path string) *float64 {
	class, path := result.SplitClass(path)
	if class != "" {
		f = f.OfClass(class)
	}
	return map[string]*float64{
		OldestPath: f.OldestAgeMaxSeconds, P99Path: f.SojournP99Seconds, StormPath: f.PeakReturnsPerSecond, ParkedPath: f.Parked, DrainPath: f.DrainSeconds,
	}[path]
}

// ClassFigures are the Figures of one class.
type ClassFigures struct {
	OldestAgeMaxSeconds *float64 `json:"oldest_age_max_seconds"`
	SojournP99Seconds   *float64 `json:"sojourn_p99_seconds"`
	DrainSeconds        *float64 `json:"drain_seconds"` // of its backlog
	Parked              *float64 `json:"parked"`
}

// OfClass returns the figures of a class in the place of the totals. All are null for a class that got no message.
func (f *Figures) OfClass(name string) *Figures {
	c := f.Classes[name]
	return &Figures{OldestAgeMaxSeconds: c.OldestAgeMaxSeconds, SojournP99Seconds: c.SojournP99Seconds, DrainSeconds: c.DrainSeconds, Parked: c.Parked}
}

// DrainOfLongestQueue returns the seconds from the longest work queue among the samples until that queue is empty, or nil
// if it never is.
func DrainOfLongestQueue(samples []sim.Step) *float64 {
	longest := 0
	for i := range samples {
		if samples[i].Ready > samples[longest].Ready {
			longest = i
		}
	}

	for _, sample := range samples[longest:] {
		if sample.Ready == 0 {
			return result.Seconds(sample.At - samples[longest].At)
		}
	}
	return nil
}
