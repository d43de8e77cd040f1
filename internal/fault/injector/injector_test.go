package injector

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/fault"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/storm"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
	"spillway/internal/validate"
	"spillway/workers"
	"spillway/workers/service"
)

// newRunner returns a Runner whose timeline has the given entries.
func of(p *profile.Profile, entries ...fault.Entry) *Runner {
	r := New(Config{Profile: p, Plan: &topology.Plan{}, Messages: ledger.New(nil, 0, 0)})
	r.timeline = fault.NewTimeline(event.NewClock(), 0, entries, nil)
	return r
}

func TestReport_skippedFaultIsInvalidUnlessStopped(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		outcome lifecycle.Facts
		invalid bool
	}{
		"a run to its end":        {lifecycle.Facts{}, true},
		"a run ended by a Ctrl-C": {lifecycle.Facts{Interrupted: true}, false},
		"a run out of time":       {lifecycle.Facts{OutOfTime: true}, false},
	} {
		f := &validate.Findings{}
		of(&profile.Profile{Faults: []profile.Fault{{Kind: profile.FaultWorkersFail}}}).Report(&row.outcome, &result.Result{}, f)
		if found := f.All(); len(found) > 0 != row.invalid || (row.invalid && found[0].Code != "fault-missing") {
			t.Errorf("%s: found %v", name, found)
		}
	}
}

func TestReport_explainsLateFault(t *testing.T) {
	t.Parallel()
	r := of(&profile.Profile{Faults: []profile.Fault{{Kind: profile.FaultMemoryAlarm}}}, fault.Entry{From: time.Nanosecond, Fault: &fault.Repeated{Name: profile.FaultMemoryAlarm}})
	r.Run(t.Context())
	f := &validate.Findings{}
	r.Report(&lifecycle.Facts{}, &result.Result{}, f)
	if found := f.All(); len(found) != 1 || found[0].Code != "fault-missing" || !strings.Contains(found[0].Message(), "broker.memory-alarm was skipped: the load ended") {
		t.Errorf("findings %+v, want one that names the fault and says why", found)
	}
}

func TestReport_explainsIneffectiveFault(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		release := func(context.Context) error { return nil }
		r := of(&profile.Profile{Faults: []profile.Fault{{Kind: profile.FaultRowLock}}})
		r.timeline = fault.NewTimeline(event.NewClock(), time.Minute, []fault.Entry{{For: time.Second, Fault: &fault.HeldFault{
			Name: profile.FaultRowLock, Ping: release, Counters: func() []fault.Evidence { return []fault.Evidence{{Name: "errors"}} },
			Hold: func(context.Context) (func(context.Context) error, error) { return release, nil },
		}}}, func(string, string, bool, time.Duration) {})
		r.Run(t.Context())
		f := &validate.Findings{}
		r.Report(&lifecycle.Facts{}, &result.Result{}, f)
		if found := f.All(); len(found) != 1 || found[0].Code != "fault-without-mark" || !strings.HasSuffix(found[0].Message(), "; check that its target is under load (errors 0)") {
			t.Errorf("findings %+v, want one that says what to look at", found)
		}
	})
}

func TestStorm_peakWithoutFaults(t *testing.T) {
	t.Parallel()
	r := of(&profile.Profile{})
	r.WorkObservers().Retried(event.Retried{At: time.Second})
	polled := r.Meter().Poll(time.Minute).Unsmoothed
	res := &result.Result{}
	r.Report(&lifecycle.Facts{}, res, &validate.Findings{})
	if size := res.RetryStorm.SizePerSecond; size == nil || *size != polled || polled == 0 || res.RetryStorm.PeakReturnsPerSecond != nil {
		t.Errorf("storm = %+v, want the polled peak %v as its size, and no peak of a fault", res.RetryStorm, polled)
	}
	if New(Config{Profile: r.Profile, Plan: r.Plan, Observed: func() result.Observed { return result.SeeAll &^ result.SeeDeliveries }}).Meter() != nil {
		t.Error("a run that sees no deliveries has a meter, so its storm size would be 0 instead of null")
	}
}

