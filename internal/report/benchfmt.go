package report

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
)

// GateBenchmarks writes every run of both sides in the Go benchmark format
// (golang.org/design/14313-benchmark-format), which benchstat reads: benchstat -col side FILE. The
// unit of a number is its path in result.json.
func GateBenchmarks(w io.Writer, r *gate.Report) error {
	var b strings.Builder
	for _, c := range r.Checks {
		if c.Row != nil && c.Row.Metric.HigherIsBetter() {
			fmt.Fprintf(&b, "Unit %s better=higher\n", c.Name)
		}
	}
	for _, side := range []struct {
		name string
		runs compare.Side
	}{{"baseline", r.Comparison.A}, {"candidate", r.Comparison.B}} {
		fmt.Fprintf(&b, "side: %s\n", side.name)
		for _, run := range side.runs.Runs {
			fmt.Fprintf(&b, "Benchmark%s %d", benchmarkName(r.Name), max(1, run.Messages.Applied))
			for _, c := range r.Checks {
				if c.Row == nil {
					continue
				}
				if value, ok, err := run.Lookup(c.Name); err == nil && ok {
					fmt.Fprintf(&b, " %s %s", strconv.FormatFloat(value, 'g', -1, 64), c.Name)
				}
			}
			fmt.Fprintln(&b)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// benchmarkName converts a name to a valid benchmark name, which starts with a capital letter.
func benchmarkName(name string) string {
	kept := strings.Map(func(c rune) rune {
		if c < unicode.MaxASCII && (unicode.IsLetter(c) || unicode.IsDigit(c)) {
			return c
		}
		return '_'
	}, name)
	if kept == "" {
		return "Run"
	}
	return strings.ToUpper(kept[:1]) + kept[1:]
}
