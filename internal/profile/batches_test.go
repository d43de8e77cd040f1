package profile

import (
	"strings"
	"testing"
)

func TestBatches_badInputHasOneProblem(t *testing.T) {
	t.Parallel()
	const batch = "workers: {batch: {size: 10}}\n"
	for rest, want := range map[string]string{
		batch + "inbox: {strategy: batch}":                                          "inbox.strategy: conflicts with workers.batch",
		batch + "effect: {kind: http}":                                              "effect.kind: conflicts with workers.batch",
		"workers: {batch: {size: 9, linger: 2m}}\ntopology: {consumer_timeout: 1m}": "topology.consumer_timeout: conflicts with workers.batch",
		"workers: {batch: {size: 9}, ack: before-commit}":                           "workers.ack: conflicts with workers.batch",
		"workers: {batch: {size: 9}, service: {in_transaction: true}}":              "workers.service.in_transaction: conflicts with workers.batch",
		"workers: {batch: {size: 9}, fail: {dies: 0.1}}":                            "workers.batch.on_failure: all would",
		"workers: {batch: {linger: 1s}}":                                            "workers.batch.linger: has no effect",
		"workers: {service: {in_transaction: true}}\ninbox: {strategy: none}":       "workers.service.in_transaction: needs inbox.strategy transaction",
		"workers: {service: {quota: 5}, processes: 1}":                              "workers.service.quota: cannot be shared",
	} {
		_, err := Parse(withClasses("[]", rest), nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got %v, want only %q", rest, err, want)
		}
	}
}

func TestMaxAttemptRate_withBatchesQuotaAndPool(t *testing.T) {
	t.Parallel()
	for workers, want := range map[string]float64{
		"{concurrency: 1, prefetch: 50, batch: {size: 100, per_message: 1ms}, service: {mean: 200ms}}": 400,
		"{batch: {size: 10}, service: {quota: 5}}":                                                     50,
		"{pool_size: 10, service: {mean: 125ms, in_transaction: true}}":                                80,
	} {
		p, err := Parse(withClasses("[]", "workers: "+workers), nil)
		if err != nil || p.MaxAttemptRate() != want {
			t.Errorf("%s: %v, want %v a second", workers, err, want)
		}
	}
}
