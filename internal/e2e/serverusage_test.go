//go:build linux && servers

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestServerUsage_isReportedOnlyForARunAlone(t *testing.T) {
	t.Parallel()
	env := takeStack(t).env()
	alone := runProfile(t, call{args: short("-z", "3s", "--set", "thresholds=[utilization.broker_memory_peak_bytes<8GB]"), env: env}, 0)
	u := alone.Utilization
	checkBrokerUsage(t, u)
	if cores := result.OrZero(u.DatabaseCPUCores); cores <= 0 {
		t.Errorf("the database used %v cores", cores)
	}
	if resident, own := *u.BrokerResidentPeakBytes, *u.BrokerMemoryPeakBytes; resident < own/2 || resident > 20*own {
		t.Errorf("resident size of %v bytes, but RabbitMQ reports %v", resident, own)
	}
	series := must.Get(result.ReadSeries(alone.dir))(t)
	for _, column := range []string{"broker_cpu_cores", "database_cpu_cores", "broker_resident_bytes"} {
		if !slices.ContainsFunc(series.Numbers[column], func(x float64) bool { return x > 0 }) {
			t.Errorf("%s is %v", column, series.Numbers[column])
		}
	}

	dir := filepath.Join(t.TempDir(), "out")
	first := start(t, call{args: short("-z", endless, "-o", dir), env: env})
	first.awaitSecond(1)
	second := runProfile(t, call{args: short(), env: env}, 0)
	first.signal(syscall.SIGINT)
	for _, r := range []run{second, readRun(t, first.wait(), dir, result.ExitInterrupted)} {
		u := r.Utilization
		if u.BrokerCPUCores != nil || u.DatabaseCPUCores != nil || u.BrokerResidentPeakBytes != nil || !strings.Contains(r.stdout, "another run shared them") {
			t.Errorf("a run that shared the servers reports %+v\n%s", u, r.stdout)
		}
	}
}

func checkBrokerUsage(t *testing.T, u *result.Utilization) {
	t.Helper()
	const smallestBroker = 5 << 20
	if result.OrZero(u.BrokerCPUCores) <= 0 || result.OrZero(u.BrokerResidentStartBytes) < smallestBroker || *u.BrokerResidentPeakBytes < *u.BrokerResidentStartBytes {
		t.Fatalf("the broker's usage is %+v", u)
	}
}

func TestServerUsage_isNullForServersGivenByAddress(t *testing.T) {
	t.Parallel()
	u := runProfile(t, sharedServers(t).call(short()...), 0).Utilization
	if u.BrokerCPUCores != nil || u.DatabaseCPUCores != nil || u.BrokerResidentPeakBytes != nil || u.BrokerMemoryPeakBytes != nil {
		t.Errorf("%+v", u)
	}
}
