package plan

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"spillway/internal/result"
)

// spread fills a forecast from several runs: with the middle of each measure, and with its ends.
func (f *Forecast) spread(runs []*result.Result) error {
	documents := make([]any, len(runs))
	for i, r := range runs {
		data, err := json.Marshal(r)
		if err == nil {
			err = json.Unmarshal(data, &documents[i])
		}
		if err != nil {
			return fmt.Errorf("compare simulated runs: %w", err)
		}
	}
	for at, into := range map[int]**result.Result{0: &f.Least, len(runs) / 2: &f.Result, len(runs) - 1: &f.Greatest} {
		data, err := json.Marshal(ranked(documents, at))
		if err == nil {
			*into = &result.Result{}
			err = json.Unmarshal(data, *into)
		}
		if err != nil {
			return fmt.Errorf("compare simulated runs: %w", err)
		}
	}
	return nil
}

// ranked returns a document whose values are each the one that comes at a place among those of all, which are as many. The least is at 0.
func ranked(all []any, at int) any {
	objects := make([]map[string]any, 0, len(all))
	for _, value := range all {
		if object, is := value.(map[string]any); is {
			objects = append(objects, object)
		}
	}
	if len(objects) < len(all) { // numbers and words; or an object that one of the runs lacks
		sorted := slices.Clone(all)
		slices.SortStableFunc(sorted, func(a, b any) int { return cmp.Compare(order(a), order(b)) })
		return sorted[at]
	}
	out := make(map[string]any)
	for _, object := range objects {
		for key := range object {
			if _, done := out[key]; !done {
				out[key] = ranked(valuesOf(objects, key), at)
			}
		}
	}
	return out
}

// valuesOf returns what all objects have under a key: 0 where one has not counted anything under it.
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

// order returns a number by which values of one measure are sorted. One that a run never came to, as the end of a storm, is null and stands
// behind all others. So do the words for storms without an end, and each run's end and its word stand at the same place.
func order(value any) float64 {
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

// told is the share by which chance may move a measure that is told as one number. Beyond it people are told the ends.
const told = 0.15

// between returns what people are told of a measure: twice the middle if chance hardly moves it or if nobody knows, else the ends. One that
// may never come, such as the end of a storm, has no end above.
func between(middle float64, least, greatest *float64) (from, to float64) {
	switch {
	case least == nil:
		return middle, middle
	case greatest == nil:
		return *least, math.Inf(1)
	case middle-*least <= told*middle && *greatest-middle <= told*middle:
		return middle, middle
	default:
		return *least, *greatest
	}
}

// numberAt returns nil for a path without a number, and without a result.
func numberAt(r *result.Result, path string) *float64 {
	if r == nil {
		return nil
	}
	if x, has, err := r.Lookup(path); err == nil && has {
		return &x
	}
	return nil
}

// betweenText writes such ends.
func betweenText(from, to float64, show func(float64) string) string {
	least := show(from)
	if math.IsInf(to, 1) {
		return least + " or more"
	}
	if greatest := show(to); greatest != least {
		return least + " to " + greatest
	}
	return least
}
