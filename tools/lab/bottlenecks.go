package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
)

const (
	minNamedShare   = 0.9 // required share of runs that name the injected bottleneck
	maxSojournShare = 0.5 // advice helps if it lowers the latency p95 to this share of what it was
)

var errNoBottleneck = errors.New("the result has no bottleneck or no latencies")

// caseRuns are the runs of one injected bottleneck: one for each size, and one that follows the
// advice.
type caseRuns struct {
	name    string
	variant string
	runs    []*result.Result
	advice  []string // overrides that the first run advised
	advised *result.Result
}

// checkBottlenecks injects bottlenecks on real servers, and counts how often a
// run's result names the right one. It then checks that following the result's advice helps.
func checkBottlenecks(ctx context.Context, o options) (table string, complete bool, err error) {
	dir := o.dir
	if dir == "" { // the diagnosis is stored in the result, so runs of an earlier build must not be reused
		if dir, err = os.MkdirTemp("", "spillway-lab-"); err != nil {
			return "", false, err
		}
		defer os.RemoveAll(dir)
	}

	name := func(s bottleneckStep) string { return s.name }
	picked, err := pick(o, bottleneckSteps(dir, o.seed), name)
	if err != nil {
		return "", false, err
	}
	parts, err := withinBudget(ctx, o, picked, name, func(ctx context.Context, s bottleneckStep) (bottleneckRuns, error) { return s.measure(ctx) })
	if err != nil {
		return "", false, err
	}

	all := bottleneckRuns{}
	for _, part := range parts {
		all.injected = append(all.injected, part.injected...)
		all.controls = append(all.controls, part.controls...)
		all.services = append(all.services, part.services...)
		all.trials = append(all.trials, part.trials...)
	}
	drawn := drawnAdvice{seed: o.seed, trials: all.trials}
	table = all.tables(&drawn, trialsLeftOut(picked, o.budget.leftOut))
	if !o.isWhole() {
		return table, false, nil
	}
	return table, false, writeBottlenecks(table, drawn.details())
}

// bottleneckDetails has the tables of the injected bottlenecks.
const bottleneckDetails = "results/baselines/bottlenecks.md"

// writeBottlenecks writes the totals to docs/design/evidence.md, and the single cases to pages of their own.
func writeBottlenecks(tables, randomProfiles string) error {
	return errors.Join(
		evidence.WritePart(evidence.Page, "bottlenecks", evidence.WithoutTables(tables)),
		evidence.WritePart(bottleneckDetails, "cases", tables),
		evidence.WritePart(drawnAdviceDetails, "details", randomProfiles),
	)
}

// bottleneckRuns is what steps have measured.
type bottleneckRuns struct {
	injected []caseRuns
	controls []*result.Result
	services []serviceRuns
	trials   []adviceTrial
}

// tables returns the tables of what was measured, and prints the details of the random profiles.
func (b *bottleneckRuns) tables(drawn *drawnAdvice, leftOut trialCounts) string {
	var tables []string
	if len(b.injected)+len(b.controls) > 0 {
		tables = append(tables, bottleneckTable(b.injected, b.controls, leftOut.injected))
	}
	if len(b.services) > 0 {
		tables = append(tables, serviceTable(b.services, leftOut.services))
	}
	if len(b.trials) > 0 {
		fmt.Fprintln(os.Stdout, drawn.details())
		tables = append(tables, drawn.summary(leftOut.drawn))
	}
	return strings.Join(tables, "\n")
}

// bottleneckStep is what -only selects.
type bottleneckStep struct {
	name    string
	trials  trialCounts
	measure func(context.Context) (bottleneckRuns, error)
}

// trialCounts has a number of trials for each target that is a share.
type trialCounts struct{ injected, services, drawn int }

func trialsLeftOut(steps []bottleneckStep, names []string) (sum trialCounts) {
	for _, s := range steps {
		if slices.Contains(names, s.name) {
			sum.injected += s.trials.injected
			sum.services += s.trials.services
			sum.drawn += s.trials.drawn
		}
	}
	return sum
}

