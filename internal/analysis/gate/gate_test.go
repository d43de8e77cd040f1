package gate_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/analysis/history"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// surprise marks a run as having an account that its profile does not expect.
func surprise(r *result.Result) {
	r.Verdict, r.Run.ExitCode = result.Fail, 3
	r.Checks = append(r.Checks, result.Check{Name: "expect.parked", Status: result.CheckFail, Evidence: "parked is 900, expected exactly 0"})
}

func TestAGateOfAServiceThatTellsNothingSaysWhatToSet(t *testing.T) {
	t.Parallel()
	both := [][]*result.Result{resulttest.Runs(10, 40, 1), resulttest.Runs(10, 40, 2)}
	for _, r := range slices.Concat(both...) {
		r.Messages, r.Rates.Applied = result.Messages{Offered: 5400, Settled: 5400}, nil
		r.Observed = result.SeeAll &^ result.SeeEffects
		result.OmitUnobserved(r)
	}
	if r := gatetest.Judged(t, both[0], both[1], true); r.Status != gate.Invalid || !strings.Contains(headlineOf(r), "set service.done.sql, event or command") {
		t.Errorf("%s: %s", r.Status, headlineOf(r))
	}
}

// slower multiplies a run's service time by a factor, as extra work or a noisy neighbour would.
func slower(r *result.Result, times float64) {
	r.Latency.Service.P50 *= times
	*r.Rates.Applied /= times
}

