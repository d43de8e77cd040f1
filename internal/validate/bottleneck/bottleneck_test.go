package bottleneck_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/bottleneck"
)

// A change modifies the healthy result.
type change func(r *result.Result)

// healthy is 100 msg/s for 10 s through 16 handlers of 10 ms.
func healthy() *result.Result {
	return &result.Result{
		Environment: result.Environment{Colocated: true, Host: result.Host{CPUs: 4}},
		Messages:    result.Messages{Applied: 1000},
		Caps:        &result.Caps{},
		Rates:       result.Rates{Offered: new(100.0), Confirmed: new(100.0), Applied: new(100.0)},
		Latency: result.Latencies{
			Confirm: &result.Latency{Min: 0.001, P50: 0.002, Mean: 0.002}, Service: &result.Latency{Min: 0.009, Mean: 0.01, P99: 0.02},
		},
		Stages: &result.Stages{Broker: new(0.002), Handler: new(0.008), Database: new(0.002)},
		Utilization: &result.Utilization{
			Handlers: new(0.06), Database: new(0.2), ConfirmWindow: new(0.001), ReadyMean: new(0.0),
			DatabaseRoundTripSeconds: new(0.0001), DatabaseWaits: []result.DatabaseWait{},
		},
	}
}

func finding(code string) change {
	return func(r *result.Result) { r.Findings = append(r.Findings, result.Finding{Code: code}) }
}

// queued completes only half of the load, with the given handler utilisation and attempt duration
// in seconds.
func queued(busy, service float64) change {
	return func(r *result.Result) {
		finding(result.CodeFellBehind)(r)
		r.Rates.Applied, r.Stages.Ready, r.Utilization.ReadyMean = new(50.0), new(5.0), new(250.0)
		r.Utilization.Handlers, r.Utilization.Database = &busy, new(0.002/service)
		r.Latency.Service, r.Stages.Handler = &result.Latency{Min: service, Mean: service, P99: service}, new(service-0.002)
	}
}

// inDatabase spends each attempt entirely in the database, with the given round-trip time in
// seconds.
func inDatabase(roundTrip float64, waits ...result.DatabaseWait) change {
	return func(r *result.Result) {
		r.Stages.Handler, r.Stages.Database = new(0.0), new(r.Latency.Service.Mean)
		r.Utilization.Database, r.Utilization.DatabaseRoundTripSeconds, r.Utilization.DatabaseWaits = new(1.0), &roundTrip, waits
	}
}

var (
	locked  = result.DatabaseWait{Type: "Lock", Event: "tuple", Sessions: 13}
	running = result.DatabaseWait{Type: "CPU", Sessions: 12}
	onWay   = result.DatabaseWait{Type: "Client", Event: "ClientRead", Sessions: 3}
)

func fastestAttempt(seconds float64) change {
	return func(r *result.Result) { r.Latency.Service.Min = seconds }
}

func confirms(fastest, usual float64) change {
	return func(r *result.Result) { r.Latency.Confirm = &result.Latency{Min: fastest, P50: usual, Mean: usual} }
}

func unpublished(r *result.Result) { r.Stages.BeforePublish, r.Rates.Confirmed = new(5.0), new(50.0) }
func windowFull(r *result.Result)  { r.Utilization.ConfirmWindow = new(0.99) }
func blocked(r *result.Result)     { r.Utilization.BrokerBlocked = new(0.5) }
func halfFail(r *result.Result)    { r.Messages.RetriesScheduled = 1000 }

func producerBehind(r *result.Result) {
	finding(result.CodeFellBehind)(r)
	r.Signals.FellBehind = result.BehindProducer
}

func poolFull(r *result.Result) {
	r.Utilization.Pool, r.Utilization.PoolWait, r.Utilization.Database = new(1.0), new(0.875), new(0.125)
}

func poolUsed(share float64) change {
	return func(r *result.Result) { r.Utilization.Pool = &share }
}

func relayed(rowsPerClaim int64) change {
	return func(r *result.Result) {
		r.Publish.Orders, r.Publish.Relay = new(int64(1000)), &result.Relay{Batches: 1000 / rowsPerClaim, Published: 1000}
		r.Utilization.Relay, r.Latency.RelayLag = new(1.0), &result.Latency{Mean: 5}
	}
}

