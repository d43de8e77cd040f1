package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/envelope"
	"spillway/internal/result"
	"spillway/internal/result/journal"
	"spillway/internal/testutil/must"
)

var explainedStart = time.Date(2026, 12, 1, 10, 15, 0, 0, time.UTC)

// explainedID returns the id of a message that is due at second seq.
func explainedID(seq int64) string {
	return envelope.Identity{Run: "run-1", Seq: seq}.MessageID(explainedStart.Add(time.Duration(seq) * time.Second))
}

// explainedRun writes a run of 10 messages that lost messages 3 and 4, and unlisted others.
func explainedRun(t *testing.T, unlisted int64) (dir string) {
	t.Helper()
	dir = t.TempDir()
	must.Do(t, result.Write(dir, &result.Result{
		Run: result.Run{ID: "run-1"}, Profile: json.RawMessage("{}"), Messages: result.Messages{Offered: 10, Lost: 2 + unlisted},
		Faults: []result.Fault{{Kind: "postgres.stop", StartSeconds: 2.5, EndSeconds: 5}, {Kind: "service.kill", StartSeconds: 8, EndSeconds: 9}},
	}))
	var messages []*journal.Message
	for _, seq := range []int64{3, 4} {
		at := float64(seq)
		messages = append(messages, &journal.Message{
			ID: explainedID(seq), Seq: seq, Problems: []string{journal.Lost}, Queues: []string{"=cmd;=1"}, Faults: []string{"postgres.stop"},
			DueSeconds: new(at), ConfirmedSeconds: new(at + 0.125),
			Events: []journal.Event{{AtSeconds: at + 0.125, Name: "confirmed"}, {AtSeconds: at + 0.25, Name: "acked", Detail: "from \x1b[2Jorders"}},
		})
	}
	must.Do(t, journal.Write(dir, &journal.Summary{
		Schema: journal.Schema, Run: "run-1", ClockStart: explainedStart, Offered: 10, Sequences: 10, Messages: 2 + unlisted, Listed: 2,
		Problems: []journal.Problem{{
			Name: journal.Lost, Count: 2 + unlisted, FirstDueSeconds: new(3.0), LastDueSeconds: new(4.0),
			DueDuring: []journal.FaultCount{{Fault: "postgres.stop", Count: 2}}, FirstIDs: []string{explainedID(3), explainedID(4)},
		}},
	}, slices.Values(messages)))
	return dir
}

func wantExplained(t *testing.T, args []string, wantCode int, wants ...string) string {
	t.Helper()
	code, out, errs := runCommand(t, "", append([]string{"explain"}, args...)...)
	for _, want := range wants {
		if code != wantCode || !strings.Contains(out+errs, want) {
			t.Errorf("explain %q: exit %d, want %d and %q in\n%s%s", args, code, wantCode, want, out, errs)
		}
	}
	return out
}

func TestExplain_summarisesRun(t *testing.T) {
	t.Parallel()
	dir := explainedRun(t, 0)
	wantExplained(t, []string{dir}, 0, "2 of 10 messages had a problem", "2 of 2 lost messages were due during postgres.stop; all were due from 3.00 s to 4.00 s.",
		"spillway explain "+dir+" "+explainedID(3))
	wantExplained(t, []string{filepath.Join(dir, result.FileResult), "--json"}, 0, `"fault": "postgres.stop"`)
	if _, out, _ := runCommand(t, "", "__complete", "explain", dir, ""); !strings.Contains(out, explainedID(4)+"\tlost\n") {
		t.Errorf("completion %q lacks the ids", out)
	}
}

func TestMessagesCSV_isSafeForSpreadsheets(t *testing.T) {
	t.Parallel()
	lines := strings.Split(string(must.Get(os.ReadFile(filepath.Join(explainedRun(t, 0), journal.FileMessages)))(t)), "\n")
	want := explainedID(3) + `,lost,3,2026-12-01T10:15:03.000Z,3.000000,3.125000,3.250000,acked from \x1b[2Jorders,'=cmd;'=1,postgres.stop,false,`
	if !strings.HasPrefix(lines[0], "id,problem,seq,") || lines[1] != want {
		t.Errorf("lines %q, want the second to be %q", lines, want)
	}
}

