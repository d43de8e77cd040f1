//go:build all

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// This is the README's run in Compose, shortened: its servers are given by address, and its metrics go to a Prometheus
// that it has not started.
func TestOutage_onServersGivenByAddress(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	bystander := s.connect(t)
	p := startReceiver(t, "", t.TempDir(), receiverFlag)
	r := runProfile(t, s.call(append(outage("outage"), "--remote-write", p.address)...), 0)
	r.noErrors(t)
	if err := bystander.Ping(t.Context()); err != nil {
		t.Errorf("the outage hit another client of the server: %v", err)
	}
	if len(r.Faults) != 1 || r.Faults[0].Kind != profile.FaultReset || r.Faults[0].Evidence["transient_failures"] <= 0 {
		t.Errorf("faults are %+v, want a reset with its failures", r.Faults)
	}
	if !r.HasFinding(result.CodeAdapted) || !strings.Contains(r.stdout, "note: "+profile.ResetNote) {
		t.Errorf("no note of the replaced fault:\n%s", r.stdout)
	}
	if m := r.Messages; m.Applied != m.Offered || m.RetriesScheduled == 0 {
		t.Errorf("account %+v, want all applied after retries", m)
	}
	for metric, path := range map[string]string{
		"oldest_age_seconds":          "oldest_age_seconds.unsettled.max",
		"confirm_latency_seconds":     "latency_seconds.confirm.p99",
		"retry_storm_per_second":      "retry_storm.size_per_second",
		"inbox_throughput_per_second": "inbox.applied_per_second",
	} {
		want, _, err := r.Lookup(path)
		must.Do(t, err)
		query := fmt.Sprintf("last_over_time(spillway_result_%s{run_id=%q}[1h])", metric, r.Run.ID)
		if got := p.now(t, query); len(got) != 1 || got[0].last() != want || want <= 0 {
			t.Errorf("%s is %v, want %v, and above 0", query, got, want)
		}
	}
}
