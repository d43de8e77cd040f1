//go:build all

package matrix

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"spillway/internal/broker/brokertest"
	"spillway/internal/stack"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/programtest"
)

const (
	// parallelSuites just keep two CPUs busy.
	parallelSuites = 5
	// suiteTimeout ends a suite that hangs.
	suiteTimeout = 15 * time.Minute
)

// TestCommits_verdictsAreTrue drills services that spillway knows only by their commits, without
// and with service.writes. No verdict may contradict the service's tables, and with service.writes
// at most one service in ten may be unknown.
func TestCommits_verdictsAreTrue(t *testing.T) {
	t.Parallel()
	b := newCommitBench(t)
	isOverBudget := programtest.Budget(t)
	suites := programtest.Rotated(t, allSuites())
	if !*whole {
		suites = sampleSuites(programtest.Seed(t))
	}
	next := make(chan int, len(suites))
	for i := range suites {
		next <- i
	}
	close(next)
	verdicts := make([]verdict, len(suites))
	var running sync.WaitGroup
	for range parallelSuites {
		running.Go(func() {
			for i := range next {
				if isOverBudget() {
					return
				}
				t.Run(suites[i].String(), func(t *testing.T) { verdicts[i] = b.decide(t, suites[i]) })
			}
		})
	}
	running.Wait()
	verdicts = slices.DeleteFunc(verdicts, func(v verdict) bool { return v.graded == nil }) // excluded by -run or the budget, or failed to run
	if len(verdicts) == 0 {
		t.Fatal("no service was judged")
	}
	fmt.Fprintf(os.Stdout, "%d of %d suites were judged\n", len(verdicts), len(suites))
	printVerdicts(os.Stdout, verdicts)
	var undecided []string
	verdicts = slices.DeleteFunc(verdicts, func(v verdict) bool { return !v.writes })
	for _, v := range verdicts {
		if v.word() == unknown {
			undecided = append(undecided, v.details())
		}
	}
	if len(undecided) > max(1, len(verdicts)/10) || (len(undecided) > 0 && !*whole) {
		t.Errorf("%d services are unknown with service.writes:\n%s", len(undecided), strings.Join(undecided, "\n"))
	}
}

// TestCommits_serialRunProvesALostUpdate drills a service whose neighbouring messages race in every run, so that
// only a serial reference run differs from the drill.
//
// A serial run gives up on a busy machine, and the drill is then rightly inconclusive. So this test runs before the
// parallel ones, and repeats a drill that has this reason.
func TestCommits_serialRunProvesALostUpdate(t *testing.T) { //nolint:paralleltest // see above
	const attempts = 4
	b := newCommitBench(t)
	b.build(t, lostUpdate.program)
	b.results = filepath.Join(b.results, "serial")
	var v verdict
	var err error
	for range attempts {
		v, err = b.drill(t, suite{service: lostUpdate, drills: []string{duplicate}}, longDrain)
		if v.word() != unknown || !strings.Contains(v.details(), "too slow for a run with one message at a time") {
			break
		}
		t.Logf("the serial run gave up: %s", v.details())
	}
	serialRuns := must.Get(filepath.Glob(filepath.Join(v.dir, "*", "twins", "calm-*-serial")))(t)
	if err != nil || v.word() != "fail" || !strings.Contains(v.details(), "lose updates of stock.reserved") || len(serialRuns) == 0 {
		t.Fatalf("%s\nserial runs: %v; error: %v", v.details(), serialRuns, err)
	}
	must.Do(t, os.RemoveAll(b.results))
}

// commitBench has what the suites share. Each starts its own PostgreSQL, so that it can hold commits.
type commitBench struct {
	*workshop
	spillway, results string
	env, source       []string
}

func newCommitBench(t *testing.T) *commitBench {
	t.Helper()
	broker := brokertest.SharedServerURI(t, "SPILLWAY_TEST_URI")
	b := &commitBench{workshop: newWorkshop(t), spillway: programtest.Spillway(t)}
	b.results = filepath.Join(b.repository, "results", "matrix")
	// An empty cache hides a running stack, but also the installed servers. Those of root run as
	// nobody, who cannot enter t.TempDir.
	cache := must.Get(os.MkdirTemp("", "spw-"))(t)
	t.Cleanup(func() { os.RemoveAll(cache) })
	must.Do(t, os.Chmod(cache, 0o755))
	installed := must.Get(stack.Pick(t.Context(), stack.Options{Root: os.Getenv("SPILLWAY_STACK_ROOT")}))(t)
	if b.source = []string{"--root", installed.Root}; installed.Root == "" {
		b.source = []string{"--source", string(installed.Source)}
	}
	b.env = append(os.Environ(), "XDG_CACHE_HOME="+cache, "SPILLWAY_URI="+broker, "SPILLWAY_MANAGEMENT="+os.Getenv("SPILLWAY_TEST_MANAGEMENT"),
		"PATH="+filepath.Join(b.dir, "venv", "bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
	return b
}

// decide runs a suite, and repeats it as bench.decide repeats a cell. It keeps the files of a wrong
// verdict, and of an unknown drill with service.writes.
func (b *commitBench) decide(t *testing.T, s suite) verdict {
	t.Helper()
	b.build(t, s.program)
	drain := shortDrain
	if s.defect == "" || s.program != "styles" { // the others restart slowly, and then have a backlog
		drain = longDrain
	}
	v, err := b.drill(t, s, drain)
	if v.named(wrong, "") == nil && (err != nil || (v.word() == unknown && s.writes)) {
		t.Logf("repeating: %s\nerror: %v", v.details(), err)
		v, err = b.drill(t, s, longDrain)
	}
	switch {
	case err != nil:
		t.Fatalf("no verdict: %v\n%s", err, v.details())
	case v.word() == wrong:
		t.Error(v.details())
	default:
		t.Log(v.details())
		if !s.writes || v.named(unknown, "") == nil {
			must.Do(t, os.RemoveAll(v.dir))
		}
	}
	return v
}

func (b *commitBench) drill(t *testing.T, s suite, drain string) (verdict, error) {
	t.Helper()
	v := verdict{suite: s, dir: filepath.Join(b.results, strings.ReplaceAll(s.String(), "/", "_"))}
	file := func(name string) string { return filepath.Join(v.dir, name) }
	must.Do(t, os.RemoveAll(v.dir))
	must.Do(t, os.MkdirAll(v.dir, 0o755))
	ctx, cancel := context.WithTimeout(t.Context(), suiteTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, b.spillway, append([]string{"drill"}, b.source...)...)
	cmd.Dir, cmd.Env = b.dir, b.env
	reports, err := runDrills(t, cmd, v.dir, b.profile(t, s, v.dir, drain), s.drills...)
	for _, r := range reports {
		g := graded{report: r, mark: unknown, why: "not run"}
		if r.Messages != nil {
			var held tables
			record, _ := os.ReadFile(file(databaseOf(r.RunID))) // Unmarshal reports an empty one
			if bad := json.Unmarshal(record, &held); bad != nil || held.Applied > r.Messages.Confirmed {
				err = fmt.Errorf("%s sent %d messages, and the witness recorded %q", r.Name, r.Messages.Confirmed, record)
				continue
			}
			g.found = harm(r, held)
			g.mark, g.why = gradeDrill(s.service, r, g.found)
		}
		v.graded = append(v.graded, g)
	}
	return v, err
}