func TestStorm_peakPendingRetriesWithoutFaults(t *testing.T) {
	t.Parallel()
	r := of(&profile.Profile{})
	if load, work := r.LoadObservers(), r.WorkObservers(); len(load) > 0 || len(work) != 1 {
		t.Errorf("%d and %d load and work observers, want only the storm meter", len(load), len(work))
	}
	for _, debt := range []int{3, 70, 0} {
		r.ObserveView(ledger.View{RetryDebt: debt})
	}
	res := &result.Result{}
	r.Report(&lifecycle.Facts{}, res, &validate.Findings{})
	if most := res.RetryStorm.DebtMax; most == nil || *most != 70 {
		t.Errorf("%+v, want 70 messages in tiers at most", res.RetryStorm)
	}
}

func TestStorm_isNullWithUnknownDeliveries(t *testing.T) {
	t.Parallel()
	r := of(&profile.Profile{})
	for _, seq := range []int64{0, 0, 1, 1} {
		r.Messages.(*ledger.Ledger).Delivered(event.Delivered{Seq: seq, Attempt: 1})
	}
	if _, s := r.faultsAndWorstStorm(&lifecycle.Facts{}, &result.Result{}); s.Amplification == nil || *s.Amplification != 2 || s.SizePerSecond == nil {
		t.Errorf("%+v, want an amplification of 2, and a size", s)
	}
	r.Observed = func() result.Observed { return result.SeeAll &^ result.SeeDeliveries }
	if _, s := r.faultsAndWorstStorm(&lifecycle.Facts{}, &result.Result{}); s.Amplification != nil || s.SizePerSecond != nil {
		t.Errorf("%+v, want neither amplification nor size", s)
	}
}

func TestStorm_lossIsNotRecovery(t *testing.T) {
	t.Parallel()
	r, o := of(&profile.Profile{}), &lifecycle.Facts{History: lifecycle.NewHistory()}
	for at := range 10 {
		r.storm.Sample(storm.Sample{At: time.Duration(at) * time.Second})
	}
	o.History.Dropped(time.Second, 3*time.Second)
	windows := []storm.Window{{Start: time.Second, End: 3 * time.Second, LoadEnd: 5 * time.Second, RunEnd: 10 * time.Second, Drained: true}}
	for lost, want := range []storm.Stability{storm.Recovered, storm.Undecided} {
		o.Account.Lost = int64(lost)
		if got := r.analyseStorms(o, windows)[0].Outcome; got != want {
			t.Errorf("%d lost: %s, want %s", lost, got, want)
		}
	}
}

func TestSlowCounter_countsAboveBound(t *testing.T) {
	t.Parallel()
	confirms, handlers := &slowCounter{bound: time.Second}, &slowCounter{bound: time.Second}
	s := &slowResponses{confirms: []*slowCounter{confirms}, handlers: []*slowCounter{handlers}}
	for _, took := range []time.Duration{time.Second - 1, time.Second, time.Second + 1, time.Minute} {
		s.Settled(event.Settled{Sent: time.Hour, At: time.Hour + took, Outcome: broker.Confirmed})
		s.Settled(event.Settled{Sent: time.Hour, At: time.Hour + took, Outcome: broker.Unknown}) // not a response, so not a slow one
		s.Handled(event.Handled{Started: time.Hour, Finished: time.Hour + took})
	}
	if c, h := confirms.n.Load(), handlers.n.Load(); c != 2 || h != 2 {
		t.Errorf("%d slow confirms and %d slow handler calls, want 2 each", c, h)
	}
}

// Publishes time out repeatedly, each sooner than minSilence. Those timeouts must not end the
// silence.
func TestResponseGaps_endOnlyOnResponse(t *testing.T) {
	t.Parallel()
	for outcome, want := range map[broker.Outcome]time.Duration{broker.Unknown: 2 * time.Second, broker.Confirmed: 0, broker.Returned: 0, broker.Nacked: 0} {
		var gaps responseGaps
		heard := confirmObserver{responseGaps: &gaps}
		heard.Settled(event.Settled{At: time.Second, Outcome: broker.Confirmed})
		for at := 1200 * time.Millisecond; at < 3*time.Second; at += 200 * time.Millisecond {
			heard.Settled(event.Settled{At: at, Outcome: outcome})
		}
		heard.Settled(event.Settled{At: 3 * time.Second, Outcome: broker.Confirmed})
		if got := gaps.total(3 * time.Second); got != want {
			t.Errorf("%v: silent for %v, want %v", outcome, got, want)
		}
	}
}

