package drill

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/trial"
)

// usersProfile has many settings that a drill must not inherit.
var usersProfile = profile.Source{Name: "spillway.yaml", Data: []byte(`name: inventory
load: {rate: 3000, duration: 1h, warmup: 1m, shape: [{kind: ramp}], catch_up: shed}
publish: {replay: {share: 0.5}}
message: {exchange: orders, body: order.json}
service:
  command: [./inventory]
  env: {DB: "{{ jdbc }}", API: "{{dependency}}"}
  queue: work
  done: {sql: s, effects: e}
setup: {definitions: d.json}
faults: [{kind: service.freeze, from: 10m, for: 1m}]
thresholds: [latency_seconds.confirm.p99<1ms]
expect: {lost: 5, parked: 3}
`)}

func parseSets(t *testing.T, texts []string) (sets []profile.Set) {
	t.Helper()
	for _, text := range texts {
		sets = append(sets, must.Get(profile.ParseSet(text))(t))
	}
	return sets
}

// testSuite is a suite, with the changes to usersProfile that it was built from.
type testSuite struct {
	*Suite
	changes []profile.Set
}

func newSuite(t *testing.T, changes ...string) testSuite {
	t.Helper()
	sets := parseSets(t, changes)
	return testSuite{&Suite{Profile: must.Get(profile.Parse(usersProfile, sets))(t), OwnBroker: true, OwnDatabase: true, DefaultDrain: true}, sets}
}

func serviceDrill(name string) *ServiceDrill {
	all := ServiceDrills()
	return &all[slices.IndexFunc(all, func(d ServiceDrill) bool { return d.Name == name })]
}

func (s testSuite) derive(t *testing.T, name string) (p *profile.Profile, skip string) {
	t.Helper()
	sets, skip := s.Settings(serviceDrill(name))
	if skip != "" {
		return nil, skip
	}
	return must.Get(profile.Parse(usersProfile, slices.Concat(s.changes, sets)))(t), ""
}

// skipped returns the names of the drills that are skipped with a text in their reason.
func (s testSuite) skipped(text string) (names []string) {
	for _, d := range ServiceDrills() {
		if _, skip := s.Settings(&d); strings.Contains(skip, text) {
			names = append(names, d.Name)
		}
	}
	return names
}

func TestSuite_replacesLoadFaultsAndThresholds(t *testing.T) {
	t.Parallel()
	for rate, fewest := range map[string]float64{"3000": 100, "2": 20} {
		s := newSuite(t, "load.rate="+rate)
		for _, d := range ServiceDrills() {
			p, skip := s.derive(t, d.Name)
			if (skip != "") != (d.Name == "reordering") {
				t.Fatalf("%s: skip is %q", d.Name, skip)
			}
			if p == nil {
				continue
			}
			if l := p.Load; l.Rate > 50 || l.Rate*l.Duration.Seconds() < fewest || (l.Duration > 10*time.Second && !d.UntilHealed) || l.Warmup != 0 || len(l.Shape) > 0 || l.CatchUp == "shed" {
				t.Errorf("%s: load %+v", d.Name, l)
			}
			frozen := slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return f.Kind == profile.FaultServiceFreeze })
			if frozen || len(p.Thresholds) > 0 || p.Expect.Lost != s.Profile.Expect.Lost || p.Expect.Parked != nil || !p.Expect.BusyMachine {
				t.Errorf("%s: faults %+v, thresholds %v, expect %+v", d.Name, p.Faults, p.Thresholds, p.Expect)
			}
			if len(p.Load.Bad) > 0 != trial.Poisons(d.Name) || p.Publish.Replay.Share > 0 != (d.Name == "duplicate-delivery") {
				t.Errorf("%s: bad %v, replay %v", d.Name, p.Load.Bad, p.Publish.Replay)
			}
			if backlog := p.Load.Rate * p.Load.Duration.Seconds() / s.Profile.Load.Rate; p.Drain.Timeout.Seconds() < backlog {
				t.Errorf("%s: drain of %v for a backlog of %v s", d.Name, p.Drain.Timeout, backlog)
			}
		}
	}
}

