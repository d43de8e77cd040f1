package experiment

import (
	"maps"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/run"
	"spillway/internal/testutil/must"
)

func TestGrafanaLink(t *testing.T) {
	t.Parallel()
	const span = "from=1000000&to=1075000"
	for name, row := range map[string]struct {
		url, command string
		runs         []string
		want         string
	}{
		"one run":         {"http://127.0.0.1:3000", "run", []string{"a"}, "http://127.0.0.1:3000/d/spillway-run-overview?" + span + "&var-run=a"},
		"under a subpath": {"https://h.test/grafana/", "sweep", []string{"a", "b"}, "https://h.test/grafana/d/spillway-runs?" + span + "&var-runs=a&var-runs=b"},
		"URL of another dashboard": {
			"https://h.test/d/xyz/home?orgId=2&from=now-1h", "run", []string{"a"},
			"https://h.test/d/spillway-run-overview?from=1000000&orgId=2&to=1075000&var-run=a",
		},
		"many runs": {"http://h.test", "sweep", make([]string, maxLinkedRuns+1), "http://h.test/d/spillway-runs?" + span + "&var-runs=%24__all"},
		"no run":    {"http://h.test", "sweep", nil, ""},
		"no flag":   {"", "run", []string{"a"}, ""},
	} {
		var out strings.Builder
		e := NewExporter(ExportOptions{Command: row.command, Grafana: must.Get(ParseGrafanaURL(row.url))(t), Links: &out})
		e.started = time.Unix(1000, 0)
		e.runIDs = row.runs
		e.PrintLink(time.Unix(1060, 0))
		if got := strings.TrimSpace(strings.TrimPrefix(out.String(), "Grafana:")); got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

func TestExporter_labelsRunsWithSettings(t *testing.T) {
	t.Parallel()
	e := NewExporter(ExportOptions{Command: "sweep", Labels: map[string]string{"commit": "abc"}})
	o := run.Options{Profile: &profile.Profile{Labels: map[string]string{"command": "mine"}}}
	e.Add(&o, "workers.count=2")
	if want := map[string]string{"commit": "abc", "settings": "workers.count=2"}; !maps.Equal(o.Labels, want) {
		t.Errorf("labels %v, want %v", o.Labels, want)
	}
}
