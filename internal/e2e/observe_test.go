//go:build all

package e2e

import (
	"encoding/json"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// databaseOutage works on shared servers.
const databaseOutage = "faults=[{kind: network.reset, target: database, from: 1s, for: 1500ms}]"

// loggedTries returns the deliveries in the service's own log, and the most repeated ones in one of
// its seconds.
func loggedTries(t *testing.T, r run) (tries, peak int64) {
	t.Helper()
	seen, again := map[string]bool{}, map[string]int64{"": 0}
	for line := range strings.Lines(string(must.Get(os.ReadFile(filepath.Join(r.dir, "service-1.log")))(t))) {
		if fields := strings.Fields(line); len(fields) == 3 && fields[0] == "try" {
			if tries++; seen[fields[2]] {
				again[fields[1]]++
			}
			seen[fields[2]] = true
		}
	}
	return tries, slices.Max(slices.Collect(maps.Values(again)))
}

func TestObserve_requeueLoopMatchesServiceLog(t *testing.T) {
	t.Parallel()
	r := runObserved(t, "requeues", 3, databaseOutage, "service.env.LOG_TRIES=yes", "service.env.PREFETCH=1", "thresholds=[messages.retries_scheduled==0]")
	tries, peak := loggedTries(t, r)
	m, size := r.Messages, number(r.RetryStorm.SizePerSecond)
	t.Logf("log: %d deliveries, peak %d/s; result: %d deliveries, peak %v/s", tries, peak, m.Delivered, size)
	if m.Delivered != tries || m.RetriesScheduled != tries-m.Offered || number(r.RetryStorm.Amplification) != float64(tries)/float64(m.Offered) {
		t.Errorf("%d deliveries and %d retries of %d messages, and %d tries in the log", m.Delivered, m.RetriesScheduled, m.Offered, tries)
	}
	const prefetched = 8 // deliveries that may be logged in the second after they have passed the proxy
	if peak == 0 || math.Abs(size-float64(peak)) > max(0.05*float64(peak), prefetched) {
		t.Errorf("storm size %v/s, and %d/s in the log", size, peak)
	}
	if r.Latency.Service != nil || r.Signals.BreakerOpenSeconds != nil || len(columnValues(t, r, "duplicates")) > 0 {
		t.Error("handler times, breaker or absorbed duplicates are reported, which the wire does not show")
	}
}

func TestObserve_slowDoneQueryDoesNotAgeMessages(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"wire", "outside"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			r := runObserved(t, "none", 0, "service.observe="+mode,
				"service.done.sql=select message_id, processed_at from processed_messages, (select pg_sleep(0.1)) s where processed_at >= $1")
			longest, ages := r.Latency.Sojourn.Max, r.OldestAge
			t.Logf("longest sojourn %v s, oldest age %v s, %v applied/s", longest, ages.Unsettled.Max, number(r.Rates.Applied))
			if highest := max(ages.Unsettled.Max, ages.Work.Max); highest > longest || ages.Unsettled.Max < longest-0.15 {
				t.Errorf("oldest ages %+v and %+v, longest sojourn %v s", ages.Unsettled, ages.Work, longest)
			}
			if highest := slices.Max(columnValues(t, r, "oldest_unsettled_seconds")); highest > longest {
				t.Errorf("the series has an age of %v s, longest sojourn %v s", highest, longest)
			}
			load := r.Phases[0]
			if rate, minRate := number(r.Rates.Applied), 50*(3-longest)/(load.EndSeconds-load.StartSeconds)*0.9; rate < minRate {
				t.Errorf("%v applied a second, want at least %v", rate, minRate)
			}
		})
	}
}

