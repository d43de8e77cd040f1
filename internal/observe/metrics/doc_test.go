package metrics_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"

	"spillway/internal/observe/storm"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

var update = flag.Bool("update", false, "write the table of METRICS.md instead of comparing with it")

const page = "../../../METRICS.md"

// The generated table is between these markers. The rest of the page is written by hand.
const (
	begin = "<!-- generated from internal/observe/metrics by make metrics -->\n"
	end   = "<!-- end -->\n"
)

// unlisted labels have values that are not a closed set, or are listed elsewhere. constant labels
// are on every series.
var (
	unlisted = []string{"version", "revision", "goversion", "instance", "entry", "message_class", "work_queue"}
	constant = []string{"run_id", "profile", "broker", "label_team"}
)

func TestThePageOfMetrics_matchesRegistry(t *testing.T) {
	t.Parallel()
	text := must.Get(os.ReadFile(page))(t)
	head, rest, found := strings.Cut(string(text), begin)
	_, tail, ended := strings.Cut(rest, end)
	if !found || !ended {
		t.Fatal("METRICS.md has no markers for the table")
	}
	want := head + begin + table(t) + end + tail
	if *update {
		must.Do(t, os.WriteFile(page, []byte(want), 0o644))
		return
	}
	if string(text) != want {
		t.Errorf("METRICS.md differs from the registry; run `make metrics`\nwant:\n%s", want)
	}
}

// table lists what the registry of a run serves.
func table(t *testing.T) string {
	t.Helper()
	m, reg := setup(t)
	m.SetResult(failedRun())
	m.SetRetryStorm(storm.Rates{})
	m.SetClassAge("reset", 0)
	m.SetClassStorm("reset", 0)
	m.SetWorkQueueAge("bulk", 0, 0)
	m.SetWorkQueueDepth("bulk", 0)
	m.SetDepth("work", 0)
	m.SetServers(result.ServerUsage{BrokerCores: new(0.0), DatabaseCores: new(0.0), BrokerResident: new(0.0)})
	var b strings.Builder
	b.WriteString("| metric | type | labels | description |\n|---|---|---|---|\n")
	used := 0
	for _, f := range gather(t, reg) {
		about := f.GetHelp()
		if hint, found := hints[strings.TrimPrefix(f.GetName(), "spillway_")]; found {
			about += " " + hint
			used++
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", f.GetName(), strings.ToLower(f.GetType().String()), labels(f), about)
	}
	if used != len(hints) {
		t.Errorf("only %d of %d hints match a metric", used, len(hints))
	}
	return b.String()
}

// labels lists the labels of a family with their values.
func labels(f *dto.MetricFamily) string {
	var order []string
	values := make(map[string][]string)
	for _, s := range f.GetMetric() {
		for _, l := range s.GetLabel() {
			name, value := l.GetName(), l.GetValue()
			if slices.Contains(constant, name) {
				continue
			}
			if !slices.Contains(order, name) {
				order = append(order, name)
			}
			if value != "other" && !slices.Contains(values[name], value) {
				values[name] = append(values[name], value)
			}
		}
	}
	for i, name := range order {
		order[i] = "`" + name + "`"
		if !slices.Contains(unlisted, name) && !strings.HasSuffix(f.GetName(), "_info") {
			order[i] += " (" + strings.Join(values[name], ", ") + ")"
		}
	}
	return strings.Join(order, ", ")
}
