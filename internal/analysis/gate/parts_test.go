package gate

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestParts_comeFromFieldsOrFromTheSentencesOfARelease(t *testing.T) {
	t.Parallel()
	r := &Report{Name: "mine", Status: Invalid, Caveat: "the base is old", Comparison: &compare.Comparison{}, Checks: []Check{
		{Name: checkComparable, Status: Invalid, Reason: "3 pairs are too few"},
		{Name: "messages.parked==0", Status: Pass, Reason: "missed in 1 run"},
	}}
	want := Parts{
		Verdict: "INVALID", Outcome: "mine: cannot be judged", Reasons: []string{"3 pairs are too few", "the base is old"},
		Stated: []string{checkComparable}, Notes: []string{},
	}
	released := Answer{
		Command:  "gate",
		Headline: "INVALID  mine: cannot be judged; 3 pairs are too few; the base is old",
		Checks:   []CheckAnswer{{checkComparable, Invalid, "3 pairs are too few"}, {"messages.parked==0", Pass, "missed in 1 run"}},
		Notes:    []string{"messages.parked==0 (pass): missed in 1 run"},
	}
	reworded := released
	reworded.Headline = "any words"
	reworded.Parts = r.parts()

	withoutParts := bytes.Replace(must.Get(json.Marshal(released))(t), []byte(`"parts"`), []byte(`"other"`), 1)
	for _, saved := range [][]byte{withoutParts, must.Get(json.Marshal(reworded))(t)} {
		var read Answer
		must.Do(t, json.Unmarshal(upgrade.Answer(saved), &read))
		if !reflect.DeepEqual(read.Parts, want) {
			t.Errorf("%s:\n got %+v\nwant %+v", read.Headline, read.Parts, want)
		}
		if checks := read.ChecksBesideHeadline(); checks[0].Reason != "" || checks[1].Reason != "missed in 1 run" {
			t.Errorf("%s: the checks are %+v", read.Headline, checks)
		}
	}
}
