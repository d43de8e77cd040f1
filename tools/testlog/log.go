package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// event is a line of `go test -json`; see `go doc test2json`. The log holds those that end a test
// or a package.
type event struct {
	Action  string  `json:"action"`
	Package string  `json:"package"`
	Test    string  `json:"test"` // "" for the package
	Elapsed float64 `json:"elapsed"`
	Output  string  `json:"output,omitempty"`
}

// slotTime matches what a test of internal/e2e logs. Its elapsed time is mostly the wait for a slot.
var slotTime = regexp.MustCompile(`held a slot for ([0-9.]+) s`)

// slotTimes has the seconds for which the subtests of a test held slots, by package and test.
type slotTimes map[[2]string]float64

// elapsed returns the seconds of a test that has ended, without its waits for a slot and those of
// its subtests.
func (s slotTimes) elapsed(end event, output []string) float64 {
	seconds, held := s[[2]string{end.Package, end.Test}]
	switch m := slotTime.FindStringSubmatch(strings.Join(output, "")); {
	case m != nil:
		seconds, _ = strconv.ParseFloat(m[1], 64)
	case held:
		seconds = min(seconds, end.Elapsed) // subtests may run in parallel
	default:
		return end.Elapsed
	}
	if i := strings.LastIndexByte(end.Test, '/'); i >= 0 {
		s[[2]string{end.Package, end.Test[:i]}] += seconds
	}
	return seconds
}

// printEvents prints the output of each test that fails or does not end, in one piece, and the
// result of each package. If verbose, it prints the output of the other tests too.
func printEvents(in io.Reader, out, log io.Writer, verbose bool) error {
	running := map[string]map[string][]string{} // lines of output, by package and test
	slots := slotTimes{}
	return eachEvent(in, func(e event) error {
		if running[e.Package] == nil {
			running[e.Package] = map[string][]string{}
		}
		tests := running[e.Package]
		switch e.Action {
		case "build-output":
			fmt.Fprint(out, e.Output)
		case "output":
			if !strings.HasPrefix(e.Output, "=== ") { // RUN, PAUSE and the like
				tests[e.Test] = append(tests[e.Test], e.Output)
			}
		case "pass", "fail", "skip":
			lines := tests[e.Test]
			delete(tests, e.Test)
			e.Elapsed = slots.elapsed(e, lines) // only for the list of slow tests
			fmt.Fprint(out, strings.Join(shown(e, lines, tests, verbose), ""))
			return json.NewEncoder(log).Encode(e) // in one write, since several processes append
		}
		return nil
	})
}

// shown returns the lines to print at the end of a test or a package. others holds the output of the
// package's tests that have not ended.
func shown(end event, lines []string, others map[string][]string, verbose bool) []string {
	// If a package times out just after a test has passed, go test reports the panic as that test's output.
	hasTimeout := slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, "panic: test timed out") })
	switch all := verbose || end.Action == "fail" || hasTimeout; {
	case all && end.Test == "":
		var unfinished []string
		for _, name := range slices.Sorted(maps.Keys(others)) {
			unfinished = append(unfinished, others[name]...)
		}
		return append(unfinished, lines...)
	case all:
		return lines
	case end.Test == "":
		return lines[max(0, len(lines)-1):] // the line that starts with ok
	default:
		return nil
	}
}

// eachEvent calls use for each line. One that is not JSON counts as output of the build.
func eachEvent(in io.Reader, use func(event) error) error {
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Action: "build-output", Output: string(line)}
		}
		if err := use(e); err != nil {
			return err
		}
	}
}

func readLog(in io.Reader) (log []event, err error) {
	err = eachEvent(in, func(e event) error {
		log = append(log, e)
		return nil
	})
	return log, err
}

// slowestShown is the length of each list of printSlowest.
const slowestShown = 20

func printSlowest(out io.Writer, log []event) {
	slices.SortStableFunc(log, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	for _, kind := range []string{"packages", "tests"} {
		fmt.Fprintf(out, "\nSlowest %s:\n", kind)
		list := slices.DeleteFunc(slices.Clone(log), func(e event) bool { return (e.Test == "") != (kind == "packages") })
		for _, e := range list[:min(len(list), slowestShown)] {
			fmt.Fprintf(out, "%6.1f s  %s\n", e.Elapsed, strings.TrimSpace(e.Package+" "+e.Test))
		}
	}
}
