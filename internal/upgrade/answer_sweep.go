package upgrade

import (
	"slices"
	"strings"

	"spillway/internal/result"
)

func upgradeSweep(sweep node) {
	cells := listAt[node](sweep, "cells")
	if !slices.ContainsFunc(cells, func(cell node) bool { return cell["failures"] != nil }) {
		addFailures(cells)
	}

	hasRetries := len(cells) > 0 && cells[0]["retries"] != nil
	if sweep["measures"] == nil && hasRetries {
		addRetryMeasures(sweep, cells)
	}

	noteUncheckedParking(cells)
	if sweep["machine"] == nil {
		addSweepOutcomes(sweep, cells)
	}
	addSweepProblems(cells)
}

// addSweepProblems gives a record to each note of a sweep up to c2ce80c7.
func addSweepProblems(cells []node) {
	for _, cell := range cells {
		var problems []node
		for _, note := range listAt[string](cell, "notes") {
			problems = append(problems, node{"code": "unrecorded", "detail": note})
		}
		if cell["problems"] == nil {
			cell["problems"] = problems
		}
	}
}

// addSweepOutcomes completes a sweep up to c2ce80c7, which did not store all that its screen and page had.
func addSweepOutcomes(sweep node, cells []node) {
	for _, cell := range cells {
		cell["failed"] = slices.ContainsFunc(listAt[string](cell, "notes"), func(note string) bool { return strings.HasPrefix(note, "fail: ") })
		cell["run_directories"] = []string{textAt(cell, "directory") + "/01"}
	}
	if final := nodeAt(nodeAt(sweep, "choice"), "final"); final != nil {
		final["main_warnings"] = final["warnings"]
	}
}

// addFailures completes the cells of a sweep up to 5b187662, which have their failures only among the notes.
func addFailures(cells []node) {
	for _, cell := range cells {
		var failures []string
		for _, note := range listAt[string](cell, "notes") {
			if failure, found := strings.CutPrefix(note, "fail: "); found {
				failures = append(failures, failure)
			}
		}
		cell["failures"] = failures
	}
}

// addRetryMeasures lists the two measures that a sweep without the key "measures" has stored with the retries.
func addRetryMeasures(sweep node, cells []node) {
	stormKey := "peak_returns_per_second"
	stormPath := result.UnsmoothedStormPath
	if slices.ContainsFunc(cells, func(cell node) bool { return nodeAt(cell, "retries")["smoothed_per_second"] != nil }) {
		stormKey = "smoothed_per_second"
		stormPath = result.StormPath
	}

	sweep["measures"] = []result.Measure{
		{Name: result.OldestAgeName, Path: result.OldestAgePath, Statistic: "maximum"},
		{Name: result.RetryStormName, Path: stormPath, Unit: "returns/s", Statistic: "peak"},
	}
	for _, cell := range cells {
		retries := nodeAt(cell, "retries")
		cell["measures"] = []any{retries["oldest_age_seconds"], retries[stormKey]}
	}
}

// noteUncheckedParking warns of the cells without the key "given_up" that parked messages, since their release may have
// recommended a setting that gave up.
func noteUncheckedParking(cells []node) {
	for _, cell := range cells {
		_, isChecked := cell["given_up"]
		parked, _ := nodeAt(cell, "retries")["parked"].(float64)
		if !isChecked && parked > 0 {
			notes, _ := cell["notes"].([]any) // listAt reads only that type
			cell["notes"] = append(notes, "it parked messages, and the release that ran this sweep did not check whether they were valid")
		}
	}
}
