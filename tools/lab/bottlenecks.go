package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"spillway/internal/result"
	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
)

const (
	minNamedShare   = 0.9 // required share of runs that name the injected bottleneck
	maxSojournShare = 0.5 // advice helps if it lowers the sojourn p95 to this share of what it was
)

var errNoBottleneck = errors.New("the result has no bottleneck or no sojourn times")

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
	all := bottleneckRuns{drawn: drawnAdvice{seed: cmp.Or(o.seed, uint64(time.Now().Unix()))}}
	picked, err := pick(o, all.steps(dir), func(s bottleneckStep) string { return s.name })
	if err != nil {
		return "", false, err
	}
	for _, step := range picked {
		if err := step.measure(ctx); err != nil {
			return "", false, err
		}
	}
	var tables []string
	if len(all.injected)+len(all.controls) > 0 {
		tables = append(tables, bottleneckTable(all.injected, all.controls))
	}
	if len(all.services) > 0 {
		tables = append(tables, serviceTable(all.services))
	}
	if len(all.drawn.trials) > 0 {
		fmt.Fprintln(os.Stdout, all.drawn.details())
		tables = append(tables, all.drawn.summary())
	}

	table = strings.Join(tables, "\n")
	if o.only != nil {
		return table, false, nil
	}
	return table, true, evidence.WritePart(drawnAdviceDetails, "details", all.drawn.details())
}

// bottleneckRuns collects what the steps measure.
type bottleneckRuns struct {
	injected []caseRuns
	controls []*result.Result
	services []serviceRuns
	drawn    drawnAdvice
}

// bottleneckStep is what -only selects.
type bottleneckStep struct {
	name    string
	measure func(context.Context) error
}

func (b *bottleneckRuns) steps(dir string) (all []bottleneckStep) {
	for _, p := range injectedBottlenecks {
		all = append(all, bottleneckStep{p.label(), func(ctx context.Context) error {
			b.injected = append(b.injected, caseRuns{name: p.name, variant: p.variant})
			return b.injected[len(b.injected)-1].measure(ctx, dir, p)
		}})
	}
	all = append(all, bottleneckStep{"calm", func(ctx context.Context) (err error) {
		b.controls, err = runControls(ctx, dir)
		return err
	}})
	for i, s := range overloadedServices {
		all = append(all, bottleneckStep{s.name(), func(ctx context.Context) error {
			measured, err := s.measure(ctx, filepath.Join(dir, fmt.Sprintf("service-%d", i+1)))
			b.services = append(b.services, measured)
			return err
		}})
	}
	all = append(all, b.drawn.steps(dir)...)
	return all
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
	pr.advice = slices.Concat(pr.runs[0].BottleneckToMend().Set, strings.Fields(p.remedy))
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
func bottleneckTable(injected []caseRuns, controls []*result.Result) string {
	rows := [][]string{{"injected", "named", "advice", "sojourn p95 before", "after", evidence.TargetColumn}}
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
	return evidence.Table(measuredAs(all[0]), rows) + fmt.Sprintf(
		"\nNamed correctly: %d of %d. Named wrongly: %d. Named in a run without a bottleneck: %d of %d.\n"+
			evidence.TargetLine+"at least %g %% correct: %s; none wrong: %s; no false alarm: %s.\n",
		named, total, wrong, alarms, len(controls),
		100*minNamedShare, grade(float64(named) >= minNamedShare*float64(total)), grade(wrong == 0), grade(alarms == 0))
}
