package result

import (
	"encoding/json"
	"errors"
	"testing"

	"spillway/internal/testutil/must"
)

func TestFinding_isStoredWithItsPartsAndOneMessage(t *testing.T) {
	t.Parallel()
	f := Finding{Severity: Error, Code: CodeBrokerRefused, What: "refused", Why: "no queue 'a; b'", Fix: "declare it", Detail: "<c>", Check: CheckQueued}
	data := must.Get(json.Marshal(f))(t)

	var read Finding
	var stored struct{ Message string }
	must.Do(t, errors.Join(json.Unmarshal(data, &read), json.Unmarshal(data, &stored)))
	if read != f || stored.Message != "refused: no queue 'a; b'; declare it; <c>" {
		t.Errorf("%+v is stored as %s, and read as %+v", f, data, read)
	}
}

func TestFinding_headlineAndRemedy(t *testing.T) {
	t.Parallel()
	loop := Finding{Severity: Error, Code: CodeRequeueLoop, What: "3 looped", Why: "no limit", Fix: "add one; or two"}
	if loop.Headline() != "3 looped: no limit" || loop.Remedy() != "add one; or two" {
		t.Errorf("headline %q, remedy %q", loop.Headline(), loop.Remedy())
	}
}