func bottleneckSteps(dir string, seed uint64) (all []bottleneckStep) {
	for _, p := range injectedBottlenecks {
		all = append(all, bottleneckStep{p.label(), trialCounts{injected: len(p.sizes)}, func(ctx context.Context) (bottleneckRuns, error) {
			measured := caseRuns{name: p.name, variant: p.variant}
			err := measured.measure(ctx, dir, p)
			return bottleneckRuns{injected: []caseRuns{measured}}, err
		}})
	}
	all = append(all, bottleneckStep{"calm", trialCounts{}, func(ctx context.Context) (bottleneckRuns, error) {
		controls, err := runControls(ctx, dir)
		return bottleneckRuns{controls: controls}, err
	}})
	for i, s := range overloadedServices {
		all = append(all, bottleneckStep{s.name(), trialCounts{services: 1}, func(ctx context.Context) (bottleneckRuns, error) {
			measured, err := s.measure(ctx, filepath.Join(dir, fmt.Sprintf("service-%d", i+1)))
			return bottleneckRuns{services: []serviceRuns{measured}}, err
		}})
	}
	return slices.Concat(all, (&drawnAdvice{seed: seed}).steps(dir), mistakeSteps(dir, seed))
}

func (pr *caseRuns) measure(ctx context.Context, dir string, p injectedBottleneck) error {
	for i, size := range p.sizes {
		r, err := runBottleneck(ctx, filepath.Join(dir, fmt.Sprintf("%s-%d", p.label(), i+1)), bottleneckProfile, i+1, strings.Fields(size))
		if err != nil {
			return err
		}
		pr.runs = append(pr.runs, r)
	}
	var err error
	pr.advice = slices.Concat(describe.BottleneckToMend(pr.runs[0]).Set, strings.Fields(p.remedy))
	pr.advised, err = runBottleneck(ctx, filepath.Join(dir, p.label()+"-advised"), bottleneckProfile, 1, slices.Concat(strings.Fields(p.sizes[0]), pr.advice))
	return err
}

func runControls(ctx context.Context, dir string) (all []*result.Result, err error) {
	for i, c := range controlRuns {
		r, err := runBottleneck(ctx, filepath.Join(dir, fmt.Sprintf("calm-%d", i+1)), bottleneckProfile, i+1, strings.Fields(c.changes))
		if err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, nil
}

func runBottleneck(ctx context.Context, dir, file string, seed int, changes []string) (*result.Result, error) {
	p, err := runs.Profile(file, append(changes, fmt.Sprintf("seed=%d", seed))...)
	if err != nil {
		return nil, err
	}
	r, err := runs.Make(ctx, dir, p)
	if err != nil {
		return nil, err
	}
	if r.Bottleneck == nil || r.Latency.Sojourn == nil {
		return nil, fmt.Errorf("%s: %w", dir, errNoBottleneck)
	}
	fmt.Fprintln(os.Stderr, " ", r.Bottleneck)
	return r, nil
}

// bottleneckTable tabulates and grades the bottlenecks that the runs named. It needs at least one
// run.
func bottleneckTable(injected []caseRuns, controls []*result.Result, leftOut int) string {
	rows := [][]string{{"injected", "named", "advice", "latency p95 before", "after", evidence.TargetColumn}}
	all := slices.Clone(controls)
	named := 0
	wrong := 0
	for _, p := range injected {
		var answers []string
		for _, r := range p.runs {
			answers = append(answers, r.Bottleneck.Name)
			switch {
			case r.Bottleneck.Name == p.name:
				named++
			case r.Bottleneck.Identified():
				wrong++
			}
		}
		all = append(all, p.runs...)
		before := p.runs[0].Latency.Sojourn.P95
		after := p.advised.Latency.Sojourn.P95
		endsParking := p.runs[0].Messages.Parked > 0 && p.advised.Messages.Parked == 0 && p.name == result.BottleneckQuota // at the price of a wait
		helped := (after <= maxSojournShare*before || endsParking) && p.advised.Verdict == result.Pass
		rows = append(rows, []string{
			result.Joined(", ", p.name, p.variant), strings.Join(answers, ", "), "`" + strings.Join(p.advice, " ") + "`", result.DurationText(before), result.DurationText(after), grade(helped),
		})
	}
	alarms := 0
	for i, r := range controls {
		if r.Bottleneck.Identified() {
			alarms++
		}
		rows = append(rows, []string{"nothing: " + controlRuns[i].name, r.Bottleneck.Name, "", result.DurationText(r.Latency.Sojourn.P95), "", ""})
	}
	total := len(all) - len(controls)
	enoughNamed := gradeShare(named, total, leftOut, minNamedShare)
	if total == 0 { // only runs without a bottleneck were measured
		enoughNamed = tooFewCases
	}
	return evidence.Table(measuredAs(all[0]), rows) + fmt.Sprintf(
		"\nNamed correctly: %d of %d. Named wrongly: %d. Named in a run without a bottleneck: %d of %d.\n"+
			evidence.TargetLine+"at least %g %% correct: %s; none wrong: %s; no false alarm: %s.\n",
		named, total, wrong, alarms, len(controls),
		100*minNamedShare, enoughNamed, grade(wrong == 0), grade(alarms == 0))
}
