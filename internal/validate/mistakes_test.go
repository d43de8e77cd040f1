package validate_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
	"spillway/internal/validate"
	"spillway/profiles"
)

// mistaken returns the measurements of a run of the built-in profile of a mistake.
func mistaken(name string) *result.Result {
	number := result.Number
	res := &result.Result{Messages: result.Messages{Offered: 600, Confirmed: 600, Applied: 600, ParkedValid: new(int64(0))}}
	m := &res.Messages
	switch name {
	case "dual-write":
		m.Shed = 30
		m.Confirmed = 570
		res.Publish.OrdersWithoutEvent = new(int64(30))
	case "requeue-loop":
		m.Parked = 140
		m.ParkedValid = new(int64(140))
		m.ParkedByReason = map[string]int64{"delivery-limit": 140}
		m.RetriesPerMessage = map[string]int64{"0": 450, "3": 10, "9": 140}
		res.Faults = []result.Fault{{Kind: profile.FaultWorkersFail, StartSeconds: 2, EndSeconds: 5}}
	case "sleep-in-handler":
		res.Latency.Sojourn = &result.Latency{P50: 3.7}
		res.Stages = &result.Stages{Ready: number(2), Prefetch: number(1.8), Database: number(0.005), RetryDelay: number(0.18)}
		res.Utilization = &result.Utilization{Handlers: number(0.96), Retries: number(0.97)}
	case "message-ttl":
		m.RetriesPerMessage = map[string]int64{"0": 480, "1": 95, "2": 25}
		res.Latency.DelayError = &result.Latency{Count: 145, Mean: 1.5, P90: 2.5}
		res.Utilization = &result.Utilization{ReadyMean: number(0.5)}
	}
	return res
}

// concluded judges such a run with other settings, and after a change of its measurements.
func concluded(t *testing.T, name, settings string, change func(*result.Result)) *result.Result {
	t.Helper()
	var sets []profile.Set
	for text := range strings.FieldsSeq(settings) {
		sets = append(sets, must.Get(profile.ParseSet(text))(t))
	}
	p := must.Get(profile.Parse(must.Get(profiles.Get(name))(t), sets))(t)
	res := mistaken(name)
	res.Profile = must.Get(json.Marshal(p))(t)
	if change != nil {
		change(res)
	}
	f := new(validate.Findings)
	if res.Messages.Lost > 0 {
		f.Broken(result.CodeLost, "lost")
	}
	f.Warn(result.CodeNotDrained, "an earlier warning")
	f.Conclude(res, p, false, false)
	return res
}

func TestMistakes_leadTheAnswer(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]struct {
		what, fix, set string
		problems       int
	}{
		"dual-write":       {"30 orders have no event", "write the event to an outbox in the transaction of the order", "publish.mode=outbox", 1},
		"requeue-loop":     {"a requeue loop parked 140 valid messages", "retry after a delay", "topology.strategy=ttl-tiers", 1},
		"sleep-in-handler": {"messages waited 3.80 s on average behind sleeping handlers", "let retries wait in the broker", "topology.strategy=ttl-tiers", 2},
		"message-ttl":      {"per-message TTL made retries 2.50 s late (p90)", "give each delay its own queue", "topology.strategy=ttl-tiers", 2},
	} {
		res := concluded(t, name, "", nil)
		dir := t.TempDir()
		must.Do(t, result.Write(dir, res.Clone()))
		stored := must.Get(upgrade.ReadResult(dir))(t)
		problems := describe.Problems(res)
		if res.Run.ExitCode != result.ExitMissed || len(problems) != want.problems || problems[0].What != want.what || problems[0].Fix != want.fix {
			t.Errorf("%s: exit code %d, problems %q", name, res.Run.ExitCode, problems)
		}
		if !slices.Equal(describe.Problems(stored), problems) {
			t.Errorf("%s: the stored result has %q", name, describe.Problems(stored))
		}
		if !slices.Equal(res.Bottleneck.Set, []string{want.set}) {
			t.Errorf("%s: the bottleneck advises %q", name, res.Bottleneck.Set)
		}
	}
}