func TestSuite_skipsOnlyDrillsThatDoNotApply(t *testing.T) {
	t.Parallel()
	const atCommits = "crash-after-commit lost-commit-response serialization-failure deadlock "
	running := []string{"service={queue: work, done: {sql: s, effects: e}}", "setup={}", "faults=[]", "topology.isolation=predeclared"}
	for reason, row := range map[string]struct {
		changes []string
		want    string
	}{
		"service.done.effects": {[]string{"service.done={sql: s}"}, ""},
		"service.done.sql":     {[]string{"service.done={}"}, ""},
		"service.observe":      {[]string{"service.observe=outside"}, "lost-ack-after-retry retry-queue-unavailable parking-unavailable"},
		"the run's database":   {[]string{`service.env.DB={{env "postgres"}}`}, atCommits + "database-outage lost-ack-after-retry retry-queue-unavailable"},
		"already running": {running, "crash-before-ack " + atCommits + "lost-response poison-message database-outage dependency-outage broker-restart rolling-restart lost-ack-after-retry " +
			"retry-queue-unavailable parking-unavailable"},
	} {
		if got := strings.Join(newSuite(t, row.changes...).skipped(reason), " "); got != row.want {
			t.Errorf("skipped for %q: %s, want %s", reason, got, row.want)
		}
	}
}

// A drill with an invalid profile is inconclusive, so no service on that broker could pass the suite.
func TestSuite_derivesValidProfilesOnEveryBroker(t *testing.T) {
	t.Parallel()
	for broker, wantSkipped := range map[string]bool{"rabbitmq": false, "jetstream": false, "kafka": false, "sqs": true} {
		for _, done := range []string{"{}", "{sql: s}", "{sql: s, effects: e, versions: v}"} {
			changes := []string{"broker=" + broker, "service.done=" + done}
			if broker != "rabbitmq" {
				changes = append(changes, "message={body: order.json}", "setup={}", "faults=[]")
			}
			s := newSuite(t, changes...)
			for _, s.OwnDatabase = range []bool{true, false} {
				for _, d := range ServiceDrills() {
					if _, skip := s.derive(t, d.Name); d.Name == "broker-restart" && (skip != "") != wantSkipped {
						t.Errorf("%s on %s: skip is %q", d.Name, broker, skip)
					}
				}
			}
		}
	}
}

func TestSuite_doesNotStopGivenServers(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	s.OwnBroker, s.OwnDatabase = false, false
	if got := s.skipped("--uri"); !slices.Equal(got, []string{"broker-restart"}) {
		t.Errorf("skipped %v", got)
	}
}

func TestSuite_poisonUsesProfileKinds(t *testing.T) {
	t.Parallel()
	p, _ := newSuite(t, "load.bad=[{kind: missing-field, field: /sku, share: 0.0001}]").derive(t, trial.PoisonMessage)
	if want := []profile.Bad{{Kind: "missing-field", Field: "/sku", Share: poisonShare}}; !slices.Equal(p.Load.Bad, want) {
		t.Errorf("load.bad is %v, want %v", p.Load.Bad, want)
	}
}

func published(routes ...result.ServicePublishes) *result.Result {
	return &result.Result{Observed: result.SeeAll, Service: &result.UserService{Observed: result.ObservedWire, Publishes: routes}}
}

func TestSuite_usesEarlierResults(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	events := result.ServicePublishes{Exchange: "events", RoutingKey: "done", Published: 200}
	steady := published(events)
	steady.Phases = []result.Phase{{EndSeconds: 5}}
	s.Record(&Result{Name: trial.SteadyLoad, Status: Pass, Seconds: 25}, steady)
	s.Record(&Result{Name: trial.PoisonMessage}, published())
	parkedOnly := published(events, result.ServicePublishes{Exchange: "errors", Published: 7})
	parkedOnly.Messages.Parked = 7
	s.Record(&Result{Name: trial.DatabaseOutage}, parkedOnly)
	if retries, parking := s.skipped("no retries"), s.skipped("parked no"); len(retries) != 2 || len(parking) != 1 {
		t.Errorf("skipped %v and %v", retries, parking)
	}

	poisoned := published()
	poisoned.Messages = result.Messages{Parked: 9, Queues: []result.QueueAtEnd{{Name: "dead", Role: result.RoleParking, Messages: 9}}}
	s.Record(&Result{Name: trial.PoisonMessage}, poisoned)
	s.Record(&Result{Name: trial.DatabaseOutage}, published(events, result.ServicePublishes{RoutingKey: "work.DQ", Published: 9},
		result.ServicePublishes{RoutingKey: "work", Published: 9}, result.ServicePublishes{RoutingKey: "dead", Published: 1}))
	if p, _ := s.derive(t, "retry-queue-unavailable"); !slices.Equal(p.Service.Retry, []string{"work.DQ"}) {
		t.Errorf("service.retry is %v", p.Service.Retry)
	}
	if p, _ := s.derive(t, "parking-unavailable"); p.Service.Parking != "dead" || p.Drain.Timeout != 70*time.Second {
		t.Errorf("service.parking is %q, and the drain has %v for a service that starts in 20 s", p.Service.Parking, p.Drain.Timeout)
	}
}

