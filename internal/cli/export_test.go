package cli

import (
	"maps"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/search"
	"spillway/internal/profile"
	"spillway/internal/result"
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
		e := exporter{command: row.command, grafana: must.Get(parseGrafanaURL(row.url))(t), started: time.Unix(1000, 0)}
		var out strings.Builder
		e.printLink(&out, row.runs, time.Unix(1060, 0))
		if got := strings.TrimSpace(strings.TrimPrefix(out.String(), "Grafana:")); got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}

func TestExportFlags_validatedBeforeAnyRun(t *testing.T) {
	t.Parallel()
	for _, command := range [][]string{{"run", "steady"}, {"search", "steady"}, {"sweep", "steady", "--vary", "workers.prefetch=64,128"}, {"drill", "--all"}} {
		for flag, value := range map[string]string{"--grafana": "http://user:hunter2@h.test", "--metrics-addr": "9464", "--remote-write": "h.test"} {
			var out, errs strings.Builder
			code := Run(t.Context(), append(command[:len(command):len(command)], flag, value), &out, &errs)
			if code != result.ExitUsage || !strings.Contains(errs.String(), flag) || strings.Contains(errs.String(), "hunter2") {
				t.Errorf("%s %s: exit %d with %s", command[0], flag, code, errs.String())
			}
		}
	}
}

func TestExporter_labelsRunsWithSettings(t *testing.T) {
	t.Parallel()
	e := exporter{command: "sweep", labels: map[string]string{"commit": "abc"}}
	o := run.Options{Profile: &profile.Profile{Labels: map[string]string{"command": "mine"}}}
	e.add(&o, "workers.count=2")
	if want := map[string]string{"commit": "abc", "settings": "workers.count=2"}; !maps.Equal(o.Labels, want) {
		t.Errorf("labels %v, want %v", o.Labels, want)
	}
}

func TestProbeSettings(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{}
	p.Load.Rate = 500
	if got := probeSettings(&search.Search{Goal: search.Rate{}}, p, 500); got != "500 msg/s" {
		t.Errorf("rate: %q", got)
	}
	if got := probeSettings(&search.Search{Goal: search.Outage{}}, p, 20); got != "20.0 s at 500 msg/s" {
		t.Errorf("outage: %q", got)
	}
}
