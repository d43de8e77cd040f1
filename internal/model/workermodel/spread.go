package workermodel

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"spillway/internal/model/sim"
	"spillway/internal/result"
)

// aggregateRuns sets the forecast to the median, minimum and maximum of each metric over several runs.
// It goes through JSON, so that it needs no list of the metrics.
func (f *Forecast) aggregateRuns(runs []*result.Result) error {
	documents := make([]any, len(runs))
	for i, r := range runs {
		if err := convertByJSON(r, &documents[i]); err != nil {
			return fmt.Errorf("aggregate simulated runs: %w", err)
		}
	}

	for rank, into := range map[int]**result.Result{0: &f.Min, len(runs) / 2: &f.Result, len(runs) - 1: &f.Max} {
		*into = &result.Result{}
		if err := convertByJSON(mergeAtRank(documents, rank), *into); err != nil {
			return fmt.Errorf("aggregate simulated runs: %w", err)
		}
	}
	return nil
}

func convertByJSON(from, into any) error {
	data, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

// mergeAtRank merges decoded JSON documents into one. For each key it sorts the documents' values and
// takes the one at index rank, so rank 0 gives the minima.
func mergeAtRank(documents []any, rank int) any {
	objects := make([]map[string]any, 0, len(documents))
	for _, value := range documents {
		if object, isObject := value.(map[string]any); isObject {
			objects = append(objects, object)
		}
	}

	if len(objects) < len(documents) { // scalars, or an object that some run lacks
		sorted := slices.Clone(documents)
		slices.SortStableFunc(sorted, func(a, b any) int { return cmp.Compare(sortKey(a), sortKey(b)) })
		return sorted[rank]
	}

	out := make(map[string]any)
	for _, object := range objects {
		for key := range object {
			if _, done := out[key]; !done {
				out[key] = mergeAtRank(valuesOf(objects, key), rank)
			}
		}
	}
	return out
}

// valuesOf returns each object's value for key, with 0 for a missing counter.
func valuesOf(objects []map[string]any, key string) []any {
	values := make([]any, len(objects))
	for i, object := range objects {
		if value, has := object[key]; has {
			values[i] = value
		} else {
			values[i] = 0.0
		}
	}
	return values
}

// sortKey returns the sort key of a value. A null, such as the recovery time of a storm that never
// ended, sorts last. Storm outcomes sort by severity, so that a run's outcome and recovery time
// have the same rank.
func sortKey(value any) float64 {
	switch x := value.(type) {
	case nil:
		return math.Inf(1)
	case float64:
		return x
	case string:
		return float64(slices.Index([]string{result.StormStable, result.StormRecovered, result.StormUndecided, result.StormMetastable}, x))
	default:
		return 0
	}
}

// medianTimings returns for each class the timing of the run in which its oldest age was the median.
func medianTimings(runs [][]*sim.Timing) (median []*sim.Timing) {
	for class := range runs[0] {
		slices.SortStableFunc(runs, func(a, b []*sim.Timing) int { return compareOldest(a[class], b[class]) })
		median = append(median, runs[len(runs)/2][class])
	}
	return median
}
