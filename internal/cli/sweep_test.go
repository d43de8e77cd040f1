package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/experiment/sweeprun"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// The table covers the mistakes that would otherwise show only after minutes.
func TestSweep_rejectsInvalidInputBeforeAnyRun(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ args, says string }{
		"nothing to vary":           {"steady", "nothing to vary: give --vary KEY=VALUE,VALUE"},
		"an unknown key":            {"steady --vary workers.prefetsch=1,2", `--vary workers.prefetsch=1,2: sweep.vary.0.key: workers.prefetsch: unknown key; did you mean "prefetch"?`},
		"one value":                 {"steady --vary workers.prefetch=64", "1 for workers.prefetch; want two or more"},
		"a value out of range":      {"steady --vary workers.prefetch=64,0", "workers.prefetch: 0 is out of range; want 1 to 65535 messages"},
		"a cell that cannot be run": {"steady --set workers.concurrency=64 --vary workers.prefetch=64,16", "the combination workers.prefetch=16 is invalid"},
		"the same value twice":      {"steady --vary workers.prefetch=64,64", `"64" is listed twice`},
		"the same key twice":        {"steady --vary load.rate=1,2 --vary load.rate=3,4", `"load.rate" duplicates item 0`},
		"no values":                 {"steady --vary workers.prefetch", "want key=value,value"},
		"a sample that is too small": {"steady --vary workers.prefetch=64,128,256 --vary workers.count=1,2 --sample 2",
			"2 combinations are too few to try each of the 3 values of workers.prefetch"},
		"a grid without end":            {"steady --vary load.rate=" + numbers(40) + " --vary load.skus=" + numbers(40), "more than 1000 combinations"},
		"a budget for less than a run":  {"steady --vary load.rate=100,200 --budget 20s", "the budget is too small for one run"},
		"clusters of different sizes":   {"steady --vary topology.nodes=1,3", "run a separate sweep for each"},
		"a breaker that is off":         {"steady --vary workers.breaker.open_for=1s,2s", "workers.breaker.open_for has no effect in any combination, because its feature is off; turn it on with --set workers.breaker.enabled=true"},
		"no pair":                       {"tune-prefetch --pairs 0", "want at least 1 pair"},
		"a sweep of the sweep":          {"steady --vary sweep.repeat=1,2", "cannot be varied: it configures the sweep itself"},
		"repeats beyond what is needed": {"tune-prefetch --repeat 1000", "--repeat 1000: sweep.repeat: 1000 is out of range"},
	} {
		dir := filepath.Join(t.TempDir(), "out")
		code, out, errs := runCommand(t, "", append([]string{"sweep", "-o", dir}, strings.Fields(row.args)...)...)
		if code != result.ExitUsage || out != "" || !strings.Contains(errs, row.says) {
			t.Errorf("%s: exit %d\n%s%s\nwant %q", name, code, out, errs, row.says)
		}
	}
}

// numbers returns the values 1 to n, separated by commas.
func numbers(n int) string {
	var out []string
	for i := range n {
		out = append(out, strings.Repeat("1", i/9)+string(rune('1'+i%9)))
	}
	return strings.Join(out, ",")
}

func TestSweep_keepsForeignFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "report.html"), []byte("mine"), 0o600))
	code, _, errs := runCommand(t, "", "sweep", "steady", "--vary", "workers.prefetch=8,32", "-o", dir)
	if code != result.ExitEnvironment || !strings.Contains(errs, "its report.html is not from a sweep") {
		t.Errorf("exit %d with %q", code, errs)
	}
	must.Do(t, os.Mkdir(filepath.Join(dir, "cells"), 0o700))
	if err := sweeprun.CheckDir(dir); err != nil {
		t.Errorf("an earlier sweep's folder: %v", err)
	}
}
