package main

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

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