func onWire(prefetch int) change {
	return func(r *result.Result) {
		r.Utilization.Handlers, r.Utilization.Database, r.Stages.Database, r.Stages.Handler = nil, nil, nil, nil
		r.Stages.Unseen = new(r.Latency.Service.Mean)
		r.Service = &result.UserService{Consumers: []result.ServiceConsumer{{Queue: "work", Prefetch: prefetch}}}
	}
}

const (
	farBroker  = "workers.count=1 workers.prefetch=1 network.broker_delay=15ms"
	ownService = "service.command=[app] service.queue=work message.routing_key=work message.body=body.json"
	outage     = "faults.0.kind=postgres.stop faults.0.from=1s faults.0.for=3s"
)

func TestFind(t *testing.T) {
	t.Parallel()
	slowHandlers := queued(1, 0.32)
	lowPrefetch := []change{queued(0.25, 0.005), confirms(0.015, 0.016)}
	saturatedDatabase := []change{slowHandlers, inDatabase(0.0001, running, onWay), fastestAttempt(0.002)}
	for name, tt := range map[string]struct {
		profile string
		changes []change
		want    string // the name, then the candidates
		set     string
		says    string
	}{
		"a healthy run":                 {want: "none", says: "No queue built up: of a mean 12.0 ms, messages spent 67 % in the handler. Handlers are busy 6 % of the time."},
		"busy handlers without a queue": {"", []change{func(r *result.Result) { r.Utilization.Handlers = new(0.9) }}, "none", "", ""},
		"a short wait before slow handlers": {"", []change{func(r *result.Result) {
			r.Utilization.Handlers, r.Stages.Handler, r.Stages.Prefetch = new(0.9), new(8.0), new(0.5)
		}}, "none", "", ""},
		"the round trips of an outbox": {"publish.mode=outbox", []change{relayed(2), func(r *result.Result) {
			r.Stages.BeforePublish, r.Latency.Acceptance = new(0.15), &result.Latency{Min: 0.1}
		}}, "none", "", ""},
		"a few retries with a long delay": {"", []change{func(r *result.Result) {
			r.Messages.RetriesScheduled, r.Stages.RetryDelay = 30, new(1.0)
		}}, "none", "", "99 % in retry delays"},

		"prefetch": {farBroker, lowPrefetch, "prefetch", "workers.prefetch=3", "Handlers are idle 75 % of the time while 250 messages are ready"},
		"prefetch, with no poll of the queue answered": {
			farBroker, append(slices.Clone(lowPrefetch), func(r *result.Result) { r.Utilization.ReadyMean = nil }), "prefetch", "workers.prefetch=3", "250 messages",
		},
		"idle handlers are not too few": {"", []change{queued(0.2, 0.32)}, "unclear", "", ""},
		"shards": {
			"order.policy=sharded load.aggregates.versions=3 topology.strategy=sleep workers.concurrency=1", []change{queued(1, 0.039)},
			"unclear concurrency", "order.shards=6 workers.count=6", "",
		},
		"lost connections": {farBroker, append(slices.Clone(lowPrefetch), finding(result.CodeDisconnected)), "unclear prefetch", "workers.prefetch=3", result.CodeDisconnected},
		"JetStream's limit of unacked messages": {
			farBroker + " broker=jetstream jetstream.max_ack_pending=1", append(slices.Clone(lowPrefetch), unreadCaps), "unclear prefetch", "workers.prefetch=3", "max_ack_pending",
		},
		"handlers that sleep until the retry": {"topology.strategy=sleep", []change{queued(1, 0.01), halfFail, func(r *result.Result) {
			r.Utilization.Retries, r.Stages.RetryDelay = new(0.9), new(2.0)
		}}, "retries", "topology.strategy=ttl-tiers", "sleeping between attempts"},
		"calls beyond the handler's timeout": {"workers.service.mean=1400ms workers.handler_timeout=1s", []change{queued(1, 1), halfFail, func(r *result.Result) {
			r.Errors = &result.Errors{TimedOut: &r.Messages.RetriesScheduled}
		}}, "retries", "workers.handler_timeout=3s", "A call takes 1.40 s on average"},
		"messages that never finished": {"", []change{finding(result.CodeFellBehind), func(r *result.Result) {
			r.Messages.Offered, r.Messages.QueuedAtEnd, r.Messages.Queues = 2000, 1000, []result.QueueAtEnd{{Name: "tier", Role: result.RoleRetry, Messages: 1000}}
		}}, "unclear", "", "never finished: 1,000 in tier (retry)"},
		"idle handlers that no round trip explains": {"", []change{queued(0.03, 0.01)}, "unclear", "", "No measured resource is saturated"},
		"prefetch hides the backlog from a scaler": {
			"workers.count=1 workers.concurrency=1 workers.prefetch=250 workers.scale.most=4 workers.scale.depth=50",
			[]change{queued(1, 0.02), func(r *result.Result) {
				r.Stages.Ready, r.Stages.Prefetch, r.Utilization.ReadyMean = nil, new(4.0), new(0.0)
			}},
			"prefetch", "workers.prefetch=2 workers.ack_batch=2", "ran 1 of 4 workers: it sees 0 ready messages, and not the 200",
		},
		"quick messages behind slow ones": {
			"workers.count=50 workers.concurrency=1 workers.prefetch=10 workers.service.distribution=lognormal workers.service.mean=350ms",
			[]change{func(r *result.Result) {
				r.Utilization.Handlers, r.Stages.Prefetch, r.Stages.Handler, r.Latency.Service.Mean = new(0.7), new(0.8), new(0.35), 0.35
			}},
			"prefetch", "workers.prefetch=1 workers.ack_batch=1", "too high",
		},
		"concurrency":                      {"", []change{slowHandlers}, "concurrency", "workers.concurrency=23", "about 50 attempts/s"},
		"slow handlers that still fill up": {"", []change{queued(0.7, 8)}, "concurrency", "workers.concurrency=572 workers.prefetch=572 workers.connections=25", ""},
		"advice stays in the key's range": {
			"", []change{queued(1, 3600)}, "concurrency", "workers.concurrency=65535 workers.prefetch=65535 workers.connections=25", "",
		},
		"advice raises the next limit too": {"workers.rate_limit=90", []change{slowHandlers}, "concurrency", "workers.rate_limit=143 workers.concurrency=23", ""},
		"the slots of a called service": {
			"workers.service.slots=4 workers.service.mean=80ms", []change{slowHandlers}, "concurrency", "workers.service.slots=12", "4 calls concurrently",
		},
		"an adaptive limit with a low target": {
			"workers.adaptive.enabled=true workers.adaptive.target=10ms", []change{queued(0.06, 0.02), func(r *result.Result) { r.Utilization.Admission = new(0.9) }},
			"concurrency", "workers.adaptive.target=40ms", "adaptive limit",
		},
		"Kafka with fewer partitions than workers": {
			"broker=kafka workers.count=4 workers.concurrency=1 kafka.partitions=1", []change{queued(0.25, 0.02)}, "partitions", "kafka.partitions=4", "busy 100 %",
		},
		"rate limit": {
			"workers.rate_limit=50", []change{queued(0.03, 0.01), func(r *result.Result) { r.Utilization.Admission = new(0.95) }},
			"rate-limit", "workers.rate_limit=143", "",
		},
		"a rate limit that binds for part of the load": {
			"workers.rate_limit=110", []change{queued(0.07, 0.01), func(r *result.Result) { r.Utilization.Admission = new(0.78) }},
			"rate-limit", "workers.rate_limit=143", "handlers wait for it 78 % of the time",
		},
		"a wait for the breaker is neither work nor the rate limit": {
			"workers.rate_limit=1000 workers.breaker.enabled=true", []change{queued(0.7, 0.2), func(r *result.Result) {
				r.Utilization.Admission, r.Signals.BreakerOpenSeconds = new(0.15), new(1.5)
			}},
			"unclear", "", "Handlers are busy 70 % of the time, and wait 15 % of it for a limit or the breaker",
		},
		"busy handlers that also wait a little": {
			"workers.rate_limit=1000", []change{queued(0.9, 0.32), func(r *result.Result) { r.Utilization.Admission = new(0.05) }},
			"concurrency", "workers.concurrency=23", "Handlers are busy 90 % of the time",
		},
		"pool":                        {"workers.pool_size=2 network.database_delay=12ms", []change{slowHandlers, inDatabase(0.012, onWay), poolFull}, "pool", "workers.connections=3", ""},
		"a pool for part of the load": {"workers.pool_size=2 network.database_delay=12ms", []change{slowHandlers, inDatabase(0.012, onWay), poolFull, poolUsed(0.7)}, "pool", "workers.connections=3", ""},
		"a row lock behind the pool":  {"workers.pool_size=14", []change{slowHandlers, inDatabase(0.0001, locked, onWay), poolFull}, "row-lock", "inbox.strategy=batch", ""},
		"a lock held on a round trip": {"network.database_delay=20ms", []change{slowHandlers, inDatabase(0.02, locked, onWay)}, "row-lock", "inbox.strategy=statement", "13 of 16"},
		"a lock after a slow start, on a busy machine": {"network.database_delay=20ms", []change{
			slowHandlers, inDatabase(0.02, locked, onWay), finding("threads-waited"), func(r *result.Result) { r.Rates.Applied = new(10.0) },
		}, "row-lock", "inbox.strategy=statement", ""},
		"distant database": {
			"network.database_delay=100ms", []change{slowHandlers, inDatabase(0.1, onWay)}, "database-distance", "workers.concurrency=9 inbox.strategy=statement", "round trips: each takes 100 ms",
		},
		"a database on this machine is not distant": {
			"", []change{slowHandlers, inDatabase(0.1, onWay), fastestAttempt(0.002)}, "unclear concurrency database", "workers.concurrency=23", "",
		},
		"saturated database": {"", saturatedDatabase, "database", "inbox.strategy=batch", "share this machine's CPUs"},
		"a slow disk is not saturated": {
			"", []change{slowHandlers, inDatabase(0.0001, result.DatabaseWait{Type: "LWLock", Event: "WALWrite", Sessions: 15})}, "concurrency", "workers.concurrency=23", "",
		},
		"slow attempts with few active sessions": {
			"", []change{slowHandlers, inDatabase(0.0001, onWay), fastestAttempt(0.002)}, "unclear concurrency database", "workers.concurrency=23", "",
		},
		"confirm window": {"load.confirm_window=1", []change{unpublished, windowFull, confirms(0.019, 0.02)}, "confirm-window", "load.confirm_window=3", ""},
		"a large window to a distant broker": {
			"", []change{unpublished, windowFull, confirms(9, 10)}, "confirm-window", "load.confirm_window=1429", "",
		},
		"bodies too large for that window": {
			"load.size=1MiB", []change{unpublished, windowFull, confirms(9, 10)}, "confirm-window", "load.confirm_window=1000 load.publishers=2", "",
		},
		"saturated broker": {"", []change{unpublished, windowFull, confirms(0.01, 5)}, "broker", "", "the fastest took 10.0 ms"},
		"flow control":     {"", []change{unpublished, func(r *result.Result) { r.Utilization.BrokerFlow = new(0.9) }}, "broker", "", "flow control"},
		"window or broker": {
			"load.confirm_window=50", []change{unpublished, windowFull, confirms(0.01, 1)}, "unclear confirm-window broker", "load.confirm_window=143", "",
		},
		"alarm": {
			"faults.0.kind=broker.memory-alarm faults.0.from=1s faults.0.for=5s", []change{unpublished, windowFull, blocked}, "broker-alarm", "", "No client setting helps",
		},
		"outbox relay":                {"publish.mode=outbox publish.outbox.batch=2", []change{unpublished, relayed(2)}, "outbox-relay", "publish.outbox.batch=6", ""},
		"a relay with room in claims": {"publish.mode=outbox", []change{unpublished, relayed(2)}, "unclear", "", "in the producer"},
		"a producer that fell behind": {"", []change{unpublished, producerBehind}, "unclear", "", "The producer sent only 50 of 100 msg/s, with its confirm window 0 % full."},
		"an outbox after a pause": {"publish.mode=outbox publish.outbox.batch=2", []change{unpublished, producerBehind, relayed(2), func(r *result.Result) {
			r.Process.GeneratorLagP99Seconds = new(9.0)
		}}, "unclear", "", "The producer sent only 50 of 100 msg/s"},
		"a slow relay is the reason": {"publish.mode=outbox publish.outbox.batch=2", []change{unpublished, producerBehind, relayed(2)}, "outbox-relay", "publish.outbox.batch=6", ""},
		"retries fill the handlers":  {"", []change{queued(1, 0.16), halfFail}, "retries", "workers.concurrency=23", "50 % of the attempts"},
		"retry delays": {
			"topology.tiers=[2s,1m]", []change{halfFail, func(r *result.Result) { r.Stages.RetryDelay = new(2.0) }}, "retries", "topology.tiers=[500ms,15s]", "",
		},
		"a metastable storm": {
			outage, []change{slowHandlers, halfFail, func(r *result.Result) { r.RetryStorm.Outcome = result.StormMetastable }},
			"retries", "retry.tokens.ratio=0.1 retry.tokens.floor=1", "",
		},
		"a full queue hands the wait back": {
			"topology.max_length=100", []change{slowHandlers, unpublished, windowFull, func(r *result.Result) { r.Signals.Nacks = 9 }}, "concurrency", "workers.concurrency=23", "",
		},

		"no stages":        {"", []change{func(r *result.Result) { r.Stages = nil }}, "unclear", "", "has no stages"},
		"no measured load": {"", []change{func(r *result.Result) { r.Rates = result.Rates{} }}, "unclear", "", "ended before"},
		"nothing measured or finished": {"", []change{finding(result.CodeFellBehind), func(r *result.Result) {
			r.Stages, r.Utilization, r.Latency, r.Rates.Applied = &result.Stages{}, &result.Utilization{}, result.Latencies{}, nil
		}}, "unclear", "", "it is unknown where messages waited"},
		"no right to read the statistics": {
			"", []change{slowHandlers, inDatabase(0.0001), func(r *result.Result) { r.Utilization.Unknown = []string{"Permission denied."} }},
			"unclear concurrency row-lock database", "workers.concurrency=23", "Permission denied.",
		},
		"two paths at once": {
			"load.confirm_window=1", []change{slowHandlers, unpublished, windowFull, confirms(0.019, 0.02)},
			"unclear confirm-window concurrency", "load.confirm_window=3 workers.concurrency=23", "",
		},
		"too few handlers even without retries": {"", []change{queued(1, 0.2), halfFail, func(r *result.Result) { r.Rates.Applied = new(40.0) }},
			"unclear concurrency retries", "workers.concurrency=29 workers.connections=25", ""},
		"a longer wait elsewhere": {"", []change{slowHandlers, func(r *result.Result) { r.Stages.BeforePublish = new(9.0) }},
			"unclear concurrency", "workers.concurrency=23", "waited even longer before the queue"},
		"spillway short of CPU": {"", append(slices.Clone(saturatedDatabase), finding("own-cpu")), "unclear database", "inbox.strategy=batch", "short of CPU (own-cpu)"},
		"a busy machine": {"", []change{slowHandlers, func(r *result.Result) { r.Process.OthersShareOfMachine = new(0.8) }},
			"unclear concurrency", "workers.concurrency=23", "Other programs used 80 %"},
		"a busy machine and a planted limit": {farBroker, append(slices.Clone(lowPrefetch), finding("threads-waited")), "prefetch", "workers.prefetch=3", ""},
		"a fault window":                     {outage, []change{slowHandlers}, "unclear concurrency", "", "Bottleneck: fault. The waits include those of the injected postgres.stop."},
		"a fault from which the system recovered": {
			outage, []change{slowHandlers, func(r *result.Result) { r.Findings, r.RetryStorm.Outcome = nil, result.StormRecovered }},
			"unclear concurrency", "", "Bottleneck: fault. The waits follow from the injected postgres.stop. Run without faults to find the limit.",
		},
		"a delay for the whole load": {
			"workers.count=1 workers.prefetch=1 faults.0.kind=network.delay faults.0.from=0s faults.0.for=10s faults.0.delay=15ms", lowPrefetch, "prefetch", "workers.prefetch=3", "",
		},
		"an open breaker": {
			"workers.breaker.enabled=true", []change{queued(0.1, 0.01), func(r *result.Result) { r.Signals.BreakerOpenSeconds = new(5.0) }}, "unclear", "", "open for 5.00 s",
		},
		"a spike":                      {"load.shape.0.kind=spike", []change{func(r *result.Result) { r.Stages.Ready = new(1.0) }}, "unclear", "", "a varying load"},
		"closed load":                  {"load.mode=closed", []change{windowFull, confirms(0.001, 0.01)}, "broker", "", "A closed-loop load always"},
		"closed load, nothing is full": {"load.mode=closed", nil, "unclear", "", ""},
		"a backlog": {"load.backlog=5000 load.rate=0", []change{slowHandlers, func(r *result.Result) { r.Rates.Offered = new(0.0) }},
			"concurrency", "workers.concurrency=16", "a backlog of 5,000"},
		"the confirms of a backlog say nothing of its drain": {
			"load.backlog=5000 load.rate=0 workers.prefetch=200", []change{queued(0.03, 0.01), confirms(0.01, 8)}, "unclear", "", "No measured resource",
		},
		"a backlog that ends early": {"load.backlog=100", []change{func(r *result.Result) { r.Stages.Ready = new(1.0) }}, "unclear", "", "initial backlog"},

		"a service's prefetch":      {ownService, append(slices.Clone(lowPrefetch), onWire(1)), "prefetch", "", "Try a prefetch of 3 in the service."},
		"a service's capacity":      {ownService, []change{slowHandlers, onWire(10)}, "concurrency", "service.count=3", "Its prefetch is 10; the queue holds 250."},
		"a service's row lock":      {ownService, []change{slowHandlers, inDatabase(0, locked), onWire(10)}, "row-lock", "", ""},
		"a service's busy pool":     {ownService, []change{slowHandlers, inDatabase(0, onWay), onWire(10)}, "unclear open-transaction concurrency", "", ""},
		"a service's busy database": {ownService, []change{slowHandlers, inDatabase(0, running), onWire(10)}, "unclear slow-statement database", "", ""},
		"a service's retry delay":   {ownService, []change{halfFail, onWire(10), func(r *result.Result) { r.Stages.RetryDelay = new(2.0) }}, "retries", "", ""},
		"a service's consumer timeout": {ownService, []change{slowHandlers, onWire(10), func(r *result.Result) {
			r.Findings = []result.Finding{{Code: result.CodeConsumerTimeout}}
		}}, "unclear", "", "Lower its prefetch"},
		"a service seen from outside": {ownService, []change{slowHandlers, onWire(0), func(r *result.Result) { r.Stages.Ready = nil }},
			"unclear concurrency prefetch database", "service.count=3", "not observed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, p := resultOf(tt.changes), profileOf(t, tt.profile)
			b := bottleneck.Find(r, p)
			got, set, text := strings.Join(append([]string{b.Name}, b.Candidates...), " "), strings.Join(b.Set, " "), b.String()
			if got != tt.want || set != tt.set || !strings.Contains(text, tt.says) {
				t.Errorf("got %q with %q, want %q with %q and the words %q:\n%s", got, set, tt.want, tt.set, tt.says, text)
			}
			checkWithoutEachMeasure(t, r, p)
			if tt.profile == ownService && strings.Contains(text, "workers.") {
				t.Errorf("a service is advised a key of the workers: %s", text)
			}
		})
	}
}

