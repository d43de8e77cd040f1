//go:build servers

package run

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"weak"

	"spillway/internal/broker/drivers"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/model"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func runOnTestServers(t *testing.T, o Options) *result.Result {
	t.Helper()
	o.RunID, o.Dir, o.Log, o.Keep = strings.ToLower(rand.Text()), filepath.Join(t.TempDir(), "out"), func(lifecycle.LineKind, string) {}, KeepNone
	o.Servers = Servers{Postgres: postgrestest.URI(t), Broker: drivers.Address{URIs: rabbittest.Config(t).URIs, Management: []string{os.Getenv(rabbittest.ManagementVariable)}}}
	return must.Get(Run(t.Context(), o))(t)
}

func TestRun_endsLoadOnceCaughtUp(t *testing.T) {
	t.Parallel()
	const rate, seconds = 20, 120
	p := steady(t, strconv.Itoa(rate), profile.Set{Path: "load.warmup", Value: "0s"}, profile.Set{Path: "load.duration", Value: strconv.Itoa(seconds) + "s"},
		profile.Set{Path: "faults", Value: "[{kind: workers.fail, from: 0s, for: 500ms, fail: {transient: 1}}]"},
		profile.Set{Path: "topology.tiers", Value: "[1s]"}, profile.Set{Path: "topology.jitter", Value: "false"})
	m := runOnTestServers(t, Options{Profile: p, UntilHealed: true, CatchUp: true}).Messages
	if m.Offered < rate/2+laterMessages || m.Offered >= rate*seconds || m.Applied != m.Offered {
		t.Errorf("%d of %d applied, want all, with %d after the fault and fewer than the schedule's %d", m.Applied, m.Offered, laterMessages, rate*seconds)
	}
}

// marker is an observer that only the run refers to.
type marker struct {
	event.NopLoad
	_ [64]byte // a smaller value may share its allocation
}

// A sweep holds the results of all its runs and their endpoint, and must not grow with them. In
// outbox mode, a part reports pointers to its own counters.
func TestRun_isFreedWhileItsResultIsHeld(t *testing.T) {
	t.Parallel()
	endpoint, observer := &Endpoint{Addr: "127.0.0.1:0"}, &marker{}
	defer endpoint.Close()
	held := weak.Make(observer)
	p := steady(t, "10", profile.Set{Path: "load.warmup", Value: "0s"}, profile.Set{Path: "load.duration", Value: "200ms"},
		profile.Set{Path: "publish.mode", Value: "outbox"}, profile.Set{Path: "topology.tiers", Value: "[5s]"}, profile.Set{Path: "topology.jitter", Value: "false"})
	res := runOnTestServers(t, Options{Profile: p, Metrics: endpoint, Publishes: observer})
	for deadline := time.Now().Add(rabbittest.Timeout); held.Value() != nil; time.Sleep(100 * time.Millisecond) { // until the last goroutine has returned
		if runtime.GC(); time.Now().After(deadline) {
			t.Fatal("the run is still in memory")
		}
	}
	if age, latency := res.OldestAge.Unsettled, res.Latency.Sojourn; age != nil && latency != nil && age.Max < latency.Max*0.998 { // the histogram rounds up
		t.Errorf("the oldest age %v s is below the longest latency %v s", age.Max, latency.Max)
	}
	if res.Publish.Orders == nil {
		t.Errorf("the result has no orders: %+v", res.Publish)
	}
}

func TestRun_savesItsResultBeforeTheSimulation(t *testing.T) {
	t.Parallel()
	p := steady(t, "100", profile.Set{Path: "load.warmup", Value: "0s"}, profile.Set{Path: "load.duration", Value: "2s"},
		profile.Set{Path: "expect.busy_machine", Value: "true"}, profile.Set{Path: "thresholds", Value: "[messages.offered<1]"},
		profile.Set{Path: "topology.tiers", Value: "[5s]"}, profile.Set{Path: "topology.jitter", Value: "false"})
	var before *result.Result
	crash := func(run model.Run) *result.Advice {
		before, _ = upgrade.ReadResult(run.Result.Dir) // nil fails below
		panic("no queue")
	}

	res := runOnTestServers(t, Options{Profile: p, Simulate: crash})

	after := must.Get(upgrade.ReadResult(res.Dir))(t)
	if before == nil || before.Run.ExitCode != result.ExitMissed || after.Run.ExitCode != result.ExitMissed {
		t.Fatalf("want a missed threshold before and after the simulation, got %+v and %+v", before, after)
	}
	if after.Advice == nil || !strings.Contains(after.Advice.NotSimulated, "no queue") || !slices.Contains(res.Files, result.FileReport) {
		t.Errorf("the advice is %+v, and the files %v", after.Advice, res.Files)
	}
}