func TestWhatTheGateSays(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		change func(was, now *result.Result, i int) // applied to each of ten pairs
		apart  bool                                 // recorded runs, unpaired
		want   gate.Status
		says   string
	}{
		"faster is a pass": {func(_, now *result.Result, i int) { *now = *resulttest.Runs(10, 30, 2)[i] }, false, gate.Pass, "no worse"},
		"a lost message outweighs everything": {func(_, now *result.Result, i int) {
			switch i {
			case 3:
				gatetest.Loses(now)
			case 4:
				now.Latency.Service = nil
			}
		}, false, gate.Broken, "2 messages lost"},
		"a lost message counts when the other run of its pair is invalid": {func(was, now *result.Result, i int) {
			if i == 3 {
				gatetest.Loses(now)
				was.Verdict = result.Invalid
			}
		}, false, gate.Broken, "broken guarantee; 2 messages lost (run run-2-4)"},
		"a lost message counts when nothing else was measured": {func(was, now *result.Result, i int) {
			was.Verdict = result.Invalid
			if i == 0 || i == 7 {
				gatetest.Loses(now)
			}
		}, false, gate.Broken, "2 messages lost (run run-2-1, and 1 more)"},
		"nothing measured is no pass": {func(was, _ *result.Result, _ int) {
			was.Verdict = result.Invalid
		}, false, gate.Invalid, "the baseline has no valid run"},
		"noise beyond the bound is undecided": {func(was, now *result.Result, i int) {
			[]*result.Result{was, now}[i%4/2].Latency.Service.P50 *= 1.3
		}, false, gate.Undecided, "above the 4.0 %"},
		"noise that both runs of a pair share keeps nobody from seeing that they are alike": {func(was, now *result.Result, i int) {
			x := 1 + 0.3*float64(i%4/2)
			was.Latency.Service.P50, now.Latency.Service.P50 = was.Latency.Service.P50*x, now.Latency.Service.P50*x
		}, false, gate.Pass, "no worse"},
		"a noisy count decides nothing": {func(was, now *result.Result, i int) {
			if i%4 < 2 {
				was.Inbox.WALBytesPerMessage, now.Inbox.WALBytesPerMessage = result.Number(1100), result.Number(1100)
			}
		}, false, gate.Pass, "no worse"},
		"a count that is too noisy to judge is not reported as judged": {func(was, now *result.Result, i int) {
			was.Inbox.WALBytesPerMessage, now.Inbox.WALBytesPerMessage = result.Number(700), result.Number(700)
			[]*result.Result{was, now}[i%4/2].Inbox.WALBytesPerMessage = result.Number(900)
		}, false, gate.Pass, "no worse than its baseline in 4 metrics"},
		"a noisy count that doubles does": {func(was, now *result.Result, i int) {
			x := 700 * (1 + 0.3*float64(i%4/2))
			was.Inbox.WALBytesPerMessage, now.Inbox.WALBytesPerMessage = result.Number(x), result.Number(2.5*x)
		}, false, gate.Fail, "WAL bytes per message: worse by 150.0 %"},
		"a metric that some runs lack is no pass": {func(_, now *result.Result, i int) {
			if i == 0 {
				now.Latency.Service = nil
			}
		}, false, gate.Invalid, "no samples in 1 of 10 runs of the candidate"},
		"too few pairs are no pass": {func(_, now *result.Result, i int) {
			if i < 7 {
				now.Verdict = result.Invalid
			}
		}, false, gate.Invalid, "3 pairs are too few: at least 4 valid pairs are needed, and 10 to find a small change"},
		"a neighbour of one baseline run hides no slowdown": {func(was, now *result.Result, i int) {
			*now = *resulttest.Runs(10, 44, 2)[i]
			if i == 3 {
				slower(was, 1.3)
			}
		}, false, gate.Fail, "Service time p50: worse by 10.0 %"},
		"what is four times slower fails however noisy": {func(was, now *result.Result, i int) {
			slower(was, 1+0.2*float64(i%4/2))
			slower(now, 4+0.8*float64(i%4/2))
		}, false, gate.Fail, "worse by 3"},
		"a count from nothing to thousands fails": {func(was, now *result.Result, i int) {
			was.Inbox.WALBytesPerMessage, now.Inbox.WALBytesPerMessage = result.Number(float64(i%2)), result.Number(5005)
		}, false, gate.Fail, "WAL bytes per message: worse by"},
		"what only the baseline broke is what the change may repair": {func(was, _ *result.Result, i int) {
			if i < 6 {
				gatetest.Loses(was)
			}
		}, false, gate.Pass, "OK to merge"},
		"worse, and allowed": {func(_, now *result.Result, _ int) {
			slower(now, 1.042)
		}, false, gate.Pass, "Service time p50 is worse by 4.2 %, within the 5.0 % allowed"},
		"four of ten runs are three times slower": {func(_, now *result.Result, i int) {
			if i < 4 {
				slower(now, 3)
			}
		}, false, gate.Undecided, "4 of 10 are 3.0 times as high as the rest"},
		"worse by more than runs differ, though not in nearly all pairs": {func(_, now *result.Result, i int) {
			if slower(now, 1.042); i%4 == 1 {
				slower(now, 0.93)
			}
		}, false, gate.Pass, "is worse by"},
		"a threshold that the candidate misses now and then": {func(_, now *result.Result, i int) {
			now.Thresholds[0].OK = i >= 4
		}, false, gate.Pass, "merge; Retries = 0: missed in 4 of 10 runs, and in 0 of 10 of the baseline, which is not significant"},
		"another load cannot be compared": {func(was, _ *result.Result, _ int) {
			was.Profile = json.RawMessage(`{"load":{"rate":400}}`)
		}, false, gate.Invalid, "has different settings (load.rate: 400 vs 900 messages/s): accept a new one, or run with --set load.rate=400"},
		"a key that the baseline's version did not have, and one that only that of the candidate has": {func(_, now *result.Result, _ int) {
			now.Profile = json.RawMessage(`{"name":"busy","load":{"rate":900,"arrivals":"constant","later":5},"workers":{"service":{"mean":0.04}},"faults":[]}`)
		}, true, gate.Pass, "no worse"},
		"recorded on another machine": {func(was, _ *result.Result, _ int) {
			was.Environment.Host.CPUs = 8
		}, true, gate.Invalid, "recorded on another machine (host.cpus: 8 vs 2"},
		"recorded with other processors to use": {func(was, now *result.Result, _ int) {
			was.Process.GOMAXPROCS, now.Process.GOMAXPROCS = 2, 1
		}, true, gate.Invalid, "recorded on another machine (process.gomaxprocs: 2 vs 1"},
		"recorded on the same machine before an update": {func(was, now *result.Result, _ int) {
			was.Environment.Host.Kernel, now.Environment.Host.Kernel = "6.1.0-13", "6.1.0-15"
			was.Environment.Host.MemoryBytes, now.Environment.Host.MemoryBytes = 8200<<20, 8190<<20
			now.Process.GOMAXPROCS = 2 // the older version did not record it
		}, true, gate.Pass, "no worse"},
		"recorded on a machine with half the memory": {func(was, now *result.Result, _ int) {
			was.Environment.Host.MemoryBytes, now.Environment.Host.MemoryBytes = 4<<30, 8<<30
		}, true, gate.Invalid, "recorded on another machine (host.memory_bytes"},
		"recorded with the servers elsewhere": {func(was, _ *result.Result, _ int) {
			was.Environment.Colocated = true
		}, true, gate.Invalid, "recorded on another machine (colocated: true vs false"},
		"recorded on another broker": {func(was, now *result.Result, _ int) {
			was.Environment.Broker, now.Environment.Broker = result.Broker{Product: "RabbitMQ", Version: "4.3.6"}, result.Broker{Product: "NATS", Version: "2.15.0"}
		}, true, gate.Invalid, "recorded on another broker (broker.product: RabbitMQ 4.3.6 vs NATS 2.15.0"},
		"the same by its profile alone": {func(was, now *result.Result, _ int) {
			was.Profile = json.RawMessage(strings.Replace(string(now.Profile), "{", `{"broker":"kafka",`, 1))
		}, true, gate.Invalid, "recorded on another broker (broker: kafka vs rabbitmq"},
		"recorded by a version that named no broker": {func(was, now *result.Result, _ int) {
			was.Environment.Broker, now.Environment.Broker = result.Broker{}, result.Broker{Product: "RabbitMQ", Version: "4.3.6"}
			now.Profile = json.RawMessage(strings.Replace(string(now.Profile), "{", `{"broker":"rabbitmq",`, 1))
		}, true, gate.Pass, "no worse"},
		"recorded on a like machine": {func(_, _ *result.Result, _ int) {}, true, gate.Pass, "no worse"},
		"a threshold without samples is no pass": {func(_, now *result.Result, i int) {
			if i == 2 {
				now.Thresholds[0].Observed = nil
			}
		}, false, gate.Invalid, "no samples in 1 of 10 runs"},
		"a threshold that only the candidate misses": {func(_, now *result.Result, i int) {
			now.Thresholds[0].OK = i >= 6
		}, false, gate.Fail, "missed in 6 of 10 runs, and in 0 of 10 of the baseline"},
		"a threshold that the baseline missed nearly as often": {func(was, now *result.Result, i int) {
			was.Thresholds[0].OK, now.Thresholds[0].OK = i == 0 || i >= 6, i >= 6
		}, false, gate.Undecided, "missed in 6 of 10 runs, and in 5 of 10 of the baseline, which is not significant"},
		"a threshold that the baseline's profile lacks is held against its runs": {func(was, now *result.Result, _ int) {
			was.Thresholds, was.Messages.RetriesScheduled = nil, 3
			now.Thresholds[0].OK = false
		}, false, gate.Pass, "no worse"},
		"a threshold that cannot be held against the baseline": {func(was, now *result.Result, _ int) {
			was.Thresholds = nil
			now.Thresholds[0] = result.ThresholdOutcome{Expression: "latency_seconds.relay_lag.p99<1s", Observed: result.Number(2)}
		}, false, gate.Invalid, "10 of 10 runs of the baseline have no samples"},
		"an account that only the candidate's profile did not expect": {func(_, now *result.Result, _ int) {
			surprise(now)
		}, false, gate.Fail, "expect.parked: missed in 10 of 10 runs, and in 0 of 10 of the baseline: parked is 900, expected exactly 0"},
		"an account that neither profile expected": {func(was, now *result.Result, _ int) {
			surprise(was)
			surprise(now)
		}, false, gate.Pass, "no worse"},
		"no handler time in any run": {func(was, now *result.Result, _ int) {
			was.Latency.Service, now.Latency.Service = nil, nil
		}, false, gate.Invalid, "Service time p50: no run of either side has it"},
		"a threshold that both miss": {func(was, now *result.Result, _ int) {
			was.Thresholds[0].OK, now.Thresholds[0].OK = false, false
		}, false, gate.Pass, "no worse"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			was, now := resulttest.Runs(10, 40, 1), resulttest.Runs(10, 40, 2)
			for i := range was {
				row.change(was[i], now[i], i)
			}
			if r := gatetest.Judged(t, was, now, !row.apart); r.Status != row.want || !strings.Contains(headlineOf(r), row.says) {
				t.Errorf("%s: %s\nwant %s: ...%s", r.Status, headlineOf(r), row.want, row.says)
			}
		})
	}
}