func TestSuite_warmsUpBeforeFaults(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	for slowest, want := range map[float64]time.Duration{0.9: 0, 4.2: 4 * time.Second, 60: maxWarmup} {
		s.Record(&Result{Name: trial.SteadyLoad, Status: Pass}, &result.Result{Latency: result.Latencies{Sojourn: &result.Latency{Max: slowest}}})
		outage, _ := s.derive(t, trial.DatabaseOutage)
		poison, _ := s.derive(t, trial.PoisonMessage)
		if outage.Load.Warmup != want || poison.Load.Warmup != 0 {
			t.Errorf("slowest message %v s: warm-up of %v with a fault and %v without, want %v and 0", slowest, outage.Load.Warmup, poison.Load.Warmup, want)
		}
	}
}

func TestSuite_sendsSlowServiceFewerMessages(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		rate          string
		steady        *result.Latency // of 120 messages
		poison, crash float64         // rates
		invalid       float64
	}{
		"slow by its profile":   {"1", nil, 5, 1, 0.3},
		"slow by its latency":   {"30", &result.Latency{P50: 30, Max: 56}, 5, 2, 0.3},
		"a cold start":          {"30", &result.Latency{P50: 2, Max: 5}, 30, 30, poisonShare},
		"fast, and little used": {"1", &result.Latency{P50: 0.002, Max: 0.1}, 30, 30, poisonShare},
	} {
		s := newSuite(t, "load.rate="+row.rate)
		s.Record(&Result{Name: trial.SteadyLoad, Status: Pass}, &result.Result{Messages: result.Messages{Offered: 120}, Latency: result.Latencies{Sojourn: row.steady}})
		poison, _ := s.derive(t, trial.PoisonMessage)
		crash, _ := s.derive(t, "crash-before-ack")
		if poison.Load.Rate != row.poison || crash.Load.Rate != row.crash || poison.Load.Bad[0].Share != row.invalid {
			t.Errorf("%s: rates %v and %v with %v invalid, want %+v", name, poison.Load.Rate, crash.Load.Rate, poison.Load.Bad, row)
		}
	}
}

func TestSuite_dropsBacklogAndKeepsDrainTimeout(t *testing.T) {
	t.Parallel()
	s := newSuite(t, "load={rate: 50, duration: 1m, backlog: 200}", "faults=[]", "drain.timeout=7s")
	s.DefaultDrain = false
	s.Record(&Result{Name: trial.SteadyLoad, Status: Pass}, &result.Result{Latency: result.Latencies{Sojourn: &result.Latency{Max: 2}}})
	if p, _ := s.derive(t, "broker-restart"); p.Load.Backlog != 0 || p.Load.Warmup == 0 || p.Drain.Timeout != 7*time.Second {
		t.Errorf("load %+v, drain %+v", p.Load, p.Drain)
	}
}

func TestSuite_endsWhenCaughtUp(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{trial.SteadyLoad: false, trial.PoisonMessage: false, "database-outage": true, "rolling-restart": true} {
		s := newSuite(t)
		p, _ := s.derive(t, name)
		if got := s.endsWhenCaughtUp(serviceDrill(name), p); got != want {
			t.Errorf("%s ends early: %v, want %v", name, got, want)
		}
		if p.Load.Duration += time.Second; s.endsWhenCaughtUp(serviceDrill(name), p) {
			t.Errorf("%s ends before the user's load.duration", name)
		}
	}
}

// scripted is a Runner whose drills end as its function says.
type scripted struct {
	Runner
	result func(name string) Result
}

func (r scripted) Run(_ context.Context, job Job, _ string) Result { return r.result(job.Name) }

