package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"spillway/internal/testutil/must"
)

// TestRest_runsWhatShortLeft runs the tests of testdata/sample with -short, and then those that are
// left.
func TestRest_runsWhatShortLeft(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	program, logFile := filepath.Join(dir, "testlog"), filepath.Join(dir, "log")
	must.Get(exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", program, ".").Output())(t)
	passed := func(flags ...string) (names []string) {
		args := append([]string{"test", "-json", "-vet=off", "-exec", program + " exec " + logFile, "./testdata/sample"}, flags...)
		var log strings.Builder
		must.Do(t, printEvents(strings.NewReader(string(must.Get(exec.CommandContext(t.Context(), "go", args...).Output())(t))), t.Output(), &log, false))
		must.Do(t, os.WriteFile(logFile, []byte(log.String()), 0o600))
		for _, e := range must.Get(readLog(strings.NewReader(log.String())))(t) {
			if e.Action == "pass" && e.Test != "" {
				names = append(names, e.Test)
			}
		}
		return slices.Sorted(slices.Values(names))
	}
	if got, want := passed("-short"), strings.Fields("TestMixed TestMixed/a_[b|c TestSeeds TestSeeds/0 TestShort TestShort/sub"); !slices.Equal(got, want) {
		t.Errorf("with -short: %v, want %v", got, want)
	}
	if got, want := passed(), strings.Fields("TestMixed TestMixed/a_(b|c/long TestSeeds TestSeeds/0 TestSeeds/1 TestShortNot"); !slices.Equal(got, want) {
		t.Errorf("the rest: %v, want %v", got, want)
	}
}

func TestFinished_leavesPackage(t *testing.T) {
	t.Parallel()
	test, ok := event{Action: "pass", Package: "p", Test: "TestA"}, event{Action: "pass", Package: "p"}
	for name, c := range map[string]struct {
		log         []event
		again, done []string
		left        bool
	}{
		"all passed":      {[]event{test, ok}, nil, []string{"TestA"}, false},
		"another package": {[]event{{Action: "pass", Package: "q", Test: "TestA"}, {Action: "pass", Package: "q"}}, nil, nil, true},
		"a panic":         {[]event{test, {Action: "fail", Package: "p"}}, nil, []string{"TestA"}, true},
		"a skip":          {[]event{test, {Action: "skip", Package: "p", Test: "TestB"}, ok}, nil, []string{"TestA"}, true},
		"all shortened":   {[]event{test, ok}, []string{wholePackage}, nil, true},
	} {
		if done, left := finished(c.log, "p", c.again); !slices.Equal(done, c.done) || left != c.left {
			t.Errorf("%s: %v, %t, want %v, %t", name, done, left, c.done, c.left)
		}
	}
}

func TestShortened_helperConcernsWholePackage(t *testing.T) {
	t.Parallel()
	source := "func TestA(t *testing.T) {\n}\n\nfunc seeds() int {\n\tif testing." + "Short() {\n\t\treturn 1\n\t}\n\treturn 9\n}\n"
	if got := must.Get(shortened(fstest.MapFS{"a_test.go": {Data: []byte(source)}}))(t); !slices.Equal(got, []string{wholePackage}) {
		t.Errorf("got %q", got)
	}
}

func TestPrintEvents_showsFailedAndUnfinishedTests(t *testing.T) {
	t.Parallel()
	const events = `{"Action":"build-output","Output":"a warning\n"}
{"Action":"output","Package":"p","Test":"TestA","Output":"held a slot for 2.5 s\n"}
{"Action":"pass","Package":"p","Test":"TestA","Elapsed":90}
{"Action":"output","Package":"p","Test":"TestB","Output":"=== RUN   TestB\n"}
{"Action":"output","Package":"p","Test":"TestC","Output":"hangs\n"}
{"Action":"output","Package":"p","Test":"TestB","Output":"is wrong\n"}
{"Action":"fail","Package":"p","Test":"TestB"}
{"Action":"output","Package":"p","Output":"FAIL p\n"}
{"Action":"fail","Package":"p"}
`
	var out, log strings.Builder
	must.Do(t, printEvents(strings.NewReader(events), &out, &log, false))
	if want := "a warning\nis wrong\nhangs\nFAIL p\n"; out.String() != want {
		t.Errorf("printed %q, want %q", out.String(), want)
	}
	if got := must.Get(readLog(strings.NewReader(log.String())))(t); len(got) != 3 || got[0].Elapsed != 2.5 {
		t.Errorf("logged %v", got)
	}
}

func TestShown_keepsTimeoutInOutputOfPassedTest(t *testing.T) {
	t.Parallel()
	lines := []string{"--- PASS: TestA (1.00s)\n", "panic: test timed out after 20m0s\n", "\trunning tests:\n"}
	if got := shown(event{Action: "pass", Test: "TestA"}, lines, nil, false); !slices.Equal(got, lines) {
		t.Errorf("shown %q, want %q", got, lines)
	}
}

func TestSlotTimes_leaveOutTheWaitsOfSubtests(t *testing.T) {
	t.Parallel()
	slots := slotTimes{}
	for _, row := range []struct {
		test, output string
		want         float64
	}{
		{"TestA/first", "held a slot for 2.0 s", 2},
		{"TestA/second", "held a slot for 3.0 s", 3},
		{"TestA", "", 5},
		{"TestB", "", 70},
	} {
		if got := slots.elapsed(event{Package: "p", Test: row.test, Elapsed: 70}, []string{row.output}); got != row.want {
			t.Errorf("%s took %v s, want %v", row.test, got, row.want)
		}
	}
}
