//go:build all

package pairs

import (
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"

	"golang.org/x/sync/errgroup"

	"spillway/internal/broker/brokertest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/programtest"
)

var whole = flag.Bool("whole", false, "try every row of the covering array in each command, instead of one")

// parallel is the number of trials at a time. They mostly wait.
const parallel = 6

func TestPairs_areAnsweredOrRefused(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	valid, invalid := splitByValidity(t)
	rows := coveringArray(valid, invalid)
	seed := programtest.Seed(t)

	var running errgroup.Group
	running.SetLimit(parallel)
	for i, c := range commands {
		chosen := rows
		if !*whole {
			chosen = []row{rows[(seed+uint64(i))%uint64(len(rows))]}
		}
		for _, p := range invalid { // a refusal takes no time
			chosen = append(slices.Clip(chosen), row{p})
		}

		for _, r := range chosen {
			running.Go(func() error {
				r.cover(func(profile set) bool { return b.isRefused(t, c, profile) })
				return nil
			})
		}
	}
	must.Do(t, running.Wait())

	fmt.Fprintf(os.Stdout, "%d features, %d pairs, of which %d are invalid; %d profiles cover the others\n", len(features), len(valid)+len(invalid), len(invalid), len(rows))
	b.printCounts(os.Stdout)
}

// bench has what the trials share.
type bench struct {
	executable string
	env        []string
	formats    []string // of report
	results    string   // keeps the directories of failed trials

	mu     sync.Mutex            // guards trials
	trials map[string]func() int // by name; each runs once, and returns its outcome
}

func newBench(t *testing.T) *bench {
	t.Helper()
	b := &bench{executable: programtest.Spillway(t), trials: map[string]func() int{}}
	b.results = must.Get(filepath.Abs("../../../results/pairs"))(t)

	consumer := programtest.Build(t, "../matrix/testdata/consumer")
	b.env = append(os.Environ(), "PATH="+filepath.Dir(consumer)+":"+os.Getenv("PATH"), "SPILLWAY_METRICS_ADDR=127.0.0.1:0")
	for _, server := range []string{"URI", "MANAGEMENT", "JETSTREAM", "KAFKA", "SQS", "POSTGRES"} {
		b.env = append(b.env, "SPILLWAY_"+server+"="+brokertest.SharedServerURI(t, "SPILLWAY_TEST_"+server))
	}

	completions := must.Get(exec.Command(b.executable, "__complete", "report", "--format", "").Output())(t)
	formats, _, _ := strings.Cut(string(completions), ":") // a directive for the shell follows
	if b.formats = strings.Fields(formats); !slices.Contains(b.formats, "html") {
		t.Fatalf("the formats of report are %q", b.formats)
	}
	return b
}

// Outcomes of a trial, besides its exit code.
const (
	excluded = -1 // by -run
	failed   = -2
)

// isRefused makes a trial as a subtest, unless it has been made. One that -run excludes counts as
// refused, so that -run can select the smaller profiles of a refusal, too.
func (b *bench) isRefused(t *testing.T, c command, profile set) bool {
	t.Helper()
	name := c.name + "/" + profile.String()

	b.mu.Lock()
	if b.trials[name] == nil {
		b.trials[name] = sync.OnceValue(func() int {
			outcome := excluded
			if !t.Run(name, func(t *testing.T) { outcome = b.try(t, c, profile) }) {
				return failed
			}
			return outcome
		})
	}
	outcomeOf := b.trials[name]
	b.mu.Unlock()

	outcome := outcomeOf()
	return outcome == result.ExitUsage || outcome == excluded
}

func (b *bench) try(t *testing.T, c command, profile set) int {
	t.Helper()
	tr := &trial{bench: b, command: c, profile: profile, dir: filepath.Join(b.results, c.name, profile.String()), temp: t.TempDir()}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("files: %s", tr.dir)
		} else {
			must.Do(t, os.RemoveAll(tr.dir))
		}
	})
	return tr.run(t)
}

// printCounts prints the outcomes of each command, once all trials have ended.
func (b *bench) printCounts(w io.Writer) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	defer table.Flush()

	fmt.Fprintln(table, "command\texit 0\texit 3\texit 5\trefused\tfailed")
	for _, c := range commands {
		n := map[int]int{}
		for name, outcomeOf := range b.trials {
			if path.Dir(name) == c.name {
				n[outcomeOf()]++
			}
		}
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%d\n", c.name, n[result.ExitPass], n[result.ExitMissed], n[result.ExitInvalid], n[result.ExitUsage], n[failed])
	}
}
