//go:build full

package e2e

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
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

func TestRemoteWrite_pushCompletesARun(t *testing.T) {
	t.Parallel()
	p := startReceiver(t, "", t.TempDir(), receiverFlag)
	var requests atomic.Int32
	r := shortRunTo(t, gateway(t, p, func(*http.Request) (int, bool) {
		if requests.Add(1) > 3 {
			return http.StatusUnauthorized, false
		}
		return 0, true
	}))
	for range 2 {
		wantExit(t, spillway(t, call{args: []string{"push", r.dir, "--remote-write", p.address}}), 0, "skipped")
		checkStoredRun(t, p, r)
	}
}
