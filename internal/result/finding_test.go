package result

import (
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"testing"

	"spillway/internal/secret"
	"spillway/internal/testutil/must"
)

func TestFinding_isStoredAsOneMessage(t *testing.T) {
	t.Parallel()
	for message, f := range map[string]Finding{
		"3 were lost: auto-ack; ack <later>; or else": {Code: CodeAutoAck, What: "3 were lost", Why: "auto-ack", Fix: "ack <later>; or else"},
		"lost: 3; x-seq [1 2 3]":                      {Code: CodeLost, What: "lost: 3", Detail: "x-seq [1 2 3]"},
		"they differ; list it; ignore it":             {Code: CodeWritesDiffer, What: "they differ", Fix: "list it", OrFix: "ignore it"},
		"a: b":                                        {Code: "of-a-later-version", What: "a: b"},
	} {
		f.Severity = Error
		data := must.Get(json.Marshal(f))(t)
		var keys map[string]string
		var read Finding
		must.Do(t, errors.Join(json.Unmarshal(data, &keys), json.Unmarshal(data, &read)))
		if want := map[string]string{"severity": "error", "code": f.Code, "message": message}; !maps.Equal(keys, want) || read != f {
			t.Errorf("%+v is stored as %s, and read as %+v", f, data, read)
		}
	}
}

func TestFinding_foreignTextIsNotTakenForTheFix(t *testing.T) {
	t.Parallel()
	f := Finding{Code: CodeBrokerRefused, What: "refused", Why: "no queue 'a; b'", Fix: "declare it"}
	var read Finding
	must.Do(t, json.Unmarshal(must.Get(json.Marshal(f))(t), &read))
	if read.Fix != f.Fix || read.Why != "no queue 'a, b'" {
		t.Errorf("read as %+v", read)
	}
}

// Whatever a release has stored, reading it changes no text but its secrets.
func FuzzFinding_keepsStoredMessage(f *testing.F) {
	for _, message := range []string{"", "a: b; c; d", "a; x-seq [1]", "; a", "a: ; ", "a; ; b", "a; b; "} {
		f.Add(message)
	}
	f.Fuzz(func(t *testing.T, message string) {
		message = strings.ToValidUTF8(message, "")
		for _, code := range []string{CodeLost, CodeAutoAck, CodeWritesDiffer} {
			var read Finding
			must.Do(t, json.Unmarshal(must.Get(json.Marshal(map[string]string{"code": code, "message": message}))(t), &read))
			if got := read.Message(); got != secret.Mask("", message) {
				t.Errorf("%s: %q is read as %q", code, message, got)
			}
		}
	})
}