// Otherwise a fault that closes one side's connections would never affect the event relays.
func TestConnectionsOf_eventRelaysAreWorkerSide(t *testing.T) {
	t.Parallel()
	for side, want := range map[string]bool{profile.SideProducer: false, profile.SideWorkers: true} {
		if got := slices.Contains(connectionsOf(side), lifecycle.EventsName); got != want {
			t.Errorf("connections of side %s begin with %v", side, connectionsOf(side))
		}
	}
}

func TestUnsupported(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		topology profile.Topology
		strategy string
		fault    profile.Fault
		want     string
	}{
		"a binding of its own":                {profile.Topology{Isolation: "vhost", Declare: "arguments"}, "batch", profile.Fault{Kind: profile.FaultBindingRemoved}, ""},
		"a binding of somebody else's":        {profile.Topology{Isolation: "predeclared", Declare: "none"}, "batch", profile.Fault{Kind: profile.FaultBindingRemoved}, "predeclared"},
		"a policy where there are none":       {profile.Topology{Isolation: "vhost", Declare: "arguments"}, "batch", profile.Fault{Kind: profile.FaultPolicyRemoved}, "arguments"},
		"a full parking lot without a policy": {profile.Topology{Isolation: "vhost", Declare: "arguments"}, "batch", profile.Fault{Kind: profile.FaultParkingUnavailable, By: profile.ByLength}, "arguments"},
		"a parking lot cut off":               {profile.Topology{Isolation: "vhost", Declare: "arguments"}, "batch", profile.Fault{Kind: profile.FaultParkingUnavailable, By: profile.ByBinding}, ""},
		"a policy of its own":                 {profile.Topology{Isolation: "prefix", Declare: "policy"}, "batch", profile.Fault{Kind: profile.FaultPolicyRemoved}, ""},
		"a database that is not there":        {profile.Topology{}, "none", profile.Fault{Kind: profile.FaultRowLock}, "no database"},
		"a network, which is always there":    {profile.Topology{Isolation: "predeclared"}, "none", profile.Fault{Kind: profile.FaultDelay}, ""},
	} {
		got := Unsupported(&profile.Profile{Topology: row.topology, Inbox: profile.Inbox{Strategy: row.strategy}}, row.fault)
		if (got == "") != (row.want == "") || !strings.Contains(got, row.want) {
			t.Errorf("%s: %q, want a word of %q", name, got, row.want)
		}
	}
}

func TestRedelivered_isInformativeWithRequeues(t *testing.T) {
	t.Parallel()
	for strategy, want := range map[string]bool{
		profile.StrategyTTLTiers: false, profile.StrategyMessageTTL: false, profile.StrategyDelayedRetry: true, profile.StrategyRequeue: true, profile.StrategySleep: true,
	} {
		p := &profile.Profile{Topology: profile.Topology{Strategy: strategy}}
		if got := redeliversAnyway(p); got != want {
			t.Errorf("%s: %v, want %v", strategy, got, want)
		}
		if p.Workers.Fail.Dies = 0.1; !redeliversAnyway(p) {
			t.Errorf("%s with handlers that die: redeliveries prove something", strategy)
		}
	}
}

// control is a fake stack that records disruptions. Package stack tests the real ones.
type control struct {
	stack.Control
	calls []string
}

func (c *control) Hold(_ context.Context, service string, d stack.Disruption) (stack.Release, error) {
	c.calls = append(c.calls, service+" "+string(d))
	return func(context.Context) error { c.calls = append(c.calls, "released"); return nil }, nil
}

// healthyDatabase responds to every ping.
type healthyDatabase struct{ Database }

func (healthyDatabase) Ping(context.Context) error { return nil }

