package builtin

import (
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file describes a change for a run.

// describeChange returns a change with its predicted figures. before is the simulation of the run.
func describeChange(c *change, run, before *result.Result, paths []string) *result.Change {
	described := &result.Change{Set: c.sets, Text: changeText(c, profile.Recorded(run.Profile)), Handlers: c.handlers(), Figures: []result.AdvisedFigure{}}
	m := c.solution.Model
	f, err := workermodel.Repeat(m)
	if err != nil { // the search has made the same simulation
		return described
	}

	for _, path := range paths {
		described.Figures = append(described.Figures, advisedFigure(path, run, before, f.Result))
	}

	// The p99 of the total only repeats that of a class, and the oldest age mostly repeats the p99.
	others := []string{model.DrainPath, model.ParkedPath, model.StormPath}
	for _, class := range m.Profile.Load.ClassNames() {
		others = append(others, result.ClassPath(class, model.P99Path))
	}

	if len(m.Profile.Load.Classes) == 0 {
		others = append(others, model.P99Path)
	}
	if slices.Contains(paths, queuedPath) { // the run's figures leave those messages out
		others = nil
	}

	for _, path := range others {
		if figure := advisedFigure(path, run, before, f.Result); figure.IsWorse && !slices.Contains(paths, path) {
			described.Figures = append(described.Figures, figure)
		}
	}

	if rate := highestThroughput(f); m.Calibration.IsUntestedRate(rate) {
		described.NeedsRate = &rate
	}
	return described
}

// advisedFigure returns a figure of a run, and of its simulations before and after a change. It is worse only if it exceeds both.
func advisedFigure(path string, run, before, after *result.Result) result.AdvisedFigure {
	figure := result.AdvisedFigure{Path: path, Measured: model.NumberAt(run, path), Predicted: model.NumberAt(after, path)}
	if was := model.NumberAt(before, path); was != nil && figure.Predicted != nil && !strings.Contains(path, "rates.") {
		figure.IsWorse = *figure.Predicted > max(*was, result.OrZero(figure.Measured)) && !agrees(path, was, figure.Predicted)
	}
	return figure
}

// highestThroughput returns the messages per second during the load, or while a backlog drains.
func highestThroughput(f *workermodel.Forecast) float64 {
	rate := result.OrZero(f.Result.Rates.Applied)
	if o := f.FirstRun; o.Drained > 0 {
		return max(rate, float64(o.Backlog)/o.Drained.Seconds())
	}
	return rate
}

// changeText returns a change as an imperative.
func changeText(c *change, present *profile.Profile) string {
	var uses []string
	namesWorkers := false
	for i := range c.solution.settings {
		s := &c.solution.settings[i]
		if text := settingText(s); text != "" && s.Value != s.Current && !isReplacedPool(s) {
			uses = append(uses, result.Joined(" for ", text, s.Queue))
			namesWorkers = namesWorkers || s.key == model.CountKey
		}
	}

	parts := slices.DeleteFunc(slices.Clone(c.words), func(words string) bool { return words == "" })
	if last := len(uses) - 1; last >= 0 {
		parts = append(parts, "use "+result.Joined(" and ", strings.Join(uses[:last], ", "), uses[last]))
	}

	text := strings.Join(parts, ", ")
	if last := len(parts) - 1; last > 0 {
		text = strings.Join(parts[:last], ", ") + ", and " + parts[last]
	}
	if added := c.solution.Profile.TotalWorkers() - present.TotalWorkers(); added > 0 && !namesWorkers { // those of a new queue
		text += ", with " + result.Plural(added, "more worker")
	}
	return strings.ToUpper(text[:min(1, len(text))]) + text[min(1, len(text)):]
}

func isReplacedPool(s *setting) bool { return s.key == model.PoolKey && s.Value == "0" }

// settingText returns a setting in words, or "" if it only follows from another.
func settingText(s *setting) string {
	n, _ := strconv.Atoi(s.Value) // 0 for the settings that are no count
	switch s.key {
	case model.CountKey:
		return result.Plural(n, "worker")
	case model.ConcurrencyKey:
		return "a concurrency of " + s.Value
	case model.PrefetchKey:
		return "a prefetch of " + s.Value
	case profile.PollSizeKey:
		return "rounds of " + s.Value
	case model.PartitionsKey:
		return result.Plural(n, "partition")
	case model.MaxAckPendingKey:
		return "a MaxAckPending of " + s.Value
	case model.LingerKey:
		return "a linger of " + s.Value
	case model.RateLimitKey:
		return "a rate limit of " + s.Value
	case model.AttemptsKey:
		return result.Plural(n, "attempt")
	case model.TiersKey:
		return "delays of " + strings.Trim(s.Value, "[]")
	case model.BreakerKey:
		return "the breaker"
	case model.MinSamplesKey, model.WindowKey, model.OpenForKey, model.ConnectionsKey, model.PoolKey:
		return format.SettingChange{Key: s.key, To: s.Value}.Words()
	default:
		return ""
	}
}
