package compare

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

// side returns n runs with the given service time in milliseconds.
func side(name string, n int, handler float64, seed uint64) Side {
	return Side{Name: name, Runs: resulttest.Runs(n, handler, seed)}
}

func compared(t *testing.T, a, b Side, o Options) *Comparison {
	t.Helper()
	return must.Get(Of(a, b, o))(t)
}

func TestTwoBrokersAreNamedWithTheirVersions(t *testing.T) {
	t.Parallel()
	on := func(name, product string, versions ...string) Side {
		s := side(name, len(versions), 40, 1)
		for i, r := range s.Runs {
			r.Run.ID, r.Environment.Broker = name+versions[i], result.Broker{Product: product, Version: versions[i]}
		}
		return s
	}
	rabbit, nats, older := on("a", "RabbitMQ", "4.3.5", "4.3.6"), on("b", "NATS JetStream", "2.15.1"), on("c", "RabbitMQ", "4.2.0")
	for other, want := range map[*Side]string{
		&nats: "broker.product: RabbitMQ 4.3.5 or RabbitMQ 4.3.6 vs NATS JetStream 2.15.1", &older: "broker.version: 4.3.5 or 4.3.6 vs 4.2.0",
	} {
		if got := compared(t, rabbit, *other, Options{}).Environments; len(got) != 1 || got[0].String() != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

func TestWarnings_nameAProducerThatFellBehind(t *testing.T) {
	t.Parallel()
	a := side("a", 5, 40, 1)
	a.Runs[0].Signals.FellBehind = result.BehindProducer
	a.Runs[1].Signals.FellBehind = result.BehindConsumers
	const want = "the producer fell behind in 1 of 5 runs of a, so those do not show what the consumers can do"
	if got := compared(t, a, side("b", 5, 40, 2), Options{}).Warnings.Main(); !slices.Contains(got, want) {
		t.Errorf("warnings %q lack %q", got, want)
	}
}

func TestSingleRunsDecideNothing(t *testing.T) {
	t.Parallel()
	c := compared(t, side("a", 1, 40, 1), side("b", 1, 80, 2), Options{Metrics: Default(), OmitAbsent: true})
	for _, row := range c.Rows {
		if row.Change() != Undecided {
			t.Errorf("%s is %s by one run of each", row.Metric.Path, row.Change())
		}
	}
	if want := "1 and 1 runs are too few for statistical significance: at least 5 of each are needed"; c.TooFewRunsText() != want {
		t.Errorf("got %q, want %q", c.TooFewRunsText(), want)
	}
}

func TestAMetricThatOneSideLacksIsNotCompared(t *testing.T) {
	t.Parallel()
	b := side("b", 10, 44, 2)
	b.Runs[4].Latency.Service = nil
	c := compared(t, side("a", 10, 40, 1), b, Options{Metrics: []Metric{{Path: "latency_seconds.service.p50"}}, Paired: true})
	if row := c.Rows[0]; row.NoData != "no samples in 1 of 10 runs of b" || row.Change() != Undecided {
		t.Errorf("%+v", row)
	}
}

func TestEveryMetricHasItsSense(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]Direction{
		"rates.applied_per_second": MoreIsBetter, "rates.parked_per_second": LessIsBetter, "latency_seconds.service.p50": LessIsBetter,
		"latency_seconds.service.count": Neither, "inbox.rows_per_commit": MoreIsBetter, "inbox.commits_per_second": Neither,
		"retry_storm.peak_returns_per_second": LessIsBetter, "messages.applied": MoreIsBetter, "messages.parked_by_reason.attempts-exhausted": LessIsBetter,
		"faults.0.storm.recovery_seconds": LessIsBetter, "faults.0.start_seconds": Neither, "messages.offered": Neither, "process.gomaxprocs": Neither, "run.seed": Neither,
	} {
		if got := (Metric{Path: path}).Direction(); got != want {
			t.Errorf("%s: %v, want %v", path, got, want)
		}
	}
	for _, m := range Default() {
		if m.Direction() == Neither {
			t.Errorf("%s is compared by default, and nobody knows which change is better", m.Path)
		}
	}
}

func TestWhatOnlyDescribesARunIsMoreOrLess(t *testing.T) {
	t.Parallel()
	row := Row{Metric: Metric{Path: "messages.delivered"}, P: 0.001, Ratio: stats.Interval{Low: 1.1, Mid: 1.2, High: 1.3}}
	if got := row.Change(); got != More {
		t.Errorf("a fifth more deliveries are %q", got)
	}
	row.Ratio = stats.Interval{Low: 0.7, Mid: 0.8, High: 0.9}
	if got := row.Change(); got != Less {
		t.Errorf("a fifth fewer deliveries are %q", got)
	}
}

// TestOnlyNeighboursSayHowMuchTheMachineStrays shifts the machine's timings by 50 % after every
// third pair, which is excluded.
func TestOnlyNeighboursSayHowMuchTheMachineStrays(t *testing.T) {
	t.Parallel()
	a, b := side("a", 18, 40, 1), side("b", 18, 40, 2)
	for i := range a.Runs {
		if i/3%2 == 1 {
			a.Runs[i].Latency.Service.P50 *= 1.5
			b.Runs[i].Latency.Service.P50 *= 1.5
		}
		if i%3 == 2 {
			a.Runs[i].Verdict = result.Invalid
		}
	}
	c := compared(t, a, b, Options{Metrics: []Metric{{Path: "latency_seconds.service.p50"}}, Paired: true})
	if noise := c.Rows[0].Noise; len(c.A.Runs) != 12 || noise > 0.02 {
		t.Errorf("noise %v over %d pairs, want that of neighbours: at most 0.02", noise, len(c.A.Runs))
	}
}

func TestTheSideThatRanTwiceInARowIsHeldAgainstItself(t *testing.T) {
	t.Parallel()
	got := controlRatios([]int{1, 2, 3, 5, 6, 7}, []float64{1, 2, 3, 4, 5, 6}, []float64{10, 20, 30, 40, 50, 60})
	if want := []float64{2, 1.5, 1.25, 1.2}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestSidesThatCannotBeCompared(t *testing.T) {
	t.Parallel()
	invalid := side("b", 2, 40, 2)
	for _, r := range invalid.Runs {
		r.Run.ExitCode = 130
	}
	if _, err := Of(side("a", 2, 40, 1), invalid, Options{Metrics: Default(), OmitAbsent: true}); !errors.Is(err, ErrNoUsableRuns) {
		t.Errorf("got %v", err)
	}
	if _, err := Of(side("a", 2, 40, 1), side("b", 3, 40, 2), Options{Metrics: Default(), OmitAbsent: true, Paired: true}); !errors.Is(err, ErrNoPairs) {
		t.Errorf("got %v", err)
	}
}

func TestARunSaysNothingAgainstItself(t *testing.T) {
	t.Parallel()
	a := side("a", 6, 40, 1)
	for name, b := range map[string]Side{"the same folder": {"b", a.Runs}, "one run in both": {"b", append(resulttest.Runs(5, 40, 2), a.Runs[3])}} {
		if c, err := Of(a, b, Options{Metrics: Default(), OmitAbsent: true}); !errors.Is(err, ErrSameRun) || len(c.Rows) > 0 || !strings.Contains(err.Error(), "in a and again in b") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestRunsOfSeveralMachinesAreNoLikeSides has some runs of each side come from a larger machine.
func TestRunsOfSeveralMachinesAreNoLikeSides(t *testing.T) {
	t.Parallel()
	a, b := side("a", 6, 40, 1), side("b", 6, 40, 2)
	if c := compared(t, a, b, Options{}); len(c.Environments) > 0 || MachineDifference(a.Runs[0], b.Runs[5]) != nil {
		t.Errorf("one machine: %v", c.Environments)
	}
	a.Runs[3].Environment.Host.CPUs, b.Runs[5].Environment.Host.CPUs = 8, 8
	if c := compared(t, a, b, Options{}); len(c.Environments) != 1 || !c.Environments[0].OtherMachine() {
		t.Errorf("two machines: %v", c.Environments)
	}
	if d := MachineDifference(a.Runs[0], b.Runs[5]); d == nil || d.String() != "host.cpus: 2 vs 8" {
		t.Errorf("a run from elsewhere: %v", d)
	}
}

func TestLoadTakesRunsInOrderAndRefusesOtherVersions(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runs := resulttest.Runs(3, 40, 1)
	for i, r := range runs {
		r.Run.Seed = uint64(i + 1)
	}
	resulttest.Write(t, dir, runs)
	must.Do(t, os.Mkdir(filepath.Join(dir, "04"), 0o755)) // interrupted before it wrote its result
	all, err := Load(dir)
	if err != nil || len(all.Runs) != 3 || all.Runs[0].Run.Seed != 1 || all.Runs[2].Run.Seed != 3 {
		t.Fatalf("%d runs, %v", len(all.Runs), err)
	}
	if one, err := Load(filepath.Join(dir, "02")); err != nil || len(one.Runs) != 1 || one.Runs[0].Run.Seed != 2 {
		t.Errorf("%+v, %v", one, err)
	}
	if _, err := Load(filepath.Join(dir, "04")); !errors.Is(err, ErrNoRuns) {
		t.Errorf("an empty folder: %v", err)
	}
	must.Do(t, os.WriteFile(filepath.Join(dir, "04", result.FileResult), []byte(`{"schema":"spillway.result/9"}`), 0o600))
	if _, err := Load(dir); !errors.Is(err, result.ErrSchema) {
		t.Errorf("another version: %v", err)
	}
}

// of returns the runs of a side with the given profile and replay files.
func of(profile string, files ...result.Replay) []*result.Result {
	return []*result.Result{{Profile: []byte(profile), Run: result.Run{Replays: files}}}
}

func TestProfilesOfOtherVersionsDifferInWhatTheyMean(t *testing.T) {
	t.Parallel()
	const now = `{"load": {"rate": 900, "arrivals": "constant", "mode": "open"}, "workers": {"prefetch": 50}, "faults": [{"kind": "broker.kill", "times": 1}]}`
	for name, c := range map[string]struct {
		was  string
		want []Difference
	}{
		"keys that the older version did not have": {`{"load": {"rate": 900}, "faults": [{"kind": "broker.kill"}]}`, nil},
		"a later key with another value than its default": {`{"load": {"rate": 900}, "workers": {"prefetch": 40}, "faults": [{"kind": "broker.kill"}]}`,
			[]Difference{{"workers.prefetch", "40", "50", "messages"}}},
		"keys that only a later version has":             {`{"load": {"rate": 900, "colour": "red"}, "faults": [{"kind": "broker.kill", "depth": 3}], "further": {"key": true}}`, nil},
		"a whole number written as another program does": {`{"load": {"rate": 900.0}, "faults": [{"kind": "broker.kill"}]}`, nil},
	} {
		if got := SettingDifferences(of(c.was), of(now)); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
		if got := SettingDifferences(of(now), of(c.was)); len(got) != len(c.want) {
			t.Errorf("%s: the other way round: %v, want %v", name, got, c.want)
		}
	}
}

// TestALaterKeyThatBothSidesHaveIsCompared reads results that a later version wrote on both sides.
func TestALaterKeyThatBothSidesHaveIsCompared(t *testing.T) {
	t.Parallel()
	a, b := of(`{"load": {"colour": "red"}}`), of(`{"load": {"colour": "blue"}}`)
	if got, want := SettingDifferences(a, b), []Difference{{"load.colour", "red", "blue", ""}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestFilesOfArrivalsAreToldApartByTheirContent(t *testing.T) {
	t.Parallel()
	const shape = `{"load": {"shape": [{"kind": "replay", "file": "%s"}]}}`
	was := of(strings.Replace(shape, "%s", "../day.csv", 1), result.Replay{File: "../day.csv", SHA256: "aa"})
	if got := SettingDifferences(was, of(strings.Replace(shape, "%s", "day-aa.csv", 1), result.Replay{File: "day-aa.csv", SHA256: "aa"})); len(got) > 0 {
		t.Errorf("a copy: %v", got)
	}
	if got := SettingDifferences(was, of(strings.Replace(shape, "%s", "../day.csv", 1), result.Replay{File: "../day.csv", SHA256: "bb"})); len(got) != 1 || got[0].Path != "load.shape.0.file" {
		t.Errorf("another day under the same name: %v", got)
	}
}
