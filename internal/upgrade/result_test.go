package upgrade_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/secret"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestRead_findsTheBatchesInTheEvidenceOfARelease(t *testing.T) {
	t.Parallel()
	b := must.Get(upgrade.ReadResult("../cli/testdata/releases/5b187662/batches"))(t).Bottleneck
	if !strings.HasPrefix(b.Batches, "Batches have a mean of ") || !strings.HasSuffix(b.Evidence, ". "+b.Batches) {
		t.Errorf("the batches are %q, and the evidence is %q", b.Batches, b.Evidence)
	}
}

// readKeys reads a result with these keys beside its schema.
func readKeys(t *testing.T, keys string) *result.Result {
	t.Helper()
	path := filepath.Join(t.TempDir(), result.FileResult)
	must.Do(t, os.WriteFile(path, []byte(`{"schema": "`+result.Schema+`", `+keys+`}`), 0o600))
	return must.Get(upgrade.ReadResult(path))(t)
}

// withFinding returns the keys of a result whose one finding has only a message.
func withFinding(code, message string) string {
	finding, _ := json.Marshal(map[string]string{"code": code, "message": message}) // strings always encode
	return `"observed": [], "service": {}, "findings": [` + string(finding) + `]`
}

func TestReadResult_splitsTheMessageOfAFinding(t *testing.T) {
	t.Parallel()
	const checks = `, "checks": [{"name": "` + result.CheckQueued + `", "evidence": "3 are queued; wait"}]`
	for message, want := range map[string]result.Finding{
		"3 were lost: auto-ack; ack later; or else": {Code: result.CodeAutoAck, What: "3 were lost", Why: "auto-ack", Fix: "ack later; or else"},
		"lost: 3; x-seq [1 2 3]":                    {Code: result.CodeLost, What: "lost: 3", Detail: "x-seq [1 2 3]"},
		"they differ; list it; ignore it":           {Code: result.CodeWritesDiffer, What: "they differ", Fix: "list it", OrFix: "ignore it"},
		"3 are queued; wait":                        {Code: result.CodeExpectation, What: "3 are queued", Fix: "wait", Check: result.CheckQueued},
		"another":                                   {Code: result.CodeExpectation, What: "another"},
	} {
		if got := readKeys(t, withFinding(want.Code, message)+checks).Findings[0]; got != want {
			t.Errorf("%s: got %+v, want %+v", message, got, want)
		}
	}
}

