package main

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/analysis/stats"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/result"
	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
)

const (
	planDir     = "results/validate-plan"                // holds the calibration runs
	planDetails = "results/baselines/plan-validation.md" // has every figure of every setting
	planRounds  = 5
)

// planFigures are the predicted figures that are validated.
var planFigures = []planFigure{
	{"throughput", "rates.applied_per_second", false},
	{"drain time", "retry_storm.recovery_seconds", true},
	{"oldest age", "oldest_age_seconds.unsettled.max", false},
	{"storm peak", "retry_storm.peak_returns_per_second", true},
}

// allowedError is the tolerated median error of a figure.
const allowedError = 0.15

type planFigure struct {
	name        string
	path        string // path in result.json
	needsOutage bool   // only settings with an outage have this figure
}

// checkPlans compares plans with runs. It performs two calibration runs, predicts other settings
// from them, and then runs every setting.
func checkPlans(ctx context.Context, o options) (table string, complete bool, err error) {
	all, err := pick(o, planSettings(), settingName)
	if err != nil {
		return "", false, err
	}
	current, err := newRecord(ctx)
	if err != nil {
		return "", false, err
	}
	c, err := calibratePlans(ctx, planDir, planCalibrations())
	if err != nil {
		return "", false, err
	}
	if err := predict(all, c); err != nil { // predict first, so that the runs cannot influence the predictions
		return "", false, err
	}

	all, err = withinBudget(ctx, o, all, settingName, func(ctx context.Context, s setting) (setting, error) {
		b := benchmark{name: "plan-" + s.name, sides: []side{resultSide("run", plannedProfile, planPaths(), slices.Concat(plannedChanges, s.changes)...)}}
		measured, err := b.measure(ctx, o, current, planRounds)
		if err == nil {
			s.rounds = measured.Rounds
		}
		return s, err
	})
	if err != nil {
		return "", false, err
	}
	if !o.isWhole() { // the limits are for the median of all settings
		return detailsOf(all), false, nil
	}
	return summaryOf(current.Measured, all), true, evidence.WritePart(planDetails, "details", detailsOf(all))
}

func settingName(s setting) string { return s.name }

func planPaths() (paths []string) {
	for _, f := range planFigures {
		paths = append(paths, f.path)
	}
	return paths
}

// calibratePlans performs the runs that the predictions are based on.
func calibratePlans(ctx context.Context, dir string, settings []setting) (*workermodel.Calibration, error) {
	var measured []model.Run
	for _, s := range settings {
		p, err := s.profile()
		if err != nil {
			return nil, err
		}
		r, err := runs.Make(ctx, filepath.Join(dir, s.name), p)
		if err != nil {
			return nil, err
		}
		measured = append(measured, model.Run{Result: r, Profile: p})
	}
	return workermodel.Calibrate(measured)
}

func predict(all []setting, c *workermodel.Calibration) error {
	for i := range all {
		p, err := all[i].profile()
		if err != nil {
			return err
		}
		f, err := workermodel.Predict(p, c, model.FinalEvents)
		if err != nil {
			return fmt.Errorf("%s: %w", all[i].name, err)
		}
		if len(f.Missing) > 0 {
			return fmt.Errorf("%s: the model leaves out %s", all[i].name, strings.Join(f.Missing, ", "))
		}
		all[i].predicted = make(map[string]model.Measure)
		for _, m := range f.Measures() {
			all[i].predicted[m.Path] = m
		}
	}
	return nil
}

// relativeError returns the signed error of a prediction relative to the median of the runs; it is
// 0 if the median is within the predicted range.
//
// The runs count as having a value if more than half of them do. If only the prediction or only the
// runs have one, as when a predicted recovery did not happen, the error is infinite. ok is false if
// neither has one, or the figure does not apply to the setting.
func (s *setting) relativeError(f *planFigure) (share float64, ok bool) {
	predicted, predictedOK := s.predicted[f.path]
	measured := valuesOf(s.rounds, "run "+f.path)
	seen := 2*len(measured) > len(s.rounds)
	switch {
	case f.needsOutage && !s.hasOutage(), !predictedOK && !seen:
		return 0, false
	case !predictedOK || !seen:
		return math.Inf(1), true
	}
	median := stats.Median(measured)
	from, to := predicted.Range()
	if nearest := min(max(median, from), to); nearest != median {
		return (nearest - median) / math.Abs(median), true
	}
	return 0, true
}

func errorText(format string, share float64) string {
	if math.IsInf(share, 0) {
		return "missed"
	}
	return fmt.Sprintf(format, 100*share)
}

// detailsOf tabulates every figure of every setting.
func detailsOf(all []setting) string {
	lines := [][]string{{"setting", "measure", "predicted", "measured", "error"}}
	for _, s := range all {
		label := fmt.Sprintf("%s (%s)", s.name, s.description)
		for _, f := range planFigures {
			share, ok := s.relativeError(&f)
			if !ok {
				continue
			}
			text := func(x float64) string { return result.ValueText(f.path, x) }
			predicted := "-"
			if x, predictedOK := s.predicted[f.path]; predictedOK {
				predicted = x.Text()
			}
			measured := medianAndRange(valuesOf(s.rounds, "run "+f.path), len(s.rounds), text)
			lines = append(lines, []string{label, f.name, predicted, measured, errorText("%+.0f %%", share)})
			label = "" // only the first row of a setting names it
		}
	}
	return evidence.Table("*Measured* is the median, minimum and maximum. A median within a predicted range is no error.", lines)
}

// summaryOf tabulates the error of each figure over all settings.
func summaryOf(caption string, all []setting) string {
	lines := [][]string{{"measure", "settings", "predicted as a range", "median error", evidence.TargetColumn, "largest error"}}
	for _, f := range planFigures {
		lines = append(lines, f.summaryOf(all))
	}
	return evidence.Table(caption, lines)
}

func (f *planFigure) summaryOf(all []setting) []string {
	var absErrors []float64
	largest := 0.0
	worstSetting := "-"
	intervals := 0
	for _, s := range all {
		share, ok := s.relativeError(f)
		if !ok {
			continue
		}
		share = math.Abs(share)
		absErrors = append(absErrors, share)
		if share >= largest {
			largest = share
			worstSetting = s.name
		}
		if from, to := s.predicted[f.path].Range(); from != to {
			intervals++
		}
	}
	allowed := fmt.Sprintf("%.0f %%", 100*allowedError)
	if len(absErrors) == 0 {
		return []string{f.name, "0", "0", "not measured", allowed, "-"}
	}
	median := stats.Median(absErrors)
	return []string{
		f.name, fmt.Sprint(len(absErrors)), fmt.Sprint(intervals), errorText("%.0f %%", median), allowed + ": " + grade(median <= allowedError),
		fmt.Sprintf("%s (%s)", errorText("%.0f %%", largest), worstSetting),
	}
}
