package bottleneck_test

import (
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/validate/bottleneck"
)

func perWorker(busiest, idlest result.WorkerLoad) change {
	return func(r *result.Result) {
		r.PerWorker = &result.PerWorker{Busiest: busiest, Idlest: idlest}
	}
}

// busiestOfSix gives one of six partitions or shards this share of the messages.
func busiestOfSix(share float64) change {
	return func(r *result.Result) { r.PerWorker.Keys = result.Spread{Count: 6, Busiest: share, Sample: 1000} }
}

// inBuffers lets messages wait 1 s in the prefetch, while half of the handlers are idle.
func inBuffers(r *result.Result) { r.Stages.Prefetch, r.Utilization.Handlers = new(1.0), new(0.5) }

// classes gives sms and mail half of the load each. Both are handled at the given rate.
func classes(applied float64) change {
	return func(r *result.Result) {
		r.Classes = map[string]*result.Class{}
		for name, buffered := range map[string]float64{"sms": 2, "mail": 0} {
			r.Classes[name] = &result.Class{
				Rates:  result.ClassRates{Offered: new(50.0), Applied: &applied},
				Stages: &result.Stages{Ready: new(5.0), Prefetch: &buffered, Handler: new(0.01)},
			}
		}
	}
}

func TestFind_workersThatDiffer(t *testing.T) {
	t.Parallel()
	const (
		kafka   = "broker=kafka workers.count=6 workers.concurrency=1 workers.service.mean=20ms "
		sharded = "order.policy=sharded order.shards=6 load.aggregates.versions=2 load.aggregates.open=1 workers.count=6 workers.service.mean=20ms "
		slow    = "workers.service.mean=10ms faults.0.kind=workers.slow faults.0.workers=1 faults.0.factor=5 faults.0.from=0s faults.0.for=10s "
		limited = "load.classes.0.name=sms load.classes.0.rate_limit=12.5 load.classes.1.name=mail "
	)
	oneIsFull := perWorker(result.WorkerLoad{Handlers: 1}, result.WorkerLoad{Handlers: 0.05})
	oneIsSlow := perWorker(result.WorkerLoad{Handlers: 0.9, Handled: 500, Held: 8}, result.WorkerLoad{Handlers: 1, Handled: 150, Held: 48})
	for name, tt := range map[string]struct {
		profile         string
		changes         []change
		want, set, says string
	}{
		"a hot partition": {
			kafka + "load.hot_key_share=0.7", []change{queued(0.25, 0.02), oneIsFull, busiestOfSix(0.75)}, "message-keys", "workers.concurrency=3", "of 6 partitions has 75 %",
		},
		"a hot shard": {sharded + "load.hot_key_share=1", []change{queued(0.25, 0.02), oneIsFull, busiestOfSix(1)}, "message-keys", "", "of 6 shards has 100 %"},
		"a hot shard with a round trip after each message": {
			sharded + "load.hot_key_share=1", []change{queued(0.1, 0.02), perWorker(result.WorkerLoad{Handlers: 0.6}, result.WorkerLoad{}), busiestOfSix(1)}, "message-keys", "", "busy 60 %",
		},
		"a hot key that is light": {kafka + "load.hot_key_share=0.7", []change{queued(0.1, 0.02), perWorker(result.WorkerLoad{Handlers: 0.4}, result.WorkerLoad{}), busiestOfSix(0.75)}, "unclear", "", ""},
		"even shards":             {sharded, []change{queued(1, 0.12), oneIsFull, busiestOfSix(0.18)}, "concurrency", "order.shards=18 workers.count=18", "busy 100 %"},
		"a slow worker":           {slow, []change{inBuffers, oneIsSlow}, "prefetch", "workers.prefetch=10 workers.ack_batch=10", "A slow worker holds 48"},
		"a slow group member":     {slow + "broker=kafka", []change{inBuffers, oneIsSlow}, "concurrency", "", "No other worker can take"},
		"a slow worker among full ones": {
			slow, []change{queued(1, 0.32), oneIsSlow, func(r *result.Result) { r.PerWorker.Busiest.Held = 48 }}, "concurrency", "workers.concurrency=23", "",
		},
		"a worker's own pool": {
			"workers.connections=1 workers.service.mean=320ms workers.service.database=40ms", []change{queued(1, 0.32), poolFull}, "pool", "workers.connections=3", "Each worker has 1.",
		},
		"a class at its limit": {
			limited, []change{queued(0.05, 0.01), classes(25)}, "rate-limit", "topology.queues=[{name: limited, classes: [sms]}, {name: other}]", "keep its limit",
		},
		"a class at its limit, on a broker with one queue": {limited + "broker=sqs", []change{queued(0.05, 0.01), classes(25)}, "rate-limit", "", "a queue of its own"},
		"a class below its limit":                          {limited, []change{queued(0.05, 0.01), classes(5)}, "unclear", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, p := resultOf(tt.changes), profileOf(t, tt.profile)
			b := bottleneck.Find(r, p)
			if set := strings.Join(b.Set, " "); b.Name != tt.want || set != tt.set || !strings.Contains(b.String(), tt.says) {
				t.Errorf("got %q with %q, want %q with %q and the words %q:\n%s", b.Name, set, tt.want, tt.set, tt.says, b)
			}
			checkWithoutEachMeasure(t, r, p)
		})
	}
}

func TestFindForClasses_blamesTheClassThatWaitsForItsLimit(t *testing.T) {
	t.Parallel()
	r := resultOf([]change{queued(0.05, 0.01), classes(25)})
	p := profileOf(t, "load.classes.0.name=sms load.classes.0.rate_limit=12.5 load.classes.1.name=mail")
	r.Bottleneck = bottleneck.Find(r, p)
	bottleneck.FindForClasses(r, p)
	if b := r.Classes["sms"].Bottleneck; b.Name != result.BottleneckRateLimit || len(b.Set) > 0 {
		t.Errorf("the limited class has %+v", b)
	}
	if b := r.Classes["mail"].Bottleneck; b.Name != result.BottleneckOtherClasses || len(b.Set) != 1 || !strings.Contains(b.Evidence, "behind sms") {
		t.Errorf("the other class has %+v", b)
	}
}

func TestFind_namesTheQueueWhoseOwnPoolsAreFull(t *testing.T) {
	t.Parallel()
	r, p := twoQueues(t)
	p.Workers.PoolSize, p.Workers.Connections, *p.Topology.Queues[1].Workers.Concurrency = 0, 1, 4
	few := r.Classes["few"]
	few.Stages.Handler, few.Stages.Pool, few.Stages.Database = new(0.0), new(0.6), new(0.2)
	few.Latency.Service.Mean = 0.8
	r.Utilization.DatabaseWaits = []result.DatabaseWait{}
	if b := bottleneck.Find(r, p); b.Name != result.BottleneckPool || b.Queue != "small" || strings.Join(b.Set, " ") != "workers.connections=3" {
		t.Errorf("the run has %+v", b)
	}
}