// Killing the broker must also wait for minQueueAge.
func TestServerFault_disruptsStack(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]string{
		"postgres.stop": "postgres stopped", "postgres.freeze": "postgres frozen",
		"broker.restart": "rabbitmq stopped", "broker.kill": "rabbitmq killed", "broker.freeze": "rabbitmq frozen",
		"broker.memory-alarm": "rabbitmq memory-alarm", "broker.disk-alarm": "rabbitmq disk-alarm",
	} {
		synctest.Test(t, func(t *testing.T) {
			held, declared := &control{}, time.Now()
			r := New(Config{
				Profile: &profile.Profile{}, Plan: &topology.Plan{}, Control: func(string) stack.Control { return held }, Database: healthyDatabase{}, DeclaredAt: declared,
				Login: func(context.Context) (product, version string, err error) { return "", "", nil },
			})
			f := builders[kind](r, profile.Fault{Kind: kind})
			if err := errors.Join(f.Available(), f.Inject(t.Context()), f.Heal(t.Context())); err != nil {
				t.Errorf("%s: %v", kind, err)
			}
			if f.Kind() != kind || !slices.Equal(held.calls, []string{want, "released"}) {
				t.Errorf("%s: kind %q, calls %v, want %v and its release", kind, f.Kind(), held.calls, want)
			}
			if waited := time.Since(declared) >= minQueueAge; waited != (kind == profile.FaultBrokerKill) {
				t.Errorf("%s came %v after the declaration", kind, time.Since(declared))
			}
			r.Control = func(string) stack.Control { return nil } // given by address
			if err := builders[kind](r, profile.Fault{Kind: kind}).Available(); !errors.Is(err, fault.ErrUnavailable) {
				t.Errorf("%s on an external server: %v", kind, err)
			}
		})
	}
	for _, kind := range profile.FaultKinds() {
		if builders[kind.Name] == nil {
			t.Errorf("fault %s has no builder", kind.Name)
		}
	}
}

// unbound is a broker that takes a second to restore bindings and cannot list them, as without the
// management API.
type unbound struct {
	admin.Breakable
	now, most atomic.Int64 // concurrent faults that have removed the bindings
}

func (b *unbound) Unbind(admin.Target) admin.Disruption {
	return admin.Disruption{
		Ping: func(context.Context) error { return nil },
		Inject: func(context.Context) (func(context.Context) error, error) {
			b.most.Store(max(b.most.Load(), b.now.Add(1)))
			return func(ctx context.Context) error {
				broker.Wait(ctx, time.Second)
				b.now.Add(-1)
				return nil
			}, nil
		},
	}
}

func TestHeal_leavesNextFaultActive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := &unbound{}
		r := New(Config{
			Base: event.NewClock(), Plan: &topology.Plan{}, Messages: ledger.New(nil, 0, 0), Broker: b, FaultChanged: func(string, string, bool, time.Duration) {},
			Profile: &profile.Profile{Load: profile.Load{Duration: time.Minute}, Faults: []profile.Fault{
				{Kind: profile.FaultBindingRemoved, For: time.Second}, {Kind: profile.FaultBindingRemoved, From: time.Second, For: time.Second},
			}},
		})
		must.Do(t, r.Prepare(nil))
		r.Run(t.Context())
		if begun := len(r.timeline.Windows()); begun != 2 || b.most.Load() != 1 {
			t.Errorf("%d faults, and up to %d at once; want two, one after the other", begun, b.most.Load())
		}
	})
}

// handlers records the share of simulated failures.
type handlers struct {
	Workers
	failing float64
}

func (h *handlers) Fail(window service.Shares) func() {
	h.failing = window.Transient
	return func() { h.failing = 0 }
}

func (h *handlers) Hits() workers.Hits { return workers.Hits{OfSome: 1, OfAll: 3} }

func TestWorkersFail_heals(t *testing.T) {
	t.Parallel()
	h := &handlers{}
	f := (&Runner{workers: h}).workersFail(profile.Fault{Kind: profile.FaultWorkersFail, Fail: profile.Fail{Transient: 0.5}})
	if err := errors.Join(f.Available(), f.Inject(t.Context())); err != nil || h.failing != 0.5 {
		t.Errorf("%v of them fail, %v after Inject", h.failing, err)
	}
	if err := f.Heal(t.Context()); err != nil || h.failing != 0 {
		t.Errorf("%v of them fail, %v after Heal", h.failing, err)
	}
	if got := f.Evidence(); !slices.Equal(got, []fault.Evidence{{Name: "simulated_failures", Value: 3}}) {
		t.Errorf("evidence %v", got)
	}
}
