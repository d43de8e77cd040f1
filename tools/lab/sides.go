package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"golang.org/x/perf/benchfmt"

	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/tools/lab/runs"
)

// Environment variables with the addresses of RabbitMQ's management API and of PostgreSQL, which
// lab and the Go benchmarks read; see also addressVariable. `spillway run` finds the same servers
// by itself.
const (
	variableManagement = "SPILLWAY_TEST_MANAGEMENT"
	variablePostgres   = "SPILLWAY_TEST_POSTGRES"
)

// newRecord returns a record without rounds, which describes the build, the machine and the servers.
func newRecord(ctx context.Context) (r record, err error) {
	r.Program, err = currentBuild(ctx)
	if err != nil {
		return r, err
	}
	_, broker, err := versionAt(ctx, profile.BrokerRabbitMQ)
	if err != nil {
		return r, err
	}
	db, err := postgres.Open(ctx, postgres.Config{URI: os.Getenv(variablePostgres)})
	if err != nil {
		return r, err
	}
	defer db.Close()
	database, err := db.Version(ctx)
	r.Measured = measuredOn(time.Now().UTC(), runtime.NumCPU(), "RabbitMQ "+broker, database, r.Program)
	return r, err
}

// goBenchmark returns a side that runs a Go benchmark with -benchtime=length, and collects its
// metrics.
func goBenchmark(name, dir, benchmark, length string) side {
	pattern := "^Benchmark" + strings.ReplaceAll(benchmark, "/", "$/^") + "$"
	return side{name, func(ctx context.Context) (round, error) {
		output, err := runs.Interruptible(ctx, "go", "test", "-tags=servers,all", "-run=^$", "-bench="+pattern, "-benchtime="+length, dir).CombinedOutput()
		figures := parseBenchmarkOutput(output)
		if err != nil || len(figures) == 0 {
			return nil, fmt.Errorf("%s in %s: %w\n%s", pattern, dir, errors.Join(errNoFigure, err), output)
		}
		return figures, nil
	}}
}

func parseBenchmarkOutput(output []byte) round {
	figures := round{}
	for r := benchfmt.NewReader(bytes.NewReader(output), ""); r.Scan(); {
		if result, ok := r.Result().(*benchfmt.Result); ok {
			for _, v := range result.Values {
				if v.OrigUnit != "" { // benchfmt converts MB to bytes and ns to seconds
					v.Unit = v.OrigUnit
					v.Value = v.OrigValue
				}
				figures[v.Unit] = v.Value
			}
		}
	}
	return figures
}

// spillwaySide returns a side that runs a profile of tools/lab/profiles, with overrides.
func spillwaySide(name, profile string, changes ...string) side {
	return side{name, func(ctx context.Context) (round, error) { return measureRun(ctx, profile, changes) }}
}

// effectsInTime is the key of the figure throughput divided by offered rate, both measured while load
// was offered. 1 means that the workers kept up.
const effectsInTime = "effects in time"

// resultSide returns a side that runs a profile with its faults, and looks up paths in result.json.
func resultSide(name, profile string, paths []string, changes ...string) side {
	return runSide(name, profile, changes, func(_ string, r *result.Result) (round, error) { return numbersAt(r, paths), nil })
}

// runSide returns a side that runs a profile with its faults, and passes the result and its directory
// to read.
func runSide(name, profile string, changes []string, read func(dir string, r *result.Result) (round, error)) side {
	return side{name, func(ctx context.Context) (round, error) {
		p, err := runs.Profile(profile, changes...)
		if err != nil {
			return nil, err
		}
		dir, err := os.MkdirTemp("", "spillway-lab-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir)
		r, err := runs.Make(ctx, dir, p)
		if err != nil {
			return nil, err
		}
		if r.Messages.Lost > 0 {
			return nil, fmt.Errorf("%w: %d messages are lost", errUnusable, r.Messages.Lost)
		}
		return read(dir, r)
	}}
}

func numbersAt(r *result.Result, paths []string) round {
	numbers := round{}
	for _, path := range paths {
		if x, known, err := r.Lookup(path); err == nil && known {
			numbers[path] = x
		}
	}
	if offered, applied := r.Rates.Offered, r.Rates.Applied; offered != nil && applied != nil && *offered > 0 {
		numbers[effectsInTime] = *applied / *offered
	}
	return numbers
}