func TestWhatNeitherSideMeetsIsSaidToDecideNothing(t *testing.T) {
	t.Parallel()
	was, now := resulttest.Runs(10, 40, 1), resulttest.Runs(10, 40, 2)
	for i := range was {
		was[i].Thresholds[0].OK, now[i].Thresholds[0].OK = false, false
	}
	const want = "missed in 10 of 10 runs, and in 10 of 10 of the baseline, so it cannot detect a regression: set a threshold that the baseline meets"
	if said := fullTextOf(gatetest.Judged(t, was, now, true)); !strings.Contains(said, want) {
		t.Errorf("no %q in\n%s", want, said)
	}
}

// ownService turns runs into runs of a user's service, with a median sojourn of wait milliseconds.
// A run is slower by share where up has a +, and faster otherwise.
func ownService(runs []*result.Result, wait, share float64, up string) []*result.Result {
	for i, r := range runs {
		r.Profile, r.Latency.Service, r.Rates.Applied = json.RawMessage(`{"name":"busy","service":{"queue":"orders"}}`), nil, result.Number(300)
		if up[i] == '+' {
			r.Latency.Sojourn.P50 = wait / 1000 * (1 + share)
		} else {
			r.Latency.Sojourn.P50 = wait / 1000 / (1 + share)
		}
	}
	return runs
}

