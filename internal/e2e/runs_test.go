//go:build servers

package e2e

import (
	"encoding/csv"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/loadgen/publish"
)

func TestSteady_accountsForEveryMessage(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runProfile(t, call{args: []string{"run", "steady", "-r", "300", "-z", "2s", "--set", "load.warmup=1s", "--set", "thresholds=[]"}, env: s.env()}, 0)
	r.noErrors(t)
	m := r.Messages
	const offered = 300 * (1 + 2)
	if m.Offered != offered || m.Confirmed != offered || m.Applied != offered || m.Publishes != offered {
		t.Errorf("offered, confirmed, applied, published are %d, %d, %d, %d; want %d each", m.Offered, m.Confirmed, m.Applied, m.Publishes, offered)
	}
	if m.Lost+m.DuplicateEffects+m.MissingEffects+m.Shed+m.QueuedAtEnd+m.Parked+m.Overlaps != 0 {
		t.Errorf("not all zero: %+v", m)
	}
	if !maps.Equal(m.RetriesPerMessage, map[string]int64{"0": offered}) {
		t.Errorf("retries per message are %v, want 0 for all", m.RetriesPerMessage)
	}
	for name, l := range map[string]*result.Latency{"confirm": r.Latency.Confirm, "acceptance": r.Latency.Acceptance, "sojourn": r.Latency.Sojourn} {
		if l == nil || l.Count != 600 || l.P50 <= 0 || l.P99 < l.P50 || l.P999 < l.P99 || l.Max < l.P999 {
			t.Errorf("%s is %+v, want 600 samples in order", name, l)
		}
	}
	if r.Latency.Acceptance.P50 < r.Latency.Confirm.P50 {
		t.Error("acceptance, from the due time, is shorter than confirm, from sending")
	}
	s.checkCleanedUp(t, r.Run.ID)
	for _, name := range []string{"profile.yaml", "series.csv", "latency/confirm.hlog", "latency/acceptance.hlog", "latency/sojourn.hlog"} {
		if info, err := os.Stat(filepath.Join(r.dir, name)); err != nil || info.Size() == 0 {
			t.Errorf("%s: %v, want a file with something in it", name, err)
		}
	}
	again := spillway(t, call{args: []string{"profile", "validate", filepath.Join(r.dir, "profile.yaml")}})
	if again.code != 0 {
		t.Errorf("the effective profile is not sound: %s", again.output())
	}
}

func TestPoison_parksOnFirstAttempt(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	r := runPoison(t, s, 0)
	r.noErrors(t)
	m := r.Messages
	const offered = poisonOffers
	created, total := badMessageCounts(offered), int64(0)
	for _, kind := range slices.Sorted(maps.Keys(created)) {
		total += created[kind]
		if m.ParkedByReason[kind] != created[kind] || created[kind] == 0 {
			t.Errorf("%d are parked as %s, %d were made", m.ParkedByReason[kind], kind, created[kind])
		}
	}
	if len(created) != 4 || m.Parked != total || m.Applied != offered-total || m.Confirmed != offered {
		t.Errorf("parked %d, applied %d, confirmed %d; made bad are %d of %d", m.Parked, m.Applied, m.Confirmed, total, int(offered))
	}
	if m.RetriesScheduled != 0 || m.RetriesPerMessage["0"] != m.Offered || m.Delivered != m.Offered {
		t.Errorf("retries %d, %v, deliveries %d; want one attempt for each of %d", m.RetriesScheduled, m.RetriesPerMessage, m.Delivered, m.Offered)
	}
	s.checkCleanedUp(t, r.Run.ID)
}

// badMessageCounts returns the number of invalid messages by kind that the poison profile generates
// with seed 7.
func badMessageCounts(offered int64) map[string]int64 {
	f := publish.Factory{Seed: 7, CountMin: 1, CountMax: 5, Bad: []publish.Bad{
		{Kind: publish.BadJSON, Share: 0.02}, {Kind: publish.MissingField, Share: 0.02},
		{Kind: publish.UnknownSchema, Share: 0.01}, {Kind: publish.EmptyID, Share: 0.01},
	}}
	created := map[string]int64{}
	for seq := range offered {
		if kind := f.BadKind(seq); kind != "" {
			created[kind]++
		}
	}
	return created
}

// outage shortens an outage profile: PostgreSQL is stopped for 5 s, starting 2 s into the load. It
// is back a second before the load ends, or later.
func outage(profile string) []string {
	plain := []string{
		"run", profile, "-r", "100", "-z", "8s", "--set", "load.warmup=1s", "--set", "faults.0.from=2s", "--set", "faults.0.for=5s",
		"--set", "thresholds=[]", "--set", "topology.time_scale=0.01", "--set", "topology.jitter=false",
	}
	return slices.Concat(plain, busy)
}

func TestOutage_stormsWithoutBreaker(t *testing.T) {
	t.Parallel()
	r := runProfile(t, call{args: outage("outage"), env: takeStack(t).env()}, 0)
	r.noErrors(t)
	storm := r.RetryStorm
	if number(storm.DebtMax) <= 0 || number(storm.Amplification) <= 1.2 {
		t.Errorf("debt %v with amplification %v, want above 0 and 1.2", number(storm.DebtMax), number(storm.Amplification))
	}
	if number(storm.RecoverySeconds) <= 0 && !storm.LoadEndedFirst() { // a slow machine still has a backlog when the load ends
		t.Errorf("outcome %q, recovery %v; want it measured or bounded", storm.Outcome, number(storm.RecoverySeconds))
	}
	if r.OldestAge.Unsettled == nil || r.OldestAge.Unsettled.Max < 5 {
		t.Errorf("the oldest message was %+v, want at least the outage's 5 s", r.OldestAge.Unsettled)
	}
	if len(r.Faults) != 1 || r.Faults[0].Evidence["transient_failures"] <= 0 || r.Faults[0].EndSeconds-r.Faults[0].StartSeconds < 5 {
		t.Errorf("faults are %+v, want one of 5 s with its failures", r.Faults)
	}
	if m := r.Messages; m.Lost+m.Parked+m.QueuedAtEnd != 0 || m.Applied != 100*9 || m.RetriesScheduled == 0 {
		t.Errorf("account %+v, want all of 900 applied after retries", m)
	}
}

func number(x *float64) float64 {
	if x == nil {
		return -1
	}
	return *x
}

// series reads series.csv, each row by column.
func series(t *testing.T, r run) []map[string]string {
	t.Helper()
	file := must.Get(os.Open(filepath.Join(r.dir, "series.csv")))(t)
	defer file.Close()
	lines, err := csv.NewReader(file).ReadAll()
	if err != nil || len(lines) < 2 {
		t.Fatalf("series.csv has %d lines: %v", len(lines), err)
	}
	rows := make([]map[string]string, 0, len(lines)-1)
	for _, line := range lines[1:] {
		row := map[string]string{}
		for i, name := range lines[0] {
			row[name] = line[i]
		}
		rows = append(rows, row)
	}
	return rows
}

func atoi(t *testing.T, text string) int {
	t.Helper()
	return must.Get(strconv.Atoi(text))(t)
}
