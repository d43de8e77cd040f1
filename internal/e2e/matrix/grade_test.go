package matrix

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// A report is a drill in the output of spillway drill --json.
type report struct {
	Name, Status, Summary string
	RunID                 string `json:"run_id"`
	Reasons               []string
	Checks                []check
	Messages              *struct { // nil without a run
		Confirmed, Parked int
		Queued            int `json:"queued_at_end"`
	}
}

type check struct{ Name, Status, Evidence string }

// ofProfile reports whether c is an expectation. Those judge the load, or repeat another check.
func (c check) ofProfile() bool { return strings.HasPrefix(c.Name, "expect.") }

// status returns the status of a check. One that is not listed was not made.
func (r report) status(name string) string {
	if i := slices.IndexFunc(r.Checks, func(c check) bool { return c.Name == name }); i >= 0 {
		return r.Checks[i].Status
	}
	return "unknown"
}

// asReference marks the checks that a reference run cannot make of itself as unknown. They may still not pass.
func (r report) asReference() {
	for i, c := range r.Checks {
		if (c.Name == "effects" || c.Name == "duplicates") && c.Status == "not_applicable" {
			r.Checks[i].Status = "unknown"
		}
	}
}

// truth has the number of messages that really violate each check.
type truth map[string]int

// linesOf returns the part of a record that is about a database. Reference runs and earlier attempts of the
// drill have others.
func linesOf(record, database string) (lines []string) {
	var current string
	for line := range strings.Lines(record) {
		line = strings.TrimSpace(line)
		if name, ok := strings.CutPrefix(line, "database "); ok {
			current = name
		} else if current == database {
			lines = append(lines, line)
		}
	}
	return lines
}

// readRecord derives the truth about a database from the consumer's record. It returns nil if the
// last process did not add its tables. With events, a message is lost unless it was announced.
func readRecord(record, database string, events bool) truth {
	var what, id string
	count := map[string]map[string]int{} // by step and id
	acked := map[string]bool{}           // whether the last delivery of an id was acked
	for _, line := range linesOf(record, database) {
		switch what, id, _ = strings.Cut(line, " "); what {
		case "started": // the tables of an earlier process are out of date
			count["handled"], count["effect"], count["stored"], count["stale"] = nil, nil, nil, nil
		case "delivered", "acked":
			acked[id] = what == "acked"
		}
		if count[what] == nil {
			count[what] = map[string]int{}
		}
		count[what][id]++
	}
	if what != "ended" {
		return nil
	}
	found := truth{"order": len(count["stale"])}
	for id, acked := range acked {
		handled, effects := count["handled"][id] > 0, count["effect"][id]
		done := handled && (!events || count["announced"][id] > 0)
		for name, violated := range map[string]bool{
			"loss":       acked && !done && count["parked"][id]+count["stored"][id] == 0,
			"duplicates": effects > 1,
			"effects":    handled && effects == 0,
			"acks":       handled && !acked,
			"loops":      count["retried"][id] >= 3, // the fewest requeues that the diagnosis calls a loop
			"progress":   !acked,
		} {
			if violated {
				found[name]++
			}
		}
	}
	maps.DeleteFunc(found, func(_ string, n int) bool { return n == 0 })
	return found
}

const right, unknown, wrong = "right", "unknown", "wrong"

// grade compares a report with the truth.
func grade(s scenario, r report, found truth) (mark, why string) {
	if found == nil {
		return "", "the consumer did not end by SIGTERM, so its record is no truth"
	}
	accused := false
	for _, c := range r.Checks {
		if c.ofProfile() {
			continue
		}
		if c.Status == "fail" && (s.sound() || found[c.Name] == 0) {
			return wrong, "false accusation of " + c.Name + ": " + c.Evidence
		}
		if c.Status == "pass" && found[c.Name] > 0 && slices.Contains([]string{"loss", "duplicates", "effects", "order"}, c.Name) {
			return wrong, "false pass of " + c.Name + ": " + c.Evidence // the tables leave no doubt about these
		}
		accused = accused || c.Status == "fail"
	}
	switch status := r.status(s.check); {
	case r.Status == "fail" && !accused, r.Status == "pass" && accused:
		return wrong, "the drill's status contradicts its checks"
	case r.Status == "inconclusive" && status == "pass" && found[s.check] == 0: // as when a starved machine made the fault miss
		return unknown, "the drill is inconclusive"
	case !s.sound() && status != "fail" && status != "unknown":
		return wrong, s.check + " is " + status + " despite the defect"
	case s.sound() && status == "pass" && r.Status == "pass":
		return right, ""
	case r.Status == "fail" && found[s.check] > 0: // also by another check: from outside, a loop shows as stuck messages
		return right, ""
	default:
		return unknown, s.check + " is " + status
	}
}