func TestAWaitIsWorseByAShareAndByATime(t *testing.T) {
	t.Parallel()
	const steady, apart = 0, 0.045 // consecutive runs of a side differ by 9 %
	for name, row := range map[string]struct {
		least          time.Duration
		was, now, runs float64
		want           gate.Status
		says           string
	}{
		"the same":                        {500 * time.Microsecond, 1.6, 1.6, apart, gate.Pass, "no worse than its baseline in 5 metrics (" + result.NameOf("latency_seconds.sojourn.p50") + " may increase by 500 µs)"},
		"the same, by shares alone":       {0, 1.6, 1.6, apart, gate.Undecided, "run-to-run noise is 9.2 %, above the 4.0 %"},
		"0.4 ms longer":                   {500 * time.Microsecond, 1.6, 2, steady, gate.Pass, "p50 is worse by 400 µs, within the 500 µs allowed"},
		"0.4 ms longer, and as far apart": {500 * time.Microsecond, 1.6, 2, apart, gate.Pass, "is worse by 400 µs, within the 500 µs allowed"},
		"0.4 ms longer, by shares alone":  {0, 1.6, 2, steady, gate.Fail, "worse by 25.0 % (limit 5.0 %)"},
		"1 ms longer":                     {500 * time.Microsecond, 1.6, 2.6, apart, gate.Fail, "worse by 1.00 ms (limit 500 µs)"},
		"a long wait, a tenth longer":     {500 * time.Microsecond, 20, 22, steady, gate.Fail, "worse by 10.0 % (limit 5.0 %)"},
		"a wait that was none":            {500 * time.Microsecond, 0, 2, steady, gate.Fail, "worse by"},
		"a long wait, 0.8 ms longer":      {500 * time.Microsecond, 20, 20.8, steady, gate.Pass, "is worse by 4.0 %, within the 5.0 % allowed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			policy := gate.Default()
			policy.MinWaitEffect = row.least
			was, now := ownService(resulttest.Runs(10, 40, 1), row.was, row.runs, "+-+-+-+-+-"), ownService(resulttest.Runs(10, 40, 2), row.now, row.runs, "-++--++--+")
			if r := gatetest.JudgedBy(t, policy, was, now, true); r.Status != row.want || !strings.Contains(headlineOf(r), row.says) {
				t.Errorf("%s: %s\nwant %s: ...%s", r.Status, headlineOf(r), row.want, row.says)
			}
		})
	}
}

