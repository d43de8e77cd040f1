package grafana_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/grafana/dashboards"
	"spillway/internal/testutil/must"
)

func files(t *testing.T) map[string][]byte {
	t.Helper()
	texts := map[string][]byte{}
	for _, entry := range must.Get(dashboards.Files.ReadDir("."))(t) {
		texts[entry.Name()] = must.Get(dashboards.Files.ReadFile(entry.Name()))(t)
	}
	return texts
}

func TestFiles_areTheCommittedOnes(t *testing.T) {
	t.Parallel()
	got := files(t)
	committed := must.Get(filepath.Glob("dashboards/*.json"))(t)
	if len(got) == 0 || len(got) != len(committed) {
		t.Fatalf("%d dashboards, want those of %v", len(got), committed)
	}
	for _, path := range committed {
		if string(got[filepath.Base(path)]) != string(must.Get(os.ReadFile(path))(t)) {
			t.Errorf("%s differs", path)
		}
	}
}

// TestTheReaderChoosesThePrometheus checks that a dashboard imported into a Grafana with several
// data sources queries only the selected one.
func TestTheReaderChoosesThePrometheus(t *testing.T) {
	t.Parallel()
	source := regexp.MustCompile(`"datasource": \{\s*"type": "([^"]*)",\s*"uid": "([^"]*)"`)
	for name, text := range files(t) {
		var d struct {
			Templating struct {
				List []struct {
					Name, Type, Query string
					Current           struct{ Value string }
				}
			}
		}
		must.Do(t, json.Unmarshal(text, &d))
		if first := d.Templating.List[0]; first.Name != "datasource" || first.Type != "datasource" || first.Query != "prometheus" || first.Current.Value != "spillway" {
			t.Errorf("%s: the first choice is %+v", name, first)
		}
		found := source.FindAllStringSubmatch(string(text), -1)
		if len(found) < 8 || len(found) != strings.Count(string(text), `"datasource": {`) {
			t.Errorf("%s: %d data sources were read", name, len(found))
		}
		for _, f := range found {
			if f[1] != "prometheus" || f[2] != "${datasource}" {
				t.Errorf("%s has a data source of its own: %s", name, f[0])
			}
		}
	}
}

// shown is the part of a panel that a reader needs.
type shown struct {
	Type, Title, Description string
	Interval                 string
	Panels                   []shown // of a collapsed row
	GridPos                  struct{ Y int }
	Targets                  []struct {
		Expr, Interval string
		Instant        bool
	}
	FieldConfig struct {
		Defaults struct {
			Unit   string
			Custom struct{ AxisLabel string }
		}
	}
}

// TestEveryPanelExplainsItself requires a title, a sentence on how to read the panel, and axis
// titles and units.
func TestEveryPanelExplainsItself(t *testing.T) {
	t.Parallel()
	for name, text := range files(t) {
		var titles []string
		for _, p := range panelsOf(t, text) {
			if p.Type == "row" {
				continue
			}
			if slices.Contains(titles, p.Title) || p.Title == "" || !strings.HasSuffix(p.Description, ".") || len(p.Targets) == 0 {
				t.Errorf("%s, panel %q: a title of its own, a description and a query are needed: %+v", name, p.Title, p)
			}
			titles = append(titles, p.Title)
			if p.Type == "timeseries" && (p.FieldConfig.Defaults.Unit == "" || p.FieldConfig.Defaults.Custom.AxisLabel == "") {
				t.Errorf("%s, panel %q has an axis without unit or title", name, p.Title)
			}
		}
		if len(titles) < 8 {
			t.Errorf("%s has %d panels", name, len(titles))
		}
	}
}

// TestEveryQueryIsOfKnownMetricsAndKeepsRunsApart checks names against the metrics page, which is
// generated from the registry.
func TestEveryQueryIsOfKnownMetricsAndKeepsRunsApart(t *testing.T) {
	t.Parallel()
	page := must.Get(os.ReadFile("../METRICS.md"))(t)
	selector := regexp.MustCompile(`(spillway_\w+?)(?:_bucket|_sum|_count)?(\{[^}]*\})`)
	for name, text := range files(t) {
		for _, p := range panelsOf(t, text) {
			for _, q := range p.Targets {
				if strings.Count(q.Expr, "spillway_instance_") != strings.Count(q.Expr, `instance=~"$instance"`) {
					t.Errorf("%s, panel %q shows instances that were not chosen: %s", name, p.Title, q.Expr)
				}
				if strings.Count(q.Expr, "spillway_") != len(selector.FindAllString(q.Expr, -1)) {
					t.Errorf("%s, panel %q: a metric without a selector in %s", name, p.Title, q.Expr)
				}
				for _, found := range selector.FindAllStringSubmatch(q.Expr, -1) {
					if !strings.Contains(string(page), "`"+found[1]+"`") {
						t.Errorf("%s, panel %q: there is no metric %s", name, p.Title, found[1])
					}
					apart := strings.Contains(found[2], `run_id=~"$runs"`) && (strings.Contains(q.Expr, "by (broker, run_id") || strings.Contains(q.Expr, "max without (job, ")) && !strings.Contains(q.Expr, "sum(")
					if !apart && !strings.Contains(found[2], `run_id="$run"`) {
						t.Errorf("%s, panel %q mixes runs: %s", name, p.Title, q.Expr)
					}
				}
			}
		}
	}
}

