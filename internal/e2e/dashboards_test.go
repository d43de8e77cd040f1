//go:build all

package e2e

import (
	"fmt"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

// disturbed has a fault of each family, so that every metric changes. Parking and its outage come
// early, because the alerts take 15 s to clear. Messages fail for longer than parking is
// unavailable, because a busy broker is slow to apply that fault.
const disturbed = `name: disturbed
load: {rate: 100, warmup: 3s, duration: 23500ms, confirm_window: 20, shed_after: 300ms, sku_draw: {hot_share: 0.1}, classes: [{name: a}, {name: b}]}
workers: {fail: {transient: 0.05}, breaker: {enabled: true, window: 500ms, min_samples: 5, open_for: 300ms}}
retry: {attempts: 100, unknown_attempts: 100}
topology: {time_scale: 0.02, jitter: false, delivery_limit: -1, consumer_timeout: 4s, queues: [{name: all}]}
faults:
  - {kind: workers.fail, from: 0s, for: 9s, fail: {permanent: 0.2}}
  - {kind: topology.parking-unavailable, from: 3s, for: 2500ms}
  - {kind: postgres.stop, from: 8s, for: 1s}
  - {kind: broker.memory-alarm, from: 10500ms, for: 2500ms}
  - {kind: postgres.row-lock, from: 13500ms, for: 7s}
  - {kind: broker.close-connections, from: 21s, for: 500ms, times: 1}
expect: {shed: any, confirmed_shortage: any}
`

// relayed publishes through an outbox into an inbox with retention. The broker delay keeps the
// outbox from being empty.
const relayed = `name: relayed
load: {rate: 100, warmup: 0s, duration: ` + endless + `}
network: {broker_delay: 100ms}
publish: {mode: outbox}
retry: {max_age: 500ms}
topology: {time_scale: 0.02, jitter: false, tiers: [5s], parking_retention: 500ms}
inbox: {retention: {policy: delete, keep: 2200ms, every: 250ms, replay_horizon: 400ms}}
`

// lossy fails: its workers ack before they handle, and are killed.
const lossy = `name: lossy
load: {rate: 200, warmup: 0s, duration: 3s}
workers: {count: 2, processes: 2, ack: on-delivery}
topology: {delivery_limit: -1, jitter: false}
faults: [{kind: workers.kill, point: before-commit, times: 3, from: 0s, for: 2s}]
thresholds: [messages.lost==0]
`

// producer is examples/shop with a defect, and the fault that exposes it.
const producer = `name: producer
load: {rate: 50, warmup: 0s, duration: 6s}
request: {url: "http://127.0.0.1:{{port}}/orders", body: %[1]s/order.json}
service:
  command: [%[2]s, api]
  also: {relay: [%[2]s, relay]}
  env: {PORT: "{{port}}", AMQP_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}", DEFECT: %[3]s}
  queue: shipping
  committed: select ref from orders
  pending: select ref from outbox where not sent
setup: {sql: [%[1]s/schema.sql]}
faults: [{kind: %[4]s, from: 2s, for: 3s}]
expect: {busy_machine: true}
`

// runProducers returns a run with events that have no order, and one with orders that have no event.
func runProducers(t *testing.T, env []string) (runs []run) {
	t.Helper()
	dir, shop := filepath.Join(suite.repository, "examples", "shop"), filepath.Join(t.TempDir(), "shop")
	if output, err := exec.CommandContext(t.Context(), "go", "build", "-C", dir, "-buildvcs=false", "-o", shop, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	for defect, fault := range map[string]string{"publish-before-commit": "postgres.commit-fails", "no-confirms": "topology.queue-full"} {
		runs = append(runs, runProfile(t, call{args: []string{"run", "-"}, env: env, stdin: fmt.Sprintf(producer, dir, shop, defect, fault)}, 4))
		if rows := series(t, runs[len(runs)-1]); columnMax(rows, "status_2xx") == 0 || columnMax(rows, "response_p99_seconds") == 0 {
			t.Errorf("%s: series.csv has no statuses or no response times", defect)
		}
	}
	return runs
}

// startInstances starts a run with two instances. Like them, it is given the stack's addresses, so
// it must be told where Prometheus is.
func (o *ownStack) startInstances(t *testing.T, p prometheus) *instanceRun {
	t.Helper()
	args := []string{"run", "steady", "-r", "100", "-z", endless, "--remote-write", p.address}
	return startWithInstances(t, stackServers(t, o.env()), 1, 1, slices.Concat(args, set("thresholds=[]"), fewQueues, busy)...)
}

// TestDashboardsAndAlerts runs eight loads against a real Prometheus, then sends every query that
// Grafana would.
func TestDashboardsAndAlerts(t *testing.T) {
	t.Parallel()
	servers := takePrometheusStack(t)
	s := screen{prometheus: prometheus{stackValues(t, servers.env())("SPILLWAY_PROMETHEUS")}}
	receiver := startReceiver(t, "", t.TempDir(), receiverFlag)
	env := append(servers.env(), "SPILLWAY_REMOTE_WRITE="+receiver.address)
	s.runs = append(s.runs, runProfile(t, call{args: []string{"run", "-", "--label", "commit=abc", "--label", "settings=workers.count=4"}, env: env, stdin: disturbed}, 0))
	together, dir := servers.startInstances(t, s.prometheus), filepath.Join(t.TempDir(), "out") // concurrently with the next
	relaying := start(t, call{args: append([]string{"run", "-", "-o", dir}, busy...), env: servers.env(), stdin: relayed})
	s.runs = append(s.runs,
		s.interruptWhenSampled(relaying, dir, "spillway_inbox_forgotten_total", "spillway_relay_lag_seconds_count"),
		s.interruptWhenSampled(together.lead, together.dir, "spillway_instance_messages_total"),
	)
	awaitServices := startServices(t, env)
	failed := runProfile(t, call{args: []string{"run", "-", "--label", "commit=def"}, env: env, stdin: lossy}, 4)
	if s.runs = append(s.runs, failed); failed.Messages.Lost == 0 {
		t.Fatal("the run that should fail lost no message")
	}
	services := awaitServices()
	s.runs = append(s.runs, runProducers(t, servers.env())...)
	compared := slices.SortedFunc(slices.Values(append(services, s.runs[0], failed)), func(a, b run) int { return a.Run.FinishedAt.Compare(b.Run.FinishedAt) })
	for _, r := range slices.Concat(s.runs, services) {
		eventually(t, "the last values", func() bool { return len(s.show(t, `last_over_time(spillway_verdict{run_id="$run"}[2s]) == 1`, r)) == 1 })
	}
	t.Run("every query of every panel has data", s.everyQuery)
	t.Run("the account", s.checkAccount)
	t.Run("the pages show what the result says", func(t *testing.T) {
		for _, r := range compared {
			checkPage(t, r)
		}
	})
	t.Run("a service has the database's statistics", func(t *testing.T) {
		if len(receiver.now(t, fmt.Sprintf(`last_over_time(spillway_postgres_wal_bytes_total{run_id=%q}[1h]) > 0`, services[0].Run.ID))) != 1 {
			t.Error("no write-ahead log was counted")
		}
	})
	t.Run("final values at every range", func(t *testing.T) { s.checkFinalValues(t, compared...) })
	t.Run("graphs at every range", func(t *testing.T) { s.checkGraphs(t, s.runs[0], slices.Collect(maps.Values(boards(t)))...) })
	t.Run("unknown before the audit", func(t *testing.T) { s.checkUnknownBeforeAudit(t, failed) })
	t.Run("while the run is in progress", func(t *testing.T) { s.checkWhileRunning(t, s.runs[0]) })
	t.Run("zoom to the run", func(t *testing.T) { s.checkRunBounds(t, s.runs[0]) })
	t.Run("open panels have data", func(t *testing.T) {
		s.checkOpenPanels(t, s.runs[0], "Settings that differ")
		// This service retries nothing, its workers' settings are its own, and its run may have only one sample of the database.
		// It also shares the servers, so their usage is unknown.
		receiver.checkOpenPanels(t, services[0], "Retries per message", "Parked, by reason", "Workers", "Prefetch", "Concurrency", "Breaker",
			"Rows per commit", "Write-ahead log", "Commits", "Sessions waiting for a lock", "Dead tuples", "Settings that differ",
			"CPU usage of the servers", "Resident size of the broker")
	})
	t.Run("a run of an earlier release", checkEarlierRelease)
	t.Run("sent by remote write", func(t *testing.T) {
		receiver.checkFinalValues(t, compared...)
		receiver.checkSparseSamples(t, services[0])
		receiver.checkGraphs(t, s.runs[0], boards(t)["Run overview"])
	})
	t.Run("pushed after the run", func(t *testing.T) {
		later := startReceiver(t, "", t.TempDir(), receiverFlag)
		wantExit(t, spillway(t, call{args: []string{"push", s.runs[0].dir, failed.dir, services[0].dir, services[1].dir, "--remote-write", later.address}}), 0, "pushed")
		later.checkFinalValues(t, compared...)
		later.checkGraphs(t, s.runs[0], boards(t)["Run overview"])
	})
	t.Run("no metric stands still", s.everyMetric)
	t.Run("alerts", s.alerts)
}

// screen queries Prometheus as Grafana does.
type screen struct {
	prometheus
	runs []run
}

// interruptWhenSampled ends a run once Prometheus has seen each series of the counters increase
// three times, which is enough for a rate.
func (s screen) interruptWhenSampled(p *process, dir string, counters ...string) run {
	p.t.Helper()
	p.awaitValidSample()
	for _, name := range counters {
		query := fmt.Sprintf(`min(changes(%s{run_id=%q}[%s])) >= 3`, name, p.capture(runLine.String()), endless)
		eventually(p.t, query, func() bool { return len(s.now(p.t, query)) == 1 })
	}
	p.signal(syscall.SIGINT)
	return readRun(p.t, p.wait(), dir, 130)
}

// show returns the result of a dashboard query over an entire run, with all brokers and instances
// selected.
func (s screen) show(t *testing.T, query string, r run) []line {
	t.Helper()
	until := r.Run.FinishedAt.Add(lastScrape)
	return s.during(t, interpolate(query, until.Sub(r.Run.StartedAt), time.Second, r), r.Run.StartedAt, until)
}

// checkedElsewhere matches the gauges and queries that none of screen.runs must have. checkFinalValues
// compares those of services, and TestDashboardsShowCaveatsAndSettings the others.
var checkedElsewhere = regexp.MustCompile(`spillway_result_(service|production)_|spillway_changed_setting_info\{|spillway_publishes_total.*cause="nacked"`)

// everyQuery requires data for at least one run, because only one has an outbox and only one has
// instances. Every label in a legend must exist.
func (s screen) everyQuery(t *testing.T) {
	placeholder, values := regexp.MustCompile(`{{(\w+)}}`), regexp.MustCompile(`^label_values\((.+), (\w+)\)$`)
	queries, series := 0, 0
	check := func(where, expr, legend string) {
		var found []line
		for _, r := range s.runs {
			found = append(found, s.show(t, expr, r)...)
		}
		if len(found) == 0 && !checkedElsewhere.MatchString(expr) && !unsmoothedStorm.MatchString(expr) {
			t.Errorf("%s shows nothing: %s", where, expr)
		}
		for _, name := range placeholder.FindAllStringSubmatch(legend, -1) {
			if i := slices.IndexFunc(found, func(l line) bool { return l.labels[name[1]] == "" }); i >= 0 && name[1] != "label_settings" { // optional
				t.Errorf("%s: a series has no %s: %v", where, name[1], found[i].labels)
			}
		}
		queries, series = queries+1, series+len(found)
	}
	for _, b := range boards(t) {
		for _, p := range b.Panels {
			for _, target := range p.Targets {
				check(b.Title+", "+p.Title, target.Expr, target.LegendFormat)
			}
		}
		for _, a := range b.Annotations.List {
			check(b.Title+", faults", a.Expr, "{{kind}}")
		}
		for _, v := range b.Templating.List {
			if of := values.FindStringSubmatch(v.Query); of != nil {
				check(b.Title+", choice of "+v.Name, fmt.Sprintf("count by (%s) (%s)", of[2], of[1]), "{{"+of[2]+"}}")
			} else if expr, ok := strings.CutPrefix(v.Query, "query_result"); ok {
				check(b.Title+", choice of "+v.Name, expr, "")
			} else if v.Type == "query" {
				t.Errorf("%s, choice of %s: the test cannot ask %s", b.Title, v.Name, v.Query)
			}
		}
	}
	t.Logf("%d queries gave %d series", queries, series)
	if queries < 80 {
		t.Errorf("only %d queries were found", queries)
	}
}

// checkAccount compares the table of the account with result.json.
func (s screen) checkAccount(t *testing.T) {
	r := s.runs[0]
	shown := map[string]float64{}
	for _, l := range s.show(t, boards(t)["Run overview"].query(t, "Message account"), r) {
		shown[l.labels["entry"]] = l.last()
	}
	for _, entry := range []string{"offered", "shed", "confirmed", "applied", "parked"} {
		if got, found := shown[entry]; !found || !slices.Equal([]float64{got}, knownValue(t, r, "messages."+entry)) {
			t.Errorf("the account shows %v, and the result has %+v", shown, r.Messages)
		}
	}
}

// everyMetric checks that each metric in METRICS.md was above 0 in some run.
func (s screen) everyMetric(t *testing.T) {
	page := must.Get(os.ReadFile(filepath.Join(suite.repository, "METRICS.md")))(t)
	rows := regexp.MustCompile("(?m)^\\| `(spillway_\\w+)` \\| (\\w+)").FindAllStringSubmatch(string(page), -1)
	for _, row := range rows {
		name := row[1]
		if row[2] == "histogram" {
			name += "_count"
		}
		if !checkedElsewhere.MatchString(name) && !slices.ContainsFunc(s.runs, func(r run) bool {
			shown := s.show(t, "max(max_over_time("+name+`{run_id="$run"}[2s]))`, r)
			return len(shown) == 1 && slices.Max(shown[0].values) > 0
		}) {
			t.Errorf("%s never moved", row[1])
		}
	}
	if len(rows) < 40 {
		t.Errorf("METRICS.md lists %d metrics", len(rows))
	}
}

// alerts checks that every rule evaluates without an error and, without its thresholds, selects the
// run's series. The two main alerts must have fired and cleared.
func (s screen) alerts(t *testing.T) {
	var rules struct {
		Groups []struct {
			Rules []struct{ Name, Query, Health, LastError string }
		}
	}
	s.get(t, "/api/v1/rules", url.Values{"type": {"alert"}}, &rules)
	if len(rules.Groups) != 1 || len(rules.Groups[0].Rules) < 4 {
		t.Fatalf("rules %+v", rules)
	}
	bound := regexp.MustCompile(`[<>=]+ [0-9.]+`)
	for _, rule := range rules.Groups[0].Rules {
		if rule.Health != "ok" {
			t.Errorf("%s is %s: %s", rule.Name, rule.Health, rule.LastError)
		}
		of := func(l line) bool { return l.labels["run_id"] == s.runs[0].Run.ID && l.labels["profile"] == "disturbed" }
		if !slices.ContainsFunc(s.show(t, bound.ReplaceAllString(rule.Query, ">= 0"), s.runs[0]), of) {
			t.Errorf("%s selects nothing of the run: %s", rule.Name, rule.Query)
		}
	}
	for _, name := range []string{"SpillwayMessageParked", "SpillwayDeadLetteringFails"} {
		firing := `ALERTS{alertstate="firing",run_id="$run",alertname="` + name + `"}`
		if len(s.show(t, firing, s.runs[0])) == 0 {
			t.Errorf("%s did not fire", name)
		}
		eventually(t, name+" to clear", func() bool { return len(s.now(t, strings.ReplaceAll(firing, "$run", s.runs[0].Run.ID))) == 0 })
	}
}