func TestWhatSpillwayItselfTakesDecidesNothingAboutAService(t *testing.T) {
	t.Parallel()
	const pairs = 7
	for name, change := range map[string]float64{"it strays": 1, "it doubles": 2} {
		was, now := ownService(resulttest.Runs(pairs, 40, 3), 20, 0, "+++++++"), ownService(resulttest.Runs(pairs, 40, 5), 20, 0, "+++++++")
		for i := range pairs {
			was[i].Process.CPUMicrosecondsPerMessage = result.Number(300 * (1 + 0.5*float64(i%4/2)))
			now[i].Process.CPUMicrosecondsPerMessage = result.Number(300 * (1 + 0.5*float64((i+1)%4/2)) * change)
			was[i].Inbox.WALBytesPerMessage, now[i].Inbox.WALBytesPerMessage = result.Number(700), result.Number(700)
		}
		r := gatetest.Judged(t, was, now, true)
		if r.Status != gate.Pass || !r.CanStop() {
			t.Errorf("%s: %s, decided %v after %d pairs: %s\n%s", name, r.Status, r.CanStop(), pairs, headlineOf(r), notesOf(r))
		}
		policy := gate.Default()
		policy.MetricsChosen = true
		if r := gatetest.JudgedBy(t, policy, was, now, true); r.CanStop() && r.Status == gate.Pass {
			t.Errorf("%s: it decides nothing though somebody asked for it", name)
		}
	}
}

func TestABaselineIsAcceptedWithAReasonExpiresAndRemembers(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "ci")
	if _, err := gate.Open(dir); !errors.Is(err, gate.ErrNoBaseline) {
		t.Errorf("nothing there: %v", err)
	}
	if err := gate.Accept(owned.Dir{Path: dir}, gate.Content{}, gate.Acceptance{}); !errors.Is(err, gate.ErrNoReason) {
		t.Errorf("without a reason: %v", err)
	}
	first := gate.Acceptance{At: gatetest.Noon, Until: gatetest.Noon.AddDate(0, 0, 90), Reason: "first", Name: "busy"}
	second := gate.Acceptance{At: gatetest.Noon.AddDate(0, 1, 0), Until: gatetest.Noon.AddDate(0, 4, 0), Reason: "safer, and slower", Name: "busy"}
	must.Do(t, errors.Join(gate.Accept(owned.Dir{Path: dir}, gate.Content{Profile: []byte("name: busy\n"), Runs: resulttest.Runs(10, 40, 1)}, first), gate.Accept(owned.Dir{Path: dir}, gate.Content{Profile: []byte("name: busy\n"), Runs: resulttest.Runs(3, 44, 1)}, second)))
	b := must.Get(gate.Open(dir))(t)
	if b.Accepted.Reason != "safer, and slower" || b.Accepted.Runs != 3 || len(b.History) != 1 || b.History[0].Reason != "first" || b.History[0].Runs != 10 {
		t.Errorf("%+v", b)
	}
	if runs, err := b.Runs(); err != nil || len(runs.Runs) != 3 {
		t.Errorf("%d runs, %v; want those of the second alone", len(runs.Runs), err)
	}
	if b.Accepted.Medians["latency_seconds.service.p50"] <= b.History[0].Medians["latency_seconds.service.p50"] {
		t.Errorf("medians %v, before %v", b.Accepted.Medians, b.History[0].Medians)
	}
	must.Do(t, b.Check(gatetest.Noon))
	if err := b.Check(gatetest.Noon.AddDate(1, 0, 0)); !errors.Is(err, gate.ErrExpired) {
		t.Errorf("a year later: %v", err)
	}
	must.Do(t, os.WriteFile(filepath.Join(dir, gate.FileBaseline), []byte(`{"schema":"spillway.baseline/7"}`), 0o600))
	if _, err := gate.Open(dir); !errors.Is(err, gate.ErrSchema) {
		t.Errorf("another version: %v", err)
	}
}

func TestAProfileAloneHasNoRuns(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, gate.Accept(owned.Dir{Path: dir}, gate.Content{Profile: []byte("name: busy\n")}, gate.Acceptance{At: gatetest.Noon, Until: gatetest.Noon, Reason: "a reference"}))
	b := must.Get(gate.Open(dir))(t)
	if _, err := b.Runs(); !errors.Is(err, compare.ErrNoRuns) {
		t.Errorf("got %v", err)
	}
}