func TestReadResult_keepsThePartsOfTodaysFinding(t *testing.T) {
	t.Parallel()
	want := result.Finding{Code: result.CodeLost, What: "lost: 3; or more", Detail: "see the log"}
	if got := readKeys(t, `"findings": [`+string(must.Get(json.Marshal(want))(t))+`]`).Findings[0]; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// Whatever a release has stored, reading it changes no text but its secrets.
func FuzzReadResult_keepsStoredMessage(f *testing.F) {
	for _, message := range []string{"", "a: b; c; d", "a; x-seq [1]", "; a", "a: ; ", "a; ; b", "a; b; "} {
		f.Add(message)
	}
	f.Fuzz(func(t *testing.T, message string) {
		message = strings.ToValidUTF8(message, "")
		for _, code := range []string{result.CodeLost, result.CodeAutoAck, result.CodeWritesDiffer} {
			if got := readKeys(t, withFinding(code, message)).Findings[0].Message(); got != secret.Mask("", message) {
				t.Errorf("%s: %q is read as %q", code, message, got)
			}
		}
	})
}

func TestReadResult_derivesExits(t *testing.T) {
	t.Parallel()
	for sentence, want := range map[string]result.ServiceExit{
		"process 1 of the service exited unexpectedly: exit status 0: bye (service-1.log)":           {Process: "1", Status: new(0)},
		"process relay of the service exited unexpectedly: exit status 10 (service-relay.log)":       {Process: "relay", Status: new(10)},
		"process 2 of the service exited unexpectedly: exit status 1: exit status 0 (service-2.log)": {Process: "2", Status: new(1)},
		"process 1 of the service exited unexpectedly: signal: killed (service-1.log)":               {Process: "1"},
		"process 1 of the service could not be restarted: no such file":                              {Process: "1"},
		"process 1 of the service did not exit within 10s of SIGTERM, and was killed":                {Process: "1"},
		"the service did not exit in time after SIGTERM, and was killed":                             {},
	} {
		r := readKeys(t, withFinding(result.CodeServiceEnded, sentence))
		if !reflect.DeepEqual(r.Service.Exits, []result.ServiceExit{want}) || r.Crashed() == want.IsClean() {
			t.Errorf("%s: exits %v, crashed %t", sentence, r.Service.Exits, r.Crashed())
		}
	}
}

func TestReadResult_derivesLatencyEnd(t *testing.T) {
	t.Parallel()
	const byQuery = `"profile": {"service": {"queue": "q", "done": {"sql": "select"}}}`
	for keys, want := range map[string]string{
		byQuery: result.EndRow,
		byQuery + `, "observed": [], "service": {"observed": "wire"}`:                  result.EndRow,
		byQuery + `, "observed": [], "service": {"latency_end": "commit"}`:             result.EndCommit,
		byQuery + `, "observed": [], "service": {"latency_end": ""}`:                   "",
		`"profile": {"service": {"queue": "q", "done": {"event": {"exchange": "e"}}}}`: result.EndEvent,
		`"profile": {"service": {"queue": "q"}}, "latency_seconds": {"sojourn": {}}`:   result.EndAck,
		`"profile": {"service": {"queue": "q"}}`:                                       "",
		`"profile": {}`:                                                                result.EndCommit,
	} {
		r := readKeys(t, keys)
		if got := r.LatencyEnd(); got != want {
			t.Errorf("%s: latency ends at %q, want %q", keys, got, want)
		}
		countsEffects := r.Known("messages.duplicate_effects") || r.Known("messages.missing_effects")
		if r.Observed.Lacks(result.SeeEffects) && !strings.Contains(keys, "observed") && countsEffects {
			t.Errorf("%s: effects are counted, although they were not seen", keys)
		}
	}
}

func TestReadResult_listsFaultsInTheOrderOfTheResult(t *testing.T) {
	t.Parallel()
	r := readKeys(t, `"profile": {"fault_order": "end", "faults": [{"kind": "postgres.stop", "from": "5s", "for": "1s"}, {"kind": "broker.freeze", "for": "2s"}]}`)
	settings, unknown := profile.RecordedSettings(r.Profile)
	if first := settings["faults"].([]any)[0].(map[string]any); first["kind"] != profile.FaultBrokerFreeze || len(unknown) > 0 {
		t.Errorf("the first fault is %v, and the unknown keys are %v", first, unknown)
	}
}

func TestReadResult_masksStoredSecrets(t *testing.T) {
	t.Parallel()
	const address = "mysql://app:hunter2@db"
	r := readKeys(t, withFinding(result.CodeForeign, "the service said "+address)+
		`, "run": {"labels": {"db": "`+address+`"}}, "profile": {"service": {"env": {"DB": "`+address+`"}}}`)
	if read := string(must.Get(json.Marshal(r))(t)); strings.Contains(read, "hunter2") || strings.Count(secret.Untagged(read), "app:xxxxx@db") != 4 {
		t.Errorf("want the address masked in the label, the profile, and twice in the finding: %s", read)
	}
}

func TestReadResult_derivesTheStormSize(t *testing.T) {
	t.Parallel()
	for storm, want := range map[string]string{
		`{"peak_returns_per_second": 813}`:                         "813 returns/s", // of an earlier release
		`{"peak_returns_per_second": null}`:                        result.NotMeasured,
		`{"peak_returns_per_second": 813, "size_per_second": 900}`: "900 returns/s",
		`{"peak_returns_per_second": 0, "size_per_second": null}`:  result.NotMeasured,
	} {
		r := readKeys(t, `"retry_storm": `+storm)
		if got := result.Measures()[2].Text(r); got != want {
			t.Errorf("%s: %s, want %s", storm, got, want)
		}
	}
}
