//go:build all

package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// opened is a dashboard as Grafana opens it in a window of 1,920 pixels.
type opened struct {
	prometheus
	board
	now  time.Time
	runs []run // all of them are selected, or the first on a board of one run
}

// rangeOf returns a panel's time range, and the step that Grafana derives from its width.
func (o opened) rangeOf(t *testing.T, p boardPanel) dashboardRange {
	t.Helper()
	const pixelsPerColumn = 1920 / 24
	lengths := map[string]time.Duration{"5m": 5 * time.Minute, "1h": time.Hour, "7d": 7 * 24 * time.Hour}
	length, isKnown := lengths[p.TimeFrom]
	if p.TimeFrom == "" {
		length, isKnown = lengths[strings.TrimPrefix(o.Time.From, "now-")]
	}
	if !isKnown {
		t.Fatalf("%s, %s: the test does not know the range %q or %q", o.Title, p.Title, o.Time.From, p.TimeFrom)
	}
	points := p.MaxDataPoints
	if points == 0 {
		points = p.GridPos.W * pixelsPerColumn
	}
	// Grafana rounds a step to the nearest of a list (roundInterval in its rangeutil.ts), and the panels allow none below 1 s.
	exact := length / time.Duration(points)
	steps := []time.Duration{time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 5 * time.Minute, 10 * time.Minute}
	return dashboardRange{length, slices.MinFunc(steps, func(a, b time.Duration) int { return int((a - exact).Abs() - (b - exact).Abs()) })}
}

// lines runs the i-th query of a panel. Both ends of a range are rounded down to a multiple of the step.
func (o opened) lines(t *testing.T, p boardPanel, i int) []line {
	t.Helper()
	in := o.rangeOf(t, p)
	query := interpolate(p.Targets[i].Expr, in.length, in.step, o.runs...)
	if p.Targets[i].Instant {
		return o.at(t, query, o.now)
	}
	aligned := func(at time.Time) string { return strconv.FormatInt(at.Truncate(in.step).Unix(), 10) }
	var answer struct{ Result []line }
	o.get(t, "/api/v1/query_range", url.Values{
		"query": {query}, "start": {aligned(o.now.Add(-in.length))}, "end": {aligned(o.now)}, "step": {in.step.String()},
	}, &answer)
	return numbers(answer.Result)
}

// openAll sends every query of every dashboard, each of which fails the test if it has an error.
func (p prometheus) openAll(t *testing.T, r run) {
	t.Helper()
	for _, b := range boards(t) {
		o := opened{p, b, time.Now(), []run{r}}
		for _, panel := range b.Panels {
			for i := range panel.Targets {
				o.lines(t, panel, i)
			}
		}
		for _, v := range b.Templating.List {
			if expr, isQuery := strings.CutPrefix(v.Query, "query_result"); isQuery {
				p.at(t, interpolate(expr, 5*time.Minute, time.Second, r), o.now)
			}
		}
	}
}

// parksValid fails every call for a second, and has one attempt.
const parksValid = `name: parks
load: {rate: 20, warmup: 0s, duration: 30s}
retry: {attempts: 1}
faults: [{kind: workers.fail, from: 2s, for: 1s, fail: {transient: 1}}]
topology: {tiers: [1s], jitter: false}
expect: {parked: any}
`

