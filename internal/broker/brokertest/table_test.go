package brokertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/golden"
)

func TestSupportMatrix_matchesGolden(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "table.md", table())
}

// table renders the support matrix as Markdown.
func table() string {
	var b strings.Builder
	b.WriteString("| case |")
	for _, c := range columns {
		fmt.Fprintf(&b, " %s |", c.broker)
	}
	b.WriteString("\n|---|" + strings.Repeat("---|", len(columns)) + "\n")
	for _, text := range caseNames() {
		fmt.Fprintf(&b, "| %s |", text)
		for _, c := range columns {
			answer := "yes"
			if why := c.unsupported[text]; why != "" {
				answer = "no: " + why
			}
			fmt.Fprintf(&b, " %s |", answer)
		}
		b.WriteString("\n")
	}
	return b.String()
}

func caseNames() (all []string) {
	for _, s := range groups {
		for _, p := range s.cases {
			all = append(all, p.name)
		}
	}
	return all
}

func TestColumns_nameExistingCases(t *testing.T) {
	t.Parallel()
	all := caseNames()
	for _, p := range scopedCases {
		all = append(all, p.name)
	}
	for _, c := range columns {
		for text, why := range c.unsupported {
			if !slices.Contains(all, text) || why == "" {
				t.Errorf("%s: case %q does not exist, or its reason is empty", c.broker, text)
			}
		}
	}
	slices.Sort(all)
	if n := len(slices.Compact(slices.Clone(all))); n != len(all) {
		t.Errorf("%d cases have %d distinct names", len(all), n)
	}
}

func TestCaptureFailures(t *testing.T) {
	t.Parallel()
	end := func(t testing.TB) { t.Fatalf("no %s", "more") }
	for name, row := range map[string]struct {
		test func(testing.TB)
		want string
	}{
		"pass":        {func(testing.TB) {}, ""},
		"errors":      {func(t testing.TB) { t.Error("one"); t.Errorf("%d", 2) }, "one; 2"},
		"fatal error": {func(t testing.TB) { end(t); t.Error("after it") }, "no more"},
	} {
		if got := captureFailures(t, row.test); got != row.want {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}