// checkWithoutEachMeasure sets one measure at a time to null. The result must still be complete.
func checkWithoutEachMeasure(t *testing.T, r *result.Result, p *profile.Profile) {
	t.Helper()
	if r.Stages == nil {
		return
	}
	for _, part := range []any{r.Stages, r.Utilization, &r.Latency, &r.Rates} {
		for field, v := range reflect.ValueOf(part).Elem().Fields() {
			if v.Kind() != reflect.Pointer || v.IsNil() {
				continue
			}
			was := reflect.ValueOf(v.Interface())
			v.SetZero()
			if b := bottleneck.Find(r, p); strings.Contains(b.String(), "NaN") || strings.Contains(b.String(), "Inf") || b.Set == nil || b.Candidates == nil {
				t.Errorf("without %s: %v", field.Name, b)
			}
			v.Set(was)
		}
	}
}

func resultOf(changes []change) *result.Result {
	r := healthy()
	for _, c := range changes {
		c(r)
	}
	if r.Stages != nil {
		total := 0.0
		for _, s := range r.Stages.List() {
			if s.Seconds != nil {
				total += *s.Seconds
			}
		}
		r.Stages.Total = &total
	}
	return r
}

func profileOf(t *testing.T, changes string) *profile.Profile {
	t.Helper()
	var sets []profile.Set
	for text := range strings.FieldsSeq(changes) {
		sets = append(sets, must.Get(profile.ParseSet(text))(t))
	}
	return must.Get(profile.Parse(profile.Source{Data: []byte("name: test\nload: {rate: 100, duration: 10s}")}, sets))(t)
}
