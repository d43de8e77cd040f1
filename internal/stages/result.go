package stages

import (
	"slices"

	"spillway/internal/result"
)

// Means returns the stages of a result. The hidden ones are null, and their time is part of Unseen.
func (t Totals) Means(hidden ...Stage) *result.Stages {
	out := &result.Stages{Messages: t.Messages}
	if t.Messages == 0 {
		return out
	}
	t.Seconds[Broker] += t.Unconfirmed
	for _, stage := range hidden {
		t.Seconds[Unseen] += t.Seconds[stage]
		t.Seconds[stage] = 0
	}
	fields := [numStages]**float64{
		&out.BeforePublish, &out.Broker, &out.Ready, &out.Prefetch, &out.Admission, &out.Pool, &out.Handler, &out.Database, &out.RetryDelay, &out.Unseen,
	}
	total := 0.0
	for stage, field := range fields {
		if !slices.Contains(hidden, Stage(stage)) {
			mean := t.Seconds[stage] / float64(t.Messages)
			*field, total = &mean, total+mean
		}
	}
	out.Total = &total
	return out
}
