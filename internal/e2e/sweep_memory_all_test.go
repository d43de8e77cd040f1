//go:build linux && servers && all

package e2e

import (
	"path/filepath"
	"slices"
	"testing"

	"spillway/internal/analysis/sweep"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// Each run leaves about 100 MB in RabbitMQ's write-ahead log, which the next would start with.
func TestSweep_ofAConditionHasAFreshBrokerForEachRun(t *testing.T) {
	t.Parallel()
	env, flags := withoutStack(t)
	dir := t.TempDir()
	args := []string{
		"sweep", "steady", "--vary", "load.size=250kB,256kB", "--repeat", "1", "--json", "-o", dir,
		"--set", "load.rate=100", "--set", "load.duration=4s", "--set", "thresholds=[]",
	}
	p := start(t, call{args: slices.Concat(args, flags, busy), env: env})
	<-p.done // each of its steps has a timeout
	end := p.wait()
	if report, err := sweep.Read([]byte(end.stdout)); err != nil || !slices.Contains(report.Measures, result.BrokerResident) {
		t.Fatalf("no resident size: %v\n%s", err, end.output())
	}

	var starts []float64
	for cell := range 2 {
		r := must.Get(upgrade.ReadResult(filepath.Join(dir, sweep.CellDir(cell), "01", result.FileResult)))(t)
		starts = append(starts, *r.Utilization.BrokerResidentStartBytes)
	}
	if slices.Max(starts) > 1.3*slices.Min(starts) {
		t.Errorf("the broker starts with %v bytes", starts)
	}
}
