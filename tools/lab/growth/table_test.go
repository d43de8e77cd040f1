//go:build all

package growth

import (
	"fmt"
	"runtime"
	"strconv"
	"testing"
	"time"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
	"spillway/tools/lab/evidence"
)

// cells returns the row of an input. excess describes the limits that it exceeds.
func (in *input) cells(usual, more cost, ratios []float64, excess string) []string {
	found, verdict := stats.MedianInterval(ratios), "met"
	if excess != "" {
		verdict = "**missed**: " + excess
	}
	return []string{
		in.name, result.NumberText(float64(in.usual)), fmt.Sprintf("%.1fx (%.1f to %.1f)", found.Mid, found.Low, found.High), strconv.Itoa(len(ratios)),
		fmt.Sprintf("%.1f, %.1f", float64(usual.kept)/1e6, float64(more.kept)/1e6), verdict,
	}
}

// logTable prints the rows of the inputs.
func logTable(t *testing.T, rows [][]string) {
	t.Helper()
	caption := fmt.Sprintf("Measured on %s with %d CPUs and %s.", time.Now().UTC().Format(time.DateOnly), runtime.NumCPU(), runtime.Version())
	head := []string{"input", "typical size", "CPU time at ten times the size (95 % interval)", "pairs", "MB retained at both sizes", evidence.TargetColumn}
	t.Log(evidence.Table(caption, append([][]string{head}, rows...)))
}
