//go:build all

package main

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	pprof "github.com/google/pprof/profile"

	"spillway/internal/observe/trace"
	"spillway/internal/observe/traceexport"
	"spillway/internal/result"
	"spillway/internal/sys/child"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/programtest"
	"spillway/tools/lab/runs"
)

func TestMeasure_alternatesSidesAndResumes(t *testing.T) {
	t.Chdir(t.TempDir())
	order, limit := "", 3
	of := func(name string) side {
		return side{name, func(context.Context) (round, error) {
			if len(order) == limit {
				return nil, context.Canceled
			}
			order += name
			return round{"msg/s": float64(len(order))}, nil
		}}
	}
	b := benchmark{name: "test", sides: []side{of("A"), of("B")}}
	if _, err := b.measure(t.Context(), options{}, record{Program: "one"}, 3); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	limit = 100
	for _, step := range []struct {
		why     string
		program string
		again   bool
		want    string
	}{
		{"the second and third turn", "one", false, "BAAB"}, {"all are there", "one", false, ""}, {"all again", "one", true, "ABBAAB"},
		{"another program", "two+dirty", false, "ABBAAB"}, {"which may have changed", "two+dirty", false, "ABBAAB"},
	} {
		order = ""
		r, err := b.measure(t.Context(), options{remeasure: step.again}, record{Program: step.program}, 3)
		if err != nil || order != step.want || len(r.Rounds) != 3 {
			t.Errorf("%s: %s, %v; want %s", step.why, order, err, step.want)
		}
	}
}

func TestEveryBenchmarkHasANameAndFiguresForItsRows(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, b := range slices.Concat(benchmarks(), retryStudies()) {
		if seen[b.name] || slug(b.name) != b.name {
			t.Errorf("%q is taken, or no name", b.name)
		}
		seen[b.name] = true
		for _, r := range b.rows {
			for _, figure := range []string{r.key, r.baseKey} {
				known := figure == "" && r.key != ""
				for _, s := range b.sides {
					known = known || strings.HasPrefix(figure, s.name+" ")
				}
				if !known {
					t.Errorf("%s: %q is of no side", b.name, figure)
				}
			}
		}
	}
}

func TestOnlyWhatBelongsToARunIsForgiven(t *testing.T) {
	t.Parallel()
	unaudited, lagged := result.Finding{Severity: result.Error, Code: "account"}, result.Finding{Severity: result.Error, Code: "generator-lagged"}
	for name, row := range map[string]struct {
		profile  string
		findings []result.Finding
		messages result.Messages
		stolen   float64
		want     error
	}{
		"without a database":           {"closed", []result.Finding{unaudited}, result.Messages{Offered: 9, Confirmed: 9, NotAudited: 9}, 0.05, nil},
		"with one, and not audited":    {"backlog", []result.Finding{unaudited}, result.Messages{Offered: 9, Confirmed: 9, NotAudited: 9}, 0, errUnusable},
		"a starved generator":          {"closed", []result.Finding{unaudited, lagged}, result.Messages{Offered: 9, Confirmed: 9, NotAudited: 9}, 0, errUnusable},
		"messages without a confirm":   {"closed", nil, result.Messages{Offered: 9, Confirmed: 8, NotAudited: 9}, 0, errUnusable},
		"messages left in a queue":     {"closed", nil, result.Messages{Offered: 9, Confirmed: 9, NotAudited: 8}, 0, errUnusable},
		"nothing offered":              {"closed", nil, result.Messages{}, 0, errUnusable},
		"all applied":                  {"backlog", []result.Finding{{Severity: result.Warning, Code: "closed-load"}}, result.Messages{Offered: 9, Confirmed: 9, Applied: 9}, 0, nil},
		"one lost":                     {"backlog", nil, result.Messages{Offered: 9, Confirmed: 9, Applied: 9, Lost: 1}, 0, errUnusable},
		"what held-back workers leave": {"publish", []result.Finding{unaudited}, result.Messages{Offered: 9, Confirmed: 9, NotAudited: 2, QueuedAtEnd: 7}, 0, nil},
		"a schedule on a shared CPU":   {"schedule", []result.Finding{{Severity: result.Error, Code: result.CodeStolenCPU}}, result.Messages{Offered: 9, Confirmed: 9, NotAudited: 9}, 0.11, errUnusable},
		"CPU time on a shared CPU":     {"paced", nil, result.Messages{Offered: 9, Confirmed: 9, NotAudited: 9}, 0.2, nil},
		"a schedule on a quieter one":  {"schedule", nil, result.Messages{Offered: 9, Confirmed: 9, NotAudited: 9}, 0.05, nil},
	} {
		p := must.Get(runs.Profile("profiles/" + row.profile + ".yaml"))(t)
		r := &result.Result{Findings: row.findings, Messages: row.messages}
		r.Environment.Host.StealRatio = &row.stolen
		if err := checkUsable(p, r); !errors.Is(err, row.want) {
			t.Errorf("%s: %v, want %v", name, err, row.want)
		}
	}
}

