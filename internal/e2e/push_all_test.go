//go:build all

package e2e

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/testutil/porttest"
)

func TestRemoteWrite_livePushedAndBackfilled(t *testing.T) {
	t.Parallel()
	live := startReceiver(t, "", t.TempDir(), receiverFlag)
	r := shortRunTo(t, live.address+"/api/v1/write")
	if strings.Contains(r.stderr, "dropped") {
		t.Error(r.stderr)
	}
	pushed := startReceiver(t, "", t.TempDir(), receiverFlag)
	wantExit(t, spillway(t, call{args: []string{"push", r.dir, "--remote-write", pushed.address}}), 0, r.Run.ID+": pushed")
	for _, p := range []prometheus{live, pushed} {
		checkStoredRun(t, p, r)
		if left := p.now(t, `{run_id!=""}`); len(left) > 0 {
			t.Errorf("%d series are not stale, such as %v", len(left), left[0])
		}
	}

	promtool := filepath.Join(filepath.Dir(prometheusProgram(t)), "promtool")
	if _, err := os.Stat(promtool); errors.Is(err, fs.ErrNotExist) && suite.servers.Source == stack.SourceHost {
		t.Skip("this Prometheus on PATH came without promtool")
	}
	text, data := filepath.Join(t.TempDir(), "run.txt"), t.TempDir()
	wantExit(t, spillway(t, call{args: []string{"report", r.dir, "--format", "openmetrics", "-o", text}}), 0, "")
	if out, err := exec.Command(promtool, "tsdb", "create-blocks-from", "openmetrics", text, data).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	checkStoredRun(t, startReceiver(t, "", data), r)
}

func TestRemoteWrite_survivesLostResponses(t *testing.T) {
	t.Parallel()
	loseFirstResponse := func(r *http.Request) (int, bool) {
		if r.Header.Get("Retry-Attempt") == "" {
			return http.StatusGatewayTimeout, true
		}
		return 0, true
	}
	live, pushed := startReceiver(t, "", t.TempDir(), receiverFlag), startReceiver(t, "", t.TempDir(), receiverFlag)
	r := shortRunTo(t, gateway(t, live, loseFirstResponse))
	if strings.Contains(r.stderr, "dropped") {
		t.Error(r.stderr)
	}
	args := []string{"push", r.dir, "--remote-write-interval", "2s", "--remote-write"}
	wantExit(t, spillway(t, call{args: append(args, gateway(t, pushed, loseFirstResponse))}), 0, "pushed")
	before := len(live.now(t, "count_over_time(spillway_deliveries_total[1h])"))
	wantExit(t, spillway(t, call{args: append(args, live.address)}), 0, "skipped")
	if after := len(live.now(t, "count_over_time(spillway_deliveries_total[1h])")); after != before || before == 0 {
		t.Errorf("the push mixed its totals into the live run: %d series of deliveries, then %d", before, after)
	}
	checkStoredRun(t, live, r)
	checkStoredRun(t, pushed, r)
}

func TestRemoteWrite_suggestedRemediesWork(t *testing.T) {
	t.Parallel()
	r := shortRunTo(t, "http://"+porttest.Closed(t))
	if strings.Count(r.stderr, "dropped") != 1 || !strings.Contains(r.stderr, "spillway push") {
		t.Errorf("want one warning, got\n%s", r.stderr)
	}
	push := func(p prometheus, dir string) exitResult {
		return spillway(t, call{args: []string{"push", dir}, env: []string{"SPILLWAY_REMOTE_WRITE=" + p.address}})
	}
	old := filepath.Join(suite.repository, "internal/result/testdata")
	wantExit(t, push(startReceiver(t, "", t.TempDir()), r.dir), 6, receiverFlag)

	strict := startReceiver(t, "", t.TempDir(), receiverFlag)
	wantExit(t, push(strict, r.dir), 0, "pushed")
	wantExit(t, push(strict, old), 6, "out_of_order_time_window")

	lenient := startReceiver(t, "storage: {tsdb: {out_of_order_time_window: 100y}}", t.TempDir(), receiverFlag)
	wantExit(t, push(lenient, r.dir), 0, "pushed")
	wantExit(t, push(lenient, old), 0, "pushed")
}