// TestAGateEndsWhenMorePairsWouldHardlyChangeIt checks a gate after a given number of pairs.
func TestAGateEndsWhenMorePairsWouldHardlyChangeIt(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		pairs   int
		handler float64
		change  func(now []*result.Result)
		decided bool
		want    gate.Status
	}{
		"nothing is decided before the fourth pair":     {3, 60, nil, false, gate.Invalid},
		"a handler half as slow again":                  {4, 60, nil, true, gate.Fail},
		"no change, after seven":                        {7, 40, nil, true, gate.Pass},
		"a broken guarantee, at once":                   {1, 40, func(now []*result.Result) { gatetest.Loses(now[0]) }, true, gate.Broken},
		"a neighbour in one of four":                    {4, 40, func(now []*result.Result) { slower(now[1], 1.3) }, false, gate.Undecided},
		"a threshold that the candidate misses at last": {7, 40, func(now []*result.Result) { now[6].Thresholds[0].OK = false }, false, gate.Pass},
	} {
		was, now := resulttest.Runs(row.pairs, 40, 3), resulttest.Runs(row.pairs, row.handler, 5)
		for i, r := range slices.Concat(was, now) { // counts vary less than timings
			r.Inbox.WALBytesPerMessage, r.Process.CPUMicrosecondsPerMessage = result.Number(700+float64(i%5)), result.Number(310+float64(i%3))
		}
		if row.change != nil {
			row.change(now)
		}
		r := gatetest.Judged(t, was, now, true)
		if r.CanStop() != row.decided || r.Status != row.want {
			t.Errorf("%s: decided %v, %s\n%s", name, r.CanStop(), r.Status, headlineOf(r))
		}
		if notes := notesOf(r); r.CanStop() && r.Status != gate.Broken && strings.Contains(notes, "too few") {
			t.Errorf("%s: decided, and too few: %s", name, notes)
		}
	}
}

// invalid marks a run as one whose broker died.
func invalid(r *result.Result) {
	r.Verdict, r.Run.ExitCode = result.Invalid, result.ExitInvalid
	r.Findings = []result.Finding{{Severity: result.Error, Code: "server-died", What: "the broker died"}}
}

func TestValidity_countsInvalidRunsOfBothSides(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		was, now string // an x for each invalid run
		want     gate.Status
		stops    bool
		says     string
	}{
		{"...............", ".xx.xx.xx.xx.xx", gate.Undecided, false, "the candidate is invalid in 10 of 15 runs, and in 0 of 15 of the baseline: the broker died"},
		{"...............", ".........xxxxxx", gate.Undecided, false, "too many runs of the candidate are invalid; the candidate is invalid in 6 of 15"},
		{".........xxxxxx", ".......xxxxxxxx", gate.Undecided, false, "invalid in 8 of 15 runs, and in 6 of 15"},
		{"........", ".......x", gate.Pass, false, "OK to merge; the candidate is invalid in 1 of 8"},
		{".......x", ".......x", gate.Pass, true, "no worse"},
		{".......xxxxxxxx", "...............", gate.Pass, true, "no worse"},
		{"....", "xxxx", gate.Invalid, false, "the candidate has no valid run: the broker died"},
		{"xx..", "..xx", gate.Invalid, false, "the baseline has no valid run in a pair with a valid run of the candidate"},
	} {
		was, now := resulttest.Runs(len(c.was), 40, 3), resulttest.Runs(len(c.now), 40, 5)
		for i, r := range slices.Concat(was, now) {
			if r.Inbox.WALBytesPerMessage = result.Number(700); (c.was + c.now)[i] == 'x' {
				invalid(r)
			}
		}
		r := gatetest.Judged(t, was, now, true)
		if r.Status != c.want || r.CanStop() != c.stops || r.LacksData() != (c.want == gate.Undecided) || !strings.Contains(headlineOf(r), c.says) {
			t.Errorf("%s against %s: stops %t, %s\nwant %s: ...%s", c.now, c.was, r.CanStop(), headlineOf(r), c.want, c.says)
		}
	}
}

