package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"spillway/internal/result"
	"spillway/tools/lab/runs"
)

// This file has the captions of tables. Each names the build, since a figure holds only for the
// code that gave it.

// measuredOn returns the sentence that names the date, machine, servers and build.
func measuredOn(at time.Time, cpus int, broker, postgres, build string) string {
	return fmt.Sprintf("Measured on %s with %d CPUs, %s and PostgreSQL %s: %s.", at.Format(time.DateOnly), cpus, broker, postgres, build)
}

// measuredAs returns the caption of runs that were made like r.
func measuredAs(r *result.Result) string {
	e := &r.Environment
	return measuredOn(r.Run.StartedAt, e.Host.CPUs, e.Broker.Product+" "+e.Broker.Version, e.Postgres.Version, buildOf(r))
}

// simulatedCaption returns the caption of a table that needs no run.
func simulatedCaption(ctx context.Context) (string, error) {
	build, err := currentBuild(ctx)
	return "Simulated with " + build + ". Every machine gives the same figures.", err
}

// buildOf returns the version and commit of the spillway that made a run.
func buildOf(r *result.Result) string { return "spillway " + r.Run.Version + " " + r.Run.Revision }

// currentBuild returns what `spillway version` prints.
func currentBuild(ctx context.Context) (string, error) {
	version, err := exec.CommandContext(ctx, runs.Program, "version").Output()
	if err != nil {
		return "", fmt.Errorf("%s version: %w", runs.Program, err)
	}
	return strings.TrimSpace(string(version)), nil
}