func TestRunSuite_whatDidNotHappenIsInconclusive(t *testing.T) {
	t.Parallel()
	drills := []ServiceDrill{*serviceDrill(trial.SteadyLoad), *serviceDrill("rolling-restart")}
	for name, row := range map[string]struct {
		steady, restart Result
		invalid         error
		byDefault       bool
		attempts, exit  int
	}{
		"a missed fault is repeated once": {Result{Status: Pass}, Result{Status: Inconclusive, ExitCode: 5, faultMissed: true}, nil, true, 2, 5},
		"unless --again says otherwise":   {Result{Status: Pass}, Result{Status: Inconclusive, ExitCode: 5, faultMissed: true}, nil, false, 1, 5},
		"another reason is not":           {Result{Status: Pass}, Result{Status: Inconclusive, ExitCode: 5}, nil, true, 1, 5},
		"the derived profile is invalid":  {Result{Status: Pass}, Result{}, errors.New("load.warmup"), true, 0, 5},
		"steady load keeps its exit code": {Result{Status: Fail, ExitCode: 3}, Result{}, nil, true, 0, 3},
	} {
		suite := newSuite(t)
		s := &Series{RepeatMissed: row.byDefault, Runner: scripted{result: func(name string) Result {
			o := map[bool]Result{true: row.steady, false: row.restart}[name == trial.SteadyLoad]
			o.Name, o.Attempts = name, 1
			return o
		}}}
		s.RunSuite(t.Context(), suite.Suite, drills, false, func(d *ServiceDrill) (*profile.Profile, string, error) {
			if d.Name == trial.SteadyLoad {
				return suite.Profile, "", nil
			}
			return suite.Profile, "", row.invalid
		})
		if o := s.Results[1]; o.Status != Inconclusive || o.Attempts != row.attempts || o.ExitCode != row.exit {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

func TestSuite_skipsLostResponseWithoutCalls(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	s.Record(&Result{Name: trial.SteadyLoad, Status: Pass}, &result.Result{Service: &result.UserService{Effects: []result.Effects{{Source: "http"}}}})
	if got := s.skipped("no call to {{dependency}}"); !slices.Equal(got, []string{"lost-response"}) {
		t.Errorf("without calls, skipped %v", got)
	}
}

func TestSuite_skipsDrillsOfMissingDependency(t *testing.T) {
	t.Parallel()
	if got := newSuite(t, "service.env.API=none").skipped("not given {{dependency}}"); !slices.Equal(got, []string{"lost-response", trial.DependencyOutage}) {
		t.Errorf("without a dependency, skipped %v", got)
	}
}

func TestSuite_stopsAfterViolatedConstraints(t *testing.T) {
	t.Parallel()
	for _, violated := range []bool{false, true} {
		suite := &Suite{Profile: &profile.Profile{Service: profile.UserService{Queue: "orders"}}}
		res := &result.Result{Checks: result.Checks{{Name: result.CheckProgress, Status: result.CheckPass}}}
		if violated {
			res.Findings = []result.Finding{{Code: result.CodeConstraintViolations, What: "PostgreSQL refused 199 writes"}}
		}
		o := NewResult(trial.SteadyLoad, res, nil, 1)
		o.Status = Inconclusive
		if suite.Record(&o, res); (suite.failedSteady != nil) != violated {
			t.Errorf("with violations: %t; later drills are stopped by %+v", violated, suite.failedSteady)
		}
	}
}

func TestSuite_staysBelowTheHighestRate(t *testing.T) {
	t.Parallel()
	for highest, wantsSteady := range map[float64]bool{2: false, 4.99: false, 5: true, 12.345: true, 29: true} {
		s := newSuite(t, "service.done.versions=select 1, 1")
		s.MaxRate = highest
		s.results = map[string]*result.Result{trial.SteadyLoad: {Latency: result.Latencies{Sojourn: &result.Latency{P50: 0.001}}}} // raises the rate

		var ran []string
		for _, d := range ServiceDrills() {
			if p, skip := s.derive(t, d.Name); skip == "" {
				ran = append(ran, d.Name)
				if p.Load.Rate > highest {
					t.Errorf("%s offers %v msg/s, above %v", d.Name, p.Load.Rate, highest)
				}
			}
		}
		if slices.Contains(ran, trial.SteadyLoad) != wantsSteady || (len(ran) > 0) != wantsSteady || len(s.skipped("--max-rate")) == 0 {
			t.Errorf("up to %v msg/s: ran %q, and skipped %q for the limit", highest, ran, s.skipped("--max-rate"))
		}
	}
}