func TestMistakes_needTheirHarm(t *testing.T) {
	t.Parallel()
	retried := func(retries string, messages int64) func(*result.Result) {
		return func(r *result.Result) {
			r.Messages.Parked = 0
			r.Messages.ParkedValid = new(int64(0))
			r.Messages.ParkedByReason = nil
			r.Messages.RetriesPerMessage = map[string]int64{retries: messages}
		}
	}
	exhausted := func(reason string) func(*result.Result) {
		return func(r *result.Result) { r.Messages.ParkedByReason = map[string]int64{reason: 140} }
	}
	for name, row := range map[string]struct {
		profile, settings string
		change            func(*result.Result)
		severity          result.Severity // "" if there is no diagnosis
		want              string
	}{
		"a dual write without a crash": {"dual-write", "", func(r *result.Result) { r.Publish.OrdersWithoutEvent = new(int64(0)) }, "", ""},
		"events that may have arrived": {"dual-write", "", func(r *result.Result) { r.Messages.Unknown = 30 }, "", ""},
		"some that may have arrived":   {"dual-write", "", func(r *result.Result) { r.Messages.Unknown = 2 }, result.Error, "30 orders have no confirmed event"},
		"an incomplete audit":          {"dual-write", "", func(r *result.Result) { r.Messages.NotAudited = 1 }, "", ""},
		"an outbox":                    {"dual-write", "publish.mode=outbox", nil, "", ""},
		"shedding is allowed":          {"dual-write", "expect.shed=any expect.confirmed_shortage=any", nil, result.Warning, "30 orders have no event"},
		"a loss is more important":     {"dual-write", "", func(r *result.Result) { r.Messages.Lost = 1 }, result.Warning, "30 orders have no event"},
		"publishing first": {"dual-write", "publish.mode=publish-first", func(r *result.Result) { r.Publish.EventsWithoutOrder = new(int64(1)) },
			result.Warning, "1 event has no order"},

		"parking is allowed":          {"requeue-loop", "expect.parked=any", nil, result.Warning, "a requeue loop parked 140"},
		"a threshold that wants harm": {"requeue-loop", "expect.parked=any thresholds=[messages.parked>500]", nil, result.Warning, "a requeue loop parked 140"},
		"a few immediate retries":     {"requeue-loop", "", retried("4", 100), "", ""},
		"a loop without a limit":      {"requeue-loop", "topology.delivery_limit=-1", retried("64", 100), result.Warning, "retried 100 messages at least 10 times"},
		"random failures":             {"requeue-loop", "faults=[] workers.fail.transient=0.5 retry.attempts=3", exhausted("attempts-exhausted"), "", ""},
		"handlers that crash":         {"requeue-loop", "workers.fail.dies=0.2", func(r *result.Result) { r.Messages.RetriesPerMessage = nil }, "", ""},
		"a single attempt":            {"requeue-loop", "retry.attempts=1", exhausted("attempts-exhausted"), "", ""},
		"the broker delays":           {"requeue-loop", "topology.strategy=delayed-retry", nil, "", ""},
		"the broker delays no nack": {"requeue-loop", "topology.strategy=delayed-retry topology.delayed_retry_type=failed topology.return_by=nack", nil,
			result.Error, "=ttl-tiers topology.return_by=reject topology.delayed_retry_type=all"},
		"delays that end before the fault": {"requeue-loop", "topology.tiers=[200ms] topology.jitter=false", exhausted("unknown-exhausted"),
			result.Error, "=ttl-tiers retry.attempts=20 retry.unknown_attempts=20"},
		"a share group": {"requeue-loop", "broker=kafka kafka.group=share", nil, result.Error, "=ttl-tiers kafka.group=consumer"},

		"sleeps with idle handlers": {"sleep-in-handler", "", func(r *result.Result) { r.Utilization.Handlers = result.Number(0.6) }, "", ""},
		"handlers full of work":     {"sleep-in-handler", "", func(r *result.Result) { r.Utilization.Retries = result.Number(0.2) }, "", ""},
		"slow failures":             {"sleep-in-handler", "", func(r *result.Result) { r.Stages.Handler = result.Number(1) }, "", ""},
		"waits of an outage":        {"sleep-in-handler", `faults=[{"kind":"postgres.stop","from":"1s","for":"4s"}]`, nil, "", ""},
		"sleeps that keep an order": {"sleep-in-handler", "order.policy=sharded order.shards=2 load.aggregates.versions=5 workers.concurrency=1", nil, "", ""},

		"one delay for all":        {"message-ttl", "topology.tiers=[3s]", nil, "", ""},
		"only the first delay":     {"message-ttl", "", func(r *result.Result) { r.Messages.RetriesPerMessage = map[string]int64{"1": 9} }, "", ""},
		"retries on time":          {"message-ttl", "", func(r *result.Result) { r.Latency.DelayError.P90 = 0.1 }, "", ""},
		"late in the work queue":   {"message-ttl", "", func(r *result.Result) { r.Utilization.ReadyMean = result.Number(100) }, "", ""},
		"late in a broker restart": {"message-ttl", `faults=[{"kind":"broker.restart","from":"1s","for":"2s"}]`, nil, "", ""},
	} {
		res := concluded(t, row.profile, row.settings, row.change)
		var got result.Finding
		if all := resulttest.Diagnoses(res); len(all) > 0 {
			got = all[0]
		}
		if got.Severity != row.severity || !strings.Contains(got.Message()+res.Bottleneck.Advice, row.want) {
			t.Errorf("%s: %s %q, want %s %q", name, got.Severity, got.Message(), row.severity, row.want)
		}
		if first := slices.IndexFunc(res.Findings, func(f result.Finding) bool { return f.Severity == result.Warning }); got.Severity == result.Warning && res.Findings[first] != got {
			t.Errorf("%s: the first warning is %q", name, res.Findings[first].Message())
		}
	}
}