// panelsOf returns the rows and open panels, and then the panels of collapsed rows.
func panelsOf(t *testing.T, text []byte) []shown {
	t.Helper()
	var d struct{ Panels []shown }
	must.Do(t, json.Unmarshal(text, &d))
	all := slices.Clone(d.Panels)
	for _, p := range d.Panels {
		all = append(all, p.Panels...)
	}
	return all
}

func TestTopRowIsVerdictAndFourMeasures(t *testing.T) {
	t.Parallel()
	panels := panelsOf(t, files(t)["run-overview.json"])[1:] // after the row's heading
	var top []string
	for _, p := range panels {
		if p.GridPos.Y == panels[0].GridPos.Y {
			top = append(top, p.Title)
		}
	}
	if want := []string{"Verdict", "Oldest-message age", "Confirm latency", "Retry storm size", "Inbox throughput"}; !slices.Equal(top, want) {
		t.Errorf("top row = %q, want %q", top, want)
	}
}

func TestQueriesDependOnNeitherStepNorDataSourceNorQueueName(t *testing.T) {
	t.Parallel()
	plainSelector := regexp.MustCompile(`spillway_\w+\{[^}]*\}([^\[]|$)`)
	for name, text := range files(t) {
		for _, p := range panelsOf(t, text) {
			overTime := p.Type == "timeseries" || p.Type == "heatmap"
			for _, q := range p.Targets {
				switch {
				case plainSelector.MatchString(q.Expr):
					t.Errorf("%s, panel %q: a selector without a range misses samples between steps: %s", name, p.Title, q.Expr)
				case q.Instant == overTime:
					t.Errorf("%s, panel %q: instant = %v in a %s panel", name, p.Title, q.Instant, p.Type)
				case overTime && strings.Contains(q.Expr, "spillway_") && (q.Interval != "1s" || p.Interval != "1s"):
					t.Errorf("%s, panel %q: no minimum step of 1s", name, p.Title)
				case strings.Contains(q.Expr, "rabbitmq_") && strings.Contains(q.Expr, "queue="):
					t.Errorf("%s, panel %q: a queue name is built in: %s", name, p.Title, q.Expr)
				}
			}
		}
	}
}

func TestPastRunsAreListedByDefault(t *testing.T) {
	t.Parallel()
	for name, text := range files(t) {
		var d struct {
			Time       struct{ From string }
			Templating struct {
				List []struct{ Name, Query string }
			}
		}
		must.Do(t, json.Unmarshal(text, &d))
		for _, v := range d.Templating.List {
			if strings.Contains(v.Query, "spillway_build_info") && d.Time.From != "now-7d" && !strings.Contains(v.Query, "[7d") {
				t.Errorf("%s: the list %q reaches back only to %s", name, v.Name, d.Time.From)
			}
		}
	}
}

func TestOnlyAPassWithoutCaveatsIsGreen(t *testing.T) {
	t.Parallel()
	var d struct {
		Panels []struct {
			FieldConfig struct {
				Defaults struct {
					Mappings []struct {
						Options map[string]struct{ Text, Color string }
					}
				}
			}
		}
	}
	must.Do(t, json.Unmarshal(files(t)["run-overview.json"], &d))
	names := d.Panels[1].FieldConfig.Defaults.Mappings[0].Options
	for value, want := range map[string]string{
		"1": "pass", "4": "running", "22": "fail, noisy", "31": "pass, fell behind, noisy", "81": "pass, not all checked",
		"161": "pass, valid messages parked",
	} {
		if names[value].Text != want {
			t.Errorf("%s is shown as %q, want %q", value, names[value].Text, want)
		}
	}
	for _, name := range names {
		if (name.Color == "green") != (name.Text == "pass") {
			t.Errorf("%q is %s", name.Text, name.Color)
		}
	}
}

// A link must not carry the five minutes of one run to the week of all runs, or the reverse.
func TestLinksKeepTheRangeOnlyAmongEqualOnes(t *testing.T) {
	t.Parallel()
	type board struct {
		UID   string
		Tags  []string
		Time  struct{ From string }
		Links []struct {
			URL      string
			Tags     []string
			KeepTime bool
		}
	}
	var all []board
	for _, text := range files(t) {
		var b board
		must.Do(t, json.Unmarshal(text, &b))
		all = append(all, b)
		if strings.Contains(string(text), "__url_time_range") {
			t.Errorf("a link in a panel of %s keeps the range", b.UID)
		}
	}
	for _, from := range all {
		for _, to := range all {
			isLinked := from.UID == to.UID
			for _, link := range from.Links {
				leadsThere := (len(link.Tags) > 0 && slices.Contains(to.Tags, link.Tags[0])) || strings.HasPrefix(link.URL, "/d/"+to.UID+"?")
				isLinked = isLinked || leadsThere
				if leadsThere && from.UID != to.UID && link.KeepTime != (from.Time == to.Time) {
					t.Errorf("the link from %s to %s keeps the range: %t", from.UID, to.UID, link.KeepTime)
				}
			}
			if !isLinked {
				t.Errorf("%s has no link to %s", from.UID, to.UID)
			}
		}
	}
}