func TestTheFiguresOfARun(t *testing.T) {
	t.Parallel()
	r := &result.Result{Messages: result.Messages{Offered: 155_000, Confirmed: 154_998, Applied: 40_000}}
	r.Latency.ScheduleLag = &result.Latency{P50: 0.000125, P99: 0.0015}
	r.Process.GeneratorLagP50Seconds = result.Number(0.0001)
	r.Rates.Confirmed, r.Process.CPUShareOfMachine, r.Environment.Host.CPUs = result.Number(5000), result.Number(0.05), 2
	r.Publish.SentEachSecond = []int64{5000, 4975, 5025, 4974, 5026, 5000}
	r.Phases = []result.Phase{{Name: "warm-up", EndSeconds: 1}, {Name: "load", StartSeconds: 1, EndSeconds: 2.5}, {Name: "drain", StartSeconds: 2.5, EndSeconds: 5}}
	for name, want := range map[string]round{
		"schedule": {"us/msg": 26, "load us/msg": 20, "msg/s": 5000, "MB": 80, "median ms": 0.125, "generator ms": 0.1, "ms": 1.5, "s": 4, "messages": 2},
		"backlog":  {"us/msg": 26, "load us/msg": 20, "msg/s": 5000, "MB": 80, "effects/s": 10_000},
	} {
		p := must.Get(runs.Profile("profiles/" + name + ".yaml"))(t)
		if got := figuresOfRun(p, r, usage{154_998 * 26 * time.Microsecond, 80e6}); !maps.Equal(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

func TestGoBenchmarksAreReadByTheirUnits(t *testing.T) {
	t.Parallel()
	got := parseBenchmarkOutput([]byte("goos: linux\nBenchmarkRelay/lanes=2-2   50000   102711 ns/op   9735 rows/s   64.42 MB\nPASS\n"))
	if got["rows/s"] != 9735 || got["MB"] != 64.42 || got["ns/op"] != 102711 {
		t.Errorf("%v", got)
	}
	if got := parseBenchmarkOutput([]byte("FAIL\n")); len(got) != 0 {
		t.Errorf("a failure reports %v", got)
	}
}

func TestASampleBelongsToTheObserverOnItsStack(t *testing.T) {
	t.Parallel()
	p := &pprof.Profile{SampleType: []*pprof.ValueType{{Type: "samples", Unit: "count"}}, PeriodType: &pprof.ValueType{}, Period: 1}
	for _, stack := range []string{ // leaf first
		"sync.(*Mutex).Lock spillway/internal/observe/ledger.(*Ledger).update spillway/loadgen/publish.(*Publisher).settled",
		"spillway/internal/event.Work.Acked spillway/workers.(*session).loop",
		"compress/flate.(*compressor).deflate github.com/prometheus/client_golang/prometheus/promhttp.HandlerFor net/http.(*conn).serve",
		"syscall.Write spillway/internal/fault/injector.(*evidence).Delivered",
		"syscall.Write spillway/internal/broker/rabbit.(*wire).flush",
		"spillway/internal/fault/injector.(*timeline).run",
		"spillway/internal/eventual.Load.Nothing",
		"runtime.gcBgMarkWorker",
	} {
		s := &pprof.Sample{Value: []int64{1}}
		for name := range strings.FieldsSeq(stack) {
			f := &pprof.Function{ID: uint64(len(p.Function) + 1), Name: name}
			l := &pprof.Location{ID: f.ID, Line: []pprof.Line{{Function: f}}}
			p.Function, p.Location, s.Location = append(p.Function, f), append(p.Location, l), append(s.Location, l)
		}
		p.Sample = append(p.Sample, s)
	}
	path := filepath.Join(t.TempDir(), "cpu.pprof")
	file := must.Get(os.Create(path))(t)
	must.Do(t, errors.Join(p.Write(file), file.Close()))
	if got, err := cpuPercent(path, observerFuncs); err != nil || got != 50 {
		t.Errorf("%v %%, %v; want half", got, err)
	}
}

func TestTracesCountWhereverTheyAreMade(t *testing.T) {
	t.Parallel()
	for _, part := range []any{(*trace.Recorder).Settled, (*traceexport.Traces).Report, (*http.Transport).RoundTrip} {
		if name := runtime.FuncForPC(reflect.ValueOf(part).Pointer()).Name(); !traceFuncs.MatchString(name) {
			t.Errorf("%s does not count", name)
		}
	}
}

func TestAMillionThatWasNotSeenHasNoMemory(t *testing.T) {
	t.Parallel()
	got, err := memoryOf([][]float64{{10e6, 30e6, 20e6}, {40e6}}, 59e6)
	if err != nil || got["MB"] != 59 || got["million 1 MB"] != 20 || got["million 2 MB"] != 40 {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := memoryOf([][]float64{{10e6}, nil}, 59e6); !errors.Is(err, errNoMemory) {
		t.Errorf("%v", err)
	}
	if child.Resident([]int{os.Getpid()}) < 1e6 {
		t.Error("this process takes no memory")
	}
}

func TestAnUnknownNameGetsThoseThatThereAre(t *testing.T) {
	t.Parallel()
	for only, want := range map[string]int{"": len(benchmarks()), "inbox,relay": 3, "speed": 0} {
		o := must.Get(parse([]string{"-only", only}))(t)
		picked, err := pick(o, benchmarks(), benchmark.String)
		if len(picked) != want || (want == 0 && (!errors.Is(err, errNoMatch) || !strings.Contains(err.Error(), "plain-loop"))) {
			t.Errorf("%q: %v, %v; want %d", only, picked, err, want)
		}
	}
}

// A renamed observer must not be counted as zero. A Go program has the names that its CPU profiles use, even if it is stripped.
func TestObserverPrefixes_nameFunctionsOfTheProgram(t *testing.T) {
	t.Parallel()
	program := must.Get(os.ReadFile(programtest.Spillway(t)))(t)
	for _, prefix := range observerPrefixes {
		if !bytes.Contains(program, []byte("\x00"+prefix)) { // the table of function names separates them by zeros
			t.Errorf("no function's name starts with %s", prefix)
		}
	}
}

func TestRatiosOnFastMachine_belongToRows(t *testing.T) {
	t.Parallel()
	isLabel := map[string]bool{}
	for _, b := range benchmarks() {
		for _, r := range b.rows {
			isLabel[r.label] = true
		}
	}

	for label := range ratiosOnFastMachine {
		if !isLabel[label] {
			t.Errorf("no benchmark has the row %q", label)
		}
	}
}
