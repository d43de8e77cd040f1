package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/google/pprof/profile"
)

// observerOverhead measures the CPU cost of spillway's own observers (ledger, histograms and
// metrics), in runs with them on and off.
func observerOverhead() benchmark {
	return benchmark{
		name:  "observers",
		sides: []side{observersSide("on"), observersSide("off")},
		rows: []row{
			// Each CPU profile has a few hundred samples. Their error is purely random, so the mean
			// is more precise than the median.
			{label: "observers' share of the CPU", key: "on %", summary: mean, digits: 1},
			{label: "CPU per message, observers on against off", key: "on load us/msg", baseKey: "off load us/msg", digits: 3},
		},
	}
}

// observersSide returns a side that runs the closed-loop load with ledger, histograms and metrics on or
// off.
func observersSide(state string) side {
	return side{state, func(ctx context.Context) (round, error) {
		return measureProfiled(ctx, observerFuncs, "--observers", state)
	}}
}

// measureProfiled runs the closed-loop load with a CPU profile. It adds the figure "%", the share of CPU
// time spent in the matching functions.
func measureProfiled(ctx context.Context, functions *regexp.Regexp, flags ...string) (round, error) {
	dir, err := os.MkdirTemp("", "spillway-lab-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "cpu.pprof")
	figures, err := measureRun(ctx, "closed", []string{"load.duration=20s"}, append(flags, "--cpuprofile", path)...)
	if err != nil {
		return nil, err
	}
	figures["%"], err = cpuPercent(path, functions)
	return figures, err
}

// observerPrefixes are the starts of the names of the observers' functions, and of the libraries that they call.
var observerPrefixes = []string{
	"spillway/internal/event.Load.", "spillway/internal/event.Work.", "spillway/internal/event.Links.",
	"spillway/internal/observe/ledger.", "spillway/internal/observe/latency.", "spillway/internal/observe/storm.",
	"spillway/internal/observe/metrics.", "spillway/internal/observe/monitor.", "spillway/internal/traffic.(*sentPerSecond)",
	"spillway/internal/fault/injector.(*evidence)", "spillway/internal/fault/injector.(*slowResponses)",
	"github.com/HdrHistogram/", "github.com/prometheus/",
}

var observerFuncs = regexp.MustCompile(`^(` + strings.ReplaceAll(regexp.QuoteMeta(strings.Join(observerPrefixes, " ")), " ", "|") + `)`)

// cpuPercent returns the percentage of a CPU profile's samples whose stacks include a matching function.
// It matches names because setting pprof labels would cost more than an observer does.
func cpuPercent(path string, functions *regexp.Regexp) (float64, error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	p, err := profile.Parse(file)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	all := sampleCount(p)
	if all == 0 {
		return 0, fmt.Errorf("CPU time %w", errNoFigure)
	}
	p.FilterSamplesByName(functions, nil, nil, nil)
	return 100 * sampleCount(p) / all, nil
}

func sampleCount(p *profile.Profile) (sum float64) {
	for _, s := range p.Sample {
		sum += float64(s.Value[0])
	}
	return sum
}
