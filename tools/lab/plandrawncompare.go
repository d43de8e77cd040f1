package main

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/result"
)

// This file compares the prediction for one random profile with its runs.

// A figure agrees with the runs within drawnTolerance, or within an absolute difference.
const (
	drawnTolerance = 0.25
	drawnSeconds   = 0.1
	drawnMessages  = 5
)

// runsIfVarying is the number of runs of a profile whose figures depend on chance. It is odd, so that one has the median.
const runsIfVarying = 3

// drawnFigures are compared for the total and for each class.
var drawnFigures = []planFigure{
	{name: "p99", path: model.P99Path},
	{name: "oldest age", path: model.OldestPath},
	{name: "drain time", path: model.DrainPath},
	{name: "parked", path: model.ParkedPath},
}

func isTime(path string) bool { return !strings.HasSuffix(path, model.ParkedPath) }

// allowedDifference returns by how much a prediction may differ from a value of the figure at a path.
func allowedDifference(path string, value float64) float64 {
	if isTime(path) {
		return max(drawnTolerance*value, drawnSeconds)
	}
	return max(drawnTolerance*value, drawnMessages)
}

// orNever returns infinity for what did not happen, such as a drain.
func orNever(value *float64) float64 {
	if value == nil {
		return math.Inf(1)
	}
	return *value
}

// runsNeeded returns how often a predicted profile is run. A prediction is the median of simulated runs. If those differ
// among themselves by more than is allowed, one real run cannot test it. No real run has a say in the number.
func (s *setting) runsNeeded() int {
	for path, m := range s.predicted {
		_, pathInClass := result.SplitClass(path)
		isCompared := slices.ContainsFunc(drawnFigures, func(f planFigure) bool { return f.path == pathInClass })
		hasRange := m.Least != nil
		if isCompared && hasRange && orNever(m.Greatest)-*m.Least > allowedDifference(path, m.Value) {
			return runsIfVarying
		}
	}
	return 1
}

// drawnOutcome is how well a random profile was predicted.
type drawnOutcome struct {
	cells         []string // the figures of the total
	disagreements []string // with the median of the runs
	isOptimistic  bool     // some time is too short for any one run by both a factor of 2 and a second, and is not marked as uncertain
}

func compareDrawn(s *setting, runs []*result.Result) (outcome drawnOutcome) {
	for _, class := range append([]string{""}, slices.Sorted(maps.Keys(runs[0].Classes))...) {
		for _, figure := range drawnFigures {
			if class != "" {
				figure = planFigure{name: figure.name + " of " + class, path: result.ClassPath(class, figure.path)}
			}
			cell := outcome.compare(s, runs, &figure)
			if class == "" {
				outcome.cells = append(outcome.cells, cell)
			}
		}
	}
	return outcome
}

// compare records whether a figure disagrees, and returns its cell.
func (o *drawnOutcome) compare(s *setting, runs []*result.Result, figure *planFigure) string {
	median, greatest := medianAndGreatest(runs, figure.path)
	m, isPredicted := s.predicted[figure.path]
	row := plan.Comparison{Path: figure.path, Measured: median}
	if isPredicted {
		row.Predicted = &m.Value
	} else if median == nil {
		return "-"
	}
	cell := strings.Join(row.Cells()[1:3], " / ")

	predicted := orNever(row.Predicted)
	isFarTooShort := isTime(figure.path) && orNever(greatest) > max(2*predicted, predicted+1)
	o.isOptimistic = o.isOptimistic || (isFarTooShort && m.Unsure == "")

	if median != nil && math.Abs(predicted-*median) <= allowedDifference(figure.path, *median) {
		return cell
	}

	text := figure.name + " " + cell
	if m.Unsure != "" {
		text += " (uncertain)"
	}
	o.disagreements = append(o.disagreements, text)
	return cell
}

// medianAndGreatest returns two values of a figure. nil, for what did not happen, is greater than any number.
func medianAndGreatest(runs []*result.Result, path string) (median, greatest *float64) {
	var values []*float64
	for _, r := range runs {
		values = append(values, model.NumberAt(r, path))
	}
	slices.SortFunc(values, func(a, b *float64) int { return cmp.Compare(orNever(a), orNever(b)) })
	return values[len(values)/2], values[len(values)-1]
}
