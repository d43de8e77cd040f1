package stages

import (
	"slices"

	"spillway/internal/result"
)

// Means returns the mean time per message in each stage. The hidden stages are those that the run
// cannot observe: they are nil, and their time is added to Unseen.
func (t Totals) Means(hidden ...Stage) *result.Stages {
	if t.Messages == 0 {
		return &result.Stages{}
	}
	t.Seconds[Broker] += t.Unconfirmed
	return t.dividedBy(float64(t.Messages), hidden)
}

// Counters returns the total seconds of each stage, by its key in result.json. For hidden, see
// Means.
func (t Totals) Counters(hidden ...Stage) map[string]float64 {
	out := map[string]float64{}
	for _, stage := range t.dividedBy(1, hidden).List() {
		if stage.Seconds != nil {
			out[stage.Key] = *stage.Seconds
		}
	}
	return out
}

func (t Totals) dividedBy(n float64, hidden []Stage) *result.Stages {
	for _, stage := range hidden {
		t.Seconds[Unseen] += t.Seconds[stage]
	}
	out := &result.Stages{Messages: t.Messages, Total: new(0.0)}
	for stage, field := range [numStages]**float64{
		&out.BeforePublish, &out.Broker, &out.Ready, &out.Prefetch, &out.Admission, &out.Pool, &out.Handler, &out.Database, &out.RetryDelay, &out.Unseen,
	} {
		if !slices.Contains(hidden, Stage(stage)) {
			*field = new(t.Seconds[stage] / n)
			*out.Total += **field
		}
	}
	return out
}
