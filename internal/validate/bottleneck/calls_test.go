package bottleneck_test

import (
	"fmt"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/bottleneck"
)

// busyRun returns a run of 100 msg/s, of which busy handlers apply some, in calls of that many seconds.
func busyRun(applied, call float64) *result.Result {
	r := &result.Result{
		Rates:       result.Rates{Offered: new(100.0), Confirmed: new(100.0), Applied: &applied},
		Latency:     result.Latencies{Service: &result.Latency{Mean: call, Min: call}, Confirm: &result.Latency{Mean: 0.001, P50: 0.001}},
		Utilization: &result.Utilization{Handlers: new(0.95), ReadyMean: new(5 * (100 - applied))},
		Stages:      &result.Stages{Total: new(1.0), Ready: new((100 - applied) / 20), Prefetch: new(call / 2), Handler: &call},
	}
	if applied < 100 {
		r.Findings = []result.Finding{{Code: result.CodeFellBehind}}
	}
	return r
}

func withBatches(r *result.Result, mean float64) *result.Result {
	r.Batches = &result.Batches{MeanSize: &mean, ByClass: []result.BatchCount{{Calls: 1, Attempts: mean}}}
	return r
}

func TestFind_batchesQuotaAndTransaction(t *testing.T) {
	t.Parallel()
	withQuota := func(refused int64) *result.Result {
		r := busyRun(50, 0.1)
		r.Quota = &result.Quota{Calls: 1000, Refused: refused}
		return r
	}
	inbox := busyRun(64, 0.25)
	inbox.Inbox.RowsPerCommit, inbox.Utilization.PoolWait = new(16.0), new(0.98)
	locked := busyRun(50, 0.32)
	locked.Utilization.Database, locked.Utilization.DatabaseWaits = new(1.0), []result.DatabaseWait{{Type: "Lock", Event: "transactionid", Sessions: 15}}
	for _, c := range []struct {
		settings             string
		run                  *result.Result
		name, set, statement string
	}{
		{"workers: {concurrency: 1, prefetch: 5, batch: {size: 100}}", withBatches(busyRun(50, 0.2), 5), "small-batches", "[workers.prefetch=100]", "one of 100 would fill them"},
		{"workers: {concurrency: 1, prefetch: 100, batch: {size: 100}}", withBatches(busyRun(100, 0.4), 20), "none", "[]", "20 of 100 messages: the rate keeps them small"},
		{"workers: {concurrency: 1, batch: {size: 5}}", withBatches(busyRun(50, 0.2), 5), "concurrency", "[workers.concurrency=3]", "about 50 attempts/s"},
		{"inbox: {strategy: batch, batch: {size: 64, linger: 250ms}}", inbox, "small-batches", "[workers.concurrency=32]", "concurrency of 32 would fill them"},
		{"workers: {service: {quota: 60}}", withQuota(0), "quota", "[workers.rate_limit=60]", "the load needs 100"},
		{"workers: {service: {quota: 120}}", withQuota(300), "quota", "[workers.rate_limit=120]", "refused 30 %"},
		{"workers: {service: {quota: 50}, rate_limit: 50}", withQuota(0), "quota", "[]", "accepts 50 calls/s"},
		{"workers: {service: {mean: 20ms, in_transaction: true}}", locked, "row-lock", "[workers.service.in_transaction=false]", "inside the transaction"},
	} {
		p := must.Get(profile.Parse(profile.Source{Data: []byte("name: a\nload: {rate: 100, duration: 10s}\n" + c.settings)}, nil))(t)
		if b := bottleneck.Find(c.run, p); b.Name != c.name || fmt.Sprint(b.Set) != c.set || !strings.Contains(b.Evidence, c.statement) {
			t.Errorf("%s: %v %v", c.settings, b, b.Set)
		}
	}
}
