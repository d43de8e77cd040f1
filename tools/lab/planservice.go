package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/stats"
	"spillway/internal/model"
	"spillway/internal/result"
	"spillway/tools/lab/evidence"
	"spillway/tools/lab/runs"
	"spillway/tools/lab/serviceplans"
)

// This file measures the plans for a user's service: against a simulated truth, and against real runs.

const serviceTrials = 1000

// checkServicePlans returns a row for each kind of drawn service, and one for all.
func checkServicePlans(ctx context.Context, _ options) (table string, complete bool, err error) {
	caption, err := simulatedCaption(ctx)
	if err != nil {
		return "", false, err
	}

	all, err := inParallel(serviceTrials, serviceplans.Run)
	if err != nil {
		return "", false, err
	}
	rows := [][]string{{"the service", "plans", "MET", "wrong", "feasible, but UNDECIDED", "median error of the oldest age"}}
	for _, kind := range serviceplans.Kinds {
		rows = append(rows, serviceRow(kind, slices.DeleteFunc(slices.Clone(all), func(t *serviceplans.Trial) bool { return t.Kind != kind })))
	}
	rows = append(rows, serviceRow("all", all))
	table = evidence.Table(caption, rows)
	return table + "\n" + evidence.TargetLine + grade(serviceplans.Count(all).MeetsTargets()) + "\n", true, nil
}

func serviceRow(name string, trials []*serviceplans.Trial) []string {
	const minAge = 30 // seconds; a shorter age is mostly chance
	var ageErrors []float64
	for _, t := range trials {
		if t.Plan.Met && t.Oldest >= minAge && t.Plan.Simulated.OldestAgeMaxSeconds != nil {
			ageErrors = append(ageErrors, math.Abs(*t.Plan.Simulated.OldestAgeMaxSeconds/t.Oldest-1))
		}
	}
	ageError := "-"
	if len(ageErrors) > 0 {
		ageError = percent(stats.Median(ageErrors))
	}
	n := serviceplans.Count(trials)
	return []string{
		name, fmt.Sprint(len(trials)), fmt.Sprint(n[serviceplans.Right]), fmt.Sprint(n[serviceplans.Wrong]),
		percent(n.WithheldShare()), ageError,
	}
}

// verifiedPlan is a question about the NestJS example.
type verifiedPlan struct {
	name    string
	profile string
	sets    []string
	args    string
}

func verifiedPlans() []verifiedPlan {
	const peak = "--rate 10 --peak 30 --peak-for 1h --outage 10m --slo " + model.OldestPath + "<20m"
	slow := []string{"service.env.PREFETCH=2", "service.dependency.time=100ms", "service.dependency.down=0"}
	return []verifiedPlan{
		{"requeues", "spillway.yaml", append(slices.Clone(slow), "service.env.DEFECT=requeue", "service.env.WAREHOUSE_URL={{dependency}}"), peak},
		{"retry queues", "retries.yaml", nil, "--rate 50 --outage 10m --slo " + model.OldestPath + "<20m"},
		{"capped dependency", "retries.yaml", append(slices.Clone(slow), "service.dependency.slots=5", "topology.tiers=[30s]", "retry.attempts=100"), peak},
	}
}

// checkVerifiedPlans runs `spillway plan --verify` for each of verifiedPlans, and returns a row for each compared figure.
func checkVerifiedPlans(ctx context.Context, o options) (table string, complete bool, err error) {
	all, err := pick(o, verifiedPlans(), func(v verifiedPlan) string { return v.name })
	if err != nil {
		return "", false, err
	}
	build, err := currentBuild(ctx)
	if err != nil {
		return "", false, err
	}

	rows := [][]string{{"the service", "verdict", "figure", "predicted", "pessimistic bound", "measured", "error"}}
	var hardware string
	for _, v := range all {
		p, err := v.run(ctx)
		if err != nil {
			return "", false, fmt.Errorf("%s: %w", v.name, err)
		}
		hardware = p.Certainty.Hardware
		for _, c := range p.Verification.Rows {
			cells := c.Cells()
			rows = append(rows, []string{v.name, p.Verdict(), cells[0], cells[1], result.ValueText(c.Path, result.OrZero(c.Greatest)), cells[2], cells[3]})
		}
	}
	return evidence.Table("Measured on "+time.Now().Format(time.DateOnly)+" with "+build+": "+hardware+".", rows), o.only == nil, nil
}

var errNotVerified = errors.New("no run verified the plan")

func (v *verifiedPlan) run(ctx context.Context) (*plan.Plan, error) {
	dir := filepath.Join(planDir, slug(v.name))
	if err := os.RemoveAll(dir); err != nil {
		return nil, err
	}
	args := append([]string{"plan", "examples/nestjs/" + v.profile, "--outage-of", model.OfDependency, "--verify", "--json", "-o", dir}, strings.Fields(v.args)...)
	for _, set := range append(v.sets, "expect.busy_machine=true") {
		args = append(args, "--set", set)
	}
	cmd := exec.CommandContext(ctx, runs.Program, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.Stderr = os.Stderr
	output, err := cmd.Output() // the exit code is the verdict
	var p plan.Plan
	if json.Unmarshal(output, &p) != nil || p.Verification == nil {
		return nil, errors.Join(errNotVerified, err)
	}
	return &p, nil
}
