package brokertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/golden"
)

func TestTheTableIsTheCommittedOne(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "table.md", table())
}

// table shows in Markdown which broker keeps which promise.
func table() string {
	var b strings.Builder
	b.WriteString("| promise |")
	for _, c := range columns {
		fmt.Fprintf(&b, " %s |", c.broker)
	}
	b.WriteString("\n|---|" + strings.Repeat("---|", len(columns)) + "\n")
	for _, text := range texts() {
		fmt.Fprintf(&b, "| %s |", text)
		for _, c := range columns {
			answer := "yes"
			if why := c.cannot[text]; why != "" {
				answer = "no: " + why
			}
			fmt.Fprintf(&b, " %s |", answer)
		}
		b.WriteString("\n")
	}
	return b.String()
}

func texts() (all []string) {
	for _, s := range stages {
		for _, p := range s.promises {
			all = append(all, p.text)
		}
	}
	return all
}

func TestEveryReasonIsForOnePromise(t *testing.T) {
	t.Parallel()
	all := texts()
	for _, p := range scoped {
		all = append(all, p.text)
	}
	for _, c := range columns {
		for text, why := range c.cannot {
			if !slices.Contains(all, text) || why == "" {
				t.Errorf("%s: there is no promise %q, or no reason not to keep it", c.broker, text)
			}
		}
	}
	slices.Sort(all)
	if n := len(slices.Compact(slices.Clone(all))); n != len(all) {
		t.Errorf("%d promises have %d texts", len(all), n)
	}
}

func TestOnlyAFailureExcuses(t *testing.T) {
	t.Parallel()
	end := func(t testing.TB) { t.Fatalf("no %s", "more") }
	for name, row := range map[string]struct {
		test func(testing.TB)
		want string
	}{
		"what passes":                      {func(testing.TB) {}, ""},
		"what fails and goes on":           {func(t testing.TB) { t.Error("one"); t.Errorf("%d", 2) }, "one; 2"},
		"what ends with its first failure": {func(t testing.TB) { end(t); t.Error("after it") }, "no more"},
	} {
		if got := complaint(t, row.test); got != row.want {
			t.Errorf("%s says %q, want %q", name, got, row.want)
		}
	}
}
