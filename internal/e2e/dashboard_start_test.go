//go:build all

package e2e

import (
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/observe/metrics"
	"spillway/internal/testutil/must"
)

// TestShortRunIsChartedFromItsStart runs five seconds of load for each way into Prometheus.
func TestShortRunIsChartedFromItsStart(t *testing.T) {
	t.Parallel()
	args := slices.Concat([]string{"run", "steady", "-r", "100", "-z", "5s", "--label", "commit=abc"}, set("load.warmup=0s", "thresholds=[]"), fewQueues, busy)
	t.Run("sent to the stack", func(t *testing.T) {
		t.Parallel()
		servers := takePrometheusStack(t)
		p := prometheus{stackValues(t, servers.env())("SPILLWAY_PROMETHEUS")}
		r := runProfile(t, call{args: args, env: servers.env()}, 0)
		p.checkWholeRun(t, r)
		if targets := p.now(t, `last_over_time(up{job!~"servers|queues"}[1h])`); len(targets) > 0 {
			t.Errorf("the stack's Prometheus scrapes %v", targets)
		}
		if left := p.now(t, fmt.Sprintf(`count({__name__=~"spillway_.+",run_id=%q})`, r.Run.ID)); len(left) > 0 {
			t.Errorf("%v series outlast the run", left[0].last())
		}
	})
	t.Run("scraped by Compose", func(t *testing.T) {
		t.Parallel()
		p, address := startComposePrometheus(t)
		r := runProfile(t, sharedServers(t).call(append(slices.Clone(args), "--metrics-addr", address)...), 0)
		eventually(t, "the last scrape to be stored", func() bool {
			return len(p.now(t, fmt.Sprintf(`last_over_time(spillway_verdict{run_id=%q}[1h])`, r.Run.ID))) > 0
		})
		p.checkWholeRun(t, r)
	})
}

// startComposePrometheus starts a Prometheus with the features and the configuration of Compose, and
// returns the address at which it looks for runs. That is on a loopback host that no other test binds,
// so the port stays free.
func startComposePrometheus(t *testing.T) (p prometheus, address string) {
	t.Helper()
	listener := must.Get(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.2:0"))(t)
	address = listener.Addr().String()
	must.Do(t, listener.Close())
	dir := filepath.Join(suite.repository, "internal", "stack", "compose")
	read := func(name string) string { return string(must.Get(os.ReadFile(filepath.Join(dir, name)))(t)) }
	config := strings.NewReplacer(metrics.DefaultAddr, address, "/etc/prometheus", dir, "/servers", t.TempDir()).Replace(read("prometheus.yml"))
	flags := regexp.MustCompile(`--enable-feature=\S+`).FindAllString(read("compose.yml"), -1)
	version := must.Get(exec.CommandContext(t.Context(), prometheusProgram(t), "--version").CombinedOutput())(t)
	if before, after, has := strings.Cut(config, "    scrape_native_histograms: true\n"); has && regexp.MustCompile(`version 3\.[0-7]\.`).Match(version) {
		config = before + after // these versions have a flag instead of the key
		flags = append(flags, "--enable-feature=native-histograms")
	}
	p = startReceiver(t, config, t.TempDir(), flags...)
	eventually(t, "the first scrape", func() bool { return len(p.now(t, `up{job="spillway"}`)) == 1 })
	return p, address
}

// checkWholeRun requires samples from before the first message until after the last, native
// histograms, and the final values.
func (p prometheus) checkWholeRun(t *testing.T, r run) {
	t.Helper()
	confirms := fmt.Sprintf(`last_over_time(spillway_confirm_latency_seconds{run_id=%q}[1h])`, r.Run.ID)
	arrivals := fmt.Sprintf(`(spillway_arrivals_total{run_id=%q}[1h])`, r.Run.ID)
	for _, c := range []struct {
		query           string
		want, tolerance float64
	}{
		{"min_over_time" + arrivals, 0, 0},
		{"max_over_time" + arrivals, float64(r.Messages.Offered), 0},
		{"histogram_count(" + confirms + ")", float64(r.Latency.Confirm.Count), 0},
		{"histogram_quantile(1, " + confirms + ")", r.Latency.Confirm.Max, 0.1},
	} {
		if got := p.now(t, c.query); len(got) != 1 || math.Abs(got[0].last()-c.want) > c.tolerance*c.want {
			t.Errorf("%s is %v, want %v", c.query, got, c.want)
		}
	}
	p.checkFinalValues(t, r)
}