func TestDashboards_asTheyAreOpened(t *testing.T) {
	t.Parallel()
	p := startReceiver(t, scrapeEvery15s(t), t.TempDir(), receiverFlag)
	p.openAll(t, run{Result: &result.Result{}})
	runWith := func(profile string, exitCode int, flags ...string) run {
		c := sharedServers(t).call(append([]string{"run", "-", "--remote-write", p.address, "--label", "commit=abc"}, flags...)...)
		c.stdin = profile
		return runProfile(t, c, exitCode)
	}
	const short = "name: short\nload: {rate: 150, warmup: 0s, duration: 1s}\ntopology: {tiers: [1s], jitter: false}\n"
	oneSecond := runWith(short, 0)
	p.openAll(t, oneSecond)
	invalid := runWith(short, result.ExitInvalid, "--rate", "10", "--set", "thresholds=[p99<1h]")
	probe := runWith(short, 0, "--rate", "200", "--label", "command=search")
	baseline := runWith(short, 0, "--label", "command=gate", "--label", "settings=baseline")
	tuned := runWith(short, 0, "--set", "workers.prefetch=7", "--label", "commit=def")
	parks := runWith(parksValid, 0)
	o := opened{p, boards(t)["Runs side by side"], time.Now(), []run{parks, oneSecond, invalid, probe, baseline, tuned}}
	eventually(t, "the last values", func() bool { return len(o.lines(t, o.panel(t, "Inbox throughput by commit"), 0)) >= 3 })

	t.Run("a run of 30 s has five points", func(t *testing.T) {
		for _, panel := range o.Panels {
			if len(panel.Targets) == 0 || panel.Targets[0].Instant {
				continue
			}
			lines := slices.DeleteFunc(o.lines(t, panel, 0), func(l line) bool { return l.labels["run_id"] != parks.Run.ID })
			if len(lines) != 1 || len(lines[0].values) < 5 {
				t.Errorf("%s: %v", panel.Title, lines)
			}
		}
	})
	t.Run("the trend has the valid runs, each in its series", func(t *testing.T) {
		var series []string
		for _, l := range o.lines(t, o.panel(t, "Oldest-message age by commit"), 0) {
			series = append(series, l.labels["label_commit"]+" "+l.labels["series"])
		}
		slices.Sort(series)
		if !slices.Equal(series, []string{"abc parks rabbitmq 20 msg/s", "abc short rabbitmq 150 msg/s", "def short rabbitmq 150 msg/s"}) {
			t.Errorf("series %q", series)
		}
	})
	t.Run("all columns look back equally far", func(t *testing.T) {
		for age, rows := range map[time.Duration]int{6 * 24 * time.Hour: 1, 8 * 24 * time.Hour: 0} {
			later := opened{p, o.board, o.now.Add(age), []run{parks}}
			for _, column := range []int{0, 1} {
				if got := later.lines(t, o.panel(t, "Runs"), column); len(got) != rows {
					t.Errorf("after %v, column %d has %v", age, column, got)
				}
			}
		}
	})
	t.Run("parked valid messages are a caveat", func(t *testing.T) {
		got := opened{p, o.board, o.now, []run{parks}}.lines(t, o.panel(t, "Runs"), 0)
		if *parks.Messages.ParkedValid == 0 || len(got) != 1 || got[0].last() != verdictValue(parks.Result) {
			t.Errorf("verdict %v for %+v", got, parks.Messages)
		}
	})
	t.Run("RabbitMQ is scraped every 15 s", func(t *testing.T) {
		broker := boards(t)["Broker"]
		eventually(t, "a rate of RabbitMQ", func() bool {
			return len(opened{p, broker, time.Now(), []run{parks}}.lines(t, broker.panel(t, "Publishes"), 0)) == 1
		})
	})
}

// scrapeEvery15s returns the configuration of a Prometheus that scrapes a counter with RabbitMQ's name at that interval.
func scrapeEvery15s(t *testing.T) string {
	t.Helper()
	var received atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		fmt.Fprintln(w, "rabbitmq_global_messages_received_total", received.Add(1500))
	}))
	t.Cleanup(server.Close)
	return fmt.Sprintf("scrape_configs: [{job_name: rabbitmq, scrape_interval: 15s, static_configs: [{targets: [%q]}]}]", server.Listener.Addr())
}

// An earlier release has sent no count of valid parked messages.
func TestDashboards_earlierRunKeepsItsCaveats(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, os.CopyFS(dir, os.DirFS(filepath.Join(suite.repository, "internal", "cli", "testdata", "releases", "16933ef2", "limit", "120", "01"))))
	file := filepath.Join(dir, "result.json")
	must.Do(t, os.WriteFile(file, bytes.Replace(must.Get(os.ReadFile(file))(t), []byte(`"parked_valid"`), []byte(`"unknown_key"`), 1), 0o644))
	r := run{Result: must.Get(upgrade.ReadResult(dir))(t)}
	p := startReceiver(t, "", t.TempDir(), receiverFlag)
	wantExit(t, spillway(t, call{args: []string{"push", dir, "--remote-write", p.address}}), 0, "pushed")
	o := opened{p, boards(t)["Runs side by side"], r.Run.FinishedAt.Add(time.Hour), []run{r}}
	want := verdictValue(r.Result)
	if got := o.lines(t, o.panel(t, "Runs"), 0); r.Messages.ParkedValid != nil || want < 10 || len(got) != 1 || got[0].last() != want {
		t.Errorf("verdict %v, want %v with a caveat", got, want)
	}
}