func TestExplain_printsTimelineFaultAndLog(t *testing.T) {
	t.Parallel()
	dir, id := explainedRun(t, 0), explainedID(3)
	log := "start\r\ndropped \x1b]0;title\a" + id + "\r\n" + explainedID(4) + "\r\n" +
		strings.Repeat("x", 1<<20) + strings.ToUpper(id) + "\n" + strings.Repeat(strings.ReplaceAll(id, "-", "")+"\n", 50) + "\n(7 more bytes were omitted)\n"
	must.Do(t, os.WriteFile(filepath.Join(dir, "service-1.log"), []byte(log), 0o600))
	must.Do(t, os.Mkdir(filepath.Join(dir, "service-2.log"), 0o700))
	out := wantExplained(t, []string{dir, id}, 0, "lost: confirmed by the broker", "active fault: postgres.stop, from 2.500 s to 5.000 s", `
     2.5000  10:15:02.500  FAULT      postgres.stop starts
     3.0000  10:15:03.000  due
     3.1250  10:15:03.125  confirmed
     3.2500  10:15:03.250  acked      from \x1b[2Jorders
     5.0000  10:15:05.000  FAULT      postgres.stop ends
`, `service-1.log:2: dropped \x1b]0;title\a`+id+"\n", "service-1.log:4: …xxx", "and 12 more\n", "service-1.log was truncated", "service-2.log was not searched")
	if strings.ContainsAny(out, "\x1b\a\r") || strings.Contains(out, "service.kill") || strings.Contains(out, explainedID(4)) || len(out) > 8<<10 {
		t.Errorf("control characters, another fault, another message, or too much in %q", out)
	}
	for _, name := range []string{"3", id[:13], `"` + strings.ToUpper(id) + `"`, strings.ReplaceAll(id, "-", ""), "*-" + id[19:]} {
		if got := wantExplained(t, []string{dir, name}, 0, id); got != out {
			t.Errorf("%s gives another explanation:\n%s", name, got)
		}
	}
	var e journal.Explanation
	must.Do(t, json.Unmarshal([]byte(wantExplained(t, []string{dir, "3", "--json"}, 0, id)), &e))
	if e.Status != journal.StatusListed || e.Message.ID != id || e.Log.Matches != 52 || len(e.Faults) != 1 {
		t.Errorf("JSON %+v", e)
	}
}

func TestExplain_messageWithoutTimeline(t *testing.T) {
	t.Parallel()
	dir := explainedRun(t, 0)
	wantExplained(t, []string{dir, explainedID(5)}, 0, "Message 5 of run run-1 was not found lost")
	wantExplained(t, []string{explainedRun(t, 1), "5"}, 0, "may have had a problem: only 2 of the 3")
	for id, want := range map[string]string{
		"10": "has no message 10", "order-7": "want an id or key from messages.csv", "": "want an id", "0fff": "no listed message starts with 0fff",
		explainedID(3)[:4]: "several messages start with", envelope.Identity{Run: "other", Seq: 3}.MessageID(explainedStart): "is not a message of run run-1",
	} {
		wantExplained(t, []string{dir, id}, result.ExitUsage, want)
	}
	wantExplained(t, []string{t.TempDir()}, result.ExitUsage, "it has no result.json")
}

func TestExplain_runWithoutTimelines(t *testing.T) {
	t.Parallel()
	dir := explainedRun(t, 0)
	must.Do(t, os.Remove(filepath.Join(dir, journal.FileTimelines)))
	wantExplained(t, []string{dir}, result.ExitEnvironment, "has no timelines.jsonl, although its result counts 2 lost", "earlier versions")
	wantExplained(t, []string{dir, "3"}, result.ExitEnvironment, "has no timelines.jsonl")
	must.Do(t, result.Write(dir, &result.Result{Run: result.Run{ID: "run-1"}, Profile: json.RawMessage("{}"), Messages: result.Messages{Offered: 10, Applied: 10}}))
	wantExplained(t, []string{dir}, 0, "none of 10 messages was found lost")
	wantExplained(t, []string{dir, "3"}, 0, "Message 3 of run run-1 was not found lost")
}

func TestExplain_readsResavedAndRejectsCorruptTimelines(t *testing.T) {
	t.Parallel()
	dir := explainedRun(t, 0)
	path := filepath.Join(dir, journal.FileTimelines)
	clean, want := string(must.Get(os.ReadFile(path))(t)), wantExplained(t, []string{dir, "4"}, 0, "acked")
	wide := "\xff\xfe" + strings.Join(strings.Split(clean, ""), "\x00") + "\x00"
	for _, text := range []string{"\ufeff" + strings.ReplaceAll(clean, "\n", "\r\n\r\n"), wide, strings.ReplaceAll(clean, `"seq":4`, "\n  \"seq\": 4")} {
		must.Do(t, os.WriteFile(path, []byte(text), 0o600))
		if got := wantExplained(t, []string{dir, "4"}, 0, "acked"); got != want {
			t.Errorf("%.40q gives\n%s", text, got)
		}
	}
	lines := strings.SplitAfter(clean, "\n")
	for text, want := range map[string]string{
		"":                               "the file is empty",
		lines[0] + lines[1]:              "truncated after 1 of 2 messages",
		clean[:len(clean)-9]:             "record 3: unexpected EOF",
		lines[1]:                         "record 1: ",
		lines[0] + lines[0] + lines[2]:   "record 2: ",
		`"` + strings.Repeat("x", 5<<20): "record 1: larger than 4 MiB",
		strings.Replace(clean, "run-1", "run-2", 1): `it belongs to run "run-2"`,
	} {
		must.Do(t, os.WriteFile(path, []byte(text), 0o600))
		wantExplained(t, []string{dir, "4"}, result.ExitEnvironment, path, want, "restore the file")
	}
	must.Do(t, os.Truncate(path, 3<<30)) // sparse
	wantExplained(t, []string{dir}, result.ExitEnvironment, "larger than 2 GiB")
}
