package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/tools/lab/evidence"
)

// The numbers of random profiles: on RabbitMQ, and on each other broker.
const (
	drawnProfiles      = 40
	drawnOtherProfiles = 10
)

const drawnDetails = "results/baselines/plan-drawn.md" // has the figures of every profile

// checkRandomPlans generates random profiles from a seed, predicts their results, and runs each once.
func checkRandomPlans(ctx context.Context, o options) (table string, complete bool, err error) {
	seed := cmp.Or(o.seed, uint64(time.Now().Unix()))
	all := drawSettings(profile.BrokerRabbitMQ, seed, drawnProfiles)
	for _, broker := range otherBrokers {
		all = append(all, drawSettings(broker, seed, drawnOtherProfiles)...)
	}
	if all, err = pick(o, all, func(s setting) string { return s.name }); err != nil {
		return "", false, err
	}
	fmt.Fprintln(os.Stderr, "seed", seed)
	dir := cmp.Or(o.dir, filepath.Join(planDir, fmt.Sprint("drawn-", seed)))

	var studies []drawnStudy
	for _, broker := range append([]string{profile.BrokerRabbitMQ}, otherBrokers...) {
		own := slices.DeleteFunc(slices.Clone(all), func(s setting) bool { return s.broker() != broker })
		if len(own) == 0 {
			continue
		}

		results, err := predictAndRun(ctx, filepath.Join(dir, broker), own)
		if err != nil {
			return "", false, err
		}
		study := compareAllDrawn(os.Stderr, own, results)
		fmt.Fprintln(os.Stdout, study.details)
		studies = append(studies, study)
	}

	table = drawnSummary(seed, studies)
	if o.only != nil {
		return table, false, nil
	}

	var details []string
	for _, study := range studies {
		details = append(details, study.details)
	}
	return table, true, evidence.WritePart(drawnDetails, "details", strings.Join(details, "\n"))
}

// predictAndRun takes random profiles of one broker.
func predictAndRun(ctx context.Context, dir string, all []setting) (results []*result.Result, err error) {
	c, err := calibratePlans(ctx, dir, drawnCalibrations(all[0].broker()))
	if err != nil {
		return nil, err
	}
	if err := predict(all, c); err != nil { // predict first, so that the runs cannot influence the predictions
		return nil, err
	}

	for _, s := range all {
		r, err := runSetting(ctx, filepath.Join(dir, s.name), s)
		if err != nil {
			return nil, err
		}
		results = append(results, r)
	}
	return results, nil
}

// A figure agrees with the run within drawnTolerance, or within an absolute difference.
const (
	drawnTolerance = 0.25
	drawnSeconds   = 0.1
	drawnMessages  = 5
)

// drawnFigures are compared for the total and for each class.
var drawnFigures = []planFigure{
	{name: "p99", path: plan.P99Path},
	{name: "oldest age", path: plan.OldestPath},
	{name: "drain time", path: plan.DrainPath},
	{name: "parked", path: plan.ParkedPath},
}

// drawnOutcome is how well a random profile was predicted.
type drawnOutcome struct {
	cells         []string // the figures of the total
	disagreements []string
	isOptimistic  bool // some time is too short by both a factor of 2 and a second, and is not marked as uncertain
}

func compareDrawn(s *setting, r *result.Result) (outcome drawnOutcome) {
	for _, class := range append([]string{""}, slices.Sorted(maps.Keys(r.Classes))...) {
		for _, figure := range drawnFigures {
			if class != "" {
				figure = planFigure{name: figure.name + " of " + class, path: result.ClassPath(class, figure.path)}
			}
			cell := outcome.compare(s, r, &figure)
			if class == "" {
				outcome.cells = append(outcome.cells, cell)
			}
		}
	}
	return outcome
}

// compare records whether a figure disagrees, and returns its cell.
func (o *drawnOutcome) compare(s *setting, r *result.Result, figure *planFigure) string {
	m, isPredicted := s.predicted[figure.path]
	row := plan.Comparison{Path: figure.path, Measured: plan.NumberAt(r, figure.path)}
	if isPredicted {
		row.Predicted = &m.Value
	} else if row.Measured == nil {
		return "-"
	}
	cell := strings.Join(row.Cells()[1:3], " / ")

	// What did not happen, such as a drain, would have taken infinitely long.
	never := new(math.Inf(1))
	predicted, measured := *cmp.Or(row.Predicted, never), *cmp.Or(row.Measured, never)
	isTime := !strings.HasSuffix(figure.path, plan.ParkedPath)
	allowed := max(drawnTolerance*measured, drawnMessages)
	if isTime {
		allowed = max(drawnTolerance*measured, drawnSeconds)
	}
	if row.Measured != nil && math.Abs(predicted-measured) <= allowed {
		return cell
	}

	text := figure.name + " " + cell
	if m.Unsure != "" {
		text += " (uncertain)"
	}
	o.disagreements = append(o.disagreements, text)
	isFarTooShort := isTime && measured > max(2*predicted, predicted+1)
	o.isOptimistic = o.isOptimistic || (isFarTooShort && m.Unsure == "")
	return cell
}

// A drawnStudy is how well the random profiles of one broker were predicted.
type drawnStudy struct {
	broker  string
	anyRun  *result.Result
	details string // a table with a row for each profile

	profiles, agreeing, optimistic int
}

// compareAllDrawn prints the profile of each disagreement to log.
func compareAllDrawn(log io.Writer, all []setting, results []*result.Result) drawnStudy {
	study := drawnStudy{broker: all[0].broker(), anyRun: results[0], profiles: len(all)}
	lines := [][]string{{"profile", "p99", "oldest age", "drain time", "parked", "disagrees in"}}
	for i := range all {
		s := &all[i]
		outcome := compareDrawn(s, results[i])
		disagreements := strings.Join(outcome.disagreements, "; ")
		lines = append(lines, slices.Concat([]string{s.name + ": " + s.description}, outcome.cells, []string{cmp.Or(disagreements, "-")}))

		if outcome.isOptimistic {
			study.optimistic++
		}
		if disagreements == "" {
			study.agreeing++
		} else if p, err := s.profile(); err == nil { // it has been run, so it is valid
			fmt.Fprintf(log, "# Profile %s disagrees in %s.\n%s\n", s.name, disagreements, profile.Marshal(p))
		}
	}

	study.details = evidence.Table(measuredAs(study.anyRun), lines)
	return study
}

// drawnSummary returns a table with a row for each broker.
func drawnSummary(seed uint64, studies []drawnStudy) string {
	rows := [][]string{{"broker", "profiles", "agree", "far too optimistic, and not marked as uncertain", evidence.TargetColumn}}
	for _, s := range studies {
		inTen := 8
		if s.broker == profile.BrokerRabbitMQ {
			inTen = 9
		}
		isMet := 10*s.agreeing >= inTen*s.profiles && s.optimistic == 0
		target := fmt.Sprintf("%d in 10 agree, none is far too optimistic: %s", inTen, grade(isMet))
		rows = append(rows, []string{s.broker, fmt.Sprint(s.profiles), fmt.Sprint(s.agreeing), fmt.Sprint(s.optimistic), target})
	}
	return evidence.Table(fmt.Sprintf("%s The seed was %d.", measuredAs(studies[0].anyRun), seed), rows)
}
