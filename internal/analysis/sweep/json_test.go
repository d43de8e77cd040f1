package sweep_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/report/sweepdoc"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func TestRead_keepsTheFailureOfEverySetting(t *testing.T) {
	t.Parallel()
	late := func() *result.Result { return sweeptest.Fails(result.Fail, 3, "it is late") }
	var saved bytes.Buffer
	r := sweeptest.Report([]profile.Axis{prefetch}, late(), late(), late())
	sweepdoc.WriteNotes(r)
	must.Do(t, r.JSON(&saved))

	for name, text := range map[string]string{
		"with reworded notes":   strings.ReplaceAll(saved.String(), "fail: it", "any words: it"),
		"as a release saved it": strings.ReplaceAll(saved.String(), `"failures"`, `"other"`),
	} {
		if got := doctest.Headline(t, json.RawMessage(text)); !strings.Contains(got, "with every setting it is late") {
			t.Errorf("%s: %s", name, got)
		}
	}
}
