//go:build all

package e2e

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"spillway/internal/testutil/must"
)

// checkStoredRun checks what a Prometheus has of a run against result.json.
func checkStoredRun(t *testing.T, p prometheus, r run) {
	t.Helper()
	last := func(metric, labels string) string {
		return fmt.Sprintf(`last_over_time(spillway_%s{run_id=%q,label_note="a \"b\" \\"%s}[1h])`, metric, r.Run.ID, labels)
	}
	for _, c := range []struct {
		query, path string
		tolerance   float64
	}{
		{last("result_oldest_age_seconds", ""), "oldest_age_seconds.unsettled.max", 0},
		{last("result_confirm_latency_seconds", ""), "latency_seconds.confirm.p99", 0},
		{last("result_inbox_throughput_per_second", ""), "inbox.applied_per_second", 0},
		{last("account_messages", `,entry="applied"`), "messages.applied", 0},
		{last("confirm_latency_seconds_count", ""), "latency_seconds.confirm.count", 0},
		{"histogram_quantile(0.5, " + last("confirm_latency_seconds_bucket", "") + ")", "latency_seconds.confirm.p50", 0.2},
	} {
		want, _, err := r.Lookup(c.path)
		must.Do(t, err)
		if got := p.now(t, c.query); len(got) != 1 || math.Abs(got[0].last()-want) > c.tolerance*want {
			t.Errorf("%s is %v, want %v", c.query, got, want)
		}
	}
	if got := p.now(t, last("verdict", "")+" == 1"); len(got) != 1 || got[0].labels["verdict"] != string(r.Verdict) {
		t.Errorf("the verdict is %v, want %s", got, r.Verdict)
	}
	if got := p.now(t, `count_over_time(spillway_arrivals_total[1h]) >= 3`); len(got) != 1 {
		t.Error("spillway_arrivals_total has fewer than 3 samples")
	}
}

func shortRunTo(t *testing.T, url string) run {
	t.Helper()
	return runProfile(t, sharedServers(t).call("run", "steady", "-r", "100", "-z", "3s", "--set", "load.warmup=0s", "--set", "thresholds=[]", "--quiet",
		"--label", `note=a "b" \`, "--remote-write", url), 0)
}

// gateway stands before a receiver. answer returns the status that replaces the receiver's, or 0,
// and whether the receiver gets the request.
func gateway(t *testing.T, p prometheus, answer func(*http.Request) (status int, forward bool)) string {
	t.Helper()
	proxy := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(p.address))(t))
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		status, forward := answer(r)
		if status == 0 {
			proxy.ServeHTTP(w, r)
			return
		}
		if forward {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
		}
		w.WriteHeader(status)
	})
}

// startShippedReceiver starts a Prometheus with the configuration of the stack and of Compose, which accepts past
// samples. It scrapes nothing.
func startShippedReceiver(t *testing.T) prometheus {
	t.Helper()
	shipped := must.Get(os.ReadFile(filepath.Join(suite.repository, "internal/stack/compose/prometheus.yml")))(t)
	config, _, _ := strings.Cut(string(shipped), "rule_files:")
	return startReceiver(t, config, t.TempDir(), receiverFlag)
}

func pushRun(t *testing.T, r run, url string, flags ...string) exitResult {
	t.Helper()
	return spillway(t, call{args: append([]string{"push", r.dir, "--remote-write", url}, flags...)})
}

// infoSamples returns the number of times at which a receiver has samples of its only run.
func (p prometheus) infoSamples(t *testing.T) float64 {
	t.Helper()
	return p.now(t, "sum(count_over_time(spillway_run_info[1h]))")[0].last()
}

func TestRemoteWrite_pushDoublesNothing(t *testing.T) {
	t.Parallel()
	live := startShippedReceiver(t)
	var refusesQueries atomic.Bool
	address := gateway(t, live, func(r *http.Request) (int, bool) {
		if r.Method == http.MethodGet && refusesQueries.Load() {
			return http.StatusForbidden, false
		}
		return 0, true
	})
	r := shortRunTo(t, address)
	before := live.infoSamples(t)

	wantExit(t, pushRun(t, r, address), 0, "the receiver has this run")
	refusesQueries.Store(true)
	wantExit(t, pushRun(t, r, address), 0, "--resend sends it anyway")
	if after := live.infoSamples(t); after != before {
		t.Errorf("samples at %v times, and then at %v", before, after)
	}

	wantExit(t, pushRun(t, r, address, "--resend"), 0, "pushed")
	if after := live.infoSamples(t); after <= before {
		t.Errorf("samples at %v times, and after --resend at %v", before, after)
	}

	other := startShippedReceiver(t)
	writeOnly := gateway(t, other, func(r *http.Request) (int, bool) {
		if r.Method == http.MethodGet {
			return http.StatusNotFound, false
		}
		return 0, true
	})
	wantExit(t, pushRun(t, r, writeOnly), 0, "pushed")
	wantExit(t, pushRun(t, r, other.address), 0, "the receiver has this run")
	checkStoredRun(t, other, r)
}

func TestRemoteWrite_pushCompletesARun(t *testing.T) {
	t.Parallel()
	p := startShippedReceiver(t)
	var requests atomic.Int32
	r := shortRunTo(t, gateway(t, p, func(*http.Request) (int, bool) {
		if requests.Add(1) > 3 {
			return http.StatusUnauthorized, false
		}
		return 0, true
	}))

	wantExit(t, pushRun(t, r, p.address), 0, "pushed")
	wantExit(t, pushRun(t, r, p.address), 0, "the receiver has this run")
	checkStoredRun(t, p, r)
	if found := p.now(t, `{run_id!=""} or resets(spillway_confirm_latency_seconds_count[1h]) > 0`); len(found) > 0 {
		t.Errorf("%d series are not stale, or have fallen, such as %v", len(found), found[0])
	}
}
