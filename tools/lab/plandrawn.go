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
	"time"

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

// predictAndRun takes random profiles of one broker, and returns the runs of each.
func predictAndRun(ctx context.Context, dir string, all []setting) ([][]*result.Result, error) {
	c, err := calibratePlans(ctx, dir, drawnCalibrations(all[0].broker()))
	if err != nil {
		return nil, err
	}
	if err := predict(all, c); err != nil { // predict first, so that the runs cannot influence the predictions
		return nil, err
	}

	results := make([][]*result.Result, len(all))
	for i, s := range all {
		for n := range s.runsNeeded() {
			r, err := runSetting(ctx, filepath.Join(dir, fmt.Sprint(s.name, "-", n+1)), s)
			if err != nil {
				return nil, err
			}
			results[i] = append(results[i], r)
		}
	}
	return results, nil
}

// A drawnStudy is how well the random profiles of one broker were predicted.
type drawnStudy struct {
	broker  string
	anyRun  *result.Result
	details string // a table with a row for each profile

	profiles, agreeing, optimistic int
}

// compareAllDrawn prints the profile of each disagreement to log.
func compareAllDrawn(log io.Writer, all []setting, results [][]*result.Result) drawnStudy {
	study := drawnStudy{broker: all[0].broker(), anyRun: results[0][0], profiles: len(all)}
	lines := [][]string{{"profile", "runs", "p99", "oldest age", "drain time", "parked", "disagrees in"}}
	for i := range all {
		s := &all[i]
		outcome := compareDrawn(s, results[i])
		disagreements := strings.Join(outcome.disagreements, "; ")
		label := []string{s.name + ": " + s.description, fmt.Sprint(len(results[i]))}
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
		isMet := 10*s.agreeing >= inTen*s.profiles && s.optimistic == 0
		target := fmt.Sprintf("%d in 10 agree, none is far too optimistic: %s", inTen, grade(isMet))
		rows = append(rows, []string{s.broker, fmt.Sprint(s.profiles), fmt.Sprint(s.agreeing), fmt.Sprint(s.optimistic), target})
	}
	return evidence.Table(fmt.Sprintf("%s The seed was %d.", measuredAs(studies[0].anyRun), seed), rows)
}
