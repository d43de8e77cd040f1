package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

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

// checkRandomPlans generates random profiles from a seed, predicts their results, and runs them.
func checkRandomPlans(ctx context.Context, o options) (table string, complete bool, err error) {
	all := drawSettings(profile.BrokerRabbitMQ, o.seed, drawnProfiles)
	for _, broker := range otherBrokers {
		all = append(all, drawSettings(broker, o.seed, drawnOtherProfiles)...)
	}
	if all, err = pick(o, all, settingName); err != nil {
		return "", false, err
	}
	fmt.Fprintln(os.Stderr, "seed", o.seed)
	dir := cmp.Or(o.dir, filepath.Join(planDir, fmt.Sprint("drawn-", o.seed)))

	measured, err := withinBudget(ctx, o, all, settingName, func(ctx context.Context, s setting) (drawnRuns, error) {
		return predictAndRun(ctx, filepath.Join(dir, s.broker()), s)
	})
	if err != nil {
		return "", false, err
	}

	studies := compareByBroker(all, measured)
	table = drawnSummary(o.seed, studies)
	if !o.isWhole() {
		return table, false, nil
	}

	var details []string
	for _, study := range studies {
		details = append(details, study.details)
	}
	return table, true, evidence.WritePart(drawnDetails, "details", strings.Join(details, "\n"))
}

// drawnRuns is a random profile with its prediction and its runs.
type drawnRuns struct {
	setting setting
	results []*result.Result
}

// predictAndRun predicts a random profile, and runs it. The profiles in one directory share their calibration runs.
func predictAndRun(ctx context.Context, dir string, s setting) (drawnRuns, error) {
	c, err := calibratePlans(ctx, dir, drawnCalibrations(s.broker()))
	if err != nil {
		return drawnRuns{}, err
	}
	predicted := []setting{s}
	if err := predict(predicted, c); err != nil { // predict first, so that the runs cannot influence the prediction
		return drawnRuns{}, err
	}

	measured := drawnRuns{setting: predicted[0]}
	for n := range measured.setting.runsNeeded() {
		r, err := runSetting(ctx, filepath.Join(dir, fmt.Sprint(s.name, "-", n+1)), measured.setting)
		if err != nil {
			return drawnRuns{}, err
		}
		measured.results = append(measured.results, r)
	}
	return measured, nil
}

// compareByBroker returns a study for each broker with a measured profile, and prints its details.
func compareByBroker(wanted []setting, measured []drawnRuns) (studies []drawnStudy) {
	for _, broker := range append([]string{profile.BrokerRabbitMQ}, otherBrokers...) {
		own := slices.DeleteFunc(slices.Clone(measured), func(m drawnRuns) bool { return m.setting.broker() != broker })
		if len(own) == 0 {
			continue
		}

		study := compareAllDrawn(os.Stderr, own)
		study.leftOut = len(slices.DeleteFunc(slices.Clone(wanted), func(s setting) bool { return s.broker() != broker })) - len(own)
		fmt.Fprintln(os.Stdout, study.details)
		studies = append(studies, study)
	}
	return studies
}

// A drawnStudy is how well the random profiles of one broker were predicted.
type drawnStudy struct {
	broker  string
	anyRun  *result.Result
	details string // a table with a row for each profile

	profiles, agreeing, optimistic int
	leftOut                        int // profiles that did not fit the budget
}

// compareAllDrawn prints the profile of each disagreement to log.
func compareAllDrawn(log io.Writer, all []drawnRuns) drawnStudy {
	study := drawnStudy{broker: all[0].setting.broker(), anyRun: all[0].results[0], profiles: len(all)}
	lines := [][]string{{"profile", "runs", "p99", "oldest age", "drain time", "parked", "disagrees in"}}
	for _, measured := range all {
		s := &measured.setting
		outcome := compareDrawn(s, measured.results)
		disagreements := strings.Join(outcome.disagreements, "; ")
		label := []string{s.name + ": " + s.description, fmt.Sprint(len(measured.results))}
		lines = append(lines, slices.Concat(label, outcome.cells, []string{cmp.Or(disagreements, "-")}))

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
		outcome := gradeShare(s.agreeing, s.profiles, s.leftOut, float64(inTen)/10)
		if s.optimistic > 0 {
			outcome = missed
		}
		target := fmt.Sprintf("%d in 10 agree, none is far too optimistic: %s", inTen, outcome)
		rows = append(rows, []string{s.broker, fmt.Sprint(s.profiles), fmt.Sprint(s.agreeing), fmt.Sprint(s.optimistic), target})
	}
	return evidence.Table(fmt.Sprintf("%s The seed was %d.", measuredAs(studies[0].anyRun), seed), rows)
}