func TestMistakes_requeueLoopCountsEachMessageOnce(t *testing.T) {
	t.Parallel()
	for name, redrive := range map[string]*result.Redrive{"parked": nil, "redriven": {Parked: 170, Moved: 170, Duplicates: 30}} {
		res := concluded(t, "requeue-loop", "", func(r *result.Result) {
			r.Messages.ParkedByReason = map[string]int64{"delivery-limit": 170}
			r.Messages.RetriesPerMessage = map[string]int64{"7": 20, "9": 130}
			if r.Redrive = redrive; redrive != nil {
				r.Messages.Parked = 0
				r.Messages.ParkedValid = new(int64(0))
			}
		})
		loop, _ := res.Finding(result.CodeRequeueLoop)
		if why := describe.ParkedProblem(res).Why; loop.What != "a requeue loop parked 140 valid messages" || !strings.HasPrefix(why, "140 reached") {
			t.Errorf("%s: %q beside %q", name, loop.What, why)
		}
	}
}

func TestMistakes_requeueLoopNeedsNoHigherLimit(t *testing.T) {
	t.Parallel()
	res := concluded(t, "requeue-loop", "expect.parked=any", nil)
	if fix := describe.ParkedProblem(res).Fix; res.Verdict != result.Pass || fix != "retry after a delay" {
		t.Errorf("%s, with the fix %q", res.Verdict, fix)
	}
	if text := describe.Parked(res); !strings.HasSuffix(text, "before retry.attempts 10") {
		t.Errorf("%q repeats the fix of the diagnosis", text)
	}
	if loops := concluded(t, "requeue-loop", "", nil).Checks.Named(result.CheckLoops); loops.Status != result.CheckFail {
		t.Errorf("the check of loops is %s", loops.Status)
	}
}

func TestMistakes_judgeFailuresByClass(t *testing.T) {
	t.Parallel()
	const classes = `load.classes=[{"name":"good","share":49},{"name":"poison","fail":{"transient":1}}] topology.delivery_limit=-1 `
	withPoison := func(retries int64) func(*result.Result) {
		return func(r *result.Result) {
			r.Classes = map[string]*result.Class{
				"good":   {Messages: result.ClassMessages{Offered: new(int64(588))}},
				"poison": {Messages: result.ClassMessages{Offered: new(int64(12)), RetriesScheduled: new(12 * retries), Parked: new(int64(12))}},
			}
		}
	}

	endless := concluded(t, "requeue-loop", classes+"retry.attempts=1000", withPoison(200))
	if loop, _ := endless.Finding(result.CodeRequeueLoop); !strings.Contains(loop.What, "12 messages of poison") || !slices.Equal(endless.Bottleneck.Set, []string{"retry.attempts=4"}) {
		t.Errorf("%q is mended by %q", loop.What, endless.Bottleneck.Set)
	}

	inOutage := concluded(t, "requeue-loop", classes+"retry.attempts=10", func(r *result.Result) {
		withPoison(9)(r)
		r.Messages.ParkedByReason = map[string]int64{"attempts-exhausted": 140}
	})
	if loop, _ := inOutage.Finding(result.CodeRequeueLoop); !strings.Contains(loop.What, "parked 140") {
		t.Errorf("a class that always fails hides the loop of the others: %q", loop.What)
	}

	limited := concluded(t, "requeue-loop", classes+"retry.attempts=4", func(r *result.Result) {
		withPoison(3)(r)
		r.Messages = result.Messages{Offered: 600, Confirmed: 600, Applied: 588, Parked: 12, ParkedValid: new(int64(12))}
		r.Messages.ParkedByReason = map[string]int64{"attempts-exhausted": 12}
		r.Messages.RetriesPerMessage = map[string]int64{"0": 588, "3": 12}
	})
	if fix := describe.ParkedProblem(limited).Fix; limited.HasKnownMistake() || fix != "no retry helps poison, whose calls always fail" {
		t.Errorf("with a limit: %+v, and the fix %q", limited.Findings, fix)
	}
}

func TestMistakes_consumerTimeoutIsMendedWhereTheTimeWent(t *testing.T) {
	t.Parallel()
	const timeout = "faults=[] topology.strategy=ttl-tiers topology.consumer_timeout=5s "
	for name, row := range map[string]struct {
		settings  string
		oldest    float64
		fix, sets string
	}{
		"in a buffer":    {timeout, 16, "take fewer messages", ""},
		"in one call":    {timeout + "workers.service.mean=6s workers.handler_timeout=1m", 16, "more time", "topology.consumer_timeout=13s"},
		"none was older": {timeout, 4, "", ""},
	} {
		res := concluded(t, "requeue-loop", row.settings, func(r *result.Result) {
			r.Messages = result.Messages{Offered: 600, Confirmed: 600, Applied: 600, Redelivered: 400, ParkedValid: new(int64(0))}
			r.Signals.ConsumerCancels = 5
			r.OldestAge.Unsettled = &result.Age{Max: row.oldest}
		})
		f, found := res.Finding(result.CodeConsumerTimeout)
		if found != (row.fix != "") || !strings.Contains(f.Fix, row.fix) || strings.Join(res.Bottleneck.Set, " ") != row.sets {
			t.Errorf("%s: %q, with %q", name, f.Fix, res.Bottleneck.Set)
		}
	}
}