// contradiction returns how a report with fewer observations differs from a fuller one, other than
// by being unknown, or "". They are of two runs, and a fault may have hit only one. So a check is
// compared only if both runs have violated it, or neither.
func contradiction(fuller, fewer *outcome) string {
	for _, c := range fuller.report.Checks {
		if c.ofProfile() || (fuller.found[c.Name] > 0) != (fewer.found[c.Name] > 0) {
			continue
		}
		if now := fewer.report.status(c.Name); (c.Status == "pass" || c.Status == "fail") && now != c.Status && now != "unknown" {
			return fmt.Sprintf("%s turned from %s to %s", c.Name, c.Status, now)
		}
	}
	return ""
}

func TestContradiction_needsTheSameTruth(t *testing.T) {
	t.Parallel()
	run := func(loss string, found truth) *outcome {
		return &outcome{report: report{Checks: []check{{Name: "loss", Status: loss}}}, found: found}
	}
	hit := run("fail", truth{"loss": 3})
	if why := contradiction(hit, run("pass", truth{"loss": 1})); why != "loss turned from fail to pass" {
		t.Errorf("both runs have lost messages: %q", why)
	}
	if why := contradiction(hit, run("pass", truth{})); why != "" {
		t.Errorf("the fault has missed the second run: %q", why)
	}
}

func TestReadRecord_findsEachViolation(t *testing.T) {
	t.Parallel()
	record := "database old,delivered x,acked x,database new,started 1,handled twice,effect twice,ended 1,database new,started 2," +
		"delivered lost,acked lost,delivered parked,parked parked,acked parked,delivered stored,acked stored,delivered twice,acked twice," +
		"delivered bare,acked bare,delivered bare,delivered loop,retried loop,retried loop,retried loop," +
		"handled twice,handled bare,effect twice,effect twice,stored stored,stale order-1"
	record = strings.ReplaceAll(record, ",", "\n")
	if got := readRecord(record, "new", false); got != nil {
		t.Errorf("a record without an end: %v, want nil", got)
	}
	want := truth{"loss": 1, "duplicates": 1, "effects": 1, "acks": 1, "loops": 1, "progress": 2, "order": 1}
	if got := readRecord(record+"\nended 2\ndatabase twin\nstarted 3\nended 3\n", "new", false); !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestGrade_holdsAReportToTheTruth(t *testing.T) {
	t.Parallel()
	sound, defective, lost := scenario{behaviour: "sound", check: "loss"}, scenario{check: "loss"}, truth{"loss": 1}
	for i, c := range []struct {
		scenario
		found             truth
		drill, loss, want string
	}{
		{sound, truth{}, "pass", "pass", right},
		{sound, truth{}, "inconclusive", "pass", unknown},
		{sound, truth{}, "fail", "pass", wrong},
		{sound, lost, "fail", "fail", wrong},
		{sound, lost, "pass", "pass", wrong},
		{sound, nil, "pass", "pass", ""},
		{defective, lost, "fail", "fail", right},
		{defective, lost, "pass", "unknown", unknown},
		{defective, lost, "pass", "not_applicable", wrong},
		{defective, truth{}, "pass", "pass", wrong},
		{defective, truth{}, "inconclusive", "pass", unknown},
		{defective, lost, "inconclusive", "pass", wrong},
		{defective, truth{}, "fail", "fail", wrong},
	} {
		if got, why := grade(c.scenario, report{Status: c.drill, Checks: []check{{Name: "loss", Status: c.loss}}}, c.found); got != c.want {
			t.Errorf("case %d: %s (%s), want %s", i, got, why, c.want)
		}
	}
}

func databaseOf(runID string) string { return "spillway_" + strings.ReplaceAll(runID, "-", "_") }