func TestObserve_unobservedValuesAreNull(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	for name, setting := range map[string]string{
		"outside": "service.observe=outside",
		"bypass":  "service.env.AMQP_URL=" + strings.TrimSuffix(strings.TrimSuffix(s.uri, "%2F"), "/") + "/{{vhost}}",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runObserved(t, "none", 5, setting, "thresholds=[messages.retries_scheduled<1, retry_storm.amplification<2, messages.applied==150]")
			if ok := r.Thresholds; !ok[0].Undecided || !ok[1].Undecided || !ok[2].OK {
				t.Errorf("thresholds %+v, want only that on applied messages met", ok)
			}
			var stored struct {
				Messages map[string]any
				Storm    map[string]any `json:"retry_storm"`
			}
			must.Do(t, json.Unmarshal(must.Get(os.ReadFile(filepath.Join(r.dir, result.FileResult)))(t), &stored))
			if m := stored.Messages; m["delivered"] != nil || m["retries_scheduled"] != nil || stored.Storm["size_per_second"] != nil || r.Rates.Delivered != nil {
				t.Errorf("messages %v, storm %v; want no deliveries, retries or size", m, stored.Storm)
			}
			for _, column := range []string{"delivered", "retried", "returned_from_retry", "acked", "storm_returns_per_second", "storm_smoothed_per_second"} {
				if cells := columnValues(t, r, column); len(cells) > 0 {
					t.Errorf("%s = %v, want empty cells", column, cells)
				}
			}
			if !strings.Contains(r.stdout, "Not measured: deliveries; retries") {
				t.Errorf("the summary does not say what is unknown:\n%s", r.stdout)
			}
			if name == "bypass" {
				t.Log(r.finding(t, "wire-incomplete"))
			}
		})
	}
}

func TestObserve_discardedMessagesAreNotBacklog(t *testing.T) {
	t.Parallel()
	r := runObserved(t, "discards", 4, databaseOutage, awaitLoss)
	drain := r.Phases[1]
	t.Logf("%d lost, oldest age %v s, drain until %v s, outcome %s", r.Messages.Lost, r.OldestAge.Unsettled.Max, drain.EndSeconds, r.RetryStorm.Outcome)
	if age := r.OldestAge.Unsettled; r.Messages.Lost == 0 || age.End != 0 || age.Max > drain.EndSeconds-3 || r.RetryStorm.Outcome == result.StormRecovered {
		t.Errorf("%d lost, ages %+v, outcome %s", r.Messages.Lost, age, r.RetryStorm.Outcome)
	}
}

// The broker lists a connection up to 5 s late, so the load lasts until the fault is over. What is
// offered after that needs a new connection.
func TestObserve_closesProxiedConnections(t *testing.T) {
	t.Parallel()
	s, dir := sharedServers(t), filepath.Join(t.TempDir(), "out")
	fault := set("faults=[{kind: broker.close-connections, side: workers, from: 2s, for: 1s}]")
	p := start(t, call{args: withVariant("none", slices.Concat(inventoryExample(t), []string{"-r", "50", "-z", endless, "-o", dir}, fault, busy)), env: s.env()})
	p.await(regexp.MustCompile(`(?s)fault: \S+ healed(.*\ds load ){2}`))
	p.signal(syscall.SIGINT)
	r := readRun(t, p.wait(), dir, result.ExitInterrupted)
	s.discard(t, r.Run.ID)
	if s, m := r.Service, r.Messages; r.evidence(t, "broker.close-connections", "connections_closed") < 1 || s.Incomplete != "" || *s.Connections < 3 || m.Applied != m.Offered {
		t.Errorf("service %+v, %d of %d applied; want reconnects on the wire, and all", s, m.Applied, m.Offered)
	}
}

// The tables with the ids are unlogged, so no commit names a message.
func TestObserve_settledRateFromAcks(t *testing.T) {
	t.Parallel()
	args := inventoryExample(t,
		change{"schema.sql", "TABLE reservations", "UNLOGGED TABLE reservations"}, change{"schema.sql", "TABLE processed_messages", "UNLOGGED TABLE processed_messages"})
	r := runProfile(t, sharedServers(t).call(slices.Concat(args, []string{"-r", "50", "-z", "3s"}, set("faults=[]", "service.done={}"))...), 0)
	if got := r.finding(t, result.CodeNoKnownID); !strings.Contains(got, "acked 150, rejected 0 and requeued 0, it wrote stock (update), a message is named by no column") {
		t.Errorf("the report on the first messages is: %s", got)
	}
	oldest := r.OldestAge.Unsettled.Max
	t.Logf("%v settled/s, oldest age %v s", number(r.Rates.Settled), oldest)
	if m, rate := r.Messages, number(r.Rates.Settled); m.Settled != 150 || m.Delivered != 150 || r.Rates.Applied != nil || rate > 52 || rate < 45*(3-oldest)/3 {
		t.Errorf("%d settled, %d deliveries, %v settled a second; want 150, 150 and 50", m.Settled, m.Delivered, rate)
	}
}