// These ratios give t = 5.9 with 3 degrees of freedom: beyond the 4.5 of a risk of 0.01, and short
// of the 8.1 of a fifth of it.
func TestCheck_dividesFailRiskAmongMetrics(t *testing.T) {
	t.Parallel()
	was, now := resulttest.Runs(4, 40, 1), resulttest.Runs(4, 40, 2)
	for i, ratio := range []float64{1.12, 1.16, 1.24, 1.28} {
		was[i].Latency.Service.P50, now[i].Latency.Service.P50 = 0.04, 0.04*ratio
	}
	one := gate.Gate{Policy: gate.Default(), Metrics: []compare.Metric{{Path: "latency_seconds.service.p50"}}}
	if r := must.Get(one.Judge(compare.Side{Runs: was}, compare.Side{Runs: now}, true))(t); r.Status != gate.Fail {
		t.Errorf("as the only metric: %s", headlineOf(r))
	}
	if r := gatetest.Judged(t, was, now, true); r.Status != gate.Undecided {
		t.Errorf("among five: %s", headlineOf(r))
	}
}

func TestChecks_areJudgedOneByOne(t *testing.T) {
	t.Parallel()
	statuses := map[byte]result.CheckStatus{'.': result.CheckPass, 'x': result.CheckFail, '?': result.CheckUnknown, '-': result.CheckNotApplicable}
	for _, c := range []struct {
		was, now string // the check's status in each run
		want     gate.Status
		ends     string
	}{
		{"..........", "xxxxxxxxxx", gate.Fail, "regression; parking: missed in 10 of 10 runs, and in 0 of 10 of the baseline: why"},
		{"----------", "xxxxxxxxxx", gate.Fail, "parking: missed in 10 of 10 runs, and in 0 of 10 of the baseline: why"},
		{"xxxxxxxxxx", "..........", gate.Pass, "in 5 metrics"},
		{"..........", "??????????", gate.Invalid, "parking: not checked in 10 of 10 runs, and checked in 10 of 10 of the baseline: why"},
		{"..........", ".........?", gate.Invalid, "parking: not checked in 1 of 10 runs, and checked in 10 of 10 of the baseline: why"},
		{"?.........", "??????....", gate.Invalid, "parking: not checked in 6 of 10 runs, and checked in 9 of 10 of the baseline: why"},
		{"?.........", ".........?", gate.Pass, "in 5 metrics; parking not checked"},
		{"??????????", "??????????", gate.Pass, "in 5 metrics; parking not checked"},
		{"----------", "??????????", gate.Pass, "in 5 metrics; parking not checked"},
		{"??????????", "..........", gate.Pass, "in 5 metrics"},
		{"??????????", "xxxxxxxxxx", gate.Invalid, "10 of 10 runs of the baseline have no samples to compare with"},
	} {
		was, now := resulttest.Runs(10, 40, 1), resulttest.Runs(10, 40, 2)
		for i, r := range slices.Concat(was, now) {
			r.Checks = result.Checks{
				{Name: result.CheckQueued, Status: result.CheckFail}, // on both sides, where it must hide nothing
				{Name: result.CheckParking, Status: statuses[(c.was + c.now)[i]], Evidence: "why"},
			}
		}
		if r := gatetest.Judged(t, was, now, true); r.Status != c.want || !strings.HasSuffix(headlineOf(r), c.ends) {
			t.Errorf("%s against %s: %s\nwant %s: ...%s", c.now, c.was, headlineOf(r), c.want, c.ends)
		}
	}
}

func TestTooFewPairsAreNotNoise(t *testing.T) {
	t.Parallel()
	was, now := resulttest.Runs(3, 40, 1), resulttest.Runs(3, 40, 2)
	r := gatetest.Judged(t, was, now, true)
	i := slices.IndexFunc(r.Checks, func(c gate.Check) bool { return c.Name == "retry_storm.amplification" })
	if c := r.Checks[i]; c.Row.Noise != 0 || c.Status != gate.Unknown {
		t.Errorf("noise %v, status %s; want 0 and %s", c.Row.Noise, c.Status, gate.Unknown)
	}
	if want := "INVALID  busy: cannot be judged; 3 pairs are too few: "; !strings.HasPrefix(headlineOf(r), want) || !r.LacksPairs() || r.TooBusy() {
		t.Errorf("%s\nwant %s", headlineOf(r), want)
	}
}

