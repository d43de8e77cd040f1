package terminal

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/golden"
)

func TestRunScreen_manyClassesAndQueuesFit(t *testing.T) {
	t.Parallel()
	text := RunScreen(resulttest.ManyParts()).Text(80)
	if lines := strings.Count(text, "\n"); lines > ScreenLines {
		t.Errorf("%d lines, want at most %d", lines, ScreenLines)
	}
	golden.Equal(t, "run/many-parts.txt", text)
}

func TestRunScreen_keepsTheWorstClass(t *testing.T) {
	t.Parallel()
	for classes, want := range map[int][]string{32: {"c07", "…"}, 3: {"c05", "c06", "c07"}} {
		r := resulttest.ManyParts()
		for i := range 32 {
			if classes == 3 && (i < 5 || i > 7) {
				delete(r.Classes, fmt.Sprintf("c%02d", i))
			}
		}
		r.Findings = append(r.Findings, result.Finding{Severity: result.Warning, What: strings.Repeat("A long instruction. ", 70)})

		text := RunScreen(r).Text(80)
		_, table, _ := strings.Cut(text, "\n  Class ")
		var got []string
		for _, line := range strings.Split(table, "\n")[1:] {
			if strings.HasPrefix(line, "  Warning") || line == "" {
				break
			}
			got = append(got, strings.Fields(line)[0])
		}
		if !slices.Equal(got, want) {
			t.Errorf("of %d classes, the screen has the rows %q, want %q:\n%s", classes, got, want, text)
		}
	}
}

func TestClassFields_aWaitForAFaultGivesWay(t *testing.T) {
	t.Parallel()
	for want, faults := range map[bool][]string{false: {"postgres.stop"}, true: nil} {
		r := resulttest.ManyParts()
		for _, class := range r.Classes {
			class.Bottleneck = &result.Bottleneck{Name: result.BottleneckUnclear, Evidence: "It waited.", Faults: faults}
		}

		if waits := classFields(r)[1]; waits.Whole != want {
			t.Errorf("with the faults %v, the screen must keep the waits: %v, want %v", faults, waits.Whole, want)
		}
	}
}