func TestRun_stopsAtABaselineThatStaysInvalid(t *testing.T) {
	t.Parallel()
	for code, want := range map[string]int{"too-few-samples": gate.MinPairsToJudge, "stolen-cpu": 9} {
		runs := resulttest.Runs(18, 40, 1)
		made := 0
		run := func(context.Context, compare.Step) (*result.Result, error) {
			r := runs[made]
			r.Verdict, r.Findings = result.Invalid, []result.Finding{{Severity: result.Error, Code: code}}
			made++
			return r, nil
		}
		r := must.Get(gate.Gate{Policy: gate.Default(), StopEarly: true}.Run(t.Context(), compare.Loop{Pairs: 9, Run: run}))(t)
		if r.Status != gate.Invalid || made != 2*want {
			t.Errorf("%s: %s after %d runs, want invalid after %d pairs", code, r.Status, made, want)
		}
	}
}

func TestHistoryEntry(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "history.csv")
	base, change := resulttest.Runs(10, 40, 1), resulttest.Runs(10, 44, 2)
	for i, runs := range [][]*result.Result{base, change} {
		for _, run := range runs {
			run.OldestAge.Unsettled = &result.Age{Max: 1 + float64(i)/10}
			run.Latency.Confirm = &result.Latency{Count: 1000, P99: 0.01}
			run.Inbox.AppliedPerSecond = new(700.0)
		}
	}
	r := gatetest.Judged(t, base, change, true)
	for i, revision := range []string{"aaa", "=b"} {
		for _, run := range r.Comparison.B.Runs {
			run.Run.FinishedAt = gatetest.Noon.Add(time.Duration(i) * time.Hour)
			run.Run.Revision = revision
		}
		entry := must.Get(r.HistoryEntry())(t)
		must.Do(t, errors.Join(history.Append(path, entry), history.Append(path, entry)))
	}
	golden.Equal(t, "history.csv", string(must.Get(os.ReadFile(path))(t)))
}

func TestHistoryEntry_needsPairsWithData(t *testing.T) {
	t.Parallel()
	for _, spoil := range []func(*result.Result){func(r *result.Result) { r.Latency.Service = nil }, func(r *result.Result) { r.Verdict = result.Invalid }} {
		now := resulttest.Runs(10, 44, 2)
		for _, run := range now {
			spoil(run)
		}
		if entry, err := gatetest.Judged(t, resulttest.Runs(10, 40, 1), now, true).HistoryEntry(); err == nil {
			t.Errorf("a gate without data has the row %+v", entry)
		}
	}
	if entry, err := (&gate.Report{Status: gate.Fail, Comparison: &compare.Comparison{}}).HistoryEntry(); err == nil {
		t.Errorf("a gate without pairs has the row %+v", entry)
	}
}

func TestCanStop_ignoresOutliersOfACount(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		was, now []float64 // WAL bytes per message
		stops    bool
	}{
		"a vacuum in one run":      {[]float64{584, 585, 580, 1291, 581}, []float64{582, 582, 581, 581, 582}, true},
		"too few other pairs":      {[]float64{584, 585, 580, 1291}, []float64{582, 582, 581, 581}, false},
		"a vacuum hides a growth":  {[]float64{584, 585, 580, 1291, 581}, []float64{600, 603, 598, 601, 599}, false},
		"pairs close to the limit": {[]float64{584, 585, 580, 583, 581}, []float64{592, 596, 588, 604, 591}, false},
	} {
		was, now := resulttest.Runs(len(row.was), 40, 3), resulttest.Runs(len(row.now), 40, 3)
		for i := range was {
			now[i].Run.ID += "-b"
			was[i].Inbox.WALBytesPerMessage, now[i].Inbox.WALBytesPerMessage = &row.was[i], &row.now[i]
		}
		r := gatetest.Judged(t, was, now, true)
		if passes := r.CanStop() && r.Status == gate.Pass; passes != row.stops {
			t.Errorf("%s: stops %t, %s", name, r.CanStop(), headlineOf(r))
		}
	}
}
